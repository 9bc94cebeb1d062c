//! The rates and counts of one tenant.

use std::sync::Arc;

use admin_types::Tenant;
use admin_types::limits::{Limits, Resource};

use super::counts::Counts;
use super::rate::Rate;

/// The limits of one tenant, and what it has used of them on this server.
#[derive(Debug)]
pub(super) struct Limiter {
    pub(super) tenant: Tenant,
    pub(super) limits: Limits,
    pub(super) reads: Option<Arc<Rate>>,
    pub(super) writes: Option<Arc<Rate>>,
    pub(super) bytes: Option<Arc<Rate>>,
    pub(super) counts: Arc<Counts>,
}

impl Limiter {
    /// The rates start afresh; `counts` may be those of the tenant's earlier limiter.
    pub(super) fn new(tenant: Tenant, limits: Limits, counts: Arc<Counts>) -> Self {
        let rate = |resource| limits[resource].map(|per_second| Arc::new(Rate::new(per_second)));
        counts.forget_bounds();
        Limiter {
            tenant,
            limits,
            reads: rate(Resource::Reads),
            writes: rate(Resource::Writes),
            bytes: rate(Resource::Bytes),
            counts,
        }
    }

    /// The tenant's path; `None` if the tenant is an identity or an address.
    pub(super) fn subtree(&self) -> Option<&str> {
        match &self.tenant {
            Tenant::Path(path) => Some(path),
            Tenant::Identity(_) | Tenant::Address(_) => None,
        }
    }

    /// Whether the tenant's connections must be known.
    pub(super) fn has_members(&self) -> bool {
        self.subtree().is_none() || self.limits[Resource::Connections].is_some()
    }
}
