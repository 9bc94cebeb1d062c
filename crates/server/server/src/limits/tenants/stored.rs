//! Keeps the table of limiters in step with the znode.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};

use admin_types::limits::{Document, NODE, Resource};
use tracing::{info, warn};
use tree::{DataTree, NodeRef, Watches};

use super::table::Table;

/// More malformed entries than this are only counted in the log.
const IGNORED_LOGGED_MAX: usize = 10;

/// The limits that are in force.
#[derive(Debug, Default)]
pub(crate) struct TenantLimits {
    /// The last change of the znode that the table was made from; 0 without a znode.
    mzxid: AtomicI64,
    table: Mutex<Arc<Table>>,
}

impl TenantLimits {
    /// The table in force; `None` if there are no limits.
    pub(crate) fn table(&self) -> Option<Arc<Table>> {
        let table = self.table.lock().unwrap_or_else(PoisonError::into_inner);
        (!table.tenants.is_empty()).then(|| table.clone())
    }

    /// Whether the znode has changed, or the whole tree has been replaced.
    pub(crate) fn is_outdated(&self, tree: &DataTree) -> bool {
        let mzxid = mzxid(tree);
        mzxid != self.mzxid.load(Relaxed) || (mzxid != 0 && !tree.counts_ephemerals())
    }

    pub(crate) fn reload(&self, tree: &mut DataTree, watches: &mut Watches) {
        let document = read(tree);
        let earlier = self.table().unwrap_or_default();
        let table = Table::new(document.tenants, &earlier);
        log_changes(&earlier, &table);
        tree.count_ephemerals_in(&table.subtrees_limiting(Resource::Ephemerals));
        watches.count_watches_in(&table.subtrees_limiting(Resource::Watches));
        self.mzxid.store(mzxid(tree), Relaxed);
        *self.table.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(table);
    }
}

fn node(tree: &DataTree) -> Option<NodeRef<'_>> {
    tree.find(NODE).map(|id| tree.node(id))
}

fn mzxid(tree: &DataTree) -> i64 {
    node(tree).map_or(0, |node| node.persisted().mzxid.0)
}

fn read(tree: &DataTree) -> Document {
    let data = node(tree).and_then(|node| node.data().bytes()).unwrap_or_default();
    let document = Document::parse(data).unwrap_or_else(|reason| {
        warn!("Ignoring {NODE}, so no tenant is limited: {reason}. Correct or delete the node");
        Document::default()
    });
    for ignored in document.ignored.iter().take(IGNORED_LOGGED_MAX) {
        warn!("Ignoring {ignored}. Correct the node's data; the other entries apply");
    }
    if let Some(more @ 1..) = document.ignored.len().checked_sub(IGNORED_LOGGED_MAX) {
        warn!("Ignoring {more} more entries of {NODE}; oxkeeper limit list shows them");
    }
    document
}

fn log_changes(earlier: &Table, table: &Table) {
    for limiter in table.tenants.values().filter(|limiter| !earlier.contains(limiter)) {
        info!("Limits of {}: {}", limiter.tenant, limiter.limits);
    }
    for tenant in earlier.tenants.keys().filter(|tenant| !table.tenants.contains_key(tenant)) {
        info!("Limits of {tenant}: none");
    }
}
