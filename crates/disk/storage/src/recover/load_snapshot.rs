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
}

impl Recovery<'_> {
    /// The newest snapshot that can be read, and those that are newer.
    pub(super) fn load_snapshot(&mut self) -> Result<(Option<Zxid>, Vec<Skipped>), RecoveryError> {
        let dir = self.dirs.snap_dir();
        let mut skipped = Vec::new();
        let mut candidates = 0;
        let mut unreadable = None;
        for file in names::snapshots(&**self.vfs, &dir)?.into_iter().rev() {
            if candidates == CANDIDATES_MAX {
                break;
            }
            let reason = match self.try_snapshot(&file, &mut candidates) {
                Ok(Ok(())) => return Ok((Some(file.zxid), skipped)),
                Ok(Err(reason)) => reason,
                Err(RecoveryError::Storage(error)) => unreadable.insert(error).to_string(),
                Err(error) => return Err(error),
            };
            let note = Note::SkippedSnapshot { path: file.path.clone(), reason: reason.clone() };
            self.notes.push(note);
            skipped.push(Skipped { file, reason });
        }
        // The files may be whole, and only have the wrong owner.
        if let Some(error) = unreadable {
            return Err(error.into());
        }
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
