use std::path::{Path, PathBuf};
use std::sync::Arc;

use proto::{
    AclList, CreateKind, CreateTxn, Data, SessionId, StatPersisted, Txn, TxnHeader, TxnRecord, Zxid,
};
use storage::log::{LogOptions, LogWriter};
use storage::snapshot::{SnapshotOptions, SnapshotTail, SnapshotWriter, ZxidDigest};
use storage::vfs::{OsVfs, Vfs};

use crate::site::Site;

pub const TIME_MS: i64 = 1_700_000_000_000;
/// The session that every snapshot here knows.
pub const SESSION: i64 = 7;

/// A node of a snapshot: path, data, key of its ACL, owner.
pub type Node<'a> = (&'a str, &'a [u8], i64, i64);

/// The files of a server below a site.
pub struct Files {
    pub dir: PathBuf,
}

impl Files {
    /// A healthy history: a snapshot at 2 and transactions up to 6.
    pub fn healthy(site: &Site, name: &str) -> Self {
        let files = Files::empty(site, name);
        files.snapshot(2, &[("/a", b"1", -1, 0), ("/e", b"", -1, SESSION)], None);
        files.log(&[3, 4, 5, 6], |_| TIME_MS);
        files
    }

    pub fn empty(site: &Site, name: &str) -> Self {
        let dir = site.path(name).join("version-2");
        std::fs::create_dir_all(&dir).expect("folders");
        Files { dir }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    pub fn snapshot(&self, zxid: i64, nodes: &[Node<'_>], digest: Option<i64>) {
        let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
        let sessions = [(SessionId(SESSION), 30_000)];
        let options = SnapshotOptions::default();
        let mut writer =
            SnapshotWriter::create(vfs, &self.dir, Zxid(zxid), options, &sessions, &[])
                .expect("a snapshot begins");
        let own =
            [("/", &b""[..], -1, 0), ("/zookeeper", b"", -1, 0), ("/zookeeper/quota", b"", -1, 0)];
        for (path, data, acl, owner) in own.iter().chain(nodes) {
            let stat = StatPersisted { ephemeral_owner: *owner, ..StatPersisted::default() };
            writer.node(path, Some(data), *acl, &stat).expect("a node is written");
        }
        let digest = digest.map(|digest| ZxidDigest { zxid: Zxid(zxid), version: 2, digest });
        writer.finish(&SnapshotTail { digest, last_zxid: Some(Zxid(zxid)) }).expect("it ends");
    }

    /// Cuts a log in the middle of its last record. Behind it there may be zeros.
    pub fn tear(&self, name: &str) {
        self.edit(name, |log| {
            let last = log.iter().rposition(|byte| *byte != 0).expect("a record");
            log.truncate(last - 10);
        });
    }

    /// A log that makes one node each.
    pub fn log(&self, zxids: &[i64], time_ms: impl Fn(i64) -> i64) {
        let options = LogOptions { prealloc_bytes: 0, size_limit_bytes: None, force_sync: false };
        let mut log = LogWriter::open(Arc::new(OsVfs), &self.dir, options);
        for zxid in zxids {
            let mut txn = Vec::new();
            record(*zxid, time_ms(*zxid)).encode(&mut txn);
            log.append(Zxid(*zxid), &txn).expect("appended");
            log.commit().expect("written");
        }
    }

    /// Changes the bytes of a file.
    pub fn edit(&self, name: &str, edit: impl FnOnce(&mut Vec<u8>)) {
        edit_file(&self.path(name), edit);
    }
}

pub fn edit_file(path: &Path, edit: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = std::fs::read(path).expect("readable");
    edit(&mut bytes);
    std::fs::write(path, bytes).expect("writable");
}

fn record(zxid: i64, time_ms: i64) -> TxnRecord {
    TxnRecord {
        header: TxnHeader {
            client_id: SessionId(SESSION),
            cxid: zxid as i32,
            zxid: Zxid(zxid),
            time_ms,
            op: 1,
        },
        txn: Txn::Create(CreateTxn {
            kind: CreateKind::Create { ephemeral: false },
            path: format!("/n{zxid}").into(),
            data: Data::new(b"some data that is long enough to be cut"),
            acl: AclList::open(),
            parent_cversion: zxid as i32,
        }),
        digest: None,
        writer: None,
    }
}
