//! A former standalone server meets two empty ones that have just elected a leader.

use proto::{ServerId, Zxid};
use zab::ServerState::{self, Following, Leading, Looking};
use zab::election::HistoryEnd;
use zab::integrity::{EnsembleId, Integrity};
use zab::member::{Digests, Input, Member, Recovered, Settings};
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
    let config = ConfigText::new("version=0");
    let mut member = Member::new(ServerId(1), Settings::default(), three_voters(), config);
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
