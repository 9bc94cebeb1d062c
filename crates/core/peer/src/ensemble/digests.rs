//! Describes the tree to the member, which compares it with the trees of the other voters.

use proto::{Txn, Zxid};
use tree::DataTree;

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
    tree.is_untouched() && !pipeline.records().any(|record| touches_tree(&record.txn))
}

/// Whether [`DataTree::is_untouched`] is false from this transaction on. The two must agree, or a server
/// that has logged part of an unused history would seem to bring data, and replace that history.
fn touches_tree(txn: &Txn) -> bool {
    match txn {
        Txn::Create(_) | Txn::Delete { .. } | Txn::DeleteContainer { .. } => true,
        // The versions of the server list's node begin at -1.
        Txn::SetData { version, .. }
        | Txn::SetAcl { version, .. }
        | Txn::Reconfig { version, .. } => *version > 0,
        Txn::Multi(parts) => {
            let has_failed = parts.iter().any(|part| matches!(part, Txn::Error { .. }));
            !has_failed && parts.iter().any(touches_tree)
        }
        Txn::CreateSession { .. }
        | Txn::CloseSession { .. }
        | Txn::Check { .. }
        | Txn::Error { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use proto::{AclList, CreateKind, CreateTxn, Data, EphemeralRules, SessionId, TxnHeader, path};
    use tree::{Options, Watches};

    use super::*;

    fn create(path: &str) -> Txn {
        let (kind, acl) = (CreateKind::Create { ephemeral: false }, AclList::open());
        Txn::Create(CreateTxn {
            kind,
            path: path.into(),
            data: Data::NULL,
            acl,
            parent_cversion: 1,
        })
    }

    #[test]
    fn a_transaction_counts_as_data_alike_before_and_after_it_is_applied() {
        let create_and_delete =
            |path: &str| Txn::Multi(vec![create(path), Txn::Delete { path: path.into() }]);
        for (txn, is_data) in [
            (create("/a"), true),
            (create_and_delete("/a"), true),
            (create_and_delete("/zookeeper/quota/a"), true),
            (Txn::SetData { path: "/".into(), data: Data::NULL, version: 1 }, true),
            (Txn::SetAcl { path: "/".into(), acl: AclList::open(), version: 1 }, true),
            (Txn::Reconfig { path: path::CONFIG.into(), data: Data::NULL, version: -1 }, false),
            (Txn::Multi(Vec::new()), false),
            (Txn::Multi(vec![Txn::Check { path: "/".into(), version: 1 }]), false),
            (Txn::Multi(vec![create("/a"), Txn::Error { code: -101 }]), false),
        ] {
            let ephemeral = EphemeralRules::default();
            let mut tree = DataTree::new(Options { hash_seed: 0, digest: false, ephemeral });
            let (zxid, op) = (Zxid(1), txn.op().code());
            let header = TxnHeader { client_id: SessionId(1), cxid: 0, zxid, time_ms: 0, op };
            tree.apply(&header, &txn, None, &mut Watches::new(), &mut Vec::new());
            assert_eq!(touches_tree(&txn), is_data, "{txn:?}");
            assert_eq!(!tree.is_untouched(), is_data, "{txn:?}");
        }
    }
}
