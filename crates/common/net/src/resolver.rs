//! Host name resolution that survives a slow or failed DNS server.
//!
//! A name is resolved at every use, because servers move. If the lookup fails, the last result is
//! used: an outage that takes down the leader often takes down DNS too, just when the other servers
//! must find each other.
//!
//! Invariant: servers that have met need no name server to elect a leader, unless they authenticate
//! with Kerberos.
//!
//! Source: `MultipleAddresses.recreateSocketAddress`.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use tracing::warn;

use crate::ip_preference::IpPreference;

/// The lookup timeout when there is a cached result.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(200);
/// How often a waiting lookup checks whether it was cancelled.
const CANCEL_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Bounds the cache, because unauthenticated peers supply names too.
const CACHE_ENTRIES_MAX: usize = 4096;

/// Process-wide, like the system's resolver.
static CACHE: Mutex<BTreeMap<String, Arc<CacheEntry>>> = Mutex::new(BTreeMap::new());

/// The addresses of a host.
#[derive(Debug, PartialEq, Eq)]
pub struct Resolved {
    /// In the order of the [`IpPreference`].
    pub addresses: Vec<SocketAddr>,
    /// The addresses come from the cache, and the host may have moved since.
    pub is_stale: bool,
}

/// Resolves `host`. Falls back to the cached result after 200 ms; without one, waits as long as
/// `is_wanted` returns true.
///
/// # Errors
/// The resolver's error for a name that has never resolved, or a timeout.
pub fn resolve(host: &str, port: u16, is_wanted: &dyn Fn() -> bool) -> io::Result<Resolved> {
    match host.parse::<IpAddr>() {
        Ok(ip) => Ok(Resolved { addresses: vec![(ip, port).into()], is_stale: false }),
        Err(_) => cache_entry(host).resolve(port, resolve_uncached, is_wanted),
    }
}

/// Resolves `host` in the background, to fill the cache before DNS fails.
pub fn refresh_host(host: &str) {
    if host.parse::<IpAddr>().is_err() {
        drop(cache_entry(host).start_lookup(resolve_uncached));
    }
}

fn cache_entry(host: &str) -> Arc<CacheEntry> {
    let mut names = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    if names.len() >= CACHE_ENTRIES_MAX && !names.contains_key(host) {
        return CacheEntry::new(host);
    }
    names.entry(host.to_owned()).or_insert_with(|| CacheEntry::new(host)).clone()
}

/// One blocking lookup, without the cache.
pub fn resolve_uncached(host: &str) -> LookupResult {
    let mut addresses = Vec::from_iter(crate::scope::lookup(host, 0)?);
    IpPreference::current().apply(&mut addresses);
    if addresses.is_empty() {
        return Err(io::Error::other(
            "it has no IPv4 address, and java.net.preferIPv4Stack is set",
        ));
    }
    Ok(addresses)
}

type LookupResult = io::Result<Vec<SocketAddr>>;

struct CacheEntry {
    host: String,
    state: Mutex<State>,
    finished: Condvar,
}

#[derive(Default)]
struct State {
    addresses: Vec<SocketAddr>,
    /// Why the last lookup failed.
    failure: Option<String>,
    /// When the lookup in progress started.
    started: Option<Instant>,
}

impl CacheEntry {
    fn new(host: &str) -> Arc<Self> {
        Arc::new(CacheEntry {
            host: host.to_owned(),
            state: Mutex::default(),
            finished: Condvar::new(),
        })
    }

    fn resolve(
        self: &Arc<Self>,
        port: u16,
        lookup: impl FnOnce(&str) -> LookupResult + Send + 'static,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<Resolved> {
        let mut state = self.start_lookup(lookup);
        let started = state.started;
        let is_pending = |state: &State| started.is_some() && state.started == started;
        let is_overdue = || started.is_some_and(|at| at.elapsed() >= LOOKUP_TIMEOUT);
        while is_pending(&state) && (state.addresses.is_empty() || !is_overdue()) {
            drop(self.finished.wait_timeout(state, CANCEL_POLL_INTERVAL));
            if !is_wanted() {
                return Err(ErrorKind::TimedOut.into());
            }
            state = self.lock();
        }
        if let (Some(failure), []) = (&state.failure, &state.addresses[..]) {
            return Err(io::Error::other(failure.clone()));
        }
        let mut addresses = state.addresses.clone();
        addresses.iter_mut().for_each(|address| address.set_port(port));
        Ok(Resolved { addresses, is_stale: is_pending(&state) || state.failure.is_some() })
    }

    /// Runs one lookup at a time, on its own thread, because the system's resolver cannot be
    /// interrupted.
    fn start_lookup(
        self: &Arc<Self>,
        lookup: impl FnOnce(&str) -> LookupResult + Send + 'static,
    ) -> MutexGuard<'_, State> {
        let mut state = self.lock();
        if state.started.is_none() {
            let name = self.clone();
            let look_up = move || name.finish_lookup(lookup(&name.host));
            match thread::Builder::new().name("resolver".to_owned()).spawn(look_up) {
                Ok(_) => state.started = Some(Instant::now()),
                Err(error) => state.failure = Some(error.to_string()),
            }
        }
        state
    }

    fn finish_lookup(&self, answer: LookupResult) {
        let mut state = self.lock();
        match answer {
            Ok(addresses) => (state.addresses, state.failure) = (addresses, None),
            Err(error) => {
                if let (None, Some(last)) = (&state.failure, state.addresses.first()) {
                    warn!(
                        "the host name {} cannot be resolved any more ({error}); its last address \
                         {} is used until it can",
                        self.host,
                        last.ip()
                    );
                }
                state.failure = Some(error.to_string());
            }
        }
        state.started = None;
        self.finished.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    const PORT: u16 = 2888;

    fn at(host: u8, port: u16) -> Vec<SocketAddr> {
        vec![([10, 0, 0, host], port).into()]
    }

    fn stale(host: u8) -> Resolved {
        Resolved { addresses: at(host, PORT), is_stale: true }
    }

    fn gone(_: &str) -> LookupResult {
        Err(io::Error::other("no name server"))
    }

    fn known() -> Arc<CacheEntry> {
        let name = CacheEntry::new("zk1");
        let first = name.resolve(PORT, |_| Ok(at(1, 0)), &|| true).unwrap();
        assert_eq!(first, Resolved { addresses: at(1, PORT), is_stale: false });
        name
    }

    #[test]
    fn the_cached_address_survives_a_dns_failure() {
        assert_eq!(known().resolve(PORT, gone, &|| true).unwrap(), stale(1));
        let never_known = CacheEntry::new("zk2").resolve(PORT, gone, &|| true);
        assert_eq!(never_known.unwrap_err().to_string(), "no name server");
    }

    #[test]
    fn a_slow_lookup_blocks_no_caller_and_fills_the_cache() {
        let (name, (answer, finished)) = (known(), mpsc::channel());
        let slow = move |_: &str| Ok(finished.recv().unwrap());
        assert_eq!(name.resolve(PORT, slow, &|| true).unwrap(), stale(1));
        assert_eq!(name.resolve(PORT, |_| Ok(at(9, 0)), &|| true).unwrap(), stale(1));
        answer.send(at(2, 0)).unwrap();
        drop(name.finished.wait_while(name.lock(), |state| state.started.is_some()));
        assert_eq!(name.resolve(PORT, gone, &|| true).unwrap(), stale(2));
    }

    /// Peers supply host names, including ones that are invalid as thread names.
    #[test]
    fn an_invalid_name_is_an_error() {
        assert!(resolve("zk\0", PORT, &|| true).is_err());
    }
}
