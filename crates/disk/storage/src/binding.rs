//! Ties the state file to the very files that it describes.
//!
//! A backup of a running server copies the state file later than the log, and a restore by name
//! leaves it beside other logs. Neither is damage. So the file records its own
//! [id](Vfs::file_id), and those of some logs and snapshots.
//!
//! An id proves nothing, because a moved disk or another kernel changes it too. So it only ever
//! excuses files that contradict the state file, and no vote depends on it.

use std::path::Path;

use proto::Zxid;
use proto::jute::{Put, Reader};

use crate::vfs::{FileId, Vfs};
use crate::{DataDirs, EpochFiles, NamedFile, Result, STATE_FILE, State, names};

/// How a state file relates to the files beside it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Provenance {
    /// A server has written them all here.
    Original,
    /// The state file is a copy.
    Copied,
    /// Every log and snapshot that the state file knew has been replaced.
    Replaced,
    /// Files may have been restored over their originals, or only given another owner. They count
    /// as replaced if they contradict the state file.
    Uncertain,
}

impl Provenance {
    /// Whether logs and snapshots may be others than those that `state` describes. The copy of a
    /// stopped server has no such excuse.
    pub fn is_foreign_to(self, state: &State) -> bool {
        self == Provenance::Replaced || (self == Provenance::Copied && !state.is_closed)
    }
}

/// Zeros where nothing is recorded, as in the files of 0.2.0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Binding {
    pub state_file: u64,
    /// The oldest and the newest: neither a purge nor the loss of the newest files takes both.
    snapshots: [FileId; 2],
    /// The name and the identity of the newest log.
    log_name: Zxid,
    log: u64,
    /// The same of the oldest log.
    first_log_name: Zxid,
    first_log: u64,
}

impl Binding {
    pub(crate) fn of(vfs: &dyn Vfs, dirs: &DataDirs) -> Self {
        let snapshots = names::snapshots(vfs, &dirs.snap_dir()).unwrap_or_default();
        let logs = names::logs(vfs, &dirs.log_dir()).unwrap_or_default();
        let id_of = |file: Option<&NamedFile>| file.map(|it| id(vfs, &it.path)).unwrap_or_default();
        Binding {
            state_file: id(vfs, &dirs.snap_dir().join(STATE_FILE)).identity,
            snapshots: [snapshots.first(), snapshots.last()].map(id_of),
            log_name: logs.last().map_or(Zxid::ZERO, |log| log.zxid),
            log: id_of(logs.last()).identity,
            first_log_name: logs.first().map_or(Zxid::ZERO, |log| log.zxid),
            first_log: id_of(logs.first()).identity,
        }
    }

    pub(crate) fn without_history(self) -> Self {
        Binding { state_file: self.state_file, ..Binding::default() }
    }

    pub(crate) fn provenance(
        &self,
        vfs: &dyn Vfs,
        dirs: &DataDirs,
        state: &State,
        epochs: &EpochFiles,
    ) -> Result<Provenance> {
        use Provenance::{Copied, Original, Replaced, Uncertain};
        // Without a log, the volume of dataLogDir is more likely not mounted.
        let logs = names::logs(vfs, &dirs.log_dir())?;
        if self.state_file == 0 {
            return Ok(if state.is_closed || logs.is_empty() { Original } else { Uncertain });
        }
        if self.state_file != id(vfs, &dirs.snap_dir().join(STATE_FILE)).identity {
            return Ok(Copied);
        }
        // The server itself was replacing its files, or Java has done so since.
        if *self == self.without_history() || state.is_outdated_by(epochs) {
            return Ok(Original);
        }
        let snapshots = names::snapshots(vfs, &dirs.snap_dir())?;
        if snapshots.is_empty() {
            // Files that are merely gone are lost, unless an operator has removed the epochs too.
            return Ok(if state.epochs.is_some() && !epochs.exist { Replaced } else { Original });
        }
        let snapshots: Vec<_> = snapshots.iter().map(|file| id(vfs, &file.path)).collect();
        let log = logs.iter().find(|log| log.zxid == self.log_name);
        let is_same_log = log.map(|log| id(vfs, &log.path).identity == self.log);
        let is_known =
            |found: &FileId| self.snapshots.iter().any(|it| it.identity == found.identity);
        if is_same_log != Some(true) && !snapshots.iter().any(is_known) {
            // A server without a log may have written its only snapshot anew.
            return Ok(if self.log == 0 { Uncertain } else { Replaced });
        }
        let may_be_restored = match is_same_log {
            Some(true) => !snapshots.iter().any(|it| self.snapshots.contains(it)),
            Some(false) => true,
            // The newest log is lost, unless other logs have been put in place of all.
            None => logs.first().is_some_and(|log| {
                log.zxid <= self.first_log_name && id(vfs, &log.path).identity != self.first_log
            }),
        };
        Ok(if may_be_restored { Uncertain } else { Original })
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        let snapshots = self.snapshots.iter().flat_map(|id| [id.identity, id.change]);
        let logs = [self.log_name.0 as u64, self.log, self.first_log_name.0 as u64, self.first_log];
        for number in snapshots.chain(logs).chain([self.state_file]) {
            out.put_i64(number as i64);
        }
    }

    pub(crate) fn decode(r: &mut Reader<'_>) -> Option<Self> {
        let mut next = || r.i64().ok().map(|number| number as u64);
        let mut snapshot = || Some(FileId { identity: next()?, change: next()? });
        let snapshots = [snapshot()?, snapshot()?];
        Some(Binding {
            snapshots,
            log_name: Zxid(next()? as i64),
            log: next()?,
            first_log_name: Zxid(next()? as i64),
            first_log: next()?,
            state_file: next()?,
        })
    }
}

fn id(vfs: &dyn Vfs, path: &Path) -> FileId {
    vfs.file_id(path).unwrap_or_default()
}
