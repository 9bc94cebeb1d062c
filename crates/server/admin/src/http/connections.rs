//! The open connections of an HTTP port. A new one is always accepted, so a probe never waits
//! behind others: at the limit, the address that has the most loses its least recently used one.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use net::LogRateLimiter;
use server::control::Source;
use tokio::sync::oneshot;
use tracing::warn;

pub(crate) struct Connections {
    /// The limit of connections. Pinned connections do not count; those who pin them have limits of
    /// their own.
    max: usize,
    table: Arc<Mutex<Table>>,
    log: LogRateLimiter,
}

#[derive(Default)]
struct Table {
    entries: HashMap<u64, Entry>,
    /// A counter that gives connections their ids, and orders their uses.
    counter: u64,
}

struct Entry {
    address: IpAddr,
    used: u64,
    pins: usize,
    /// The connection is closed when this is dropped.
    _open: oneshot::Sender<()>,
}

/// A connection's place in the table.
#[derive(Clone)]
pub(crate) struct Connection {
    table: Arc<Mutex<Table>>,
    id: u64,
}

/// Keeps a connection from being closed for others: a stream's, or an administrator's.
pub(crate) struct Pin(Connection);

impl Connections {
    pub(crate) fn new(max: usize) -> Self {
        Connections { max, table: Arc::default(), log: LogRateLimiter::default() }
    }

    /// Adds a connection. The receiver completes when it has to make room for another.
    pub(crate) fn add(&self, address: IpAddr) -> (Connection, oneshot::Receiver<()>) {
        let mut table = lock(&self.table);
        if let Some(closed) = table.excess(self.max).and_then(|id| table.entries.remove(&id))
            && self.log.should_log("closed", closed.address)
        {
            warn!(
                "Too many HTTP connections: the limit is {}. Closing the least recently used ones \
                 of {}, which has the most. Logged at most once a minute",
                self.max, closed.address
            );
        }
        table.counter += 1;
        let id = table.counter;
        let (open, closed) = oneshot::channel();
        table.entries.insert(id, Entry { address, used: id, pins: 0, _open: open });
        (Connection { table: self.table.clone(), id }, closed)
    }
}

impl Table {
    /// The connection to close, if there is no room for another.
    fn excess(&self, max: usize) -> Option<u64> {
        let unpinned = || self.entries.iter().filter(|(_, entry)| entry.pins == 0);
        if unpinned().count() < max {
            return None;
        }
        let mut counts = HashMap::<Source, usize>::new();
        unpinned().for_each(|(_, entry)| *counts.entry(entry.address.into()).or_default() += 1);
        let rank = |entry: &Entry| (counts[&entry.address.into()], Reverse(entry.used));
        unpinned().max_by_key(|(_, entry)| rank(entry)).map(|(id, _)| *id)
    }
}

impl Connection {
    /// Notes that a request has begun.
    pub(crate) fn mark_used(&self) {
        self.update(|entry, now| entry.used = now);
    }

    pub(crate) fn pin(&self) -> Pin {
        self.update(|entry, _| entry.pins += 1);
        Pin(self.clone())
    }

    pub(crate) fn remove(&self) {
        lock(&self.table).entries.remove(&self.id);
    }

    fn update(&self, change: impl FnOnce(&mut Entry, u64)) {
        let table = &mut *lock(&self.table);
        table.counter += 1;
        if let Some(entry) = table.entries.get_mut(&self.id) {
            change(entry, table.counter);
        }
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        self.0.update(|entry, _| entry.pins -= 1);
    }
}

fn lock(table: &Mutex<Table>) -> MutexGuard<'_, Table> {
    table.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    #[test]
    fn the_address_with_the_most_loses_its_least_recently_used_connection() {
        let connections = Connections::new(4);
        let add = |host| connections.add([192, 0, 2, host].into());
        let mut all = Vec::from([1, 2, 2, 2].map(add));
        let _pin = all[1].0.pin();
        all[2].0.mark_used();
        all.extend([2, 3].map(add));
        let closed =
            all.iter_mut().map(|(_, closed)| closed.try_recv() == Err(TryRecvError::Closed));
        assert_eq!(Vec::from_iter(closed), [false, false, false, true, false, false]);
    }
}
