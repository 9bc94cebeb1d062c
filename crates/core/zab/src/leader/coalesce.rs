//! ACK coalescing: a Java follower acknowledges every proposal, but an ACK is cumulative.

use crate::wire::FromLearner;

/// Keeps only the last of each run of ACKs.
pub(super) fn coalesce_acks(packets: Vec<FromLearner>) -> impl Iterator<Item = FromLearner> {
    let mut packets = packets.into_iter().peekable();
    std::iter::from_fn(move || {
        let mut packet = packets.next()?;
        while let Some(next) = packets.next_if(|next| supersedes(next, &packet)) {
            packet = next;
        }
        Some(packet)
    })
}

/// Whether `next` makes `packet` redundant. The ACKs of NEWLEADER and UPTODATE have the counter 0.
/// The leader waits for them, so they stay.
fn supersedes(next: &FromLearner, packet: &FromLearner) -> bool {
    let FromLearner::Ack { zxid: next } = next else {
        return false;
    };
    let FromLearner::Ack { zxid } = packet else {
        return false;
    };
    zxid.counter() > 0 && next.epoch() == zxid.epoch() && next > zxid
}

#[cfg(test)]
mod tests {
    use proto::Zxid;

    use super::*;

    #[test]
    fn only_acks_of_proposals_in_one_epoch_are_coalesced() {
        let ack = |epoch, counter| FromLearner::Ack { zxid: Zxid::new(epoch, counter) };
        let ping = || FromLearner::Ping { zxid: Zxid::ZERO, touched: Default::default() };
        let packets =
            vec![ack(7, 0), ack(7, 1), ack(7, 2), ping(), ack(7, 3), ack(8, 0), ack(8, 5)];
        let buffered: Vec<_> = coalesce_acks(packets).collect();
        assert_eq!(buffered, [ack(7, 0), ack(7, 2), ping(), ack(7, 3), ack(8, 0), ack(8, 5)]);
    }
}
