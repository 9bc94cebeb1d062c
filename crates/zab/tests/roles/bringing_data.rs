//! A former standalone server meets two empty ones that have just elected a leader.

use proto::{ServerId, Zxid};
use zab::ServerState::{self, Following, Leading, Looking};
use zab::election::HistoryEnd;
use zab::integrity::Integrity;
use zab::member::{Input, Member, Recovered, Settings};
use zab::wire::{ConfigText, Notification, Status};

use super::{Upto, position, three_voters};

fn state_after_meeting(own: Zxid, theirs: Zxid) -> ServerState {
    let config = ConfigText::new("version=0");
    let mut member = Member::new(ServerId(1), Settings::default(), three_voters(), config);
    let integrity = Integrity::New;
    let recovered = Recovered { position: position(0, 0, own), integrity, ..Recovered::default() };
    member.handle(0, Input::Drained(recovered), &Upto(own));
    for (from, state) in [(3, Leading), (2, Following)] {
        let history_end = HistoryEnd { peer_epoch: 0, zxid: theirs };
        let notification = Notification {
            state,
            leader: ServerId(3),
            zxid: theirs,
            round: 1,
            peer_epoch: 0,
            version: Notification::VERSION,
            config: None,
            proposed: None,
            status: Some(Box::new(Status { integrity, history_end, ..Status::default() })),
        };
        member.handle(0, Input::Notification { from: ServerId(from), notification }, &Upto(own));
    }
    member.state()
}

#[test]
fn a_new_member_with_data_does_not_follow_an_empty_leader() {
    assert_eq!(state_after_meeting(Zxid::ZERO, Zxid::ZERO), Following);
    assert_eq!(state_after_meeting(Zxid(2), Zxid(2)), Following);
    assert_eq!(state_after_meeting(Zxid(2), Zxid::ZERO), Looking);
}
