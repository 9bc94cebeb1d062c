use proptest::prelude::*;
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
        let (record, mut changes) = (TxnRecord { header, txn, digest: None }, Vec::new());
        resolve(&record, &self.tree, &mut changes);
        self.tree.apply(&header, &record.txn, None, &mut self.watches, &mut self.events);
        changes
    }

    /// A valid transaction about `path`, if there is one of this kind.
    fn txn(&self, kind: u8, path: &str, acl: AclList) -> Option<Txn> {
        let node = self.tree.find(path).map(|id| self.tree.node(id));
        match (node, kind) {
            (None, _) => self.tree.find(parent_of(path)).map(|_| create(path, acl, path == "/e")),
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

proptest! {
    /// The watch tables are the reference.
    #[test]
    fn a_replay_equals_what_a_connected_client_gets(
        watched in prop::collection::vec((0..4u8, 0..=PATHS.len()), 1..8),
        steps in prop::collection::vec((0..5u8, 0..PATHS.len(), 0..5u8), 0..60),
    ) {
        let (mut world, rules, me) = (World::new(), Rules::default(), WatcherId(1));
        // A hidden event consumes a standard watch only while the client is connected.
        let has_standard = watched.iter().any(|(mode, _)| *mode < 2);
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
        for (kind, at, acl) in steps {
            let acl = if acl == 0 && !has_standard { secret() } else { AclList::open() };
            if let Some(txn) = world.txn(kind, PATHS[at], acl) {
                world.apply(txn).iter().for_each(|change| missed.add(change));
            }
        }
        let mut live = Vec::new();
        for event in world.events.iter().filter(|event| rules.may_read(&event.acl, &[])) {
            prop_assert!(event.zxid > Zxid::ZERO);
            Frame::event(&mut live, event.zxid, event.kind, &event.path);
        }
        prop_assert_eq!(&missed.frames, &live);
        let remaining = missed.remaining(&batches[0]);
        for path in &batches[0].data {
            let is_set = world.watches.contains(path, proto::WatcherKind::Data, me);
            prop_assert_eq!(remaining.data.contains(path), is_set);
        }
    }
}
