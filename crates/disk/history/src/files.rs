//! What the names and contents of a server's files say about its history.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::{Arc, Mutex};

use peer::changes::{Restriction, is_public};
use proto::jute::Reader;
use proto::{AclList, Data, StatPersisted, TxnDigest, TxnHeader, Zxid, path};
use storage::log::LogReader;
use storage::snapshot::{SnapshotNode, SnapshotReader};
use storage::vfs::Vfs;
use storage::{DataDirs, NamedFile, StateFile};

use crate::history::lock;
use crate::listing::named_in;
use crate::{Account, Error, OutOfMemory, Reservation, Stamp, acl_bytes};

/// `restore --data-dir` skips at least so many epochs, unless it is given one.
const RESTORE_EPOCHS_MIN: u32 = 1 << 16;

/// Whether more epochs lie between these two than elections explain. Restored data is at the start of
/// an epoch and goes on in one that counts the clock, so a skip from such a start tells nothing.
pub fn skips_to_restored_epoch(before: Zxid, after: Zxid) -> bool {
    before.counter() != 0 && skips_epochs(before, after)
}

fn skips_epochs(before: Zxid, after: Zxid) -> bool {
    after.epoch().saturating_sub(before.epoch()) >= RESTORE_EPOCHS_MIN
}

/// The logs and snapshots of one server.
#[derive(Debug, Clone)]
pub struct LogFiles {
    /// The file system.
    pub vfs: Arc<dyn Vfs>,
    /// The directories.
    pub dirs: DataDirs,
    /// See [`Zxid::follows`].
    pub initial_counter: u32,
    summaries: Arc<Mutex<BTreeMap<SnapshotId, Summary>>>,
}

/// Tells a snapshot from one that has replaced it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SnapshotId {
    zxid: Zxid,
    len: u64,
    modified_ms: i64,
}

impl SnapshotId {
    pub(crate) fn of(file: &NamedFile) -> Self {
        SnapshotId { zxid: file.zxid, len: file.len, modified_ms: file.modified_ms }
    }
}

/// What is known of a snapshot only after reading all of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Summary {
    /// Java's snapshots are fuzzy: they are a state of the tree only with the logs up to here.
    pub(crate) exact_from: Zxid,
    /// The latest transaction up to the snapshot's name that has left a trace in it.
    pub(crate) last_txn: Zxid,
    /// Of the latest data up to the snapshot's name.
    pub(crate) last_write: Option<Stamp>,
    /// The digest at the snapshot's name.
    pub(crate) digest: Option<i64>,
    /// Whether all paths are in ASCII. Java's digests of others depend on its locale.
    pub(crate) is_ascii: bool,
}

/// A node as the oldest history has it.
#[derive(Debug)]
pub struct InitialVersion {
    /// The zxid of the snapshot that has it.
    pub snapshot: Zxid,
    /// Its data.
    pub data: Data,
    /// Its stat.
    pub stat: StatPersisted,
    /// Its ACL, unless everyone could read it.
    pub restriction: Option<Restriction>,
    /// For its data and ACL.
    pub memory: Reservation,
}

impl LogFiles {
    /// It opens no file.
    pub fn new(vfs: Arc<dyn Vfs>, dirs: DataDirs, initial_counter: u32) -> Self {
        LogFiles { vfs, dirs, initial_counter, summaries: Arc::default() }
    }

    pub(crate) fn initial_version(
        &self,
        path: &str,
        position: Zxid,
        account: &Account,
    ) -> Result<Option<InitialVersion>, Error> {
        let listing = self.list()?;
        let Some(file) = listing.snapshot_upto(position) else { return Ok(None) };
        let mut found = None;
        self.read_snapshot(file, Some(account), &mut |node, acl| {
            if node.path == path && node.stat.mzxid <= position {
                let restricted = Some(acl).filter(|acl| !is_public(acl));
                let restriction =
                    restricted.map(|acl| Restriction { path_len: path.len(), acl: acl.clone() });
                let memory = account.reserve(node.data.len() + acl_bytes(acl))?;
                let (snapshot, data, stat) = (file.zxid, node.data.to_data(), node.stat);
                found = Some(InitialVersion { snapshot, data, stat, restriction, memory });
            }
            Ok(())
        })?;
        Ok(found)
    }

    pub(crate) fn logs(&self) -> Result<Vec<NamedFile>, Error> {
        Ok(storage::logs(&*self.vfs, &self.dirs.log_dir())?)
    }

    /// Opens a snapshot, whose table of ACLs stays within `memory`.
    pub fn open_snapshot(
        &self,
        file: &NamedFile,
        memory: &mut Reservation,
    ) -> Result<SnapshotReader, Error> {
        let mut reserved = Ok(());
        let mut keeps = |acl: &AclList| {
            reserved = reserved.and_then(|()| memory.grow(acl_bytes(acl)));
            reserved.is_ok()
        };
        let reader = SnapshotReader::open_keeping(&*self.vfs, &file.path, &mut keeps)?;
        Ok(reserved.map(|()| reader)?)
    }

    /// Passes `each` every node with its ACL. Without an account for them, ACLs are not read.
    pub(crate) fn read_snapshot(
        &self,
        file: &NamedFile,
        account: Option<&Account>,
        each: &mut dyn FnMut(SnapshotNode<'_>, &AclList) -> Result<(), OutOfMemory>,
    ) -> Result<Summary, Error> {
        let mut memory = account.map(Account::empty);
        let mut reader = match &mut memory {
            Some(memory) => self.open_snapshot(file, memory)?,
            None => SnapshotReader::open_keeping(&*self.vfs, &file.path, &mut |_| false)?,
        };
        let acls: BTreeMap<i64, AclList> = reader.acls().iter().cloned().collect();
        let open = AclList::open();
        // A fuzzy snapshot may lack the ACL of a node; the logs after it have it.
        let unknown = AclList::from(vec![proto::Acl::default()]);
        let (mut last_txn, mut latest) = (Zxid::ZERO, file.zxid);
        let mut note = |zxid: Zxid| {
            if zxid > file.zxid {
                latest = latest.max(zxid);
            } else if zxid.counter() > 0 {
                last_txn = last_txn.max(zxid);
            }
        };
        let mut last_write = None;
        let mut is_ascii = true;
        while let Some(node) = reader.next_node()? {
            is_ascii &= node.path.is_ascii();
            // The configuration's zxid is its version, which need not be a transaction.
            if node.path != path::CONFIG {
                [node.stat.mzxid, node.stat.pzxid].into_iter().for_each(&mut note);
                if node.stat.mzxid.counter() > 0 && node.stat.mzxid <= file.zxid {
                    let write = Stamp { zxid: node.stat.mzxid, time_ms: node.stat.mtime_ms };
                    last_write = last_write.max(Some(write));
                }
            }
            let missing = if node.acl_key == -1 { &open } else { &unknown };
            let acl = acls.get(&node.acl_key).unwrap_or(missing);
            each(node, acl)?;
        }
        let tail = reader.finish()?;
        let digested = tail.digest.map(|digest| digest.zxid).filter(|zxid| *zxid > Zxid::ZERO);
        digested.into_iter().for_each(note);
        let exact_from = tail.last_zxid.or(digested).unwrap_or(latest).max(file.zxid);
        let is_comparable = digested == Some(file.zxid);
        let digest = tail.digest.filter(|it| is_comparable && it.version == TxnDigest::VERSION);
        let digest = digest.map(|it| it.digest);
        let summary = Summary { exact_from, last_txn, last_write, digest, is_ascii };
        lock(&self.summaries).insert(SnapshotId::of(file), summary);
        Ok(summary)
    }

    pub(crate) fn summary(&self, file: &NamedFile) -> Result<Summary, Error> {
        let known = lock(&self.summaries).get(&SnapshotId::of(file)).copied();
        known.map_or_else(|| self.read_snapshot(file, None, &mut |_, _| Ok(())), Ok)
    }

    pub(crate) fn forget_summaries_except(&self, snapshots: &[NamedFile]) {
        lock(&self.summaries).retain(|id, _| !named_in(snapshots, id.zxid..=id.zxid).is_empty());
    }

    /// Whether a snapshot holds the state at `position`. One that is named after the start of an
    /// epoch, up to `limit`, does so if it has nothing later.
    pub(crate) fn is_snapshot_at(&self, file: &NamedFile, position: Zxid, limit: Zxid) -> bool {
        let starts_later_epoch =
            file.zxid.counter() == 0 && position < file.zxid && file.zxid <= limit;
        file.zxid == position
            || (starts_later_epoch && self.summary(file).is_ok_and(|it| it.last_txn == position))
    }

    /// Whether no transaction precedes `position`.
    pub(crate) fn is_origin(&self, position: Zxid) -> Result<bool, Error> {
        Ok(position.counter() == 0 && self.list()?.has_snapshot_at(Zxid::ZERO, position))
    }

    /// Whether the snapshot at `zxid`, and so all that it holds, is older than a time.
    pub(crate) fn was_written_before(&self, zxid: Zxid, time_ms: i64) -> Result<bool, Error> {
        Ok(self.list()?.snapshots_in(zxid..=zxid).any(|file| file.modified_ms < time_ms))
    }

    /// Whether a restore has begun a new history between these two. Files of the old one may have
    /// been left beside it.
    pub(crate) fn is_restored_between(&self, before: Zxid, after: Zxid) -> Result<bool, Error> {
        if before.epoch() >= after.epoch() {
            return Ok(false);
        }
        let first_epoch = self.restored_epoch()?;
        let is_restored_start = first_epoch.is_some_and(|epoch| before == Zxid::new(epoch, 0));
        Ok((skips_epochs(before, after) && !is_restored_start)
            || first_epoch.is_some_and(|epoch| before.epoch() < epoch && epoch <= after.epoch()))
    }

    /// The id of a restored ensemble is a checksum, followed by its first epoch.
    pub(crate) fn restored_epoch(&self) -> Result<Option<u32>, Error> {
        let (_, state) = StateFile::open(self.vfs.clone(), &self.dirs.snap_dir())?;
        Ok(state.map(|it| it.ensemble).filter(|id| id >> 32 != 0).map(|id| id as u32))
    }

    /// The error for a gap after `position`. The history goes on at the next snapshot.
    pub(crate) fn purged(&self, position: Zxid) -> Error {
        let later = (Excluded(position), Unbounded);
        let next = self.list().map(|listing| listing.snapshots_in(later).next().cloned());
        match next {
            Ok(Some(file)) => Error::Purged { position, oldest: file.zxid },
            Ok(None) => Error::Unreadable(format!(
                "the logs in {} lack the transaction after {position}",
                self.dirs.log_dir().display()
            )),
            Err(error) => error,
        }
    }

    /// The last logged transaction up to `upto` that is older than a time.
    pub(crate) fn last_before(&self, time_ms: i64, upto: Zxid) -> Result<Option<Zxid>, Error> {
        let is_older = |record: &[u8]| {
            TxnHeader::decode(&mut Reader::new(record)).is_ok_and(|it| it.time_ms < time_ms)
        };
        for log in self.logs()?.iter().rev().filter(|log| log.zxid <= upto) {
            let mut reader = LogReader::open(&*self.vfs, &log.path)?;
            let mut last = None;
            while last < Some(upto)
                && let Some(record) =
                    reader.next()?.filter(|it| it.zxid <= upto && is_older(it.txn))
            {
                // Java may have logged some twice.
                last = last.max(Some(record.zxid));
            }
            if last.is_some() {
                return Ok(last);
            }
        }
        Ok(None)
    }
}
