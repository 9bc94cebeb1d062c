//! Reads the source of a copy or move, and refuses what is known to fail before anything is written.

use std::sync::Arc;

use axum::http::StatusCode;
use client::{ErrorCode, Stat, perms};
use history::{Reservation, acl_bytes};
use ops::subtree::copy::{Action, Checks, Node, Nodes};
use ops::subtree::path::{is_within, parent};
use ops::subtree::sequence::DEFAULT_LIMIT;
use ops::subtree::{Kind, Record, is_masked};
use proto::EphemeralType;

use crate::api::error::{Error, Result};
use crate::api::export::Export;
use crate::api::request::Caller;

const NODES_MAX: usize = 100_000;
const BYTES_MAX: usize = 128 << 20;

pub(super) struct Plan {
    /// `None` for a copy.
    pub moving: Option<Checks>,
    /// Parents first, without ephemerals, and never empty.
    pub nodes: Nodes,
    pub ephemerals: usize,
    pub warnings: Vec<String>,
    /// Whether nodes leave the protection of a grant. The first warning then says so.
    pub opens: bool,
    memory: Reservation,
}

impl Plan {
    pub async fn new(caller: &Arc<Caller>, from: &str, to: &str, action: Action) -> Result<Self> {
        check_paths(caller, from, to).await?;
        let memory = caller.memory.empty();
        let moving = Checks::offered(&caller.client, action).await?;
        let mut plan = Plan {
            moving,
            nodes: Nodes::default(),
            ephemerals: 0,
            warnings: Vec::new(),
            opens: false,
            memory,
        };
        plan.read(caller, from, to).await?;
        plan.limit_steps(caller)?;
        let moved_from = (action == Action::Move).then_some(from);
        let bytes = plan.nodes.list.iter().map(Node::data_len).sum();
        if let Some(top) =
            caller.access.exceeded_quota(moved_from, to, plan.nodes.list.len(), bytes)
        {
            let text = format!(
                "{from} does not fit into the quota of {top}. Nothing was changed; raise the quota, or choose another path"
            );
            return Err(Error::new(StatusCode::TOO_MANY_REQUESTS, text).with("path", top));
        }
        let quota = format!("/zookeeper/quota{from}");
        if action == Action::Move && matches!(caller.client.exists(&quota).await, Ok(Some(_))) {
            plan.warnings.push(format!("quotas at or below {from} do not move; set them for {to}"));
        }
        Ok(plan)
    }

    pub fn top(&self) -> &Node {
        &self.nodes.list[0]
    }

    async fn read(&mut self, caller: &Arc<Caller>, from: &str, to: &str) -> Result<()> {
        let mut export = Export::new(caller.clone(), from);
        let mut bytes = 0;
        while let Some((record, stat, _memory)) = export.next_node().await? {
            if record.kind == Kind::Ephemeral {
                self.leave_out(&record.path_below(from))?;
                continue;
            }
            caller.check_size(&record.path_below(to), record.data.as_deref(), &record.acl)?;
            let node = node_of(caller, record, stat, from, to)?;
            self.check_access(caller, &node)?;
            bytes += memory_bytes(&node);
            check_limits(from, self.nodes.list.len() + 1, bytes)?;
            self.memory.cover(bytes)?;
            self.nodes.push(node);
        }
        Ok(())
    }

    fn leave_out(&mut self, ephemeral: &str) -> Result<()> {
        let advice = match self.moving {
            _ if self.nodes.list.is_empty() => "create a node with its data instead",
            Some(_) => "stop its client first, or make a copy, which leaves it out",
            None => {
                self.ephemerals += 1;
                return Ok(());
            }
        };
        let text = format!("{ephemeral} is ephemeral and belongs to its session; {advice}");
        Err(Error::new(StatusCode::CONFLICT, text).with("path", ephemeral))
    }

    fn check_access(&mut self, caller: &Caller, node: &Node) -> Result<()> {
        let Node { source, target, .. } = node;
        let above = node.source_parent();
        let require = |path: &str, acl_of: &str, wanted, need: &str| {
            let is_allowed = caller.access.would_allow(path, acl_of, wanted);
            if is_allowed { Ok(()) } else { Err(Error::lacks_permission(path, need)) }
        };
        if is_masked(&node.acl) {
            require(source, source, perms::ADMIN, "reading the digests of its ACL needs ADMIN")?;
        }
        let acl_of = if self.nodes.list.is_empty() { target } else { above };
        require(target, acl_of, perms::CREATE, "creating it needs CREATE on its parent")?;
        if self.moving == Some(Checks::Counters) {
            for wanted in [perms::READ, perms::CREATE, perms::DELETE] {
                require(above, above, wanted, "moving its children needs READ, CREATE and DELETE")?;
            }
        }
        if self.moving.is_some() {
            require(source, above, perms::DELETE, "deleting it needs DELETE")?;
        }
        if !self.opens && caller.access.leaves_protection(source, target) {
            self.opens = true;
            self.warnings.push(format!(
                "the grants that protect {source} do not apply to {target}, so others may get \
                 access; check the roles for that path"
            ));
        }
        Ok(())
    }

    /// A copy leaves out the counters that it cannot restore. A move would lose them.
    fn limit_steps(&mut self, caller: &Caller) -> Result<()> {
        let mut left = DEFAULT_LIMIT as usize;
        let mut first = None;
        let mut count = 0;
        for node in self.nodes.list.iter_mut().filter(|node| node.steps > 0) {
            let may = |wanted| caller.access.would_allow(&node.target, &node.source, wanted);
            let reason = if !may(perms::CREATE) || !may(perms::DELETE) {
                "that needs CREATE and DELETE on it".to_owned()
            } else if node.steps > left {
                format!("all counters together are advanced by at most {DEFAULT_LIMIT}")
            } else {
                left -= node.steps;
                continue;
            };
            node.steps = 0;
            count += 1;
            first.get_or_insert((node.source.as_str(), reason));
        }
        let Some((path, reason)) = first else { return Ok(()) };
        let others = if count > 1 { format!(" and of {} more", count - 1) } else { String::new() };
        let text = format!(
            "the sequence counter of {path}{others} cannot be kept, so new sequential children \
             may repeat numbers: {reason}"
        );
        if self.moving.is_some() {
            let text = format!("{text}. To accept that, copy the subtree and then delete it");
            return Err(Error::new(StatusCode::CONFLICT, text).with("path", path));
        }
        self.warnings.push(text);
        Ok(())
    }
}

fn node_of(caller: &Caller, record: Record, stat: Stat, from: &str, to: &str) -> Result<Node> {
    let source = record.path_below(from);
    let target = record.path_below(to);
    let invalid = || client::Error::new(ErrorCode::InvalidAcl).at(&source);
    let acl = record.acl_list().ok_or_else(invalid)?;
    // A move notices later that a node has gone.
    let kind = caller.access.ephemeral_type(&source).unwrap_or(EphemeralType::Void);
    Ok(Node { source, target, data: record.data, acl, stat, kind, steps: 0 })
}

/// In a vector that may be half empty.
fn memory_bytes(node: &Node) -> usize {
    let paths = node.source.capacity() + node.target.capacity();
    2 * size_of::<Node>() + paths + node.data_len() + acl_bytes(&node.acl)
}

async fn check_paths(caller: &Caller, from: &str, to: &str) -> Result<()> {
    if let Some(own) = [from, to].into_iter().find(|path| is_within(path, "/zookeeper")) {
        let text = format!("{own} belongs to the server; choose a path outside /zookeeper");
        return Err(Error::bad_request(text).with("path", own));
    }
    if to != from && is_within(to, from) {
        let text = format!("{to} lies inside {from}; choose a new path outside it");
        return Err(Error::bad_request(text).with("path", to));
    }
    let client = &caller.client;
    client.sync(from).await?;
    check_limits(from, client.all_children_number(from).await?.unsigned_abs() as usize + 1, 0)?;
    if client.exists(to).await?.is_some() {
        let error = client::Error::new(ErrorCode::NodeExists).at(to);
        return Err(error.because("give the full new path, which must not exist").into());
    }
    if let Ok(Some(stat)) = client.exists(parent(to).unwrap_or("/")).await
        && crate::api::node::ephemeral_owner(&stat).is_some()
    {
        return Err(client::Error::new(ErrorCode::NoChildrenForEphemerals).at(to).into());
    }
    Ok(())
}

fn check_limits(top: &str, nodes: usize, bytes: usize) -> Result<()> {
    if nodes <= NODES_MAX && bytes <= BYTES_MAX {
        return Ok(());
    }
    let text = format!(
        "{top} has more than {NODES_MAX} nodes or {} MiB; use `oxkeeper cp` or `oxkeeper mv`",
        BYTES_MAX >> 20
    );
    Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, text).with("path", top))
}
