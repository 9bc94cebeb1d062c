//! Limits by path, identity and address, as the znode `/zookeeper/limits` states them.
//!
//! The core keeps [`TenantLimits`] in step with the tree. An I/O thread has a copy of the current
//! [`Table`], and asks a connection's [`ConnLimits`] about each request. Without limits there is no
//! table and no state in connections.

mod admission;
mod charge;
mod counts;
mod limiter;
mod rate;
mod stored;
mod table;

pub(crate) use admission::{ConnLimits, Excess, Requester, Verdict};
pub(crate) use stored::TenantLimits;
pub(crate) use table::Table;
