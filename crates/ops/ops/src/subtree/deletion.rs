//! Deletes many nodes, in transactions that a server accepts.

use client::{Client, Error, ErrorCode, Op};
use proto::guard;

use super::guards::{Seen, Unguarded, require_guards};
use super::pipeline::Pipeline;

/// Well below the default of `jute.maxbuffer`.
const TRANSACTION_BYTES: usize = 128 << 10;
/// What a part of a multi has besides its path.
pub const PART_BYTES: usize = 20;
const TRANSACTIONS_IN_FLIGHT: usize = 10;
/// How many nodes are compared with the plan at once, just before they are deleted.
const COMPARED_MAX: usize = 2048;

/// A node to delete, and what it must still be.
struct Target<'a> {
    path: &'a str,
    version: Option<i32>,
}

impl Target<'_> {
    fn operation(&self) -> Op<'_> {
        Op::Delete { path: self.path, version: self.version }
    }

    fn bytes(&self, chroot_len: usize) -> usize {
        PART_BYTES + chroot_len + self.path.len()
    }
}

/// A deletion of many nodes, and how far it has come.
pub struct Deletion {
    client: Client,
    /// The most nodes in one transaction; with 0 each has a plain request of its own.
    pub batch_nodes: usize,
    /// The most bytes in one transaction.
    pub batch_bytes: usize,
    /// The length of the chroot, which requests carry in front of every path.
    pub chroot_len: usize,
    /// The nodes that are gone, whoever has deleted them.
    pub deleted: usize,
    /// The nodes that stay, because another client has changed them or given them a child.
    pub spared: usize,
    /// Is told of each increase of `deleted`.
    pub on_deleted: Box<dyn FnMut(u64) + Send + Sync>,
}

impl Deletion {
    pub fn new(client: &Client) -> Self {
        Deletion {
            client: client.clone(),
            batch_nodes: usize::MAX,
            batch_bytes: TRANSACTION_BYTES,
            chroot_len: 0,
            deleted: 0,
            spared: 0,
            on_deleted: Box::new(|_| ()),
        }
    }

    /// Deletes the nodes in this order. It accepts that others delete some of them meanwhile. If one
    /// has got a child, the others are still deleted, and the result is NOTEMPTY.
    pub async fn delete(&mut self, paths: &[String]) -> Result<(), Error> {
        let targets = Vec::from_iter(paths.iter().map(|path| Target { path, version: None }));
        self.run(&targets).await?.map_or(Ok(()), Err)
    }

    /// Deletes those of the nodes, in this order, that are still as they were seen. They are
    /// compared first, so that few transactions fail, and because not every leader knows guards.
    /// With [`Unguarded::Accepted`] the leader checks only their versions.
    pub async fn delete_unchanged(
        &mut self,
        nodes: &[Seen],
        unguarded: Unguarded,
    ) -> Result<(), Error> {
        for some in nodes.chunks(COMPARED_MAX) {
            let stats = Vec::from_iter(some.iter().map(|node| self.client.exists(&node.path)));
            let is_guarded = unguarded == Unguarded::Refused;
            let mut targets = Vec::new();
            for (node, stat) in some.iter().zip(stats) {
                match stat.await? {
                    None => self.count(1),
                    Some(stat) if stat.mzxid != node.mzxid => self.spared += 1,
                    Some(_) => {
                        let version =
                            if is_guarded { guard::of_value(node.mzxid) } else { node.version };
                        targets.push(Target { path: &node.path, version: Some(version) });
                    }
                }
            }
            if self.run(&targets).await?.is_some() && is_guarded {
                require_guards(&self.client).await?;
            }
        }
        Ok(())
    }

    /// Returns why the first spared node was spared.
    async fn run(&mut self, targets: &[Target<'_>]) -> Result<Option<Error>, Error> {
        let mut conflict = None;
        if self.batch_nodes == 0 {
            self.delete_singly(&Vec::from_iter(targets), &mut conflict).await?;
            return Ok(conflict);
        }
        let largest = targets.iter().map(|target| target.bytes(self.chroot_len)).max();
        let fitting = self.batch_bytes / largest.unwrap_or(1);
        let mut batches = targets.chunks(fitting.clamp(1, self.batch_nodes));
        let mut pipeline = Pipeline::with_window(TRANSACTIONS_IN_FLIGHT);
        let mut failed = Vec::new();
        let mut first_error: Option<Error> = None;
        loop {
            while first_error.is_none()
                && !pipeline.is_full()
                && let Some(batch) = batches.next()
            {
                let operations = Vec::from_iter(batch.iter().map(Target::operation));
                pipeline.push(batch, 0, self.client.multi(&operations));
            }
            match pipeline.next().await {
                Some((batch, Ok(()))) => self.count(batch.len()),
                // The later ones may fail only because they hold the parents of the first.
                Some((batch, Err(error))) => {
                    failed.extend(batch);
                    first_error.get_or_insert(error);
                }
                None => match first_error.take() {
                    None => return Ok(conflict),
                    Some(error) if !is_race(&error) => return Err(error),
                    Some(_) => {
                        self.delete_singly(&std::mem::take(&mut failed), &mut conflict).await?
                    }
                },
            }
        }
    }

    async fn delete_singly(
        &mut self,
        targets: &[&Target<'_>],
        conflict: &mut Option<Error>,
    ) -> Result<(), Error> {
        let mut targets = targets.iter();
        // Without batches, as in Java's shell, nothing is deleted after the first failure.
        let mut pipeline =
            if self.batch_nodes == 0 { Pipeline::with_window(1) } else { Pipeline::default() };
        let mut outcome = Ok(());
        loop {
            while outcome.is_ok()
                && !pipeline.is_full()
                && let Some(target) = targets.next()
            {
                let bytes = target.bytes(self.chroot_len);
                if self.batch_nodes == 0 {
                    pipeline.push((), bytes, self.client.delete(target.path, target.version));
                } else {
                    // `undelete` would take a batch after plain deletes for another deletion.
                    pipeline.push((), bytes, self.client.multi(&[target.operation()]));
                }
            }
            let Some(((), result)) = pipeline.next().await else { return outcome };
            match result {
                Err(error) if !is_race(&error) => outcome = outcome.and(Err(error)),
                Err(error) if error.code() != ErrorCode::NoNode => {
                    self.spared += 1;
                    conflict.get_or_insert(error);
                }
                _ => self.count(1),
            }
        }
    }

    fn count(&mut self, nodes: usize) {
        self.deleted += nodes;
        (self.on_deleted)(nodes as u64);
    }
}

/// Whether another client's write has made a delete fail.
fn is_race(error: &Error) -> bool {
    matches!(error.code(), ErrorCode::NoNode | ErrorCode::NotEmpty | ErrorCode::BadVersion)
}
