//! Tracks the snapshots of this process, so that other threads can wait for one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use proto::Zxid;
use storage::snapshot::valid_snapshots;
use storage::vfs::OsVfs;

/// How often a waiting thread checks that the server is still serving.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The progress of this process's snapshots, for threads that wait for one.
#[derive(Debug, Default)]
pub(crate) struct SnapshotStatus {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    begun: u64,
    ended: u64,
    last: Option<SnapshotFile>,
    failure: Option<SnapshotError>,
}

/// A snapshot on the disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotFile {
    pub zxid: Zxid,
    pub path: PathBuf,
    /// When it was written, ms since 1970.
    pub at_ms: i64,
}

/// Why no snapshot was written. All who wait for it get a clone.
#[derive(Debug, Clone, thiserror::Error)]
pub enum SnapshotError {
    #[error("the server is being stopped")]
    Stopping,
    #[error("the server is read-only until it has a leader again")]
    ReadOnly,
    #[error(transparent)]
    Thread(Arc<io::Error>),
    #[error(transparent)]
    Storage(Arc<storage::Error>),
}

impl SnapshotStatus {
    pub(crate) fn begin(&self) {
        self.lock().begun += 1;
    }

    /// Records the result; `Ok(None)` means cancelled.
    pub(crate) fn end(&self, result: Result<Option<SnapshotFile>, SnapshotError>) {
        let mut state = self.lock();
        state.ended += 1;
        match result {
            Ok(Some(written)) => {
                state.last = Some(written);
                state.failure = None;
            }
            Ok(None) => state.failure = Some(SnapshotError::Stopping),
            Err(error) => state.failure = Some(error),
        }
        drop(state);
        self.changed.notify_all();
    }

    /// The newest snapshot: of this run, or else of an earlier one in `snap_dir`.
    pub(crate) fn newest(&self, snap_dir: &Path) -> Option<SnapshotFile> {
        let last = self.lock().last.clone();
        last.or_else(|| {
            let file = valid_snapshots(&OsVfs, snap_dir).ok()?.pop()?;
            Some(SnapshotFile { zxid: file.zxid, path: file.path, at_ms: file.modified_ms })
        })
    }

    /// The zxid of the last snapshot that this process has written.
    pub(crate) fn last_written(&self) -> Option<Zxid> {
        self.lock().last.as_ref().map(|file| file.zxid)
    }

    /// Whether a snapshot is being written.
    pub(crate) fn is_running(&self) -> bool {
        let state = self.lock();
        state.begun > state.ended
    }

    /// Whether the last snapshot has ended without a file.
    pub(crate) fn has_failed(&self) -> bool {
        self.lock().failure.is_some()
    }

    /// Requests a snapshot and waits for one that starts after the request. There is no timeout.
    ///
    /// # Errors
    /// Why the snapshot failed.
    pub(crate) fn take(
        &self,
        ask: impl FnOnce(),
        is_serving: impl Fn() -> bool,
    ) -> Result<SnapshotFile, SnapshotError> {
        let wanted = self.lock().begun + 1;
        ask();
        let mut state = self.lock();
        while state.ended < wanted {
            if !is_serving() {
                return Err(SnapshotError::Stopping);
            }
            state = self
                .changed
                .wait_timeout(state, CHECK_INTERVAL)
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
        match &state.failure {
            Some(failure) => Err(failure.clone()),
            None => Ok(state.last.clone().expect("a snapshot ends with a file or a failure")),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
