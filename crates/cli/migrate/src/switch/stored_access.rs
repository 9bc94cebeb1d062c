//! What a server's files say about access control.
//!
//! The files need no login and no running server. Only one node and some paths are kept, because the
//! host may have no memory for a second tree.

use std::collections::BTreeSet;
use std::error::Error;
use std::path::Path;

use config::Config;
use proto::jute::Reader;
use proto::{AclList, Txn, TxnRecord, Zxid};
use rbac::{Document, Mode, NODE};
use storage::DataDirs;
use storage::log::LogChain;
use storage::snapshot::SnapshotReader;
use storage::vfs::OsVfs;

#[derive(Default)]
pub(super) struct Access {
    pub is_enabled: bool,
    /// The nodes whose ACL refers to a stored user's password.
    pub password_paths: Vec<String>,
}

/// The part of the tree that [`Access`] follows from.
#[derive(Default)]
struct Excerpt {
    users: Node,
    password_paths: BTreeSet<String>,
}

/// The node of users and roles.
#[derive(Default)]
struct Node {
    /// Servers ignore a node that lacks their own ACL.
    counts: bool,
    data: Vec<u8>,
}

pub(super) fn read(config: &Config) -> Result<Access, Box<dyn Error>> {
    let dirs =
        DataDirs { data_dir: config.data_dir.clone(), data_log_dir: config.data_log_dir.clone() };
    if !dirs.snap_dir().try_exists()? && !dirs.log_dir().try_exists()? {
        return Ok(Access::default());
    }
    let (after, mut tree) = newest_snapshot(&dirs)?;
    let mut logs = LogChain::open(&OsVfs, &dirs.log_dir(), after)?;
    while let Some((_, record)) = logs.next()? {
        if record.zxid > after {
            tree.apply(&TxnRecord::decode(&mut Reader::new(record.txn))?.txn);
        }
    }
    Ok(Access {
        is_enabled: tree.users.counts && Document::decode(&tree.users.data)?.mode == Mode::Enabled,
        password_paths: tree.password_paths.into_iter().collect(),
    })
}

/// As at a server's start, an unfinished or damaged snapshot gives way to the one before it.
fn newest_snapshot(dirs: &DataDirs) -> storage::Result<(Zxid, Excerpt)> {
    let mut failure = None;
    for file in storage::snapshots(&OsVfs, &dirs.snap_dir())?.iter().rev() {
        match Excerpt::of_snapshot(&file.path) {
            Ok(tree) => return Ok((file.zxid, tree)),
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok((Zxid(0), Excerpt::default())), Err)
}

fn is_own(acl: &AclList) -> bool {
    *acl == rbac::node_acl()
}

fn has_stored_password(acl: &AclList) -> bool {
    acl.entries().iter().any(|entry| {
        entry.id.scheme.as_deref() == Some("digest")
            && entry.id.text().ends_with(":stored-password")
    })
}

impl Excerpt {
    fn of_snapshot(path: &Path) -> storage::Result<Self> {
        let mut snapshot = SnapshotReader::open(&OsVfs, path)?;
        let mut found = Excerpt::default();
        let with_password = snapshot.acls().iter().filter(|(_, acl)| has_stored_password(acl));
        let password_keys: BTreeSet<_> = with_password.map(|(key, _)| *key).collect();
        while let Some(node) = snapshot.next_node()? {
            if password_keys.contains(&node.acl_key) {
                // A snapshot has the root as an empty path.
                let path = if node.path.is_empty() { "/" } else { &*node.path };
                found.password_paths.insert(path.to_owned());
            }
            if node.path == NODE {
                found.users.data = node.data.bytes().unwrap_or_default().to_vec();
                let acl_key = node.acl_key;
                found.users.counts =
                    snapshot.acls().iter().any(|(key, acl)| *key == acl_key && is_own(acl));
            }
        }
        snapshot.finish()?;
        Ok(found)
    }

    fn apply(&mut self, txn: &Txn) {
        self.users.apply(txn);
        match txn {
            Txn::Create(create) => self.set_acl(&create.path, Some(&create.acl)),
            Txn::SetAcl { path, acl, .. } => self.set_acl(path, Some(acl)),
            Txn::Delete { path } | Txn::DeleteContainer { path } => self.set_acl(path, None),
            Txn::CloseSession { paths } => {
                paths.iter().flatten().for_each(|path| self.set_acl(path, None));
            }
            // A multi that has failed is logged too.
            Txn::Multi(parts) if !parts.iter().any(|part| matches!(part, Txn::Error { .. })) => {
                parts.iter().for_each(|part| self.apply(part));
            }
            _ => {}
        }
    }

    /// `acl` is `None` for a deleted node.
    fn set_acl(&mut self, path: &str, acl: Option<&AclList>) {
        if acl.is_some_and(has_stored_password) {
            self.password_paths.insert(path.to_owned());
        } else {
            self.password_paths.remove(path);
        }
    }
}

impl Node {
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
            _ => {}
        }
    }
}
