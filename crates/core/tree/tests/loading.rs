//! From a snapshot's records to a tree.

use proto::{Acl, AclList, CreateTxn, Data, Id, StatPersisted, Txn, Zxid};
use tree::{LoadError, Loader, SnapshotCursor, ZxidDigest};

use crate::common::*;

fn acl_of(name: &str) -> AclList {
    AclList::from(vec![Acl { perms: 31, id: Id::new("digest", name) }])
}

fn node(loader: &mut Loader, path: &str, acl_key: i64) -> Result<(), LoadError> {
    loader.node(path, (&Data::new(b"d")).into(), acl_key, StatPersisted::default())
}

#[test]
fn what_is_no_tree_is_refused_by_name() {
    let mut loader = Loader::new(options(), &[]);
    assert_eq!(node(&mut loader, "/a", -1), Err(LoadError::NoParent("/a".into())));
    node(&mut loader, "", -1).unwrap();
    assert_eq!(node(&mut loader, "", -1), Err(LoadError::Duplicate("".into())));
    assert_eq!(node(&mut loader, "/a/b", -1), Err(LoadError::NoParent("/a/b".into())));
    assert_eq!(node(&mut loader, "a", -1), Err(LoadError::BadPath("a".into())));
    assert_eq!(node(&mut loader, "/", -1), Err(LoadError::BadPath("/".into())));
    node(&mut loader, "/a", -1).unwrap();
    assert_eq!(node(&mut loader, "/a/", -1), Err(LoadError::BadPath("/a/".into())));
    assert!(loader.finish(Zxid(1), None).is_ok());
    assert_eq!(Loader::new(options(), &[]).finish(Zxid(1), None).err(), Some(LoadError::NoRoot));
}

#[test]
fn a_path_that_occurs_twice_is_refused_however_far_apart() {
    for between in [0, 3000] {
        let mut loader = Loader::new(options(), &[]);
        let others = (0..between).flat_map(|n| [format!("/{n}"), format!("/{}/{n}", n / 2)]);
        let first = ["", "/a", "/a/b"].map(String::from);
        for path in first.into_iter().chain(others).chain(["/a/b".to_owned()]) {
            node(&mut loader, &path, -1).unwrap();
        }
        assert_eq!(loader.finish(Zxid(1), None).err(), Some(LoadError::Duplicate("/a/b".into())));
    }
}

#[test]
fn zookeepers_own_nodes_are_always_there() {
    let mut loader = Loader::new(options(), &[]);
    node(&mut loader, "", -1).unwrap();
    let world = World::around(loader.finish(Zxid(9), None).unwrap());
    assert!(world.has("/zookeeper/quota"));
    assert_eq!(world.acl("/zookeeper/config"), AclList::read_only());
    assert_eq!(world.text("/"), "d");
    assert_eq!(world.tree.last_processed(), Zxid(9));
    assert_eq!(world.tree.digest(), recount(&dump(&world.tree)));
}

#[test]
fn acls_keep_their_meaning_and_unused_ones_go() {
    let acls = [(40, acl_of("a")), (41, AclList::open()), (7, acl_of("unused"))];
    let mut loader = Loader::new(options(), &acls);
    node(&mut loader, "", -1).unwrap();
    node(&mut loader, "/a", 40).unwrap();
    node(&mut loader, "/b", 41).unwrap();
    node(&mut loader, "/lost", 99).unwrap();
    let mut world = World::around(loader.finish(Zxid(9), None).unwrap());
    assert_eq!(world.acl("/a"), acl_of("a"));
    assert_eq!(world.acl("/b"), AclList::open());
    let deny_all = world.acl("/lost");
    assert!(deny_all.entries().iter().all(|entry| entry.perms == 0));
    assert_eq!(world.tree.acls_lost(), 1);
    let plan = world.tree.begin_snapshot();
    let lists: Vec<_> = plan.acls.iter().map(|(_, list)| list.clone()).collect();
    assert_eq!(lists.len(), 3, "a, nobody and the config's: {lists:?}");
    assert!(!lists.contains(&acl_of("unused")));
    // The transaction that made the node brings its ACL back.
    let mut txn = create_of(PLAIN, "/lost", "");
    txn.acl = acl_of("found");
    world.apply(&Txn::Create(txn));
    assert_eq!(world.acl("/lost"), acl_of("found"));
}

#[test]
fn a_quiet_snapshots_digest_is_compared_at_once() {
    for (digest, mismatches) in [(0, 1), (1_371_985_504, 0)] {
        let world = World::new();
        let plan = world.tree.begin_snapshot();
        assert_eq!(plan.digest, ZxidDigest::EMPTY);
        let mut loader = Loader::new(options(), &[]);
        world.tree.walk_snapshot(&plan, &mut SnapshotCursor::default(), 99, &mut |node| {
            loader.node(node.path, node.data, -1, node.stat).unwrap();
        });
        let digest = Some(ZxidDigest { zxid: Zxid(5), version: 2, digest });
        let tree = loader.finish(Zxid(5), digest).unwrap();
        assert_eq!(tree.digest_mismatches(), mismatches);
        assert_eq!(tree.awaited_snapshot_digest(), None);
    }
}

#[test]
fn a_fuzzy_snapshot_is_compared_when_it_is_caught_up() {
    let loaded = |zxid, digest_zxid| {
        let mut loader = Loader::new(options(), &[]);
        node(&mut loader, "", -1).unwrap();
        let digest = ZxidDigest { zxid: Zxid(digest_zxid), version: 2, digest: 1 };
        World::around(loader.finish(Zxid(zxid), Some(digest)).unwrap())
    };
    let mut world = loaded(5, 7);
    world.done(&create("/a"));
    assert_eq!((world.tree.digest_mismatches(), world.tree.last_digest()), (0, None));
    assert!(world.tree.awaited_snapshot_digest().is_some());
    world.done(&create("/b"));
    assert_eq!((world.tree.digest_mismatches(), world.tree.last_digest()), (1, None));
    world.done(&create("/c"));
    assert_eq!(world.tree.last_digest().unwrap().zxid, Zxid(8));
    // The digest of an older epoch or of nothing says nothing.
    assert_eq!(loaded(5, 4).tree.awaited_snapshot_digest(), None);
    assert_eq!(loaded(5, 0).tree.digest_mismatches(), 0);
}

#[test]
fn a_snapshot_may_hold_one_transaction_more_than_its_digest() {
    let set_acl = Txn::SetAcl { path: "/a".into(), acl: AclList::open(), version: 1 };
    let second = Txn::Create(CreateTxn { parent_cversion: 2, ..create_of(PLAIN, "/b", "") });
    let multi = Txn::Multi(vec![set_data("/a", "x", 1), second.clone()]);
    for txn in [second, delete("/a"), set_data("/a", "x", 1), set_acl, multi] {
        let mut world = World::new();
        world.done(&create("/a"));
        let stated = world.tree.last_digest().unwrap();
        let load = |tree: &tree::DataTree, digest| {
            let mut loader = Loader::new(options(), &[]);
            for (path, (data, _, stat)) in dump(tree) {
                loader.node(path.trim_end_matches('/'), (&data).into(), -1, stat).unwrap();
            }
            loader.finish(stated.zxid, Some(ZxidDigest { digest, ..stated })).unwrap()
        };
        let damaged = load(&world.tree, 7);
        world.apply_as(1, &txn);
        let (header, right) = (header(world.zxid, 1, &txn), world.tree.digest());
        let mismatches = |mut tree: tree::DataTree, digest| {
            let mut watches = tree::Watches::new();
            tree.apply(&header, &txn, txn_digest(digest), &mut watches, &mut Vec::new());
            tree.digest_mismatches()
        };
        assert_eq!(mismatches(load(&world.tree, stated.digest), right), 0, "{txn:?}");
        assert_eq!(mismatches(load(&world.tree, stated.digest), 7), 1, "{txn:?}");
        assert_eq!(mismatches(damaged, right), 1, "{txn:?}");
    }
}

#[test]
fn each_snapshot_sees_its_own_version_and_only_in_its_own_tree() {
    let mut world = World::new();
    let mut versions = Vec::new();
    for txn in [create("/a"), create("/a/b"), delete("/a/b"), create("/c"), delete("/a")] {
        versions.push((world.tree.begin_snapshot(), dump(&world.tree)));
        world.done(&txn);
    }
    let nothing = &mut |_: tree::SnapshotNode<'_>| panic!("this is another tree");
    for (plan, expected) in versions {
        assert!(World::new().tree.walk_snapshot(&plan, &mut SnapshotCursor::default(), 9, nothing));
        let mut seen = Dump::new();
        assert!(walk(&world.tree, &mut SnapshotCursor::default(), 99, &plan, &mut seen));
        assert_eq!(seen, expected);
    }
    assert_eq!(world.tree.snapshot_bytes(), 0);
}

#[test]
fn a_parent_that_was_walked_and_removed_still_names_its_children() {
    let mut world = World::new();
    world.done(&create("/a"));
    world.done(&create("/b"));
    world.done(&create("/a/child"));
    let expected = dump(&world.tree);
    let plan = world.tree.begin_snapshot();
    let (mut cursor, mut seen) = (SnapshotCursor::default(), Dump::new());
    walk(&world.tree, &mut cursor, 5, &plan, &mut seen);
    assert!(seen.contains_key("/a") && !seen.contains_key("/a/child"));
    for txn in [delete("/a/child"), delete("/a"), create("/c"), create("/c/d")] {
        world.done(&txn);
    }
    assert!(walk(&world.tree, &mut cursor, 9, &plan, &mut seen));
    assert_eq!(seen, expected);
}

#[test]
fn a_version_that_is_kept_can_be_walked_again_and_again() {
    let mut world = World::new();
    for path in ["/a", "/a/child", "/b"] {
        world.done(&create(path));
    }
    let expected = dump(&world.tree);
    let kept = world.tree.begin_snapshot();
    for (deleted, created) in [("/a/child", "/c"), ("/a", "/b/d"), ("/b/d", "/a")] {
        world.done(&delete(deleted));
        let plan = world.tree.repeat_snapshot(&kept);
        world.done(&create(created));
        let mut seen = Dump::new();
        assert!(walk(&world.tree, &mut SnapshotCursor::default(), 99, &plan, &mut seen));
        assert_eq!(seen, expected);
    }
}

#[test]
fn a_tree_that_grew_in_mixed_order_is_walked_depth_first() {
    let mut world = World::new();
    for path in ["/a", "/b", "/a/1", "/b/1", "/a/2", "/b/1/x", "/a/1/x"] {
        world.done(&create(path));
    }
    let plan = world.tree.begin_snapshot();
    let (mut cursor, mut paths) = (SnapshotCursor::default(), Vec::new());
    for number in 0..11 {
        world
            .tree
            .walk_snapshot(&plan, &mut cursor, 1, &mut |node| paths.push(node.path.to_owned()));
        world.done(&create(&format!("/a/new-{number}")));
    }
    assert_eq!(paths[4..], ["/a", "/a/1", "/a/1/x", "/a/2", "/b", "/b/1", "/b/1/x"]);
}
