//! Copies a new snapshot from a server into a backup.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ops::Backoff;
use ops::admin_port::Error as AdminError;

use crate::admin::{Admin, SnapshotDownload};
use crate::error::Result;
use crate::manifest::{File, Manifest, Snapshot};
use crate::observer::{Observer, Unit};
use crate::stop::is_stopping;
use crate::store::Store;

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(30), Duration::from_secs(1800));

/// Spaces out attempts that do not end in the manifest, whatever connection they belong to.
pub(super) struct Attempts {
    backoff: Backoff,
    next_at: Instant,
}

impl Attempts {
    pub fn new() -> Self {
        Attempts { backoff: BACKOFF, next_at: Instant::now() }
    }

    /// Whether one may begin now.
    pub fn begin(&mut self) -> bool {
        let may_begin = Instant::now() >= self.next_at;
        if may_begin {
            self.next_at = Instant::now() + self.backoff.next_pause();
        }
        may_begin
    }

    pub fn succeeded(&mut self) {
        *self = Attempts::new();
    }

    /// The server had nothing newer yet, which is no failure.
    pub fn postpone(&mut self) {
        *self = Attempts { backoff: BACKOFF, next_at: Instant::now() + Duration::from_secs(1) };
    }

    pub fn pause(&self) -> Duration {
        self.next_at.saturating_duration_since(Instant::now())
    }
}

pub(super) struct Taken {
    /// Its `elapsed_ms` is set when it enters the manifest.
    pub snapshot: Snapshot,
    /// Of its last transaction, if the server's log has it.
    pub txn_header: Option<String>,
    pub tree_digest: Option<i64>,
}

/// `None` if the server offers none that is newer than those of the backup.
pub(super) fn take(
    server: &Admin,
    store: &Arc<dyn Store>,
    manifest: &Manifest,
    observer: &dyn Observer,
) -> Result<Option<Taken>> {
    let SnapshotDownload { description, mut body } = server.snapshot(None)?;
    let newest = manifest.ranges.last().and_then(|range| range.snapshots.last());
    if newest.is_some_and(|newest| newest.zxid >= description.zxid) {
        return Ok(None);
    }
    let suffix = storage::compression_of(&description.name).suffix();
    let name = manifest.file_name("snapshot", description.zxid) + suffix;
    let mut progress = observer.progress(Unit::SnapshotBytesCopied, Some(description.bytes));
    let mut bytes = 0;
    let mut crc = crc32fast::Hasher::new();
    store.create(&name, &mut || {
        let chunk = if is_stopping() { None } else { body.next_chunk()? };
        let Some(chunk) = chunk else {
            let cut = std::io::Error::other("the snapshot ends early");
            let is_whole = bytes == description.bytes;
            return if is_whole { Ok(None) } else { Err(AdminError::io(&server.url, &cut).into()) };
        };
        bytes += chunk.len() as u64;
        crc.update(&chunk);
        progress.add(chunk.len() as u64);
        Ok(Some(chunk))
    })?;
    let snapshot = Snapshot {
        file: File { name, bytes, crc32: crc.finalize() },
        zxid: description.zxid,
        time_ms: description.txn_time_ms.unwrap_or(description.taken_ms),
        taken_ms: description.taken_ms,
        elapsed_ms: 0,
    };
    Ok(Some(Taken {
        snapshot,
        txn_header: description.txn_header,
        tree_digest: description.tree_digest,
    }))
}
