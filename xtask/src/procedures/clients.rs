//! One client on each server, which stays connected from step to step.

use std::collections::btree_map::{BTreeMap, Entry};
use std::net::SocketAddr;
use std::time::Duration;

use proto::OpCode;
use testkit::client::{Client, Error, Hello, request};
use testkit::ensemble::MyId;

use super::observation::{Connection, Writes};

/// So long that no idle client is closed, and no expiry adds a transaction at a random moment.
pub const SESSION_TIMEOUT_MS: i32 = 600_000;
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// Begins the name of each node that a client creates.
const PREFIX: &str = "write-";

#[derive(Debug, Default)]
pub struct Clients {
    connected: BTreeMap<MyId, Client>,
    /// Of the clients that were connected when the step began.
    connections: BTreeMap<MyId, Connection>,
    pub acknowledged: Writes,
}

impl Clients {
    pub fn begin_step(&mut self) {
        self.connections = self.connected.keys().map(|id| (*id, Connection::Kept)).collect();
    }

    pub fn connection(&self, id: MyId) -> Option<Connection> {
        self.connections.get(&id).copied()
    }

    /// Gives up the client of a server that does not serve.
    pub fn forget(&mut self, id: MyId) {
        self.connected.remove(&id);
        self.connections.remove(&id);
    }

    /// Each client creates a node, which has the same name in every run.
    pub fn write(&mut self, step: usize) {
        for id in Vec::from_iter(self.connected.keys().copied()) {
            let name = format!("{PREFIX}{step}-{id}");
            if self.call(id, |client| client.create(&format!("/{name}"), b"x", 0)).is_some() {
                self.acknowledged.insert(name);
            }
        }
    }

    /// Whether the server's ensemble has accepted this list.
    pub fn reconfig(&mut self, id: MyId, members: &str) -> bool {
        let body = request::reconfig(None, None, Some(members), -1);
        let reply = self.call(id, |client| client.ask(OpCode::Reconfig, &body));
        reply.is_some_and(|reply| reply.header.err == 0)
    }

    /// What the server has after a `sync`. A server without a client gets a new one.
    pub fn read(&mut self, id: MyId, server: SocketAddr) -> Option<Writes> {
        if let Entry::Vacant(place) = self.connected.entry(id) {
            let hello = Hello::with_timeout_ms(SESSION_TIMEOUT_MS);
            let client = Client::connect_within(server, &hello, REPLY_TIMEOUT).ok()?;
            place.insert(client);
        }
        let names = self.call(id, |client| {
            client.call(OpCode::Sync, &request::path(Some("/")))?;
            client.get_children("/", false)
        })?;
        Some(names.into_iter().filter(|name| name.starts_with(PREFIX)).collect())
    }

    /// Any failure ends the connection, as a real client does when it gets no answer.
    fn call<T>(&mut self, id: MyId, call: impl Fn(&mut Client) -> Result<T, Error>) -> Option<T> {
        let answer = call(self.connected.get_mut(&id)?).ok();
        if answer.is_none() {
            self.connected.remove(&id);
            self.connections.entry(id).and_modify(|it| *it = Connection::Closed);
        }
        answer
    }
}
