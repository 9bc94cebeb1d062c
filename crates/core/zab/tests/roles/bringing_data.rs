//! A former standalone server meets two empty ones that have just elected a leader.

use membership::Configuration;
use membership::quorum::Quorums;
use proto::{ServerId, Zxid};
use zab::ServerState::{self, Following, Leading, Looking};
use zab::disk::DiskCommand;
use zab::election::HistoryEnd;
use zab::integrity::{EnsembleId, Integrity};
use zab::member::{Digests, Input, Member, Output, Recovered, Settings};
use zab::wire::{ConfigText, Notification, Status};

use super::{Upto, position, three_voters};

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
