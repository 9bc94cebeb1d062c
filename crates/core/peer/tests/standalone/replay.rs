//! The log reproduces what clients saw, whatever they requested, and never fails a start.

use super::pipeline::{self, Step, dump_of, multi, part, steps};
use super::world::{World, close, create, put_create};
use peer::Settings;
use proptest::prelude::*;
use proto::jute::{Limits, Reader};
use proto::{AclList, Data, ErrorCode, MultiHeader, OpCode, StatPersisted, Txn, TxnRecord, Zxid};
use tree::{DataTree, Loader, Watches};

/// Small enough that requests reach it.
const LIMITS: Limits = Limits { max_buffer_bytes: 2000, extra_bytes: 0 };

fn small() -> Settings {
    Settings { limits: LIMITS, ..Settings::default() }
}

/// What a start reads. No reader takes more than the limit, on the disk or from a leader.
fn records(world: &World) -> Vec<TxnRecord> {
    let read = |record: &Vec<u8>| {
        assert!(record.len() <= world.limits.record_max_bytes(), "{} bytes", record.len());
        TxnRecord::decode(&mut Reader::with_limits(record, world.limits)).unwrap()
    };
    world.log.iter().map(read).collect()
}

fn apply(tree: &mut DataTree, record: &TxnRecord) {
    let (watches, events) = (&mut Watches::new(), &mut Vec::new());
    tree.apply(&record.header, &record.txn, record.digest, watches, events);
}

fn replayed(world: &World) -> DataTree {
    let mut tree = DataTree::new(world.tree.options());
    records(world).iter().for_each(|record| apply(&mut tree, record));
    assert_eq!(tree.digest_mismatches(), 0);
    tree
}

/// ZOOKEEPER-3496: the request was small enough, what it became was not.
#[test]
fn zk3496_a_multi_that_grows_above_the_limit_is_refused() {
    let mut world = World::with(small());
    world.open(1);
    let mut body = Vec::new();
    for _ in 0..36 {
        MultiHeader { op: OpCode::Create.code(), done: false, err: -1 }.encode(&mut body);
        put_create(&mut body, "/", 2);
    }
    MultiHeader::END.encode(&mut body);
    assert!(body.len() <= LIMITS.max_buffer_bytes, "{}", body.len());
    world.send(1, &[(OpCode::Multi, body), create("/after", 0)]);
    world.sync();
    assert_eq!(world.errors(), [ErrorCode::MarshallingError, ErrorCode::Ok]);
    assert_eq!(dump_of(&replayed(&world)), dump_of(&world.tree));
}

/// ZOOKEEPER-4306: the end of a session names its ephemeral nodes, and these were too many.
#[test]
fn zk4306_a_session_ends_with_any_number_of_ephemeral_nodes() {
    let mut world = World::with(small());
    world.open(1);
    (0..500).for_each(|n| world.send(1, &[create(&format!("/e{n}"), 1)]));
    world.send(1, &[close()]);
    world.sync();
    assert_eq!(world.tree.ephemeral_count(), 0);
    assert_eq!(dump_of(&replayed(&world)), dump_of(&world.tree));
    let last = records(&world).pop().unwrap();
    assert_eq!(last.txn, Txn::CloseSession { paths: None });
    assert_eq!(last.digest, None, "Java would take it for paths");
}

/// Any operation with a body that may belong to another operation, or to none.
fn anything() -> impl Strategy<Value = (OpCode, Vec<u8>)> {
    let all: Vec<OpCode> = (-12..110).filter_map(OpCode::from_code).collect();
    let long = (0..2000_usize).prop_map(|len| create(&format!("/{}", "x".repeat(len)), 1));
    let body = prop_oneof![
        4 => part(),
        2 => multi(),
        1 => long,
        2 => proptest::collection::vec(any::<u8>(), 0..60).prop_map(|body| (OpCode::Create, body)),
    ];
    (prop::sample::select(all), body, any::<bool>())
        .prop_map(|(op, (fits, body), any)| (if any { op } else { fits }, body))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    /// ZOOKEEPER-2623, 487, 2213, 1877, 1448: what a client asked for was in the log, and stopped
    /// every start.
    #[test]
    fn nothing_that_is_asked_for_poisons_the_log(
        requests in proptest::collection::vec((1..4_u64, anything()), 1..60)
    ) {
        let mut world = pipeline::world(small());
        for (conn, request) in requests {
            world.send(conn, &[request]);
        }
        world.sync();
        let tree = replayed(&world);
        prop_assert_eq!(dump_of(&tree), dump_of(&world.tree));
        prop_assert_eq!(tree.digest(), world.tree.digest());
    }

    /// ZOOKEEPER-1090, 3125, 3127, 3306 and others: Java writes a snapshot while transactions go
    /// on. It has parts of them, and ACLs that its list does not know; the log repairs it.
    #[test]
    fn the_log_repairs_a_snapshot_of_a_tree_that_changed(
        steps in steps(),
        begin in 0..20_usize,
        paces in proptest::collection::vec(0..4, 1..20),
    ) {
        let mut world = pipeline::world(Settings::default());
        for step in steps {
            if let Step::Request { conn, op, body } = step {
                world.send(conn, &[(op, body)]);
            }
        }
        world.sync();
        let records = records(&world);
        let (before, during) = records.split_at(begin.min(records.len()));
        let mut changing = DataTree::new(world.tree.options());
        before.iter().for_each(|record| apply(&mut changing, record));
        let mut snapshot = Fuzzy::begin(&changing);
        for (record, pace) in during.iter().zip(paces.iter().cycle()) {
            apply(&mut changing, record);
            (0..*pace).for_each(|_| _ = snapshot.walk(&changing));
        }
        while snapshot.walk(&changing) {}
        let mut tree = snapshot.load(&changing);
        during.iter().for_each(|record| apply(&mut tree, record));
        prop_assert_eq!(dump_of(&tree), dump_of(&world.tree));
        prop_assert_eq!(tree.digest(), world.tree.digest());
    }
}

/// A snapshot as Java takes it: the list of ACLs first, then one node after the other.
struct Fuzzy {
    zxid: Zxid,
    acls: Vec<(i64, AclList)>,
    nodes: Vec<(String, Data, AclList, StatPersisted)>,
    to_walk: Vec<String>,
}

impl Fuzzy {
    fn begin(tree: &DataTree) -> Self {
        let mut all =
            Fuzzy { zxid: tree.last_processed(), acls: vec![], nodes: vec![], to_walk: vec![] };
        all.to_walk.push(String::new());
        while all.walk(tree) {}
        let lists = all.nodes.drain(..).map(|node| node.2).filter(|list| !list.is_open());
        let acls = (1..).zip(lists).collect();
        Fuzzy { acls, nodes: vec![], to_walk: vec![String::new()], ..all }
    }

    /// Takes the next node as it is now; false when there is none.
    fn walk(&mut self, tree: &DataTree) -> bool {
        let Some(path) = self.to_walk.pop() else { return false };
        if let Some(id) = tree.find(&path) {
            let node = tree.node(id);
            self.to_walk.extend(node.children().map(|name| format!("{path}/{name}")));
            self.nodes.push((path, node.data().to_data(), node.acl().clone(), node.persisted()));
        }
        true
    }

    fn load(self, like: &DataTree) -> DataTree {
        let mut loader = Loader::new(like.options(), &self.acls);
        for (path, data, acl, stat) in self.nodes {
            let known = self.acls.iter().find(|(_, list)| *list == acl).map(|(key, _)| *key);
            let key = if acl.is_open() { -1 } else { known.unwrap_or(i64::MAX) };
            loader.node(&path, (&data).into(), key, stat).unwrap();
        }
        loader.finish(self.zxid, None).unwrap()
    }
}
