//! Reads the source of a copy or move through a client.

use std::collections::BTreeSet;

use client::{Client, Error, ErrorCode};
use proto::EphemeralType;

use super::node::{Node, Nodes};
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
            let ask = |node: &Node| {
                let path = format!("{}{chroot}{}", proto::path::KIND_PREFIX, node.source);
                client.get(path.trim_end_matches('/'))
            };
            let replies = Vec::from_iter(some.iter().map(ask));
            for (node, reply) in some.iter_mut().zip(replies) {
                let kind = match reply.await {
                    // Anybody may have created a real node of this name.
                    Ok((_, stat)) if stat.czxid.0 != 0 => None,
                    Ok((data, _)) if data.bytes() == Some(b"missing") => {
                        gone.insert(node.source.clone());
                        continue;
                    }
                    Ok((data, _)) => parse_kind(data.bytes().unwrap_or_default()),
                    Err(error) if matches!(error.code(), ErrorCode::NoNode | ErrorCode::NoAuth) => {
                        None
                    }
                    Err(error) => return Err(error),
                };
                let Some(kind) = kind else { return Ok(false) };
                node.kind = kind;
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

fn parse_kind(text: &[u8]) -> Option<EphemeralType> {
    match str::from_utf8(text).ok()? {
        // A move notices by itself that a node was replaced.
        "persistent" | "ephemeral" => Some(EphemeralType::Void),
        "container" => Some(EphemeralType::Container),
        other => Some(EphemeralType::Ttl(other.strip_prefix("ttl ")?.parse().ok()?)),
    }
}
