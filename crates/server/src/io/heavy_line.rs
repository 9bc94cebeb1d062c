use std::collections::VecDeque;

use peer::ConnId;

/// How much all I/O threads together have with the core in heavy requests, about.
const SERVER_MAX_BYTES: usize = 16 << 20;

/// Heavy writes of all connections of an I/O thread, which take turns.
///
/// A leader sends each write to every learner, so clients can bring more than its network carries.
/// Without a bound the surplus waits for the learners, until all of them are let go as too slow.
#[derive(Debug)]
pub(super) struct HeavyLine {
    max_bytes: usize,
    with_core_bytes: usize,
    /// Who waits, and the size of its request.
    waiting: VecDeque<(ConnId, usize)>,
}

impl HeavyLine {
    /// For one of so many threads.
    pub(super) fn new(threads: usize) -> Self {
        let max_bytes = SERVER_MAX_BYTES / threads;
        HeavyLine { max_bytes, with_core_bytes: 0, waiting: VecDeque::new() }
    }

    /// Whether a request may go on at once. If not, it is in line for [`HeavyLine::call`].
    pub(super) fn ask(&mut self, conn: ConnId, bytes: usize) -> bool {
        let is_free = self.waiting.is_empty() && self.with_core_bytes < self.max_bytes;
        if !is_free {
            self.waiting.push_back((conn, bytes));
        }
        is_free
    }

    /// Gives a turn to as many as there is room for. `takes_turn` says whether one is still there.
    pub(super) fn call(&mut self, mut takes_turn: impl FnMut(ConnId) -> bool) {
        let mut promised_bytes = self.with_core_bytes;
        while promised_bytes < self.max_bytes
            && let Some((conn, bytes)) = self.waiting.pop_front()
        {
            if takes_turn(conn) {
                promised_bytes += bytes;
            }
        }
    }

    /// A request goes to the core.
    pub(super) fn enter(&mut self, bytes: usize) {
        self.with_core_bytes += bytes;
    }

    /// It is answered, or its connection is gone.
    pub(super) fn leave(&mut self, bytes: usize) {
        self.with_core_bytes -= bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HALF: usize = SERVER_MAX_BYTES / 2;
    const GONE: ConnId = ConnId(2);

    fn called(line: &mut HeavyLine) -> Vec<u64> {
        let mut called = Vec::new();
        line.call(|conn| {
            called.push(conn.0);
            conn != GONE
        });
        called
    }

    #[test]
    fn turns_go_by_arrival_and_nothing_is_too_large_for_one() {
        let mut line = HeavyLine::new(1);
        assert!(line.ask(ConnId(0), 10 * HALF));
        line.enter(10 * HALF);
        assert!((1..=4).all(|conn| !line.ask(ConnId(conn), HALF)));
        assert_eq!(called(&mut line), [0; 0]);
        line.leave(10 * HALF);
        assert!(!line.ask(ConnId(5), 1), "there is room, but others came first");
        assert_eq!(called(&mut line), [1, 2, 3]);
        line.enter(HALF);
        assert_eq!(called(&mut line), [4]);
    }
}
