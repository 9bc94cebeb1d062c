//! Finds the log in which the history after a zxid begins.

use jute::Limits;
use proto::Zxid;

use super::reader::LogReader;
use crate::names::NamedFile;
use crate::vfs::Vfs;

/// Java repeats what it had logged and not applied, which is far less than a log holds. Reading
/// all earlier logs would make every start slow.
const EARLIER_LOGS_READ: usize = 2;

/// The index of the first of `logs` that is needed for the records after `after`.
///
/// That is the greatest log named at or below the next zxid (`FileTxnLog.getLogFiles`), unless Java
/// has filled it with second copies and an earlier log reaches further.
pub fn first_log(vfs: &dyn Vfs, logs: &[NamedFile], after: Zxid, limits: Limits) -> usize {
    let Some(named) = logs.iter().rposition(|log| log.zxid <= after.next()) else { return 0 };
    let open = |at: usize| LogReader::open(vfs, &logs[at].path, limits).ok();
    let Some(reader) = open(named).filter(|reader| named > 0 && !reader.is_own()) else {
        return named;
    };
    let (mut first, mut reached) = (named, highest_zxid(reader).max(after));
    for earlier in (0..named).rev().take(EARLIER_LOGS_READ) {
        if let Some(highest) = open(earlier).map(highest_zxid).filter(|it| *it > reached) {
            (first, reached) = (earlier, highest);
        }
    }
    first
}

/// Damage is reported by whoever reads the log for its records.
fn highest_zxid(mut reader: LogReader) -> Zxid {
    let mut highest = Zxid::ZERO;
    while let Ok(Some(record)) = reader.next() {
        highest = highest.max(record.zxid);
    }
    highest
}
