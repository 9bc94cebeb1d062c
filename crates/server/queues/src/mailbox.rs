use std::time::Instant;

use crate::sync::{Condvar, Mutex, has_passed, lock, wait_until};

/// A queue into one thread that takes all messages at once.
#[derive(Debug)]
pub struct Mailbox<T> {
    queue: Mutex<Queue<T>>,
    arrived: Condvar,
}

#[derive(Debug)]
struct Queue<T> {
    messages: Vec<T>,
    is_asleep: bool,
}

impl<T> Default for Mailbox<T> {
    fn default() -> Self {
        let queue = Queue { messages: Vec::new(), is_asleep: false };
        Mailbox { queue: Mutex::new(queue), arrived: Condvar::new() }
    }
}

impl<T> Mailbox<T> {
    /// Adds a message. A busy consumer costs the producer no system call.
    pub fn push(&self, message: T) {
        let mut queue = lock(&self.queue);
        queue.messages.push(message);
        let is_asleep = std::mem::take(&mut queue.is_asleep);
        drop(queue);
        if is_asleep {
            self.arrived.notify_one();
        }
    }

    /// Moves all messages into the empty `into`, waiting for the first until `deadline`.
    pub fn take(&self, into: &mut Vec<T>, deadline: Option<Instant>) {
        let mut queue = lock(&self.queue);
        while queue.messages.is_empty() && !has_passed(deadline) {
            queue.is_asleep = true;
            queue = wait_until(&self.arrived, queue, deadline);
            queue.is_asleep = false;
        }
        std::mem::swap(&mut queue.messages, into);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use shuttle::thread;

    use super::*;
    use crate::model::check;

    #[test]
    fn every_message_arrives_in_its_producers_order() {
        let model = || {
            let mailbox = Arc::new(Mailbox::default());
            for messages in [vec![1, 2], vec![3]] {
                let mailbox = mailbox.clone();
                thread::spawn(move || messages.into_iter().for_each(|it| mailbox.push(it)));
            }
            let (mut received, mut batch) = (Vec::new(), Vec::new());
            while received.len() < 3 {
                mailbox.take(&mut batch, None);
                received.append(&mut batch);
            }
            received.retain(|message| *message != 3);
            assert_eq!(received, [1, 2]);
        };
        check(model);
    }

    #[test]
    fn a_deadline_ends_the_wait() {
        let model = || {
            let mut batch = Vec::<u8>::new();
            Mailbox::default().take(&mut batch, Some(Instant::now()));
            assert!(batch.is_empty());
        };
        shuttle::check_dfs(model, None);
    }
}
