//! Subtrees of snapshot files. Only these know containers and TTL nodes: servers show clients an
//! owner of 0 for both.

use std::collections::HashMap;
use std::path::Path;

use ops::subtree::path::{is_within, relative, walk_order};
use ops::subtree::{self, Kind, Record};
use rbac::{Coverage, Document, Table};
use storage::snapshot::{SnapshotNode, SnapshotReader};
use storage::vfs::OsVfs;

use crate::shell::failure::Failure;

/// The nodes of a snapshot from `root` on, in the order of a walk. ZooKeeper's own nodes stay out
/// of the root's.
pub(crate) fn records(file: &Path, root: &str) -> Result<Vec<Record>, Failure> {
    let unreadable = |error: storage::Error| Failure::new(error.to_string());
    let mut reader = SnapshotReader::open(&OsVfs, file).map_err(unreadable)?;
    let acls = reader.acls().to_vec();
    let mut records = Vec::new();
    let mut children: HashMap<String, i32> = HashMap::new();
    let acl_of = |node: &SnapshotNode<'_>| {
        let acl = acls.iter().find(|(key, _)| *key == node.acl_key);
        acl.map_or_else(proto::AclList::open, |(_, acl)| acl.clone())
    };
    let mut is_granted = false;
    while let Some(node) = reader.next_node().map_err(unreadable)? {
        if node.path == rbac::NODE {
            is_granted = match Document::of_node(&acl_of(&node), node.data, node.stat.mzxid) {
                Some(Ok(document)) => Table::new(document, 0).coverage(root) != Coverage::None,
                // Servers close everything if they cannot read it.
                Some(Err(_)) => true,
                None => false,
            };
        }
        if let Some((parent, _)) = node.path.rsplit_once('/')
            && let Some(parent) = below(root, parent)
        {
            *children.entry(parent.to_owned()).or_default() += 1;
        }
        let Some(path) = below(root, &node.path) else { continue };
        records.push(record(path.to_owned(), &node, &acl_of(&node)));
    }
    // Before its checksum is known to be right, nothing of it may be used.
    reader.finish().map_err(unreadable)?;
    if records.is_empty() {
        return Err(Failure::new(format!("{} has no node {root}", file.display())));
    }
    for record in &mut records {
        let count = children.get(&record.path).copied().unwrap_or(0);
        record.sequence.take_if(|counter| *counter == count);
    }
    records.sort_unstable_by(|left, right| walk_order(&left.path, &right.path));
    records[0].is_granted = is_granted;
    Ok(records)
}

fn record(path: String, node: &SnapshotNode<'_>, acl: &proto::AclList) -> Record {
    Record {
        path,
        data: node.data.bytes().map(<[u8]>::to_vec),
        acl: acl.entries().iter().map(subtree::acl_word).collect(),
        kind: Kind::of(node.stat.ephemeral_owner),
        sequence: Some(node.stat.cversion),
        is_granted: false,
    }
}

/// The path as seen from `root`, if it is there.
fn below<'a>(root: &str, path: &'a str) -> Option<&'a str> {
    relative(path, root).filter(|_| root != "/" || !is_within(path, "/zookeeper"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_neighbour_with_a_longer_name_is_not_below() {
        assert_eq!(below("/a", "/a"), Some(""));
        assert_eq!(below("/a", "/a/b"), Some("/b"));
        assert_eq!(below("/a", "/ab"), None);
        assert_eq!((below("/", "/"), below("/", "/a")), (Some(""), Some("/a")));
        assert_eq!((below("/", "/zookeeper/quota"), below("/", "/zoo")), (None, Some("/zoo")));
    }
}
