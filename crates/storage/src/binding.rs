//! Ties the state file to the very files that it describes.
//!
//! A backup of a running server copies the state file later than the log, and a restore by name
//! leaves it beside other logs. Neither is damage. So the file records its own
//! [id](Vfs::file_id), and those of some logs and snapshots.

use std::path::Path;

use crate::vfs::Vfs;
use crate::{DataDirs, EpochFiles, NamedFile, Result, STATE_FILE, State, names};

/// How a state file relates to the files beside it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Provenance {
    /// A server has written it here, or nothing shows otherwise.
    Original,
    /// The state file itself is a copy.
    Copied,
    /// All the logs and snapshots that it knew have been replaced.
    OtherFiles,
}

/// File ids; 0 where none is recorded, as in the files of 0.2.0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Binding {
    pub state_file: u64,
    /// The oldest and the newest snapshot, and the newest log. Neither a purge nor the loss of the
    /// newest files takes all three.
    pub history: [u64; 3],
}

impl Binding {
    pub(crate) fn of(vfs: &dyn Vfs, dirs: &DataDirs) -> Self {
        let snapshots = names::snapshots(vfs, &dirs.snap_dir()).unwrap_or_default();
        let logs = names::logs(vfs, &dirs.log_dir()).unwrap_or_default();
        let files = [snapshots.first(), snapshots.last(), logs.last()];
        Binding {
            state_file: id(vfs, &dirs.snap_dir().join(STATE_FILE)),
            history: files.map(|file| file.map_or(0, |file| id(vfs, &file.path))),
        }
    }

    pub(crate) fn provenance(
        &self,
        vfs: &dyn Vfs,
        dirs: &DataDirs,
        state: &State,
        epochs: &EpochFiles,
    ) -> Result<Provenance> {
        if ![0, id(vfs, &dirs.snap_dir().join(STATE_FILE))].contains(&self.state_file) {
            return Ok(Provenance::Copied);
        }
        let snapshots = names::snapshots(vfs, &dirs.snap_dir())?;
        let logs = names::logs(vfs, &dirs.log_dir())?;
        let is_known = |file: &NamedFile| self.history.contains(&id(vfs, &file.path));
        if self.history == [0; 3] || snapshots.iter().chain(&logs).any(is_known) {
            return Ok(Provenance::Original);
        }
        // Files that are merely gone are lost, unless an operator has removed the epoch files too.
        let was_emptied = state.epochs.is_some() && !epochs.exist;
        Ok(if snapshots.is_empty() && !was_emptied {
            Provenance::Original
        } else {
            Provenance::OtherFiles
        })
    }
}

fn id(vfs: &dyn Vfs, path: &Path) -> u64 {
    vfs.file_id(path).unwrap_or(0)
}
