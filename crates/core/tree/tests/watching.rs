//! Which change tells whom, and how often.

use proto::EventKind::{NodeChildrenChanged, NodeCreated, NodeDataChanged, NodeDeleted};
use proto::{AclList, AddWatchMode, CreateKind, EventKind, SetWatches, Txn, WatcherKind, Zxid};
use tree::{Event, Recipients, WatchListing, WatchMemory, WatchSummary, Watches};

use crate::common::*;

type Heard = Vec<(u64, EventKind, String)>;

fn recipients(events: &[(u64, EventKind, &str)]) -> Heard {
    events.iter().map(|(watcher, kind, path)| (*watcher, *kind, (*path).to_owned())).collect()
}

fn world_with(paths: &[&str]) -> World {
    let mut world = World::new();
    paths.iter().for_each(|path| {
        world.done(&create(path));
    });
    world
}

fn listing(watches: &Watches) -> WatchListing {
    let mut listing = WatchListing::default();
    while listing.step(watches) {}
    listing
}

#[test]
fn events_with_the_same_watchers_share_them() {
    let mut world = world_with(&["/a", "/a/b", "/a/c"]);
    for watcher in 0..100 {
        world.watches.add("/a", AddWatchMode::PersistentRecursive, w(watcher));
        world.watches.add_data("/a/b", w(100 + watcher));
        world.watches.add_data("/a/c", w(100 + watcher));
    }
    world.done(&Txn::Multi(vec![set_data("/a/b", "1", 1), set_data("/a/c", "1", 1)]));
    let sets = |event: &Event| -> Vec<_> {
        event.recipients.iter().map(|set| set.as_slice().as_ptr()).collect()
    };
    assert_eq!(sets(&world.events[0]), sets(&world.events[1]));
    assert_eq!(world.events[0].watchers().len(), 200);
    assert_eq!(world.watches.watch_count(), 100);
}

#[test]
fn many_watches_are_listed_and_removed_in_bounded_steps() {
    let mut watches = Watches::new();
    (0..10_000).for_each(|number| watches.add_data(&format!("/{number}"), w(1)));
    assert!(WatchListing::default().step(&watches));
    assert_eq!(listing(&watches).by_watcher()[0].1.len(), 10_000);
    assert!(!watches.remove_watcher_step(w(1), 100));
    assert_eq!(watches.watch_count_of(w(1)), 9_900);
    watches.add_data("/late", w(1));
    while !watches.remove_watcher_step(w(1), 100) {}
    assert_eq!((watches.watch_count(), watches.memory_bytes()), (0, 0));
}

const MEMORY: WatchMemory = WatchMemory { share: 900_000, headroom: 100_000, max: 1_200_000 };

/// Adds up to `count` watches, and returns how many were admitted.
fn add_watches(watches: &mut Watches, watcher: u64, count: usize) -> usize {
    let add = |number: &usize| {
        let path = format!("/{watcher}/{number}");
        let is_admitted = watches.admit([&*path].into_iter(), w(watcher));
        is_admitted.then(|| watches.add_data(&path, w(watcher))).is_some()
    };
    (0..count).take_while(add).count()
}

fn evicted(watches: &mut Watches) -> Vec<u64> {
    watches.evict().into_iter().map(|(watcher, _)| watcher.0).collect()
}

#[test]
fn leaks_leave_room_for_smaller_watchers_and_the_largest_is_evicted_once() {
    let mut watches = Watches::new();
    watches.set_memory(MEMORY);
    add_watches(&mut watches, 1, 100_000);
    assert!((599_000..601_000).contains(&watches.memory_bytes()));
    assert!(watches.admit(["/1/0"].into_iter(), w(1)), "it has that one");
    assert_eq!(add_watches(&mut watches, 2, 500), 500);
    assert_eq!(evicted(&mut watches), [0; 0]);
    add_watches(&mut watches, 3, 100_000);
    assert_eq!(evicted(&mut watches), [1]);
    assert_eq!(evicted(&mut watches), [0; 0]);
}

#[test]
fn a_refused_watcher_is_not_evicted_for_the_watches_of_a_much_larger_one() {
    let mut watches = Watches::new();
    watches.set_memory(MEMORY);
    assert_eq!(add_watches(&mut watches, 1, 3000), 3000);
    for watcher in [2, 3] {
        assert!(add_watches(&mut watches, watcher, 3000) < 1500);
    }
    assert!(watches.memory_bytes() > MEMORY.crowded_bytes());
    assert_eq!(evicted(&mut watches), [0; 0]);
    add_watches(&mut watches, 1, 100_000);
    assert_eq!(evicted(&mut watches), [1]);
}

#[test]
fn a_watcher_renews_what_it_had_when_the_share_has_shrunk() {
    let mut watches = Watches::new();
    add_watches(&mut watches, 1, 1000);
    let bytes = watches.memory_bytes();
    let mut renews = |headroom| {
        watches.set_memory(WatchMemory { share: bytes * 3 / 4, headroom, max: 2 * bytes });
        watches.remove("/1/7", WatcherKind::Data, w(1));
        let is_admitted = add_watches(&mut watches, 1, 1000) == 1000;
        assert_eq!(evicted(&mut watches), [0; 0]);
        is_admitted
    };
    assert!(renews(bytes / 2) && !renews(0));
}

#[test]
fn many_small_watchers_are_bounded_and_a_lock_still_gets_its_watch() {
    let mut watches = Watches::new();
    watches.set_memory(MEMORY);
    assert!((0..200).all(|watcher| add_watches(&mut watches, watcher, 80) >= 5));
    assert!(watches.memory_bytes() <= MEMORY.max);
    assert_eq!(evicted(&mut watches), [0; 0]);
}

#[test]
fn a_watcher_that_was_never_refused_is_evicted_only_above_the_maximum() {
    let mut watches = Watches::new();
    for (watcher, count) in [(1, 2000), (2, 4000)] {
        add_watches(&mut watches, watcher, count);
    }
    watches.set_memory(MEMORY);
    assert_eq!(evicted(&mut watches), [0; 0]);
    watches.set_memory(WatchMemory { max: MEMORY.share, ..MEMORY });
    assert_eq!(evicted(&mut watches), [2]);
}

#[test]
fn a_standard_watch_fires_once() {
    let mut world = world_with(&["/a"]);
    world.watches.add_data("/a", w(1));
    world.watches.add_data("/a", w(1));
    world.done(&set_data("/a", "1", 1));
    world.done(&set_data("/a", "2", 2));
    assert_eq!(world.recipients(), recipients(&[(1, NodeDataChanged, "/a")]));
    assert_eq!(world.watches.watch_count(), 0);
}

#[test]
fn an_event_has_zxid_and_acl_of_the_node_it_names() {
    let mut world = world_with(&["/a"]);
    world.done(&Txn::SetAcl { path: "/a".into(), acl: AclList::read_only(), version: 1 });
    world.watches.add_data("/a/b", w(1));
    world.watches.add_child("/a", w(2));
    world.done(&create("/a/b"));
    let event = |watcher, kind, path: &str, acl| Event {
        recipients: [Recipients::One(w(watcher))].into(),
        kind,
        path: path.into(),
        zxid: Zxid(3),
        acl,
    };
    let expected = [
        event(1, NodeCreated, "/a/b", AclList::open()),
        event(2, NodeChildrenChanged, "/a", AclList::read_only()),
    ];
    assert_eq!(world.events, expected);
}

#[test]
fn a_deletion_tells_node_and_parent_and_each_watcher_once() {
    let mut world = world_with(&["/a", "/a/b"]);
    world.watches.add_data("/a/b", w(3));
    world.watches.add_data("/a/b", w(1));
    world.watches.add_child("/a/b", w(1));
    world.watches.add_child("/a/b", w(2));
    world.watches.add_child("/a", w(1));
    world.done(&delete("/a/b"));
    let expected = [
        (1, NodeDeleted, "/a/b"),
        (2, NodeDeleted, "/a/b"),
        (3, NodeDeleted, "/a/b"),
        (1, NodeChildrenChanged, "/a"),
    ];
    assert_eq!(world.recipients(), recipients(&expected));
    assert_eq!(world.watches.watch_count(), 0);
}

#[test]
fn the_parent_of_a_top_node_is_the_root() {
    let mut world = World::new();
    world.watches.add_child("/", w(1));
    world.done(&create("/a"));
    assert_eq!(world.recipients(), recipients(&[(1, NodeChildrenChanged, "/")]));
}

#[test]
fn a_persistent_watch_stays() {
    let mut world = World::new();
    world.watches.add("/a", AddWatchMode::Persistent, w(1));
    world.done(&create("/a"));
    world.done(&create("/a/b"));
    world.done(&set_data("/a", "1", 1));
    world.done(&set_data("/a/b", "1", 1));
    world.done(&delete("/a/b"));
    world.done(&delete("/a"));
    let expected = [
        (1, NodeCreated, "/a"),
        (1, NodeChildrenChanged, "/a"),
        (1, NodeDataChanged, "/a"),
        (1, NodeChildrenChanged, "/a"),
        (1, NodeDeleted, "/a"),
    ];
    assert_eq!(world.recipients(), recipients(&expected));
}

#[test]
fn a_recursive_watch_sees_the_subtree_but_no_child_events() {
    let mut world = World::new();
    world.watches.add("/a", AddWatchMode::PersistentRecursive, w(1));
    for path in ["/a", "/a/b", "/a/b/c", "/ab"] {
        world.done(&create(path));
    }
    world.done(&set_data("/a/b/c", "1", 1));
    world.done(&delete("/a/b/c"));
    let expected = [
        (1, NodeCreated, "/a"),
        (1, NodeCreated, "/a/b"),
        (1, NodeCreated, "/a/b/c"),
        (1, NodeDataChanged, "/a/b/c"),
        (1, NodeDeleted, "/a/b/c"),
    ];
    assert_eq!(world.recipients(), recipients(&expected));
}

#[test]
fn a_recursive_watch_on_the_root_sees_everything_once() {
    let mut world = World::new();
    world.watches.add("/", AddWatchMode::PersistentRecursive, w(1));
    world.watches.add("/a", AddWatchMode::PersistentRecursive, w(1));
    world.watches.add_data("/a/b", w(1));
    world.done(&create("/a"));
    world.done(&create("/a/b"));
    world.done(&set_data("/", "1", 1));
    let expected = [(1, NodeCreated, "/a"), (1, NodeCreated, "/a/b"), (1, NodeDataChanged, "/")];
    assert_eq!(world.recipients(), recipients(&expected));
}

#[test]
fn several_modes_on_one_path_are_one_watch() {
    let mut world = world_with(&["/a"]);
    world.watches.add_data("/a", w(1));
    world.watches.add("/a", AddWatchMode::Persistent, w(1));
    world.watches.add("/a", AddWatchMode::PersistentRecursive, w(1));
    assert_eq!(world.watches.watch_count(), 2, "one in each table");
    world.done(&set_data("/a", "1", 1));
    assert_eq!(world.recipients(), recipients(&[(1, NodeDataChanged, "/a")]));
    assert!(!world.watches.contains("/a", WatcherKind::Data, w(1)));
    assert!(world.watches.contains("/a", WatcherKind::Persistent, w(1)));
    assert!(world.watches.remove("/a", WatcherKind::Persistent, w(1)));
    assert!(world.watches.contains("/a", WatcherKind::PersistentRecursive, w(1)));
    assert!(world.watches.contains("/a", WatcherKind::Any, w(1)));
    assert!(world.watches.remove("/a", WatcherKind::Any, w(1)));
    assert!(!world.watches.contains("/a", WatcherKind::Any, w(1)));
    assert!(!world.watches.remove("/a", WatcherKind::Any, w(1)));
}

#[test]
fn kinds_are_removed_apart() {
    let mut world = world_with(&["/a"]);
    world.watches.add_data("/a", w(1));
    world.watches.add_child("/a", w(1));
    assert!(!world.watches.remove("/a", WatcherKind::Data, w(2)));
    assert!(!world.watches.remove("/b", WatcherKind::Data, w(1)));
    assert!(!world.watches.remove("/a", WatcherKind::Persistent, w(1)));
    assert!(world.watches.remove("/a", WatcherKind::Children, w(1)));
    assert!(!world.watches.contains("/a", WatcherKind::Children, w(1)));
    assert!(world.watches.contains("/a", WatcherKind::Data, w(1)));
}

#[test]
fn a_closed_connection_leaves_nothing() {
    let mut world = world_with(&["/a"]);
    for id in [1, 2] {
        world.watches.add_data("/a", w(id));
        world.watches.add_child("/a", w(id));
        world.watches.add("/", AddWatchMode::PersistentRecursive, w(id));
    }
    world.watches.remove_watcher(w(1));
    assert_eq!(world.watches.watch_count(), 3);
    world.done(&delete("/a"));
    assert_eq!(world.recipients(), recipients(&[(2, NodeDeleted, "/a")]));
    world.watches.remove_watcher(w(2));
    world.watches.remove_watcher(w(2));
    assert_eq!(world.watches.watch_count(), 0);
    let nothing = WatchSummary { connections: 0, paths: 0, watches: 0 };
    assert_eq!(world.watches.summary(), nothing);
}

#[test]
fn the_reports_are_about_data_watches_and_sorted() {
    let mut world = world_with(&["/a", "/b"]);
    for (path, id) in [("/b", 2), ("/a", 3), ("/b", 1), ("/c", 9)] {
        world.watches.add_data(path, w(id));
        world.watches.add_child("/x", w(id));
    }
    world.done(&create("/c"));
    let summary = world.watches.summary();
    assert_eq!(summary, WatchSummary { connections: 4, paths: 2, watches: 3 });
    let by_path = [("/a".into(), vec![w(3)]), ("/b".into(), vec![w(1), w(2)])];
    assert_eq!(listing(&world.watches).by_path(), by_path);
    let by_watcher = [
        (w(1), vec!["/b".into()]),
        (w(2), vec!["/b".into()]),
        (w(3), vec!["/a".into()]),
        (w(9), vec![]),
    ];
    assert_eq!(listing(&world.watches).by_watcher(), by_watcher);
    assert_eq!(world.watches.watch_count(), 3 + 4);
}

#[test]
fn a_closed_session_triggers_as_deletions_do() {
    let mut world = World::new();
    world.apply_as(5, &create_kind(EPHEMERAL, "/e"));
    world.watches.add_data("/e", w(1));
    world.watches.add_child("/", w(1));
    world.apply_as(5, &Txn::CloseSession { paths: None });
    let expected = [(1, NodeDeleted, "/e"), (1, NodeChildrenChanged, "/")];
    assert_eq!(world.recipients(), recipients(&expected));
}

#[test]
fn what_fails_or_changes_only_the_acl_triggers_nothing() {
    let mut world = world_with(&["/a"]);
    world.watches.add("/", AddWatchMode::PersistentRecursive, w(1));
    world.watches.add("/", AddWatchMode::Persistent, w(1));
    world.apply(&create("/a"));
    world.apply(&create_kind(CreateKind::Container, "/x/y"));
    world.apply(&delete("/x"));
    world.apply(&set_data("/x", "", 1));
    world.done(&Txn::SetAcl { path: "/a".into(), acl: AclList::read_only(), version: 1 });
    assert_eq!(world.recipients(), []);
}

#[test]
fn a_reconnected_client_hears_what_it_missed_and_watches_the_rest() {
    let mut world = world_with(&["/old", "/new", "/parent"]);
    let seen = world.zxid;
    world.done(&set_data("/new", "1", 1));
    world.done(&create("/parent/child"));
    let strings = |paths: &[&'static str]| paths.iter().map(|path| (*path).into()).collect();
    let request = SetWatches {
        relative_zxid: seen,
        data: strings(&["/old", "/new", "/gone", "/bad/"]),
        exist: strings(&["/old", "/never"]),
        child: strings(&["/old", "/parent", "/gone"]),
        persistent: strings(&["/old"]),
        persistent_recursive: strings(&["/tree"]),
    };
    let World { tree, watches, events, .. } = &mut world;
    watches.set_watches(tree, &request, w(1), events);
    for event in events {
        let acl = if event.kind == NodeDeleted { AclList::empty() } else { AclList::open() };
        assert_eq!((event.zxid, &event.acl), (Zxid(-1), &acl));
    }
    let expected = [
        (1, NodeDataChanged, "/new"),
        (1, NodeDeleted, "/gone"),
        (1, NodeDeleted, "/bad/"),
        (1, NodeCreated, "/old"),
        (1, NodeChildrenChanged, "/parent"),
        (1, NodeDeleted, "/gone"),
    ];
    assert_eq!(world.recipients(), recipients(&expected));
    for (path, kind) in [
        ("/old", WatcherKind::Data),
        ("/never", WatcherKind::Data),
        ("/old", WatcherKind::Children),
        ("/old", WatcherKind::Persistent),
        ("/tree", WatcherKind::PersistentRecursive),
    ] {
        assert!(world.watches.contains(path, kind, w(1)), "{path} {kind:?}");
    }
    assert_eq!(world.watches.summary().paths, 3);
}

/// ZOOKEEPER-4655: a watch that stays does not tell what its client missed, in Java neither. The client
/// reads again, and from then on hears everything.
#[test]
fn zk4655_a_persistent_watch_goes_on_where_the_client_comes_back() {
    let mut world = world_with(&["/a"]);
    let seen = world.zxid;
    world.done(&set_data("/a", "missed", 1));
    world.done(&create("/a/missed"));
    let request = SetWatches {
        relative_zxid: seen,
        persistent: vec!["/a".into()],
        persistent_recursive: vec!["/".into()],
        ..SetWatches::default()
    };
    let World { tree, watches, events, .. } = &mut world;
    watches.set_watches(tree, &request, w(1), events);
    assert_eq!(world.recipients(), []);
    world.done(&set_data("/a", "heard", 2));
    world.done(&set_data("/a/missed", "heard", 1));
    let expected = [(1, NodeDataChanged, "/a"), (1, NodeDataChanged, "/a/missed")];
    assert_eq!(world.recipients(), recipients(&expected));
}
