//! Turns the events of quorum connections into inputs of the peer.

use peer::Input;
use quorum_net::{LeaderEvent, LearnerEvent};
use tracing::warn;
use zab::wire::FromLearner;
use zab::{leader, learner, member};

pub(super) fn learner_inputs(event: LearnerEvent) -> Vec<Input> {
    let one = |input| vec![Input::Member(member::Input::Leader(input))];
    match event {
        LearnerEvent::Connected(learner, _) => one(leader::Input::Connected(learner)),
        LearnerEvent::Packets(learner, packets) => {
            let mut inputs = Vec::with_capacity(packets.len());
            let said = without_surpassed_acks(packets)
                .map(|packet| leader::Input::Packet(learner, packet));
            inputs.extend(said.map(|input| Input::Member(member::Input::Leader(input))));
            inputs
        }
        LearnerEvent::Leaving { .. } => Vec::new(),
        LearnerEvent::Progress(learner) => one(leader::Input::TransferProgress(learner)),
        LearnerEvent::EntriesSent(learner) => one(leader::Input::EntriesSent(learner)),
        LearnerEvent::Disconnected(learner, _) => one(leader::Input::Disconnected(learner)),
    }
}

/// An ACK says how far a disk is: of several in a row the last says it all.
fn without_surpassed_acks(packets: Vec<FromLearner>) -> impl Iterator<Item = FromLearner> {
    let mut packets = packets.into_iter().peekable();
    std::iter::from_fn(move || {
        let mut packet = packets.next()?;
        while let Some(next) = packets.next_if(|next| surpasses(next, &packet)) {
            packet = next;
        }
        Some(packet)
    })
}

/// Not those of NEWLEADER and UPTODATE, which have the counter 0 and are waited for.
fn surpasses(next: &FromLearner, packet: &FromLearner) -> bool {
    let (FromLearner::Ack { zxid: next }, FromLearner::Ack { zxid }) = (next, packet) else {
        return false;
    };
    zxid.counter() > 0 && next.epoch() == zxid.epoch() && next > zxid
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
        LeaderEvent::SnapshotReceived => one(learner::Input::SnapshotReceived),
        LeaderEvent::Disconnected(why) => {
            warn!("No connection to the leader: {why}");
            one(learner::Input::Disconnected)
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::Zxid;

    use super::*;

    fn ack(zxid: i64) -> FromLearner {
        FromLearner::Ack { zxid: Zxid(zxid) }
    }

    #[test]
    fn the_last_ack_stands_for_those_before_it() {
        let touched = Default::default();
        let ping = FromLearner::Ping { zxid: Zxid(0), touched };
        let packets = vec![ack(7 << 32), ack(7 << 32 | 1), ack(7 << 32 | 2), ping.clone()];
        let more = vec![ack(7 << 32 | 3), ack(8 << 32), ack(8 << 32 | 5)];
        let kept: Vec<_> = without_surpassed_acks([packets, more].concat()).collect();
        let expected = [
            ack(7 << 32),
            ack(7 << 32 | 2),
            ping,
            ack(7 << 32 | 3),
            ack(8 << 32),
            ack(8 << 32 | 5),
        ];
        assert_eq!(kept, expected);
    }
}
