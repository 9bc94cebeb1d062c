//! Puts logs in order that Java has written out of order.
//!
//! Each synchronization that fails in a follower of 3.5 to 3.8 (ZOOKEEPER-4394) leaves a thread
//! behind, and these append to the log in turns. Everything else that reads or truncates a log
//! relies on its order, so such logs are merged into one.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use proto::Zxid;

use super::format::{self, FRAME_HEAD, HEADER_LEN};
use super::kept::keep;
use super::reader::{LogReader, Tail};
use super::repeats::Header;
use super::selection::select_logs;
use crate::names::{self, NamedFile, STAGED_PREFIX};
use crate::vfs::{OpenMode, Vfs, read_full};
use crate::{Error, RecoveryOptions, Result};

/// The first copy of each transaction.
type Index = BTreeMap<Zxid, (Header, Extent)>;

#[derive(Clone, Copy)]
struct Extent {
    /// The position of its log among those that are merged.
    log: usize,
    offset: u64,
    len: usize,
}

/// Merges the logs after the snapshot `after`, if Java wrote them all and they hold one history
/// without a hole, at least up to `durable`. Otherwise it changes nothing and returns false.
pub(crate) fn sort(
    vfs: &dyn Vfs,
    dir: &Path,
    after: Zxid,
    durable: Zxid,
    options: &RecoveryOptions,
) -> Result<bool> {
    let logs = names::logs(vfs, dir)?;
    let logs = without_unfinished(vfs, &logs);
    let selection = select_logs(vfs, logs, after);
    // A merge removes the logs that show which records do not count.
    if !selection.strays.is_empty() || !selection.abandoned.is_empty() {
        return Ok(false);
    }
    let logs = selection.logs;
    let Some((index, torn)) = index(vfs, &logs, after, options) else { return Ok(false) };
    let Some((first, _)) = index.range(after.next()..).next() else { return Ok(false) };
    if index.keys().next_back() < Some(&durable) {
        return Ok(false);
    }
    keep(vfs, dir, &torn)?;
    let name = names::log_name(logs[0].zxid.min(*first));
    let (staged, merged) = (dir.join(format!("{STAGED_PREFIX}{name}")), dir.join(name));
    write(vfs, &logs, &index, &staged).map_err(Error::io("write", &staged))?;
    vfs.rename(&staged, &merged).map_err(Error::io("rename", &staged))?;
    vfs.sync_dir(dir).map_err(Error::io("sync", dir))?;
    // A log that a crash leaves here holds only second copies.
    for log in logs.iter().rev().filter(|log| log.path != merged) {
        vfs.remove(&log.path).map_err(Error::io("remove", &log.path))?;
        vfs.sync_dir(dir).map_err(Error::io("sync", dir))?;
    }
    Ok(true)
}

fn without_unfinished<'a>(vfs: &dyn Vfs, logs: &'a [NamedFile]) -> &'a [NamedFile] {
    let Some((last, earlier)) = logs.split_last() else { return logs };
    match LogReader::open(vfs, &last.path) {
        Err(Error::ShortHeader { .. }) => earlier,
        _ => logs,
    }
}

/// Also returns where torn tails begin, which the merged log will lack.
///
/// `None` if the logs are in order, or if anything but their order is wrong.
fn index(
    vfs: &dyn Vfs,
    logs: &[NamedFile],
    after: Zxid,
    options: &RecoveryOptions,
) -> Option<(Index, Vec<(PathBuf, u64)>)> {
    let mut index = Index::new();
    let mut torn = Vec::new();
    let mut epoch_changes = Vec::new();
    let mut highest = after;
    for (log, file) in logs.iter().enumerate() {
        let reader = LogReader::open(vfs, &file.path).ok();
        let mut reader = reader.filter(|reader| !reader.is_own())?;
        reader.set_next_log(vfs, logs.get(log + 1));
        let mut repeated = None;
        while let Some(record) = reader.next().ok()? {
            let header = *record.txn.first_chunk()?;
            let extent =
                Extent { log, offset: record.offset + FRAME_HEAD as u64, len: record.txn.len() };
            let is_repeat = record.zxid <= after || index.contains_key(&record.zxid);
            let (known, _) = index.entry(record.zxid).or_insert((header, extent));
            if *known != header {
                return None;
            }
            // An epoch ends with its highest record, or with the last that a leader has sent again.
            let end = repeated.unwrap_or(highest);
            let start = Zxid::new(record.zxid.epoch(), 0);
            if end < start && index.range(start..record.zxid).next().is_none() {
                epoch_changes.push(end.next()..start);
            }
            repeated = is_repeat.then_some(record.zxid.max(after));
            highest = highest.max(record.zxid);
        }
        match reader.tail() {
            Some(Tail::Torn { .. }) if log + 1 < logs.len() => return None,
            Some(Tail::Torn { offset } | Tail::Resumed { offset }) => {
                torn.push((file.path.clone(), offset));
            }
            Some(Tail::Clean { .. }) | None => {}
        }
    }
    // What a new epoch has passed over may never have been committed.
    let has_dropped =
        epoch_changes.into_iter().any(|skipped| index.range(skipped).next().is_some());
    let is_in_order = index.values().is_sorted_by_key(|(_, extent)| (extent.log, extent.offset));
    let zxids = [after].into_iter().chain(index.range(after.next()..).map(|(zxid, _)| *zxid));
    let is_complete =
        zxids.is_sorted_by(|before, next| next.follows(*before, options.initial_counter));
    (is_complete && !has_dropped && !is_in_order).then_some((index, torn))
}

/// The result is in Oxkeeper's format, which tells it from the logs that it replaces.
fn write(vfs: &dyn Vfs, logs: &[NamedFile], index: &Index, path: &Path) -> std::io::Result<()> {
    let sources = logs.iter().map(|log| vfs.open(&log.path, OpenMode::Read));
    let sources = sources.collect::<std::io::Result<Vec<_>>>()?;
    let mut file = vfs.open(path, OpenMode::Create)?;
    file.write_all_at(&format::header(), 0)?;
    let mut bytes = Vec::new();
    let mut record = Vec::new();
    let mut end = HEADER_LEN as u64;
    for (_, extent) in index.values() {
        bytes.resize(extent.len, 0);
        if read_full(&*sources[extent.log], &mut bytes, extent.offset)? < extent.len {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        record.resize(format::record_len(&bytes), 0);
        // The file is synced before it counts, so each record vouches for all before it.
        format::put_record(&mut record, &bytes, Some(0));
        file.write_all_at(&record, end)?;
        end += record.len() as u64;
    }
    file.sync_data()
}
