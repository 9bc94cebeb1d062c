//! A follower that joins while much is written.

use std::ops::RangeInclusive;

use proto::Zxid;
use zab::leader::{Input, Item, Output};
use zab::wire::FromLeader;
use zab::{Epoch, Limits};

use super::leading::{A, B, LAST, Script, ack, ack_epoch};
use super::txn;

const UP_TO_DATE: Item = Item::Packet(FromLeader::UpToDate);

/// A follows. B has been sent NEWLEADER and two proposals, which is too much.
fn held() -> Script {
    let limits = Limits { backlog_max_bytes: txn(2, 1).record.len(), ..Limits::default() };
    let mut script = Script::with(limits).established();
    script.introduce(B, 2, Epoch(1));
    script.hear(B, ack_epoch(1, LAST));
    assert_eq!(write(&mut script, 1..=1), [proposal(1), commit(1)]);
    assert_eq!(for_b(script.propose(2)), [proposal(2)]);
    script
}

/// Commits with A's help, and returns what B is sent meanwhile.
fn write(script: &mut Script, counters: RangeInclusive<u32>) -> Vec<Item> {
    let each = |n| [script.propose(n), script.log_durable(n), script.hear(A, ack(Zxid::new(2, n)))];
    for_b(counters.flat_map(each).flatten())
}

fn ack_newleader(script: &mut Script) -> Vec<Item> {
    for_b(script.hear(B, ack(Zxid::new(2, 0))))
}

fn for_b(outputs: impl IntoIterator<Item = Output>) -> Vec<Item> {
    let item = |output| match output {
        Output::ToLearner(B, item) => Some(item),
        Output::Close(B, why) => panic!("{why}"),
        _ => None,
    };
    outputs.into_iter().filter_map(item).collect()
}

fn proposal(counter: u32) -> Item {
    Item::Packet(FromLeader::Proposal(txn(2, counter)))
}

fn commit(counter: u32) -> Item {
    Item::Packet(FromLeader::Commit { zxid: Zxid::new(2, counter) })
}

pub fn entries(after: u32, upto: u32) -> Item {
    Item::entries(Zxid::new(2, after), Zxid::new(2, upto))
}

#[test]
fn the_backlog_comes_from_the_log_until_little_is_left() {
    let mut script = held();
    assert_eq!(write(&mut script, 3..=50), []);
    assert_eq!(script.feed(Input::EntriesSent(B)), [], "those were before NEWLEADER");
    assert_eq!(ack_newleader(&mut script), [commit(2), entries(2, 50)]);
    assert_eq!(write(&mut script, 51..=60), []);
    assert_eq!(for_b(script.feed(Input::EntriesSent(B))), [entries(50, 60)]);
    assert_eq!(write(&mut script, 61..=61), []);
    assert_eq!(for_b(script.propose(62)), []);
    let rest = [entries(60, 61), proposal(62), UP_TO_DATE];
    assert_eq!(for_b(script.feed(Input::EntriesSent(B))), rest);
    assert_eq!(script.feed(Input::EntriesSent(B)), []);
    assert_eq!(write(&mut script, 63..=63), [proposal(63), commit(62), commit(63)]);
}

#[test]
fn one_that_the_quorum_needs_gets_what_is_undecided_at_once() {
    let mut script = held();
    script.feed(Input::Disconnected(A));
    assert_eq!(for_b((3..=5).flat_map(|counter| script.propose(counter))), []);
    script.log_durable(5);
    assert_eq!(ack_newleader(&mut script), [proposal(3), proposal(4), proposal(5), UP_TO_DATE]);
    assert_eq!(for_b(script.hear(B, ack(Zxid::new(2, 5)))), [2, 3, 4, 5].map(commit));
}

#[test]
fn rounds_that_stay_short_end_and_those_that_stay_long_do_not() {
    for (each, ends) in [(5, true), (20, false)] {
        let mut script = held();
        write(&mut script, 3..=50);
        ack_newleader(&mut script);
        let is_up_to_date = (0..100).any(|round| {
            write(&mut script, 51 + round * each..=50 + (round + 1) * each);
            for_b(script.feed(Input::EntriesSent(B))).contains(&UP_TO_DATE)
        });
        assert_eq!(is_up_to_date, ends, "{each} transactions a round");
    }
}

#[test]
fn it_is_pinged_and_the_time_of_its_snapshot_does_not_make_it_slow() {
    let mut script = held();
    script.now_ms = 2 * Limits::default().sync_ms();
    write(&mut script, 3..=50);
    ack_newleader(&mut script);
    let ping = Item::Packet(FromLeader::Ping { zxid: Zxid::new(2, 50) });
    assert_eq!(for_b(script.feed(Input::Timeout)), [ping]);
}
