//! Finds the limiters of a path, an address or an identity.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use admin_types::Tenant;
use admin_types::limits::{Limits, Resource};
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use peer::auth::identities;
use proto::Id;

use super::limiter::Limiter;

/// All limiters at one moment.
#[derive(Debug, Default)]
pub(crate) struct Table {
    pub(super) tenants: BTreeMap<Tenant, Arc<Limiter>>,
    /// The limiters of subtrees, by path. The root is the empty path.
    paths: HashMap<Box<[u8]>, Arc<Limiter>, RandomState>,
    longest_path: usize,
}

impl Table {
    /// A tenant whose limits are as in `earlier` keeps its limiter.
    pub(super) fn new(tenants: BTreeMap<Tenant, Limits>, earlier: &Table) -> Self {
        let mut table = Table::default();
        for (tenant, limits) in tenants {
            let limiter = match earlier.tenants.get(&tenant) {
                Some(same) if same.limits == limits => same.clone(),
                other => {
                    let counts = other.map(|earlier| earlier.counts.clone()).unwrap_or_default();
                    Arc::new(Limiter::new(tenant.clone(), limits, counts))
                }
            };
            if let Some(path) = limiter.subtree().map(|path| path.trim_end_matches('/')) {
                table.longest_path = table.longest_path.max(path.len());
                table.paths.insert(path.as_bytes().into(), limiter.clone());
            }
            table.tenants.insert(tenant, limiter);
        }
        table
    }

    pub(super) fn has_paths(&self) -> bool {
        !self.paths.is_empty()
    }

    /// The limiters of `path` and of its ancestors.
    pub(super) fn of_path(&self, path: &[u8]) -> impl Iterator<Item = &Arc<Limiter>> {
        let ends = 0..=path.len().min(self.longest_path);
        let ends = ends.filter(move |end| path.get(*end).is_none_or(|byte| *byte == b'/'));
        ends.filter_map(move |end| self.paths.get(&path[..end]))
    }

    /// The limiters of a connection's address and identities, each once.
    pub(super) fn of_client(&self, address: IpAddr, ids: &[Id]) -> Vec<Arc<Limiter>> {
        let by_address = self.tenants.values().filter(|limiter| {
            matches!(&limiter.tenant, Tenant::Address(network) if network.contains(&address))
        });
        let mut limiters: Vec<_> = by_address.cloned().collect();
        let names =
            identities(ids).flat_map(|(scheme, name)| [format!("{scheme}:{name}"), name.into()]);
        for limiter in names.filter_map(|name| self.tenants.get(&Tenant::Identity(name))) {
            if !limiters.iter().any(|known| Arc::ptr_eq(known, limiter)) {
                limiters.push(limiter.clone());
            }
        }
        limiters
    }

    /// The paths with a limit on `resource`.
    pub(super) fn subtrees_limiting(&self, resource: Resource) -> Vec<&str> {
        let limiting = self.tenants.values().filter(|limiter| limiter.limits[resource].is_some());
        limiting.filter_map(|limiter| limiter.subtree()).collect()
    }

    pub(super) fn contains(&self, limiter: &Arc<Limiter>) -> bool {
        self.tenants.get(&limiter.tenant).is_some_and(|current| Arc::ptr_eq(current, limiter))
    }
}
