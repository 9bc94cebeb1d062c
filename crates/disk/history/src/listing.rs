//! A server's files, listed once for many questions. Without purging there are thousands, so
//! nothing that is done for each file may list them again.

use std::io::ErrorKind;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::ops::RangeBounds;
use std::sync::OnceLock;

use proto::Zxid;
use storage::snapshot::is_valid_snapshot;
use storage::{NamedFile, StateFile};

use crate::{Error, LogFiles};

/// An entry of a listing, with a path of the usual length.
const FILE_BYTES: usize = 128;

/// The snapshots and logs of one moment, oldest first. A purge may have removed some since.
#[derive(Debug)]
pub(crate) struct Listing {
    pub(crate) files: LogFiles,
    /// Complete or not.
    snapshots: Vec<NamedFile>,
    /// Listed at their first use, because most questions are about snapshots.
    logs: OnceLock<Result<Vec<NamedFile>, Error>>,
}

impl LogFiles {
    pub(crate) fn list(&self) -> Result<Listing, Error> {
        let snapshots = storage::snapshots(&*self.vfs, &self.dirs.snap_dir())?;
        self.forget_summaries_except(&snapshots);
        Ok(Listing { files: self.clone(), snapshots, logs: OnceLock::new() })
    }
}

impl Listing {
    pub(crate) fn logs(&self) -> Result<&[NamedFile], Error> {
        self.logs.get_or_init(|| self.files.logs()).as_deref().map_err(Error::clone)
    }

    /// The logs whose names are in a range.
    pub(crate) fn logs_in(&self, zxids: impl RangeBounds<Zxid>) -> Result<&[NamedFile], Error> {
        Ok(named_in(self.logs()?, zxids))
    }

    /// The complete snapshots whose names are in a range. It opens only those that it passes.
    pub(crate) fn snapshots_in(
        &self,
        zxids: impl RangeBounds<Zxid>,
    ) -> impl DoubleEndedIterator<Item = &NamedFile> {
        named_in(&self.snapshots, zxids).iter().filter(|file| self.may_be_complete(file))
    }

    pub(crate) fn snapshot_at(&self, zxid: Zxid) -> Option<&NamedFile> {
        self.snapshots_in(zxid..=zxid).next()
    }

    pub(crate) fn snapshot_upto(&self, zxid: Zxid) -> Option<&NamedFile> {
        self.snapshots_in(..=zxid).next_back()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let logs = self.logs.get().and_then(|logs| logs.as_ref().ok());
        (self.snapshots.len() + logs.map_or(0, Vec::len)) * FILE_BYTES
    }

    /// Whether a snapshot holds the state at `position`; see [`LogFiles::is_snapshot_at`].
    pub(crate) fn has_snapshot_at(&self, position: Zxid, limit: Zxid) -> bool {
        self.snapshots_in(position..=limit)
            .any(|file| self.files.is_snapshot_at(file, position, limit))
    }

    /// Whether a snapshot or the state file tells of a transaction between these two.
    pub(crate) fn knows_txn_between(&self, before: Zxid, after: Zxid) -> Result<bool, Error> {
        let files = &self.files;
        for file in self.snapshots_in((Excluded(before), Included(after))) {
            let holds_one = match file.zxid.counter() {
                0 => files.summary(file)?.last_txn > before,
                _ => file.zxid < after,
            };
            if holds_one {
                return Ok(true);
            }
        }
        let (_, state) = StateFile::open(files.vfs.clone(), &files.dirs.snap_dir())?;
        Ok(state.is_some_and(|state| state.has_txn_between(before, after)))
    }

    /// Whether `position` lies between restored data and `next`, the first zxid that continues it. An
    /// earlier restore of the same backup has used such zxids.
    pub(crate) fn is_skipped_after_restore(
        &self,
        position: Zxid,
        next: Zxid,
    ) -> Result<bool, Error> {
        let Some(start) = self.files.restored_epoch()?.map(|epoch| Zxid::new(epoch, 0)) else {
            return Ok(false);
        };
        Ok(start.epoch() < position.epoch() && !self.knows_txn_between(start, next)?)
    }

    fn may_be_complete(&self, snapshot: &NamedFile) -> bool {
        match is_valid_snapshot(&*self.files.vfs, &snapshot.path) {
            Ok(is_valid) => is_valid,
            Err(storage::Error::Io { source, .. }) if source.kind() == ErrorKind::NotFound => false,
            // Its name may be the only sign of a gap, and whoever reads it meets the error.
            Err(_) => true,
        }
    }
}

/// `files` must be sorted.
pub(crate) fn named_in(files: &[NamedFile], zxids: impl RangeBounds<Zxid>) -> &[NamedFile] {
    let first = match zxids.start_bound() {
        Included(start) => files.partition_point(|file| file.zxid < *start),
        Excluded(start) => files.partition_point(|file| file.zxid <= *start),
        Unbounded => 0,
    };
    let rest = &files[first..];
    &rest[..rest.partition_point(|file| zxids.contains(&file.zxid))]
}
