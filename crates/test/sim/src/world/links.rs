//! Between servers: votes, and the links of leaders and learners.

use std::collections::VecDeque;

use peer::Input;
use proto::{ServerId, Zxid};
use storage::EntriesError;
use zab::leader::{self, Item, LearnerId};
use zab::learner::Kind;
use zab::member::Member;
use zab::wire::{
    Decoded, Extension, FromLeader, FromLearner, Notification, PROTOCOL_VERSION, PacketKind,
    QuorumPacket,
};
use zab::{learner, member};

use super::event::Event;
use super::{Gray, World};
use crate::drive::SnapshotTransfer;
use crate::network::{Channel, Link, Message};

/// How often a learner tries to connect.
const ATTEMPTS_MAX: u32 = 5;
const ATTEMPT_PAUSE_MS: i64 = 100;
/// How long a server waits for files that deliver nothing.
const HANG_MS: i64 = 1000;

impl World {
    pub(super) fn notify(&mut self, from: ServerId, to: ServerId, notification: &Notification) {
        self.check_vote(from, notification);
        let mut bytes = Vec::new();
        notification.encode(&mut bytes);
        self.network.last_votes.insert((from, to), bytes.clone());
        let is_first = self.network.votes.insert((from, to), bytes).is_none();
        let overtakes = is_first || self.rng.chance(100);
        let delay_ms = if overtakes { self.delay() } else { self.knobs.delay_max_ms };
        self.schedule(delay_ms, Event::Vote { from, to });
    }

    /// `id` asks the listed address of `from`, which answers with its latest vote.
    pub(super) fn confirm(&mut self, id: ServerId, from: ServerId) {
        let answers = self.network.passes(id, from) && self.machines[&from].server.is_some();
        if let Some(bytes) = self.network.last_votes.get(&(from, id)).filter(|_| answers)
            && let Ok(notification) = Notification::decode(bytes)
        {
            let delay_ms = self.delay();
            self.feed_later(
                delay_ms,
                id,
                Input::Member(member::Input::Confirmed { from, notification }),
            );
        }
    }

    pub(super) fn vote_arrives(&mut self, from: ServerId, to: ServerId) {
        if !self.network.passes(from, to) {
            // It stays for the next connection, unless a newer one replaces it.
            return;
        }
        let Some(bytes) = self.network.votes.remove(&(from, to)) else { return };
        if self.machines[&to].server.is_none() {
            if self.network.passes(to, from) && self.rng.chance(700) {
                self.feed_later(0, from, Input::Member(member::Input::LinkDown(to)));
            }
            return;
        }
        match Notification::decode(&bytes) {
            Ok(mut notification) => {
                // Java neither sends a status nor reads one. But after a loss of data its stand-in waits for the
                // best history, as our servers do, and must not take a voter without a vote for empty.
                let is_needed = notification.zxid < Zxid::ZERO && self.not_intact().contains(&to);
                if self.is_like_java(from) || (self.is_like_java(to) && !is_needed) {
                    notification.status = None;
                }
                let Notification { state, leader, zxid, round, peer_epoch, .. } = &notification;
                self.note(format_args!(
                    "{to} hears from {from}: {state:?} {leader} {peer_epoch} {zxid} round {round}"
                ));
                self.feed(to, Input::Member(member::Input::Notification { from, notification }));
            }
            Err(error) => self.violated("Z19 message", error.to_string()),
        }
    }

    pub(super) fn send_to_learner(&mut self, id: ServerId, link: u64, item: Item) {
        if let Item::Packet(message) = &item {
            self.observe_leader_packet(id, link, message);
        }
        if let Some(open) = self.network.links.get_mut(&link) {
            let from = reads_from(&item);
            open.held.push_back(item);
            self.flush_held(id, link);
            if let Some(from) = from.filter(|_| self.has_gray(id, Gray::HungDisk)) {
                self.feed_later(HANG_MS, id, Input::FilesHang { learner: LearnerId(link), from });
            }
        }
    }

    /// The leader's disk can be read again.
    pub(super) fn release_held(&mut self, id: ServerId) {
        for link in self.network.links_of(id) {
            if self.network.links.get(&link).is_some_and(|link| link.leader == id) {
                self.flush_held(id, link);
            }
        }
    }

    /// Sends what waits, up to the first item that needs a hung disk.
    fn flush_held(&mut self, id: ServerId, link: u64) {
        let can_read = !self.has_gray(id, Gray::HungDisk);
        while let Some(open) = self.network.links.get_mut(&link)
            && let Some(item) =
                open.held.pop_front_if(|item| can_read || reads_from(item).is_none())
        {
            self.send_item(id, link, item);
        }
    }

    fn send_item(&mut self, id: ServerId, link: u64, item: Item) {
        match item {
            Item::Packet(message) => self.send(link, 1, Message::Packet(message.to_packet())),
            Item::Entries { after, ends, recent } => {
                let logged =
                    (!ends.is_empty()).then(|| self.machines[&id].disk.entries(after, &ends));
                let txns = match logged.transpose() {
                    Ok(logged) => [logged.unwrap_or_default(), recent].concat(),
                    Err(why) => return self.entries_missing(id, link, after, &why),
                };
                self.note(format_args!("{id} sends {} old entries to {link}", txns.len()));
                for txn in txns {
                    let zxid = txn.zxid;
                    self.send(link, 1, Message::Packet(FromLeader::Proposal(txn).to_packet()));
                    self.send(link, 1, Message::Packet(FromLeader::Commit { zxid }.to_packet()));
                }
                let sent = member::Input::Leader(leader::Input::EntriesSent(LearnerId(link)));
                self.feed_later(self.knobs.delay_max_ms, id, Input::Member(sent));
            }
            Item::Snapshot { zxid } => {
                self.note(format_args!("{id} sends a snapshot of {zxid} to {link}"));
                self.send_snapshot(id, link, self.machines[&id].disk.pack(zxid));
            }
            Item::Tree(snapshot) => {
                self.note(format_args!("{id} sends its tree at {} to {link}", snapshot.plan.zxid));
                let machine = &self.machines[&id];
                let Some(server) = &machine.server else { return };
                self.send_snapshot(id, link, machine.disk.pack_tree(&snapshot, &server.tree));
            }
        }
    }

    fn send_snapshot(&mut self, id: ServerId, link: u64, packed: Result<SnapshotTransfer, String>) {
        self.syncs[2] += 1;
        match packed {
            Ok(transfer) => {
                let snap = FromLeader::Snap { zxid: transfer.zxid };
                self.send(link, 1, Message::Packet(snap.to_packet()));
                self.send(link, 1, Message::Snapshot(transfer));
                self.stall(link);
            }
            Err(why) => {
                let what = format!("server {id} cannot send a snapshot: {why}");
                self.violated("Z13 synchronization", what);
            }
        }
    }

    /// What follows a large transfer may come much later.
    fn stall(&mut self, link: u64) {
        if self.faulty && self.rng.chance(500) {
            let ms = self.rng.between(0, 8 * self.knobs.tick_ms);
            if let Some(open) = self.network.links.get_mut(&link) {
                open.channels[1].stall(ms);
            }
        }
    }

    /// Logs were purged since the plan was made. The learner comes again and gets another one.
    fn entries_missing(&mut self, id: ServerId, link: u64, after: Zxid, why: &EntriesError) {
        self.note(format_args!("{id} gives up link {link}: {why}"));
        match (why, self.machines[&id].disk.first_logged()) {
            (EntriesError::BeginningMissing { .. }, Some(first)) => {
                self.feed_later(0, id, Input::Purged { first });
                self.feed_later(0, id, Input::LogUnreadable { after });
            }
            _ => self.violated("Z13 synchronization", format!("server {id}: {why}")),
        }
        self.close_link(link);
    }

    fn observe_leader_packet(&mut self, id: ServerId, link: u64, message: &FromLeader) {
        match message {
            FromLeader::Diff { .. } => self.syncs[0] += 1,
            FromLeader::Trunc { .. } => self.syncs[1] += 1,
            FromLeader::Commit { zxid } => self.leader_commits(id, *zxid),
            FromLeader::Inform(txn) => self.leader_commits(id, txn.zxid),
            FromLeader::CommitAndActivate { zxid, .. } => self.leader_commits(id, *zxid),
            FromLeader::InformAndActivate { txn, .. } => self.leader_commits(id, txn.zxid),
            FromLeader::UpToDate => {
                let committed = self.machines[&id].server.as_ref().map(|it| it.announced_commit);
                self.uptodate.insert(link, committed.unwrap_or(Zxid::ZERO));
            }
            _ => {}
        }
        if !matches!(
            message,
            FromLeader::Ping { .. }
                | FromLeader::Heartbeat
                | FromLeader::Unheard
                | FromLeader::Uncommitted
                | FromLeader::Proposal(_)
        ) {
            let packet = message.to_packet();
            self.note(format_args!("{id} to {link}: {} {}", packet.kind, packet.zxid));
        }
    }

    pub(super) fn send_to_leader(&mut self, id: ServerId, message: &FromLearner) {
        let upstream = self.machines[&id].server.as_ref().and_then(|server| server.upstream);
        let Some(link) = upstream else { return };
        self.check_learner_packet(id, message);
        if !matches!(message, FromLearner::Ping { .. } | FromLearner::Heartbeat) {
            let packet = message.to_packet();
            self.note(format_args!("{id} to its leader: {} {}", packet.kind, packet.zxid));
        }
        if matches!(message, FromLearner::Ack { .. }) {
            self.delay_ack(link);
        }
        self.send(link, 0, Message::Packet(message.to_packet()));
    }

    /// A client may get an answer from a follower long before the leader has that follower's ACK.
    fn delay_ack(&mut self, link: u64) {
        if self.faulty && self.knobs.races_early_commit && self.rng.chance(500) {
            let until_ms = self.now_ms + self.knobs.disk_max_ms;
            if let Some(open) = self.network.links.get_mut(&link) {
                open.channels[0].stall_until(until_ms);
            }
        }
    }

    fn send(&mut self, link: u64, channel: usize, message: Message) {
        let (now_ms, delay_ms) = (self.now_ms, self.delay() + self.retransmission_ms(link));
        let Some(open) = self.network.links.get_mut(&link) else { return };
        let at_ms = open.channels[channel].send(message, now_ms, delay_ms);
        self.schedule(at_ms - now_ms, Event::Deliver { link, channel });
    }

    pub(super) fn deliver(&mut self, id: u64, channel: usize) {
        let Some(link) = self.network.links.get(&id) else { return };
        let (from, to) = link.ends(channel);
        if !self.network.passes(from, to) || self.is_stuck(id, channel) {
            // TCP tries again; see `heal` and `cure`.
            return;
        }
        let link = self.network.links.get_mut(&id);
        let Some(message) = link.and_then(|link| link.channels[channel].in_flight.pop_front())
        else {
            return;
        };
        match (channel, message) {
            (0, Message::Packet(packet)) => {
                let packets = std::iter::once(packet)
                    .chain(std::iter::from_fn(|| self.next_in_read(id)))
                    .collect();
                self.at_leader(to, id, packets);
            }
            (_, Message::Packet(packet)) => self.at_learner(to, id, packet),
            (_, Message::Snapshot(transfer)) => self.snapshot_arrives(to, id, &transfer),
        }
    }

    /// Takes the next packet for a leader if it arrives in the same millisecond: one read has both.
    fn next_in_read(&mut self, id: u64) -> Option<QuorumPacket> {
        let mut due = self.queue.range(..=(self.now_ms, u64::MAX));
        let is_of_link =
            |event: &Event| matches!(event, Event::Deliver { link, channel: 0 } if *link == id);
        let (&key, event) = due.find(|(_, event)| is_of_link(event))?;
        if self.held_at(event).is_some() || self.is_stuck(id, 0) {
            return None;
        }
        self.queue.remove(&key);
        match self.network.links.get_mut(&id)?.channels[0].in_flight.pop_front()? {
            Message::Packet(packet) => Some(packet),
            Message::Snapshot(_) => unreachable!("only leaders send snapshots"),
        }
    }

    fn snapshot_arrives(&mut self, to: ServerId, link: u64, transfer: &SnapshotTransfer) {
        let machine = self.machine(to);
        if machine.server.as_ref().is_none_or(|server| server.upstream != Some(link)) {
            return;
        }
        let digest = match machine.disk.unpack(machine.role, transfer) {
            Ok(digest) => digest,
            Err(why) => {
                self.note(format_args!("{to} does not get the snapshot: {why}"));
                return self.close_link(link);
            }
        };
        self.note(format_args!("{to} has received a snapshot of {}", transfer.zxid));
        self.write(to);
        self.learn(to, learner::Input::SnapshotReceived { digest });
    }

    fn lead(&mut self, id: ServerId, input: leader::Input) {
        self.feed(id, Input::Member(member::Input::Leader(input)));
    }

    fn learn(&mut self, id: ServerId, input: learner::Input) {
        self.feed(id, Input::Member(member::Input::Learner(input)));
    }

    fn at_leader(&mut self, to: ServerId, link: u64, packets: Vec<QuorumPacket>) {
        let decode = |packet| over_the_wire(packet).and_then(FromLearner::from_packet);
        let mut messages: Vec<FromLearner> = match packets.into_iter().map(decode).collect() {
            Ok(messages) => messages,
            Err(error) => return self.violated("Z19 message", format!("server {to} got: {error}")),
        };
        for message in &mut messages {
            if let FromLearner::FollowerInfo { info, .. } | FromLearner::ObserverInfo { info, .. } =
                message
            {
                self.downgrade_to_java(link, &mut info.protocol_version, &mut info.extension);
            }
        }
        self.lead(to, leader::Input::Packets(LearnerId(link), messages));
    }

    /// Server 1 may be like Java: one ACK and COMMIT for each transaction, and no extension.
    fn downgrade_to_java(&self, link: u64, version: &mut i32, extension: &mut Option<Extension>) {
        let is_java_like = |link: &Link| [link.learner, link.leader].contains(&ServerId(1));
        if self.knobs.java_like && self.network.links.get(&link).is_some_and(is_java_like) {
            (*version, *extension) = (PROTOCOL_VERSION, None);
        }
    }

    fn at_learner(&mut self, to: ServerId, link: u64, packet: QuorumPacket) {
        let is_up_to_date = packet.kind == PacketKind::UpToDate;
        let committed = self.uptodate.get(&link).copied();
        let Some(server) = &mut self.machine(to).server else { return };
        if server.upstream != Some(link) {
            return;
        }
        if let Some(committed) = committed.filter(|_| is_up_to_date) {
            server.serve_from = committed;
        }
        match over_the_wire(packet).and_then(FromLeader::from_packet) {
            Ok(mut message) => {
                if let FromLeader::LeaderInfo { protocol_version, extension, .. } = &mut message {
                    self.downgrade_to_java(link, protocol_version, extension);
                }
                self.learn(to, learner::Input::Packet(message));
            }
            Err(error) => self.violated("Z19 message", format!("server {to} got: {error}")),
        }
    }

    pub(super) fn connect(&mut self, from: ServerId, role: u64, leader: ServerId, attempt: u32) {
        let learner = &self.machines[&from];
        let waits = learner.server.as_ref().is_some_and(|server| server.upstream.is_none());
        if learner.role != role || !waits {
            return;
        }
        if self.has_gray(leader, Gray::BlockedPort) || self.has_gray(from, Gray::ShutIn) {
            // A firewall that drops packets refuses nothing.
            return self.schedule(ATTEMPT_PAUSE_MS, Event::Connect { from, role, leader, attempt });
        }
        let Some(to) = self.listener_for(from, leader, attempt) else {
            if attempt < ATTEMPTS_MAX {
                let attempt = attempt + 1;
                return self
                    .schedule(ATTEMPT_PAUSE_MS, Event::Connect { from, role, leader, attempt });
            }
            return self.learn(from, learner::Input::Disconnected);
        };
        let id = self.network.next_conn();
        let channels = [Channel::default(), Channel::default()];
        let link = Link { learner: from, leader: to, channels, held: VecDeque::new() };
        self.network.links.insert(id, link);
        if let Some(server) = &mut self.machine(from).server {
            server.upstream = Some(id);
        }
        self.note(format_args!("{from} connects to {to} as link {id}"));
        self.lead(to, leader::Input::Connected(LearnerId(id)));
        self.learn(from, learner::Input::Connected);
    }

    /// The server that accepts this learner. Observers try observer masters first, if there are
    /// any.
    fn listener_for(&mut self, from: ServerId, leader: ServerId, attempt: u32) -> Option<ServerId> {
        let learner = self.machines[&from].learner();
        let observes = learner.is_some_and(|(learner, _)| learner.kind() == Kind::Observer);
        // A voter that is being repaired observes too, but only the leader will do for it.
        let member = self.machines[&from].member();
        let observes = observes && member.is_some_and(Member::is_configured_observer);
        let init_ms =
            zab::Limits { tick_ms: self.knobs.tick_ms, ..zab::Limits::default() }.init_ms();
        let is_early =
            attempt < ATTEMPTS_MAX && i64::from(attempt) * ATTEMPT_PAUSE_MS < init_ms / 4;
        let asks_followers = self.knobs.observer_masters && observes && is_early;
        let server = |id: &ServerId| self.machines[id].server.as_ref();
        let accepts = |id: &ServerId| {
            if asks_followers {
                server(id).is_some_and(|server| server.is_observer_master)
            } else {
                *id == leader && server(id).is_some_and(|server| server.is_listening)
            }
        };
        let can_reach = |id: &ServerId| self.network.linked(from, *id);
        let those: Vec<ServerId> =
            self.machines.keys().copied().filter(|id| accepts(id) && can_reach(id)).collect();
        match those[..] {
            [] => None,
            [only] => Some(only),
            _ => Some(those[self.rng.index(those.len())]),
        }
    }

    /// Closes a link; the ends that can be reached are notified.
    pub(super) fn close_link(&mut self, id: u64) {
        let Some(link) = self.network.links.remove(&id) else { return };
        if self.network.linked(link.learner, link.leader) {
            for at in [link.learner, link.leader] {
                let delay_ms = self.delay();
                self.schedule(delay_ms, Event::Gone { at, link: id });
            }
        }
    }

    pub(super) fn gone(&mut self, at: ServerId, link: u64) {
        let Some(server) = &mut self.machine(at).server else { return };
        if server.upstream == Some(link) {
            server.upstream = None;
            self.learn(at, learner::Input::Disconnected);
        } else {
            self.lead(at, leader::Input::Disconnected(LearnerId(link)));
        }
    }
}

/// Where an item begins to read the files, if it needs them.
fn reads_from(item: &Item) -> Option<Zxid> {
    match item {
        Item::Entries { after, ends, .. } if !ends.is_empty() => Some(*after),
        Item::Snapshot { zxid } => Some(*zxid),
        _ => None,
    }
}

/// The bytes that would travel.
fn over_the_wire(packet: QuorumPacket) -> Result<QuorumPacket, zab::wire::Error> {
    let mut bytes = Vec::new();
    packet.encode(&mut bytes);
    Ok(match QuorumPacket::decode(&bytes, proto::jute::Limits::default())? {
        Decoded::Whole { value, .. } => value,
        Decoded::Incomplete => packet,
    })
}
