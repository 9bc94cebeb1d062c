//! Reads the source of a copy or move through a client.

use std::collections::BTreeSet;

use client::{Client, Error, ErrorCode};
use futures_util::future::join_all;
use proto::EphemeralType;

use super::node::{Node, Nodes};
use crate::subtree::kind::{ToldKind, read_kind};
use crate::subtree::path::{is_within, relative};
use crate::subtree::walk::{Content, Walk};

const KINDS_IN_FLIGHT: usize = 2048;

/// A subtree in memory.
pub struct Source {
    /// Parents first, without ephemerals.
    pub nodes: Vec<Node>,
    pub ephemerals: usize,
    pub first_ephemeral: Option<String>,
}

impl Source {
    /// Reads `from`, without `except`, for a copy at `to`, which is not the root.
    /// Every node is taken for a plain one.
    pub async fn read(
        client: &Client,
        from: &str,
        to: &str,
        except: Option<&str>,
        mut on_node: impl FnMut(),
    ) -> Result<Self, Error> {
        let mut source = Source { nodes: Vec::new(), ephemerals: 0, first_ephemeral: None };
        let mut nodes = Nodes::default();
        let mut walk = Walk::contents(client, from).except(except);
        while let Some(node) = walk.next().await? {
            on_node();
            if node.stat.ephemeral_owner != 0 {
                source.ephemerals += 1;
                source.first_ephemeral.get_or_insert(node.path);
                continue;
            }
            let Content { data, acl } = node.content.expect("the walk reads contents");
            nodes.push(Node {
                target: format!("{to}{}", relative(&node.path, from).unwrap_or_default()),
                source: node.path,
                data: data.bytes().map(<[u8]>::to_vec),
                acl,
                stat: node.stat,
                kind: EphemeralType::Void,
                steps: 0,
            });
        }
        Ok(Source { nodes: nodes.list, ..source })
    }

    /// Finds the containers and TTL nodes, which no stat shows. Returns false if the server does not
    /// tell, as Apache ZooKeeper does not. `client` has no chroot; `chroot` is that of the paths.
    pub async fn read_kinds(&mut self, client: &Client, chroot: &str) -> Result<bool, Error> {
        // Another session may have read the nodes, on a server that is further ahead.
        client.sync("/").await?;
        let mut gone = BTreeSet::new();
        for some in self.nodes.chunks_mut(KINDS_IN_FLIGHT) {
            let paths = Vec::from_iter(some.iter().map(|node| format!("{chroot}{}", node.source)));
            let kinds = join_all(paths.iter().map(|path| read_kind(client, path))).await;
            for (node, kind) in some.iter_mut().zip(kinds) {
                match kind? {
                    // A move notices by itself that a node was replaced.
                    ToldKind::Known(EphemeralType::Session) => {}
                    ToldKind::Known(kind) => node.kind = kind,
                    ToldKind::Missing => drop(gone.insert(node.source.clone())),
                    ToldKind::Unknown => return Ok(false),
                }
            }
        }
        self.leave_out(&gone)?;
        Ok(true)
    }

    /// Drops these nodes and their descendants, as a later walk would.
    fn leave_out(&mut self, gone: &BTreeSet<String>) -> Result<(), Error> {
        if let Some(top) = self.nodes.first().filter(|top| gone.contains(&top.source)) {
            return Err(Error::new(ErrorCode::NoNode).at(&top.source));
        }
        let mut nodes = Nodes::default();
        let mut dropped: Option<&String> = None;
        for node in std::mem::take(&mut self.nodes) {
            dropped = dropped.filter(|top| is_within(&node.source, top)).or(gone.get(&node.source));
            if dropped.is_none() {
                nodes.push(node);
            }
        }
        self.nodes = nodes.list;
        Ok(())
    }
}
