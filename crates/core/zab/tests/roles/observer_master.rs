//! A follower that observers learn from.

use proto::{ServerId, SessionId, Zxid};
use zab::leader::{Closed, Input, Item, LearnerId, Output};
use zab::observer_master::ObserverMaster;
use zab::wire::{ConfigText, FromLeader, FromLearner, PROTOCOL_VERSION, Payload};
use zab::{Epoch, Limits, PeerMisbehaved};

use super::joining::entries;
use super::{Upto, info, txn};

const LAST: Zxid = Zxid(0x2_0000_0003);
const A: LearnerId = LearnerId(1);
const B: LearnerId = LearnerId(2);

struct Script(ObserverMaster);

impl Script {
    /// Server 1, which follows in epoch 2 and knows that (2,3) is committed.
    fn new() -> Self {
        Script::with(Limits::default())
    }

    fn with(limits: Limits) -> Self {
        let config = ConfigText::new("version=0");
        let mut master = ObserverMaster::new(ServerId(1), limits, config);
        master.open(0, Epoch(2), None, Default::default());
        master.commit(LAST, None, &Upto(LAST));
        Script(master)
    }

    /// The same with the observers 4 and 5.
    fn serving() -> Self {
        let mut script = Script::new();
        for (observer, server) in [(A, 4), (B, 5)] {
            script.introduce(observer, server);
            script.hear(observer, ack_epoch(LAST));
            let got = script.hear(observer, FromLearner::Ack { zxid: Zxid::new(2, 0) });
            assert_eq!(got, [to(observer, FromLeader::UpToDate)]);
        }
        script
    }

    fn introduce(&mut self, observer: LearnerId, server: i64) -> Vec<Output> {
        self.feed(Input::Connected(observer));
        let (accepted_epoch, info) = (Epoch(2), info(server));
        self.hear(observer, FromLearner::ObserverInfo { accepted_epoch, info })
    }

    fn hear(&mut self, observer: LearnerId, message: FromLearner) -> Vec<Output> {
        self.feed(Input::Packets(observer, vec![message]))
    }

    fn feed(&mut self, input: Input) -> Vec<Output> {
        self.0.handle(input, &Upto(LAST));
        self.outputs()
    }

    fn commit(&mut self, counter: u32, designated_leader: Option<ServerId>) -> Vec<Output> {
        self.0.commit(Zxid::new(2, counter), designated_leader, &Upto(Zxid::new(2, counter)));
        self.outputs()
    }

    fn outputs(&mut self) -> Vec<Output> {
        std::iter::from_fn(|| self.0.poll_output()).collect()
    }
}

fn ack_epoch(last_zxid: Zxid) -> FromLearner {
    FromLearner::AckEpoch { current_epoch: None, last_zxid }
}

fn to(observer: LearnerId, message: FromLeader) -> Output {
    Output::ToLearner(observer, Item::Packet(message))
}

#[test]
fn an_observer_gets_what_it_misses_and_then_what_is_committed() {
    let mut script = Script::new();
    let protocol_version = PROTOCOL_VERSION;
    let hello = FromLeader::LeaderInfo { epoch: Epoch(2), protocol_version, extension: None };
    assert_eq!(script.introduce(A, 4), [to(A, hello)]);
    let got = script.hear(A, ack_epoch(Zxid::new(2, 1)));
    let config = Some(ConfigText::new("version=0"));
    let want = [
        to(A, FromLeader::Diff { zxid: LAST }),
        Output::ToLearner(A, Item::entries(Zxid::new(2, 1), LAST)),
        to(A, FromLeader::NewLeader { epoch: Epoch(2), config }),
    ];
    assert_eq!(got, want);
    // An observer receives a proposal only once it is committed.
    script.0.propose(txn(2, 4));
    script.0.propose(txn(2, 5));
    assert_eq!(script.outputs(), []);
    assert_eq!(script.commit(4, None), [to(A, FromLeader::Inform(txn(2, 4)))]);
    let leader = ServerId(3);
    let activated = FromLeader::InformAndActivate { txn: txn(2, 5), designated_leader: leader };
    assert_eq!(script.commit(5, Some(leader)), [to(A, activated)]);
}

/// It may come from a server that is further ahead. A Java follower truncates that again.
#[test]
fn an_observer_that_is_ahead_is_not_sent_back() {
    let mut script = Script::new();
    script.introduce(A, 4);
    assert_eq!(script.hear(A, ack_epoch(Zxid::new(2, 5))), []);
    script.0.propose(txn(2, 4));
    script.0.propose(txn(2, 5));
    assert_eq!(script.commit(4, None), []);
    let got = script.commit(5, None);
    assert_eq!(got[0], to(A, FromLeader::Diff { zxid: Zxid::new(2, 5) }));
    assert_eq!(got.len(), 2, "NEWLEADER follows: {got:?}");
}

#[test]
fn a_commit_that_goes_beyond_an_observer_brings_what_it_misses() {
    let mut script = Script::new();
    script.introduce(A, 4);
    assert_eq!(script.hear(A, ack_epoch(Zxid::new(2, 4))), []);
    let got = script.commit(6, None);
    let (after, upto) = (Zxid::new(2, 4), Zxid::new(2, 6));
    assert_eq!(got[0], to(A, FromLeader::Diff { zxid: upto }));
    assert_eq!(got[1], Output::ToLearner(A, Item::entries(after, upto)));
}

#[test]
fn followers_are_sent_to_the_leader() {
    let mut script = Script::new();
    script.feed(Input::Connected(A));
    let hello = FromLearner::FollowerInfo { accepted_epoch: Epoch(2), info: info(2) };
    let why = Closed::Misbehaved(PeerMisbehaved::NoObserver);
    assert_eq!(script.hear(A, hello), [Output::Close(A, why)]);
}

#[test]
fn a_server_that_comes_again_replaces_its_old_connection() {
    let mut script = Script::serving();
    let got = script.introduce(LearnerId(3), 4);
    assert_eq!(got[0], Output::Close(A, Closed::Replaced));
    assert_eq!(script.0.observer_views().count(), 2);
}

#[test]
fn answers_go_to_the_observer_that_asked() {
    let mut script = Script::serving();
    let (session, timeout_ms) = (SessionId(7), 4000);
    let got = script.hear(B, FromLearner::Revalidate { session, timeout_ms });
    assert_eq!(got, [Output::Revalidate { learner: B, session, timeout_ms }]);
    let record = Some(Zxid::new(2, 9));
    let got = script.feed(Input::Revalidated { learner: B, session, valid: true, record });
    assert_eq!(got, [to(B, FromLeader::Revalidate { session, valid: true, record })]);
    assert_eq!(script.feed(Input::SyncDone(A)), [to(A, FromLeader::Sync)]);
    let touched = Payload::default();
    let pong = FromLearner::Ping { zxid: LAST, touched: touched.clone() };
    assert_eq!(script.hear(A, pong), [Output::Touched(A, touched)]);
}

#[test]
fn observers_are_pinged_twice_in_a_tick() {
    let mut script = Script::serving();
    assert_eq!(script.0.poll_timeout(), Some(1000));
    script.0.timeout(999);
    assert_eq!(script.outputs(), []);
    script.0.timeout(1000);
    let ping = FromLeader::Ping { zxid: LAST };
    assert_eq!(script.outputs(), [to(A, ping.clone()), to(B, ping)]);
    assert_eq!(script.0.poll_timeout(), Some(2000));
}

#[test]
fn a_backlog_comes_from_the_log_but_a_new_server_list_never_does() {
    let mut script = Script::with(Limits { backlog_max_bytes: 1, ..Limits::default() });
    script.introduce(A, 4);
    script.hear(A, ack_epoch(LAST));
    (4..=20).for_each(|counter| script.0.propose(txn(2, counter)));
    let from_log = |after, upto| Output::ToLearner(A, entries(after, upto));
    assert_eq!(script.commit(9, None), [to(A, FromLeader::Inform(txn(2, 4)))]);
    assert_eq!(script.hear(A, FromLearner::Ack { zxid: Zxid::new(2, 0) }), [from_log(4, 9)]);
    assert_eq!(script.commit(15, None), []);
    assert_eq!(script.feed(Input::EntriesSent(A)), [from_log(9, 15)]);
    let designated_leader = ServerId(3);
    let activated = FromLeader::InformAndActivate { txn: txn(2, 20), designated_leader };
    let want = [from_log(15, 19), to(A, activated), to(A, FromLeader::UpToDate)];
    assert_eq!(script.commit(20, Some(designated_leader)), want);
}
