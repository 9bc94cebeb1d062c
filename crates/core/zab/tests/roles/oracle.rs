//! One of two voters that leads, and an oracle that may let it decide alone.

use membership::quorum::{Quorums, Verifier};
use proto::{ServerId, Zxid};
use zab::disk::{DiskCommand, Durable};
use zab::leader::{Ended, Input, LearnerId, Output};
use zab::member::{self, Member, Recovered};
use zab::wire::ConfigText;
use zab::{Epoch, Limits};

use super::leading::{LAST, Script, ack, ack_epoch};
use super::{Upto, position};

const FOLLOWER: LearnerId = LearnerId(1);

fn two_voters() -> Quorums {
    Quorums::new(Verifier::majority([ServerId(1), ServerId(2)]).expect("voters"))
}

/// Server 1 was elected by both after it had promised `accepted`.
fn elected(accepted: u32) -> Script {
    Script::of(1, two_voters(), Limits::default(), accepted)
}

/// It leads epoch 2, and server 2 follows.
fn followed() -> Script {
    follow(elected(1))
}

fn follow(mut script: Script) -> Script {
    script.introduce(FOLLOWER, 2, Epoch(1));
    script.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(2))));
    script.hear(FOLLOWER, ack_epoch(1, LAST));
    script.feed(Input::Durable(Durable::CurrentEpoch(Epoch(2))));
    script.hear(FOLLOWER, ack(Zxid::new(2, 0)));
    assert_eq!(script.leader.established(), Some(Epoch(2)));
    script.feed(Input::Oracle { until_ms: 0 });
    script
}

/// A transaction that is on the disk here.
fn write(script: &mut Script, counter: u32) -> Vec<Output> {
    let mut got = script.propose(counter);
    got.extend(script.log_durable(counter));
    got
}

/// Time passes, and the oracle keeps giving the same answer.
fn pass(script: &mut Script, ms: i64, grants: bool) -> Vec<Output> {
    let mut got = Vec::new();
    for _ in 0..ms / 200 {
        script.now_ms += 200;
        got.extend(script.feed(Input::Timeout));
        let until_ms = script.now_ms + if grants { 2000 } else { 0 };
        got.extend(script.feed(Input::Oracle { until_ms }));
    }
    got
}

fn commits(outputs: &[Output], counter: u32) -> bool {
    outputs.contains(&Output::Commit { upto: Zxid::new(2, counter) })
}

#[test]
fn it_goes_on_alone_when_the_oracle_has_noticed_that_the_other_is_away() {
    let mut script = followed();
    pass(&mut script, 400, false);
    assert!(!commits(&write(&mut script, 1), 1), "the other voter is needed");
    script.feed(Input::Disconnected(FOLLOWER));
    assert!(!commits(&pass(&mut script, 2000, false), 1));
    let got = pass(&mut script, 200, true);
    assert!(got.contains(&Output::Alone(true)) && commits(&got, 1), "{got:?}");
    assert!(commits(&write(&mut script, 2), 2));
}

#[test]
fn whoever_comes_back_counts_when_it_has_the_history() {
    let mut script = followed();
    script.feed(Input::Disconnected(FOLLOWER));
    pass(&mut script, 2000, true);
    let again = LearnerId(2);
    script.introduce(again, 2, Epoch(1));
    script.hear(again, ack_epoch(1, LAST));
    assert!(commits(&write(&mut script, 1), 1), "it does not count yet");
    assert!(script.hear(again, ack(Zxid::new(2, 0))).contains(&Output::Alone(false)));
    assert!(!commits(&write(&mut script, 2), 2), "now it does");
    assert!(commits(&script.hear(again, ack(Zxid::new(2, 2))), 2));
}

#[test]
fn contact_is_back_with_the_other_voter_and_not_only_at_the_next_heartbeat() {
    let limits = Limits { heartbeat_timeout_ms: 1400, ..Limits::default() };
    let mut script = follow(Script::of(1, two_voters(), limits, 1));
    script.feed(Input::Disconnected(FOLLOWER));
    pass(&mut script, 1000, false);
    assert!(script.leader.out_of_contact_since_ms().is_some());
    script.introduce(LearnerId(2), 2, Epoch(1));
    assert_eq!(script.leader.out_of_contact_since_ms(), None);
}

#[test]
fn nothing_is_decided_alone_after_the_grant_is_revoked() {
    let mut script = followed();
    script.feed(Input::Disconnected(FOLLOWER));
    pass(&mut script, 4000, true);
    let got = pass(&mut script, 200, false);
    assert!(got.contains(&Output::Ended(Ended::LostQuorum)), "{got:?}");
}

/// As after a pause of the whole machine: the earlier grant has expired.
#[test]
fn nothing_is_decided_alone_after_the_grant_expires() {
    let mut script = followed();
    script.feed(Input::Disconnected(FOLLOWER));
    pass(&mut script, 4000, true);
    script.now_ms += 2000;
    assert!(!commits(&write(&mut script, 1), 1));
}

/// The epoch was chosen for both, and is one that the other voter would begin alone.
#[test]
fn an_epoch_that_the_other_has_not_promised_is_not_led_alone() {
    let mut script = elected(3);
    script.introduce(FOLLOWER, 2, Epoch(1));
    script.feed(Input::Durable(Durable::AcceptedEpoch(Epoch(4))));
    script.feed(Input::Disconnected(FOLLOWER));
    let got = pass(&mut script, 2000, true);
    assert!(got.contains(&Output::Ended(Ended::NotEnoughFollowers)), "{got:?}");
}

/// The epoch that a server begins when it is elected alone.
fn begins_alone(me: i64) -> Epoch {
    let config = ConfigText::new("version=0");
    let mut member = Member::new(ServerId(me), member::Settings::default(), two_voters(), config);
    let position = position(4, 4, Zxid::new(4, 7));
    let drained = member::Input::Drained(Recovered { position, ..Recovered::default() });
    member.handle(0, drained, &Upto(LAST));
    for now_ms in (0..2000).step_by(200) {
        let input = member::Input::Oracle { until_ms: now_ms + 2000 };
        member.handle(now_ms, input, &Upto(LAST));
        member.handle(now_ms, member::Input::Timeout, &Upto(LAST));
    }
    let begun = std::iter::from_fn(|| member.poll_output()).find_map(|output| match output {
        member::Output::Disk(DiskCommand::PersistAcceptedEpoch(epoch)) => Some(epoch),
        _ => None,
    });
    begun.expect("it leads")
}

/// Java's voters both begin the same epoch when one leads after the other, and then take what each
/// has written for what the other has.
#[test]
fn two_that_lead_alone_never_begin_the_same_epoch() {
    assert_eq!([begins_alone(1), begins_alone(2)], [Epoch(5), Epoch(6)]);
}
