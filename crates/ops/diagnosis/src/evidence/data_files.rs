//! Gathers facts about the files in a server's data directories.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Instant, UNIX_EPOCH};

use bounded::Limit;
use storage::vfs::{OsVfs, OverlayVfs, Vfs};
use storage::{DataDirs, EpochError, EpochStore, NamedFile, State, StateFile};

use super::disk::Disk;
use super::history::History;
use super::process::Process;
use super::recent_txns::RecentTxns;
use crate::system::{is_server, owner_and_mode, user_of};

const PID_FILE: &str = "zookeeper_server.pid";
/// The approximate ratio of a tree's memory to its snapshot's size.
pub(crate) const MEMORY_PER_SNAPSHOT_BYTE: u64 = 3;
/// The approximate ratio of a tree's memory to the size of its compressed snapshot.
pub(crate) const MEMORY_PER_COMPRESSED_BYTE: u64 = 12;
const FOLDERS_MAX: usize = 3;
const FILES_MAX: usize = 5000;

/// A `dataDir` and a `dataLogDir`.
#[derive(Debug)]
pub struct DataFiles {
    /// Where they are.
    pub dirs: DataDirs,
    /// All files and folders below them.
    pub files: Vec<FileFacts>,
    /// The snapshots, oldest first.
    pub snapshots: Vec<NamedFile>,
    /// The logs, oldest first.
    pub logs: Vec<NamedFile>,
    /// The text of `myid`.
    pub my_id: Option<String>,
    /// The pid file of `zkServer.sh`.
    pub pid_file: Option<PidFile>,
    /// The process that has the files open.
    pub user: Option<Process>,
    /// What `oxkeeper.state` says.
    pub state: Option<State>,
    /// The folders with histories that were replaced, and why each was.
    pub set_aside: Vec<(PathBuf, String)>,
    /// Why the epoch files are inconsistent.
    pub epoch_error: Option<EpochError>,
    /// The result of recovering from the files.
    pub history: History,
    /// The last transactions.
    pub recent: RecentTxns,
    /// The file system of the logs.
    pub disk: Disk,
}

/// A file or folder as the file system describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileFacts {
    /// Where it is.
    pub path: PathBuf,
    /// Whether it is a folder.
    pub is_dir: bool,
    /// Its length in bytes.
    pub len: u64,
    /// Time of the last change, in seconds since 1970.
    pub modified_s: i64,
    /// The owner's uid.
    pub owner: u32,
    /// Its permissions.
    pub mode: u32,
}

/// The pid file of `zkServer.sh`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PidFile {
    /// Where it is.
    pub path: PathBuf,
    /// Its content.
    pub text: String,
    /// Whether it names a running server.
    pub is_live: bool,
}

impl DataFiles {
    /// Inspects the directories. The only write is an fsync probe that leaves no file behind.
    pub(super) fn read(
        dirs: DataDirs,
        available_bytes: Option<u64>,
        may_write: bool,
        until: Instant,
    ) -> Self {
        let dirs = dirs.deduplicated(&OsVfs);
        let snapshots = storage::snapshots(&OsVfs, &dirs.snap_dir()).unwrap_or_default();
        let user = user_of(&dirs.data_dir).or_else(|| user_of(&dirs.data_log_dir));
        let mut files = Vec::new();
        list(&dirs.data_dir, FOLDERS_MAX, &mut files);
        if dirs.data_log_dir != dirs.data_dir {
            list(&dirs.data_log_dir, FOLDERS_MAX, &mut files);
        }
        let disk = Disk::measure(&dirs.data_log_dir, may_write, until);
        let is_new = !dirs.snap_dir().exists() && !dirs.log_dir().exists();
        let history = match reason_not_to_replay(&snapshots, &files, available_bytes) {
            _ if is_new => History::None,
            Some(reason) => History::Unknown(reason),
            None => History::recover(&dirs, until),
        };
        let state = read_state(&dirs);
        DataFiles {
            files,
            logs: storage::logs(&OsVfs, &dirs.log_dir()).unwrap_or_default(),
            my_id: bounded::read(dirs.data_dir.join("myid"), Limit::Value)
                .ok()
                .map(|bytes| config::text::first_line(&bytes)),
            pid_file: pid_file(&dirs.data_dir),
            epoch_error: epoch_error(&dirs, &history, state),
            set_aside: set_aside_reasons(&dirs),
            state,
            recent: RecentTxns::read(&dirs.log_dir(), until),
            snapshots,
            user,
            history,
            disk,
            dirs,
        }
    }

    /// Whether there is any snapshot or log.
    pub fn has_history(&self) -> bool {
        !self.snapshots.is_empty() || !self.logs.is_empty()
    }

    /// How much memory the tree of the newest snapshot takes, roughly.
    pub fn memory_forecast_bytes(&self) -> u64 {
        self.snapshots.last().map_or(0, memory_bytes)
    }
}

fn memory_bytes(snapshot: &NamedFile) -> u64 {
    let name = snapshot.path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let factor = match storage::compression_of(&name) {
        storage::snapshot::Compression::None => MEMORY_PER_SNAPSHOT_BYTE,
        _ => MEMORY_PER_COMPRESSED_BYTE,
    };
    snapshot.len.saturating_mul(factor)
}

/// A replay takes as much memory as the server itself, which may be running here.
fn reason_not_to_replay(
    snapshots: &[NamedFile],
    files: &[FileFacts],
    available_bytes: Option<u64>,
) -> Option<String> {
    let needed = snapshots.last().map_or(0, memory_bytes);
    if available_bytes.is_some_and(|available| needed > available / 2) {
        return Some(format!("a replay would take {} MiB of memory", needed >> 20));
    }
    let is_pending = |file: &&FileFacts| {
        file.path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("pending-"))
    };
    let pending = files.iter().find(is_pending)?;
    Some(format!("a server must first complete {}", pending.path.display()))
}

fn read_state(dirs: &DataDirs) -> Option<State> {
    StateFile::open(Arc::new(OverlayVfs::default()), &dirs.snap_dir()).ok()?.1
}

fn set_aside_reasons(dirs: &DataDirs) -> Vec<(PathBuf, String)> {
    let with_reason = |name: &str| {
        let folder = dirs.snap_dir().join(name);
        let reason = bounded::read(folder.join(storage::REASON_FILE), Limit::Value).ok()?;
        Some((folder, config::text::first_line(&reason)))
    };
    storage::SET_ASIDE_FOLDERS.into_iter().filter_map(with_reason).collect()
}

fn epoch_error(dirs: &DataDirs, history: &History, state: Option<State>) -> Option<EpochError> {
    let History::Recovered(recovered, _) = history else { return None };
    let vfs: Arc<dyn Vfs> = Arc::new(OverlayVfs::default());
    let copy = state.and_then(|state| state.epochs);
    EpochStore::new(vfs, &dirs.snap_dir()).load(recovered.last_zxid, copy).err()
}

fn pid_file(data_dir: &Path) -> Option<PidFile> {
    let path = data_dir.join(PID_FILE);
    let text = bounded::read_to_string(&path, Limit::Value).ok()?.trim().to_owned();
    let is_live = text.parse().is_ok_and(is_server);
    Some(PidFile { path, text, is_live })
}

fn list(dir: &Path, depth: usize, files: &mut Vec<FileFacts>) {
    files.extend(facts(dir));
    let Ok(entries) = fs::read_dir(dir) else { return };
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.sort();
    for path in paths {
        if files.len() >= FILES_MAX {
            return;
        }
        if path.is_dir() && !path.is_symlink() && depth > 1 {
            list(&path, depth - 1, files)
        } else {
            files.extend(facts(&path))
        }
    }
}

fn facts(path: &Path) -> Option<FileFacts> {
    let meta = fs::metadata(path).ok()?;
    let (owner, mode) = owner_and_mode(&meta);
    let modified = meta.modified().ok()?.duration_since(UNIX_EPOCH).unwrap_or_default();
    Some(FileFacts {
        path: path.to_path_buf(),
        is_dir: meta.is_dir(),
        len: if meta.is_dir() { 0 } else { meta.len() },
        modified_s: modified.as_secs() as i64,
        owner,
        mode,
    })
}
