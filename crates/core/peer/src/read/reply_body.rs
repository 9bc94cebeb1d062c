//! Writes the large parts of a reply: copied if they are small, shared with the tree if not.

use proto::DataRef;
use proto::jute::Put;
use tree::{DataTree, NodeId};

use crate::{SharedBytes, Splice};

/// In a reply that is already large, data of this size is shared too.
const SMALL_BYTES: usize = 256;

/// The parts of one reply that are not copied.
pub(crate) struct Sharing {
    /// Where the reply begins in its buffer.
    start: usize,
    /// The size from which a part is shared.
    min_bytes: usize,
    pub(crate) splices: Vec<Splice>,
    pub(crate) bytes: usize,
}

impl Sharing {
    pub(crate) fn new(start: usize, min_bytes: usize) -> Self {
        Sharing { start, min_bytes, splices: Vec::new(), bytes: 0 }
    }

    pub(crate) fn put_data(&mut self, data: DataRef<'_>, out: &mut Vec<u8>) {
        let len = data.len();
        if len < self.min_bytes && (len < SMALL_BYTES || out.len() - self.start < self.min_bytes) {
            return out.put_buffer(data.bytes());
        }
        out.put_count(Some(len));
        self.share(SharedBytes::Data(data.to_data()), out);
    }

    pub(crate) fn put_children(&mut self, tree: &DataTree, id: NodeId, out: &mut Vec<u8>) {
        let node = tree.node(id);
        out.put_count(Some(node.child_count()));
        let Some(children) = tree.shared_children(id) else {
            // This pass also lets the cache misses of the names overlap.
            out.reserve(node.children_as_bytes().map(|name| 4 + name.len()).sum());
            // Valid paths have no supplementary characters, so UTF-8 is Java's encoding.
            return node.children_as_bytes().for_each(|name| out.put_buffer(Some(name)));
        };
        // Only the first chunks are looked at: each of them is a cache miss.
        let mut bytes = out.len() - self.start;
        let is_large = children.chunks.iter().any(|chunk| {
            bytes += chunk.len();
            bytes >= self.min_bytes
        });
        if is_large {
            self.splices.reserve(children.chunks.len());
            children
                .chunks
                .into_iter()
                .for_each(|chunk| self.share(SharedBytes::Names(chunk), out));
        } else {
            children.chunks.iter().for_each(|chunk| out.extend_from_slice(chunk));
        }
    }

    fn share(&mut self, shared: SharedBytes, out: &[u8]) {
        self.bytes += shared.bytes().len();
        self.splices.push(Splice { at: out.len() - self.start, shared });
    }

    /// The size of the reply so far.
    pub(crate) fn reply_bytes(&self, out: &[u8]) -> usize {
        out.len() - self.start + self.bytes
    }

    /// Drops the shared parts of a result that fails: all but the first `count`.
    pub(crate) fn truncate(&mut self, count: usize) {
        self.bytes -=
            self.splices.drain(count..).map(|splice| splice.shared.bytes().len()).sum::<usize>();
    }
}
