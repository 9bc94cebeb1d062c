//! Resolves logged transactions against the state that a snapshot and the logs after it give.

use std::sync::Arc;

use peer::changes::{Change, ChangeKind, Restriction, resolve};
use proto::jute::Reader;
use proto::{Data, TxnRecord, Zxid};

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

impl LoggedChanges {
    /// Uses the newest snapshot that is readable and not later than `position`.
    pub(crate) fn load(
        history: &Arc<History>,
        top: &Arc<str>,
        position: Zxid,
        account: &Account,
    ) -> Result<Self, Error> {
        let mut loaded = history.lock_loading();
        loaded.retain(|_, snapshot| snapshot.strong_count() > 0);
        let (files, mut failure) = (history.files(), None);
        for file in files.list()?.snapshots_in(..).rev() {
            if file.zxid > position && !files.is_snapshot_at(file, position, file.zxid) {
                continue;
            }
            let shared = loaded.entry((file.path.clone(), file.modified_ms, top.clone()));
            let shared = shared.or_default();
            let load = || SnapshotAccess::load(files, file, top.clone(), account).map(Arc::new);
            match shared.upgrade().map_or_else(load, Ok) {
                Ok(snapshot) if snapshot.exact_from > position.max(file.zxid) => {
                    failure = Some(Error::Purged { position, oldest: snapshot.exact_from });
                }
                Ok(snapshot) => {
                    *shared = Arc::downgrade(&snapshot);
                    let logs = LoggedChanges {
                        history: history.clone(),
                        cursor: LogCursor::new(files.clone(), file.zxid.min(position)),
                        cursor_memory: account.reserve(buffer_bytes(0))?,
                        nodes: NodeAccess::new(snapshot, account)?,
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
