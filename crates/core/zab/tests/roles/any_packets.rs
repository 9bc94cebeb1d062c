//! No sequence of packets from a peer reaches an assertion, here or in the log writer.

use std::collections::VecDeque;

use proptest::prelude::*;
use proptest::sample::select;
use proto::{ServerId, Zxid};
use zab::disk::{DiskCommand, Durable};
use zab::learner::{self, Kind, Learner};
use zab::wire::{CUMULATIVE_ACKS_VERSION, FromLeader, FromLearner, PROTOCOL_VERSION};
use zab::{Epoch, Limits, leader};

use super::leading::{A, B, LAST, Script, ack, ack_epoch};
use super::{position, txn};

/// Zxids around the end of the history, and negative ones.
fn zxid() -> impl Strategy<Value = Zxid> {
    (select(&[0, 1, 2, 3, u32::MAX][..]), 0..5_u32).prop_map(|(epoch, at)| Zxid::new(epoch, at))
}

fn start_of_sync() -> impl Strategy<Value = FromLeader> {
    zxid().prop_flat_map(|zxid| {
        select(vec![
            FromLeader::Diff { zxid },
            FromLeader::Trunc { zxid },
            FromLeader::Snap { zxid },
        ])
    })
}

fn from_leader() -> impl Strategy<Value = FromLeader> {
    zxid().prop_flat_map(|zxid| {
        let txn = txn(zxid.epoch(), zxid.counter());
        select(vec![
            FromLeader::Proposal(txn.clone()),
            FromLeader::Inform(txn),
            FromLeader::Commit { zxid },
            FromLeader::Logged { zxid },
            FromLeader::NewLeader { epoch: Epoch(2), config: None },
            FromLeader::UpToDate,
        ])
    })
}

/// A learner of epoch 2 with a disk that completes every command at once.
struct LearnerWithDisk {
    learner: Learner,
    log_end: Zxid,
}

impl LearnerWithDisk {
    fn new(kind: Kind, protocol_version: i32) -> Self {
        let own = Some(position(1, 1, LAST));
        let learner = Learner::new(0, ServerId(2), kind, Limits::default(), 0, Epoch(1), own);
        let mut it = LearnerWithDisk { learner, log_end: LAST };
        it.feed(learner::Input::Connected);
        it.receive(&FromLeader::LeaderInfo { epoch: Epoch(2), protocol_version, extension: None });
        it
    }

    /// Whether the packet is accepted, by the decoder and by the learner.
    fn receive(&mut self, packet: &FromLeader) -> bool {
        FromLeader::from_packet(packet.to_packet())
            .is_ok_and(|packet| self.feed(learner::Input::Packet(packet)))
    }

    fn feed(&mut self, input: learner::Input) -> bool {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            self.learner.handle(0, input);
            while let Some(output) = self.learner.poll_output() {
                match output {
                    learner::Output::Ended(_) => return false,
                    learner::Output::ReceiveSnapshot { zxid } => {
                        self.log_end = zxid;
                        inputs.push_back(learner::Input::SnapshotReceived { digest: 0 });
                    }
                    learner::Output::Disk(command) => {
                        inputs.extend(self.execute(command).map(learner::Input::Durable));
                    }
                    _ => {}
                }
            }
        }
        true
    }

    fn execute(&mut self, command: DiskCommand) -> Option<Durable> {
        Some(match command {
            DiskCommand::PersistAcceptedEpoch(epoch) => Durable::AcceptedEpoch(epoch),
            DiskCommand::PersistCurrentEpoch(epoch) => Durable::CurrentEpoch(epoch),
            DiskCommand::MarkOpposed => Durable::Opposed,
            DiskCommand::PersistDispute(zxid) => Durable::Dispute(zxid),
            DiskCommand::ConfirmCopy => Durable::CopyConfirmed,
            DiskCommand::InstallSnapshot { upto, .. } => Durable::Snapshot { upto },
            DiskCommand::Append(txn) => {
                assert!(self.log_end < txn.zxid, "{} follows {}", txn.zxid, self.log_end);
                self.log_end = txn.zxid;
                Durable::Log { upto: txn.zxid }
            }
            DiskCommand::Truncate { to } => {
                assert!(to <= self.log_end, "{to} is beyond {}", self.log_end);
                self.log_end = to;
                Durable::Truncated { to }
            }
            _ => return None,
        })
    }
}

fn from_learner() -> impl Strategy<Value = FromLearner> {
    let epoch_ack = (0..4_u32, zxid()).prop_map(|(epoch, last)| ack_epoch(epoch, last));
    prop_oneof![3 => zxid().prop_map(ack), 1 => epoch_ack]
}

/// The packets of one read from a learner.
fn read() -> impl Strategy<Value = (leader::LearnerId, Vec<FromLearner>)> {
    (select(&[A, B][..]), prop::collection::vec(from_learner(), 1..4))
}

proptest! {
    #[test]
    fn a_learner_takes_or_refuses_any_packet(
        kind in select(&[Kind::Follower, Kind::Observer][..]),
        version in select(&[PROTOCOL_VERSION, CUMULATIVE_ACKS_VERSION][..]),
        first in start_of_sync(),
        rest in prop::collection::vec(from_leader(), 0..60),
    ) {
        // A refused packet ends the role, so the next one is tried after the accepted ones again.
        let mut accepted = Vec::new();
        for packet in [first].into_iter().chain(rest) {
            let mut learner = LearnerWithDisk::new(kind, version);
            prop_assert!(accepted.iter().all(|packet| learner.receive(packet)));
            if learner.receive(&packet) {
                accepted.push(packet);
            }
        }
    }

    #[test]
    fn a_leader_commits_only_its_proposals_whatever_is_acknowledged(
        reads in prop::collection::vec(read(), 0..8),
    ) {
        let mut script = Script::with(Limits::default()).established();
        (1..=3).for_each(|counter| _ = script.propose(counter));
        script.log_durable(3);
        script.introduce(B, 2, Epoch(1));
        for (learner, packets) in reads {
            script.feed(leader::Input::Packets(learner, packets));
        }
        prop_assert!(script.leader.committed() <= Zxid::new(2, 3));
    }
}
