//! The users and roles that are in force on one server, shared by all its threads.
//!
//! Invariant: they change only while the tree is locked for writing, or when a password expires.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard};

use proto::{SessionId, Zxid, session};
use rbac::{Document, Invalid, Mode, NODE, Table};
use thiserror::Error;
use tree::DataTree;

/// The most kinds of refusal that are listed; further ones are only counted.
const REFUSALS_MAX: usize = 500;

/// A handle to the users and roles in force. Its clones share the state.
#[derive(Debug, Clone, Default)]
pub struct AccessControl(Arc<State>);

#[derive(Debug, Default)]
struct State {
    /// The mode of `table`, so that requests take no lock while it is disabled.
    is_active: AtomicBool,
    is_enabled: AtomicBool,
    /// See [`rbac::FormerGrants::last_zxid`]. Whoever has seen a mode also sees this.
    last_opening: AtomicI64,
    generation: AtomicU64,
    table: RwLock<Arc<Table>>,
    refusals: Mutex<Refusals>,
}

/// Something that users and roles have refused, or would have in a dry run.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Refusal {
    pub address: String,
    /// The caller's identities, as `scheme:name`.
    pub identities: Vec<Box<str>>,
    /// A permission, a capability, or `login`.
    pub action: &'static str,
    /// For a permission, the granted path that protects the node.
    pub path: Option<String>,
}

/// The refusals since the mode last changed.
#[derive(Debug, Clone, Default)]
pub struct Refusals {
    pub counts: BTreeMap<Refusal, u64>,
    /// How many refusals found no room in `counts`.
    pub unlisted: u64,
}

/// Why the node in the tree is not in force.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum UnusableNode {
    /// The node lacks [`rbac::node_acl`].
    #[error("Ignoring {NODE}: it was not made by oxkeeper user or role, which will replace it")]
    Foreign,
    #[error(
        "Cannot use {NODE}: {0}. Nodes that are open to all are refused to everybody but the super \
         user; upgrade this server, or start afresh with: oxkeeper cli delete {NODE}"
    )]
    Unreadable(Invalid),
}

impl AccessControl {
    /// Whether access control is enabled or in a dry run.
    #[inline]
    pub fn is_active(&self) -> bool {
        self.0.is_active.load(Acquire)
    }

    pub fn is_enabled(&self) -> bool {
        self.0.is_enabled.load(Acquire)
    }

    /// Whether some grant has ended after the transaction `zxid`.
    pub(crate) fn has_opened_since(&self, zxid: Zxid) -> bool {
        zxid.0 < self.0.last_opening.load(Relaxed)
    }

    /// A number that grows with each new table.
    pub fn generation(&self) -> u64 {
        self.0.generation.load(Relaxed)
    }

    pub fn table(&self) -> Arc<Table> {
        self.read().clone()
    }

    pub(super) fn read(&self) -> RwLockReadGuard<'_, Arc<Table>> {
        self.0.table.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Puts the tree's document in force. The driver calls it whenever it installs a tree.
    ///
    /// # Errors
    /// What an operator has to know; a table is in force all the same.
    pub fn load(&self, tree: &DataTree, wall_ms: i64) -> Result<(), UnusableNode> {
        let (table, result) = match tree.find(NODE).map(|id| tree.node(id)) {
            None => (Table::default(), Ok(())),
            Some(node) => {
                match Document::of_node(node.acl(), node.data(), node.persisted().mzxid) {
                    None => (Table::default(), Err(UnusableNode::Foreign)),
                    Some(Ok(document)) => (Table::new(document, wall_ms), Ok(())),
                    Some(Err(why)) => (Table::closed(), Err(UnusableNode::Unreadable(why))),
                }
            }
        };
        self.install(table);
        result
    }

    /// Replaces the table.
    pub fn install(&self, table: Table) {
        let mut current = self.0.table.write().unwrap_or_else(PoisonError::into_inner);
        if table.mode() != current.mode() {
            *self.lock_refusals() = Refusals::default();
        }
        self.0.last_opening.store(table.document().former.last_zxid().0, Relaxed);
        self.0.is_active.store(table.mode() != Mode::Disabled, Release);
        self.0.is_enabled.store(table.mode() == Mode::Enabled, Release);
        *current = Arc::new(table);
        self.0.generation.fetch_add(1, Relaxed);
    }

    /// The password of a session; `None` if it needs a key that is not here.
    pub(crate) fn session_password(&self, id: SessionId) -> Option<[u8; 16]> {
        if session::has_secret_password(id) {
            self.read().document().session_key.as_ref().map(|key| key.password(id))
        } else {
            Some(session::password(id))
        }
    }

    pub fn refusals(&self) -> Refusals {
        self.lock_refusals().clone()
    }

    pub(super) fn record(&self, refusal: Refusal) {
        let refusals = &mut *self.lock_refusals();
        if refusals.counts.len() < REFUSALS_MAX || refusals.counts.contains_key(&refusal) {
            *refusals.counts.entry(refusal).or_default() += 1;
        } else {
            refusals.unlisted += 1;
        }
    }

    fn lock_refusals(&self) -> MutexGuard<'_, Refusals> {
        self.0.refusals.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
