//! The nodes under `/keeper` that describe the server. They are in a tree of their own, so they
//! are in no snapshot, digest or list of the root's children.
//!
//! A real `/keeper` stays an ordinary node. Only the two children's paths are hidden then.

use std::sync::LazyLock;

use proto::clickhouse::{API_VERSION_NODE, FEATURES_NODE, Feature, Features, PARENT_NODE};
use proto::jute::Reader;
use proto::path::is_within;
use proto::{AclList, CreateKind, CreateTxn, Data, EphemeralRules, OpCode};
use proto::{SessionId, Txn, TxnHeader, Zxid};
use tree::{DataTree, Watches};

/// The API version that means filtered list and multi read. Keeper stopped counting when it
/// introduced the flags.
const API_VERSION: &[u8] = b"2";

const IMPLEMENTED: [Feature; 12] = [
    Feature::FilteredList,
    Feature::MultiRead,
    Feature::CheckNotExists,
    Feature::CreateIfNotExists,
    Feature::RemoveRecursive,
    Feature::MultiWatches,
    Feature::CheckStat,
    Feature::CreateWithStats,
    Feature::TryRemove,
    Feature::ListWithStatAndData,
    Feature::ListRecursive,
    Feature::ListWithOptions,
];

static VIRTUAL: LazyLock<DataTree> = LazyLock::new(|| {
    let ephemeral = EphemeralRules::default();
    let mut tree = DataTree::new(tree::Options { hash_seed: 0, digest: false, ephemeral });
    let op = OpCode::Create.code();
    let header = TxnHeader { client_id: SessionId(0), cxid: 0, zxid: Zxid::ZERO, time_ms: 0, op };
    let flags = Features::from_iter(IMPLEMENTED).to_bytes();
    let nodes = [(PARENT_NODE, &[][..]), (API_VERSION_NODE, API_VERSION), (FEATURES_NODE, &flags)];
    for (path, data) in nodes {
        let create = Txn::Create(CreateTxn {
            kind: CreateKind::Create { ephemeral: false },
            path: path.into(),
            data: Data::new(data),
            acl: AclList::read_only(),
            parent_cversion: -1,
        });
        tree.apply(&header, &create, None, &mut Watches::with_seed(0), &mut Vec::new());
    }
    tree
});

/// Whether `path` belongs to the virtual nodes. `exists` looks into the real tree.
pub(crate) fn is_reserved(path: &str, exists: impl FnOnce(&str) -> bool) -> bool {
    is_within(path, PARENT_NODE)
        && (is_within(path, API_VERSION_NODE)
            || is_within(path, FEATURES_NODE)
            || !exists(PARENT_NODE))
}

/// The tree in which a read looks for `path`.
pub(crate) fn tree_for<'a>(tree: &'a DataTree, path: &str) -> &'a DataTree {
    if is_reserved(path, |path| tree.find(path).is_some()) { &VIRTUAL } else { tree }
}

/// Whether the request is the one with which ClickHouse detects the dialect.
pub fn reads_features(op: OpCode, body: &[u8]) -> bool {
    let is_described = |path| [FEATURES_NODE, API_VERSION_NODE].map(str::as_bytes).contains(&path);
    op == OpCode::GetData && Reader::new(body).buffer().ok().flatten().is_some_and(is_described)
}
