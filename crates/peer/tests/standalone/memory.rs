//! The memory limit.

use jute::{Put, Reader};
use peer::{CloseReason, OUT_OF_MEMORY, Settings};
use proto::ErrorCode::{NodeExists, Ok};
use proto::{ErrorCode, MultiHeader, OpCode, SessionId};

use crate::world::{Sent, World, close, create, delete, get, set};

const LIMIT_BYTES: usize = 1 << 20;
const EPHEMERAL: i32 = 1;
const SEQUENTIAL: i32 = 2;

fn results(world: &mut World, conn: u64, requests: &[(OpCode, Vec<u8>)]) -> Vec<ErrorCode> {
    world.send(conn, requests);
    world.sync();
    world.errors()
}

/// Session 1 has filled the tree; `/big` has 10 kB.
fn full() -> World {
    let mut world =
        World::with(Settings { memory_limit_bytes: Some(LIMIT_BYTES), ..Settings::default() });
    world.open(1);
    let first = [create("/locks", 0), create("/big", 0), set("/big", &[0; 10_000])];
    assert_eq!(results(&mut world, 1, &first), [Ok; 3]);
    let all = results(&mut world, 1, &vec![create("/n", SEQUENTIAL); 20_000]);
    assert_eq!((all[0], all[19_999]), (Ok, OUT_OF_MEMORY));
    // Use up what the estimate has left over.
    while results(&mut world, 1, &[create("/n", SEQUENTIAL)]) == [Ok] {}
    world
}

fn multi(parts: &[(OpCode, Vec<u8>)]) -> (OpCode, Vec<u8>) {
    let mut body = Vec::new();
    for (op, part) in parts {
        MultiHeader { op: op.code(), done: false, err: -1 }.encode(&mut body);
        body.extend(part);
    }
    MultiHeader::END.encode(&mut body);
    (OpCode::Multi, body)
}

#[test]
fn writes_that_are_only_proposed_count_towards_the_limit() {
    let bytes = full().tree.memory_bytes();
    assert!((LIMIT_BYTES * 9 / 10..LIMIT_BYTES * 12 / 10).contains(&bytes), "{bytes}");
}

#[test]
fn only_growth_is_refused_and_other_errors_come_first() {
    let mut world = full();
    let requests = [
        (create("/locks", 0), NodeExists),
        (set("/big", &[1; 20_000]), OUT_OF_MEMORY),
        (set("/big", &[1; 10_000]), Ok),
        (get("/big", true), Ok),
        (create("/locks/lock-", EPHEMERAL | SEQUENTIAL), Ok),
        (create("/zookeeper/quota/big", 0), Ok),
        (create("/other", 0), OUT_OF_MEMORY),
        (delete("/big", -1), Ok),
        (close(), Ok),
    ];
    let (requests, expected): (Vec<_>, Vec<_>) = requests.into_iter().unzip();
    assert_eq!(results(&mut world, 1, &requests), expected);
}

#[test]
fn deleting_makes_room() {
    let mut world = full();
    let deletes: Vec<_> = (2..5000).map(|number| delete(&format!("/n{number:010}"), -1)).collect();
    results(&mut world, 1, &deletes);
    assert_eq!(results(&mut world, 1, &[create("/other", 0)]), [Ok]);
}

#[test]
fn a_session_that_floods_ephemerals_leaves_room_for_the_locks_of_others() {
    let mut world =
        World::with(Settings { memory_limit_bytes: Some(LIMIT_BYTES), ..Settings::default() });
    world.open(1);
    world.open(2);
    let flood = vec![create("/e", EPHEMERAL | SEQUENTIAL); 100];
    let is_refused = (0..200).any(|_| results(&mut world, 1, &flood) == [OUT_OF_MEMORY; 100]);
    assert!(is_refused);
    assert_eq!(results(&mut world, 2, &[create("/lock", EPHEMERAL)]), [Ok]);
}

#[test]
fn the_parts_of_a_multi_count_together() {
    let mut world = full();
    let mut check = Vec::new();
    check.put_string(Some("/big"));
    check.put_i32(-1);
    let codes = |world: &mut World, parts: &[(OpCode, Vec<u8>)]| {
        world.send(1, &[multi(parts)]);
        world.sync();
        let [Sent::Reply { body, .. }] = &world.take()[..] else { panic!("one reply") };
        let mut reader = Reader::new(body);
        let mut codes = Vec::new();
        while MultiHeader::decode(&mut reader).unwrap().op == -1 && !reader.remaining().is_empty() {
            codes.push(reader.i32().unwrap());
        }
        codes
    };
    let growing = [(OpCode::Check, check), create("/a", 0), create("/b", 0)];
    assert_eq!(codes(&mut world, &growing), [0, OUT_OF_MEMORY.code(), -2]);
    assert!(world.tree.find("/a").is_none());
    assert_eq!(codes(&mut world, &[create("/a", 0), delete("/big", -1)]), [0; 0]);
    assert!(world.tree.find("/a").is_some());
}

#[test]
fn sessions_have_a_share_of_their_own() {
    let mut world = full();
    let is_refused = |conn: u64| {
        world.connect(conn, SessionId(0), [0; 16]);
        world.sync();
        world.take() == [Sent::Close { conn, reason: CloseReason::OutOfMemory }]
    };
    let opened = (2..1000).position(is_refused);
    assert!(opened.is_some_and(|opened| opened > 100), "{opened:?}");
}
