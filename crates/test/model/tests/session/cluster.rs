//! Three real peers with their trees. Disks finish at once, and time passes only in elections.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use membership::View;
use peer::auth::Rules;
use peer::{EnsembleSettings, Input, Now, Output, Peer, Restored, Settings, StorageCommand};
use proto::{ServerId, SessionId};
use tree::{DataTree, Options, Watches};
use zab::Limits;
use zab::disk::Durable;
use zab::leader::{Item, LearnerId};
use zab::member::{self, Recovered};
use zab::wire::ProposedTxn;

use super::client::Client;
use crate::network::{Id, Message, Network, server_list};

pub const SERVERS: [Id; 3] = [1, 2, 3];
const ELECTION_MAX_MS: i64 = 5000;

pub struct Server {
    peer: Peer,
    pub tree: DataTree,
    watches: Watches,
    log: Vec<ProposedTxn>,
    pub accepts_clients: bool,
    /// A peer is deterministic, so its inputs identify its state.
    inputs: DefaultHasher,
}

#[derive(Default)]
pub struct Cluster {
    pub servers: BTreeMap<Id, Server>,
    pub network: Network,
    pub client: Client,
    now_ms: i64,
}

impl Server {
    fn new(id: Id) -> Server {
        let settings = Settings { server: ServerId(id), ..Settings::default() };
        let options = Options { hash_seed: 1, digest: true, ephemeral: settings.ephemeral };
        let view = View::new(server_list(&SERVERS, &[], 0), None);
        let limits = Limits { keeps_clients: true, ..Limits::default() };
        let ensemble = EnsembleSettings {
            me: ServerId(id),
            member: member::Settings { limits, ..member::Settings::default() },
            quorums: view.quorums(),
            config: view.committed().text().clone(),
            view: None,
            former_members: Vec::new(),
            recovered: Recovered::default(),
            read_only_after_ms: None,
        };
        let rules = Arc::new(Rules::default());
        let now = Now { monotonic_ms: 0, wall_ms: 0 };
        Server {
            peer: Peer::in_ensemble(
                settings,
                ensemble,
                rules,
                Restored::default(),
                SessionId(id << 56),
                now,
            ),
            tree: DataTree::new(options),
            watches: Watches::new(),
            log: Vec::new(),
            accepts_clients: false,
            inputs: DefaultHasher::new(),
        }
    }
}

impl Cluster {
    /// Server 3 leads, and the client has a session at `server`.
    pub fn with_session_at(server: Id) -> Cluster {
        let mut cluster = Cluster::default();
        for id in SERVERS {
            cluster.servers.insert(id, Server::new(id));
            cluster.network.attach(id);
            cluster.feed(id, Input::Drained);
        }
        cluster.elect(1);
        cluster.connect(server);
        while cluster.deliver(|_| true) {}
        assert!(cluster.servers[&3].peer.member().unwrap().leader().is_some());
        cluster
    }

    pub fn connect(&mut self, server: Id) {
        let input = self.client.connect(server);
        self.feed(server, input);
    }

    /// What the server has sent and is not delivered yet is lost.
    pub fn crash(&mut self, id: Id) {
        self.servers.remove(&id);
        self.network.queue.retain(|message| message.from != id);
        self.network.crash(id);
        self.client.close_at(id);
    }

    /// Runs until all servers serve in this epoch.
    pub fn elect(&mut self, epoch: u32) {
        let serves = |it: &Server| {
            it.accepts_clients && it.peer.member().unwrap().current_epoch().0 == epoch
        };
        while !self.servers.values().all(serves) {
            self.network.connect(self.now_ms);
            if self.deliver(|_| true) {
                continue;
            }
            self.now_ms += 50;
            assert!(self.now_ms < ELECTION_MAX_MS, "a leader is elected");
            for id in self.servers.keys().copied().collect::<Vec<_>>() {
                self.feed(id, Input::Timeout);
            }
        }
    }

    /// Delivers the oldest such message, if there is one.
    pub fn deliver(&mut self, is_wanted: impl Fn(&Message) -> bool) -> bool {
        let Some(at) = self.network.queue.iter().position(is_wanted) else { return false };
        let Message { to, input, .. } = self.network.queue.remove(at).unwrap();
        self.feed(to, Input::Member(input));
        true
    }

    pub fn feed(&mut self, id: Id, input: Input) {
        let server = self.servers.get_mut(&id).unwrap();
        // Up to the first session all paths are the same.
        if self.client.has_session() {
            format!("{} {input:?}", self.now_ms).hash(&mut server.inputs);
        }
        server.peer.handle(Now { monotonic_ms: self.now_ms, wall_ms: 0 }, input, &server.tree);
        while server.peer.wants_apply() {
            server.peer.apply(&mut server.tree, &mut server.watches);
        }
        let outputs: Vec<_> = std::iter::from_fn(|| server.peer.poll_output()).collect();
        let answers: Vec<_> = outputs.into_iter().flat_map(|it| self.carry_out(id, it)).collect();
        for answer in answers {
            self.feed(id, answer);
        }
    }

    /// Returns the driver's answers.
    fn carry_out(&mut self, id: Id, output: Output) -> Vec<Input> {
        let server = self.servers.get_mut(&id).unwrap();
        match output {
            Output::Append(batch) => {
                for (zxid, record) in batch.records() {
                    server.log.push(ProposedTxn { zxid, record: record.to_vec().into() });
                }
                return vec![Input::LogDurable { upto: batch.last().unwrap() }];
            }
            Output::Disk(command) => {
                let durable = match command {
                    StorageCommand::AcceptedEpoch(epoch) => Durable::AcceptedEpoch(epoch),
                    StorageCommand::CurrentEpoch(epoch) => Durable::CurrentEpoch(epoch),
                    _ => panic!("the survivors' logs are only extended, but got {command:?}"),
                };
                return vec![Input::Member(member::Input::Durable(durable))];
            }
            Output::Drain => {
                self.network.end_role(id);
                return vec![Input::Drained];
            }
            Output::ToIo { batch, .. } => return self.client.receive(batch),
            Output::Notify { to, notification } => self.network.notify(id, to.0, notification),
            Output::Lead => self.network.listen(id),
            Output::Follow { leader, backoff_ms } => {
                self.network.follow(id, leader.0, self.now_ms + backoff_ms)
            }
            Output::ToLearner(link, item) => self.send(id, link, item),
            Output::CloseLearner(link, _) => self.network.close(link),
            Output::ToLeader(packet) => self.network.send_to_leader(id, packet),
            Output::Serve(_) => server.accepts_clients = true,
            Output::RefuseNewClients => server.accepts_clients = false,
            Output::CloseClients => {
                server.accepts_clients = false;
                self.client.close_at(id);
            }
            _ => {}
        }
        Vec::new()
    }

    fn send(&mut self, id: Id, link: LearnerId, item: Item) {
        match item {
            Item::Packet(packet) => self.network.send_packet(link, packet),
            Item::Entries { after, ends, recent } => {
                let is_wanted =
                    |it: &&ProposedTxn| after < it.zxid && Some(&it.zxid) <= ends.last();
                let logged = self.servers[&id].log.iter().filter(is_wanted).cloned();
                self.network.send_entries(link, logged.chain(recent));
            }
            _ => panic!("the survivors' logs are only extended, but got {item:?}"),
        }
    }

    pub fn describe(&self) -> String {
        let inputs: Vec<_> = self.servers.values().map(|server| server.inputs.finish()).collect();
        format!("  {:?}\n  inputs {inputs:x?}", self.client.connections)
    }
}
