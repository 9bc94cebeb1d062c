use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Shutdown, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How many connections may be about to say who they are. Each has a thread.
const PLACES: usize = 100;
/// Together with those that have lost their place, and whose threads have not noticed yet.
const THREADS_MAX: usize = 2 * PLACES;

/// Why a connection has lost its place, for the log.
pub(super) const CROWDED_OUT: &str = "it is one of too many that do not say who they are; only \
                                      servers of this ensemble should connect here";

/// Keeps those who only knock from taking every thread, and from keeping a server out: when all places
/// are taken, the address with the most loses its oldest.
#[derive(Debug, Clone, Default)]
pub(super) struct Places(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// In the order of arrival.
    guests: BTreeMap<u64, Guest>,
    last_number: u64,
    threads: usize,
    is_closed: bool,
}

#[derive(Debug)]
struct Guest {
    from: IpAddr,
    socket: TcpStream,
}

/// A place that is free again when it is dropped.
#[derive(Debug)]
pub(super) struct Place {
    places: Places,
    number: u64,
}

impl Places {
    pub(super) fn take(&self, socket: &TcpStream, from: IpAddr) -> io::Result<Place> {
        let mut state = self.lock();
        if state.is_closed {
            return Err(io::Error::other("the port is being closed"));
        }
        if state.threads >= THREADS_MAX {
            return Err(io::Error::other("too many others are about to connect"));
        }
        let guest = Guest { from, socket: socket.try_clone()? };
        if state.guests.len() >= PLACES {
            state.make_room();
        }
        state.threads += 1;
        state.last_number += 1;
        let number = state.last_number;
        state.guests.insert(number, guest);
        Ok(Place { places: self.clone(), number })
    }

    /// Hangs up on all that have a place, and gives out no more.
    pub(super) fn close(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        state.guests.values().for_each(Guest::hang_up);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn make_room(&mut self) {
        let mut counts = BTreeMap::<IpAddr, usize>::new();
        self.guests.values().for_each(|guest| *counts.entry(guest.from).or_default() += 1);
        let ranks =
            self.guests.iter().map(|(number, guest)| (Reverse(counts[&guest.from]), *number));
        if let Some(guest) = ranks.min().and_then(|(_, number)| self.guests.remove(&number)) {
            guest.hang_up();
        }
    }
}

impl Guest {
    fn hang_up(&self) {
        // Fails only for a connection that is gone already.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

impl Place {
    /// Whether its connection was ended to make room.
    pub(super) fn is_lost(&self) -> bool {
        !self.places.lock().guests.contains_key(&self.number)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut state = self.places.lock();
        state.guests.remove(&self.number);
        state.threads -= 1;
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_crowd_loses_its_own_places_and_gets_no_more_threads() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let places = Places::default();
        let take = |host| places.take(&socket, [10, 0, 0, host].into());
        let member = take(1).unwrap();
        let mut crowd: Vec<_> = (1..THREADS_MAX).map(|_| take(2).unwrap()).collect();
        let (old, new) = crowd.split_at(THREADS_MAX - PLACES);
        assert!(old.iter().all(Place::is_lost) && !new.iter().any(Place::is_lost));
        assert!(!member.is_lost());
        assert!(take(2).is_err());
        crowd.retain(|place| !place.is_lost());
        assert!(take(3).is_ok());
        places.close();
        assert!(take(3).is_err());
    }
}
