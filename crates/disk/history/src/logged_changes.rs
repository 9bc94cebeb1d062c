//! Resolves logged transactions against the state that a snapshot and the logs after it give.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use peer::changes::{Change, ChangeKind, Restriction, resolve};
use proto::jute::Reader;
use proto::{Data, TxnRecord, Zxid};
use storage::NamedFile;

use crate::files::SnapshotId;
use crate::log_cursor::buffer_bytes;
use crate::memory::acl_bytes;
use crate::node_access::{NodeAccess, SnapshotAccess};
use crate::{Account, Error, History, LogCursor, Reservation};

/// What a transaction takes is known only once it is resolved, and can be twenty times its size.
/// Larger ones than this are therefore resolved by one reader at a time.
const LARGE_TXN_BYTES: usize = 16 << 10;

#[derive(Debug)]
pub(crate) struct LoggedChanges {
    history: Arc<History>,
    cursor: LogCursor,
    cursor_memory: Reservation,
    nodes: NodeAccess,
}

/// Changes, and the memory that they hold.
#[derive(Debug)]
pub(crate) struct Batch {
    pub(crate) changes: Vec<Change>,
    pub(crate) bytes: usize,
    memory: Reservation,
}

impl Batch {
    pub(crate) fn new(account: &Account) -> Self {
        Batch { changes: Vec::new(), bytes: 0, memory: account.empty() }
    }
}

/// The snapshots that are kept or that a reader still uses, by their subtree.
#[derive(Debug, Default)]
pub(crate) struct LoadedSnapshots(BTreeMap<(SnapshotId, Arc<str>), Weak<SnapshotAccess>>);

impl LoadedSnapshots {
    fn get_or_load(
        &mut self,
        history: &History,
        file: &NamedFile,
        top: &Arc<str>,
        account: &Account,
    ) -> Result<Arc<SnapshotAccess>, Error> {
        self.0.retain(|_, snapshot| snapshot.strong_count() > 0);
        let id = SnapshotId::of(file);
        let find = |top: Arc<str>| self.0.get(&(id, top))?.upgrade();
        // A reader of a subtree must not prolong what a reader of the whole tree pays for.
        let find_whole = || find("/".into()).filter(|snapshot| snapshot.may_be_kept);
        let snapshot = match find(top.clone()).or_else(find_whole) {
            Some(snapshot) => snapshot,
            None => {
                let kept = history.kept.make_room();
                Arc::new(SnapshotAccess::load(history.files(), file, top.clone(), account, &kept)?)
            }
        };
        self.0.insert((id, snapshot.top.clone()), Arc::downgrade(&snapshot));
        history.kept.keep(&snapshot);
        Ok(snapshot)
    }
}

impl LoggedChanges {
    /// Uses the newest snapshot that is readable and not later than `position`.
    pub(crate) fn load(
        history: &Arc<History>,
        top: &Arc<str>,
        position: Zxid,
        account: &Account,
    ) -> Result<Self, Error> {
        let mut loaded = history.lock_loading();
        let (files, mut failure) = (history.files(), None);
        for file in files.list()?.snapshots_in(..).rev() {
            if file.zxid > position && !files.is_snapshot_at(file, position, file.zxid) {
                continue;
            }
            match loaded.get_or_load(history, file, top, account) {
                Ok(snapshot) if snapshot.exact_from > position.max(file.zxid) => {
                    failure = Some(Error::Purged { position, oldest: snapshot.exact_from });
                }
                Ok(snapshot) => {
                    let logs = LoggedChanges {
                        history: history.clone(),
                        cursor: LogCursor::new(files.clone(), file.zxid.min(position)),
                        cursor_memory: account.reserve(buffer_bytes(0))?,
                        nodes: NodeAccess::new(snapshot, top.clone(), account)?,
                    };
                    return logs.skip_to(position, account).map_err(|error| match error {
                        Error::Purged { oldest, .. } => Error::Purged { position, oldest },
                        error => error,
                    });
                }
                Err(error @ Error::OutOfMemory(_)) => return Err(error),
                // A purge has removed it.
                Err(_) if files.vfs.metadata(&file.path).is_err() => {}
                Err(error) => failure = Some(error),
            }
        }
        Err(failure.unwrap_or_else(|| files.purged(position)))
    }

    pub(crate) fn skip_to(mut self, position: Zxid, account: &Account) -> Result<Self, Error> {
        let mut skipped = Batch::new(account);
        while self.next(position, &mut skipped)? {
            skipped.changes.clear();
            skipped.bytes = 0;
        }
        Ok(self)
    }

    /// Adds the changes of the next transaction. Returns false if there is none up to `upto`.
    pub(crate) fn next(&mut self, upto: Zxid, batch: &mut Batch) -> Result<bool, Error> {
        let listing_bytes = self.cursor.listing_bytes();
        let Some((zxid, bytes)) = self.cursor.next(upto)? else { return Ok(false) };
        self.cursor_memory.cover(listing_bytes + buffer_bytes(bytes.len()))?;
        batch.memory.cover(batch.bytes + bytes.len())?;
        let _alone = (bytes.len() > LARGE_TXN_BYTES).then(|| self.history.lock_resolving());
        let record = TxnRecord::decode(&mut Reader::new(bytes)).map_err(Error::in_txn(zxid))?;
        let first = batch.changes.len();
        resolve(&record, &self.nodes, &mut batch.changes);
        let added = &batch.changes[first..];
        // A transaction without changes counts too, so that every batch ends.
        batch.bytes += bytes.len().max(added.iter().map(change_bytes).sum());
        batch.memory.cover(batch.bytes)?;
        added.iter().try_for_each(|change| self.nodes.apply(change))?;
        Ok(true)
    }

    pub(crate) fn position(&self) -> Zxid {
        self.cursor.position()
    }
}

fn change_bytes(change: &Change) -> usize {
    let new_acl = match change.kind {
        ChangeKind::Create { .. } | ChangeKind::SetAcl { .. } => change.acl_of(&change.path),
        _ => None,
    };
    // The list of changes may be half empty.
    2 * size_of::<Change>()
        + size_of::<Restriction>() * change.restrictions.capacity()
        + change.path.len()
        + change.writer.as_ref().map_or(0, proto::Writer::encoded_len)
        + change.data().map_or(0, Data::len)
        + change.encoded_bytes().unwrap_or(0)
        + new_acl.map_or(0, acl_bytes)
}
