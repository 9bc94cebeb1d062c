use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Shutdown, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The limit of pending handshakes. Each has a thread.
const SLOTS: usize = 100;
/// The limit including evicted connections whose threads have not exited yet.
const THREADS_MAX: usize = 2 * SLOTS;

/// The logged reason for an eviction.
pub(super) const EVICTED: &str = "evicted: too many connections have not completed the handshake; \
                                  only servers of this ensemble should connect here";

/// Bounds pending handshakes, so that idle connections cannot exhaust threads or lock a member out.
/// When all slots are taken, the address with the most loses its oldest.
#[derive(Debug, Clone, Default)]
pub(super) struct HandshakeSlots(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// In the order of arrival.
    pending_conns: BTreeMap<u64, PendingConn>,
    last_number: u64,
    threads: usize,
    is_closed: bool,
}

#[derive(Debug)]
struct PendingConn {
    from: IpAddr,
    socket: TcpStream,
}

/// A slot, released on drop.
#[derive(Debug)]
pub(super) struct HandshakeSlot {
    slots: HandshakeSlots,
    number: u64,
}

impl HandshakeSlots {
    pub(super) fn take(&self, socket: &TcpStream, from: IpAddr) -> io::Result<HandshakeSlot> {
        let mut state = self.lock();
        if state.is_closed {
            return Err(io::Error::other("the port is being closed"));
        }
        if state.threads >= THREADS_MAX {
            return Err(io::Error::other("too many pending handshakes"));
        }
        let pending = PendingConn { from, socket: socket.try_clone()? };
        if state.pending_conns.len() >= SLOTS {
            state.evict_one();
        }
        state.threads += 1;
        state.last_number += 1;
        let number = state.last_number;
        state.pending_conns.insert(number, pending);
        Ok(HandshakeSlot { slots: self.clone(), number })
    }

    /// Disconnects all pending connections and refuses new ones.
    pub(super) fn close(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        state.pending_conns.values().for_each(PendingConn::disconnect);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn evict_one(&mut self) {
        let mut counts = BTreeMap::<IpAddr, usize>::new();
        self.pending_conns
            .values()
            .for_each(|pending| *counts.entry(pending.from).or_default() += 1);
        let ranks = self
            .pending_conns
            .iter()
            .map(|(number, pending)| (Reverse(counts[&pending.from]), *number));
        if let Some(pending) =
            ranks.min().and_then(|(_, number)| self.pending_conns.remove(&number))
        {
            pending.disconnect();
        }
    }
}

impl PendingConn {
    fn disconnect(&self) {
        // Fails only if the connection is already closed.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

impl HandshakeSlot {
    /// Whether the connection was closed to free its slot.
    pub(super) fn is_evicted(&self) -> bool {
        !self.slots.lock().pending_conns.contains_key(&self.number)
    }
}

impl Drop for HandshakeSlot {
    fn drop(&mut self) {
        let mut state = self.slots.lock();
        state.pending_conns.remove(&self.number);
        state.threads -= 1;
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_flood_evicts_only_its_own_connections_and_threads_stay_bounded() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let slots = HandshakeSlots::default();
        let take = |host| slots.take(&socket, [10, 0, 0, host].into());
        let member = take(1).unwrap();
        let mut flood: Vec<_> = (1..THREADS_MAX).map(|_| take(2).unwrap()).collect();
        let (old, new) = flood.split_at(THREADS_MAX - SLOTS);
        assert!(
            old.iter().all(HandshakeSlot::is_evicted) && !new.iter().any(HandshakeSlot::is_evicted)
        );
        assert!(!member.is_evicted());
        assert!(take(2).is_err());
        flood.retain(|slot| !slot.is_evicted());
        assert!(take(3).is_ok());
        slots.close();
        assert!(take(3).is_err());
    }
}
