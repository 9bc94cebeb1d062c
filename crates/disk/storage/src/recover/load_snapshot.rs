//! Finds and loads the newest usable snapshot.

use proto::{Zxid, planted};

use super::{Note, PROGRESS_EVERY, Progress, Recovery, RecoveryError};
use crate::Error;
use crate::names::{self, NamedFile};
use crate::snapshot::{self, SnapshotReader};

/// Java tries at most this many snapshots.
const CANDIDATES_MAX: usize = 100;

/// A snapshot that was passed over.
pub(super) struct Skipped {
    file: NamedFile,
    reason: String,
    /// Set if it cannot be opened or read. It may be whole, and only have the wrong owner.
    read_error: Option<Error>,
}

impl Recovery<'_> {
    /// The newest snapshot that can be read, and those that are newer.
    pub(super) fn load_snapshot(&mut self) -> Result<(Option<Zxid>, Vec<Skipped>), RecoveryError> {
        let dir = self.dirs.snap_dir();
        let mut skipped = Vec::new();
        let mut candidates = 0;
        for file in names::snapshots(&**self.vfs, &dir)?.into_iter().rev() {
            if candidates == CANDIDATES_MAX {
                break;
            }
            let (reason, read_error) = match self.try_snapshot(&file, &mut candidates) {
                Ok(Ok(())) => return Ok((Some(file.zxid), skipped)),
                Ok(Err(reason)) => (reason, None),
                Err(RecoveryError::Storage(error)) => (error.to_string(), Some(error)),
                Err(error) => return Err(error),
            };
            let note = Note::SkippedSnapshot { path: file.path.clone(), reason: reason.clone() };
            self.notes.push(note);
            skipped.push(Skipped { file, reason, read_error });
        }
        check_unreadable(&mut skipped, |_| false)?;
        // A truncated snapshot.0 is from an interrupted first start and holds no data.
        match skipped.into_iter().find(|skipped| candidates > 0 || skipped.file.zxid.0 > 0) {
            Some(Skipped { reason, .. }) => Err(RecoveryError::NoSnapshotLoads { dir, reason }),
            None => Ok((None, Vec::new())),
        }
    }

    /// The inner error says why the snapshot cannot be used.
    fn try_snapshot(
        &mut self,
        file: &NamedFile,
        candidates: &mut usize,
    ) -> Result<Result<(), String>, RecoveryError> {
        if !snapshot::is_valid_snapshot(&**self.vfs, &file.path)? {
            return Ok(Err("it is not complete".to_owned()));
        }
        *candidates += 1;
        let read = self.read_snapshot(file);
        if self.sink.is_cancelled() {
            return Err(RecoveryError::Stopped);
        }
        match read {
            Ok(nodes) => {
                self.notes.push(Note::LoadedSnapshot { path: file.path.clone(), nodes });
                Ok(Ok(()))
            }
            Err(reason) => Ok(Err(reason)),
        }
    }

    pub(super) fn read_snapshot(&mut self, file: &NamedFile) -> Result<u64, String> {
        let text = |error: Error| error.to_string();
        let mut reader = SnapshotReader::open(&**self.vfs, &file.path).map_err(text)?;
        self.sink.begin_snapshot(file.zxid, reader.sessions(), reader.acls())?;
        let mut nodes = 0;
        while let Some(node) = reader.next_node().map_err(text)? {
            self.sink.node(node)?;
            if self.sink.is_cancelled() {
                return Err("it was not read to its end".to_owned());
            }
            nodes += 1;
            if nodes % PROGRESS_EVERY == 0 {
                self.sink.progress(Progress::Snapshot { path: &file.path, nodes });
            }
        }
        let tail = reader.finish().map_err(text)?;
        self.sink.end_snapshot(&tail)?;
        Ok(nodes)
    }
}

/// Fails with the error of a snapshot that cannot be read, unless the logs have replaced it.
pub(super) fn check_unreadable(
    skipped: &mut [Skipped],
    is_replaced: impl Fn(Zxid) -> bool,
) -> Result<(), Error> {
    let mut needed = skipped.iter_mut().filter(|skipped| !is_replaced(skipped.file.zxid));
    needed.find_map(|skipped| skipped.read_error.take()).map_or(Ok(()), Err)
}

/// What a newer snapshot held must be in the logs.
pub(super) fn check_reach(
    loaded: Zxid,
    reached: Zxid,
    skipped: Vec<Skipped>,
) -> Result<(), RecoveryError> {
    // A new leader names a snapshot after the start of its epoch, which is no transaction.
    let named_after_txn = |skipped: &Skipped| skipped.file.zxid.counter() != 0;
    let Some(newest) = skipped.into_iter().find(named_after_txn) else { return Ok(()) };
    planted!(OlderSnapshot => return Ok(()));
    if reached >= newest.file.zxid {
        return Ok(());
    }
    Err(RecoveryError::LogsDoNotReach {
        path: newest.file.path,
        reason: newest.reason,
        loaded,
        reached,
        needed: newest.file.zxid,
    })
}
