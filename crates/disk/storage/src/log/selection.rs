//! Which logs hold the records after a zxid.
//!
//! Reading begins with the last log named at or below the next zxid (`FileTxnLog.getLogFiles`).
//! Java may have begun that one with second copies, so an earlier log that adds later transactions
//! is read too, unless it is a stray. A stray contradicts the logs that are read, or nothing
//! links it to them.

use std::collections::{BTreeMap, BTreeSet};

use proto::Zxid;
use proto::jute::Limits;

use super::format::zxid_in;
use super::reader::LogReader;
use super::repeats::Header;
use crate::names::NamedFile;
use crate::vfs::Vfs;

/// A site that never purges has hundreds of logs, and reading them all would make a start slow.
const EARLIER_LOGS_MAX: usize = 8;
/// Java repeats only what it had logged and not applied, so long logs end the search sooner.
const LONG_LOGS_MAX: usize = 2;
const LONG_LOG_RECORDS: usize = 10_000;

/// The result of [`select_logs`].
#[derive(Debug)]
pub struct Selection {
    /// The logs to read, oldest first.
    pub logs: Vec<NamedFile>,
    /// Logs with later zxids that belong to another history.
    pub strays: Vec<NamedFile>,
}

/// Selects those of `logs` that are needed for the records after `after`.
pub fn select_logs(vfs: &dyn Vfs, logs: &[NamedFile], after: Zxid, limits: Limits) -> Selection {
    let named = logs.iter().rposition(|log| log.zxid <= after.next()).unwrap_or(0);
    let first_for_java = logs.iter().rfind(|log| log.zxid <= after);
    let search = Search { vfs, limits, after, later: &logs[named..], first_for_java };
    if named == 0 || !search.is_from_java(&logs[named]) {
        return Selection { logs: logs[named..].to_vec(), strays: Vec::new() };
    }
    let previous = &logs[named - 1];
    if first_for_java == Some(previous) && search.has_unreadable_later_records(previous) {
        // Reading it reports the damage, at which Java stops too.
        return Selection { logs: logs[named - 1..].to_vec(), strays: Vec::new() };
    }
    let nearby = &logs[named.saturating_sub(EARLIER_LOGS_MAX)..=named];
    let mut accepted = vec![&logs[named]];
    let mut strays = Vec::new();
    for log in search.candidates(&nearby[..nearby.len() - 1]) {
        match search.judge(log, &accepted, nearby) {
            Verdict::Redundant => {}
            Verdict::Stray => strays.push(log.clone()),
            Verdict::Needed => accepted.push(log),
        }
    }
    let without_strays = logs.iter().filter(|log| !strays.contains(log));
    let logs = without_strays.skip_while(|log| !accepted.contains(log)).cloned().collect();
    Selection { logs, strays }
}

/// The records of one log.
type Records = BTreeMap<Zxid, Header>;

enum Verdict {
    Needed,
    Redundant,
    Stray,
}

struct Search<'a> {
    vfs: &'a dyn Vfs,
    limits: Limits,
    after: Zxid,
    /// The logs that are read in any case.
    later: &'a [NamedFile],
    /// Java begins with this log, which may be the one before `later`.
    first_for_java: Option<&'a NamedFile>,
}

impl Search<'_> {
    /// Those of the `earlier` logs that have later zxids, newest first.
    fn candidates<'l>(&self, earlier: &'l [NamedFile]) -> Vec<&'l NamedFile> {
        let mut found = Vec::new();
        let mut long_logs = 0;
        for log in earlier.iter().rev() {
            let zxids: Vec<_> = self.headers(log).map(|header| zxid_in(&header)).collect();
            if zxids.iter().any(|zxid| *zxid > self.after) {
                found.push(log);
            }
            if zxids.len() >= LONG_LOG_RECORDS {
                long_logs += 1;
            }
            if long_logs == LONG_LOGS_MAX {
                break;
            }
        }
        found
    }

    fn judge(&self, log: &NamedFile, accepted: &[&NamedFile], nearby: &[NamedFile]) -> Verdict {
        let records: Records = self.headers(log).map(|it| (zxid_in(&it), it)).collect();
        let known: BTreeSet<Header> = accepted.iter().flat_map(|it| self.headers(it)).collect();
        let is_new = |header: &&Header| zxid_in(*header) > self.after && !known.contains(*header);
        let added: Vec<Zxid> =
            records.values().filter(is_new).map(|header| zxid_in(header)).collect();
        if added.is_empty() {
            return Verdict::Redundant;
        }
        let is_read_by_java = self.first_for_java == Some(log);
        // What Java does not read must fit the repeats of all earlier logs, not only its own.
        let earlier = nearby.iter().filter(|it| !self.later.contains(it));
        let in_earlier = earlier.flat_map(|it| self.headers(it)).map(|it| zxid_in(&it)).collect();
        let in_log = records.keys().copied().collect();
        let is_own = !self.is_from_java(log);
        let candidate =
            Candidate { records: &records, logged_before: &in_log, is_own, after: self.after };
        let unread = Candidate { logged_before: &in_earlier, ..candidate };
        if !is_read_by_java && unread.contradicts(self.later_headers(), Some(self.after)) {
            return Verdict::Stray;
        }
        // An empty log still has the name of the record that it was to begin with.
        let has_name = accepted.iter().any(|it| records.contains_key(&it.zxid));
        if known.is_empty() && (is_read_by_java || has_name) {
            return Verdict::Needed;
        }
        if accepted.iter().any(|other| candidate.contradicts(self.headers(other), None)) {
            return Verdict::Stray;
        }
        let others = || nearby.iter().filter(|it| *it != log).flat_map(|it| self.headers(it));
        let elsewhere: BTreeSet<Zxid> =
            others().chain(self.later_headers()).map(|header| zxid_in(&header)).collect();
        let read = known.iter().copied().chain(self.later_headers());
        let last_epoch = read.map(|header| zxid_in(&header).epoch()).max();
        // A later epoch has begun, and the record before this one is in no other log.
        let is_abandoned = |zxid: &Zxid| {
            let previous = Zxid(zxid.0 - 1);
            let continues =
                zxid.counter() <= 1 || previous == self.after || elsewhere.contains(&previous);
            Some(zxid.epoch()) < last_epoch && !continues
        };
        if added.iter().all(is_abandoned) {
            return Verdict::Stray;
        }
        if others().any(|other| records.get(&zxid_in(&other)) == Some(&other)) {
            return Verdict::Needed;
        }
        // Threads that append in turns spread one history over logs that have no zxid in common.
        let is_disjoint = others().all(|other| !records.contains_key(&zxid_in(&other)));
        let is_linked = is_disjoint
            && records.contains_key(&log.zxid)
            && (is_read_by_java || candidate.has_hole_filled_by(&elsewhere));
        if is_linked { Verdict::Needed } else { Verdict::Stray }
    }

    /// Ends at Oxkeeper's logs, which leave nothing out: they go on from the highest zxid.
    fn later_headers(&self) -> impl Iterator<Item = Header> {
        let from_java = self.later.iter().take_while(|log| self.is_from_java(log));
        from_java.flat_map(|log| self.headers(log))
    }

    fn has_unreadable_later_records(&self, log: &NamedFile) -> bool {
        self.open(log).is_some_and(|reader| reader.may_hide_records_after(self.after))
    }

    fn is_from_java(&self, log: &NamedFile) -> bool {
        self.open(log).is_some_and(|reader| !reader.is_own())
    }

    /// Ends at damage, which is reported by whoever reads the log for its records.
    fn headers(&self, log: &NamedFile) -> impl Iterator<Item = Header> {
        let mut reader = self.open(log);
        std::iter::from_fn(move || reader.as_mut()?.next().ok()??.txn.first_chunk().copied())
    }

    fn open(&self, log: &NamedFile) -> Option<LogReader> {
        LogReader::open(self.vfs, &log.path, self.limits).ok()
    }
}

/// An earlier log with records beyond `after`.
struct Candidate<'a> {
    records: &'a Records,
    /// A record with one of these zxids in a later log is a repeat.
    logged_before: &'a BTreeSet<Zxid>,
    is_own: bool,
    after: Zxid,
}

impl Candidate<'_> {
    /// Whether `headers` have another record at one of its zxids, or begin a new epoch without one.
    fn contradicts(
        &self,
        mut headers: impl Iterator<Item = Header>,
        mut previous: Option<Zxid>,
    ) -> bool {
        headers.any(|header| {
            let zxid = zxid_in(&header);
            let epoch_end = previous.replace(zxid).filter(|it| it.epoch() < zxid.epoch());
            self.records.get(&zxid).is_some_and(|it| *it != header)
                || epoch_end.is_some_and(|end| self.has_dropped_between(end, zxid))
        })
    }

    fn has_dropped_between(&self, end: Zxid, next: Zxid) -> bool {
        // A record that only comes late does not tell where its epoch has ended.
        let is_repeat = end <= self.after || self.logged_before.contains(&end);
        // Oxkeeper logs a new epoch only after records that were committed.
        let is_settled = self.is_own && self.records.contains_key(&next);
        let last = self.records.range(..next).next_back().map(|(zxid, _)| *zxid);
        is_repeat && !is_settled && last.is_some_and(|it| it > end && it.epoch() < next.epoch())
    }

    fn has_hole_filled_by(&self, others: &BTreeSet<Zxid>) -> bool {
        let neighbours = self.records.keys().zip(self.records.keys().skip(1));
        let mut holes = neighbours.map(|(before, next)| before.next().0..next.0);
        holes.any(|mut hole| !hole.is_empty() && hole.all(|zxid| others.contains(&Zxid(zxid))))
    }
}
