//! Java writes the list of sessions before the nodes: a session may be missing in it.

use std::sync::Arc;

use persistence::{Files, Scope};
use proto::{EphemeralRules, OpCode, SessionId, StatPersisted, Txn, TxnHeader, TxnRecord, Zxid};
use storage::log::LogOptions;
use storage::snapshot::{SnapshotOptions, SnapshotTail, SnapshotWriter};
use storage::vfs::{MemVfs, Vfs};
use storage::{DataDirs, RecoveryOptions};
use tree::Options;
use zab::ReplayLimits;

const SESSION: SessionId = SessionId(7);

/// The files of a server with an ephemeral node whose session is in no list.
fn files() -> Files {
    let vfs: Arc<dyn Vfs> = Arc::new(MemVfs::new());
    let dirs = DataDirs::new("/data");
    dirs.prepare(&*vfs, true).unwrap();
    let options = SnapshotOptions::default();
    let mut snapshot =
        SnapshotWriter::create(vfs.clone(), &dirs.snap_dir(), Zxid(5), options, &[], &[]).unwrap();
    let plain = StatPersisted::default();
    snapshot.node("/", Some(&[]), -1, &plain).unwrap();
    let owned = StatPersisted { ephemeral_owner: SESSION.0, ..plain };
    snapshot.node("/mine", Some(&[]), -1, &owned).unwrap();
    snapshot.finish(&SnapshotTail { digest: None, last_zxid: Some(Zxid(5)) }).unwrap();
    Files {
        vfs,
        dirs,
        recovery: RecoveryOptions::default(),
        log: LogOptions { prealloc_bytes: 0, ..LogOptions::default() },
        tree: Options { hash_seed: 1, digest: true, ephemeral: EphemeralRules::default() },
        replay_limits: ReplayLimits::default(),
        feed: persistence::feed_directly,
    }
}

/// ZOOKEEPER-3144: the node stayed forever, or a live session lost it.
#[test]
fn zk3144_an_ephemeral_node_needs_a_session() {
    let loaded = files().load(Scope::Everything).unwrap();
    assert_eq!(loaded.tree.find("/mine"), None);

    let files = files();
    let op = OpCode::CreateSession.code();
    let header = TxnHeader { client_id: SESSION, cxid: 0, zxid: Zxid(6), time_ms: 0, op };
    let mut record = Vec::new();
    let txn = Txn::CreateSession { timeout_ms: 9000 };
    TxnRecord { header, txn, digest: None, writer: None }.encode(&mut record);
    let mut disk = files.open_standalone().unwrap().disk;
    disk.append(Zxid(6), &record).unwrap();
    disk.commit().unwrap();
    let loaded = files.load(Scope::Everything).unwrap();
    assert!(loaded.tree.find("/mine").is_some());
    assert_eq!(loaded.restored.sessions, [(SESSION, 9000)]);
}
