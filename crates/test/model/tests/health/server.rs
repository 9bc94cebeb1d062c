//! The real member with a disk that is either instant or hung.

use std::collections::VecDeque;

use membership::View;
use proto::{ServerId, Zxid};
use zab::disk::{DiskCommand, Durable};
use zab::history::RecordHash;
use zab::leader::{self, Item, LearnerId};
use zab::member::{Input, Member, Output, Recovered, Settings};
use zab::wire::{FromLeader, ProposedTxn};
use zab::{Limits, ReplayLimits, Timeline, learner};

use crate::network::{Id, Network, server_list};

pub const SERVERS: [Id; 3] = [1, 2, 3];

/// What survives a crash.
#[derive(Clone, Default)]
pub struct Files {
    state: Recovered,
    pub log: Vec<ProposedTxn>,
}

#[derive(Clone)]
enum DiskJob {
    Command(DiskCommand),
    Drain,
}

#[derive(Clone)]
pub struct Server {
    id: Id,
    pub member: Member,
    pub files: Files,
    /// The last commit of this server as a leader.
    pub committed: Zxid,
    timeline: Timeline,
    /// The leader's log, until it replaces this one. The only snapshot is the empty one.
    incoming: Option<Vec<ProposedTxn>>,
    jobs: VecDeque<DiskJob>,
}

impl Server {
    pub fn start(id: Id, files: Files) -> Server {
        let view = View::new(server_list(&SERVERS, &[], 0), None);
        let limits = Limits { heartbeat_timeout_ms: 1400, ..Limits::default() };
        let settings = Settings { limits, new_ensemble_id: 1, ..Settings::default() };
        let config = view.committed().text().clone();
        Server {
            id,
            member: Member::new(ServerId(id), settings, view.quorums(), config),
            timeline: timeline_of(&files.log),
            files,
            committed: Zxid::ZERO,
            incoming: None,
            jobs: [DiskJob::Drain].into(),
        }
    }

    pub fn handle(&mut self, now_ms: i64, input: Input, network: &mut Network) {
        self.member.handle(now_ms, input, &self.timeline);
        while let Some(output) = self.member.poll_output() {
            match output {
                Output::Notify { to, notification } => network.notify(self.id, to.0, notification),
                Output::Lead => network.listen(self.id),
                Output::Follow { leader, backoff_ms } => {
                    network.follow(self.id, leader.0, now_ms + backoff_ms);
                }
                Output::Disk(command) => self.submit(command),
                Output::Learner(learner::Output::ReceiveSnapshot { .. }) => {
                    self.incoming = Some(Vec::new());
                }
                Output::Drain => {
                    network.end_role(self.id);
                    self.jobs.push_back(DiskJob::Drain);
                }
                Output::Leader(leader::Output::ToLearner(link, item)) => {
                    self.send(link, item, network)
                }
                Output::Leader(leader::Output::Close(link, _)) => network.close(link),
                Output::Leader(leader::Output::Commit { upto }) => self.committed = upto,
                Output::Learner(learner::Output::ToLeader(packet)) => {
                    network.send_to_leader(self.id, packet);
                }
                Output::Learner(learner::Output::Pinged { zxid }) => {
                    let pong = learner::Input::Pong { zxid, touched: Vec::new().into() };
                    self.member.handle(now_ms, Input::Learner(pong), &self.timeline);
                }
                _ => {}
            }
        }
    }

    fn submit(&mut self, command: DiskCommand) {
        match (&command, &mut self.incoming) {
            (DiskCommand::Append(txn), Some(incoming)) => return incoming.push(txn.clone()),
            (DiskCommand::Append(txn), None) => self.timeline.append(txn.zxid, 1, RecordHash(0)),
            (DiskCommand::Truncate { to }, _) => self.timeline.truncate(*to),
            _ => {}
        }
        self.jobs.push_back(DiskJob::Command(command));
    }

    /// The answer that `crates/core/peer` gives in a transfer when it has no request in flight.
    pub fn transfer_step(&self) -> Option<Input> {
        match self.member.leader() {
            Some(leader) => {
                leader.may_hand_over().then(|| Input::Leader(leader::Input::HandOver(Vec::new())))
            }
            None => self
                .member
                .is_transferring()
                .then_some(Input::Learner(learner::Input::TransferReady)),
        }
    }

    /// Does all writes.
    pub fn run_disk(&mut self, now_ms: i64, network: &mut Network) {
        while let Some(job) = self.jobs.pop_front() {
            let input = match job {
                DiskJob::Command(command) => Input::Durable(self.execute(command)),
                DiskJob::Drain => {
                    self.incoming = None;
                    self.files.state.position.last = self.timeline.last();
                    Input::Drained(self.files.state)
                }
            };
            self.handle(now_ms, input, network);
        }
    }

    /// History is sent from memory, so it needs no disk.
    fn send(&self, link: LearnerId, item: Item, network: &mut Network) {
        match item {
            Item::Packet(packet) => network.send_packet(link, packet),
            Item::Entries { after, ends, .. } => {
                let unwritten = self.jobs.iter().filter_map(|job| match job {
                    DiskJob::Command(DiskCommand::Append(txn)) => Some(txn),
                    _ => None,
                });
                let is_wanted =
                    |it: &&ProposedTxn| after < it.zxid && Some(&it.zxid) <= ends.last();
                let entries = self.files.log.iter().chain(unwritten).filter(is_wanted);
                network.send_entries(link, entries.cloned());
            }
            Item::Snapshot { .. } | Item::Tree(_) => {
                network.send_packet(link, FromLeader::Snap { zxid: Zxid::ZERO });
                network.send_to_learner(link, learner::Input::SnapshotReceived { digest: 0 });
            }
        }
    }

    fn execute(&mut self, command: DiskCommand) -> Durable {
        let durable = match command {
            DiskCommand::PersistAcceptedEpoch(epoch) => Durable::AcceptedEpoch(epoch),
            DiskCommand::PersistCurrentEpoch(epoch) => Durable::CurrentEpoch(epoch),
            DiskCommand::PersistEnsembleId(id) => Durable::EnsembleId(id),
            DiskCommand::Trial => Durable::Trial,
            DiskCommand::Append(txn) => {
                let upto = txn.zxid;
                self.files.log.push(txn);
                Durable::Log { upto }
            }
            DiskCommand::Truncate { to } => {
                self.files.log.retain(|txn| txn.zxid <= to);
                Durable::Truncated { to }
            }
            DiskCommand::InstallSnapshot { .. } => {
                self.files.log = self.incoming.take().expect("a snapshot has come");
                self.timeline = timeline_of(&self.files.log);
                Durable::Snapshot { upto: self.timeline.last() }
            }
            _ => panic!("no server is repaired, but got {command:?}"),
        };
        self.files.state.note(durable);
        durable
    }
}

fn timeline_of(log: &[ProposedTxn]) -> Timeline {
    let mut timeline = Timeline::new(Zxid::ZERO, 0, ReplayLimits::default());
    log.iter().for_each(|txn| timeline.append(txn.zxid, 1, RecordHash(0)));
    timeline
}
