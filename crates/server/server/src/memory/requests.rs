//! The memory budget of requests to the admin port. Each caller gets an [`Account`], from which its
//! requests and its readers of the history reserve what they hold.

use std::collections::HashMap;
use std::fmt;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, MutexGuard, PoisonError};

use history::{Account, Budget, Need, OutOfMemory};

use super::MemoryUsage;

/// Callers of the admin port who are not administrators together get at most this fraction of the
/// limit. It must not take room from clients, so it has to fit into the 30 % above the limit beside
/// the recent transactions, which take an eighth.
const CALLERS_MAX_DIVISOR: usize = 6;
/// Under any limit, one caller of the admin port can still write a node of the largest default
/// size.
const CALLERS_MIN_BYTES: usize = 12 << 20;

/// Whose requests of the admin port hold memory.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Holder {
    /// All administrators together.
    Administrator,
    /// Another caller, by its address.
    Address(IpAddr),
}

/// Opens the account of `holder` with the memory of a server.
pub(crate) fn account(
    server: Arc<dyn AsRef<MemoryUsage> + Send + Sync>,
    holder: Holder,
) -> Account {
    Account::new(CallerBudget { server, holder })
}

struct CallerBudget {
    server: Arc<dyn AsRef<MemoryUsage> + Send + Sync>,
    holder: Holder,
}

impl CallerBudget {
    fn usage(&self) -> &MemoryUsage {
        (*self.server).as_ref()
    }
}

impl Budget for CallerBudget {
    fn take(&self, bytes: usize, need: Need) -> Result<(), OutOfMemory> {
        self.usage().take_for_request(&self.holder, bytes, need)
    }

    fn release(&self, bytes: usize) {
        self.usage().release_for_request(&self.holder, bytes);
    }
}

impl fmt::Debug for CallerBudget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.holder.fmt(f)
    }
}

impl MemoryUsage {
    /// Counts memory for a request of the admin port, if it fits into its caller's share.
    fn take_for_request(
        &self,
        holder: &Holder,
        bytes: usize,
        need: Need,
    ) -> Result<(), OutOfMemory> {
        let mut holders = self.holders();
        let (own_max, total_max) = self.request_shares(holder);
        let divisor = if need == Need::Optional { 2 } else { 1 };
        let own = holders.get(holder).copied().unwrap_or(0);
        let total = self.total_of(holder);
        let available = usize::min(
            (own_max / divisor).saturating_sub(own),
            (total_max / divisor).saturating_sub(total.load(Relaxed)),
        );
        if bytes > available {
            return Err(OutOfMemory { needed: bytes, available });
        }
        holders.insert(holder.clone(), own + bytes);
        total.fetch_add(bytes, Relaxed);
        Ok(())
    }

    fn release_for_request(&self, holder: &Holder, bytes: usize) {
        let mut holders = self.holders();
        self.total_of(holder).fetch_sub(bytes, Relaxed);
        if let Some(own) = holders.get_mut(holder) {
            *own -= bytes;
            if *own == 0 {
                holders.remove(holder);
            }
        }
    }

    /// The most for one holder, and for all of its kind.
    fn request_shares(&self, holder: &Holder) -> (usize, usize) {
        let Some(limit) = self.limit() else { return (usize::MAX, usize::MAX) };
        let left = self.left();
        let callers_max = left.min(limit / CALLERS_MAX_DIVISOR).max(CALLERS_MIN_BYTES);
        match holder {
            Holder::Administrator => (usize::MAX, callers_max.max(left / 2)),
            Holder::Address(_) => (callers_max / 4 * 3, callers_max),
        }
    }

    fn total_of(&self, holder: &Holder) -> &AtomicUsize {
        match holder {
            Holder::Administrator => &self.administrators,
            Holder::Address(_) => &self.other_callers,
        }
    }

    fn holders(&self) -> MutexGuard<'_, HashMap<Holder, usize>> {
        self.holders.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    /// Takes all that it can, and returns how many MiB that is.
    fn fill(usage: &MemoryUsage, holder: &Holder, need: Need) -> usize {
        (0..).take_while(|_| usage.take_for_request(holder, MIB, need).is_ok()).count()
    }

    #[test]
    fn a_caller_leaves_room_for_others_for_administrators_and_for_writes() {
        let usage = MemoryUsage::new(Some(240 * MIB));
        let [one, other] = [1, 2].map(|host| Holder::Address([192, 0, 2, host].into()));
        assert_eq!(fill(&usage, &one, Need::Optional), 15);
        assert_eq!(fill(&usage, &one, Need::Required), 15);
        assert_eq!(fill(&usage, &other, Need::Required), 10);
        assert_eq!((usage.requests(), usage.outside_peer()), (40 * MIB, usage.reserved()));
        assert_eq!(fill(&usage, &Holder::Administrator, Need::Required), 105);
        assert_eq!(usage.outside_peer(), usage.reserved() + 105 * MIB);
        usage.release_for_request(&one, 30 * MIB);
        assert_eq!(fill(&usage, &other, Need::Required), 20);
        assert!(!usage.holders().contains_key(&one));
    }

    #[test]
    fn a_full_tree_leaves_a_sixteenth() {
        let usage = MemoryUsage::new(Some(320 * MIB));
        usage.tree.store(400 * MIB, Relaxed);
        assert_eq!(fill(&usage, &Holder::Address([192, 0, 2, 1].into()), Need::Required), 15);
        assert_eq!(fill(&usage, &Holder::Administrator, Need::Required), 20);
    }
}
