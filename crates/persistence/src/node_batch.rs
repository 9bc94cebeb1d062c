use std::borrow::Cow;

use proto::{Data, DataRef, StatPersisted};
use storage::snapshot::SnapshotNode;
use tree::PACKED_DATA_MAX_BYTES;

/// Nodes on their way between a tree and a snapshot file. Small ones need no allocation of their own.
#[derive(Debug, Default)]
pub struct NodeBatch {
    /// The paths and the small data, concatenated.
    paths: String,
    bytes: Vec<u8>,
    nodes: Vec<Node>,
}

#[derive(Debug)]
struct Node {
    path_len: usize,
    data: Content,
    acl_key: i64,
    stat: StatPersisted,
}

#[derive(Debug)]
enum Content {
    Copied { len: usize },
    Shared(Data),
}

impl NodeBatch {
    /// Appends a node.
    pub fn push(&mut self, path: &str, data: DataRef<'_>, acl_key: i64, stat: StatPersisted) {
        self.paths.push_str(path);
        let data = match data {
            DataRef::Bytes(bytes) if bytes.len() <= PACKED_DATA_MAX_BYTES => {
                self.bytes.extend_from_slice(bytes);
                Content::Copied { len: bytes.len() }
            }
            _ => Content::Shared(data.to_data()),
        };
        self.nodes.push(Node { path_len: path.len(), data, acl_key, stat });
    }

    /// The number of nodes.
    pub fn count(&self) -> usize {
        self.nodes.len()
    }

    /// Takes all nodes, and leaves room for as many.
    pub fn take(&mut self) -> Self {
        let next = NodeBatch {
            paths: String::with_capacity(self.paths.len() * 5 / 4),
            bytes: Vec::with_capacity(self.bytes.len() * 5 / 4),
            nodes: Vec::with_capacity(self.nodes.len()),
        };
        std::mem::replace(self, next)
    }

    /// The nodes in order.
    pub fn iter(&self) -> impl Iterator<Item = SnapshotNode<'_>> {
        let (mut path_end, mut data_end) = (0, 0);
        self.nodes.iter().map(move |node| {
            path_end += node.path_len;
            let path = Cow::Borrowed(&self.paths[path_end - node.path_len..path_end]);
            let data = match &node.data {
                Content::Shared(data) => DataRef::Shared(data),
                Content::Copied { len } => {
                    data_end += len;
                    DataRef::Bytes(&self.bytes[data_end - len..data_end])
                }
            };
            SnapshotNode { path, data, acl_key: node.acl_key, stat: node.stat }
        })
    }
}
