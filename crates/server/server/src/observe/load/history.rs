//! The load of a server in each of its last seconds.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use admin_types::query::WINDOW_MAX_S;
use proto::SessionId;

use super::client::ClientLabel;
use super::top_table::TopTable;
use super::usage::Usage;

/// The usage during some time.
#[derive(Debug, Clone, Default)]
pub(crate) struct Interval {
    pub(crate) total: Usage,
    pub(crate) sessions: TopTable<Arc<ClientLabel>>,
    pub(crate) addresses: TopTable<IpAddr>,
    pub(crate) identities: TopTable<Arc<str>>,
    pub(crate) paths: TopTable<Arc<str>>,
    /// Which session has asked for which path, for searches.
    pub(crate) uses: TopTable<(SessionId, Box<str>)>,
}

impl Interval {
    pub(super) fn add_client(&mut self, client: &Arc<ClientLabel>, usage: Usage) {
        self.total += usage;
        let address = client.address.ip();
        self.addresses.add(&address, || address, usage);
        if client.session.0 != 0 {
            self.sessions.add(client, || client.clone(), usage);
        }
        for identity in client.identities.iter().map(|identity| &**identity) {
            self.identities.add(identity, || identity.into(), usage);
        }
    }

    fn add_all(&mut self, other: &Interval) {
        self.total += other.total;
        self.sessions.add_all(&other.sessions);
        self.addresses.add_all(&other.addresses);
        self.identities.add_all(&other.identities);
        self.paths.add_all(&other.paths);
        self.uses.add_all(&other.uses);
    }
}

/// A server's last seconds, by their number on the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct LoadHistory(Mutex<BTreeMap<i64, Arc<Interval>>>);

impl LoadHistory {
    pub(super) fn add(&self, second: i64, interval: Interval) {
        let mut seconds = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match seconds.get_mut(&second) {
            Some(sum) => Arc::make_mut(sum).add_all(&interval),
            None => drop(seconds.insert(second, Arc::new(interval))),
        }
        seconds.retain(|at, _| *at >= second - i64::from(WINDOW_MAX_S));
    }

    /// The intervals from `second` on. They are shared, so that I/O threads do not wait for a report.
    pub(crate) fn since(&self, second: i64) -> Vec<Arc<Interval>> {
        let seconds = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        seconds.range(second..).map(|(_, interval)| interval.clone()).collect()
    }
}
