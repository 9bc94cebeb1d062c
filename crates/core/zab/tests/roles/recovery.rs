//! Servers from before a recovery, while the recovered server is out of reach.

use membership::{Configuration, View};
use proto::{ServerId, Zxid};
use zab::ServerState::{self, Following, Leading, Looking};
use zab::disk::Durable;
use zab::election::HistoryEnd;
use zab::integrity::{Cause, EnsembleId, RepairReason};
use zab::member::{Input, Member, Output, Recovered, Settings};
use zab::wire::{ConfigText, Notification, Status};
use zab::{Epoch, Recovery};

use super::{Upto, position};

const LAST: Zxid = Zxid(0x1_0000_0005);

fn recovery() -> Recovery {
    Recovery::after(None, Epoch(1), 0).unwrap()
}

fn list(version: i64) -> ConfigText {
    let lines = [1, 2, 3].map(|id| format!("server.{id}=zk{id}:2888:3888:participant\n"));
    ConfigText::new(&format!("{}version={version:x}", lines.concat()))
}

fn old_member(cause: Option<Cause>) -> Member {
    let view = View::new(Configuration::read(&list(0)).unwrap(), None);
    let mut member = Member::dynamic(ServerId(1), Settings::default(), view);
    let ensemble = Some(EnsembleId { value: u64::MAX, is_confirmed: true });
    let mut recovered =
        Recovered { position: position(1, 1, LAST), ensemble, ..Recovered::default() };
    if let Some(cause) = cause {
        recovered.note(Durable::RepairBegun(RepairReason { cause, had: HistoryEnd::default() }));
    }
    member.handle(0, Input::Drained(recovered), &Upto(LAST));
    member
}

fn vote(state: ServerState, peer_epoch: i64, version: i64) -> Notification {
    let history_end = HistoryEnd { peer_epoch, zxid: LAST };
    Notification {
        state,
        leader: ServerId(3),
        zxid: LAST,
        round: 1,
        peer_epoch,
        version: Notification::VERSION,
        config: Some(list(version)),
        proposed: None,
        status: Some(Box::new(Status { history_end, ..Status::default() })),
    }
}

fn notify(member: &mut Member, from: i64, state: ServerState, peer_epoch: i64, version: i64) {
    let notification = vote(state, peer_epoch, version);
    member.handle(0, Input::Notification { from: ServerId(from), notification }, &Upto(LAST));
}

#[test]
fn a_member_that_was_set_aside_follows_no_earlier_leader() {
    let epoch = recovery().epoch();
    for (leaders_epoch, follows) in [(2, false), (i64::from(epoch.0) + 1, true)] {
        let mut member = old_member(Some(Cause::Recovered(ServerId(2), epoch)));
        notify(&mut member, 3, Leading, leaders_epoch, 0);
        notify(&mut member, 2, Following, leaders_epoch, 0);
        assert_eq!(member.learner().is_some(), follows);
    }
}

#[test]
fn a_recovered_list_is_not_taken_second_hand() {
    for (offered, expected) in [(LAST.0, LAST.0), (recovery().list_version(), 0)] {
        let mut member = old_member(None);
        notify(&mut member, 2, Looking, 1, offered);
        assert_eq!(member.view().unwrap().committed().list().version, expected);
    }
}

#[test]
fn recovered_files_without_an_id_do_not_take_over_a_known_ensemble() {
    let own = Some(EnsembleId { value: u64::MAX, is_confirmed: true });
    for origin in [None, own] {
        let recovery = Recovery::after(origin, Epoch(1), 0).unwrap();
        let mut member = old_member(Some(Cause::Recovered(ServerId(3), recovery.epoch())));
        for (from, state) in [(ServerId(3), Leading), (ServerId(2), Following)] {
            let mut notification = vote(state, i64::from(recovery.epoch().0) + 1, 0);
            notification.status.as_mut().unwrap().ensemble = Some(recovery.ensemble());
            member.handle(0, Input::Notification { from, notification }, &Upto(LAST));
        }
        assert_eq!(member.learner().is_some(), origin.is_some());
    }
}

#[test]
fn a_recovery_binds_only_when_the_listed_address_confirms_it() {
    let from = ServerId(3);
    let own = Some(EnsembleId { value: u64::MAX, is_confirmed: true });
    let recovery = Recovery::after(own, Epoch(1), 0).unwrap();
    let mut recovered = vote(Leading, i64::from(recovery.epoch().0) + 1, 0);
    recovered.status.as_mut().unwrap().ensemble = Some(recovery.ensemble());
    let mut member = old_member(None);
    let mut outputs_after = |input| {
        member.handle(0, input, &Upto(LAST));
        Vec::from_iter(std::iter::from_fn(|| member.poll_output()))
    };
    let announced = outputs_after(Input::Notification { from, notification: recovered.clone() });
    assert!(announced.contains(&Output::Confirm(from)) && !announced.contains(&Output::Drain));
    assert_eq!(outputs_after(Input::Confirmed { from, notification: vote(Following, 1, 0) }), []);
    assert!(
        outputs_after(Input::Confirmed { from, notification: recovered }).contains(&Output::Drain)
    );
}
