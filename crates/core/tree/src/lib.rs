//! The tree of znodes and the watches on it.
//!
//! Start at [`DataTree`]: `find` and `node` read, and `apply` is the only way to change it, one
//! committed transaction at a time. Applying never fails or panics, whatever the transaction;
//! errors are reported in [`Applied::err`], as in ZooKeeper's replay.
//!
//! Invariant: no clock, no randomness, no I/O. The same transactions give the same tree, events
//! and order of both on every server; no hash-map order can be seen.
//!
//! Invariant: paths are not stored. A node has its name and its parent, an index finds it by
//! a hash of its path, and paths are built on demand.
//!
//! Invariant: a snapshot is one version of the tree ([`DataTree::begin_snapshot`]), however many
//! transactions are applied while it is written.

mod acl;
mod apply;
mod arena;
mod charset;
mod children;
mod data_tree;
mod digest;
mod id_table;
mod index;
mod load;
mod memory;
mod node;
mod owners;
mod paths;
mod prefetch;
pub mod quota;
mod snapshot;
mod subtree_counts;
mod watch;

pub use apply::Applied;
pub use charset::Charset;
pub use children::{ChildrenPage, PageLimits, SharedChildren};
pub use data_tree::{DataTree, NodeId, NodeRef, Options};
pub use digest::{DigestMismatch, node_digest, node_digest_gains, node_digest_with_stat};
pub use load::{LoadError, Loader, PreparedNode};
pub use memory::content_bytes;
pub use owners::{EphemeralCursor, SweepCursor};
pub use paths::Paths;
pub use prefetch::prefetched_paths;
pub use proto::ZxidDigest;
pub use snapshot::{SnapshotCursor, SnapshotNode, SnapshotPlan};
pub use watch::{
    Event, Recipients, WatchListing, WatchMemory, WatchSummary, WatcherId, WatcherSearch, Watches,
};
