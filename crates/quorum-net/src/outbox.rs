use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::Instant;

use net::Mailbox;

/// What waits to be written to a connection, bounded in bytes.
#[derive(Debug)]
pub(super) struct Outbox<T> {
    batches: Mailbox<Batch<T>>,
    waiting_bytes: AtomicUsize,
    max_bytes: usize,
    is_closed: AtomicBool,
}

/// What was sent together.
#[derive(Debug)]
pub(super) struct Batch<T> {
    pub(super) items: Vec<T>,
    pub(super) bytes: usize,
    /// When it was sent.
    pub(super) since: Instant,
}

impl<T> Outbox<T> {
    pub(super) fn new(max_bytes: usize) -> Self {
        Outbox {
            batches: Mailbox::new(),
            waiting_bytes: AtomicUsize::new(0),
            max_bytes,
            is_closed: AtomicBool::new(false),
        }
    }

    /// Adds items of about so many bytes; gives how many wait if they are too many now. Wakes nobody.
    pub(super) fn push(&self, items: Vec<T>, bytes: usize) -> Result<(), usize> {
        let waiting = self.waiting_bytes.fetch_add(bytes, SeqCst) + bytes;
        // Whatever its size, something goes into an empty box.
        if waiting > self.max_bytes && waiting > bytes {
            return Err(waiting);
        }
        self.batches.push_quietly(Batch { items, bytes, since: Instant::now() });
        Ok(())
    }

    /// Ends [`Outbox::wait`].
    pub(super) fn close(&self) {
        self.is_closed.store(true, SeqCst);
        self.batches.nudge();
    }

    /// Ends the wait of the thread, or its next one.
    pub(super) fn nudge(&self) {
        self.batches.nudge();
    }

    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// Waits for something, or for a nudge; `false` once closed.
    pub(super) fn wait(&self) -> bool {
        if !self.is_closed.load(SeqCst) {
            self.batches.wait(None);
        }
        !self.is_closed.load(SeqCst)
    }

    /// All there is.
    pub(super) fn take(&self) -> Vec<Batch<T>> {
        let mut batches = Vec::new();
        self.batches.drain(&mut batches);
        let bytes = batches.iter().map(|batch| batch.bytes).sum();
        self.waiting_bytes.fetch_sub(bytes, SeqCst);
        batches
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_holds_so_much_and_no_more() {
        let outbox = Outbox::new(100);
        assert_eq!(outbox.push(vec!['a'], 500), Ok(()));
        assert_eq!(outbox.push(vec!['b'], 1), Err(501));
        assert!(outbox.wait());
        assert_eq!(outbox.take().len(), 1);
        assert_eq!(outbox.push(vec!['c'], 1), Ok(()));
        outbox.close();
        assert!(!outbox.wait());
    }
}
