//! Summarizes a recovered tree for the checks.

use std::collections::BTreeSet;
use std::convert::Infallible;

use proto::path::QUOTA;
use proto::{EphemeralType, SessionId, Zxid};
use tree::quota::{LIMITS_NAME, StatsTrack, stats_path};
use tree::{DataTree, DigestMismatch, SnapshotNode};

use super::Protection;
use super::history::QuotaDrift;

/// How many examples of one kind are kept.
const EXAMPLES_MAX: usize = 20;
/// Smaller nodes and child lists are not recorded.
const LARGE_BYTES: usize = 256 << 10;

/// What the checks need to know about a tree. No node data is kept.
#[derive(Debug, Default)]
pub struct Contents {
    /// The last transaction.
    pub last_zxid: Zxid,
    /// The digest of the tree.
    pub digest: i64,
    /// How many nodes there are.
    pub nodes: usize,
    /// Bytes of their paths and data.
    pub data_bytes: u64,
    /// What the tree takes in a server.
    pub memory_bytes: usize,
    /// Whether the node of the tenant limits exists.
    pub has_limits: bool,
    /// What protects its nodes.
    pub protection: Protection,
    /// Ephemeral nodes of sessions that do not exist.
    pub orphans: Vec<String>,
    /// Quotas whose recorded usage is wrong.
    pub quota_drifts: Vec<QuotaDrift>,
    /// Paths over their quota, each with its usage and limit.
    pub quotas_exceeded: Vec<(String, String)>,
    /// The largest nodes: path and bytes.
    pub large_nodes: Vec<(String, usize)>,
    /// The longest lists of children: path, number, bytes of a reply with their names.
    pub long_lists: Vec<(String, usize, usize)>,
    /// The first transaction whose digest does not match the replayed tree.
    pub digest_mismatch: Option<DigestMismatch>,
    /// The number of nodes whose ACLs are missing from the snapshot.
    pub acls_lost: usize,
}

impl Contents {
    pub(super) fn of(
        tree: DataTree,
        sessions: &BTreeSet<SessionId>,
        quota_drifts: Vec<QuotaDrift>,
    ) -> Self {
        let mut contents = Contents {
            last_zxid: tree.last_processed(),
            digest: tree.digest(),
            nodes: tree.node_count(),
            data_bytes: u64::try_from(tree.approximate_data_size()).unwrap_or(0),
            memory_bytes: tree.memory_max_bytes(),
            has_limits: tree.find(admin_types::limits::NODE).is_some(),
            protection: super::protection_of(&tree),
            quota_drifts,
            digest_mismatch: tree.first_digest_mismatch(),
            acls_lost: tree.acls_lost(),
            ..Contents::default()
        };
        let dead = tree.sessions_with_ephemerals().filter(|session| !sessions.contains(session));
        contents.orphans = dead.flat_map(|session| tree.ephemerals(session)).collect();
        // A snapshot is the way to walk through a tree.
        let Ok(()) = tree.walk_whole_snapshot::<Infallible>(&tree.begin_snapshot(), |node| {
            contents.look(&tree, &node);
            Ok(())
        });
        contents.large_nodes.sort_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
        contents.large_nodes.truncate(EXAMPLES_MAX);
        contents.long_lists.sort_by(|a, b| b.2.cmp(&a.2).then_with(|| a.0.cmp(&b.0)));
        contents.long_lists.truncate(EXAMPLES_MAX);
        contents
    }

    fn look(&mut self, tree: &DataTree, node: &SnapshotNode<'_>) {
        if node.data.len() > LARGE_BYTES {
            self.large_nodes.push((node.path.to_owned(), node.data.len()));
        }
        if node.path.starts_with(QUOTA) && node.path.ends_with(LIMITS_NAME) {
            self.quotas_exceeded.extend(exceeded(tree, node));
        }
        let is_leaf = node.stat.ephemeral_owner != 0
            && node.stat.ephemeral_owner != EphemeralType::CONTAINER_OWNER;
        if is_leaf {
            return;
        }
        let Some(id) = tree.find(node.path) else { return };
        let children = tree.node(id);
        let reply_bytes: usize = children.children().map(|name| name.len() + 4).sum();
        if reply_bytes > LARGE_BYTES {
            let path = if node.path.is_empty() { "/" } else { node.path };
            self.long_lists.push((path.to_owned(), children.child_count(), reply_bytes));
        }
    }
}

/// The path of an exceeded quota, with its usage and limit.
fn exceeded(tree: &DataTree, limits: &SnapshotNode<'_>) -> Option<(String, String)> {
    let path = limits.path.strip_prefix(QUOTA)?.strip_suffix(LIMITS_NAME)?.strip_suffix('/')?;
    let limits = StatsTrack::parse(limits.data.bytes()?).ok()?;
    let usage = tree.node(tree.find(&stats_path(path))?);
    let usage = StatsTrack::parse(usage.data().bytes()?).ok()?;
    let over = |used: i64, may: [i64; 2], unit: &str| {
        let least = may.into_iter().filter(|limit| *limit >= 0).min()?;
        (used > least).then(|| format!("{used} {unit} of {least}"))
    };
    let nodes = over(usage.count(), [limits.count(), limits.count_hard_limit()], "nodes");
    let bytes = over(usage.bytes(), [limits.bytes(), limits.byte_hard_limit()], "bytes");
    let text: Vec<String> = nodes.into_iter().chain(bytes).collect();
    (!text.is_empty()).then(|| (path.to_owned(), text.join(" and ")))
}
