//! The tables of a snapshot are kept for later readers, who get the same changes as the first.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use history::Account;
use peer::changes::{AppliedTxns, Change, CommitState};
use proto::{Acl, AclList, Data, Id, StatPersisted, Txn, Zxid};
use storage::snapshot::{SnapshotOptions, SnapshotTail, SnapshotWriter};

use crate::{Free, Server, record};

const MEMORY: usize = 64 << 20;
const OPEN: i64 = -1;
const PRIVATE: i64 = 1;
/// Enough to check that a snapshot is complete.
const CHECK_BYTES: usize = 100;

fn private() -> AclList {
    AclList::from(vec![Acl { perms: 1, id: Id::new("digest", "a:b") }])
}

/// `/a` and `/b/c` are private, `/b/c/e` is an ephemeral, and `/x` has `others` children.
fn write_snapshot(server: &Server, others: usize, their_acl: i64) {
    let (vfs, dir, acls) = (server.vfs.clone(), server.dirs.snap_dir(), [(PRIVATE, private())]);
    let options = SnapshotOptions::default();
    let mut writer = SnapshotWriter::create(vfs, &dir, Zxid::ZERO, options, &[], &acls).unwrap();
    let stat = StatPersisted::default();
    let fixed = [("/", OPEN), ("/a", PRIVATE), ("/b", OPEN), ("/b/c", PRIVATE), ("/x", OPEN)];
    for (path, acl) in fixed {
        writer.node(path, None, acl, &stat).unwrap();
    }
    writer.node("/b/c/e", None, OPEN, &StatPersisted { ephemeral_owner: 1, ..stat }).unwrap();
    for number in 0..others {
        writer.node(&format!("/x/{number}"), None, their_acl, &stat).unwrap();
    }
    writer.finish(&SnapshotTail { digest: None, last_zxid: Some(Zxid::ZERO) }).unwrap();
}

fn server_with(others: usize, their_acl: i64) -> Server {
    let mut server = Server::empty();
    write_snapshot(&server, others, their_acl);
    let set = |path: &str| Txn::SetData { path: path.into(), data: Data::new(b"x"), version: 1 };
    let txns = [
        set("/a"),
        set("/b/c/e"),
        Txn::SetAcl { path: "/b/c".into(), acl: AclList::open(), version: 1 },
        Txn::SetAcl { path: "/b".into(), acl: private(), version: 1 },
        set("/b/c"),
        Txn::CloseSession { paths: None },
    ];
    for (counter, txn) in (1..).zip(txns) {
        let zxid = Zxid(counter);
        let mut logged = record(zxid);
        (logged.header.op, logged.txn) = (txn.op().code(), txn);
        let mut bytes = Vec::new();
        logged.encode(&mut bytes);
        server.log.append(zxid, &bytes).unwrap();
        server.log.commit().unwrap();
        server.publish(zxid, zxid);
    }
    server
}

fn changes(server: &Server, top: &str, account: &Account) -> Vec<Change> {
    let mut found = Vec::new();
    let mut reader = server.history.changes(Zxid::ZERO, top).unwrap().counted_in(account);
    while reader.read(Zxid(i64::MAX), &mut |changes| found.extend(changes.cloned())).unwrap() {}
    found
}

#[test]
fn a_snapshot_is_read_once_for_all_paths() {
    let tops = ["/a", "/b/c/e", "/b/c", "/b", "/"];
    let mut server = server_with(1000, PRIVATE);
    server.restart(0);
    let without_keeping = tops.map(|top| changes(&server, top, &Account::default()));
    assert_eq!(without_keeping.each_ref().map(Vec::len), [1, 2, 4, 5, 6]);
    let counts = server.restart(MEMORY);
    let free = Arc::new(AtomicUsize::new(MEMORY));
    let account = Account::new(Free(free.clone()));
    changes(&server, "/x", &account);
    for (top, expected) in tops.into_iter().zip(without_keeping) {
        counts.snapshot_bytes.store(0, Relaxed);
        assert_eq!(changes(&server, top, &account), expected, "{top}");
        assert!(counts.snapshot_bytes.load(Relaxed) < CHECK_BYTES, "{top}");
    }
    assert_eq!(free.load(Relaxed), MEMORY);
}

#[test]
fn among_too_many_protected_nodes_the_acls_of_one_path_are_kept() {
    let mut server = server_with(20_000, PRIVATE);
    let counts = server.restart(1 << 20);
    // Too little for the ACLs below `/x`.
    let account = Account::new(Free(Arc::new(AtomicUsize::new(600 << 10))));
    let first = changes(&server, "/a", &account);
    assert_eq!(changes(&server, "/b", &account)[0].acl_of("/b/c"), Some(&private()));
    counts.snapshot_bytes.store(0, Relaxed);
    assert_eq!(changes(&server, "/a", &account), first);
    assert!(counts.snapshot_bytes.load(Relaxed) < CHECK_BYTES);
}

#[test]
fn a_replaced_snapshot_is_read_again() {
    let mut server = server_with(1, OPEN);
    let counts = server.restart(MEMORY);
    changes(&server, "/a", &Account::default());
    server.remove("snapshot.0");
    write_snapshot(&server, 1, PRIVATE);
    counts.snapshot_bytes.store(0, Relaxed);
    changes(&server, "/a", &Account::default());
    assert!(counts.snapshot_bytes.load(Relaxed) > CHECK_BYTES);
}

#[test]
fn kept_tables_share_the_memory_of_the_recent_transactions() {
    let mut server = server_with(1, OPEN);
    let counts = server.restart(MEMORY);
    changes(&server, "/a", &Account::default());
    let is_recorded = |zxid| {
        let bytes = MEMORY - 1000;
        let batch = AppliedTxns { records: vec![record(zxid)], changes: vec![], bytes };
        let state = CommitState { is_serving: true, applied: zxid, durable: Zxid(6) };
        server.history.publish(state, [batch].into_iter());
        server.history.is_in_memory(Zxid(zxid.0 - 1))
    };
    assert!(!is_recorded(Zxid(7)));
    server.history.set_room(1000);
    server.history.set_room(MEMORY);
    assert!(is_recorded(Zxid(8)));
    counts.snapshot_bytes.store(0, Relaxed);
    changes(&server, "/a", &Account::default());
    assert!(counts.snapshot_bytes.load(Relaxed) > CHECK_BYTES);
}
