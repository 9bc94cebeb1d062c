//! Carries out a copy or move.
//!
//! Invariant: a source node is deleted only with or after the commit of the whole copy, by a
//! transaction that fails if the node was written, replaced or given a child since it was read.
//! With [`Checks::Guards`] a new ACL fails it too.

use std::collections::BTreeSet;

use client::{Client, Error, ErrorCode, Stat};

use super::Node;
use super::transaction::{CHECK_PREFIX, Checks, Part, deletion_bytes, move_bytes};
use crate::subtree::guards::require_guards;
use crate::subtree::path::{name, parent};
use crate::subtree::sequence::PLACEHOLDER;

/// Larger transactions would hold up other clients.
const BATCH_BYTES: usize = 128 << 10;
/// A new sibling of the source also fails a transaction, and is no reason to give up.
const ATTEMPTS_MAX: usize = 20;

pub struct Writer<'a> {
    client: &'a Client,
    /// Parents first, and never empty.
    nodes: &'a [Node],
    /// `None` for a copy.
    moving: Option<Checks>,
    /// The size of a move that fits into one transaction.
    atomic_bytes: Option<usize>,
    batch_bytes: usize,
    reads_in_flight: usize,
    pub created: usize,
    pub deleted: usize,
    /// Is told how many nodes each transaction has created or deleted.
    pub on_commit: Box<dyn FnMut(u64) + Send + Sync>,
}

impl<'a> Writer<'a> {
    /// With `moving`, it also deletes the source. No transaction is larger than
    /// `request_max_bytes`, unless one node is.
    pub fn new(
        client: &'a Client,
        nodes: &'a [Node],
        moving: Option<Checks>,
        request_max_bytes: usize,
        reads_in_flight: usize,
    ) -> Self {
        Writer {
            client,
            nodes,
            moving,
            atomic_bytes: moving.and_then(|checks| move_bytes(nodes, checks, request_max_bytes)),
            batch_bytes: BATCH_BYTES.min(request_max_bytes / 2),
            reads_in_flight,
            created: 0,
            deleted: 0,
            on_commit: Box::new(|_| ()),
        }
    }

    /// The size of the largest transaction.
    pub fn transaction_bytes(&self) -> usize {
        let creations = self.nodes.iter().map(|node| Part::Create(node).bytes());
        self.atomic_bytes.unwrap_or_else(|| creations.fold(self.batch_bytes, usize::max))
    }

    /// Fails if the leader says that the caller may not delete the source of a move.
    pub async fn check_permission(&self) -> Result<(), Error> {
        if self.moving != Some(Checks::Guards) {
            return Ok(());
        }
        // The permission is that on the parent, so the first child stands for its siblings.
        let first_children =
            self.nodes.windows(2).filter(|it| it[1].source_parent() == it[0].source);
        let nodes = self.nodes[..1].iter().chain(first_children.map(|pair| &pair[1]));
        let checks = Vec::from_iter(nodes.map(Part::CheckPermission));
        let largest = checks.iter().map(Part::bytes).fold(1, usize::max);
        for some in checks.chunks((self.batch_bytes / largest).max(1)) {
            let reply = self.client.multi(&Vec::from_iter(some.iter().flat_map(Part::ops)));
            let reply = reply.await;
            if reply.as_ref().is_err_and(|error| error.code() == ErrorCode::BadVersion) {
                require_guards(self.client).await?;
            }
            reply.map_err(|error| match error.code() {
                ErrorCode::NoNode => changed(error.path().unwrap_or_default()),
                ErrorCode::NoAuth => error.because("moving it needs DELETE on its parent"),
                _ => error,
            })?;
        }
        Ok(())
    }

    pub async fn write(&mut self) -> Result<(), Error> {
        let Some(checks) = self.moving else { return self.create_all().await };
        if self.atomic_bytes.is_some() {
            return self.delete(self.nodes, checks).await;
        }
        self.create_all().await?;
        self.delete_all(checks).await
    }

    /// What was done before a failure, and what is left to do. `is_unknown` says that the last
    /// transaction may have been committed.
    pub fn state(&self, is_unknown: bool) -> String {
        let Node { source, target, .. } = &self.nodes[0];
        let total = self.nodes.len();
        match (self.created, self.deleted) {
            _ if is_unknown => format!(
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
        }
    }

    /// One transaction at a time, so that nothing is written into a target that another client has created.
    async fn create_all(&mut self) -> Result<(), Error> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        for part in Part::creating(self.nodes) {
            if bytes + part.bytes() > self.batch_bytes && !batch.is_empty() {
                self.commit(&std::mem::take(&mut batch)).await?;
                bytes = 0;
            }
            bytes += part.bytes();
            batch.push(part);
        }
        self.commit(&batch).await
    }

    async fn delete_all(&mut self, checks: Checks) -> Result<(), Error> {
        let mut left = self.nodes;
        // A change during the copy should leave the source complete.
        for some in left.chunks(self.reads_in_flight) {
            self.unchanged(&Vec::from_iter(some)).await?;
        }
        while !left.is_empty() {
            let mut bytes = 0;
            let too_many = left.iter().rposition(|node| {
                bytes += deletion_bytes(node, checks);
                bytes > self.batch_bytes
            });
            let (rest, batch) = left.split_at(too_many.map_or(0, |at| at + 1).min(left.len() - 1));
            self.delete(batch, checks).await?;
            left = rest;
        }
        Ok(())
    }

    /// In one transaction, which in an atomic move also creates the copies.
    async fn delete(&mut self, nodes: &'a [Node], checks: Checks) -> Result<(), Error> {
        for _ in 0..ATTEMPTS_MAX {
            // A counter is read before the children whose replacement it is to show.
            let mut parts = match checks {
                Checks::Guards => Vec::new(),
                Checks::Counters => self.counter_checks(nodes).await?,
            };
            let deletes = self.deletes(nodes, checks).await?;
            if self.atomic_bytes.is_some() {
                parts.extend(Part::creating(nodes));
            }
            parts.extend(deletes);
            let Err(error) = self.commit(&parts).await else { return Ok(()) };
            match (error.code(), error.path()) {
                (ErrorCode::NoNode, path) if path != Some(&self.nodes[0].target) => {}
                (ErrorCode::BadVersion, _) if checks == Checks::Guards => {
                    return require_guards(self.client).await.and(Err(error));
                }
                (ErrorCode::NotEmpty, Some(path)) => return Err(changed(path)),
                (ErrorCode::NoAuth, Some(path)) if path.ends_with(CHECK_PREFIX) => {
                    let error = Error::new(ErrorCode::NoAuth).at(parent(path).unwrap_or("/"));
                    return Err(error.because("moving its children needs CREATE and DELETE"));
                }
                _ => return Err(error),
            }
        }
        Err(changed(nodes[0].source_parent()).because("other clients keep creating children"))
    }

    async fn counter_checks(&self, nodes: &[Node]) -> Result<Vec<Part<'a>>, Error> {
        let parents = Vec::from_iter(BTreeSet::from_iter(nodes.iter().map(Node::source_parent)));
        let mut checks = Vec::new();
        for some in parents.chunks(self.reads_in_flight) {
            let stats = Vec::from_iter(some.iter().map(|parent| self.client.exists(parent)));
            for (parent, stat) in some.iter().zip(stats) {
                let counter = stat.await?.map(|stat| stat.sequence_counter());
                checks.extend(counter.map(|counter| Part::check_counter(parent, counter)));
            }
        }
        Ok(checks)
    }

    /// Children first.
    async fn deletes(&self, nodes: &'a [Node], checks: Checks) -> Result<Vec<Part<'a>>, Error> {
        let mut deletes = Vec::new();
        for some in nodes.rchunks(self.reads_in_flight) {
            let existing = self.unchanged(&Vec::from_iter(some)).await?;
            deletes.extend(existing.into_iter().rev().map(|node| Part::Delete(node, checks)));
        }
        Ok(deletes)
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
        reply.await.map_err(explain_placeholder)?;
        let before = self.created + self.deleted;
        self.created += parts.iter().filter(|part| matches!(part, Part::Create(_))).count();
        self.deleted += parts.iter().filter(|part| matches!(part, Part::Delete(..))).count();
        (self.on_commit)((self.created + self.deleted - before) as u64);
        Ok(())
    }
}

fn explain_placeholder(error: Error) -> Error {
    match error.path().filter(|path| name(path) == PLACEHOLDER).and_then(parent) {
        Some(node) if error.code() == ErrorCode::NoAuth => Error::new(ErrorCode::NoAuth)
            .at(node)
            .because("keeping its sequence counter needs CREATE and DELETE"),
        _ => error,
    }
}

fn changed(path: &str) -> Error {
    Error::new(ErrorCode::BadVersion).at(path)
}
