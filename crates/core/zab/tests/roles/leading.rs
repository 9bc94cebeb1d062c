use membership::quorum::Quorums;
use proto::{ServerId, Zxid};
use zab::disk::{DiskCommand, Durable};
use zab::leader::{Closed, Ended, Input, Item, Leader, LearnerId, Output};
use zab::wire::{
    CUMULATIVE_ACKS_VERSION, ConfigText, FromLeader, FromLearner, LearnerInfo, Payload,
};
use zab::{Epoch, Limits, PeerMisbehaved};

use super::{Upto, info, position, three_voters, txn};

pub const LAST: Zxid = Zxid(0x1_0000_0003);
pub const A: LearnerId = LearnerId(1);
pub const B: LearnerId = LearnerId(2);

pub struct Script {
    pub leader: Leader,
    pub now_ms: i64,
}

impl Script {
    /// Server 3 of 3 with epochs 1 and a history up to (1,3).
    fn new() -> Self {
        Script::with(Limits::default())
    }

    pub fn with(limits: Limits) -> Self {
        Script::of(3, three_voters(), limits, 1)
    }

    /// A server that was elected after it had promised `accepted`.
    pub fn of(me: i64, quorums: Quorums, limits: Limits, accepted: u32) -> Self {
        let config = ConfigText::new("version=0");
        let own = position(accepted, 1, LAST);
        let leader = Leader::new(0, ServerId(me), limits, quorums, config, own);
        Script { leader, now_ms: 0 }
    }

    /// Leading epoch 2 with server 1 as follower A.
    fn broadcasting() -> Self {
        Script::new().established()
    }

    pub fn established(mut self) -> Self {
        self.introduce(A, 1, Epoch(1));
        self.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
        self.hear(A, ack_epoch(1, LAST));
        self.feed(Input::Durable(Durable::CurrentEpoch(Epoch(2))));
        let got = self.hear(A, ack(Zxid::new(2, 0)));
        assert!(got.contains(&Output::Established { epoch: Epoch(2) }), "{got:?}");
        self
    }

    pub fn introduce(&mut self, learner: LearnerId, server: i64, accepted: Epoch) -> Vec<Output> {
        self.feed(Input::Connected(learner));
        let hello = FromLearner::FollowerInfo { accepted_epoch: accepted, info: info(server) };
        self.hear(learner, hello)
    }

    pub fn hear(&mut self, learner: LearnerId, message: FromLearner) -> Vec<Output> {
        self.feed(Input::Packets(learner, vec![message]))
    }

    pub fn feed(&mut self, input: Input) -> Vec<Output> {
        self.leader.handle(self.now_ms, input, &Upto(LAST));
        std::iter::from_fn(|| self.leader.poll_output()).collect()
    }

    pub fn propose(&mut self, counter: u32) -> Vec<Output> {
        let txn = txn(2, counter);
        self.feed(Input::Propose { zxid: txn.zxid, record: txn.record })
    }

    pub fn log_durable(&mut self, counter: u32) -> Vec<Output> {
        self.feed(Input::Durable(Durable::Log { upto: Zxid::new(2, counter) }))
    }
}

pub fn ack(zxid: Zxid) -> FromLearner {
    FromLearner::Ack { zxid }
}

pub fn ack_epoch(current: u32, last_zxid: Zxid) -> FromLearner {
    FromLearner::AckEpoch { current_epoch: Some(Epoch(current)), last_zxid }
}

fn to(learner: LearnerId, message: FromLeader) -> Output {
    Output::ToLearner(learner, Item::Packet(message))
}

fn has_ended(outputs: &[Output]) -> bool {
    outputs.iter().any(|output| matches!(output, Output::Ended(_)))
}

fn leader_info(epoch: u32) -> FromLeader {
    FromLeader::LeaderInfo {
        epoch: Epoch(epoch),
        protocol_version: CUMULATIVE_ACKS_VERSION,
        extension: None,
    }
}

#[test]
fn the_epoch_is_above_every_promise_and_promised_here_first() {
    let mut script = Script::new();
    let got = script.introduce(A, 1, Epoch(4));
    assert_eq!(got, [Output::Disk(DiskCommand::PersistAcceptedEpoch(Epoch(5)))]);
    let got = script.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(5))));
    assert_eq!(got, [to(A, leader_info(5))]);
}

#[test]
fn followers_are_not_blamed_for_the_own_disk() {
    let mut script = Script::new();
    script.introduce(A, 1, Epoch(1));
    script.now_ms = Limits::default().init_ms();
    assert_eq!(script.feed(Input::Timeout), [Output::Ended(Ended::EpochUnwritten)]);
}

/// ZOOKEEPER-2959: observers and unknown servers make no quorum.
#[test]
fn only_followers_that_vote_count() {
    let mut script = Script::new();
    script.feed(Input::Connected(A));
    let hello = FromLearner::ObserverInfo { accepted_epoch: Epoch(1), info: info(1) };
    assert_eq!(script.hear(A, hello), []);
    assert_eq!(script.introduce(B, 9, Epoch(1)), []);
    assert!(!script.introduce(LearnerId(3), 2, Epoch(1)).is_empty());
}

#[test]
fn a_follower_with_more_history_should_lead() {
    let mut script = Script::new();
    script.introduce(A, 1, Epoch(1));
    script.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
    let got = script.hear(A, ack_epoch(1, Zxid::new(1, 4)));
    assert_eq!(got, [Output::Ended(Ended::FollowerIsAhead(ServerId(1)))]);
}

#[test]
fn a_promise_that_was_given_before_does_not_count() {
    let mut script = Script::new();
    script.introduce(A, 1, Epoch(1));
    script.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
    let again = FromLearner::AckEpoch { current_epoch: None, last_zxid: LAST };
    assert_eq!(script.hear(A, again), []);
    script.introduce(B, 2, Epoch(1));
    let got = script.hear(B, ack_epoch(1, LAST));
    assert_eq!(got[0], Output::Disk(DiskCommand::PersistCurrentEpoch(Epoch(2))));
}

#[test]
fn newleader_follows_the_whole_history() {
    let mut script = Script::new();
    script.introduce(A, 1, Epoch(1));
    script.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
    let got = script.hear(A, ack_epoch(1, Zxid::new(1, 1)));
    let config = Some(ConfigText::new("version=0"));
    let want = [
        Output::Disk(DiskCommand::PersistCurrentEpoch(Epoch(2))),
        to(A, FromLeader::Diff { zxid: LAST }),
        Output::ToLearner(A, Item::entries(Zxid::new(1, 1), LAST)),
        to(A, FromLeader::NewLeader { epoch: Epoch(2), config }),
    ];
    assert_eq!(got, want);
    // The leader's own epoch is part of the quorum.
    assert_eq!(script.hear(A, ack(Zxid::new(2, 0))), []);
    let got = script.feed(Input::Durable(Durable::CurrentEpoch(Epoch(2))));
    let want = [
        Output::Established { epoch: Epoch(2) },
        Output::Commit { upto: LAST },
        to(A, FromLeader::UpToDate),
    ];
    assert_eq!(got, want);
    assert_eq!(script.leader.next_zxid(), Some(Zxid::new(2, 1)));
}

#[test]
fn a_quorum_commits() {
    let mut script = Script::broadcasting();
    let got = script.propose(1);
    assert_eq!(
        got,
        [Output::Disk(DiskCommand::Append(txn(2, 1))), to(A, FromLeader::Proposal(txn(2, 1)))]
    );
    assert_eq!(script.hear(A, ack(Zxid::new(2, 1))), []);
    let zxid = Zxid::new(2, 1);
    let got = script.log_durable(1);
    assert_eq!(got, [to(A, FromLeader::Commit { zxid }), Output::Commit { upto: zxid }]);
}

/// A follower with cumulative ACKs gets only the last COMMIT. Java followers get each one.
#[test]
fn commits_are_cumulative_for_oxkeeper_followers() {
    let mut script = Script::broadcasting();
    let info = LearnerInfo { protocol_version: CUMULATIVE_ACKS_VERSION, ..info(2) };
    script.feed(Input::Connected(B));
    script.hear(B, FromLearner::FollowerInfo { accepted_epoch: Epoch(1), info });
    script.hear(B, ack_epoch(1, LAST));
    script.hear(B, ack(Zxid::new(2, 0)));
    (1..=4).for_each(|counter| drop(script.propose(counter)));
    let commit = |counter| FromLeader::Commit { zxid: Zxid::new(2, counter) };
    let want = [
        to(A, commit(1)),
        to(A, commit(2)),
        to(A, commit(3)),
        to(B, commit(3)),
        Output::Commit { upto: Zxid::new(2, 3) },
    ];
    assert_eq!(script.hear(B, ack(Zxid::new(2, 3))), []);
    assert_eq!(script.log_durable(3), want);
}

/// The others do not wait for a slow disk that the quorum does not need. If it stalls, one of them
/// should lead.
#[test]
fn a_leader_with_a_slow_disk_applies_what_the_others_have_and_gives_way() {
    let mut script = Script::broadcasting();
    script.introduce(B, 2, Epoch(1));
    script.hear(B, ack_epoch(1, LAST));
    script.hear(B, ack(Zxid::new(2, 0)));
    let zxid = Zxid::new(2, 1);
    script.propose(1);
    assert_eq!(script.hear(A, ack(zxid)), []);
    assert!(script.hear(B, ack(zxid)).contains(&Output::Commit { upto: zxid }));
    script.log_durable(1);

    let proposal = Zxid::new(2, 2);
    script.propose(2);
    script.hear(A, ack(proposal));
    let limits = Limits::default();
    script.now_ms += limits.sync_ms();
    script.hear(B, ack(proposal));
    assert!(!has_ended(&script.feed(Input::Timeout)));
    script.now_ms += limits.tick_ms;
    script.hear(A, FromLearner::Ping { zxid: proposal, touched: Payload::default() });
    let got = script.feed(Input::Timeout);
    assert!(got.contains(&Output::Ended(Ended::SlowDisk { proposal })), "{got:?}");
}

/// An ACK from an earlier connection is void once the learner is sent TRUNC.
#[test]
fn a_learner_that_comes_back_acknowledges_again() {
    let mut script = Script::broadcasting();
    script.propose(1);
    script.hear(A, ack(Zxid::new(2, 1)));
    script.now_ms += Limits::default().tick_ms + 1;
    script.introduce(B, 1, Epoch(2));
    let again = FromLearner::AckEpoch { current_epoch: None, last_zxid: Zxid::new(2, 1) };
    let got = script.hear(B, again);
    // Java gets the proposal after NEWLEADER (ZOOKEEPER-4394), whose ACK does not commit it.
    let config = Some(ConfigText::new("version=0"));
    let newleader = FromLeader::NewLeader { epoch: Epoch(2), config };
    assert_eq!(got[1..], [to(B, newleader), to(B, FromLeader::Proposal(txn(2, 1)))]);
    assert_eq!(script.log_durable(1), []);
    assert_eq!(script.hear(B, ack(Zxid::new(2, 0))), [to(B, FromLeader::UpToDate)]);
    let got = script.hear(B, ack(Zxid::new(2, 1)));
    assert!(got.contains(&to(B, FromLeader::Commit { zxid: Zxid::new(2, 1) })), "{got:?}");
}

/// Two servers with one id would replace each other endlessly.
#[test]
fn a_follower_that_is_alive_keeps_its_place() {
    let mut script = Script::broadcasting();
    let double = Closed::Misbehaved(PeerMisbehaved::DuplicateId(ServerId(1)));
    assert_eq!(script.introduce(B, 1, Epoch(2)), [Output::Close(B, double)]);
    script.now_ms += Limits::default().tick_ms + 1;
    let got = script.introduce(LearnerId(3), 1, Epoch(2));
    assert_eq!(got[0], Output::Close(A, Closed::Replaced));
}

/// ZOOKEEPER-4685: an early ack is kept and neither side gives up.
#[test]
fn an_ack_that_overtakes_newleaders_counts_later() {
    let mut script = Script::broadcasting();
    script.introduce(B, 2, Epoch(1));
    script.hear(B, ack_epoch(1, LAST));
    script.propose(1);
    script.log_durable(1);
    assert_eq!(script.hear(B, ack(Zxid::new(2, 1))), []);
    let got = script.hear(B, ack(Zxid::new(2, 0)));
    assert!(got.contains(&to(B, FromLeader::Commit { zxid: Zxid::new(2, 1) })), "{got:?}");
}

#[test]
fn an_ack_of_an_unknown_zxid_closes_the_connection() {
    let mut script = Script::broadcasting();
    let got = script.hear(A, ack(Zxid::new(2, 7)));
    assert!(matches!(got[..], [Output::Close(A, Closed::Misbehaved(_))]), "{got:?}");
}

#[test]
fn a_voter_that_promised_more_gets_an_epoch_above_it() {
    let mut script = Script::broadcasting();
    let got = script.introduce(B, 2, Epoch(8));
    let want = [
        Output::Disk(DiskCommand::PersistAcceptedEpoch(Epoch(8))),
        Output::Ended(Ended::HigherPromise(ServerId(2), Epoch(8))),
    ];
    assert_eq!(got, want);
}

/// Four of five servers began anew, and the fifth comes back with what was there before. If it won
/// an election now, everything written since would be gone.
#[test]
fn a_voter_with_a_history_of_a_later_epoch_stays_away() {
    let mut script = Script::broadcasting();
    script.feed(Input::VoterLooking { voter: ServerId(2), peer_epoch: 8 });
    assert_eq!(script.introduce(B, 2, Epoch(8)), [to(B, leader_info(2))]);
}

/// Three servers start at once. The first two agree on the better of them, then the third comes up
/// and one of them turns to it. The first is not notified, and it would wait for initLimit.
#[test]
fn a_leader_whose_only_supporter_found_a_better_one_gives_up() {
    let wait_ms = 2000;
    let mut script = Script::with(Limits { epoch_wait_max_ms: Some(wait_ms), ..Limits::default() });
    script.feed(Input::VoterLooking { voter: ServerId(1), peer_epoch: 1 });
    let mut ended = None;
    while ended.is_none() {
        script.now_ms = script.leader.poll_timeout().unwrap();
        let got = script.feed(Input::Timeout);
        ended = got.into_iter().find(|output| matches!(output, Output::Ended(_)));
    }
    assert_eq!(ended, Some(Output::Ended(Ended::DisloyalVoter(ServerId(1)))));
    assert!(script.now_ms <= wait_ms + Limits::default().tick_ms, "only after {}", script.now_ms);
}

#[test]
fn a_leader_that_hears_nobody_stops() {
    let mut script = Script::broadcasting();
    let mut ended_ms = None;
    while let Some(due_ms) = script.leader.poll_timeout() {
        script.now_ms = due_ms;
        if script.feed(Input::Timeout).contains(&Output::Ended(Ended::LostQuorum)) {
            ended_ms = Some(due_ms);
        }
    }
    assert_eq!(ended_ms, Some(11_000));
}

/// A follower that left finds no leader as long as this one still reports LEADING.
#[test]
fn a_leader_that_too_few_follow_stops_at_once() {
    let mut script = Script::broadcasting();
    assert_eq!(script.feed(Input::Disconnected(A)), [Output::Ended(Ended::LostQuorum)]);
}

/// A connection can end for one side only. That the follower looks for a leader shows it long
/// before syncLimit is over. A stale notification does no harm: the follower answers the next PING.
#[test]
fn a_follower_that_looks_and_is_silent_is_not_waited_for() {
    let looks = || Input::VoterLooking { voter: ServerId(1), peer_epoch: 2 };
    let mut script = Script::broadcasting();
    for _ in 0..10 {
        script.feed(looks());
        script.now_ms = script.leader.poll_timeout().unwrap();
        assert!(!has_ended(&script.feed(Input::Timeout)));
        script.hear(A, FromLearner::Ping { zxid: LAST, touched: Payload::default() });
    }
    let silent_ms = script.now_ms;
    script.feed(looks());
    while !has_ended(&script.feed(Input::Timeout)) {
        script.now_ms = script.leader.poll_timeout().unwrap();
    }
    let took_ms = script.now_ms - silent_ms;
    assert!(took_ms <= 2 * Limits::default().tick_ms, "only after {took_ms} ms");
}

/// ZOOKEEPER-2678, 4766: with a large tree an election went on forever, because the whole of
/// synchronization had to fit into initLimit. Only a stall of that length is too long.
#[test]
fn zk2678_a_snapshot_transfer_does_not_time_out() {
    let mut script = Script::new();
    script.introduce(A, 1, Epoch(1));
    script.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
    script.hear(A, ack_epoch(1, LAST));
    let init_ms = Limits::default().init_ms();
    for _ in 0..10 {
        script.now_ms += init_ms - 1;
        script.feed(Input::TransferProgress(A));
        let got = script.feed(Input::Timeout);
        assert!(!got.iter().any(|output| matches!(output, Output::Ended(_))), "{got:?}");
    }
    script.now_ms += init_ms;
    assert_eq!(script.feed(Input::Timeout), [Output::Ended(Ended::NotEnoughFollowers)]);
}

/// ZOOKEEPER-1675: a sync is answered when a quorum has confirmed, after it was asked for.
#[test]
fn a_sync_waits_for_a_quorum_that_still_follows() {
    let mut script = Script::broadcasting();
    let ping = FromLeader::Ping { zxid: Zxid::new(2, 0) };
    assert_eq!(script.feed(Input::Sync { asker: None, after: Zxid(i64::MAX) }), [to(A, ping)]);
    let touched = Payload::default();
    let pong = FromLearner::Ping { zxid: Zxid::new(2, 0), touched: touched.clone() };
    let got = script.hear(A, pong);
    assert_eq!(got, [Output::Touched(A, touched), Output::Synced]);
}

#[test]
fn a_sync_does_not_wait_for_that_of_another_server() {
    let mut script = Script::broadcasting();
    script.propose(1);
    script.feed(Input::Sync { asker: Some(A), after: Zxid::new(2, 1) });
    script.feed(Input::Sync { asker: None, after: Zxid::ZERO });
    let pong = FromLearner::Ping { zxid: Zxid::new(2, 1), touched: Payload::default() };
    script.hear(A, pong.clone());
    assert_eq!(script.hear(A, pong), [Output::Touched(A, Payload::default()), Output::Synced]);
    assert_eq!(script.leader.pending_syncs(), 1);
}

#[test]
fn a_sync_is_answered_between_the_commits_around_it_and_delays_neither() {
    let mut script = Script::broadcasting();
    script.propose(1);
    script.feed(Input::Sync { asker: Some(A), after: Zxid(i64::MAX) });
    script.propose(2);
    let (first, second) = (Zxid::new(2, 1), Zxid::new(2, 2));
    script.feed(Input::Durable(Durable::Log { upto: second }));
    // No PING is answered.
    let expected = [
        to(A, FromLeader::Commit { zxid: first }),
        to(A, FromLeader::Sync),
        to(A, FromLeader::Commit { zxid: second }),
        Output::Commit { upto: second },
    ];
    assert_eq!(script.hear(A, FromLearner::Ack { zxid: second }), expected);
}

/// ZOOKEEPER-1277: the counter ends before it could run over.
#[test]
fn a_zxid_rollover_forces_a_new_epoch() {
    let limits = Limits { counter_max: 1, ..Limits::default() };
    let mut script = Script::with(limits).established();
    script.propose(1);
    assert_eq!(script.propose(2), [Output::Ended(Ended::ZxidRollover)]);
    assert_eq!(script.leader.next_zxid(), None);
}

#[test]
fn observers_wait_while_others_are_synchronized() {
    let limits = Limits { diff_syncs_max: 1, ..Limits::default() };
    let mut script = Script::with(limits).established();
    let observe = |script: &mut Script, learner, server| {
        script.feed(Input::Connected(learner));
        let accepted_epoch = Epoch(1);
        let hello = FromLearner::ObserverInfo { accepted_epoch, info: info(server) };
        script.hear(learner, hello);
        script.hear(learner, ack_epoch(1, LAST))
    };
    let diff = |learner| to(learner, FromLeader::Diff { zxid: LAST });
    assert!(observe(&mut script, B, 4).contains(&diff(B)));
    let (late, again, voter) = (LearnerId(3), LearnerId(4), LearnerId(5));
    let refused = Output::Close(late, Closed::TooManySyncs);
    assert!(observe(&mut script, late, 5).contains(&refused));
    script.introduce(voter, 2, Epoch(1));
    assert!(script.hear(voter, ack_epoch(1, LAST)).contains(&diff(voter)), "a voter never waits");
    script.hear(voter, ack(Zxid::new(2, 0)));
    script.hear(B, ack(Zxid::new(2, 0)));
    assert!(observe(&mut script, again, 5).contains(&diff(again)));
}

#[test]
fn the_acks_of_one_read_commit_in_one_step() {
    let mut script = Script::broadcasting();
    (1..=3).for_each(|counter| _ = script.propose(counter));
    script.log_durable(3);
    let acks = (1..=3).map(|counter| ack(Zxid::new(2, counter))).collect();
    let mut got = script.feed(Input::Packets(A, acks));
    got.retain(|output| matches!(output, Output::Commit { .. }));
    assert_eq!(got, [Output::Commit { upto: Zxid::new(2, 3) }]);
}
