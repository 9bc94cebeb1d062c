//! Deletes many nodes, in transactions that a server accepts.

use std::collections::VecDeque;

use client::{Client, Error, ErrorCode, Op};

use super::walk::Walk;

/// Well below the default of `jute.maxbuffer`.
const TRANSACTION_BYTES: usize = 128 << 10;
/// What a part of a multi has besides its path.
const PART_BYTES: usize = 20;
const IN_FLIGHT_MAX: usize = 10;

/// A recursive delete, and how far it has come.
pub struct Deletion {
    client: Client,
    /// The most nodes in one transaction; with 0 each has a request of its own.
    pub batch_nodes: usize,
    /// The most bytes in one transaction.
    pub batch_bytes: usize,
    /// The length of the chroot, which requests carry in front of every path.
    pub chroot_len: usize,
    /// The nodes that are gone, whoever has deleted them.
    pub deleted: usize,
}

impl Deletion {
    pub fn new(client: &Client) -> Self {
        let batch_nodes = usize::MAX;
        let batch_bytes = TRANSACTION_BYTES;
        Deletion { client: client.clone(), batch_nodes, batch_bytes, chroot_len: 0, deleted: 0 }
    }

    /// The paths of a subtree, children first, without the subtree at `except`.
    pub async fn list(&self, root: &str, except: Option<&str>) -> Result<Vec<String>, Error> {
        let mut walk = Walk::names(&self.client, self.client.reading(), root);
        let mut paths = Vec::new();
        while let Some(node) = walk.next().await? {
            if except == Some(&node.path) { walk.skip_children() } else { paths.push(node.path) }
        }
        paths.reverse();
        Ok(paths)
    }

    /// Deletes the nodes in this order. It accepts that others delete some of them meanwhile.
    pub async fn delete(&mut self, paths: &[String]) -> Result<(), Error> {
        if self.batch_nodes == 0 {
            return self.delete_singly(paths).await;
        }
        let longest = paths.iter().map(String::len).max().unwrap_or(0);
        let fitting = self.batch_bytes / (longest + self.chroot_len + PART_BYTES);
        let mut batches = paths.chunks(fitting.clamp(1, self.batch_nodes));
        let mut sent = VecDeque::new();
        let mut failed = Vec::new();
        loop {
            while failed.is_empty()
                && sent.len() < IN_FLIGHT_MAX
                && let Some(batch) = batches.next()
            {
                let ops: Vec<_> =
                    batch.iter().map(|path| Op::Delete { path, version: None }).collect();
                sent.push_back((batch, self.client.multi(&ops)));
            }
            match sent.pop_front() {
                Some((batch, reply)) => match reply.await {
                    Ok(_) => self.deleted += batch.len(),
                    Err(error) => failed.push((batch, error)),
                },
                None => match failed.first() {
                    None => return Ok(()),
                    Some((_, error)) if error.code() != ErrorCode::NoNode => {
                        return Err(error.clone());
                    }
                    // The later ones have failed because they hold the parents of the first.
                    Some(_) => {
                        for (batch, _) in std::mem::take(&mut failed) {
                            self.delete_singly(batch).await?;
                        }
                    }
                },
            }
        }
    }

    async fn delete_singly(&mut self, paths: &[String]) -> Result<(), Error> {
        for path in paths {
            match self.client.delete(path, None).await {
                Err(error) if error.code() != ErrorCode::NoNode => return Err(error),
                _ => self.deleted += 1,
            }
        }
        Ok(())
    }
}
