//! The addresses of host names, also while the name service is slow or gone.
//!
//! A name is looked up whenever it is needed, because servers move. Without an answer the last one
//! counts: what takes a leader away often takes a name server, too, and the others have to find each
//! other just then.
//!
//! Source: `MultipleAddresses.recreateSocketAddress`.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use tracing::warn;

use crate::IpPreference;

/// How long a look-up is waited for when there is an earlier answer.
const ANSWER_MAX: Duration = Duration::from_millis(200);
/// How often it is asked whether the answer is still wanted.
const GLANCE: Duration = Duration::from_millis(20);
/// More are not remembered: strangers bring names, too.
const NAMES_MAX: usize = 4096;

/// Of the whole process, as the system's resolver is.
static NAMES: Mutex<BTreeMap<String, Arc<Name>>> = Mutex::new(BTreeMap::new());

/// Where a host is.
#[derive(Debug, PartialEq, Eq)]
pub struct Resolved {
    /// In the order of the [`IpPreference`].
    pub addresses: Vec<SocketAddr>,
    /// They are from an earlier time, and the host may have moved since.
    pub is_stale: bool,
}

/// Looks `host` up. Without an answer within 200 ms the last one counts; if there never was one, it
/// is waited for while `is_wanted`.
///
/// # Errors
/// What the system says of a name that it has never resolved, or a timeout.
pub fn resolve(host: &str, port: u16, is_wanted: &dyn Fn() -> bool) -> io::Result<Resolved> {
    match host.parse::<IpAddr>() {
        Ok(ip) => Ok(Resolved { addresses: vec![(ip, port).into()], is_stale: false }),
        Err(_) => name_of(host).resolve(port, ask_system, is_wanted),
    }
}

/// Looks `host` up in the background, for a time when that cannot be done.
pub fn refresh_host(host: &str) {
    if host.parse::<IpAddr>().is_err() {
        drop(name_of(host).ask(ask_system));
    }
}

fn name_of(host: &str) -> Arc<Name> {
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if names.len() >= NAMES_MAX && !names.contains_key(host) {
        return Name::new(host);
    }
    names.entry(host.to_owned()).or_insert_with(|| Name::new(host)).clone()
}

/// One blocking lookup, without the cache.
pub fn ask_system(host: &str) -> Answer {
    let mut addresses = Vec::from_iter((host, 0).to_socket_addrs()?);
    IpPreference::current().apply(&mut addresses);
    if addresses.is_empty() {
        return Err(io::Error::other(
            "it has no IPv4 address, and java.net.preferIPv4Stack is set",
        ));
    }
    Ok(addresses)
}

type Answer = io::Result<Vec<SocketAddr>>;

struct Name {
    host: String,
    state: Mutex<State>,
    answered: Condvar,
}

#[derive(Default)]
struct State {
    addresses: Vec<SocketAddr>,
    /// Why the last look-up has not renewed them.
    failure: Option<String>,
    /// When the look-up began that is on its way.
    asked: Option<Instant>,
}

impl Name {
    fn new(host: &str) -> Arc<Self> {
        Arc::new(Name { host: host.to_owned(), state: Mutex::default(), answered: Condvar::new() })
    }

    fn resolve(
        self: &Arc<Self>,
        port: u16,
        service: impl FnOnce(&str) -> Answer + Send + 'static,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<Resolved> {
        let mut state = self.ask(service);
        let asked = state.asked;
        let is_open = |state: &State| asked.is_some() && state.asked == asked;
        let is_overdue = || asked.is_some_and(|at| at.elapsed() >= ANSWER_MAX);
        while is_open(&state) && (state.addresses.is_empty() || !is_overdue()) {
            drop(self.answered.wait_timeout(state, GLANCE));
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
        Ok(Resolved { addresses, is_stale: is_open(&state) || state.failure.is_some() })
    }

    /// One look-up at a time, on a thread of its own: the system's resolver cannot be interrupted.
    fn ask(
        self: &Arc<Self>,
        service: impl FnOnce(&str) -> Answer + Send + 'static,
    ) -> MutexGuard<'_, State> {
        let mut state = self.lock();
        if state.asked.is_none() {
            let name = self.clone();
            let look_up = move || name.take(service(&name.host));
            match thread::Builder::new().name("resolver".to_owned()).spawn(look_up) {
                Ok(_) => state.asked = Some(Instant::now()),
                Err(error) => state.failure = Some(error.to_string()),
            }
        }
        state
    }

    fn take(&self, answer: Answer) {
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
        state.asked = None;
        self.answered.notify_all();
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

    fn gone(_: &str) -> Answer {
        Err(io::Error::other("no name server"))
    }

    fn known() -> Arc<Name> {
        let name = Name::new("zk1");
        let first = name.resolve(PORT, |_| Ok(at(1, 0)), &|| true).unwrap();
        assert_eq!(first, Resolved { addresses: at(1, PORT), is_stale: false });
        name
    }

    #[test]
    fn the_last_address_outlives_the_name_service() {
        assert_eq!(known().resolve(PORT, gone, &|| true).unwrap(), stale(1));
        let never_known = Name::new("zk2").resolve(PORT, gone, &|| true);
        assert_eq!(never_known.unwrap_err().to_string(), "no name server");
    }

    #[test]
    fn a_late_answer_holds_nobody_up_and_counts_the_next_time() {
        let (name, (answer, answered)) = (known(), mpsc::channel());
        let slow = move |_: &str| Ok(answered.recv().unwrap());
        assert_eq!(name.resolve(PORT, slow, &|| true).unwrap(), stale(1));
        assert_eq!(name.resolve(PORT, |_| Ok(at(9, 0)), &|| true).unwrap(), stale(1));
        answer.send(at(2, 0)).unwrap();
        drop(name.answered.wait_while(name.lock(), |state| state.asked.is_some()));
        assert_eq!(name.resolve(PORT, gone, &|| true).unwrap(), stale(2));
    }

    /// Other servers say where they are, and a thread cannot be named after all that they may say.
    #[test]
    fn what_is_no_name_is_an_error() {
        assert!(resolve("zk\0", PORT, &|| true).is_err());
    }
}
