//! Remembers the grant under which a connection reads, so that its next read needs no lookup.

use std::cell::RefCell;
use std::sync::Arc;

use proto::Id;
use proto::path::is_within;
use rbac::ReadAccess;

use super::AccessControl;

/// The cache of one connection.
#[derive(Debug, Default)]
pub struct GrantCache {
    ids: Arc<[Id]>,
    last: RefCell<Option<Grant>>,
}

/// A path at which one generation of the table grants READ to the connection.
#[derive(Debug, Default)]
struct Grant {
    generation: u64,
    top: String,
}

impl GrantCache {
    /// Empties the cache if the connection's identities have changed.
    #[inline]
    pub fn for_ids(&mut self, ids: &Arc<[Id]>) -> &Self {
        if !Arc::ptr_eq(&self.ids, ids) {
            *self = GrantCache { ids: ids.clone(), last: RefCell::default() };
        }
        self
    }

    /// Whether a node with the open ACL may be read. If not, [`super::Rules::check`] decides.
    #[inline]
    pub fn allows_read(&self, access: &AccessControl, path: &str) -> bool {
        let is_known =
            |grant: &Grant| grant.generation == access.generation() && is_within(path, &grant.top);
        let is_known = self.last.borrow().as_ref().is_some_and(is_known);
        (is_known || self.look_up(access, path)) && !rbac::is_node(path.as_bytes())
    }

    fn look_up(&self, access: &AccessControl, path: &str) -> bool {
        // The generation cannot change while the table is held.
        let table = access.read();
        let found = table.read_access(path, &self.ids);
        if let ReadAccess::GrantedAt(granted) = found {
            let mut last = self.last.borrow_mut();
            let grant = last.get_or_insert_default();
            grant.generation = access.generation();
            granted.clone_into(&mut grant.top);
        }
        found != ReadAccess::NoGrant
    }
}
