//! Carries out a copy or move.
//!
//! Invariant: a source node is deleted only with or after the commit of the whole copy, by a
//! transaction that fails if the node was written, replaced or given a child since it was read.

use std::collections::BTreeMap;

use client::{Client, Error, ErrorCode, Stat};
use history::Reservation;
use ops::subtree::sequence::counter;

use super::plan::{Action, Node, Plan};
use super::transaction::{Part, deletion_bytes, move_bytes};
use crate::api::error;
use crate::api::memory::request_bytes;
use crate::api::request::Caller;

/// Larger transactions would hold up other clients.
const BATCH_BYTES: usize = 128 << 10;
/// A transaction is in its parts, its request, the send buffer and the request's future.
const TRANSACTION_COPIES: usize = 4;
const READS_IN_FLIGHT: usize = 256;
/// A new sibling of the source also fails a transaction, and is no reason to give up.
const ATTEMPTS_MAX: usize = 20;

pub(super) struct Writer<'a> {
    client: &'a Client,
    plan: &'a Plan,
    is_atomic_move: bool,
    batch_bytes: usize,
    created: usize,
    deleted: usize,
    _memory: Reservation,
}

impl<'a> Writer<'a> {
    pub fn new(caller: &'a Caller, plan: &'a Plan) -> error::Result<Self> {
        let nodes = &plan.nodes;
        let max = caller.access.request_max_bytes();
        let atomic_bytes = move_bytes(nodes, max).filter(|_| plan.action == Action::Move);
        let batch_bytes = BATCH_BYTES.min(max / 2);
        let largest =
            nodes.iter().map(|node| Part::Create(node).bytes()).fold(batch_bytes, usize::max);
        let longest = nodes.iter().map(|node| node.source.len()).fold(0, usize::max);
        let reads = READS_IN_FLIGHT.min(nodes.len()) * request_bytes(longest);
        let bytes = TRANSACTION_COPIES * atomic_bytes.unwrap_or(largest) + reads;
        Ok(Writer {
            client: &caller.client,
            plan,
            is_atomic_move: atomic_bytes.is_some(),
            batch_bytes,
            created: 0,
            deleted: 0,
            _memory: caller.memory.reserve(bytes)?,
        })
    }

    pub async fn write(&mut self) -> Result<(), Error> {
        if self.is_atomic_move {
            return self.delete(&self.plan.nodes).await;
        }
        self.create_all().await?;
        match self.plan.action {
            Action::Copy => Ok(()),
            Action::Move => self.delete_all().await,
        }
    }

    /// Adds what was done, and what is left to do.
    pub fn failure(&self, error: Error) -> error::Error {
        let Node { source, target, .. } = self.plan.top();
        let total = self.plan.nodes.len();
        let state = match (self.created, self.deleted) {
            _ if error::is_outcome_unknown(&error) => format!(
                "Each node is at {source}, at {target} or at both; compare them before you delete either"
            ),
            (0, _) => format!("Nothing was copied, and {source} is complete"),
            (created, 0) => format!(
                "{created} of {total} nodes were copied, and {source} is complete; delete {target} \
                 before you try again"
            ),
            (_, deleted) => format!(
                "All {total} nodes were copied to {target}, and {deleted} were deleted from \
                 {source}; what is left there may be newer, so compare it before you delete it"
            ),
        };
        let error = error::Error::part_way(&error, &state);
        error.with("created", self.created).with("deleted", self.deleted)
    }

    /// One transaction at a time, so that nothing is written into a target that another client has created.
    async fn create_all(&mut self) -> Result<(), Error> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        for node in &self.plan.nodes {
            for part in Part::creating(node) {
                if bytes + part.bytes() > self.batch_bytes && !batch.is_empty() {
                    self.commit(&std::mem::take(&mut batch)).await?;
                    bytes = 0;
                }
                bytes += part.bytes();
                batch.push(part);
            }
        }
        self.commit(&batch).await
    }

    async fn delete_all(&mut self) -> Result<(), Error> {
        let mut left = &self.plan.nodes[..];
        // A change during the copy should leave the source complete.
        for some in left.chunks(READS_IN_FLIGHT) {
            self.unchanged(&Vec::from_iter(some)).await?;
        }
        while !left.is_empty() {
            let mut bytes = 0;
            let too_many = left.iter().rposition(|node| {
                bytes += deletion_bytes(node);
                bytes > self.batch_bytes
            });
            let (rest, batch) = left.split_at(too_many.map_or(0, |at| at + 1).min(left.len() - 1));
            self.delete(batch).await?;
            left = rest;
        }
        Ok(())
    }

    /// In one transaction, which in an atomic move also creates the copies.
    async fn delete(&mut self, nodes: &'a [Node]) -> Result<(), Error> {
        for _ in 0..ATTEMPTS_MAX {
            let (mut parts, deletes) = self.checks_and_deletes(nodes).await?;
            if self.is_atomic_move {
                parts.extend(nodes.iter().flat_map(Part::creating));
            }
            parts.extend(deletes);
            let Err(error) = self.commit(&parts).await else { return Ok(()) };
            match (error.code(), error.path()) {
                (ErrorCode::NoNode, path) if path != Some(&self.plan.top().target) => {}
                (ErrorCode::NotEmpty, Some(path)) => return Err(changed(path)),
                _ => return Err(error),
            }
        }
        Err(changed(nodes[0].source_parent()).because("other clients keep creating children"))
    }

    /// Children first. A counter is read before the children whose replacement it is to show.
    async fn checks_and_deletes(
        &self,
        nodes: &'a [Node],
    ) -> Result<(Vec<Part<'a>>, Vec<Part<'a>>), Error> {
        let mut by_parent = BTreeMap::<_, Vec<_>>::new();
        for node in nodes {
            by_parent.entry(node.source_parent()).or_default().push(node);
        }
        let mut checks = Vec::new();
        let mut deletes = Vec::new();
        while let Some((parent, children)) = by_parent.pop_last() {
            let stat = self.client.exists(parent).await?;
            checks.extend(stat.map(|stat| Part::check_counter(parent, counter(&stat))));
            for some in children.chunks(READS_IN_FLIGHT) {
                let existing = self.unchanged(some).await?;
                deletes.extend(existing.into_iter().map(Part::Delete));
            }
        }
        Ok((checks, deletes))
    }

    /// Those that still exist; an error if one differs from its copy.
    async fn unchanged(&self, nodes: &[&'a Node]) -> Result<Vec<&'a Node>, Error> {
        let stats: Vec<_> = nodes.iter().map(|node| self.client.exists(&node.source)).collect();
        // Deleting children changes the rest of a stat, and the server removes empty containers.
        let has_begun = self.deleted > 0;
        let content = |stat: Stat| (stat.mzxid, stat.aversion);
        let mut existing = Vec::new();
        for (&node, stat) in nodes.iter().zip(stats) {
            match stat.await? {
                Some(now) if now == node.stat => existing.push(node),
                Some(now) if has_begun && content(now) == content(node.stat) => existing.push(node),
                None if has_begun => {}
                _ => return Err(changed(&node.source)),
            }
        }
        Ok(existing)
    }

    async fn commit(&mut self, parts: &[Part<'_>]) -> Result<(), Error> {
        let reply = self.client.multi(&Vec::from_iter(parts.iter().flat_map(Part::ops)));
        reply.await?;
        self.created += parts.iter().filter(|part| matches!(part, Part::Create(_))).count();
        self.deleted += parts.iter().filter(|part| matches!(part, Part::Delete(_))).count();
        Ok(())
    }
}

fn changed(path: &str) -> Error {
    Error::new(ErrorCode::BadVersion).at(path)
}
