//! The snapshots that backups ask for. However often they ask, the server keeps one more than it
//! would have written by itself and one for each election, and spends at most a tenth of its time
//! on them.

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use std::{fs, io};

use proto::Zxid;
use server::control::{ServerHandle, SnapshotError};
use storage::NamedFile;
use storage::snapshot::valid_snapshots;
use storage::vfs::OsVfs;
use tracing::warn;

/// After a snapshot, no other is written for this many times its duration.
const COOLDOWN_FACTOR: u32 = 9;
const COOLDOWN_MIN: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct BackupSnapshots(Mutex<State>);

#[derive(Default)]
struct State {
    /// The last snapshot that was written for a backup.
    written: Option<NamedFile>,
    cooldown_until: Option<Instant>,
}

/// Why a backup gets no snapshot.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OpenError {
    #[error("the last attempt was a moment ago; retry")]
    Cooldown,
    #[error("it was removed at once")]
    Removed,
    #[error("it has failed")]
    Panicked,
    #[error("{}: {error}", .path.display())]
    File { path: PathBuf, error: io::Error },
    #[error(transparent)]
    History(#[from] history::Error),
    #[error(transparent)]
    Listing(#[from] storage::Error),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
}

impl BackupSnapshots {
    /// A snapshot of the present or, during the cooldown, the newest one. It is returned open, so
    /// that neither a purge nor the next request can interrupt its download.
    pub(crate) fn open(&self, server: &ServerHandle) -> Result<(NamedFile, fs::File), OpenError> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let applied = server.history().applied()?;
        let is_cooling = state.cooldown_until.is_some_and(|until| Instant::now() < until);
        let newest = list(server)?.pop();
        // A snapshot that this process has not written may be fuzzy or damaged.
        let is_current = |file: &NamedFile| {
            file.zxid == applied && server.last_written_snapshot() == Some(file.zxid)
        };
        let file = match newest {
            Some(file) if is_current(&file) => file,
            Some(file) if is_cooling && server.last_written_snapshot() == Some(file.zxid) => file,
            _ if is_cooling => return Err(OpenError::Cooldown),
            newest => state.write(server, newest.map(|file| file.zxid))?,
        };
        let opened = fs::File::open(&file.path);
        let opened = opened.map_err(|error| OpenError::File { path: file.path.clone(), error })?;
        Ok((file, opened))
    }
}

impl State {
    fn write(
        &mut self,
        server: &ServerHandle,
        newest: Option<Zxid>,
    ) -> Result<NamedFile, OpenError> {
        let began = Instant::now();
        let taken = server.take_snapshot();
        let cooldown = COOLDOWN_MIN.max(began.elapsed() * COOLDOWN_FACTOR);
        self.cooldown_until = Some(Instant::now() + cooldown);
        let zxid = taken?.zxid;
        let files = list(server)?;
        let file = files.iter().find(|file| file.zxid == zxid).ok_or(OpenError::Removed)?;
        // A file that was there before is not for backups alone.
        if newest != Some(zxid)
            && let Some(previous) = self.written.replace(file.clone())
            && is_redundant(server, &files, &previous)
            && let Err(error) = fs::remove_file(&previous.path)
        {
            warn!("Cannot remove {}, a snapshot for a backup: {error}", previous.path.display());
        }
        Ok(file.clone())
    }
}

/// Whether the server would not have written this snapshot by itself. Others have to stay, or
/// autopurge would never find enough snapshots to remove a log.
fn is_redundant(server: &ServerHandle, files: &[NamedFile], file: &NamedFile) -> bool {
    let is_same =
        |other: &NamedFile| (other.zxid, other.modified_ms) == (file.zxid, file.modified_ms);
    let Some([before, _]) = files.windows(2).find(|pair| is_same(&pair[1])) else { return false };
    let storage = &server.config().storage;
    let logs = storage::logs(&OsVfs, server.log_dir()).unwrap_or_default();
    let between = logs.iter().filter(|log| before.zxid < log.zxid && log.zxid <= file.zxid);
    let log_bytes: u64 = between.map(|log| log.len).sum();
    is_within(before.zxid, file.zxid, storage.snap_count / 2)
        && storage.snap_size_limit_bytes.is_none_or(|limit| log_bytes < limit / 2)
}

/// Whether fewer than `transactions` lie between two zxids. Across an election, zxids do not tell.
fn is_within(from: Zxid, to: Zxid, transactions: u32) -> bool {
    from.epoch() == to.epoch() && to.counter() - from.counter() < transactions
}

/// The server's valid snapshots, oldest first.
pub(crate) fn list(server: &ServerHandle) -> Result<Vec<NamedFile>, storage::Error> {
    let list = || valid_snapshots(&OsVfs, server.snap_dir());
    // A purge may remove a file between the listing and its check.
    list().or_else(|_| list())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_does_not_hide_the_transactions_before_it() {
        let from = Zxid(0x1_0000_0010);
        let later = [0x1_0000_0019, 0x1_0000_001a, 0x2_0000_0001, 0x2_0000_0011].map(Zxid);
        assert_eq!(later.map(|to| is_within(from, to, 10)), [true, false, false, false]);
    }
}
