//! Finds the log in which the history after a zxid begins.

use jute::Limits;
use proto::Zxid;

use super::format::zxid_in;
use super::reader::LogReader;
use super::repeats::Header;
use crate::names::NamedFile;
use crate::vfs::Vfs;

/// The search ends after this many logs that do not overlap the next one. Java repeats far less than
/// a log holds, and reading all earlier logs would make every start slow.
const ORDINARY_LOGS_READ: usize = 2;

/// The index of the first of `logs` that is needed for the records after `after`.
///
/// That is the greatest log named at or below the next zxid (`FileTxnLog.getLogFiles`), unless Java
/// has begun it with second copies and an earlier log of the same history has records that it lacks.
pub fn first_log(vfs: &dyn Vfs, logs: &[NamedFile], after: Zxid, limits: Limits) -> usize {
    let Some(named) = logs.iter().rposition(|log| log.zxid <= after.next()) else { return 0 };
    let search = Search { vfs, logs, limits, named };
    if named == 0 || search.open(named).is_none_or(|reader| reader.is_own()) {
        return named;
    }
    let mut first = named;
    let mut reach = search.reach(first, after);
    let mut ordinary_logs = 0;
    for earlier in (0..named).rev() {
        let highest = search.zxids(earlier).max().unwrap_or(Zxid::ZERO);
        if highest > reach.last && search.is_same_history(earlier, reach.last) {
            first = earlier;
            reach = search.reach(first, after);
        }
        if highest < logs[earlier + 1].zxid {
            ordinary_logs += 1;
        }
        if ordinary_logs >= ORDINARY_LOGS_READ && !reach.ends_at_gap {
            break;
        }
    }
    first
}

/// How far a replay gets.
struct Reach {
    last: Zxid,
    ends_at_gap: bool,
}

struct Search<'a> {
    vfs: &'a dyn Vfs,
    logs: &'a [NamedFile],
    limits: Limits,
    /// The index of the log with which Java would begin.
    named: usize,
}

impl Search<'_> {
    /// Follows the history from the log at `first` to the end of the named one.
    fn reach(&self, first: usize, after: Zxid) -> Reach {
        let mut last = after;
        for zxid in (first..=self.named).flat_map(|at| self.zxids(at)) {
            if zxid.follows(last, 0) {
                last = zxid;
            } else if zxid > last {
                return Reach { last, ends_at_gap: true };
            }
        }
        Reach { last, ends_at_gap: false }
    }

    /// High zxids alone prove nothing: a stray log of another installation may have them too.
    fn is_same_history(&self, earlier: usize, reached: Zxid) -> bool {
        let Some(start) = self.headers(earlier).next() else { return false };
        // A server names each log after its first record.
        if zxid_in(&start) != self.logs[earlier].zxid {
            return false;
        }
        if let Some(copy) = self.headers(self.named).next()
            && let Some(original) = self.headers(earlier).find(|it| zxid_in(it) == zxid_in(&copy))
        {
            return original == copy;
        }
        let continues = self.zxids(earlier).any(|zxid| zxid == reached || zxid == reached.next());
        let begins_with_repeat = || earlier > 0 && self.headers(earlier - 1).any(|it| it == start);
        continues || begins_with_repeat()
    }

    fn zxids(&self, at: usize) -> impl Iterator<Item = Zxid> {
        self.headers(at).map(|header| zxid_in(&header))
    }

    /// Ends at damage, which is reported by whoever reads the log for its records.
    fn headers(&self, at: usize) -> impl Iterator<Item = Header> {
        let mut reader = self.open(at);
        std::iter::from_fn(move || reader.as_mut()?.next().ok()??.txn.first_chunk().copied())
    }

    fn open(&self, at: usize) -> Option<LogReader> {
        LogReader::open(self.vfs, &self.logs[at].path, self.limits).ok()
    }
}
