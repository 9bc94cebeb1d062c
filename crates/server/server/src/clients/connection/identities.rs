//! Who the client of a connection has proved to be.

use std::net::IpAddr;
use std::sync::Arc;

use admin_types::token;
use peer::auth::{GrantCache, Rules};
use proto::Id;

use super::in_process::HttpCaller;

/// The identities of a connection. A change makes a new list, because requests and events that are
/// under way share the old one.
#[derive(Debug)]
pub(in crate::clients) struct Identities {
    ids: Arc<[Id]>,
    is_http_caller: bool,
    grant_cache: Option<Box<GrantCache>>,
}

impl Identities {
    /// The identities of a client that is known only by its address.
    pub(crate) fn of_address(address: IpAddr) -> Self {
        Identities {
            ids: Rules::initial_ids(address).into(),
            is_http_caller: false,
            grant_cache: None,
        }
    }

    /// The identities that the admin port has established for its caller.
    pub(crate) fn of_http_caller(caller: HttpCaller) -> Self {
        Identities { ids: caller.ids, is_http_caller: true, grant_cache: None }
    }

    /// Adds the identities that are new.
    pub(crate) fn add(&mut self, more: Vec<Id>) {
        let mut ids = self.ids.to_vec();
        for id in more {
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        self.ids = ids.into();
    }

    pub(crate) fn replace(&mut self, ids: Arc<[Id]>) {
        self.ids = ids;
    }

    /// The identities for a read, with the cache of their grants if roles are in use.
    #[inline]
    pub(crate) fn for_read(&mut self, rules: &Rules) -> (&Arc<[Id]>, Option<&GrantCache>) {
        if !rules.access.is_active() {
            return (&self.ids, None);
        }
        (&self.ids, Some(self.grant_cache.get_or_insert_default().for_ids(&self.ids)))
    }

    pub(crate) fn ids(&self) -> &Arc<[Id]> {
        &self.ids
    }

    pub(crate) fn has_scheme(&self, scheme: &str) -> bool {
        self.ids.iter().any(|id| id.scheme() == scheme)
    }

    /// Whether the client has the authentication that the server requires. The admin port has
    /// checked that for its own callers, and the token stands for any authentication.
    #[inline]
    pub(crate) fn are_sufficient(&self, rules: &Rules) -> bool {
        rules.satisfies_enforcement(&self.ids)
            || self.is_http_caller
            || self.has_scheme(token::SCHEME)
    }

    /// Whether the connection stands for a caller of the admin port.
    pub(crate) fn is_http_caller(&self) -> bool {
        self.is_http_caller
    }
}
