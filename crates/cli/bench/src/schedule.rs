//! When the operations of an open loop are meant to begin.

/// Operations follow each other at a fixed interval, and the sessions take them in turn. One that
/// cannot be sent in time keeps its time, so its wait is part of its latency.
#[derive(Debug)]
pub struct Schedule {
    start_ns: u64,
    interval_ns: f64,
    /// How many operations are due.
    due: u64,
    /// The number of each session's next operation.
    next: Vec<u64>,
    taken: u64,
}

impl Schedule {
    pub fn new(start_ns: u64, per_second: f64, sessions: usize) -> Self {
        Schedule {
            start_ns,
            interval_ns: 1e9 / per_second,
            due: 0,
            next: (0..sessions as u64).collect(),
            taken: 0,
        }
    }

    /// Returns the sessions for which an operation has become due.
    pub fn advance(&mut self, now_ns: u64) -> impl Iterator<Item = usize> + use<> {
        let first = self.due;
        let sessions = self.next.len() as u64;
        self.due = ((now_ns - self.start_ns) as f64 / self.interval_ns) as u64 + 1;
        (first..self.due.min(first + sessions)).map(move |number| (number % sessions) as usize)
    }

    /// The time of the session's next operation, if that is due.
    pub fn take(&mut self, session: usize) -> Option<u64> {
        let number = Some(self.next[session]).filter(|number| *number < self.due)?;
        self.next[session] += self.next.len() as u64;
        self.taken += 1;
        Some(self.time_ns(number))
    }

    pub fn next_ns(&self) -> u64 {
        self.time_ns(self.due)
    }

    /// How many operations are due and not sent.
    pub fn backlog(&self) -> u64 {
        self.due - self.taken
    }

    fn time_ns(&self, number: u64) -> u64 {
        self.start_ns + (number as f64 * self.interval_ns) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_operation_keeps_its_time() {
        let mut schedule = Schedule::new(500, 1e6, 2);
        assert_eq!(Vec::from_iter(schedule.advance(600)), [0]);
        assert_eq!([0, 0, 1].map(|it| schedule.take(it)), [Some(500), None, None]);
        assert_eq!(Vec::from_iter(schedule.advance(5000)), [1, 0]);
        assert_eq!([1, 1, 1].map(|it| schedule.take(it)), [Some(1500), Some(3500), None]);
        assert_eq!((schedule.backlog(), schedule.next_ns()), (2, 5500));
    }
}
