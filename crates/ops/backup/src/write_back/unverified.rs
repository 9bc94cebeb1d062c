//! Finds the sequence counters that an earlier run may have left behind, in nodes that this run cannot read.
//!
//! Such a node is known to be whole if it is the original, or if a run has finished since it was created.
//! The `pzxid` of the nearest readable ancestor shows when it can last have been created.

use std::collections::BTreeSet;

use client::{Client, Error, ErrorCode};
use futures_util::future::join_all;
use ops::escape_controls;
use proto::{Zxid, path};

use super::Node;
use super::plan::{Action, Plan, WINDOW};

/// Stands for the `pzxid` of a node that cannot be read. Any finished run is later.
const UNKNOWN: Zxid = Zxid(1);

impl Plan<'_> {
    /// Finds the first node whose counter may be unfinished.
    pub(super) async fn find_unverified(&mut self, client: &Client) -> Result<(), Error> {
        let nodes = &self.subtree.nodes;
        // When each node can last have been created; zero for an original.
        let mut created = vec![Zxid::ZERO; nodes.len()];
        if self.actions[0] == Action::Unreadable {
            let now = pzxid(client, "/").await?;
            created[0] = if now == self.subtree.root_pzxid { Zxid::ZERO } else { now };
        }
        for (index, node) in nodes.iter().enumerate() {
            let is_unreadable = self.actions[index] == Action::Unreadable;
            if is_unreadable && has_counter(node) && created[index] > self.args.finished_upto {
                self.unverified = Some(&node.path);
                break;
            }
            let changed = self.children_changed.get(&index).copied().unwrap_or_default();
            for child in &node.children {
                created[*child] = if is_unreadable { created[index] } else { changed };
            }
        }
        Ok(())
    }

    pub(super) fn unverified_counter(&self) -> Option<String> {
        Some(format!(
            "these credentials cannot read {}, and so cannot tell whether an earlier run has restored \
             its sequence counter; log in as its owner or as the super user",
            escape_controls(self.unverified?)
        ))
    }

    /// What a later run gets as [`super::WriteOptions::finished_upto`], once this plan was carried out
    /// without a warning.
    ///
    /// # Errors
    /// When the session fails.
    pub async fn finished_upto(&self, client: &Client) -> Result<Zxid, Error> {
        let nodes = self.subtree.nodes.iter();
        let closed = nodes.filter(|node| has_counter(node) && !node.acl.is_open());
        let ancestors = closed.flat_map(|node| {
            std::iter::successors(path::parent(&node.path), |child| path::parent(child))
        });
        let paths = BTreeSet::from_iter(ancestors.map(|it| if it.is_empty() { "/" } else { it }));
        let mut upto = self.args.finished_upto;
        for some in Vec::from_iter(paths).chunks(WINDOW) {
            for pzxid in join_all(some.iter().map(|path| pzxid(client, path))).await {
                upto = upto.max(pzxid?);
            }
        }
        Ok(upto)
    }
}

/// Whether creating its children leaves its counter behind.
fn has_counter(node: &Node) -> bool {
    node.counter as usize > node.children.len()
}

async fn pzxid(client: &Client, path: &str) -> Result<Zxid, Error> {
    match client.exists(path).await {
        Err(error) if error.code() == ErrorCode::NoAuth => Ok(UNKNOWN),
        stat => Ok(stat?.map_or(UNKNOWN, |stat| stat.pzxid)),
    }
}
