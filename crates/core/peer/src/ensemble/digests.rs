//! Describes the tree to the member, which compares it with the trees of the other voters.

use proto::{Txn, TxnRecord, Zxid};
use tree::{DataTree, NodeId};

use crate::write::pipeline::Pipeline;

/// The steps at which digests are sampled. Of the zxids that are multiples of each of these, the
/// newest two are named. Servers that are milliseconds apart then have one in common at any write
/// rate.
const SAMPLE_STEPS: [i64; 3] = [128, 1024, 8192];

/// The tree's digest now and at some earlier zxids, the newest first.
pub(crate) fn recent_digests(tree: &DataTree) -> Vec<(Zxid, i64)> {
    let Some(current) = tree.current_digest() else { return Vec::new() };
    let sample = |step| tree.digest_log().rev().filter(move |at| at.zxid.0 % step == 0).take(2);
    let samples = SAMPLE_STEPS.into_iter().flat_map(sample).chain([current]);
    let mut recent: Vec<_> = samples.map(|at| (at.zxid, at.digest)).collect();
    recent.sort_unstable_by(|one, other| other.cmp(one));
    recent.dedup();
    recent
}

/// Whether the tree has never had a client's node, and no waiting transaction changes a node.
pub(crate) fn is_unused(tree: &DataTree, pipeline: &Pipeline) -> bool {
    let changes_node = |record: &TxnRecord| {
        !matches!(
            record.txn,
            Txn::CreateSession { .. } | Txn::CloseSession { .. } | Txn::Error { .. }
        )
    };
    tree.has_only_own_nodes()
        && tree.node(NodeId::ROOT).persisted().cversion == 0
        && !pipeline.records().any(changes_node)
}
