//! Which logs hold the records after a zxid.
//!
//! Reading begins with the last log named at or below the next zxid. Java may have begun that one
//! with a repeated or a late record, so an earlier log can hold later transactions. Two rules
//! decide about those:
//!
//! 1. An earlier log belongs to the history if it is linked to the other logs and contradicts none.
//! 2. Its records count, except those beyond the end of an epoch that has ended.

use std::collections::{BTreeMap, BTreeSet};

use proto::Zxid;
use proto::jute::Limits;

use super::format::zxid_in;
use super::reader::{LogReader, may_hide_records_after};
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
    /// Records in `logs` to pass over, because a later epoch has begun without them.
    pub abandoned: BTreeSet<Zxid>,
}

/// Selects those of `logs` that are needed for the records after `after`.
pub fn select_logs(vfs: &dyn Vfs, logs: &[NamedFile], after: Zxid, limits: Limits) -> Selection {
    let named = logs.iter().rposition(|log| log.zxid <= after.next()).unwrap_or(0);
    let all_from = |first: usize| Selection { logs: logs[first..].to_vec(), ..Default::default() };
    // Oxkeeper's logs leave nothing out: each goes on from the highest zxid.
    let is_from_java = |log: &&NamedFile| {
        LogReader::open(vfs, &log.path, limits).is_ok_and(|reader| !reader.is_own())
    };
    if named == 0 || !is_from_java(&&logs[named]) {
        return all_from(named);
    }
    // Java begins with this log (`FileTxnLog.getLogFiles`), and refuses to start at damage in it.
    let first_for_java = logs.iter().rfind(|log| log.zxid <= after);
    let previous = &logs[named - 1];
    if first_for_java == Some(previous) && may_hide_records_after(vfs, previous, after, limits) {
        return all_from(named - 1);
    }
    let (candidates, covered): (Vec<_>, Vec<_>) = read_nearby(vfs, &logs[..named], limits)
        .into_iter()
        .partition(|log| log.zxids_after(after).next().is_some());
    if candidates.is_empty() {
        return all_from(named);
    }
    let later = logs[named..].iter().take_while(is_from_java);
    let later = later.map(|log| Log::read(vfs, log, limits)).collect();
    let mut history = History { after, first_for_java, later, linked: Vec::new(), covered };
    let unlinked = history.link(candidates);
    history.select(logs, &unlinked)
}

/// Reads the last of the `earlier` logs, newest first.
fn read_nearby<'a>(vfs: &dyn Vfs, earlier: &'a [NamedFile], limits: Limits) -> Vec<Log<'a>> {
    let mut nearby = Vec::new();
    let mut long_logs = 0;
    for file in earlier.iter().rev().take(EARLIER_LOGS_MAX) {
        let log = Log::read(vfs, file, limits);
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
        // The remaining links are weak, and must not let in a renamed file or a foreign one.
        let has_its_own_name = log.records.contains_key(&log.file.zxid);
        if !has_its_own_name || self.covered.iter().any(|other| log.contradicts(other)) {
            return false;
        }
        // An empty log still has the name of the record that it was to begin with.
        let is_named_by = |other: &Log<'_>| log.records.contains_key(&other.file.zxid);
        self.first_for_java == Some(log.file)
            || read().any(is_named_by)
            || log.has_a_hole_filled_by(logged)
    }

    /// The records of the linked logs beyond the end of an epoch that has ended (rule 2).
    ///
    /// An epoch ends with the last record that Java would apply in sequence, or that shares a log
    /// with the start of a later epoch. A leader sends a follower all that is committed, so what
    /// lies beyond that was only proposed.
    fn abandoned(&self) -> BTreeSet<Zxid> {
        let mut kept: BTreeSet<Zxid> = self.zxids_of(&self.later).collect();
        let newest_epoch = kept.last().map_or(0, |zxid| zxid.epoch());
        let in_sequence = self.in_sequence();
        for log in &self.linked {
            let is_read_by_java = self.first_for_java == Some(log.file);
            let begun_epoch = log.last_begun_epoch();
            kept.extend(log.zxids_after(self.after).filter(|zxid| {
                zxid.epoch() < begun_epoch || (is_read_by_java && in_sequence.contains(zxid))
            }));
        }
        let is_beyond_its_epoch = |zxid: &Zxid| {
            let next_kept = kept.range(zxid..).next();
            zxid.epoch() < newest_epoch && next_kept.is_some_and(|it| it.epoch() > zxid.epoch())
        };
        self.zxids_of(&self.linked).filter(is_beyond_its_epoch).collect()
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
        let all_abandoned = self.abandoned();
        let mut strays: Vec<_> = unlinked.iter().map(|log| log.file.clone()).collect();
        let mut abandoned = BTreeSet::new();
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
                .partition(|zxid| all_abandoned.contains(zxid));
            if !added.is_empty() {
                first = log.file;
                known.extend(added);
                abandoned.extend(left_out);
            } else if !left_out.is_empty() {
                strays.push(log.file.clone());
            }
        }
        let logs = logs.iter().skip_while(|log| *log != first);
        let logs = logs.filter(|log| !strays.contains(log)).cloned().collect();
        Selection { logs, strays, abandoned }
    }
}

/// The readable records of one log.
struct Log<'a> {
    file: &'a NamedFile,
    records: BTreeMap<Zxid, Header>,
}

impl<'a> Log<'a> {
    /// Ends at damage, which is reported by whoever reads the log for its records.
    fn read(vfs: &dyn Vfs, file: &'a NamedFile, limits: Limits) -> Self {
        let mut reader = LogReader::open(vfs, &file.path, limits).ok();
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
