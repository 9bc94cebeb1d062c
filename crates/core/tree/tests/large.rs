//! Nodes with many children: shared lists, pages, totals and memory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::{Acl, AclList, CreateKind, CreateTxn, Id, PageCursor, Txn, Zxid};
use tree::{DataTree, PageLimits, SharedChildren, SweepCursor};

use crate::common::*;

/// xorshift64.
struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 as usize % end
    }
}

/// A world with `/p`, and the czxid of each of its children.
struct Family {
    world: World,
    children: BTreeMap<String, i64>,
    random: Random,
    created: usize,
}

impl Family {
    fn new(seed: u64) -> Self {
        let mut world = World::new();
        world.done(&create("/p"));
        Family { world, children: BTreeMap::new(), random: Random(seed), created: 0 }
    }

    fn create(&mut self, names: Vec<String>) {
        let parts = names.iter().map(|name| create(&format!("/p/{name}"))).collect();
        self.world.done(&Txn::Multi(parts));
        self.children.extend(names.into_iter().map(|name| (name, self.world.zxid)));
    }

    /// One multi with new names of several kinds; some have equal positions.
    fn grow(&mut self, count: usize) {
        let mut name = |n: usize| match self.random.below(20) {
            0..6 => format!("job-{n:010}"),
            6..12 => format!("{n:x}é"),
            12..19 => format!("n{:01$}", n / 3, 6 + n % 3),
            _ => format!("{n}{}", "long".repeat(self.random.below(200))),
        };
        let names = (self.created..self.created + count).map(&mut name).collect();
        self.created += count;
        self.create(names);
    }

    fn delete(&mut self, name: &str) {
        if self.children.remove(name).is_some() {
            self.world.done(&delete(&format!("/p/{name}")));
        }
    }

    fn shrink(&mut self, count: usize) {
        let mut names: Vec<String> = self.children.keys().cloned().collect();
        for _ in 0..count.min(names.len()) {
            let name = names.swap_remove(self.random.below(names.len()));
            self.delete(&name);
        }
    }

    fn shared(&self) -> Option<SharedChildren> {
        self.world.tree.shared_children(self.world.tree.find("/p").unwrap())
    }
}

fn decode(mut encoded: &[u8]) -> Vec<String> {
    let mut names = Vec::new();
    while let Some((length, rest)) = encoded.split_first_chunk() {
        let (name, rest) = rest.split_at(i32::from_be_bytes(*length) as usize);
        names.push(String::from_utf8(name.to_vec()).unwrap());
        encoded = rest;
    }
    names
}

fn names(shared: &SharedChildren) -> Vec<String> {
    let names: Vec<String> = shared.chunks.iter().flat_map(|chunk| decode(chunk)).collect();
    assert_eq!(names.len(), shared.count);
    names
}

fn page(tree: &DataTree, cursor: PageCursor, count: usize) -> (Vec<String>, Option<PageCursor>) {
    let limits = PageLimits { count, bytes: 20_000 };
    let page = tree.children_page(tree.find("/p").unwrap(), cursor, limits).unwrap();
    assert!(page.encoded.len() <= limits.bytes);
    let names = decode(&page.encoded);
    assert_eq!(names.len(), page.count);
    (names, page.next)
}

#[test]
fn a_shared_list_is_the_children_at_its_moment_as_a_node_grows_and_shrinks() {
    let mut family = Family::new(1);
    let mut taken = Vec::new();
    for round in 0..80 {
        let (more, fewer) = if round % 40 < 20 { (400, 100) } else { (40, 500) };
        let (more, fewer) = (family.random.below(more), family.random.below(fewer));
        family.grow(more);
        family.shrink(fewer);
        let Some(shared) = family.shared() else {
            assert!(family.children.len() <= 1024);
            continue;
        };
        assert!(names(&shared).is_sorted_by_key(|name| family.children[name]));
        assert!(shared.chunks.len() <= 8 + shared.count / 16, "{}", shared.chunks.len());
        taken.push((shared, Vec::from_iter(family.children.keys().cloned())));
    }
    assert!((30..80).contains(&taken.len()), "{}", taken.len());
    for (shared, expected) in taken {
        let mut names = names(&shared);
        names.sort();
        assert!(names == expected);
    }
}

#[test]
fn a_change_copies_one_chunk_of_a_list_that_is_being_sent() {
    let mut family = Family::new(1);
    (0..12_800).for_each(|n| family.create(vec![format!("c{n}")]));
    let before = family.shared().unwrap();
    family.delete("c5000");
    let after = family.shared().unwrap();
    assert_eq!((before.chunks.len(), after.chunks.len()), (100, 100));
    let pairs = before.chunks.iter().zip(&after.chunks);
    assert_eq!(pairs.filter(|(one, other)| !Arc::ptr_eq(one, other)).count(), 1);
    let loaded = reload(&family.world.tree);
    assert!(names(&loaded.shared_children(loaded.find("/p").unwrap()).unwrap()) == names(&after));
}

#[test]
fn pages_have_each_lasting_child_once_despite_changes_and_restarts() {
    for (seed, multis, size) in [(1, 3, 1), (2, 8, 7), (3, 30, 100), (4, 30, 900)] {
        let mut family = Family::new(seed);
        for _ in 0..multis {
            let count = family.random.below(60 + 10 * size.min(40));
            family.grow(count);
        }
        let first = family.children.clone();
        let (mut seen, mut next) = (BTreeSet::new(), Some(PageCursor::default()));
        while let Some(cursor) = next {
            let names;
            (names, next) = page(&family.world.tree, cursor, size);
            // Up to three of the test's names have one position.
            assert!(names.len() <= size.max(3));
            assert!(names.is_sorted_by_key(|name| family.children[name]));
            names.iter().for_each(|name| assert!(seen.insert(name.clone()), "{name} came twice"));
            let following = next.map(|next| page(&family.world.tree, next, 1).0);
            match family.random.below(6) {
                0 => names.iter().for_each(|name| family.delete(name)),
                1 => following.iter().flatten().for_each(|name| family.delete(name)),
                2 => family.shrink(size.div_ceil(2)),
                3 => family.grow(size),
                4 => family.world = World::around(reload(&family.world.tree)),
                _ => {}
            }
        }
        let lasting =
            Vec::from_iter(first.keys().filter(|name| family.children.contains_key(*name)));
        assert!(lasting.len() > 10 && lasting.iter().all(|name| seen.contains(*name)), "{seed}");
    }
}

#[test]
fn cursors_work_as_linkedins_client_uses_them() {
    let mut family = Family::new(1);
    family.create(vec!["first".to_owned()]);
    let jobs: Vec<String> = (0..10).map(|n| format!("job-{n:010}")).collect();
    family.create(jobs.iter().rev().cloned().collect());
    let (tree, czxid) = (&family.world.tree, Zxid(family.world.zxid));
    let start = PageCursor { czxid: Zxid(-1), offset: 0 };
    assert_eq!(page(tree, start, 1).1, Some(PageCursor { czxid, offset: 0 }));
    let (names, next) = page(tree, start, 4);
    assert_eq!(names[1..], jobs[..3]);
    // The formula of positions is part of the protocol between servers of different releases.
    let next = next.unwrap();
    assert_eq!(next, PageCursor { czxid, offset: 292_818_208 });
    assert_eq!(page(tree, next, 7), (jobs[3..].to_vec(), None));
    assert_eq!(page(tree, PageCursor { offset: next.offset - 1, ..next }, 2).0, jobs[2..4]);
    assert_eq!(page(tree, PageCursor { czxid, offset: 8 }, 5), (jobs[8..].to_vec(), None));
    assert_eq!(page(tree, PageCursor { czxid: Zxid(czxid.0 - 1), offset: 5 }, 1).0, jobs[..1]);
    assert_eq!(
        page(tree, PageCursor { czxid: Zxid(i64::MAX), offset: i32::MIN }, 1),
        (vec![], None)
    );
    let tiny = PageLimits { count: 1, bytes: 8 };
    assert_eq!(tree.children_page(tree.find("/p").unwrap(), start, tiny), None);
}

#[test]
fn memory_rises_as_estimated_and_falls_back() {
    let mut world = World::new();
    world.done(&create("/p"));
    let empty = world.tree.memory_bytes();
    let empty_max = world.tree.memory_max_bytes();
    let path = |n: usize| format!("/p/{n:0width$}", width = 6 + n % 30);
    let mut estimate = 0;
    for n in 0..20_000 {
        let kind = if n % 4 == 0 { EPHEMERAL } else { PLAIN };
        let mut txn = create_of(kind, &path(n), &"d".repeat(n % 500));
        if n % 10 == 0 {
            txn.acl = AclList::from(vec![Acl { perms: 1, id: Id::new("digest", &path(n / 40)) }]);
        }
        let CreateTxn { path, data, acl, .. } = &txn;
        estimate += world.tree.create_bytes(path.len() - 3, data.len(), acl, kind == EPHEMERAL);
        estimate += world.tree.child_list_bytes("/p", n, path.len() - 3);
        world.done(&Txn::Create(txn));
    }
    let (full, full_max) = (world.tree.memory_bytes(), world.tree.memory_max_bytes());
    assert!((full_max - empty_max).abs_diff(estimate) < estimate / 50, "{full_max} {estimate}");
    assert!(reload(&world.tree).memory_max_bytes().abs_diff(full_max) < full_max / 100);
    assert!(reload(&world.tree).memory_bytes().abs_diff(full) < full / 100);
    (0..20_000).for_each(|n| drop(world.done(&set_data(&path(n), &"e".repeat(n % 500), 1))));
    assert_eq!(world.tree.memory_max_bytes(), full_max);
    assert!(world.tree.memory_bytes().abs_diff(full_max) < full_max / 20);

    let plan = world.tree.begin_snapshot();
    assert!(world.tree.snapshot_bytes() < 10_000);
    for n in 0..20_000 {
        world.done(&set_data(&path(n), &"d".repeat(n % 3000), 1));
        world.done(&delete(&path(n)));
    }
    assert!((full / 2..full * 2).contains(&world.tree.snapshot_bytes()));
    drop(plan);
    assert_eq!(world.tree.snapshot_bytes(), 0);
    // Each shard of the index keeps a small table.
    assert!(world.tree.memory_bytes() < empty + 400_000, "{}", world.tree.memory_bytes());
    assert!(world.tree.reusable_bytes() <= 1 << 20);
}

#[test]
fn the_digest_follows_a_parent_with_much_data() {
    let mut world = World::new();
    world.done(&create_with("/p", &"d".repeat(100_000)));
    for txn in [create("/p/a"), create_kind(EPHEMERAL, "/p/b"), delete("/p/a"), close(&["/p/b"])] {
        world.done(&txn);
        assert_eq!(world.tree.digest(), recount(&dump(&world.tree)));
        world = World::around(reload(&world.tree));
    }
}

#[test]
fn a_sweep_in_steps_visits_each_lasting_node_once() {
    let mut world = World::new();
    for n in 0..10 {
        let kind = if n % 2 == 0 { CreateKind::Ttl { ttl_ms: 5 } } else { CreateKind::Container };
        world.done(&create_kind(kind, &format!("/{n}")));
    }
    let (mut cursor, mut seen) = (SweepCursor::default(), String::new());
    while let Some((id, next)) = { world.tree.sweep(cursor).next() } {
        let path = world.tree.path(id);
        if seen.len() % 3 == 0 {
            world.done(&delete(&path));
        }
        seen += &path;
        cursor = next;
    }
    assert_eq!(seen, "/1/3/5/7/9/0/2/4/6/8");
}

/// CVE-2026-115448: a snapshot took a stack frame for each level. This stack has 64 bytes for each.
#[test]
fn a_deep_tree_needs_no_deep_stack() {
    const DEPTH: usize = 2048;
    let use_deep_tree = || {
        let mut world = World::new();
        (1..=DEPTH).for_each(|depth| _ = world.done(&create(&"/a".repeat(depth))));
        let loaded = reload(&world.tree);
        assert_eq!(loaded.all_children_number("/a"), DEPTH - 1);
    };
    let thread = std::thread::Builder::new().stack_size(64 * DEPTH).spawn(use_deep_tree);
    thread.unwrap().join().unwrap();
}

#[test]
fn the_first_change_of_a_node_fits_into_what_was_set_aside() {
    for len in 0..600 {
        let (mut world, data) = (World::new(), "d".repeat(len));
        let figures = |world: &World| [world.tree.memory_bytes(), world.tree.memory_max_bytes()];
        let empty = figures(&world);
        world.done(&Txn::Create(create_of(PLAIN, "/node-00001", &data)));
        let created = figures(&world);
        world.done(&set_data("/node-00001", &data, 1));
        let changed = figures(&world);
        // The index may have taken a new table of 64 bytes.
        assert!(changed[0] - empty[0] <= created[1] - empty[1] + 64, "{len}");
        assert!(len < 128 || changed == created, "{len}");
    }
}
