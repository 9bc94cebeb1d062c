//! Finds the later ACLs that hide a past version of a node from one caller.
//!
//! The tree cannot tell: it has no ACL for a node that was deleted or replaced. The transactions
//! between that version and the present can, also after a restart, so they are read ahead.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::ops::Bound::{Excluded, Included};
use std::ops::RangeBounds;
use std::sync::Arc;
use std::time::{Duration, Instant};

use proto::jute::Reader;
use proto::path::is_within;
use proto::{Acl, AclList, OpCode, Txn, TxnHeader, TxnRecord, Zxid};

use crate::log_cursor::buffer_bytes;
use crate::{Account, Error, History, Reservation, TxnReader};

/// An entry of `denials`, in a tree whose nodes may be half empty.
const DENIAL_BYTES: usize = 56;
/// How many times its size a decoded ACL or multi can take.
const DECODED_FACTOR: usize = 8;
/// For a log that lags behind the quorum.
const LOG_WAIT: Duration = Duration::from_millis(500);
const LOG_TIMEOUT: Duration = Duration::from_secs(30);

/// The `setACL`s after a position that have taken READ from a caller, in a subtree and above it.
pub struct Revocations<'a> {
    transactions: Transactions,
    top: &'a str,
    /// `None` if no ACL binds the caller.
    may_read: Option<MayRead<'a>>,
    /// No earlier transaction matters any more.
    position: Zxid,
    /// The denials up to here are known.
    searched: Zxid,
    /// By a secret hash of the path and by zxid. The value is the last creation of that path since
    /// the denial before, or zero: it tells which of the nodes with that path was closed.
    denials: BTreeMap<(u64, Zxid), Zxid>,
    last_denial: Zxid,
    /// The creations are known for the denials up to here.
    dated: Zxid,
    hasher: RandomState,
    memory: Reservation,
}

type MayRead<'a> = Box<dyn Fn(&str, &AclList) -> bool + 'a>;

struct Transactions {
    history: Arc<History>,
    period: u64,
    account: Account,
}

impl<'a> Revocations<'a> {
    /// Reads what has happened after `position`. A gap there is an error, since it may hide a
    /// denial.
    pub fn after(
        history: &Arc<History>,
        position: Zxid,
        top: &'a str,
        may_read: impl Fn(&str, &AclList) -> bool + 'a,
        account: &Account,
    ) -> Result<Self, Error> {
        let is_bound = !may_read(top, &AclList::from(vec![Acl::default()]));
        let (history, period) = (history.clone(), history.begin(position)?);
        let mut revocations = Revocations {
            transactions: Transactions { history, period, account: account.clone() },
            top,
            may_read: is_bound.then(|| Box::new(may_read) as _),
            position,
            searched: position,
            denials: BTreeMap::new(),
            last_denial: Zxid::ZERO,
            dated: Zxid::ZERO,
            hasher: RandomState::new(),
            memory: account.empty(),
        };
        revocations.find_denials().map(|()| revocations)
    }

    /// Whether the node that had `path` at `zxid` has been closed to the caller at any time since,
    /// up to this moment. The zxids of successive calls must not decrease.
    pub fn hides(&mut self, path: &str, zxid: Zxid) -> Result<bool, Error> {
        self.hides_any([path], zxid)
    }

    /// The same for any of several nodes.
    pub fn hides_any<'p>(
        &mut self,
        paths: impl IntoIterator<Item = &'p str>,
        zxid: Zxid,
    ) -> Result<bool, Error> {
        self.position = self.position.max(zxid);
        if !self.denials.is_empty() && self.last_denial <= self.position {
            self.denials.clear();
            self.memory.shrink_to(0);
        }
        self.find_denials()?;
        if self.denials.is_empty() {
            return Ok(false);
        }
        for path in paths {
            let later = denials_after(self.hasher.hash_one(path), zxid);
            let Some((&denial, _)) = self.denials.range(later).next() else { continue };
            if denial.1 > self.dated {
                self.find_creations()?;
            }
            if self.denials[&denial] <= zxid {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn find_denials(&mut self) -> Result<(), Error> {
        let after = self.searched.max(self.position);
        let upto = self.transactions.history.acls_stable_after();
        let Some(may_read) = self.may_read.as_ref().filter(|_| after < upto) else { return Ok(()) };
        // A multi cannot contain one.
        let is_set_acl = |op| op == OpCode::SetAcl.code();
        self.transactions.scan(after, upto, is_set_acl, |zxid, txn| {
            if let Txn::SetAcl { path, acl, .. } = txn
                && (is_within(path, self.top) || is_within(self.top, path))
                && !may_read(path, acl)
            {
                self.memory.cover((self.denials.len() + 1) * DENIAL_BYTES)?;
                self.denials.insert((self.hasher.hash_one(&**path), zxid), Zxid::ZERO);
                self.last_denial = zxid;
            }
            Ok(())
        })?;
        self.searched = upto;
        Ok(())
    }

    fn find_creations(&mut self) -> Result<(), Error> {
        let may_create = |op| op != OpCode::SetData.code();
        self.transactions.scan(self.position, self.last_denial, may_create, |zxid, txn| {
            let parts = match txn {
                Txn::Multi(parts) if parts.iter().any(|it| matches!(it, Txn::Error { .. })) => &[],
                Txn::Multi(parts) => &parts[..],
                single => std::slice::from_ref(single),
            };
            for part in parts {
                let Txn::Create(create) = part else { continue };
                let later = denials_after(self.hasher.hash_one(&*create.path), zxid);
                if let Some((_, created)) = self.denials.range_mut(later).next() {
                    *created = zxid;
                }
            }
            Ok(())
        })?;
        self.dated = self.last_denial;
        Ok(())
    }
}

fn denials_after(path_hash: u64, zxid: Zxid) -> impl RangeBounds<(u64, Zxid)> {
    (Excluded((path_hash, zxid)), Included((path_hash, Zxid(i64::MAX))))
}

impl Transactions {
    /// Passes `each` the transactions between the two zxids that have a wanted opcode.
    fn scan(
        &self,
        after: Zxid,
        upto: Zxid,
        is_wanted: impl Fn(i32) -> bool,
        mut each: impl FnMut(Zxid, &Txn) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut buffers = self.account.reserve(buffer_bytes(0))?;
        let mut visit = |zxid: Zxid, bytes: &[u8]| {
            let input = || Reader::new(bytes);
            buffers.cover(buffer_bytes(bytes.len()))?;
            let op = TxnHeader::decode(&mut input()).map_err(Error::in_txn(zxid))?.op;
            if zxid > upto || !is_wanted(op) {
                return Ok(());
            }
            let has_parts = op == OpCode::Multi.code() || op == OpCode::SetAcl.code();
            let decoded_bytes = bytes.len() * if has_parts { DECODED_FACTOR } else { 1 };
            buffers.cover(buffer_bytes(bytes.len()) + decoded_bytes)?;
            each(zxid, &TxnRecord::decode(&mut input()).map_err(Error::in_txn(zxid))?.txn)
        };
        let mut reader = TxnReader::new(self.history.clone(), self.period, after);
        let mut listing = self.account.empty();
        let (mut result, mut advanced) = (Ok(()), Instant::now());
        while result.is_ok() && reader.position() < upto {
            let count = reader.read(&mut |zxid, bytes| {
                if result.is_ok() {
                    result = visit(zxid, bytes);
                }
            })?;
            listing.resize(reader.listing_bytes())?;
            if count > 0 {
                advanced = Instant::now();
            } else if advanced.elapsed() > LOG_TIMEOUT {
                return Err(Error::NotServing);
            } else if reader.position() < upto {
                reader.wait(LOG_WAIT);
            }
        }
        result
    }
}
