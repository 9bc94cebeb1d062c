//! Tests of the changes that transactions resolve to, and of their replay to watches.

use proptest::prelude::*;
use proto::path::is_within;
use proto::{Acl, AddWatchMode, CreateTxn, EphemeralRules, SetWatches, Zxid};
use tree::{Options, WatcherId, Watches};

use super::*;
use crate::Frame;

const PATHS: [&str; 6] = ["/a", "/a/b", "/a/b/c", "/a/d", "/ab", "/e"];
const SESSION: SessionId = SessionId(7);

fn secret() -> AclList {
    AclList::from(vec![Acl { perms: perms::ALL, id: Id::new("ip", "10.0.0.1") }])
}

fn create(path: &str, acl: AclList, ephemeral: bool) -> Txn {
    let (kind, path) = (CreateKind::Create { ephemeral }, path.into());
    Txn::Create(CreateTxn { kind, path, data: Data::NULL, acl, parent_cversion: -1 })
}

fn set(path: &str) -> Txn {
    Txn::SetData { path: path.into(), data: Data::new(b"x"), version: 1 }
}

fn set_acl(path: &str, acl: AclList) -> Txn {
    Txn::SetAcl { path: path.into(), acl, version: 1 }
}

struct World {
    tree: DataTree,
    watches: Watches,
    events: Vec<tree::Event>,
}

impl World {
    fn new() -> Self {
        let options = Options { hash_seed: 0, digest: false, ephemeral: EphemeralRules::default() };
        World { tree: DataTree::new(options), watches: Watches::new(), events: Vec::new() }
    }

    fn apply(&mut self, txn: Txn) -> Vec<Change> {
        let (zxid, op) = (self.tree.last_processed().next(), txn.op().code());
        let header = TxnHeader { client_id: SESSION, cxid: 0, zxid, time_ms: 0, op };
        let (record, mut changes) =
            (TxnRecord { header, txn, digest: None, writer: None }, Vec::new());
        resolve(&record, &self.tree, &mut changes);
        self.tree.apply(&header, &record.txn, None, &mut self.watches, &mut self.events);
        changes
    }

    /// A valid transaction about `path`, if there is one of this kind.
    fn txn(&self, kind: u8, path: &str, acl: AclList) -> Option<Txn> {
        let node = self.tree.find(path).map(|id| self.tree.node(id));
        match (node, kind) {
            (None, _) => self
                .tree
                .find(parent_node(path).unwrap_or("/"))
                .map(|_| create(path, acl, path == "/e")),
            (Some(node), 0) => (node.child_count() == 0).then(|| Txn::Delete { path: path.into() }),
            (Some(_), 1) => Some(set_acl(path, acl)),
            (Some(_), 2) => Some(Txn::CloseSession { paths: None }),
            (Some(_), _) => Some(set(path)),
        }
    }
}

#[test]
fn a_failed_multi_and_an_error_change_nothing() {
    let mut world = World::new();
    let failed = vec![create("/a", AclList::open(), false), Txn::Error { code: -101 }];
    assert_eq!(world.apply(Txn::Multi(failed)), []);
    assert_eq!(world.apply(Txn::Error { code: -101 }), []);
}

#[test]
fn the_end_of_a_session_deletes_its_ephemerals_listed_or_not() {
    for (listed, expected) in [(None, ["/a", "/b"]), (Some(vec!["/b".into()]), ["/b", "/a"])] {
        let mut world = World::new();
        world.apply(create("/b", AclList::open(), true));
        world.apply(create("/a", AclList::open(), true));
        let changes = world.apply(Txn::CloseSession { paths: listed });
        let found: Vec<_> = changes.iter().map(|it| (&*it.path, it.index, it.is_last)).collect();
        assert_eq!(found, [(expected[0], 0, false), (expected[1], 1, true)]);
    }
}

#[test]
fn an_unreadable_ancestor_hides_a_node_unless_the_caller_names_it() {
    let (mut world, rules) = (World::new(), Rules::default());
    let open = |path| create(path, AclList::open(), false);
    let parts = vec![create("/a", secret(), false), open("/a/b"), open("/a/b/c"), set("/a/b/c")];
    let changes = world.apply(Txn::Multi(parts));
    let owner = [Id::new("ip", "10.0.0.1")];
    assert!(changes.iter().all(|it| it.was_readable("/", &rules, &owner)));
    assert!(changes.iter().all(|it| !it.was_readable("/", &rules, &[])));
    assert!(changes[1..].iter().all(|it| it.was_readable("/a/b", &rules, &[])));
}

#[test]
fn a_later_acl_hides_the_past_of_its_own_node_only() {
    let (mut world, rules) = (World::new(), Rules::default());
    let created = world.apply(create("/a", AclList::open(), false)).remove(0);
    world.apply(set_acl("/a", secret()));
    assert!(!created.is_still_readable("/", &world.tree, &rules, &[]));
    let deleted = world.apply(Txn::Delete { path: "/a".into() }).remove(0);
    assert!(!deleted.was_readable("/", &rules, &[]));
    world.apply(create("/a", secret(), false));
    assert!(created.is_still_readable("/", &world.tree, &rules, &[]));
}

fn add_concerning<'a>(
    audience: &mut Audience<'a>,
    missed: &mut MissedEvents<'a>,
    changes: &[Change],
) {
    for change in changes {
        if audience.of(change, |_| missed) == [0] {
            missed.add(change);
        }
    }
}

#[test]
fn a_change_concerns_only_the_replays_that_still_watch_it() {
    let (mut world, rules) = (World::new(), Rules::default());
    let replays = [
        [SetWatches { data: vec!["/a".into()], ..SetWatches::default() }],
        [SetWatches { persistent: vec!["/e".into()], ..SetWatches::default() }],
        [SetWatches {
            persistent_recursive: vec!["/".into(), "/a".into()],
            ..SetWatches::default()
        }],
    ];
    let mut all =
        Vec::from_iter(replays.iter().map(|batches| MissedEvents::new(batches, &rules, &[])));
    let mut audience = Audience::new(replays.iter().map(|batches| &batches[..]));
    world.apply(create("/a", AclList::open(), false));
    for (txn, expected) in
        [(set("/a"), &[0, 2][..]), (set("/a"), &[2]), (set_acl("/a", secret()), &[0, 2])]
    {
        let change = world.apply(txn).remove(0);
        assert_eq!(audience.of(&change, |number| &all[number]), expected);
        expected.iter().for_each(|number| all[*number].add(&change));
    }
}

proptest! {
    /// The watch tables are the reference.
    #[test]
    fn a_replay_equals_what_a_connected_client_gets(
        watched in prop::collection::vec((0..4u8, 0..=PATHS.len()), 1..8),
        steps in prop::collection::vec((0..5u8, 0..PATHS.len()), 0..60),
    ) {
        let (mut world, rules, me) = (World::new(), Rules::default(), WatcherId(1));
        let mut batch = SetWatches::default();
        for (mode, at) in watched {
            let path = PATHS.get(at).copied().unwrap_or("/");
            match mode {
                0 => world.watches.add_data(path, me),
                1 => world.watches.add_child(path, me),
                2 => world.watches.add(path, AddWatchMode::Persistent, me),
                _ => world.watches.add(path, AddWatchMode::PersistentRecursive, me),
            }
            let SetWatches { data, child, persistent, persistent_recursive, .. } = &mut batch;
            [data, child, persistent, persistent_recursive][usize::from(mode)].push(path.into());
        }
        let batches = [batch];
        let mut missed = MissedEvents::new(&batches, &rules, &[]);
        let mut audience = Audience::new([&batches[..]].into_iter());
        for (kind, at) in steps {
            if let Some(txn) = world.txn(kind, PATHS[at], AclList::open()) {
                add_concerning(&mut audience, &mut missed, &world.apply(txn));
            }
        }
        let mut live = Vec::new();
        for event in &world.events {
            prop_assert!(event.zxid > Zxid::ZERO);
            Frame::event(&mut live, event.zxid, event.kind, &event.path);
        }
        prop_assert_eq!(missed.frame_bytes(), live.len());
        prop_assert_eq!(missed.take_frames(), live);
        let remaining = missed.remaining(&batches[0]);
        for path in &batches[0].data {
            let is_set = world.watches.contains(path, proto::WatcherKind::Data, me);
            prop_assert_eq!(remaining.data.contains(path), is_set);
        }
    }

    /// The reference looks at the tree after each transaction.
    #[test]
    fn a_replay_has_the_events_that_were_and_are_visible(
        top in prop::sample::select(vec!["/", "/a", "/a/b"]),
        is_recursive: bool,
        steps in prop::collection::vec((0..4u8, 0..PATHS.len(), 0..4u8), 0..80),
    ) {
        let (mut world, rules) = (World::new(), Rules::default());
        let mut batches = [SetWatches::default()];
        let (mode, list) = if is_recursive {
            (AddWatchMode::PersistentRecursive, &mut batches[0].persistent_recursive)
        } else {
            (AddWatchMode::Persistent, &mut batches[0].persistent)
        };
        list.push(top.into());
        world.watches.add(top, mode, WatcherId(1));
        let hidden = |tree: &DataTree| -> Vec<&str> {
            let is_secret = |id| *tree.node(id).acl() == secret();
            let watched = PATHS.into_iter().filter(|path| is_within(path, top));
            watched.filter(|path| tree.find(path).is_some_and(is_secret)).collect()
        };
        let is_below = |event: &tree::Event, nodes: &[&str]| {
            nodes.iter().any(|node| is_within(&event.path, node))
        };
        let (mut missed, mut visible) = (MissedEvents::new(&batches, &rules, &[]), Vec::new());
        let mut audience = Audience::new([&batches[..]].into_iter());
        for (kind, at, acl) in steps {
            let acl = if acl == 0 { secret() } else { AclList::open() };
            let Some(txn) = world.txn(kind, PATHS[at], acl) else { continue };
            let mut deleted = hidden(&world.tree);
            add_concerning(&mut audience, &mut missed, &world.apply(txn));
            deleted.retain(|path| world.tree.find(path).is_none());
            visible.extend(world.events.drain(..).filter(|it| !is_below(it, &hidden(&world.tree))));
            visible.retain(|event| !is_below(event, &deleted));
        }
        let mut expected = Vec::new();
        for event in visible.iter().filter(|event| !is_below(event, &hidden(&world.tree))) {
            Frame::event(&mut expected, event.zxid, event.kind, &event.path);
        }
        prop_assert_eq!(missed.take_frames(), expected);
    }
}
