use std::sync::atomic::Ordering::SeqCst;

use crate::sync::{AtomicU8, Mutex, lock};

/// Messages are waiting. Set after the push, so a thread that sees it finds them.
const PENDING: u8 = 1;
/// The event loop is in `poll`, or about to be.
const ASLEEP: u8 = 2;

/// A queue into an event loop. Checking it while it is empty takes no lock.
///
/// Pushing and waking are separate, so that a producer can push under a lock and wake after it.
#[derive(Debug)]
pub struct EventLoopInbox<T> {
    /// `None` once closed.
    messages: Mutex<Option<Vec<T>>>,
    flags: AtomicU8,
}

impl<T> Default for EventLoopInbox<T> {
    fn default() -> Self {
        EventLoopInbox { messages: Mutex::new(Some(Vec::new())), flags: AtomicU8::new(0) }
    }
}

impl<T> EventLoopInbox<T> {
    /// Adds a message; [`EventLoopInbox::needs_wake`] must follow. A closed inbox drops it.
    pub fn push(&self, message: T) {
        if let Some(messages) = &mut *lock(&self.messages) {
            messages.push(message);
        }
        self.flags.fetch_or(PENDING, SeqCst);
    }

    /// Whether the caller must interrupt the event loop's `poll`. True for one caller per sleep.
    pub fn needs_wake(&self) -> bool {
        self.flags.fetch_and(!ASLEEP, SeqCst) & ASLEEP != 0
    }

    /// Announces a `poll`; false if it must not block because messages are waiting.
    pub fn may_sleep(&self) -> bool {
        self.flags.fetch_or(ASLEEP, SeqCst) & PENDING == 0
    }

    /// Announces that `poll` has returned.
    pub fn woke_up(&self) {
        self.flags.fetch_and(!ASLEEP, SeqCst);
    }

    /// Moves all messages into the empty `into`.
    pub fn take(&self, into: &mut Vec<T>) {
        if self.flags.load(SeqCst) & PENDING == 0 {
            return;
        }
        self.flags.fetch_and(!PENDING, SeqCst);
        if let Some(messages) = &mut *lock(&self.messages) {
            std::mem::swap(messages, into);
        }
    }

    /// Drops all present and future messages, so that no sender waits for a reply to one.
    pub fn close(&self) {
        let dropped = lock(&self.messages).take();
        drop(dropped);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use shuttle::thread;

    use super::*;
    use crate::model::check;

    /// A channel stands in for `poll`: like an eventfd, it remembers a wake-up that came early.
    fn event_loop(producers: &[&'static [u8]]) {
        let inbox = Arc::new(EventLoopInbox::default());
        let (waker, poll) = shuttle::sync::mpsc::channel();
        for &messages in producers {
            let (inbox, waker) = (inbox.clone(), waker.clone());
            thread::spawn(move || {
                for message in messages {
                    inbox.push(*message);
                    if inbox.needs_wake() {
                        // The event loop may have all messages already.
                        let _ = waker.send(());
                    }
                }
            });
        }
        let expected = producers.concat();
        let (mut received, mut batch) = (Vec::new(), Vec::new());
        while received.len() < expected.len() {
            if inbox.may_sleep() {
                poll.recv().unwrap();
            }
            inbox.woke_up();
            inbox.take(&mut batch);
            received.append(&mut batch);
        }
        received.sort_unstable();
        assert_eq!(received, expected);
    }

    #[test]
    fn no_wake_up_is_lost() {
        check(|| event_loop(&[&[1]]));
        check(|| event_loop(&[&[1, 2], &[3]]));
    }
}
