//! A former standalone server brings data to servers that have none.

use membership::Configuration;
use membership::quorum::{Quorums, Verifier};
use proto::{ServerId, Zxid};
use zab::ServerState::{self, Following, Leading, Looking};
use zab::disk::{DiskCommand, Durable};
use zab::election::HistoryEnd;
use zab::integrity::{EnsembleId, Integrity};
use zab::leader::{self, Ended, LearnerId};
use zab::member::{Digests, Input, Member, Notice, Output, Recovered, Settings};
use zab::wire::{ConfigText, FromLearner, Notification, Status};
use zab::{Epoch, ZabState};

use super::leading::{ack, ack_epoch};
use super::{Upto, info, position, three_voters};

fn report(from: i64, state: ServerState, status: Status) -> Input {
    let notification = Notification {
        state,
        leader: ServerId(3),
        zxid: status.history_end.zxid,
        round: 1,
        peer_epoch: status.history_end.peer_epoch,
        version: Notification::VERSION,
        config: None,
        proposed: None,
        status: Some(Box::new(status)),
    };
    Input::Notification { from: ServerId(from), notification }
}

fn state_after_meeting(own: Zxid, theirs: Zxid) -> ServerState {
    state_after_meeting_among(three_voters(), own, theirs)
}

fn state_after_meeting_among(quorums: Quorums, own: Zxid, theirs: Zxid) -> ServerState {
    let config = ConfigText::new("version=0");
    let mut member = Member::new(ServerId(1), Settings::default(), quorums, config);
    let integrity = Integrity::New;
    let recovered = Recovered { position: position(0, 0, own), integrity, ..Recovered::default() };
    member.handle(0, Input::Drained(recovered), &Upto(own));
    for (from, state) in [(3, Leading), (2, Following)] {
        let history_end = HistoryEnd { peer_epoch: 0, zxid: theirs };
        let status = Status { integrity, history_end, ..Status::default() };
        member.handle(0, report(from, state, status), &Upto(own));
    }
    member.state()
}

#[test]
fn a_new_member_with_data_does_not_follow_an_empty_leader() {
    assert_eq!(state_after_meeting(Zxid::ZERO, Zxid::ZERO), Following);
    assert_eq!(state_after_meeting(Zxid(2), Zxid(2)), Following);
    assert_eq!(state_after_meeting(Zxid(2), Zxid::ZERO), Looking);
}

#[test]
fn an_unused_member_gives_way_only_on_reports_from_after_the_offer() {
    let session = Zxid::new(1, 1);
    let ensemble = Some(EnsembleId { value: 7, is_confirmed: true });
    let history_end = HistoryEnd { peer_epoch: 1, zxid: session };
    let status = |is_unused| Status { ensemble, history_end, is_unused, ..Status::default() };
    for is_leader_unused in [false, true] {
        let config = ConfigText::new("version=0");
        let mut member = Member::new(ServerId(1), Settings::default(), three_voters(), config);
        let position = position(1, 1, session);
        let restored = Status { integrity: Integrity::New, history_end, ..Status::default() };
        for input in [
            Input::Digests(Digests { unused_upto: Some(session), ..Digests::default() }),
            Input::Drained(Recovered { position, ensemble, ..Recovered::default() }),
            report(3, Leading, status(true)),
            report(2, Following, status(true)),
            report(2, Looking, restored),
        ] {
            member.handle(0, input, &Upto(session));
        }
        assert!(member.learner().is_some());
        member.handle(0, report(3, Leading, status(is_leader_unused)), &Upto(session));
        assert_eq!(member.learner().is_none(), is_leader_unused);
    }
}

#[test]
fn a_member_with_data_that_cannot_lead_follows_an_empty_leader() {
    let list =
        "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\ngroup.1=1:2:3\nweight.1=0\nversion=0";
    let list = Configuration::read(&ConfigText::new(list)).unwrap();
    let quorums = Quorums::new(list.verifier().clone());
    assert_eq!(state_after_meeting_among(quorums, Zxid(2), Zxid::ZERO), Following);
}

/// Whether a server without data and without an ensemble id gives way to a newcomer with data.
fn gives_way_beside(third: Status) -> bool {
    let config = ConfigText::new("version=0");
    let mut member = Member::new(ServerId(1), Settings::default(), three_voters(), config);
    let newcomer = Status {
        integrity: Integrity::Joining,
        history_end: HistoryEnd { peer_epoch: 0, zxid: Zxid(2) },
        supports_forwarding: true,
        ..Status::default()
    };
    let position = position(1, 1, Zxid::ZERO);
    for input in [
        Input::Drained(Recovered { position, ..Recovered::default() }),
        report(2, Looking, newcomer),
        report(3, Looking, third),
    ] {
        member.handle(0, input, &Upto(Zxid::ZERO));
    }
    std::iter::from_fn(|| member.poll_output())
        .any(|output| matches!(output, Output::Disk(DiskCommand::BeginRepair(_))))
}

#[test]
fn a_server_keeps_its_vote_only_for_an_earlier_release_that_needs_it() {
    let history_end = HistoryEnd { peer_epoch: 1, zxid: Zxid::ZERO };
    let earlier = Status { history_end, ..Status::default() };
    let ensemble = Some(EnsembleId { value: 7, is_confirmed: true });
    assert!(!gives_way_beside(earlier.clone()));
    assert!(gives_way_beside(Status { ensemble, ..earlier.clone() }));
    assert!(gives_way_beside(Status { supports_forwarding: true, ..earlier }));
    assert!(gives_way_beside(Status { integrity: Integrity::Joining, ..Status::default() }));
}

/// The history of a server that has had a leader, and no transaction.
const UNUSED: HistoryEnd = HistoryEnd { peer_epoch: 1, zxid: Zxid::ZERO };
/// The history of a former standalone server.
const DATA: HistoryEnd = HistoryEnd { peer_epoch: 0, zxid: Zxid(2) };

/// The status of a server of an earlier release that has no ensemble id.
fn earlier(integrity: Integrity, history_end: HistoryEnd) -> Status {
    Status { integrity, history_end, ..Status::default() }
}

/// A vote for server 3 with an unused history, whatever the sender's own history is. No round of the
/// receiver is later.
fn vote_for_unused(from: i64, status: Status) -> Input {
    let mut input = report(from, Looking, status);
    if let Input::Notification { notification: vote, .. } = &mut input {
        (vote.peer_epoch, vote.zxid, vote.round) = (UNUSED.peer_epoch, UNUSED.zxid, 9);
    }
    input
}

fn started(me: i64, quorums: Quorums, integrity: Integrity, end: HistoryEnd) -> Member {
    let settings = Settings { new_ensemble_id: 7, ..Settings::default() };
    let list = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nversion=0";
    let mut member = Member::new(ServerId(me), settings, quorums, ConfigText::new(list));
    let epoch = u32::try_from(end.peer_epoch).unwrap();
    let position = position(epoch, epoch, end.zxid);
    let unused_upto = Some(Zxid::ZERO).filter(|_| end == UNUSED);
    let recovered = Recovered { position, integrity, ..Recovered::default() };
    feed(&mut member, 0, [Input::Digests(Digests { unused_upto, ..Digests::default() })]);
    feed(&mut member, 0, [Input::Drained(recovered)]);
    member
}

fn feed(member: &mut Member, now_ms: i64, inputs: impl IntoIterator<Item = Input>) -> Vec<Output> {
    for input in inputs {
        member.handle(now_ms, input, &Upto(Zxid::ZERO));
    }
    std::iter::from_fn(|| member.poll_output()).collect()
}

#[test]
fn a_newcomer_elects_a_server_without_data_only_if_the_others_cannot() {
    let state_beside = |quorums: Quorums, second: Option<Integrity>| {
        let mut member = started(1, quorums, Integrity::Joining, DATA);
        let second = second.map(|it| vote_for_unused(2, earlier(it, HistoryEnd::default())));
        let third = vote_for_unused(3, earlier(Integrity::Intact, UNUSED));
        feed(&mut member, 0, second.into_iter().chain([third]));
        feed(&mut member, 500, [Input::Timeout]);
        member.state()
    };
    let two_voters = Quorums::new(Verifier::majority([1, 3].map(ServerId)).unwrap());
    assert_eq!(state_beside(three_voters(), Some(Integrity::Joining)), Looking);
    assert_eq!(state_beside(three_voters(), Some(Integrity::Uninitialized)), Following);
    assert_eq!(state_beside(two_voters, None), Following);
}

#[test]
fn a_newcomer_ignores_a_stale_vote_for_a_server_that_has_given_way() {
    let mut member = started(1, three_voters(), Integrity::Joining, DATA);
    let has_given_way = || earlier(Integrity::Joining, HistoryEnd::default());
    feed(&mut member, 0, [report(3, Looking, has_given_way())]);
    let outputs = feed(&mut member, 0, [vote_for_unused(2, has_given_way())]);
    let last_vote = outputs.iter().rev().find_map(|output| match output {
        Output::Notify { notification, .. } => Some(notification.leader),
        _ => None,
    });
    assert_eq!(last_vote, Some(ServerId(1)));
}

#[test]
fn a_newcomer_warns_of_an_earlier_release_that_does_not_give_way() {
    let warns_of = |status| {
        let mut member = started(1, three_voters(), Integrity::Joining, DATA);
        let notice = Output::Notice(Notice::KeepsData { leader: ServerId(3) });
        feed(&mut member, 2000, [report(3, Leading, status)]).contains(&notice)
    };
    let status = earlier(Integrity::Intact, UNUSED);
    assert!(warns_of(status.clone()));
    assert!(!warns_of(Status { supports_forwarding: true, ..status }));
}

/// The same from a Java server.
fn without_status(mut input: Input) -> Input {
    if let Input::Notification { notification, .. } = &mut input {
        notification.status = None;
    }
    input
}

/// The history of a backup, which outranks `UNUSED`.
const BACKUP: HistoryEnd = HistoryEnd { peer_epoch: 3, zxid: Zxid(0x3_0000_0005) };

#[test]
fn beside_a_java_voter_a_newcomer_follows_no_oxkeeper_leader_without_data() {
    for own in [DATA, BACKUP] {
        let mut member = started(1, three_voters(), Integrity::Joining, own);
        let unused = |from, state| report(from, state, earlier(Integrity::Intact, UNUSED));
        feed(&mut member, 0, [without_status(unused(2, Following)), unused(3, Leading)]);
        assert!(member.learner().is_none(), "{own:?}");
    }
}

#[test]
fn beside_a_java_voter_a_later_backup_stands_against_an_unused_ensemble() {
    let stands = |reports: &[Input]| {
        let mut member = started(1, three_voters(), Integrity::Joining, BACKUP);
        let notice = Notice::Supports { candidate: ServerId(1), zxid: BACKUP.zxid };
        feed(&mut member, 0, reports.to_vec()).contains(&Output::Notice(notice))
    };
    let member = |end| report(2, Looking, earlier(Integrity::Intact, end));
    let third = |state, end| report(3, state, earlier(Integrity::Intact, end));
    let java = |state, end| without_status(third(state, end));
    let used = HistoryEnd { zxid: Zxid::new(1, 1), ..UNUSED };
    let later = HistoryEnd { zxid: Zxid::new(3, 6), ..BACKUP };
    let same_epoch = HistoryEnd { zxid: Zxid::new(2, 1), ..BACKUP };
    assert!(stands(&[member(UNUSED), java(Looking, UNUSED)]));
    assert!(stands(&[member(UNUSED), java(Leading, UNUSED)]));
    assert!(stands(&[member(UNUSED), java(Looking, same_epoch)]));
    assert!(!stands(&[member(UNUSED), java(Leading, same_epoch)]), "it may have more by now");
    assert!(!stands(&[member(UNUSED), java(Looking, later)]), "Java has more");
    assert!(!stands(&[member(used), java(Looking, used)]), "the ensemble has data");
    assert!(!stands(&[java(Looking, UNUSED)]), "no member says that there is no data");
    assert!(!stands(&[member(UNUSED), third(Looking, UNUSED)]), "the others can give way");
}

#[test]
fn no_member_gives_way_if_a_silent_one_may_have_data() {
    let gives_way_after = |silent| {
        let five_voters = Quorums::new(Verifier::majority((1..=5).map(ServerId)).unwrap());
        let mut member = started(3, five_voters, Integrity::Intact, UNUSED);
        let current =
            |integrity, end| Status { supports_forwarding: true, ..earlier(integrity, end) };
        feed(&mut member, 0, [report(2, Looking, current(Integrity::Intact, silent))]);
        let unused = |from| report(from, Looking, current(Integrity::Intact, UNUSED));
        let offer = report(1, Looking, current(Integrity::Joining, DATA));
        let outputs = feed(&mut member, 60_000, [offer, unused(4), unused(5)]);
        outputs.iter().any(|output| matches!(output, Output::Disk(DiskCommand::BeginRepair(_))))
    };
    assert!(gives_way_after(UNUSED));
    assert!(!gives_way_after(HistoryEnd { zxid: Zxid::new(1, 1), ..UNUSED }));
}

#[test]
fn an_empty_copy_abstains_beside_data_that_it_outranks() {
    let abstains_beside = |history_end| {
        let mut member = started(3, three_voters(), Integrity::New, UNUSED);
        let other = report(1, Looking, earlier(Integrity::New, history_end));
        let outputs = feed(&mut member, 0, [other]);
        outputs.iter().any(|output| matches!(output, Output::Disk(DiskCommand::BeginRepair(_))))
    };
    assert!(abstains_beside(DATA));
    assert!(!abstains_beside(UNUSED));
}

/// Server 3 leads servers 2 and 4. It has assigned no ensemble id, since it has not heard from server 1.
fn leader_without_id() -> Member {
    let four_voters = Quorums::new(Verifier::majority((1..=4).map(ServerId)).unwrap());
    let mut member = started(3, four_voters, Integrity::Intact, UNUSED);
    let vote = |from| report(from, Looking, earlier(Integrity::Intact, UNUSED));
    feed(&mut member, 0, [vote(2), vote(4)]);
    let from_both = |message: &dyn Fn(i64) -> FromLearner| {
        let learners = [(LearnerId(2), 2), (LearnerId(4), 4)];
        learners
            .map(|(id, server)| Input::Leader(leader::Input::Packets(id, vec![message(server)])))
    };
    let hello = |server| FromLearner::FollowerInfo { accepted_epoch: Epoch(1), info: info(server) };
    feed(&mut member, 500, [Input::Timeout]);
    feed(&mut member, 500, [2, 4].map(|id| Input::Leader(leader::Input::Connected(LearnerId(id)))));
    feed(&mut member, 500, from_both(&hello));
    feed(&mut member, 500, [Input::Durable(Durable::AcceptedEpoch(Epoch(2)))]);
    feed(&mut member, 500, from_both(&|_| ack_epoch(1, Zxid::ZERO)));
    feed(&mut member, 500, [Input::Durable(Durable::CurrentEpoch(Epoch(2)))]);
    feed(&mut member, 500, from_both(&|_| ack(Zxid::new(2, 0))));
    assert_eq!((member.zab_state(), member.ensemble_id()), (ZabState::Broadcast, None));
    member
}

#[test]
fn a_leader_steps_down_for_the_id_that_an_earlier_release_needs_to_give_way() {
    let follower = |from| report(from, Following, earlier(Integrity::Intact, UNUSED));
    let steps_down = |history_end, fourth: Option<Input>| {
        let status = Status { supports_forwarding: true, ..earlier(Integrity::New, history_end) };
        let inputs = [report(1, Looking, status), follower(2)].into_iter().chain(fourth);
        let outputs = feed(&mut leader_without_id(), 500, inputs);
        outputs.contains(&Output::Leader(leader::Output::Ended(Ended::NeedsEnsembleId)))
    };
    assert!(steps_down(DATA, Some(follower(4))));
    assert!(!steps_down(HistoryEnd::default(), Some(follower(4))), "nobody brings data");
    assert!(!steps_down(DATA, Some(without_status(follower(4)))), "a voter runs Java");
    assert!(!steps_down(DATA, None), "a voter does not answer");
}
