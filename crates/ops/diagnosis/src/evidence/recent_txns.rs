//! Reads the end of a server's transaction logs.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Instant;

use proto::jute::Reader;
use proto::{SessionId, TxnHeader, Zxid};
use storage::log::LogReader;
use storage::vfs::OsVfs;

/// Enough to find where two histories diverge.
const KEPT_MAX: usize = 200_000;
const FILES_MAX: usize = 3;

/// The headers of the last transactions in the logs.
#[derive(Debug, Default)]
pub struct RecentTxns {
    /// The session and the time (ms since 1970) of each transaction, by zxid.
    pub txns: BTreeMap<Zxid, (SessionId, i64)>,
    /// The largest step back of the leader's clock, in ms, and the transaction behind it.
    pub clock_back: Option<(Zxid, i64)>,
}

impl RecentTxns {
    /// Reads the newest logs. Damage just ends a file here; recovery reports it.
    pub(super) fn read(log_dir: &Path, until: Instant) -> Self {
        let mut recent = RecentTxns::default();
        let logs = storage::logs(&OsVfs, log_dir).unwrap_or_default();
        let from = logs.len().saturating_sub(FILES_MAX);
        let mut latest_ms = i64::MIN;
        for log in &logs[from..] {
            let Ok(mut reader) = LogReader::open(&OsVfs, &log.path) else { continue };
            while let Ok(Some(record)) = reader.next() {
                let Ok(header) = TxnHeader::decode(&mut Reader::new(record.txn)) else { break };
                recent.add(&header, latest_ms);
                latest_ms = latest_ms.max(header.time_ms);
                if header.zxid.0 % 4096 == 0 && Instant::now() > until {
                    return recent;
                }
            }
        }
        recent
    }

    fn add(&mut self, header: &TxnHeader, latest_ms: i64) {
        // Java may have logged it twice, which says nothing about the clock.
        if self.txns.contains_key(&header.zxid) {
            return;
        }
        let back_ms = latest_ms.saturating_sub(header.time_ms);
        // The start of an epoch and some old transactions have no time.
        if header.time_ms > 0 && back_ms > self.clock_back.map_or(0, |(_, ms)| ms) {
            self.clock_back = Some((header.zxid, back_ms));
        }
        self.txns.insert(header.zxid, (header.client_id, header.time_ms));
        if self.txns.len() > KEPT_MAX {
            self.txns.pop_first();
        }
    }
}
