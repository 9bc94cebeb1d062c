//! Keeps a replaced history for inspection and manual recovery.

use std::path::{Path, PathBuf};

use proto::Zxid;
use tracing::warn;

use crate::history_files::{both_dirs, files, is_history, move_files, remove_files};
use crate::pending::{self, Change};
use crate::vfs::{OpenMode, Vfs, read_full};
use crate::{DataDirs, Error, Result, STATE_FILE, epoch, log, names};

/// Where the last two of them are, below the directories of logs and snapshots; the newer first.
pub const SET_ASIDE_FOLDERS: [&str; 2] = [FOLDER, "set-aside.old"];
const FOLDER: &str = "set-aside";
/// The file in each folder of the snapshot directory that records the reason.
pub const REASON_FILE: &str = "reason.txt";
/// The epoch of the history goes with it. `acceptedEpoch` stays: a promise does not end with a
/// damaged disk.
const EPOCH_FILES: [&str; 2] = ["currentEpoch", "currentEpoch.tmp"];
/// Exists beside [`REASON_FILE`] until a copy is complete.
const PARTIAL_FILE: &str = "partial-copy";
const COPY_STEP_BYTES: usize = 1 << 20;

/// Whether a folder of this name holds a replaced history. A server needs no rights in it.
pub fn is_set_aside_folder(name: &str) -> bool {
    name.split('.').next() == Some(FOLDER)
}

/// How long the history is kept that a leader's snapshot replaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keep {
    /// As a damaged one: it has transactions that the new one may lack.
    SetAside,
    /// Until it is [purged](crate::purge_replaced), as in Java: it is needed only if the snapshot turns out to be wrong.
    UntilPurged,
}

impl Keep {
    /// Its folder, below the directories of logs and snapshots.
    pub fn folder(self) -> &'static str {
        match self {
            Keep::SetAside => FOLDER,
            Keep::UntilPurged => "set-aside.replaced",
        }
    }

    /// Returns its folders, empty.
    pub(crate) fn prepare(
        self,
        vfs: &dyn Vfs,
        dirs: &DataDirs,
        reason: &str,
    ) -> Result<Vec<PathBuf>> {
        if self == Keep::SetAside {
            return begin(vfs, dirs, reason);
        }
        remove_replaced(vfs, dirs)?;
        let folders: Vec<_> = both_dirs(dirs).iter().map(|dir| dir.join(self.folder())).collect();
        for folder in &folders {
            vfs.create_dir_all(folder).map_err(Error::io("create", folder))?;
        }
        Ok(folders)
    }

    /// Whether its folder has a snapshot.
    pub fn has_history(self, vfs: &dyn Vfs, dirs: &DataDirs) -> bool {
        names::snapshots(vfs, &dirs.snap_dir().join(self.folder())).is_ok_and(|it| !it.is_empty())
    }

    pub(crate) fn move_history(self, vfs: &dyn Vfs, dirs: &DataDirs) -> Result<()> {
        let move_from = |dir: &PathBuf| move_files(vfs, dir, &dir.join(self.folder()), is_history);
        both_dirs(dirs).iter().try_for_each(move_from)
    }
}

/// Removes what was kept [until it is purged](Keep::UntilPurged).
fn remove_replaced(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<()> {
    for folder in both_dirs(dirs).iter().map(|dir| dir.join(Keep::UntilPurged.folder())) {
        move_away_unless_writable(vfs, &folder)?;
        if vfs.metadata(&folder).is_ok() {
            remove_files(vfs, &folder, |_| true)?;
            vfs.remove_dir(&folder).map_err(Error::io("remove", &folder))?;
        }
    }
    Ok(())
}

/// A folder of another user, as one run as root leaves it, can be neither emptied nor filled.
fn move_away_unless_writable(vfs: &dyn Vfs, folder: &Path) -> Result<()> {
    if vfs.metadata(folder).is_err() || vfs.is_writable(folder) {
        return Ok(());
    }
    let mut names = (1..).map(|number| folder.with_added_extension(format!("locked-{number}")));
    let moved = names.find(|name| vfs.metadata(name).is_err()).expect("numbers do not run out");
    vfs.rename(folder, &moved).map_err(Error::io("rename", folder))?;
    warn!(
        "{} is not writable, so it is now {}; remove it by hand",
        folder.display(),
        moved.display()
    );
    Ok(())
}

/// Moves a damaged history out of the way, durably and in one step, so that this member can take a
/// whole one from its leader. Returns the folders it is in now. There must be no concurrent writer.
///
/// As long as such a folder exists without a history, [`recover`](crate::recover) returns zxid -1:
/// a member that lost its data must not vote as if there had been none.
pub fn set_aside(vfs: &dyn Vfs, dirs: &DataDirs, reason: &str) -> Result<Vec<PathBuf>> {
    let folders = begin(vfs, dirs, reason)?;
    pending::commit(vfs, dirs, &Change::SetAside)?;
    Ok(folders)
}

/// Copies the history from the snapshot at `since` into the same folders, and returns them. The
/// originals stay in use.
pub fn copy_aside(
    vfs: &dyn Vfs,
    dirs: &DataDirs,
    since: Zxid,
    reason: &str,
) -> Result<Vec<PathBuf>> {
    let logs = names::logs(vfs, &dirs.log_dir())?;
    let logs = log::select_logs(vfs, &logs, since).logs;
    let mut snapshots = names::snapshots(vfs, &dirs.snap_dir())?;
    snapshots.retain(|snapshot| snapshot.zxid >= since);
    let folders = begin(vfs, dirs, reason)?;
    let marker = folders[0].join(PARTIAL_FILE);
    vfs.open(&marker, OpenMode::Create).map_err(Error::io("create", &marker))?;
    vfs.sync_dir(&folders[0]).map_err(Error::io("sync", &folders[0]))?;
    // Snapshots last: no server starts on a copy without one.
    for file in logs.iter().chain(&snapshots) {
        if let Err(error) = copy_file(vfs, &file.path) {
            return remove_partial_copy(vfs, &folders).and(Err(error));
        }
    }
    remove_files(vfs, &folders[0], |name| name == PARTIAL_FILE)?;
    Ok(folders)
}

/// It must not take the place of the older generation.
fn remove_partial_copy(vfs: &dyn Vfs, folders: &[PathBuf]) -> Result<()> {
    if vfs.metadata(&folders[0].join(PARTIAL_FILE)).is_ok() {
        for folder in folders {
            remove_files(vfs, folder, is_history)?;
        }
        remove_files(vfs, &folders[0], |name| name == PARTIAL_FILE)?;
    }
    Ok(())
}

/// Creates empty folders; their content becomes the older generation, and the previous older one is
/// removed.
pub(crate) fn begin(vfs: &dyn Vfs, dirs: &DataDirs, reason: &str) -> Result<Vec<PathBuf>> {
    let folders: Vec<_> = both_dirs(dirs).iter().map(|dir| dir.join(FOLDER)).collect();
    for folder in &folders {
        move_away_unless_writable(vfs, folder)?;
        vfs.create_dir_all(folder).map_err(Error::io("create", folder))?;
    }
    remove_partial_copy(vfs, &folders)?;
    let mut holds_history = false;
    for folder in &folders {
        holds_history |= files(vfs, folder)?.iter().any(|name| is_history(name));
    }
    for folder in folders.iter().filter(|_| holds_history) {
        let older = folder.with_file_name(SET_ASIDE_FOLDERS[1]);
        move_away_unless_writable(vfs, &older)?;
        vfs.create_dir_all(&older).map_err(Error::io("create", &older))?;
        remove_files(vfs, &older, |_| true)?;
        move_files(vfs, folder, &older, |_| true)?;
    }
    let path = folders[0].join(REASON_FILE);
    let mut file = vfs.open(&path, OpenMode::Create).map_err(Error::io("create", &path))?;
    file.write_all_at(format!("{reason}\n").as_bytes(), 0).map_err(Error::io("write", &path))?;
    file.sync_data().map_err(Error::io("sync", &path))?;
    Ok(folders)
}

/// Moves logs, snapshots and their epoch into the folder.
pub(crate) fn move_history(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<()> {
    let belongs = |name: &str| is_history(name) || EPOCH_FILES.contains(&name);
    both_dirs(dirs).iter().try_for_each(|dir| move_files(vfs, dir, &dir.join(FOLDER), belongs))
}

/// Moves one file into the folder beside it.
pub(crate) fn move_file(vfs: &dyn Vfs, path: &Path) -> Result<()> {
    let (dir, name) = (path.parent().unwrap_or(path), path.file_name().unwrap_or_default());
    move_files(vfs, dir, &dir.join(FOLDER), |other| name == other)
}

/// Copies one file into the folder beside it.
pub(crate) fn copy_file(vfs: &dyn Vfs, path: &Path) -> Result<()> {
    let folder = path.with_file_name(FOLDER);
    let target = folder.join(path.file_name().unwrap_or_default());
    let from = vfs.open(path, OpenMode::Read).map_err(Error::io("open", path))?;
    let mut to = vfs.open(&target, OpenMode::Create).map_err(Error::io("create", &target))?;
    let (mut buffer, mut offset) = (vec![0; COPY_STEP_BYTES], 0);
    loop {
        let count = read_full(&*from, &mut buffer, offset).map_err(Error::io("read", path))?;
        if count == 0 {
            break;
        }
        // The padding of a log takes no space in the copy.
        if buffer[..count].iter().any(|byte| *byte != 0) {
            to.write_all_at(&buffer[..count], offset).map_err(Error::io("write", &target))?;
        }
        offset += count as u64;
    }
    to.set_len(offset).map_err(Error::io("write", &target))?;
    to.sync_data().map_err(Error::io("sync", &target))?;
    vfs.sync_dir(&folder).map_err(Error::io("sync", &folder))
}

/// Where the damaged history of this member is, if it ever had one and was not wiped since. A repair
/// leaves the promise and the state file in place, whereas `rm version-2/*` leaves only folders.
pub(crate) fn folder(vfs: &dyn Vfs, dirs: &DataDirs) -> Option<PathBuf> {
    let exists = |name: &&str| vfs.metadata(&dirs.snap_dir().join(name)).is_ok();
    [epoch::ACCEPTED, STATE_FILE].into_iter().find(exists)?;
    both_dirs(dirs).iter().map(|dir| dir.join(FOLDER)).find(|folder| vfs.metadata(folder).is_ok())
}
