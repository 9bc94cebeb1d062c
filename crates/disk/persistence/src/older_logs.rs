//! Finds out how far back a restarted member can replay its logs for others.
//!
//! Recovery reads only the logs that the newest snapshot needs. Without the older ones, a leader would
//! send a lagging voter its tree, and that voter could no longer tell that the tree is wrong.

use std::path::Path;

use proto::jute::Reader;
use proto::{TxnHeader, Zxid};
use storage::log::LogReader;
use zab::Timeline;
use zab::history::RecordHash;

use crate::Files;

struct Entry {
    zxid: Zxid,
    bytes: u64,
    hash: RecordHash,
}

impl Files {
    /// Extends `timeline` backwards, until it has no room or a log is missing or unreadable.
    pub(crate) fn add_older_logs(&self, timeline: &mut Timeline) {
        let Some(first) = timeline.first() else { return };
        let logs = storage::logs(&*self.vfs, &self.dirs.log_dir()).unwrap_or_default();
        for log in logs.iter().rev().filter(|log| log.zxid < first) {
            let Some(room_bytes) = timeline.room_for_older_bytes() else { return };
            let Some(entries) = self.read_entries(&log.path, room_bytes) else { return };
            for Entry { zxid, bytes, hash } in entries.into_iter().rev() {
                if !timeline.prepend(zxid, bytes, hash) {
                    return;
                }
            }
        }
    }

    /// `None` if the log is damaged, or its records are larger than `room_bytes`.
    fn read_entries(&self, path: &Path, mut room_bytes: u64) -> Option<Vec<Entry>> {
        let mut reader = LogReader::open(&*self.vfs, path).ok()?;
        let mut entries = Vec::new();
        while let Some(record) = reader.next().ok()? {
            let bytes = record.txn.len() as u64;
            room_bytes = room_bytes.checked_sub(bytes)?;
            let header = TxnHeader::decode(&mut Reader::new(record.txn)).ok()?;
            entries.push(Entry { zxid: record.zxid, bytes, hash: RecordHash::of(&header) });
        }
        Some(entries)
    }
}
