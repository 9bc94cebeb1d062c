//! Finds the position that a time names. Transactions carry the leader's clock, which may be set
//! back, so a time can occur more than once.

use std::ops::ControlFlow;

use jiff::Timestamp;
use ops::{counted, time_text};
use proto::Zxid;

use super::{Source, Span};
use crate::error::{Error, Result, refuse};
use crate::observer::Observer;

const CANDIDATES_MAX: usize = 10;

/// The last transaction up to a time; `None` if the time is outside the history.
pub(super) fn zxid_at(
    source: &dyn Source,
    time_ms: i64,
    observer: &dyn Observer,
) -> Result<Option<Zxid>> {
    let spans = source.spans();
    let now_ms = Timestamp::now().as_millisecond();
    let mut search = Search::new(time_ms, now_ms);
    for span in &spans {
        search.read(source, span)?;
    }
    let time = time_text(time_ms);
    if time_ms > now_ms && !search.has_later {
        return Ok(None);
    }
    if let Some((zxid, count)) = search.same_second {
        observer.note(&format!(
            "{time} is the start of that second; --at {zxid} includes the {} made during it",
            counted(count, "transaction")
        ));
    }
    let Some(step) = search.step_back else {
        // A server does not tell since when its empty tree existed.
        let is_origin = |zxid: &Zxid| *zxid <= Zxid::new(1, 0) && zxid.counter() == 0;
        let is_dated = spans.iter().all(|span| span.times_ms.is_some());
        return Ok(source.zxid_at(time_ms)?.filter(|zxid| is_dated || !is_origin(zxid)));
    };
    let step = format!(
        "the leader's clock went backward at {}, from {} to {}",
        step.zxid,
        time_text(step.from_ms),
        time_text(step.to_ms)
    );
    match &search.finish()[..] {
        [] => refuse!("{step}, so {time} is not in {}. Pass a zxid to --at", source.name()),
        [only] if only.is_certain => {
            observer.note(&format!("{step}; times in the future were ignored"));
            Ok(Some(only.zxid))
        }
        several => {
            let text = |candidate: &Candidate| {
                format!("--at {} ({})", candidate.zxid, time_text(candidate.time_ms))
            };
            let choices: Vec<_> = several.iter().map(text).collect();
            refuse!("{step}, so {time} names no single state. Pass {}", choices.join(" or "))
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Candidate {
    zxid: Zxid,
    time_ms: i64,
    /// Whether it is the answer if no other one is found.
    is_certain: bool,
}

#[derive(Debug, Clone, Copy)]
struct Step {
    zxid: Zxid,
    from_ms: i64,
    to_ms: i64,
}

/// Follows the transactions, and notes where their times cross the wanted one.
#[derive(Debug, Default)]
struct Search {
    wanted_ms: i64,
    now_ms: i64,
    /// The time of the transaction before.
    previous_ms: Option<i64>,
    /// The last transaction whose time is not in the future, if that time is not after the wanted.
    earlier: Option<Candidate>,
    /// The last one since then, whose time is in the future and so tells nothing.
    undated: Option<Candidate>,
    /// Whether the history seems to begin after the wanted time.
    begins_later: bool,
    has_later: bool,
    step_back: Option<Step>,
    candidates: Vec<Candidate>,
    /// The last transaction of the wanted second, and their number.
    same_second: Option<(Zxid, usize)>,
}

impl Search {
    fn new(wanted_ms: i64, now_ms: i64) -> Self {
        // Who asks for a time in the future knows that a clock was wrong.
        let now_ms = if wanted_ms > now_ms { i64::MAX } else { now_ms };
        Search { wanted_ms, now_ms, ..Search::default() }
    }

    /// Skips what cannot be read: a restore needs only the files up to its point.
    fn read(&mut self, source: &dyn Source, span: &Span) -> Result<()> {
        let mut position = span.snapshots[0];
        if let Some((zxid, time_ms)) = source.known_before(span, self.wanted_ms) {
            self.observe(zxid, time_ms);
            position = zxid;
        }
        loop {
            let scanned = source.scan(position, &mut |header, _| {
                position = header.zxid;
                self.observe(position, header.time_ms);
                Ok(ControlFlow::Continue(()))
            });
            match scanned {
                Ok(()) => return Ok(()),
                Err(Error::Refused(_) | Error::Damaged { .. } | Error::Storage(_)) => {}
                Err(error) => return Err(error),
            }
            self.end_candidate(false);
            let Some(next) = span.snapshots.iter().find(|snapshot| **snapshot > position) else {
                return Ok(());
            };
            position = *next;
        }
    }

    fn observe(&mut self, zxid: Zxid, time_ms: i64) {
        let here = Candidate { zxid, time_ms, is_certain: false };
        let previous_ms = self.previous_ms.replace(time_ms);
        if time_ms <= self.wanted_ms {
            if let Some(from_ms) = previous_ms.filter(|previous_ms| *previous_ms > self.wanted_ms) {
                self.step_back.get_or_insert(Step { zxid, from_ms, to_ms: time_ms });
            }
            self.earlier = Some(here);
            self.undated = None;
            return;
        }
        self.has_later = true;
        if self.wanted_ms % 1000 == 0 && time_ms - self.wanted_ms < 1000 {
            self.same_second = Some((zxid, self.same_second.map_or(1, |(_, count)| count + 1)));
        }
        if time_ms > self.now_ms {
            self.undated = Some(here).filter(|_| self.earlier.is_some());
        } else {
            self.begins_later |= self.earlier.is_none() && self.candidates.is_empty();
            self.end_candidate(true);
        }
    }

    fn end_candidate(&mut self, is_certain: bool) {
        let is_certain = is_certain && !self.begins_later;
        let ended = [self.earlier.take(), self.undated.take()].into_iter().flatten();
        for candidate in ended {
            if self.candidates.len() == CANDIDATES_MAX {
                self.candidates.remove(0);
            }
            self.candidates.push(Candidate { is_certain, ..candidate });
        }
    }

    fn finish(mut self) -> Vec<Candidate> {
        self.end_candidate(true);
        self.candidates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The zxids, counted from 1, that time 50 may name when it is 100.
    fn candidates(times_ms: &[i64]) -> (bool, Vec<(i64, bool)>) {
        let mut search = Search::new(50, 100);
        (1..).zip(times_ms).for_each(|(zxid, time_ms)| search.observe(Zxid(zxid), *time_ms));
        let has_step = search.step_back.is_some();
        (
            has_step,
            search
                .finish()
                .iter()
                .map(|candidate| (candidate.zxid.0, candidate.is_certain))
                .collect(),
        )
    }

    #[test]
    fn a_step_that_does_not_cross_the_time_is_harmless() {
        assert_eq!(candidates(&[10, 40, 20, 90, 60]), (false, vec![(3, true)]));
    }

    #[test]
    fn a_time_that_occurred_twice_has_two_candidates() {
        assert_eq!(candidates(&[10, 90, 20, 60]), (true, vec![(1, true), (3, true)]));
        assert_eq!(candidates(&[10, 60, 0]), (true, vec![(1, true), (3, true)]));
        assert_eq!(candidates(&[60, 0, 70]), (true, vec![(2, false)]));
    }

    #[test]
    fn times_in_the_future_are_ignored_unless_they_are_next_to_the_point() {
        assert_eq!(candidates(&[10, 900, 901, 20, 60]), (true, vec![(4, true)]));
        assert_eq!(candidates(&[10, 900, 20, 900, 60]), (true, vec![(3, true), (4, true)]));
    }
}
