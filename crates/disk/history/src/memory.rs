//! Memory that a reader of the history, or another request, takes from a limited budget.

use std::fmt::Debug;
use std::sync::Arc;

use proto::{Acl, AclList};

/// [`Reservation::cover`] grows in such steps, so that it can be called for every item.
const STEP_BYTES: usize = 64 << 10;

/// Decides what one caller may hold.
pub trait Budget: Debug + Send + Sync {
    /// Counts `bytes` as held, if they fit.
    fn take(&self, bytes: usize, need: Need) -> Result<(), OutOfMemory>;

    /// Undoes [`Budget::take`].
    fn release(&self, bytes: usize);
}

/// What memory is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// The request fails without it.
    Required,
    /// It only makes the request faster, so it must leave room for others.
    Optional,
}

/// A budget has no room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "not enough memory on this server: the request needs {} KiB more, and {} KiB of this caller's \
     share of oxkeeper.memoryLimit are free. Retry when other requests have ended, ask for less, \
     sign in as an administrator, or raise the limit",
    .needed.div_ceil(1024),
    .available / 1024
)]
pub struct OutOfMemory {
    /// In bytes.
    pub needed: usize,
    /// In bytes.
    pub available: usize,
}

/// A handle of a [`Budget`]. The default has no limit.
#[derive(Debug, Clone, Default)]
pub struct Account(Option<Arc<dyn Budget>>);

/// Memory that counts as held until this is dropped.
#[derive(Debug)]
#[must_use = "the memory is released when this is dropped"]
pub struct Reservation {
    account: Account,
    bytes: usize,
}

impl Account {
    /// An account of this budget.
    pub fn new(budget: impl Budget + 'static) -> Self {
        Account(Some(Arc::new(budget)))
    }

    /// A reservation of nothing, which can grow.
    pub fn empty(&self) -> Reservation {
        Reservation { account: self.clone(), bytes: 0 }
    }

    /// To be called before the memory is allocated.
    pub fn reserve(&self, bytes: usize) -> Result<Reservation, OutOfMemory> {
        self.take(bytes, Need::Required).map(|()| Reservation { account: self.clone(), bytes })
    }

    /// See [`Need::Optional`].
    pub fn reserve_optional(&self, bytes: usize) -> Option<Reservation> {
        self.take(bytes, Need::Optional).ok().map(|()| Reservation { account: self.clone(), bytes })
    }

    /// Room for as many replies as can be spared, up to `count`, and their number.
    pub fn reserve_up_to(&self, count: usize, reply_bytes: usize) -> (usize, Reservation) {
        let mut counts = std::iter::successors(Some(count), |count| Some(count / 2));
        let reserve = |count| Some((count, self.reserve_optional(count * reply_bytes)?));
        counts.find_map(reserve).expect("nothing always fits")
    }

    fn take(&self, bytes: usize, need: Need) -> Result<(), OutOfMemory> {
        self.0.as_ref().filter(|_| bytes > 0).map_or(Ok(()), |budget| budget.take(bytes, need))
    }
}

impl Reservation {
    /// Adds to it. After an error it is unchanged.
    pub fn grow(&mut self, bytes: usize) -> Result<(), OutOfMemory> {
        self.account.take(bytes, Need::Required).map(|()| self.bytes += bytes)
    }

    /// Makes it at least this large.
    pub fn cover(&mut self, bytes: usize) -> Result<(), OutOfMemory> {
        self.grow(bytes.next_multiple_of(STEP_BYTES).saturating_sub(self.bytes))
    }

    /// Makes it at most this large.
    pub fn shrink_to(&mut self, bytes: usize) {
        if let Some(budget) = self.account.0.as_ref().filter(|_| bytes < self.bytes) {
            budget.release(self.bytes - bytes);
        }
        self.bytes = self.bytes.min(bytes);
    }

    /// Makes it about this large.
    pub fn resize(&mut self, bytes: usize) -> Result<(), OutOfMemory> {
        self.shrink_to(bytes.next_multiple_of(STEP_BYTES));
        self.cover(bytes)
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

/// An estimate of what a decoded ACL takes, with its entry in a table.
pub fn acl_bytes(acl: &AclList) -> usize {
    const LIST_BYTES: usize = 128;
    /// The scheme, and the allocator's rounding.
    const ENTRY_BYTES: usize = size_of::<Acl>() + 32;
    let entries = acl.entries().iter().map(|entry| ENTRY_BYTES + entry.id.text().len());
    LIST_BYTES + entries.sum::<usize>()
}
