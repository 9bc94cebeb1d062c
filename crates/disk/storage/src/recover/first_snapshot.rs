use std::path::Path;
use std::sync::Arc;

use proto::{AclList, StatPersisted, Zxid};

use super::RecoveryOptions;
use crate::Error;
use crate::names::NamedFile;
use crate::snapshot::SnapshotWriter;
use crate::vfs::Vfs;

/// Writes the tree that every server starts with as `snapshot.0`.
pub(crate) fn write_first_snapshot(
    vfs: &Arc<dyn Vfs>,
    dir: &Path,
    options: &RecoveryOptions,
) -> Result<NamedFile, Error> {
    let (vfs, acls) = (Arc::clone(vfs), [(1, AclList::read_only())]);
    let mut writer = SnapshotWriter::create(vfs, dir, Zxid::ZERO, options.snapshot, &[], &acls)?;
    for (path, acl_key, stat) in first_nodes() {
        writer.node(path, Some(&[]), acl_key, &stat)?;
    }
    writer.finish(&options.snapshot_tail(Zxid::ZERO, None))
}

/// Path, ACL key and stat of the nodes that Java's new tree has.
fn first_nodes() -> [(&'static str, i64, StatPersisted); 4] {
    let stat = StatPersisted::default();
    [
        ("/", -1, stat),
        ("/zookeeper", -1, stat),
        // Its ACL is set with version -1.
        ("/zookeeper/config", 1, StatPersisted { aversion: -1, ..stat }),
        ("/zookeeper/quota", -1, stat),
    ]
}
