//! From a write of the dialect to ZooKeeper's transactions, with ClickHouse Keeper's errors.

use std::borrow::Cow;

use proto::clickhouse::{Operation, REMOVED_NODES_MAX};
use proto::jute::Limits;
use proto::path::{is_special, is_valid, parent};
use proto::{CreateMode, CreateRequest, ErrorCode, OpCode, Stat, Txn, TxnDigest, TxnHeader, perms};

use crate::auth;
use crate::write::outstanding::NodeState;
use crate::write::prep::Prep;

/// What a delete takes in a multi besides its path: its type and two lengths.
const DELETE_BYTES: usize = 12;

/// What the recursive removals of one request may still delete. The nodes bound the work, and the
/// bytes keep the transaction within `jute.maxbuffer`, which every follower accepts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RemovalBudget {
    nodes: usize,
    bytes: usize,
}

impl RemovalBudget {
    pub(crate) fn new(limits: Limits) -> Self {
        let overhead = TxnHeader::LEN + size_of::<i32>() + TxnDigest::LEN;
        let bytes = limits.max_buffer_bytes.saturating_sub(overhead);
        RemovalBudget { nodes: REMOVED_NODES_MAX as usize, bytes }
    }

    fn take(&mut self, path: &str) -> Option<()> {
        self.nodes = self.nodes.checked_sub(1)?;
        self.bytes = self.bytes.checked_sub(DELETE_BYTES + path.len())?;
        Some(())
    }
}

/// Stands for an operation that succeeds without a change. It holds in any tree.
pub(crate) fn no_change() -> Txn {
    Txn::Check { path: "/".into(), version: -1 }
}

impl Prep<'_> {
    /// The transaction of an operation that is not part of a multi.
    pub(crate) fn clickhouse_alone(&mut self, operation: &Operation<'_>) -> Result<Txn, ErrorCode> {
        let mut parts = Vec::new();
        self.clickhouse_part(operation, &mut parts)?;
        let is_only_change = |txn: &mut Txn| !matches!(txn, Txn::Check { .. });
        let single = if parts.len() == 1 { parts.pop_if(is_only_change) } else { None };
        Ok(single.unwrap_or(Txn::Multi(parts)))
    }

    /// Appends one transaction, or for a recursive removal one for each node, its top last.
    pub(crate) fn clickhouse_part(
        &mut self,
        operation: &Operation<'_>,
        parts: &mut Vec<Txn>,
    ) -> Result<(), ErrorCode> {
        self.check_session(false)?;
        let change = match operation {
            Operation::CreateIfNotExists(create) => self.create_if_missing(create)?,
            Operation::TryRemove { path, version } => self.try_remove(path, *version)?,
            Operation::RemoveRecursive { path, limit } => {
                return self.remove_recursive(path, *limit, parts);
            }
            Operation::CheckNotExists { path, version } => {
                if let Some(node) = self.readable_state(path)? {
                    super::check_other_version(node.stat.version, *version)?;
                }
                None
            }
            Operation::CheckStat { path, version, stat } => {
                let node = self.readable_state(path)?.ok_or(ErrorCode::NoNode)?;
                super::check_stat(&self.client_stat(&node), *version, stat)?;
                None
            }
            Operation::List(_) | Operation::Read { .. } => return Err(ErrorCode::MarshallingError),
        };
        parts.push(change.unwrap_or_else(no_change));
        Ok(())
    }

    fn create_if_missing(&mut self, create: &CreateRequest<'_>) -> Result<Option<Txn>, ErrorCode> {
        let op = match CreateMode::from_flags(create.flags) {
            Some(CreateMode::Container) => OpCode::CreateContainer,
            Some(mode) if !mode.is_ttl() => OpCode::Create,
            // The record has no TTL.
            _ => return Err(ErrorCode::BadArguments),
        };
        match self.create(&CreateRequest { op, ..create.clone() }) {
            Err(ErrorCode::NodeExists) => Ok(None),
            result => result.map(Some),
        }
    }

    fn try_remove(&mut self, path: &str, version: i32) -> Result<Option<Txn>, ErrorCode> {
        match self.delete(&Some(Cow::Borrowed(path)), version) {
            Err(ErrorCode::NoNode | ErrorCode::BadVersion | ErrorCode::NotEmpty) => Ok(None),
            result => result.map(Some),
        }
    }

    /// As in Keeper, DELETE is needed on the parent and on every node of the subtree.
    fn remove_recursive(
        &mut self,
        top: &str,
        limit: u32,
        parts: &mut Vec<Txn>,
    ) -> Result<(), ErrorCode> {
        let above = parent(top).filter(|_| is_valid(top) && !is_special(top));
        let above = above.ok_or(ErrorCode::BadArguments)?;
        self.check_not_virtual(top)?;
        if let Ok(above) = self.state(above) {
            self.rules.check_child(top, &above.acl, perms::DELETE, self.ids)?;
        }
        if !self.outstanding.exists(self.tree, top) {
            parts.push(no_change());
            return Ok(());
        }
        let budget = &mut self.removal_budget;
        let mut count = 0;
        let paths = self.outstanding.subtree(self.tree, top, |path| {
            count += 1;
            count <= limit && budget.take(path).is_some()
        });
        let removed = REMOVED_NODES_MAX as usize - budget.nodes;
        // On this error ClickHouse removes the nodes in batches.
        let paths = paths.filter(|_| auth::admits_multi(removed, self.ids));
        for path in paths.ok_or(ErrorCode::NotEmpty)?.iter().rev() {
            self.rules.check(path, &self.state(path)?.acl, perms::DELETE, self.ids)?;
            parts.push(self.delete(&Some(Cow::Borrowed(path)), -1)?);
        }
        Ok(())
    }

    fn readable_state(&self, path: &str) -> Result<Option<NodeState>, ErrorCode> {
        if !is_valid(path) {
            return Err(ErrorCode::BadArguments);
        }
        self.check_not_virtual(path)?;
        let Ok(node) = self.state(path) else { return Ok(None) };
        self.rules.check(path, &node.acl, perms::READ, self.ids)?;
        Ok(Some(node))
    }

    pub(crate) fn client_stat(&self, node: &NodeState) -> Stat {
        let is_ephemeral = self.is_session_ephemeral(node) == Ok(true);
        node.stat.for_clients(is_ephemeral, node.data_len, node.child_count as usize)
    }
}
