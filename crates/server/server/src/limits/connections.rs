//! Limits the number of client connections, in total and for each address.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use thiserror::Error;

/// An eighth of the file descriptors, within these bounds, is reserved: a server that cannot open
/// its next log file has to stop.
const RESERVED_DESCRIPTORS_MIN: u32 = 64;
const RESERVED_DESCRIPTORS_MAX: u32 = 2048;

/// Enforces the total and per-address connection limits.
#[derive(Debug)]
pub(crate) struct ConnectionLimits {
    /// The process's file descriptor limit.
    descriptors_max: u32,
    counts: Mutex<Counts>,
}

#[derive(Debug, Default)]
struct Counts {
    per_address_max: Option<u32>,
    all_max: Option<u32>,
    all: u32,
    by_address: HashMap<IpAddr, u32, RandomState>,
}

/// One connection within the limits, until this is dropped.
#[derive(Debug)]
pub struct ConnectionPermit {
    limits: Arc<ConnectionLimits>,
    address: IpAddr,
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.limits.leave(self.address);
    }
}

/// Why a connection is refused, with Java's message where it has one.
#[derive(Debug, PartialEq, Eq, Error)]
pub(crate) enum Refused {
    #[error("Too many connections max allowed is {0}")]
    All(u32),
    #[error("Too many connections from /{0} - max is {1}")]
    Address(IpAddr, u32),
    #[error(
        "the limit of {0} file descriptors leaves none for more clients; raise `ulimit -n` \
         (LimitNOFILE of systemd) and restart it"
    )]
    Descriptors(u32),
}

impl ConnectionLimits {
    /// `descriptors_max` is -1 for no limit.
    pub(crate) fn new(
        per_address_max: Option<u32>,
        all_max: Option<u32>,
        descriptors_max: i64,
    ) -> Self {
        let descriptors_max = u32::try_from(descriptors_max).unwrap_or(u32::MAX);
        let counts = Mutex::new(Counts { per_address_max, all_max, ..Counts::default() });
        ConnectionLimits { descriptors_max, counts }
    }

    /// A lower limit closes no connection.
    pub(crate) fn set_limits(&self, per_address_max: Option<u32>, all_max: Option<u32>) {
        let mut counts = self.lock();
        (counts.per_address_max, counts.all_max) = (per_address_max, all_max);
    }

    /// Counts one more connection of `address`, or refuses it.
    pub(crate) fn enter(&self, address: IpAddr) -> Result<(), Refused> {
        let mut counts = self.lock();
        if let Some(max) = counts.all_max.filter(|max| counts.all >= *max) {
            return Err(Refused::All(max));
        }
        if counts.all >= self.descriptors_for_clients() {
            return Err(Refused::Descriptors(self.descriptors_max));
        }
        let per_address_max = counts.per_address_max;
        let of_address = counts.by_address.entry(address).or_default();
        if let Some(max) = per_address_max.filter(|max| *of_address >= *max) {
            return Err(Refused::Address(address, max));
        }
        *of_address += 1;
        counts.all += 1;
        Ok(())
    }

    /// As [`ConnectionLimits::enter`], for a connection that no I/O thread owns.
    pub(crate) fn permit(self: &Arc<Self>, address: IpAddr) -> Result<ConnectionPermit, Refused> {
        self.enter(address)?;
        Ok(ConnectionPermit { limits: self.clone(), address })
    }

    /// Releases a connection of `address`.
    pub(crate) fn leave(&self, address: IpAddr) {
        let mut counts = self.lock();
        counts.all = counts.all.saturating_sub(1);
        if let Some(of_address) = counts.by_address.get_mut(&address) {
            *of_address -= 1;
            if *of_address == 0 {
                counts.by_address.remove(&address);
            }
        }
    }

    /// How many connections there are.
    pub(crate) fn count(&self) -> u32 {
        self.lock().all
    }

    fn descriptors_for_clients(&self) -> u32 {
        let all = self.descriptors_max;
        all - (all / 8).clamp(RESERVED_DESCRIPTORS_MIN, RESERVED_DESCRIPTORS_MAX).min(all / 2)
    }

    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
    const THERE: IpAddr = IpAddr::V6(std::net::Ipv6Addr::LOCALHOST);

    #[test]
    fn limits_are_enforced_and_released() {
        let admission = ConnectionLimits::new(Some(1), Some(2), -1);
        assert_eq!(admission.enter(HERE), Ok(()));
        assert_eq!(admission.enter(HERE), Err(Refused::Address(HERE, 1)));
        assert_eq!(admission.enter(THERE), Ok(()));
        assert_eq!(admission.enter(THERE), Err(Refused::All(2)));
        admission.leave(HERE);
        assert_eq!(admission.count(), 1);
        assert_eq!(admission.enter(HERE), Ok(()));
    }
}
