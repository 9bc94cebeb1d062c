//! The two epochs of an ensemble member (`QuorumPeer.loadDataBase`).
//!
//! `acceptedEpoch` is the highest epoch this server promised to follow, `currentEpoch` the epoch
//! of the leader whose history it has. Both are decimal text. A write goes through a temporary file.
//!
//! The files have no checksum. The [state file](crate::State) has a copy of both, by which damage
//! is noticed and undone. Where that copy is durable, an election need not wait for these files.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use proto::{Zxid, planted};
use thiserror::Error;

use crate::Error;
use crate::vfs::{OpenMode, Vfs, VfsFile, read_full};

const CURRENT: &str = "currentEpoch";
pub(crate) const ACCEPTED: &str = "acceptedEpoch";
const CURRENT_TMP: &str = "currentEpoch.tmp";
/// Longer than any number.
const FILE_MAX: usize = 64;
/// More elections than Java can have held since the copy was made.
const ELECTIONS_MAX: i64 = 1 << 24;

/// Both epochs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Epochs {
    /// `acceptedEpoch`.
    pub accepted: i64,
    /// `currentEpoch`.
    pub current: i64,
}

/// Why a member cannot rely on its epochs.
#[derive(Debug, Error)]
pub enum EpochError {
    /// A file cannot be read or written.
    #[error(transparent)]
    Storage(#[from] Error),
    /// The history is newer than the epoch it should belong to.
    #[error(
        "The current epoch, {current:x}, is older than the last zxid, {last_zxid}: {CURRENT} does \
         not belong to these logs and snapshots"
    )]
    CurrentBehindZxid {
        /// The epoch in the file.
        current: i64,
        /// The end of the history.
        last_zxid: Zxid,
    },
    /// The accepted epoch is older than the current epoch.
    #[error("The accepted epoch, {accepted:x} is less than the current epoch, {current:x}")]
    AcceptedBehindCurrent {
        /// The value of `acceptedEpoch`.
        accepted: i64,
        /// The value of `currentEpoch`.
        current: i64,
    },
    /// One file is missing or holds no number, or they contradict their copy in a way that neither
    /// a crash nor a run of Java explains.
    #[error("{ACCEPTED} and {CURRENT} in {} are damaged: they say {found}", dir.display())]
    Damaged {
        /// The snapshot directory.
        dir: PathBuf,
        /// The values in the files.
        found: EpochFiles,
    },
}

/// The values in the epoch files; `None` for one that is missing or holds no epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct EpochFiles {
    /// `acceptedEpoch`.
    pub accepted: Option<i64>,
    /// `currentEpoch`.
    pub current: Option<i64>,
    /// Whether either file exists.
    pub exist: bool,
}

impl EpochFiles {
    /// Whether a program that keeps no state file has completed a later epoch than `copy` knows.
    pub(crate) fn have_passed(&self, copy: Epochs) -> bool {
        let is_later = |(accepted, current)| {
            is_plausible(accepted, copy)
                && accepted > copy.accepted
                && (copy.current + 1..=accepted).contains(&current)
        };
        self.accepted.zip(self.current).is_some_and(is_later)
    }

    /// The highest promise that the files and their copy show.
    pub fn promise(&self, copy: Option<Epochs>) -> i64 {
        let copy = copy.unwrap_or(Epochs { accepted: 0, current: 0 });
        let accepted = self.accepted.filter(|accepted| is_plausible(*accepted, copy));
        accepted.unwrap_or(0).max(copy.accepted)
    }

    /// The epochs, given a copy that was written before the files and that they have not passed.
    fn by_copy(&self, copy: Epochs, of_zxid: i64) -> Option<Epochs> {
        let accepted = self.promise(Some(copy));
        let current = match self.current {
            Some(current) if current == copy.current => current,
            // Java has completed an epoch that was promised here, or a digit has changed.
            Some(current) if current > copy.current && current <= accepted => {
                (current == of_zxid).then_some(current)?
            }
            // With a later promise, or without a readable one, the copy may be out of date.
            Some(current) if current > accepted && self.accepted != Some(copy.accepted) => {
                return None;
            }
            _ if accepted > copy.accepted => return None,
            _ => copy.current,
        };
        (of_zxid <= accepted).then_some(Epochs { accepted, current })
    }
}

fn is_plausible(accepted: i64, copy: Epochs) -> bool {
    accepted <= copy.accepted.saturating_add(ELECTIONS_MAX) || copy.accepted == 0
}

impl fmt::Display for EpochFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text =
            |epoch: Option<i64>| epoch.map_or("nothing readable".to_owned(), |e| e.to_string());
        write!(f, "{} and {}", text(self.accepted), text(self.current))
    }
}

/// Reads and writes the epoch files of one snapshot directory.
#[derive(Debug, Clone)]
pub struct EpochStore {
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
}

impl EpochStore {
    /// The epoch files in `snap_dir`.
    pub fn new(vfs: Arc<dyn Vfs>, snap_dir: &Path) -> Self {
        EpochStore { vfs, dir: snap_dir.to_path_buf() }
    }

    /// Reads the epoch files.
    pub fn files(&self) -> Result<EpochFiles, Error> {
        let (accepted, current) = (self.read(ACCEPTED)?, self.read(CURRENT)?);
        let exist = accepted.is_some() || current.is_some();
        Ok(EpochFiles { accepted: accepted.flatten(), current: current.flatten(), exist })
    }

    /// The epochs of a history that ends at `last_zxid`. Changes no file.
    ///
    /// With the `copy` of the state file, damage to the files is undone where that is certain.
    /// Without any file both are the zxid's epoch, as in Java.
    pub fn load(&self, last_zxid: Zxid, copy: Option<Epochs>) -> Result<Epochs, EpochError> {
        let (found, of_zxid) = (self.files()?, i64::from(last_zxid.epoch()));
        let damaged = || EpochError::Damaged { dir: self.dir.clone(), found };
        if let Some(copy) = copy.filter(|copy| !found.have_passed(*copy)) {
            return found.by_copy(copy, of_zxid).ok_or_else(damaged);
        }
        if !found.exist {
            return Ok(Epochs { accepted: of_zxid, current: of_zxid });
        }
        // A first start may have stopped between the two files.
        let first = (last_zxid == Zxid::ZERO && found.current == Some(0)).then_some(0);
        let (accepted, mut current) =
            found.accepted.or(first).zip(found.current).ok_or_else(damaged)?;
        if of_zxid > current {
            // Java stopped before the rename.
            let unfinished = self.read(CURRENT_TMP)?.flatten().filter(|newer| *newer >= of_zxid);
            current = unfinished.ok_or(EpochError::CurrentBehindZxid { current, last_zxid })?;
        }
        if accepted < current {
            return Err(EpochError::AcceptedBehindCurrent { accepted, current });
        }
        Ok(Epochs { accepted, current })
    }

    /// Promises to follow no leader of an earlier epoch. Durable on return.
    pub fn set_accepted(&self, epoch: i64) -> Result<(), Error> {
        self.write(ACCEPTED, epoch)
    }

    /// Records that the history is that of the leader of `epoch`. Durable on return.
    pub fn set_current(&self, epoch: i64) -> Result<(), Error> {
        self.write(CURRENT, epoch)
    }

    /// As [`EpochStore::set_accepted`], for an epoch that the state file has. Durable soon.
    pub fn copy_accepted(&self, epoch: i64) -> Result<(), Error> {
        self.copy(ACCEPTED, epoch)
    }

    /// As [`EpochStore::set_current`], for an epoch that the state file has. Durable soon.
    pub fn copy_current(&self, epoch: i64) -> Result<(), Error> {
        self.copy(CURRENT, epoch)
    }

    /// `None` if there is no such file, `Some(None)` if it holds no epoch.
    fn read(&self, name: &str) -> Result<Option<Option<i64>>, Error> {
        let path = self.dir.join(name);
        let file = match self.vfs.open(&path, OpenMode::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file.map_err(Error::io("open", &path))?,
        };
        let mut buf = [0; FILE_MAX];
        let got = read_full(&*file, &mut buf, 0).unwrap_or(0);
        let text = String::from_utf8_lossy(&buf[..got]);
        // Java writes -1 on a member without history.
        let epoch = text.lines().next().and_then(|line| line.trim().parse::<i32>().ok());
        Ok(Some(epoch.filter(|epoch| *epoch >= -1).map(|epoch| i64::from(epoch.max(0)))))
    }

    fn write(&self, name: &str, epoch: i64) -> Result<(), Error> {
        let (tmp, mut file) = self.stage(name, epoch)?;
        file.sync_data().map_err(Error::io("sync", &tmp))?;
        drop(file);
        self.vfs.rename(&tmp, &self.dir.join(name)).map_err(Error::io("rename", &tmp))?;
        self.vfs.sync_dir(&self.dir).map_err(Error::io("sync", &self.dir))
    }

    fn copy(&self, name: &str, epoch: i64) -> Result<(), Error> {
        let (tmp, file) = self.stage(name, epoch)?;
        drop(file);
        let path = self.dir.join(name);
        self.vfs.rename(&tmp, &path).map_err(Error::io("rename", &tmp))?;
        planted!(RenameNotSynced => return Ok(()));
        self.vfs.sync_later(&path).map_err(Error::io("sync", &path))
    }

    fn stage(&self, name: &str, epoch: i64) -> Result<(PathBuf, Box<dyn VfsFile>), Error> {
        let tmp = self.dir.join(format!("{name}.tmp"));
        let mut file = self.vfs.open(&tmp, OpenMode::Create).map_err(Error::io("create", &tmp))?;
        file.write_all_at(epoch.to_string().as_bytes(), 0).map_err(Error::io("write", &tmp))?;
        Ok((tmp, file))
    }
}
