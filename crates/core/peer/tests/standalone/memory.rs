//! The memory limit.

use peer::{CloseReason, OUT_OF_MEMORY, Settings};
use proto::ErrorCode::{NodeExists, Ok};
use proto::jute::{Put, Reader};
use proto::{AclList, ErrorCode, MultiHeader, OpCode, SessionId};

use super::world::{Sent, World, close, create, delete, get, set};

const LIMIT_BYTES: usize = 1 << 20;
const EPHEMERAL: i32 = 1;
const SEQUENTIAL: i32 = 2;
const CONTAINER: i32 = 4;
/// Temporary nodes and first changes may each take a sixteenth.
const TREE_MAX_BYTES: usize = LIMIT_BYTES + LIMIT_BYTES / 8;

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

fn create_with(path: &str, data: &[u8], flags: i32) -> (OpCode, Vec<u8>) {
    let mut body = Vec::new();
    body.put_string(Some(path));
    body.put_buffer(Some(data));
    AclList::open().encode(&mut body);
    body.put_i32(flags);
    (if flags == CONTAINER { OpCode::CreateContainer } else { OpCode::Create }, body)
}

/// Session 2 takes a new lock as Curator does, and the tree is within its bound.
#[track_caller]
fn assert_bounded_with_locks(world: &mut World) {
    world.open(2);
    let lock = [
        create_with("/new", b"", CONTAINER),
        create_with("/new/job", b"", CONTAINER),
        create_with("/new/job/lock-", &[0; 300], EPHEMERAL | SEQUENTIAL),
        set("/new/job/lock-0000000000", &[0; 600]),
    ];
    assert_eq!(results(world, 2, &lock), [Ok; 4]);
    let bytes = world.tree.memory_max_bytes();
    assert!(bytes <= TREE_MAX_BYTES, "{bytes}");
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
    let bytes = full().tree.memory_max_bytes();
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

#[test]
fn no_multi_turns_the_headroom_into_persistent_nodes() {
    let claims = [
        ("/locks/claim", EPHEMERAL, 1000),
        ("/locks/claim", CONTAINER, 0),
        ("/zookeeper/claim", 0, 1000),
    ];
    for (claim, flags, len) in claims {
        let mut world = full();
        for job in 0..1500 {
            let result = create_with(&format!("/{job}"), &vec![0; len], 0);
            let take = create_with(claim, &vec![0; len], flags);
            results(&mut world, 1, &[take, multi(&[delete(claim, -1), result])]);
        }
        assert!(world.tree.find("/0").is_none(), "{claim} {flags}");
        assert_bounded_with_locks(&mut world);
    }
}

#[test]
fn the_data_of_an_ephemeral_does_not_pay_for_a_persistent_node() {
    let mut world = full();
    assert_eq!(results(&mut world, 1, &[create_with("/e", &[0; 1000], EPHEMERAL)]), [Ok]);
    results(&mut world, 1, &[multi(&[set("/e", b""), create("/result", 0)])]);
    assert!(world.tree.find("/result").is_none());
}

#[test]
fn a_container_that_comes_and_goes_within_a_multi_pays_for_nothing() {
    let mut world = full();
    let mut parts = vec![create("/result", 0)];
    (0..10).for_each(|_| parts.extend([create_with("/c", b"", CONTAINER), delete("/c", -1)]));
    results(&mut world, 1, &[multi(&parts)]);
    assert!(world.tree.find("/result").is_none());
}

#[test]
fn floods_of_temporary_nodes_are_bounded_and_leave_room_for_locks() {
    let container = |n| create_with(&format!("/locks/{n}"), b"", CONTAINER);
    let ephemeral = |n| create_with(&format!("/locks/{n}"), &[0; 1000], EPHEMERAL);
    for flood in [Vec::from_iter((0..2000).map(container)), (0..2000).map(ephemeral).collect()] {
        let mut world = full();
        let all = results(&mut world, 1, &flood);
        assert_eq!((all[0], all[1999]), (Ok, OUT_OF_MEMORY));
        assert_bounded_with_locks(&mut world);
    }
    assert_eq!(results(&mut full(), 1, &[create_with("/c", b"data", CONTAINER)]), [OUT_OF_MEMORY]);
}

#[test]
fn ephemerals_that_grow_one_after_the_other_are_bounded() {
    let mut world =
        World::with(Settings { memory_limit_bytes: Some(LIMIT_BYTES), ..Settings::default() });
    for conn in 10..20 {
        world.open(conn);
        results(&mut world, conn, &vec![create("/e", EPHEMERAL | SEQUENTIAL); 500]);
    }
    world.open(1);
    for number in 0..5000 {
        results(&mut world, 1, &[set(&format!("/e{number:010}"), &[0; 250])]);
    }
    assert_bounded_with_locks(&mut world);
}

#[test]
fn every_node_of_a_full_tree_can_be_rewritten_within_the_bound() {
    let mut world = full();
    let paths = (2..).map(|number| format!("/n{number:010}"));
    let paths = paths.take_while(|path| world.tree.find(path).is_some());
    let writes: Vec<_> = paths.map(|path| set(&path, b"DATA")).collect();
    assert!(writes.len() > 4000);
    assert_eq!(results(&mut world, 1, &writes), vec![Ok; writes.len()]);
    assert!(world.tree.memory_bytes() <= TREE_MAX_BYTES, "{}", world.tree.memory_bytes());
    assert_bounded_with_locks(&mut world);
}

#[test]
fn the_child_that_doubles_the_names_of_its_siblings_pays_for_them() {
    let mut world =
        World::with(Settings { memory_limit_bytes: Some(LIMIT_BYTES), ..Settings::default() });
    world.open(1);
    results(&mut world, 1, &[create("/p", 0)]);
    let child = create(&format!("/p/{}", "n".repeat(600)), SEQUENTIAL);
    assert_eq!(results(&mut world, 1, &vec![child; 1024]), [Ok; 1024]);
    assert_eq!(results(&mut world, 1, &[create("/p/last", EPHEMERAL)]), [OUT_OF_MEMORY]);
}

#[test]
fn a_tree_that_was_loaded_above_the_limit_has_room_for_locks() {
    let tree = full().tree;
    let settings = Settings { memory_limit_bytes: Some(LIMIT_BYTES / 4), ..Settings::default() };
    let mut world = World::loaded(settings, tree);
    assert_bounded_with_locks(&mut world);
    let flood = vec![create("/e", EPHEMERAL | SEQUENTIAL); 200];
    assert_eq!(results(&mut world, 2, &flood)[199], OUT_OF_MEMORY);
}
