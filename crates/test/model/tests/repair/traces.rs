//! Single traces. The first three are the model's counterexamples to the rules of release 0.2.0.

use super::actions::Action::{self, *};
use super::actions::Fault::*;
use super::actions::Origin::{Session, Writes};
use super::actions::World;
use super::ensemble::VOTERS;
use super::tree::Corruption::*;
use super::tree::Values;
use crate::network::Id;
use crate::search::replay;

fn play(trace: &[Action]) -> World {
    replay(World::established(&VOTERS, None), trace)
}

fn served(world: &World) -> Vec<(Id, Values)> {
    world.ensemble.serving().map(|(id, server)| (id, server.tree.values)).collect()
}

#[test]
fn copies_do_not_outvote_the_right_tree() {
    let fault = Inject(2, InMemory(ValueAndDigest));
    let world = play(&[Crash(1), fault, Write, SnapshotAndPurge(2), Start(1)]);
    assert_eq!(served(&world), [(1, 0b10), (2, 0b10), (3, 0b11)]);
}

#[test]
fn standalone_hosts_do_not_outvote_data() {
    let hosts = World::standalone([Writes(2), Session, Session]);
    let world = replay(hosts, &[Start(1), Start(2), Start(3)]);
    assert_eq!(served(&world), VOTERS.map(|id| (id, 0b11)));
}

#[test]
fn a_new_disk_that_has_run_standalone_completes_no_quorum() {
    let fault = Inject(3, WipeAndStandalone);
    let world = play(&[Crash(1), Write, Crash(2), fault, Start(1), Start(3)]);
    assert_eq!(served(&world), []);
    let world = replay(world, &[Start(2)]);
    assert_eq!(served(&world), VOTERS.map(|id| (id, 0b11)));
}

#[test]
fn standalone_data_that_has_lost_the_first_election_outvotes_nobody() {
    let interrupt = Interrupt { starts: 2, jobs: 4, victim: 2 };
    let trace = [Start(1), interrupt, Crash(1), Start(2), Start(3), Start(1)];
    let world = replay(World::standalone([Writes(1); 3]), &trace);
    assert_eq!(served(&world), VOTERS.map(|id| (id, 0b100)));
}

#[test]
fn a_snapshot_that_contradicts_its_digest_is_not_installed() {
    let fault = Inject(2, InMemory(Value));
    let world = play(&[Crash(1), Write, fault, SnapshotAndPurge(2), Start(1)]);
    assert_eq!(served(&world), VOTERS.map(|id| (id, 0b11)));
}

#[test]
fn a_write_that_only_the_leader_has_logged_is_truncated() {
    let world = play(&[WriteOnlyTo(2), Write, Start(2)]);
    assert_eq!(served(&world), VOTERS.map(|id| (id, 0b101)));
}

#[test]
fn a_wrong_tree_that_nobody_disputes_is_copied_but_outvotes_nobody() {
    let fault = Inject(2, InMemory(ValueAndDigest));
    let world = play(&[Crash(1), Write, fault, SnapshotAndPurge(2), Crash(3), Start(1)]);
    assert_eq!(served(&world), [(1, 0b10), (2, 0b10)]);
    let world = replay(world, &[Start(3), Write]);
    assert_eq!(served(&world), [(1, 0b110), (2, 0b110), (3, 0b111)]);
}

#[test]
fn a_dispute_withholds_no_snapshot() {
    let fault = Inject(2, InMemory(ValueAndDigest));
    let world = play(&[Crash(1), fault, Write, SnapshotAndPurge(3), Crash(2), Start(1)]);
    assert_eq!(served(&world), [(1, 0b11), (3, 0b11)]);
}

#[test]
fn a_disputed_leader_does_not_keep_the_other_voters_apart() {
    let fault = Inject(2, InSnapshot(ValueAndDigest));
    let world = play(&[fault, WriteOnlyTo(3), Start(2), Start(3), Crash(1), Start(1)]);
    assert!(world.ensemble.leader().is_some());
}

#[test]
fn servers_of_two_ensembles_do_not_answer_each_other_without_end() {
    let trace = [Reconfigure(1), CrashAll, Start(4), Inject(2, Foreign(1)), Start(2)];
    replay(World::established(&[1, 2, 3, 4], None), &trace);
}

#[test]
fn a_server_without_nodes_stays_with_its_ensemble_beside_a_wrong_volume() {
    let fault = Inject(1, Foreign(1));
    let trace = [WriteOnlyTo(2), fault, Start(1), Disconnect(1), Start(2), Reconnect(1)];
    let world = replay(World::unused(), &trace);
    // The write was not acknowledged, and a later leader has not had it.
    assert_eq!(served(&world), [(2, 0), (3, 0)]);
    assert_eq!(world.ensemble.running[&1].disk.files.values(), 0b10);
}

#[test]
fn data_stays_out_of_an_ensemble_without_nodes_and_wins_its_next_election() {
    for fault in [WipeAndStandalone, Foreign(1)] {
        let world = replay(World::unused(), &[Inject(1, fault), Start(1)]);
        assert_eq!(served(&world), [(2, 0), (3, 0)], "{fault:?}");
        let world = replay(world, &[Crash(2), Start(2)]);
        assert_eq!(served(&world), VOTERS.map(|id| (id, 0b1)), "{fault:?}");
    }
}

#[test]
fn a_directory_of_another_ensemble_stays_out_with_its_files() {
    let world = play(&[Inject(1, Foreign(5)), Start(1), Crash(2), Start(2)]);
    assert_eq!(served(&world), [(2, 0b1), (3, 0b1)]);
    assert_eq!(world.ensemble.running[&1].disk.files.values(), 0b10);
}
