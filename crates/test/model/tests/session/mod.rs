//! One session, two connections with equal xids, and two leaders, on the real `Peer`.

mod client;
mod cluster;

use std::collections::BTreeSet;

use tree::DataTree;
use zab::leader;
use zab::member::Input;
use zab::wire::FromLearner;

use crate::network::{Id, Message};
use crate::search::{Summary, System, is_full_scope, require};
use client::PREFIXES;
use cluster::{Cluster, SERVERS};

const FIRST_LEADER: Id = 3;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Action {
    /// The request of this connection reaches its server.
    Request(usize),
    /// The second connection is opened. The server of the first does not see that one end.
    Reconnect,
    /// All that waits on a link arrives.
    Deliver {
        from: Id,
        to: Id,
    },
    CrashLeader,
    Elect,
}

#[derive(Debug, Clone, Copy)]
struct Scope {
    /// The servers of the two connections.
    old: Id,
    new: Id,
    /// Otherwise an ACK arrives as soon as nothing is before it on its link.
    delays_acks: bool,
}

/// A peer cannot be cloned, so each state is built again from its trace.
#[derive(Clone)]
struct World {
    scope: Scope,
    trace: Vec<Action>,
    possible: Vec<Action>,
    description: String,
}

impl World {
    fn new(scope: Scope) -> World {
        let mut world =
            World { scope, trace: Vec::new(), possible: Vec::new(), description: String::new() };
        world.play().unwrap();
        world
    }

    fn play(&mut self) -> Result<(), &'static str> {
        let mut cluster = Cluster::with_session_at(self.scope.old);
        for action in &self.trace {
            match *action {
                Action::Request(connection) => {
                    let input = cluster.client.create(connection);
                    cluster.feed(cluster.client.connections[connection].server, input);
                }
                Action::Reconnect => cluster.connect(self.scope.new),
                Action::Deliver { from, to } => {
                    while cluster.deliver(|it| it.from == from && it.to == to) {}
                }
                Action::CrashLeader => {
                    cluster.crash(FIRST_LEADER);
                    while cluster.deliver(|it| it.from == FIRST_LEADER) {}
                }
                Action::Elect => cluster.elect(2),
            }
            if !self.scope.delays_acks {
                deliver_acks(&mut cluster);
            }
        }
        self.possible = self.possible_in(&cluster);
        self.description = cluster.describe();
        check_always(&cluster)?;
        if cluster.network.queue.is_empty() && !self.is_electing() {
            check_at_rest(&cluster)?;
        }
        Ok(())
    }

    fn is_electing(&self) -> bool {
        self.trace.contains(&Action::CrashLeader) && !self.trace.contains(&Action::Elect)
    }

    fn possible_in(&self, cluster: &Cluster) -> Vec<Action> {
        let mut actions = Vec::new();
        for (number, connection) in cluster.client.connections.iter().enumerate() {
            if connection.is_accepted && !connection.is_closed && !connection.has_sent {
                actions.push(Action::Request(number));
            }
        }
        let accepts = cluster.servers.get(&self.scope.new).is_some_and(|it| it.accepts_clients);
        if accepts && !self.trace.contains(&Action::Reconnect) {
            actions.push(Action::Reconnect);
        }
        if !self.trace.contains(&Action::CrashLeader) {
            actions.push(Action::CrashLeader);
        }
        if self.is_electing() {
            actions.push(Action::Elect);
        } else {
            let links: BTreeSet<_> =
                cluster.network.queue.iter().map(|it| (it.from, it.to)).collect();
            actions.extend(links.into_iter().map(|(from, to)| Action::Deliver { from, to }));
        }
        actions
    }
}

impl System for World {
    type Action = Action;

    fn actions(&self) -> Vec<Action> {
        self.possible.clone()
    }

    fn apply(&mut self, action: Action) -> Result<(), &'static str> {
        self.trace.push(action);
        self.play()
    }

    fn describe(&self) -> String {
        self.description.clone()
    }
}

fn deliver_acks(cluster: &mut Cluster) {
    let is_ack = |message: &Message| match &message.input {
        Input::Leader(leader::Input::Packets(_, packets)) => {
            matches!(packets[..], [FromLearner::Ack { .. }])
        }
        _ => false,
    };
    for from in SERVERS {
        while cluster.network.queue.iter().find(|it| it.from == from).is_some_and(is_ack) {
            cluster.deliver(|it| it.from == from);
        }
    }
}

/// The connections whose nodes the tree has, in the order of their creation.
fn writers(tree: &DataTree) -> Vec<usize> {
    let writer_of = |number: u8| {
        PREFIXES.iter().position(|prefix| tree.find(&format!("{prefix}{number:010}")).is_some())
    };
    (0..4).filter_map(writer_of).collect()
}

fn check_always(cluster: &Cluster) -> Result<(), &'static str> {
    for (connection, prefix) in cluster.client.connections.iter().zip(PREFIXES) {
        let is_own = connection.replies.iter().flatten().all(|path| path.starts_with(prefix));
        let is_expected = connection.replies.len() <= usize::from(connection.has_sent);
        require(is_own && is_expected, "a connection gets only the reply to its own request")?;
    }
    let new = cluster.client.connections.get(1);
    require(
        new.is_none_or(|it| it.replies.iter().all(Result::is_ok)),
        "the new connection's write is not refused",
    )?;
    for server in cluster.servers.values() {
        let is_ordered = writers(&server.tree).is_sorted_by(|a, b| a < b);
        require(is_ordered, "a write is applied once, and the old one not after the new one")?;
    }
    Ok(())
}

fn check_at_rest(cluster: &Cluster) -> Result<(), &'static str> {
    for (number, connection) in cluster.client.connections.iter().enumerate() {
        let waits =
            !connection.is_accepted || (connection.has_sent && connection.replies.is_empty());
        require(connection.is_closed || !waits, "an open connection is answered")?;
        let Some(reply) = connection.replies.first() else { continue };
        for server in cluster.servers.values() {
            let is_applied = writers(&server.tree).contains(&number);
            require(is_applied == reply.is_ok(), "a reply says what all trees have")?;
        }
    }
    Ok(())
}

#[test]
fn the_properties_hold_in_every_state() {
    let moves: &[(Id, Id)] = if is_full_scope() {
        &[(1, 1), (1, 2), (2, 1), (2, 2), (1, 3), (3, 1), (3, 3)]
    } else {
        &[(1, 2)]
    };
    let mut summary = Summary::default();
    for &(old, new) in moves {
        let scope = Scope { old, new, delays_acks: is_full_scope() };
        summary.explore(&format!("from server {old} to {new}"), World::new(scope));
    }
    summary.finish("session");
}
