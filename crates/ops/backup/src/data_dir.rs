//! Writes a state as the data directory of a new history.
//!
//! The result is one snapshot at the start of a new epoch, far above the old ones, with a new
//! ensemble id. Clients accept it because its zxid is higher than any that they have seen. An old
//! member stays out. The server that first continues the result chooses a fresh epoch above it.
//!
//! Invariant: the files depend on nothing but the source and the point, so every host gets the same.

use std::fs::{self, File, TryLockError};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bounded::Limit;
use proto::{TxnDigest, Zxid, ZxidDigest};
use storage::snapshot::{SnapshotOptions, SnapshotTail, SnapshotWriter};
use storage::vfs::{OsVfs, Vfs};
use storage::{Condition, DataDirs, EpochStore, Epochs, StateFile};

use crate::error::{Error, Result, refuse};
use crate::observer::{Observer, Unit};
use crate::replay::State;
use crate::store::create_private_dir;

const VERSION_DIR: &str = "version-2";
/// Becomes `version-2` when it is complete.
const STAGED_DIR: &str = "restore.tmp";
const LOCK_FILE: &str = "oxkeeper.lock";
const PID_FILE: &str = "zookeeper_server.pid";
/// More elections than the old ensemble can have held after the end of the source.
const EPOCH_MARGIN: u32 = 1 << 16;
/// Leaves room below the highest epoch, which is 2^31 - 1.
pub(crate) const EPOCH_MAX: u32 = i32::MAX as u32 - EPOCH_MARGIN;

/// The epoch of the new history. It varies with the point: Java servers that were restored to
/// different points by mistake would otherwise take each other for equal.
pub(crate) fn new_epoch(last_known: u32, point: Zxid) -> u32 {
    let base = (last_known / EPOCH_MARGIN + 2).saturating_mul(EPOCH_MARGIN);
    base.saturating_add(crc32fast::hash(&point.0.to_be_bytes()) % (EPOCH_MARGIN / 2))
}

/// Refuses directories that are in use or hold data, and changes nothing.
pub(crate) fn check(dirs: &DataDirs) -> Result<()> {
    for dir in [&dirs.data_dir, &dirs.data_log_dir] {
        let lock = File::open(dir.join(LOCK_FILE));
        if lock.is_ok_and(|lock| matches!(lock.try_lock(), Err(TryLockError::WouldBlock))) {
            refuse!("{} is in use by a running server; stop it first", dir.display());
        }
        if has_live_pid_file(dir) {
            refuse!("{} names a running server; stop it first", dir.join(PID_FILE).display());
        }
        if dir.ends_with(VERSION_DIR) {
            refuse!("name the directory that {} is in, as in zoo.cfg", dir.display());
        }
    }
    check_no_data(dirs)
}

/// Apache's server takes no lock, so only its pid file shows it, and only on Linux.
fn has_live_pid_file(dir: &Path) -> bool {
    let text = bounded::read_to_string(dir.join(PID_FILE), Limit::Value).unwrap_or_default();
    let Ok(pid) = text.trim().parse::<u32>() else { return false };
    let command = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&command).contains("org.apache.zookeeper.server.")
}

/// Other files, such as `myid`, a pid file or a server's output, stay as they are.
fn check_no_data(dirs: &DataDirs) -> Result<()> {
    for dir in [&dirs.data_dir, &dirs.data_log_dir] {
        for entry in entries(dir)? {
            if is_data(&entry)? {
                refuse!(
                    "{} is not empty: it has data in {}. Stop the server and move that out of it, \
                     or name a new directory",
                    dir.display(),
                    entry.file_name().unwrap_or_default().display()
                );
            }
        }
    }
    Ok(())
}

/// Whether this is a used `version-2`, a folder with one, or a snapshot or transaction log.
fn is_data(entry: &Path) -> Result<bool> {
    if entry.ends_with(VERSION_DIR) {
        return is_used(entry);
    }
    // Such a folder may be a dataLogDir that was not named, or the dataDir that was meant.
    if is_used(&entry.join(VERSION_DIR)).unwrap_or(false) {
        return Ok(true);
    }
    // A server writes a dot before the zxid, and a backup a hyphen.
    let name = entry.file_name().unwrap_or_default().to_string_lossy();
    let mut parts = name.split(['.', '-']);
    Ok(matches!(parts.next(), Some("snapshot" | "log"))
        && parts.next().is_some_and(|zxid| u64::from_str_radix(zxid, 16).is_ok()))
}

fn is_used(version_dir: &Path) -> Result<bool> {
    Ok(entries(version_dir)?.iter().any(|file| !is_side_file(file)))
}

/// Whether a file in `version-2` says nothing about the tree.
fn is_side_file(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("oxkeeper.events") || name == admin_types::token::FILE_NAME
}

fn entries(dir: &Path) -> Result<Vec<PathBuf>> {
    let listed = match fs::read_dir(dir) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        listed => listed.and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect()),
    };
    listed.map_err(Error::io("list", dir))
}

/// Writes the directory, all of it or nothing. Servers will begin at the zxid `start`.
pub(crate) fn write(
    dirs: &DataDirs,
    state: &State,
    start: Zxid,
    observer: &dyn Observer,
) -> Result<()> {
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    for dir in [&dirs.data_dir, &dirs.data_log_dir] {
        vfs.create_dir_all(dir).map_err(Error::io("create", dir))?;
    }
    let lock = dirs.lock(&vfs).map_err(|error| Error::Refused(error.to_string()))?;
    check_no_data(dirs)?;
    let staged = dirs.data_dir.join(STAGED_DIR);
    if staged.exists() {
        fs::remove_dir_all(&staged).map_err(Error::io("remove", &staged))?;
    }
    create_private_dir(&staged)?;
    let written = write_snapshot(&vfs, &staged, state, start, observer)
        .and_then(|()| write_epochs(&vfs, &staged, state, start))
        .and_then(|()| publish(dirs, &staged));
    // A failed clean-up leaves only what the next restore ignores.
    let _ = fs::remove_dir_all(&staged);
    drop(lock);
    for dir in [&dirs.data_dir, &dirs.data_log_dir] {
        let _ = fs::remove_file(dir.join(LOCK_FILE));
    }
    written
}

fn write_snapshot(
    vfs: &Arc<dyn Vfs>,
    dir: &Path,
    state: &State,
    start: Zxid,
    observer: &dyn Observer,
) -> Result<()> {
    let plan = state.tree.begin_snapshot();
    let sessions: Vec<_> = state.sessions.iter().map(|(id, timeout)| (*id, *timeout)).collect();
    let options = SnapshotOptions { has_disk_alone: true, ..SnapshotOptions::default() };
    let mut writer =
        SnapshotWriter::create(vfs.clone(), dir, start, options, &sessions, &plan.acls)?;
    let mut progress = observer.progress(Unit::NodesWritten, Some(plan.nodes as u64));
    state.tree.walk_whole_snapshot(&plan, |node| {
        progress.add(1);
        writer.node(node.path, node.data.bytes(), node.acl_key, &node.stat)
    })?;
    let digest =
        ZxidDigest { zxid: start, version: TxnDigest::VERSION, digest: state.tree.digest() };
    writer.finish(&SnapshotTail { digest: Some(digest), last_zxid: Some(start) })?;
    Ok(())
}

fn write_epochs(vfs: &Arc<dyn Vfs>, dir: &Path, state: &State, start: Zxid) -> Result<()> {
    let epoch = i64::from(start.epoch());
    let files = EpochStore::new(vfs.clone(), dir);
    files.set_accepted(epoch)?;
    files.set_current(epoch)?;
    let origin = [state.zxid.0, state.tree.digest()].map(i64::to_be_bytes).concat();
    let id = u64::from(crc32fast::hash(&origin)) << 32 | u64::from(start.epoch());
    StateFile::open(vfs.clone(), dir)?.0.write(&storage::State {
        condition: Condition::New,
        epochs: Some(Epochs { accepted: epoch, current: epoch }),
        ensemble: zab::integrity::EnsembleId::value_from(id),
        is_confirmed: true,
        durable: start,
        ..storage::State::default()
    })?;
    Ok(())
}

fn publish(dirs: &DataDirs, staged: &Path) -> Result<()> {
    for path in entries(staged)?.iter().map(PathBuf::as_path).chain([staged]) {
        inherit_owner(path, &dirs.data_dir);
    }
    create_private_dir(&dirs.log_dir())?;
    inherit_owner(&dirs.log_dir(), &dirs.data_log_dir);
    let target = dirs.snap_dir();
    // The events may tell why the restore was needed.
    for file in entries(&target)?.iter().filter(|file| is_side_file(file)) {
        let kept = staged.join(file.file_name().unwrap_or_default());
        fs::rename(file, kept).map_err(Error::io("move", file))?;
    }
    if target.exists() {
        fs::remove_dir(&target).map_err(Error::io("replace", &target))?;
    }
    fs::rename(staged, &target).map_err(Error::io("create", &target))?;
    OsVfs.sync_dir(&dirs.data_dir).map_err(Error::io("sync", &dirs.data_dir))
}

/// After a restore by root, the server's user must be able to write. Only root may do this.
#[cfg(unix)]
fn inherit_owner(path: &Path, from: &Path) {
    use std::os::unix::fs::{MetadataExt, lchown};
    let _ = fs::metadata(from).and_then(|from| lchown(path, Some(from.uid()), Some(from.gid())));
}

#[cfg(not(unix))]
fn inherit_owner(_: &Path, _: &Path) {}
