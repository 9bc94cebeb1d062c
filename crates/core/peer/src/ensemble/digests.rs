//! Reports the tree's digests to the member.

use proto::{Txn, Zxid};
use tree::{DataTree, NodeId};
use zab::member::{self, Digests};

use crate::Peer;
use crate::write::pending::Pending;

/// Of the zxids that are multiples of each of these, the newest two are named. Servers that are
/// milliseconds apart then have one in common at any write rate.
const SAMPLE_STEPS: [i64; 3] = [128, 1024, 8192];

impl Peer {
    pub(crate) fn report_digests(&mut self, tree: &DataTree) {
        let mut recent = Vec::new();
        if let Some(current) = tree.current_digest() {
            let sample =
                |step| tree.digest_log().rev().filter(move |at| at.zxid.0 % step == 0).take(2);
            let samples = SAMPLE_STEPS.into_iter().flat_map(sample).chain([current]);
            recent.extend(samples.map(|at| (at.zxid, at.digest)));
            recent.sort_unstable_by(|a, b| b.cmp(a));
            recent.dedup();
        }
        let unused_upto = self.unused_upto(tree);
        let differs = tree.digest_differs();
        let are_disabled = !self.settings.digest;
        self.feed(member::Input::Digests(Digests { recent, differs, are_disabled, unused_upto }));
    }

    fn unused_upto(&self, tree: &DataTree) -> Option<Zxid> {
        let ensemble = self.ensemble.as_ref().filter(|it| !it.is_reloading)?;
        let changes_node = |pending: &Pending| match pending {
            Pending::Txn { record, .. } => !matches!(
                record.txn,
                Txn::CreateSession { .. } | Txn::CloseSession { .. } | Txn::Error { .. }
            ),
            _ => false,
        };
        let is_unused = tree.has_only_own_nodes()
            && tree.node(NodeId::ROOT).persisted().cversion == 0
            && !self.pending.iter().any(changes_node);
        is_unused.then(|| ensemble.timeline.last())
    }

    /// After a mismatch the member asks the others which tree is right.
    pub(crate) fn verify_tree(&mut self, tree: &DataTree) {
        let now_ms = self.now.monotonic_ms;
        if tree.digest_differs() && self.member().is_some_and(|member| member.would_verify(now_ms))
        {
            self.report_digests(tree);
            self.drain_member_outputs(tree);
        }
    }
}
