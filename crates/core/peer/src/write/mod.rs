//! The path of a write: its checks, its transaction, and its wait for the commit.

pub(crate) mod access_node;
pub(crate) mod container_manager;
pub(crate) mod eager_acl;
pub(crate) mod memory_budget;
pub(crate) mod outstanding;
pub(crate) mod pending;
pub(crate) mod pipeline;
pub(crate) mod prefetch;
pub(crate) mod prep;
pub(crate) mod quota;
pub(crate) mod submission;
