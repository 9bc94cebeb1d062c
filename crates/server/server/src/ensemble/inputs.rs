//! Turns the events of quorum connections into inputs of the peer.

use peer::Input;
use quorum_net::{LeaderEvent, LearnerEvent};
use tracing::warn;
use zab::{leader, learner, member};

pub(super) fn learner_inputs(event: LearnerEvent) -> Vec<Input> {
    let one = |input| vec![Input::Member(member::Input::Leader(input))];
    match event {
        LearnerEvent::Connected(learner, _) => one(leader::Input::Connected(learner)),
        LearnerEvent::Packets(learner, packets) => one(leader::Input::Packets(learner, packets)),
        LearnerEvent::Leaving { .. } => Vec::new(),
        LearnerEvent::Progress(learner) => one(leader::Input::TransferProgress(learner)),
        LearnerEvent::EntriesSent(learner) => one(leader::Input::EntriesSent(learner)),
        LearnerEvent::Disconnected(learner, _) => one(leader::Input::Disconnected(learner)),
    }
}

pub(super) fn leader_inputs(event: LeaderEvent) -> Vec<Input> {
    let one = |input| vec![Input::Member(member::Input::Learner(input))];
    match event {
        LeaderEvent::Connected(_) => one(learner::Input::Connected),
        LeaderEvent::Packets(packets) => packets
            .into_iter()
            .map(|packet| Input::Member(member::Input::Learner(learner::Input::Packet(packet))))
            .collect(),
        LeaderEvent::Progress => one(learner::Input::TransferProgress),
        LeaderEvent::SnapshotReceived(digest) => one(learner::Input::SnapshotReceived { digest }),
        LeaderEvent::Disconnected(why) => {
            warn!("No connection to the leader: {why}");
            one(learner::Input::Disconnected)
        }
    }
}
