//! Checks the reports of one session.
//!
//! Cycle `n` is three pipelined requests on the session's own node: a read with a watch, a set at
//! version `n`, and a sequential create below it. So every result is known in advance, and a
//! request that is lost, repeated or reordered changes one.

/// With two cycles in flight, the server has requests while the next one is being sent.
const WINDOW: u32 = 2;

#[derive(Debug, Default)]
pub struct Session {
    /// Whether the library delivers events and results in one order.
    orders_events: bool,
    is_open: bool,
    sent: u32,
    reads: u32,
    sets: u32,
    creates: u32,
    events: u32,
    pub has_changed_state: bool,
    pub has_lost_latch: bool,
    /// Everything that the session should not have seen.
    pub findings: Vec<String>,
}

impl Session {
    pub fn new(orders_events: bool) -> Self {
        Session { orders_events, ..Session::default() }
    }

    /// The number of a cycle to send now.
    pub fn next_cycle(&mut self) -> Option<u32> {
        let has_room = self.is_open && self.findings.is_empty() && self.sent - self.done() < WINDOW;
        self.sent += u32::from(has_room);
        has_room.then(|| self.sent - 1)
    }

    pub fn sent(&self) -> u32 {
        self.sent
    }

    /// How many cycles have all their results and their event.
    pub fn done(&self) -> u32 {
        self.reads.min(self.sets).min(self.creates).min(self.events).min(self.sent)
    }

    pub fn record(&mut self, report: &str) {
        let (word, value) = report.split_once(' ').unwrap_or((report, ""));
        let number = value.rsplit('-').next().and_then(|digits| digits.parse().ok());
        let count = |counter: &mut u32| std::mem::replace(counter, *counter + 1);
        let is_expected = match word {
            "opened" => !std::mem::replace(&mut self.is_open, true),
            "read" => number == Some(count(&mut self.reads)),
            "set" => {
                number == Some(count(&mut self.sets) + 1)
                    && (!self.orders_events || self.events == self.sets)
            }
            "created" => number == Some(count(&mut self.creates)),
            "changed" => count(&mut self.events) < self.sent,
            _ => false,
        };
        self.has_changed_state |= word == "state";
        self.has_lost_latch |= word == "deposed";
        if !is_expected {
            let Session { reads, sets, creates, events, .. } = self;
            let counts = format!("{reads} reads, {sets} sets, {creates} creates, {events} events");
            self.findings.push(format!("'{report}' at {counts}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(reports: &str) -> Session {
        let mut session = Session::new(true);
        session.record("opened");
        while session.next_cycle().is_some() {}
        reports.split(", ").for_each(|report| session.record(report));
        session
    }

    #[test]
    fn a_cycle_needs_all_results_and_its_event() {
        assert_eq!(after("read 0, changed, set 1").done(), 0);
        let session = after("read 0, changed, set 1, created /a/n-0000000000");
        assert_eq!((session.done(), session.findings.len()), (1, 0));
    }

    #[test]
    fn every_deviation_is_a_finding() {
        for reports in [
            "read 1",
            "read 0, set 1",
            "read 0, changed, changed, set 1",
            "read 0, changed, set 2",
            "read 0, changed, set 1, created /a/n-0000000001",
            "changed, changed, changed",
            "error CONNECTIONLOSS",
            "state SUSPENDED",
            "deposed",
            "opened",
        ] {
            assert_eq!(after(reports).findings.len(), 1, "{reports}");
        }
    }
}
