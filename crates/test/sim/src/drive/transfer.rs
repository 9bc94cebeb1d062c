//! Transfers of history from a leader to its learners.

use std::sync::Arc;

use proto::Zxid;
use storage::EntriesError;
use zab::wire::ProposedTxn;

use super::Drive;
use crate::entry::Entry;

/// A snapshot in transit.
#[derive(Debug, Clone)]
pub(crate) struct SnapshotTransfer {
    pub(crate) zxid: Zxid,
    bytes: Arc<[u8]>,
    /// The history that it stands for, which only checkers know.
    history: Arc<[Entry]>,
}

impl Drive {
    /// What was logged after `after` up to the last of `ends`, as the files have it.
    pub(crate) fn entries(
        &self,
        after: Zxid,
        ends: &[Zxid],
    ) -> Result<Vec<ProposedTxn>, EntriesError> {
        let mut txns = Vec::new();
        self.files.entries(after, ends, &mut |zxid, record| {
            txns.push(ProposedTxn { zxid, record: record.to_vec().into() });
            Ok(())
        })?;
        Ok(txns)
    }

    /// The first transaction that is logged.
    pub(crate) fn first_logged(&self) -> Option<Zxid> {
        self.files.first_logged()
    }

    /// Packs the snapshot at `zxid` for a learner.
    pub(crate) fn pack(&self, zxid: Zxid) -> Result<SnapshotTransfer, String> {
        let mut bytes = Vec::new();
        self.files.send_snapshot(zxid, &mut bytes).map_err(|error| error.to_string())?;
        Ok(SnapshotTransfer { zxid, bytes: bytes.into(), history: self.record.snapshot(zxid) })
    }

    /// Packs a version of the tree for a learner.
    pub(crate) fn pack_tree(
        &self,
        snapshot: &peer::Snapshot,
        tree: &tree::DataTree,
    ) -> Result<SnapshotTransfer, String> {
        let (zxid, mut bytes) = (snapshot.plan.zxid, Vec::new());
        self.files.send_tree(snapshot, || tree, &mut bytes).map_err(|error| error.to_string())?;
        Ok(SnapshotTransfer {
            zxid,
            bytes: bytes.into(),
            history: self.record.known_upto(zxid).into(),
        })
    }

    /// A leader's snapshot comes in. It waits beside the old history, and so does what is appended
    /// from now on. Returns its digest.
    pub(crate) fn unpack(&mut self, role: u64, transfer: &SnapshotTransfer) -> Result<i64, String> {
        let (incoming, digest) = self
            .files
            .receive_snapshot(transfer.zxid, &mut &transfer.bytes[..])
            .map_err(|error| error.to_string())?;
        self.stage(role, incoming);
        self.record.stage(&transfer.history);
        Ok(digest)
    }
}
