//! Reads the source of a copy or move through a client.

use client::{Client, Error, ErrorCode};
use proto::EphemeralType;

use super::node::{Node, Nodes};
use crate::subtree::path::{OWN_NODES, relative};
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
    /// Reads `from` for a copy at `to`, which is not the root. Every node is taken for a plain one.
    pub async fn read(
        client: &Client,
        from: &str,
        to: &str,
        mut on_node: impl FnMut(),
    ) -> Result<Self, Error> {
        let mut source = Source { nodes: Vec::new(), ephemerals: 0, first_ephemeral: None };
        let mut nodes = Nodes::default();
        let mut walk = Walk::contents(client, from).except(Some(OWN_NODES));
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
        Ok(true)
    }
}

fn parse_kind(text: &[u8]) -> Option<EphemeralType> {
    match str::from_utf8(text).ok()? {
        // A move notices by itself that a node has gone or was replaced.
        "persistent" | "ephemeral" | "missing" => Some(EphemeralType::Void),
        "container" => Some(EphemeralType::Container),
        other => Some(EphemeralType::Ttl(other.strip_prefix("ttl ")?.parse().ok()?)),
    }
}
