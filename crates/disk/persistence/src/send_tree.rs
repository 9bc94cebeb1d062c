//! Sends a learner the tree from memory, in the form of a snapshot.

use std::io::{self, Write};
use std::ops::Deref;

use peer::Snapshot;
use storage::snapshot::{SnapshotEncoder, TransferError};
use tree::DataTree;

use crate::Files;
use crate::snapshot_walk::SnapshotWalk;

/// Nodes copied for each lock of the tree; short compared with a batch of commits.
const STEP_NODES: usize = 256;

impl Files {
    /// Sends `snapshot` without reading a file. `lock_tree` gives the tree for each step.
    ///
    /// # Errors
    /// When `out` fails, or the nodes do not have the digest of their tree. The signature is then
    /// withheld, so the learner uses nothing.
    pub fn send_tree<T: Deref<Target = DataTree>>(
        &self,
        snapshot: &Snapshot,
        lock_tree: impl Fn() -> T,
        out: &mut dyn Write,
    ) -> Result<(), TransferError> {
        let broken = |source| TransferError::Connection { action: "sent", source };
        let Snapshot { plan, sessions } = snapshot;
        let mut encoder =
            SnapshotEncoder::for_learner(out, sessions, &plan.acls).map_err(broken)?;
        let mut walk = SnapshotWalk::new(plan);
        let mut is_complete = false;
        while !is_complete {
            walk.collect(&lock_tree(), STEP_NODES);
            is_complete = walk
                .drain(|path, data, acl_key, stat| encoder.node(path, data, acl_key, stat))
                .map_err(broken)?;
        }
        if walk.is_cut_short() {
            return Err(broken(io::Error::other("this server's tree was replaced")));
        }
        if self.recovery.digest_enabled {
            walk.check_digest()?;
        }
        encoder.sign().map(drop).map_err(broken)
    }
}
