//! Single traces. The first three are the model's counterexamples to the rules of release 0.2.0.

use super::actions::Action::{self, *};
use super::actions::Fault::*;
use super::actions::Origin::{Session, Writes};
use super::actions::World;
use super::ensemble::{Ensemble, VOTERS};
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
    assert_eq!(served(&world), [(2, 0b10), (3, 0b11)]);
}

#[test]
fn standalone_hosts_do_not_outvote_data() {
    let hosts = World::standalone([Writes(2), Session, Session]);
    let world = replay(hosts, &[Start(1), Start(2), Start(3)]);
    assert_eq!(served(&world), VOTERS.map(|id| (id, 0b11)));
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
fn a_disputed_server_sends_no_snapshot_even_to_get_a_quorum() {
    let fault = Inject(2, InMemory(ValueAndDigest));
    let world = play(&[Crash(1), fault, Write, SnapshotAndPurge(3), Crash(2), Start(1)]);
    assert_eq!(served(&world), []);
}

#[test]
fn a_learner_that_gets_no_snapshot_does_not_keep_the_other_voters_apart() {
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
fn a_first_write_that_is_truncated_does_not_outweigh_foreign_data() {
    let fault = Inject(1, Foreign(1));
    let trace = [WriteOnlyTo(2), fault, Start(1), Disconnect(1), Start(2), Reconnect(1)];
    assert_eq!(served(&replay(World::unused(), &trace)).len(), VOTERS.len());
}

/// Starts `id`, which has the only value. The others must take it, whichever link is slow.
fn assert_data_is_taken(world: &World, id: Id, slow_after_ms: i64) {
    let links = VOTERS.into_iter().flat_map(|from| VOTERS.map(|to| (from, to)));
    for link in links.filter(|(from, to)| from != to) {
        let mut world = world.clone();
        world.ensemble.start(id);
        world.ensemble.run(slow_after_ms);
        world.ensemble.run_with_slow_link(link, 1000);
        let result = world.ensemble.settle(Ensemble::check_at_rest);
        let expected = (Ok(()), Vec::from(VOTERS.map(|id| (id, 0b1))));
        let case = format!("server {id}, link {link:?} is slow after {slow_after_ms} ms");
        assert_eq!((result, served(&world)), expected, "{case}");
    }
}

/// Each step of the first start of the empty servers 2 and 3. Server 1 has data, and is stopped.
fn steps_of_a_first_start() -> Vec<World> {
    let mut world = World::standalone([Writes(1), Writes(0), Writes(0)]);
    world.ensemble.start(2);
    world.ensemble.start(3);
    let mut steps = Vec::new();
    while world.ensemble.is_busy() || served(&world).len() < 2 {
        if world.ensemble.is_busy() {
            steps.push(world.clone());
        }
        world.ensemble.run(1);
    }
    steps
}

#[test]
fn sessions_do_not_outvote_data_while_a_link_is_slow() {
    for id in VOTERS {
        for fault in [WipeAndStandalone, Foreign(1)] {
            let world = replay(World::unused(), &[Inject(id, fault)]);
            (0..40).for_each(|after_ms| assert_data_is_taken(&world, id, after_ms));
        }
    }
}

#[test]
fn a_first_leader_does_not_outvote_data_while_a_link_is_slow() {
    for world in steps_of_a_first_start() {
        (0..40).step_by(5).for_each(|after_ms| assert_data_is_taken(&world, 1, after_ms));
    }
}

#[test]
fn a_member_that_crashed_during_the_first_start_gives_way_to_data() {
    for world in steps_of_a_first_start() {
        for id in [2, 3] {
            let world = replay(world.clone(), &[Crash(id), Start(1), Start(id)]);
            assert_eq!(served(&world), VOTERS.map(|id| (id, 0b1)), "server {id} crashed");
        }
    }
}

#[test]
fn copies_that_have_only_sessions_give_way_to_data() {
    let orders = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
    for copies in [&[2][..], &[3], &[2, 3]] {
        for order in orders {
            let mut world = replay(World::unused(), &[CrashAll, Inject(1, WipeAndStandalone)]);
            for id in copies {
                let disk = world.ensemble.stopped.get_mut(id).unwrap();
                *disk = disk.copy();
            }
            for id in order {
                world.ensemble.start(id);
                world.ensemble.run(3000);
            }
            let result = world.ensemble.settle(Ensemble::check_at_rest);
            let expected = (Ok(()), Vec::from(VOTERS.map(|id| (id, 0b1))));
            assert_eq!((result, served(&world)), expected, "copies {copies:?}, order {order:?}");
        }
    }
}

#[test]
fn a_member_that_crashed_while_it_got_the_sessions_gives_way_to_data() {
    for jobs in 1..9 {
        let crash = [Inject(2, Wipe), Interrupt { starts: 2, jobs, victim: 2 }];
        let mut world = replay(replay(World::unused(), &crash), &[Inject(1, WipeAndStandalone)]);
        if world.ensemble.stopped.contains_key(&2) {
            world.ensemble.start(2);
        }
        let world = replay(world, &[Start(1)]);
        assert_eq!(served(&world), VOTERS.map(|id| (id, 0b1)), "after {jobs} disk jobs");
    }
}
