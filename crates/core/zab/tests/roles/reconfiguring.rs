//! Reconfiguration: the required quorums, what is persisted first, and the next leader.

use std::ops::RangeInclusive;

use membership::{Configuration, View};
use proto::{Data, OpCode, ServerId, SessionId, Txn, TxnHeader, TxnRecord, Zxid};
use zab::disk::{DiskCommand, Durable};
use zab::leader::{self, Ended, Item, Leader, LearnerId};
use zab::member::{Input, Member, Output, Recovered, Settings};
use zab::wire::{ConfigText, FromLeader, FromLearner, Notification, ProposedTxn};
use zab::{Epoch, Limits, ServerState, learner};

use super::{Upto, info, position, txn};

const LAST: Zxid = Zxid(0x1_0000_0003);
const R: Zxid = Zxid(0x2_0000_0001);

/// These servers vote.
fn list(voters: &[i64], version: i64) -> Configuration {
    let lines = voters.iter().map(|id| format!("server.{id}=s{id}:1:2:participant\n"));
    let text = lines.collect::<String>() + &format!("version={version:x}");
    Configuration::read(&ConfigText::new(&text)).expect("a list")
}

fn reconfig(next: &Configuration) -> ProposedTxn {
    reconfig_to(Zxid(next.version()), next.text())
}

fn reconfig_to(zxid: Zxid, text: &ConfigText) -> ProposedTxn {
    let op = OpCode::Reconfig.code();
    let header = TxnHeader { client_id: SessionId(1), cxid: 1, zxid, time_ms: 0, op };
    let data = Data::new(text.as_str().as_bytes());
    let txn = Txn::Reconfig { path: "/zookeeper/config".into(), data, version: -1 };
    let mut record = Vec::new();
    TxnRecord { header, txn, digest: None, writer: None }.encode(&mut record);
    ProposedTxn { zxid, record: record.into() }
}

/// Server 1 leads epoch 2 of servers 1 to 3; 2 to 5 follow.
struct Script(Leader);

impl Script {
    fn new() -> Self {
        let view = View::new(list(&[1, 2, 3], 5), None);
        let own = position(1, 1, LAST);
        let leader = Leader::dynamic(0, ServerId(1), Limits::default(), view, own);
        Script(leader).followed_by(2..=5)
    }

    /// They have its history, and it leads epoch 2.
    fn followed_by(self, servers: RangeInclusive<i64>) -> Self {
        let mut script = self;
        for server in servers.clone() {
            let learner = LearnerId(server as u64);
            script.feed(leader::Input::Connected(learner));
            let accepted_epoch = Epoch(1);
            script.hear(server, FromLearner::FollowerInfo { accepted_epoch, info: info(server) });
        }
        script.feed(leader::Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
        for server in servers.clone() {
            let current_epoch = Some(Epoch(1));
            script.hear(server, FromLearner::AckEpoch { current_epoch, last_zxid: LAST });
        }
        script.feed(leader::Input::Durable(Durable::CurrentEpoch(Epoch(2))));
        servers.for_each(|server| drop(script.ack(server, Zxid::new(2, 0))));
        assert_eq!(script.0.established(), Some(Epoch(2)));
        script
    }

    fn feed(&mut self, input: leader::Input) -> Vec<leader::Output> {
        self.0.handle(0, input, &Upto(LAST));
        std::iter::from_fn(|| self.0.poll_output()).collect()
    }

    fn hear(&mut self, server: i64, message: FromLearner) -> Vec<leader::Output> {
        self.feed(leader::Input::Packets(LearnerId(server as u64), vec![message]))
    }

    fn ack(&mut self, server: i64, zxid: Zxid) -> Vec<leader::Output> {
        self.hear(server, FromLearner::Ack { zxid })
    }

    fn propose(&mut self, txn: ProposedTxn) -> Vec<leader::Output> {
        let upto = txn.zxid;
        let mut got = self.feed(leader::Input::Propose { zxid: txn.zxid, record: txn.record });
        got.extend(self.feed(leader::Input::Durable(Durable::Log { upto })));
        got
    }
}

fn activated_version(outputs: &[leader::Output]) -> Option<i64> {
    outputs.iter().find_map(|output| match output {
        leader::Output::ToLearner(
            _,
            Item::Packet(FromLeader::CommitAndActivate { designated_leader, .. }),
        ) => Some(designated_leader.0),
        _ => None,
    })
}

#[test]
fn a_change_needs_the_old_quorum_and_the_new_one() {
    let mut script = Script::new();
    let next = list(&[1, 4, 5], R.0);
    let got = script.propose(reconfig(&next));
    // Later log entries depend on it.
    assert_eq!(got[0], leader::Output::Proposed(next.clone()));
    assert!(matches!(got[1], leader::Output::Disk(DiskCommand::Append(_))));
    script.propose(txn(2, 2));
    assert_eq!(activated_version(&script.ack(2, txn(2, 2).zxid)), None);
    assert_eq!(activated_version(&script.ack(3, txn(2, 2).zxid)), None);
    assert_eq!(script.0.committed(), LAST);
    let got = script.ack(4, R);
    assert_eq!(activated_version(&got), Some(1));
    assert!(got.contains(&leader::Output::Activate(next)));
    // From now on the old ones count no more.
    assert_eq!(script.0.committed(), R);
    script.ack(4, txn(2, 2).zxid);
    assert_eq!(script.0.committed(), txn(2, 2).zxid);
}

#[test]
fn a_leader_without_a_vote_commits_nothing_more_and_hands_over() {
    let mut script = Script::new();
    script.propose(reconfig(&list(&[2, 3, 4], R.0)));
    script.propose(txn(2, 2));
    script.ack(2, R);
    // Server 3 has more: the least is lost with it.
    assert_eq!(activated_version(&script.ack(3, txn(2, 2).zxid)), Some(3));
    script.ack(2, txn(2, 2).zxid);
    script.ack(4, txn(2, 2).zxid);
    assert_eq!(script.0.committed(), R);
    for server in [2, 3] {
        assert_eq!(script.feed(leader::Input::Disconnected(LearnerId(server))), []);
    }
    let got = script.feed(leader::Input::Disconnected(LearnerId(4)));
    assert_eq!(got, [leader::Output::Ended(Ended::HandedOver(Some(ServerId(3))))]);
}

/// It was a candidate by a list that others knew of, which is not in the history that won.
#[test]
fn a_leader_that_no_list_lets_vote_hands_over_at_once() {
    let view = View::new(list(&[1, 2, 3], 5), None);
    let own = position(1, 1, LAST);
    let leader = Leader::dynamic(0, ServerId(4), Limits::default(), view, own);
    let mut script = Script(leader).followed_by(1..=2);
    assert!(script.0.is_handing_over());
    script.feed(leader::Input::Disconnected(LearnerId(1)));
    let got = script.feed(leader::Input::Disconnected(LearnerId(2)));
    assert_eq!(got.last(), Some(&leader::Output::Ended(Ended::HandedOver(None))));
}

/// Servers 1 and 2 vote, 3 observes, and 3 and 4 are to vote instead. Returns the epoch that server
/// 1 leads when all have followed it.
fn completes_a_change(observers_history: Zxid) -> Option<Epoch> {
    let old = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2:observer\nversion=5";
    let old = Configuration::read(&ConfigText::new(old)).expect("a list");
    let view = View::new(old, Some(list(&[3, 4], 9)));
    let own = position(1, 1, LAST);
    let mut script = Script(Leader::dynamic(0, ServerId(1), Limits::default(), view, own));
    let accepted_epoch = Epoch(1);
    for server in 2..=4 {
        script.feed(leader::Input::Connected(LearnerId(server as u64)));
        let info = info(server);
        let hello = match server {
            3 => FromLearner::ObserverInfo { accepted_epoch, info },
            _ => FromLearner::FollowerInfo { accepted_epoch, info },
        };
        script.hear(server, hello);
    }
    script.feed(leader::Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
    for (server, last_zxid) in [(2, LAST), (3, observers_history), (4, LAST)] {
        script.hear(server, FromLearner::AckEpoch { current_epoch: Some(Epoch(1)), last_zxid });
    }
    script.feed(leader::Input::Durable(Durable::CurrentEpoch(Epoch(2))));
    (2..=4).for_each(|server| drop(script.ack(server, Zxid::new(2, 0))));
    script.0.established()
}

/// A change that was under way when all servers stopped. It needs the observers that it makes
/// voters.
#[test]
fn who_observes_until_the_change_counts_for_it_unless_its_history_is_lost() {
    assert_eq!(completes_a_change(LAST), Some(Epoch(2)));
    assert_eq!(completes_a_change(Zxid(-1)), None);
}

#[test]
fn only_who_follows_already_can_be_enough() {
    let script = Script::new();
    assert!(script.0.has_synced_quorum(&list(&[4, 5, 6], 7)));
    assert!(!script.0.has_synced_quorum(&list(&[5, 6, 7], 7)));
}

/// A member that has started.
fn member(id: i64, view: View) -> Member {
    let mut member = Member::dynamic(ServerId(id), Settings::default(), view);
    let position = position(1, 1, LAST);
    feed(&mut member, Input::Drained(Recovered { position, ..Recovered::default() }));
    member
}

fn feed(member: &mut Member, input: Input) -> Vec<Output> {
    member.handle(0, input, &Upto(LAST));
    std::iter::from_fn(|| member.poll_output()).collect()
}

fn hear(member: &mut Member, message: FromLeader) -> Vec<Output> {
    feed(member, Input::Learner(learner::Input::Packet(message)))
}

/// Server 4, which knows of servers 1 to 3 and itself, learns the real list and follows `leader`.
/// It has been sent what it misses.
fn synchronizing(known: &Configuration, leader: i64) -> Member {
    let mut member = member(4, View::new(list(&[1, 2, 3, 4], 0), None));
    let vote = |state| Notification {
        state,
        leader: ServerId(leader),
        zxid: LAST,
        round: 1,
        peer_epoch: 2,
        version: 2,
        config: Some(known.text().clone()),
        proposed: None,
        status: None,
    };
    for from in 1..=3 {
        let state = if from == leader { ServerState::Leading } else { ServerState::Following };
        // The first one only brings the list.
        for _ in 0..2 {
            let notification = vote(state);
            feed(&mut member, Input::Notification { from: ServerId(from), notification });
        }
    }
    assert_eq!(member.config(), known.text());
    assert_eq!(member.state(), ServerState::Following, "whoever wants a vote follows without one");
    feed(&mut member, Input::Learner(learner::Input::Connected));
    hear(
        &mut member,
        FromLeader::LeaderInfo { epoch: Epoch(2), protocol_version: 0x10000, extension: None },
    );
    feed(&mut member, Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
    hear(&mut member, FromLeader::Diff { zxid: LAST });
    member
}

/// The same, when it serves clients.
fn newcomer(known: &Configuration, leader: i64) -> Member {
    let mut member = synchronizing(known, leader);
    let config = Some(known.text().clone());
    hear(&mut member, FromLeader::NewLeader { epoch: Epoch(2), config });
    feed(&mut member, Input::Durable(Durable::CurrentEpoch(Epoch(2))));
    hear(&mut member, FromLeader::UpToDate);
    member
}

/// ZOOKEEPER-1783: the list in a newcomer's own file counted as much as that of the ensemble.
#[test]
fn zk1783_a_newcomer_takes_the_list_of_the_ensemble_and_joins() {
    let known = list(&[1, 2, 3], 5);
    let mut member = newcomer(&known, 3);
    let next = list(&[1, 2, 3, 4], R.0);
    let got = hear(&mut member, FromLeader::Proposal(reconfig(&next)));
    let pending = View::new(known, Some(next.clone()));
    assert_eq!(got[0], Output::Disk(DiskCommand::PersistView(pending)));
    assert!(matches!(got.last(), Some(Output::Disk(DiskCommand::Append(_)))));
    let designated_leader = ServerId(3);
    let got = hear(&mut member, FromLeader::CommitAndActivate { zxid: R, designated_leader });
    assert!(got.contains(&Output::Disk(DiskCommand::PersistView(View::new(next, None)))));
    assert!(!got.contains(&Output::Drain), "nothing ends: {got:?}");
}

/// A newcomer during a change received it with NEWLEADER, and treated it as committed.
#[test]
fn a_list_that_is_still_on_its_way_is_not_in_force_with_newleader() {
    let known = list(&[1, 2, 3], 5);
    let next = list(&[1, 2, 4], R.0);
    let mut member = synchronizing(&known, 3);
    let config = Some(next.text().clone());
    hear(&mut member, FromLeader::NewLeader { epoch: Epoch(2), config });
    feed(&mut member, Input::Durable(Durable::CurrentEpoch(Epoch(2))));
    hear(&mut member, FromLeader::UpToDate);
    assert_eq!(member.view(), Some(&View::new(known, Some(next))));
}

/// A list may have any version in its file's name, also one of epochs to come.
#[test]
fn what_the_leader_found_in_its_files_is_in_force_with_it() {
    let known = list(&[1, 2, 3], 5);
    let next = list(&[1, 2, 3, 4], Epoch(9).start().0);
    let mut member = synchronizing(&known, 3);
    let config = Some(next.text().clone());
    hear(&mut member, FromLeader::NewLeader { epoch: Epoch(2), config });
    feed(&mut member, Input::Durable(Durable::CurrentEpoch(Epoch(2))));
    hear(&mut member, FromLeader::UpToDate);
    assert_eq!(member.view(), Some(&View::new(next, None)));
}

#[test]
fn the_designated_leader_begins_without_an_election() {
    let mut member = newcomer(&list(&[1, 2, 3], 5), 3);
    hear(&mut member, FromLeader::Proposal(reconfig(&list(&[1, 2, 4], R.0))));
    let designated_leader = ServerId(4);
    let got = hear(&mut member, FromLeader::CommitAndActivate { zxid: R, designated_leader });
    assert_eq!(got.last(), Some(&Output::Drain));
    let position = position(2, 2, R);
    let got = feed(&mut member, Input::Drained(Recovered { position, ..Recovered::default() }));
    assert!(got.contains(&Output::Lead), "{got:?}");
}

/// A list that was never committed goes when a leader has another one; one that was comes back.
#[test]
fn what_was_only_proposed_counts_until_a_leader_decides() {
    let (old, next) = (list(&[1, 2, 3], 5), list(&[1, 2, 4], 9));
    let mut view = View::new(old.clone(), Some(next.clone()));
    assert!(!view.quorums().is_quorum(|server| server.0 != 1 && server.0 != 4));
    view.see(old.clone());
    assert_eq!(view, View::new(old.clone(), None));
    assert_eq!(view.activate(next.clone()), Some(old));
    assert_eq!(view.activate(list(&[1], 7)), None);
    assert_eq!(view, View::new(next, None));
}

#[test]
fn a_learner_with_a_backlog_hears_of_a_change_like_all_others() {
    let (view, own) = (View::new(list(&[1, 2, 3], 5), None), position(1, 1, LAST));
    let limits = Limits { backlog_max_bytes: 1, ..Limits::default() };
    let mut script = Script(Leader::dynamic(0, ServerId(1), limits, view, own)).followed_by(2..=2);
    script.feed(leader::Input::Connected(LearnerId(3)));
    script.hear(3, FromLearner::FollowerInfo { accepted_epoch: Epoch(1), info: info(3) });
    script.hear(3, FromLearner::AckEpoch { current_epoch: Some(Epoch(1)), last_zxid: LAST });
    let told = |packet| leader::Output::ToLearner(LearnerId(3), Item::Packet(packet));
    script.propose(txn(2, 1));
    let second = told(FromLeader::Proposal(txn(2, 2)));
    assert!(!script.propose(txn(2, 2)).contains(&second));
    let zxid = Zxid::new(2, 3);
    assert!(script.propose(reconfig(&list(&[1, 2], zxid.0))).contains(&second));
    let activated = told(FromLeader::CommitAndActivate { zxid, designated_leader: ServerId(1) });
    assert!(script.ack(2, zxid).contains(&activated));
}

#[test]
fn an_unreadable_list_is_neither_logged_nor_acknowledged() {
    let known = list(&[1, 2, 3], 5);
    let text = ConfigText::new("server.1=s1:1:2:witness\nversion=200000001");
    let proposal = FromLeader::Proposal(reconfig_to(R, &text));
    for (mut member, packet) in [
        (newcomer(&known, 3), proposal.clone()),
        (synchronizing(&known, 3), proposal),
        (synchronizing(&known, 3), FromLeader::NewLeader { epoch: Epoch(2), config: Some(text) }),
    ] {
        let got = hear(&mut member, packet);
        let [Output::Learner(learner::Output::Ended(why)), Output::Drain] = &got[..] else {
            panic!("{got:?}");
        };
        assert!(why.to_string().contains("server.1=s1:1:2:witness"), "{why}");
    }
}
