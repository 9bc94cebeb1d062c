//! Which logs hold the records after a zxid.
//!
//! Reading begins with the last log named at or below the next zxid. Java may have begun that one
//! with a repeated or a late record, so an earlier log can hold later transactions. Two rules
//! decide about those:
//!
//! 1. An earlier log belongs to the history if it contradicts no log that is read and is linked to
//!    the others: by a common record, by its name, or by a hole that they fill.
//! 2. Its records count, unless a later epoch has begun without them. A log that adds only such
//!    *abandoned* records is left out, and one that adds both kinds is refused.

use std::collections::{BTreeMap, BTreeSet};

use proto::Zxid;

use super::format::zxid_in;
use super::reader::{LogReader, is_java_log, may_hide_records_after};
use super::repeats::Header;
use crate::names::NamedFile;
use crate::vfs::Vfs;

/// A site that never purges has hundreds of logs, and reading them all would make a start slow.
const EARLIER_LOGS_MAX: usize = 8;
/// Java repeats only what it had logged and not applied, so long logs end the search sooner.
const LONG_LOGS_MAX: usize = 2;
const LONG_LOG_RECORDS: usize = 10_000;

/// The result of [`select_logs`].
#[derive(Debug, Default)]
pub struct Selection {
    /// The logs to read, oldest first.
    pub logs: Vec<NamedFile>,
    /// Logs with later zxids, none of which is part of the history.
    pub strays: Vec<NamedFile>,
    /// Records in `logs` or `strays` without which a later epoch has begun.
    pub(crate) abandoned: BTreeSet<Zxid>,
    /// The name of the oldest log on which this selection depends, if it has looked at earlier ones
    /// with later zxids. Without that log it may turn out differently.
    pub(crate) depends_on: Option<Zxid>,
}

/// Selects those of `logs` that are needed for the records after `after`.
pub fn select_logs(vfs: &dyn Vfs, logs: &[NamedFile], after: Zxid) -> Selection {
    let named = logs.iter().rposition(|log| log.zxid <= after.next()).unwrap_or(0);
    let all_from = |first: usize| Selection { logs: logs[first..].to_vec(), ..Default::default() };
    // Oxkeeper's logs leave nothing out: each goes on from the highest zxid.
    let is_from_java = |log: &NamedFile| is_java_log(vfs, log);
    if named == 0 || !is_from_java(&logs[named]) {
        return all_from(named);
    }
    // Java begins with this log (`FileTxnLog.getLogFiles`), and refuses to start at damage in it.
    let first_for_java = logs.iter().rfind(|log| log.zxid <= after);
    let previous = &logs[named - 1];
    if first_for_java == Some(previous) && may_hide_records_after(vfs, previous, after) {
        return all_from(named - 1);
    }
    let nearby = read_nearby(vfs, &logs[..named]);
    let depends_on = nearby.last().map(|log| log.file.zxid);
    let (candidates, covered): (Vec<_>, Vec<_>) =
        nearby.into_iter().partition(|log| log.zxids_after(after).next().is_some());
    if candidates.is_empty() {
        return all_from(named);
    }
    let later = logs[named..].iter().take_while(|log| is_from_java(log));
    let later = later.map(|log| Log::read(vfs, log)).collect();
    let mut history = History { after, first_for_java, later, linked: Vec::new(), covered };
    let unlinked = history.link(candidates);
    Selection { depends_on, ..history.select(logs, &unlinked) }
}

/// Reads the last of the `earlier` logs, newest first.
fn read_nearby<'a>(vfs: &dyn Vfs, earlier: &'a [NamedFile]) -> Vec<Log<'a>> {
    let mut nearby = Vec::new();
    let mut long_logs = 0;
    for file in earlier.iter().rev().take(EARLIER_LOGS_MAX) {
        let log = Log::read(vfs, file);
        if log.records.len() >= LONG_LOG_RECORDS {
            long_logs += 1;
        }
        nearby.push(log);
        if long_logs == LONG_LOGS_MAX {
            break;
        }
    }
    nearby
}

/// The logs that are known to belong together.
struct History<'a> {
    after: Zxid,
    first_for_java: Option<&'a NamedFile>,
    /// Java's logs that are read in any case, oldest first.
    later: Vec<Log<'a>>,
    /// Earlier logs with records beyond `after` that belong to this history.
    linked: Vec<Log<'a>>,
    /// Earlier logs that end at or before `after`.
    covered: Vec<Log<'a>>,
}

impl<'a> History<'a> {
    /// Takes in the candidates that belong to this history (rule 1), and returns the others.
    fn link(&mut self, mut candidates: Vec<Log<'a>>) -> Vec<Log<'a>> {
        let all = self.later.iter().chain(&self.covered).chain(&candidates);
        let logged: BTreeSet<Zxid> = all.flat_map(|log| log.records.keys().copied()).collect();
        // One candidate can be the link for another.
        while let Some(at) = candidates.iter().position(|log| self.admits(log, &logged)) {
            self.linked.push(candidates.remove(at));
        }
        candidates
    }

    fn admits(&self, log: &Log<'_>, logged: &BTreeSet<Zxid>) -> bool {
        let read = || self.later.iter().chain(&self.linked);
        if read().any(|other| log.contradicts(other)) {
            return false;
        }
        if read().chain(&self.covered).any(|other| log.shares_a_record_with(other)) {
            return true;
        }
        // The remaining links are weak, and must not let in a foreign file or a renamed one.
        if self.covered.iter().any(|other| log.contradicts(other)) {
            return false;
        }
        // An empty log still has the name of the record that it was to begin with.
        if read().any(|other| log.records.contains_key(&other.file.zxid)) {
            return true;
        }
        let has_its_own_name = log.records.contains_key(&log.file.zxid);
        has_its_own_name
            && (self.first_for_java == Some(log.file) || log.has_a_hole_filled_by(logged))
    }

    /// The records of the linked logs without which a later epoch has begun (rule 2).
    ///
    /// With the logs `[1 2 3 4 5 6] [2 3 4] [E]`, where `E` begins an epoch, a leader has sent 2 to
    /// 4 again. It did not send 5 and 6, so those were never committed. A record behind a hole, as
    /// 7 in `[1 2 3 4 7] [5 E]`, was never applied either.
    fn abandoned(&self) -> BTreeSet<Zxid> {
        let later: BTreeSet<Zxid> = self.zxids_of(&self.later).collect();
        let in_sequence = self.in_sequence();
        let is_repeat = |zxid| self.linked.iter().any(|log| log.records.contains_key(zxid));
        let is_abandoned = |zxid: &Zxid| {
            let next = later.range(zxid..).next();
            let is_passed_over = next.is_some_and(|next| next.epoch() > zxid.epoch());
            // A record that only comes late does not tell where its epoch has ended.
            let ends_with_repeat = later.range(..zxid).next_back().is_none_or(is_repeat);
            is_passed_over && (ends_with_repeat || !in_sequence.contains(zxid))
        };
        let mut abandoned: BTreeSet<_> = self.zxids_of(&self.linked).filter(is_abandoned).collect();
        for log in &self.linked {
            // Java has applied these at a restart, or has logged the next epoch right behind them.
            let is_read_by_java = self.first_for_java == Some(log.file);
            let begun_epoch = log.last_begun_epoch();
            for zxid in log.zxids_after(self.after) {
                if zxid.epoch() < begun_epoch || (is_read_by_java && in_sequence.contains(&zxid)) {
                    abandoned.remove(&zxid);
                }
            }
        }
        abandoned
    }

    /// The zxids that have no hole before them in their epoch.
    fn in_sequence(&self) -> BTreeSet<Zxid> {
        let all: BTreeSet<Zxid> =
            self.zxids_of(&self.later).chain(self.zxids_of(&self.linked)).collect();
        let mut in_sequence = BTreeSet::new();
        let mut last = self.after;
        for zxid in all {
            if zxid == last.next() || begins_epoch(zxid) {
                in_sequence.insert(zxid);
                last = zxid;
            }
        }
        in_sequence
    }

    fn zxids_of(&self, logs: &[Log<'_>]) -> impl Iterator<Item = Zxid> {
        logs.iter().flat_map(|log| log.zxids_after(self.after))
    }

    /// Begins with the oldest linked log that adds a record to the newer ones.
    fn select(mut self, logs: &[NamedFile], unlinked: &[Log<'_>]) -> Selection {
        let abandoned = self.abandoned();
        let mut strays: Vec<_> = unlinked.iter().map(|log| log.file.clone()).collect();
        let Some(named) = self.later.first() else {
            // A purge has removed the log meanwhile. Whoever reads on finds the gap.
            return Selection { logs: logs.to_vec(), ..Default::default() };
        };
        let mut first = named.file;
        let mut known: BTreeSet<Zxid> = named.zxids_after(self.after).collect();
        self.linked.sort_by_key(|log| log.file.zxid);
        for log in self.linked.iter().rev() {
            let (left_out, added): (Vec<Zxid>, Vec<Zxid>) = log
                .zxids_after(self.after)
                .filter(|zxid| !known.contains(zxid))
                .partition(|zxid| abandoned.contains(zxid));
            if !added.is_empty() {
                first = log.file;
                known.extend(added);
            } else if !left_out.is_empty() {
                strays.push(log.file.clone());
            }
        }
        let logs = logs.iter().skip_while(|log| *log != first);
        let logs = logs.filter(|log| !strays.contains(log)).cloned().collect();
        Selection { logs, strays, abandoned, depends_on: None }
    }
}

/// The readable records of one log.
struct Log<'a> {
    file: &'a NamedFile,
    records: BTreeMap<Zxid, Header>,
}

impl<'a> Log<'a> {
    /// Ends at damage, which is reported by whoever reads the log for its records.
    fn read(vfs: &dyn Vfs, file: &'a NamedFile) -> Self {
        let mut reader = LogReader::open(vfs, &file.path).ok();
        let next = || reader.as_mut()?.next().ok()??.txn.first_chunk().copied();
        let records = std::iter::from_fn(next).map(|it: Header| (zxid_in(&it), it)).collect();
        Log { file, records }
    }

    fn zxids_after(&self, after: Zxid) -> impl Iterator<Item = Zxid> {
        self.records.range(after.next()..).map(|(zxid, _)| *zxid)
    }

    fn contradicts(&self, other: &Log<'_>) -> bool {
        let differs = |(zxid, header)| other.records.get(zxid).is_some_and(|it| it != header);
        self.records.iter().any(differs)
    }

    fn shares_a_record_with(&self, other: &Log<'_>) -> bool {
        self.records.iter().any(|(zxid, header)| other.records.get(zxid) == Some(header))
    }

    /// Threads that append in turns spread one history over logs that have no zxid in common.
    fn has_a_hole_filled_by(&self, logged: &BTreeSet<Zxid>) -> bool {
        let neighbours = self.records.keys().zip(self.records.keys().skip(1));
        let mut holes = neighbours.map(|(before, next)| before.next().0..next.0);
        holes.any(|mut hole| !hole.is_empty() && hole.all(|zxid| logged.contains(&Zxid(zxid))))
    }

    /// The latest epoch whose first record is in this log, or 0.
    fn last_begun_epoch(&self) -> u32 {
        self.records.keys().rfind(|zxid| begins_epoch(**zxid)).map_or(0, |zxid| zxid.epoch())
    }
}

fn begins_epoch(zxid: Zxid) -> bool {
    zxid.counter() <= 1
}
