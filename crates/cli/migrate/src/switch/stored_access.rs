//! Whether a server's files have access control enabled.
//!
//! The files need no login and no running server. Only one node is kept, because the host may have
//! no memory for a second tree.

use std::error::Error;
use std::path::Path;

use config::Config;
use proto::jute::{Limits, Reader};
use proto::{AclList, Txn, TxnRecord, Zxid};
use rbac::{Document, Mode, NODE};
use storage::DataDirs;
use storage::log::LogChain;
use storage::snapshot::SnapshotReader;
use storage::vfs::OsVfs;

/// The node of users and roles.
#[derive(Default)]
struct Node {
    /// Servers ignore a node that lacks their own ACL.
    counts: bool,
    data: Vec<u8>,
}

pub(super) fn is_enabled(config: &Config) -> Result<bool, Box<dyn Error>> {
    let dirs =
        DataDirs { data_dir: config.data_dir.clone(), data_log_dir: config.data_log_dir.clone() };
    let limits = Limits {
        max_buffer_bytes: config.limits.jute_max_buffer_bytes as usize,
        extra_bytes: config.limits.jute_extra_bytes as usize,
    };
    if !dirs.snap_dir().try_exists()? && !dirs.log_dir().try_exists()? {
        return Ok(false);
    }
    let (after, mut node) = newest_snapshot(&dirs, limits)?;
    let mut logs = LogChain::open(&OsVfs, &dirs.log_dir(), after, limits)?;
    while let Some((_, record)) = logs.next()? {
        if record.zxid > after {
            node.apply(&TxnRecord::decode(&mut Reader::with_limits(record.txn, limits))?.txn);
        }
    }
    Ok(node.counts && Document::decode(&node.data)?.mode == Mode::Enabled)
}

/// As at a server's start, an unfinished or damaged snapshot gives way to the one before it.
fn newest_snapshot(dirs: &DataDirs, limits: Limits) -> storage::Result<(Zxid, Node)> {
    let mut failure = None;
    for file in storage::snapshots(&OsVfs, &dirs.snap_dir())?.iter().rev() {
        match Node::of_snapshot(&file.path, limits) {
            Ok(node) => return Ok((file.zxid, node)),
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok((Zxid(0), Node::default())), Err)
}

fn is_own(acl: &AclList) -> bool {
    *acl == rbac::node_acl()
}

impl Node {
    fn of_snapshot(path: &Path, limits: Limits) -> storage::Result<Self> {
        let mut snapshot = SnapshotReader::open(&OsVfs, path, limits)?;
        let mut found = Node::default();
        while let Some(node) = snapshot.next_node()? {
            if node.path == NODE {
                found.data = node.data.bytes().unwrap_or_default().to_vec();
                let acl_key = node.acl_key;
                found.counts =
                    snapshot.acls().iter().any(|(key, acl)| *key == acl_key && is_own(acl));
            }
        }
        snapshot.finish()?;
        Ok(found)
    }

    fn apply(&mut self, txn: &Txn) {
        match txn {
            Txn::Create(create) if *create.path == *NODE => {
                self.counts = is_own(&create.acl);
                self.data = create.data.bytes().unwrap_or_default().to_vec();
            }
            Txn::SetData { path, data, .. } if **path == *NODE => {
                self.data = data.bytes().unwrap_or_default().to_vec();
            }
            Txn::SetAcl { path, acl, .. } if **path == *NODE => self.counts = is_own(acl),
            Txn::Delete { path } if **path == *NODE => *self = Node::default(),
            // A multi that has failed is logged too.
            Txn::Multi(parts) if !parts.iter().any(|part| matches!(part, Txn::Error { .. })) => {
                parts.iter().for_each(|part| self.apply(part));
            }
            _ => {}
        }
    }
}
