//! Bounds the bytes of large writes in flight, and admits waiting ones in order.

use std::collections::VecDeque;

use peer::ConnId;

/// The approximate limit of bytes in large requests that all I/O threads have in flight.
const SERVER_MAX_BYTES: usize = 16 << 20;

/// A FIFO admission queue for the large writes of one I/O thread.
///
/// A leader sends each write to every learner, so clients can submit more than its network carries.
/// Without a bound the surplus queues up for the learners, until all are disconnected as too slow.
#[derive(Debug)]
pub(super) struct LargeWriteQueue {
    max_bytes: usize,
    in_flight_bytes: usize,
    /// The waiting connections and their request sizes.
    waiting: VecDeque<(ConnId, usize)>,
}

impl LargeWriteQueue {
    /// Creates the queue of one of `threads` I/O threads.
    pub(super) fn new(threads: usize) -> Self {
        let max_bytes = SERVER_MAX_BYTES / threads;
        LargeWriteQueue { max_bytes, in_flight_bytes: 0, waiting: VecDeque::new() }
    }

    /// Whether a request may proceed now. If not, it is queued for
    /// [`LargeWriteQueue::admit_waiting`].
    pub(super) fn try_admit(&mut self, conn: ConnId, bytes: usize) -> bool {
        let is_free = self.waiting.is_empty() && self.in_flight_bytes < self.max_bytes;
        if !is_free {
            self.waiting.push_back((conn, bytes));
        }
        is_free
    }

    /// Admits as many requests as fit. `resume` returns whether the connection still exists.
    pub(super) fn admit_waiting(&mut self, mut resume: impl FnMut(ConnId) -> bool) {
        let mut promised_bytes = self.in_flight_bytes;
        while promised_bytes < self.max_bytes
            && let Some((conn, bytes)) = self.waiting.pop_front()
        {
            if resume(conn) {
                promised_bytes += bytes;
            }
        }
    }

    /// Accounts for a request that goes to the core.
    pub(super) fn enter(&mut self, bytes: usize) {
        self.in_flight_bytes += bytes;
    }

    /// Releases a request that was answered or whose connection has closed.
    pub(super) fn leave(&mut self, bytes: usize) {
        self.in_flight_bytes -= bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HALF: usize = SERVER_MAX_BYTES / 2;
    const GONE: ConnId = ConnId(2);

    fn called(queue: &mut LargeWriteQueue) -> Vec<u64> {
        let mut called = Vec::new();
        queue.admit_waiting(|conn| {
            called.push(conn.0);
            conn != GONE
        });
        called
    }

    #[test]
    fn admission_is_fifo_and_accepts_one_request_of_any_size() {
        let mut queue = LargeWriteQueue::new(1);
        assert!(queue.try_admit(ConnId(0), 10 * HALF));
        queue.enter(10 * HALF);
        assert!((1..=4).all(|conn| !queue.try_admit(ConnId(conn), HALF)));
        assert_eq!(called(&mut queue), [0; 0]);
        queue.leave(10 * HALF);
        assert!(!queue.try_admit(ConnId(5), 1), "there is room, but others came first");
        assert_eq!(called(&mut queue), [1, 2, 3]);
        queue.enter(HALF);
        assert_eq!(called(&mut queue), [4]);
    }
}
