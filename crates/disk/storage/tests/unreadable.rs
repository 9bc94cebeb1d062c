//! Snapshots that cannot be opened, as with another owner.

use std::os::unix::net::UnixListener;
use std::sync::Arc;

use storage::log::LogWriter;
use storage::snapshot::valid_snapshots;
use storage::vfs::{OsVfs, Vfs};
use storage::{DataDirs, RecoveryError, RecoveryOptions};

use crate::common::{SMALL_LOG, Seen, append, write_snapshot};

#[test]
fn an_unreadable_snapshot_fails_the_list_unless_a_newer_one_is_valid() {
    let (vfs, dir) = (Arc::new(OsVfs) as Arc<dyn Vfs>, tempfile::tempdir().unwrap());
    write_snapshot(&vfs, dir.path(), 1).unwrap();
    // Not even root can open a socket as a file.
    UnixListener::bind(dir.path().join("snapshot.2")).unwrap();
    assert!(valid_snapshots(&OsVfs, dir.path()).is_err());
    write_snapshot(&vfs, dir.path(), 3).unwrap();
    assert_eq!(valid_snapshots(&OsVfs, dir.path()).unwrap().len(), 2);
}

#[test]
fn only_logs_of_its_own_epoch_replace_an_unreadable_snapshot() {
    const NEXT_EPOCH: i64 = 1 << 32;
    for (logged, unreadable, starts) in
        [(2, 2, true), (2, 3, false), (NEXT_EPOCH + 1, NEXT_EPOCH, false)]
    {
        let (vfs, dir) = (Arc::new(OsVfs) as Arc<dyn Vfs>, tempfile::tempdir().unwrap());
        let dirs = DataDirs::new(dir.path());
        dirs.prepare(&*vfs, true).unwrap();
        write_snapshot(&vfs, &dirs.snap_dir(), 0).unwrap();
        let mut writer = LogWriter::open(Arc::clone(&vfs), &dirs.log_dir(), SMALL_LOG);
        [1, logged].into_iter().for_each(|zxid| append(&mut writer, zxid, 10));
        writer.commit().unwrap();
        drop(writer);
        UnixListener::bind(dirs.snap_dir().join(format!("snapshot.{unreadable:x}"))).unwrap();
        match storage::recover(&vfs, &dirs, &RecoveryOptions::default(), &mut Seen::default()) {
            Ok(_) => assert!(starts, "{unreadable:x}"),
            Err(error) => assert!(!starts && matches!(error, RecoveryError::Storage(_)), "{error}"),
        }
    }
}
