//! Snapshots that cannot be opened, as with another owner.

use std::os::unix::net::UnixListener;
use std::sync::Arc;

use storage::snapshot::valid_snapshots;
use storage::vfs::{OsVfs, Vfs};

use crate::common::write_snapshot;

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
