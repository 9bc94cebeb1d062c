//! Copies a new snapshot from a server into a backup.

use std::sync::Arc;

use admin_client::Error as AdminError;
use commands::Output;

use crate::admin::{Admin, SnapshotDownload};
use crate::error::Result;
use crate::manifest::{File, Manifest, Snapshot};
use crate::progress::Progress;
use crate::runtime::is_stopping;
use crate::store::Store;

pub(super) struct Taken {
    pub snapshot: Snapshot,
    /// Of its last transaction, if the server's log has it.
    pub txn_header: Option<String>,
}

pub(super) fn take(
    server: &Admin,
    store: &Arc<dyn Store>,
    manifest: &Manifest,
    output: Output,
) -> Result<Taken> {
    let SnapshotDownload { description, mut body } = server.snapshot(None)?;
    let suffix = storage::compression_of(&description.name).suffix();
    let name = manifest.file_name("snapshot", description.zxid) + suffix;
    let mut progress = Progress::new(output, "snapshot bytes copied", Some(description.bytes));
    let (mut bytes, mut crc) = (0, crc32fast::Hasher::new());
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
    };
    Ok(Taken { snapshot, txn_header: description.txn_header })
}
