//! Pages of children, and work that is done in steps.

use peer::Settings;
use proto::jute::{Limits, Put, Reader};
use proto::{AclList, ErrorCode, OpCode, ReplyHeader, Stat};

use super::world::*;

/// The request as `GetChildrenPaginatedRequest` defines it, with a watch.
fn page(path: &str, max_returned: i32, (czxid, offset): (i64, i32)) -> (OpCode, Vec<u8>) {
    let mut body = Vec::new();
    body.put_string(Some(path));
    body.put_i32(max_returned);
    body.put_i64(czxid);
    body.put_i32(offset);
    body.put_bool(true);
    (OpCode::from_code(71).unwrap(), body)
}

/// Reads reach the core only behind a write.
fn read(world: &mut World, request: (OpCode, Vec<u8>)) -> (ErrorCode, Vec<u8>) {
    world.send(1, &[set("/", b""), request]);
    world.sync();
    match world.take().pop() {
        Some(Sent::Reply { err, body, .. }) => (err, body),
        other => panic!("{other:?}"),
    }
}

#[test]
fn pages_fit_the_buffer_and_the_last_one_sets_the_watch() {
    let limits = Limits { max_buffer_bytes: 1000, ..Limits::default() };
    let mut world = World::with(Settings { limits, ..Settings::default() });
    world.open(1);
    world.send(1, &[create("/p", 0)]);
    (0..200).for_each(|n| world.send(1, &[create(&format!("/p/child-{n}"), 0)]));
    let (mut names, mut cursor) = (Vec::new(), (0, 0));
    while cursor != (-1, -1) {
        assert_eq!(world.watches.watch_count(), 0);
        let (err, body) = read(&mut world, page("/p", i32::MAX, cursor));
        assert_eq!(err, ErrorCode::Ok);
        assert!(4 + ReplyHeader::LEN + body.len() <= 1000);
        let mut r = Reader::new(&body);
        let count = r.i32().unwrap();
        names.extend((0..count).map(|_| r.string().unwrap().unwrap().into_owned()));
        assert_eq!(Stat::decode(&mut r).unwrap().num_children, 200);
        cursor = (r.i64().unwrap(), r.i32().unwrap());
        assert!(r.remaining().is_empty());
    }
    assert_eq!(names, Vec::from_iter((0..200).map(|n| format!("child-{n}"))));
    assert_eq!(world.watches.watch_count(), 1);
}

#[test]
fn a_page_needs_a_node_its_permission_and_a_size() {
    let mut world = World::new();
    world.open(1);
    let mut secret = Vec::new();
    secret.put_string(Some("/secret"));
    secret.put_buffer(None);
    let entry = proto::Acl { perms: 30, id: proto::Id::new("world", "anyone") };
    AclList::from(vec![entry]).encode(&mut secret);
    secret.put_i32(0);
    world.send(1, &[(OpCode::Create, secret)]);
    assert_eq!(read(&mut world, page("/secret", 5, (0, 0))).0, ErrorCode::NoAuth);
    assert_eq!(read(&mut world, page("/none", 5, (0, 0))).0, ErrorCode::NoNode);
    assert_eq!(read(&mut world, page("/", 0, (0, 0))).0, ErrorCode::BadArguments);
    assert_eq!(world.watches.watch_count(), 0);
}

#[test]
fn a_session_end_below_large_parents_has_the_digest_of_its_tree() {
    let mut world = World::new();
    world.open(1);
    world.send(1, &[create("/p", 0), create("/p/5", 0), set("/p", &[7; 50_000])]);
    for n in 0..3000 {
        let parent = ["/p/", "/p/5/", "/"][n % 3];
        world.send(1, &[create(&format!("{parent}{n}e"), 1)]);
        // Some are applied, and the others only proposed.
        if n == 2000 {
            world.sync();
        }
    }
    world.send(1, &[close()]);
    world.sync();
    assert_eq!((world.tree.ephemeral_count(), world.tree.digest_mismatches()), (0, 0));
}

#[test]
fn a_sweep_of_many_containers_reaches_the_last_in_steps() {
    let settings = Settings { container_check_ms: 1000, ..Settings::default() };
    let mut world = World::with(settings);
    world.open(1);
    for n in 0..5000 {
        world.send(1, &[(OpCode::CreateContainer, create(&format!("/c{n}"), 4).1)]);
    }
    world.send(1, &[create("/c4999/x", 0), delete("/c4999/x", -1)]);
    world.sync();
    let is_swept = [1000, 1, 1].map(|ms| {
        world.advance(ms);
        world.sync();
        world.tree.find("/c4999").is_none()
    });
    assert_eq!(is_swept, [false, false, true]);
}
