//! Election connections and the links of learners, as one queue of messages.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use membership::{ConfigText, Configuration};
use proto::ServerId;
use zab::leader::{self, LearnerId};
use zab::learner;
use zab::member::Input;
use zab::wire::{FromLeader, FromLearner, Notification, ProposedTxn};

const CONNECT_ATTEMPTS: u8 = 5;
const CONNECT_PAUSE_MS: i64 = 100;

/// A server id, as traces show it.
pub type Id = i64;

pub fn server_list(voters: &[Id], observers: &[Id], version: i64) -> Configuration {
    let voters = voters.iter().map(|id| format!("server.{id}=s{id}:1:2:participant\n"));
    let observers = observers.iter().map(|id| format!("server.{id}=s{id}:1:2:observer\n"));
    let text = voters.chain(observers).collect::<String>() + &format!("version={version:x}");
    Configuration::read(&ConfigText::new(&text)).unwrap()
}

#[derive(Debug, Clone)]
pub struct Message {
    pub from: Id,
    pub to: Id,
    pub input: Input,
}

#[derive(Debug, Clone, Copy)]
struct Link {
    learner: Id,
    leader: Id,
}

#[derive(Debug, Clone, Copy)]
struct Attempt {
    leader: Id,
    due_ms: i64,
    number: u8,
}

#[derive(Debug, Clone, Default)]
pub struct Network {
    pub queue: VecDeque<Message>,
    /// By sender and recipient. A new connection begins with it.
    pub last_notifications: BTreeMap<(Id, Id), Notification>,
    reachable: BTreeSet<Id>,
    listening: BTreeSet<Id>,
    connecting: BTreeMap<Id, Attempt>,
    links: BTreeMap<LearnerId, Link>,
    link_count: u64,
}

impl Network {
    pub fn is_reachable(&self, id: Id) -> bool {
        self.reachable.contains(&id)
    }

    pub fn attach(&mut self, id: Id) {
        for other in self.reachable.clone() {
            for (from, to) in [(id, other), (other, id)] {
                self.send(from, to, Input::LinkUp(ServerId(from)));
                if let Some(notification) = self.last_notifications.get(&(from, to)).cloned() {
                    self.send(from, to, Input::Notification { from: ServerId(from), notification });
                }
            }
        }
        self.reachable.insert(id);
    }

    /// Breaks all connections of a server. Both ends notice.
    pub fn detach(&mut self, id: Id) {
        self.reachable.remove(&id);
        self.close_links_of(id);
        for other in self.reachable.clone() {
            self.send(id, other, Input::LinkDown(ServerId(id)));
            self.send(other, id, Input::LinkDown(ServerId(other)));
        }
    }

    /// What the server has sent still arrives.
    pub fn crash(&mut self, id: Id) {
        self.detach(id);
        self.end_role(id);
        self.queue.retain(|message| message.to != id);
        self.last_notifications.retain(|(from, _), _| *from != id);
    }

    pub fn notify(&mut self, from: Id, to: Id, notification: Notification) {
        self.last_notifications.insert((from, to), notification.clone());
        if self.is_reachable(from) && self.is_reachable(to) {
            self.send(from, to, Input::Notification { from: ServerId(from), notification });
        }
    }

    pub fn listen(&mut self, leader: Id) {
        self.listening.insert(leader);
    }

    pub fn follow(&mut self, learner: Id, leader: Id, due_ms: i64) {
        self.connecting.insert(learner, Attempt { leader, due_ms, number: 1 });
    }

    pub fn next_attempt_ms(&self) -> Option<i64> {
        self.connecting.values().map(|attempt| attempt.due_ms).min()
    }

    /// Makes the attempts to reach a leader that are due.
    pub fn connect(&mut self, now_ms: i64) {
        let due: Vec<_> = self.connecting.extract_if(.., |_, it| it.due_ms <= now_ms).collect();
        for (learner, Attempt { leader, number, .. }) in due {
            let has_route = self.is_reachable(learner) && self.is_reachable(leader);
            if has_route && self.listening.contains(&leader) {
                self.link_count += 1;
                let link = LearnerId(self.link_count);
                self.links.insert(link, Link { learner, leader });
                self.send(learner, leader, Input::Leader(leader::Input::Connected(link)));
                self.send_to_learner(link, learner::Input::Connected);
            } else if number < CONNECT_ATTEMPTS {
                let due_ms = now_ms + CONNECT_PAUSE_MS;
                self.connecting.insert(learner, Attempt { leader, due_ms, number: number + 1 });
            } else {
                self.send(leader, learner, Input::Learner(learner::Input::Disconnected));
            }
        }
    }

    pub fn learner_of(&self, link: LearnerId) -> Option<Id> {
        self.links.get(&link).map(|link| link.learner)
    }

    pub fn send_to_leader(&mut self, learner: Id, packet: FromLearner) {
        if let Some((id, link)) = self.links.iter().find(|(_, link)| link.learner == learner) {
            let input = Input::Leader(leader::Input::Packets(*id, vec![packet]));
            self.send(learner, link.leader, input);
        }
    }

    pub fn send_to_learner(&mut self, link: LearnerId, input: learner::Input) {
        if let Some(&Link { learner, leader }) = self.links.get(&link) {
            self.send(leader, learner, Input::Learner(input));
        }
    }

    pub fn send_packet(&mut self, link: LearnerId, packet: FromLeader) {
        self.send_to_learner(link, learner::Input::Packet(packet));
    }

    pub fn send_entries(&mut self, link: LearnerId, txns: impl Iterator<Item = ProposedTxn>) {
        let Some(&Link { learner, leader }) = self.links.get(&link) else { return };
        for txn in txns {
            let zxid = txn.zxid;
            self.send_packet(link, FromLeader::Proposal(txn));
            self.send_packet(link, FromLeader::Commit { zxid });
        }
        self.send(learner, leader, Input::Leader(leader::Input::EntriesSent(link)));
    }

    pub fn close(&mut self, link: LearnerId) {
        if let Some(Link { learner, leader }) = self.links.remove(&link) {
            self.send(leader, learner, Input::Learner(learner::Input::Disconnected));
            self.send(learner, leader, Input::Leader(leader::Input::Disconnected(link)));
        }
    }

    pub fn end_role(&mut self, id: Id) {
        self.listening.remove(&id);
        self.connecting.remove(&id);
        self.close_links_of(id);
        let is_for_role = |input: &Input| matches!(input, Input::Leader(_) | Input::Learner(_));
        self.queue.retain(|message| message.to != id || !is_for_role(&message.input));
    }

    pub fn close_links_of(&mut self, id: Id) {
        for (link, ends) in self.links.clone() {
            if ends.learner == id || ends.leader == id {
                self.close(link);
            }
        }
    }

    pub fn send(&mut self, from: Id, to: Id, input: Input) {
        self.queue.push_back(Message { from, to, input });
    }
}
