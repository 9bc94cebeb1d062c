use std::io;
use std::sync::Arc;
use std::time::Duration;

use jute::Limits;
use thiserror::Error;
use tracing::{info, warn};
use zab::leader::{Item, LearnerId};
use zab::wire::HostPort;

use super::hub::Hub;
use super::writer::send;
use super::{HistorySource, LearnerEvent};
use crate::accept::{open, to_open};
use crate::{Borrower, PortError, QuorumSasl, QuorumTls};

/// Where learners connect, and how patient their leader is.
#[derive(Debug, Clone)]
pub struct LearnerPortSettings {
    /// The quorum addresses of this server.
    pub addresses: Vec<HostPort>,
    /// Listen with these ports on all addresses of the machine (`quorumListenOnAllIPs`).
    pub listen_on_all_addresses: bool,
    /// Let the system find dead connections (`zookeeper.tcpKeepAlive`).
    pub keep_alive: bool,
    /// TLS, if learners connect with it.
    pub tls: Option<Arc<QuorumTls>>,
    /// Logins between servers, if there are any.
    pub sasl: Option<Arc<QuorumSasl>>,
    /// Who reads a learner's connection after its first packet, in place of its thread.
    pub borrower: Option<Arc<dyn Borrower>>,
    /// How long a learner may say nothing while nothing is transferred to it: initLimit and
    /// syncLimit together, in time.
    pub silence_max: Duration,
    /// How much may wait for a learner, bytes; it is disconnected when it falls behind more.
    pub waiting_max_bytes: usize,
    /// How many packets of each direction are remembered for the end of a connection.
    pub tracked_packets_max: usize,
    /// `jute.maxbuffer`.
    pub limits: Limits,
}

impl LearnerPortSettings {
    /// The defaults for these addresses.
    pub fn new(addresses: Vec<HostPort>) -> Self {
        LearnerPortSettings {
            addresses,
            listen_on_all_addresses: false,
            keep_alive: false,
            tls: None,
            sasl: None,
            borrower: None,
            silence_max: Duration::from_secs(30),
            waiting_max_bytes: 256 << 20,
            tracked_packets_max: 0,
            limits: Limits::default(),
        }
    }
}

/// Why learners cannot be served.
#[derive(Debug, Error)]
pub enum LearnerPortError {
    /// This server has no quorum address.
    #[error("this server has no quorum address that learners could connect to")]
    NoAddress,
    /// The last address that was tried is not to be had.
    #[error(transparent)]
    Port(PortError),
    /// The system has no threads or sockets left.
    #[error("no learner can be served: {0}")]
    System(#[from] io::Error),
}

/// The connections of a leader to those that follow. See the [module](super::super).
#[derive(Debug)]
pub struct LearnerPort {
    hub: Arc<Hub>,
}

impl LearnerPort {
    /// Listens; learners are served from now on.
    ///
    /// # Errors
    /// When none of the addresses is to be had; one that is missing is logged.
    pub fn start(
        settings: LearnerPortSettings,
        history: Arc<dyn HistorySource>,
        events: Arc<dyn Fn(LearnerEvent) + Send + Sync>,
    ) -> Result<Self, LearnerPortError> {
        let on_all = settings.listen_on_all_addresses;
        let addresses = to_open(&settings.addresses, on_all);
        let (listeners, errors): (Vec<_>, Vec<_>) = addresses
            .iter()
            .map(|address| open("quorum", address, on_all))
            .partition(Result::is_ok);
        let mut errors: Vec<PortError> = errors.into_iter().filter_map(Result::err).collect();
        if listeners.is_empty() {
            return Err(errors.pop().map_or(LearnerPortError::NoAddress, LearnerPortError::Port));
        }
        errors.iter().for_each(|error| warn!("{error}"));
        let port = LearnerPort { hub: Arc::new(Hub::new(settings, history, events)?) };
        for listener in listeners.into_iter().flatten() {
            info!("Quorum port {} is open for followers and observers", listener.address);
            Hub::listen(&port.hub, listener)?;
        }
        Ok(port)
    }

    /// Sends items to a learner, behind all that was sent before.
    pub fn send(&self, to: LearnerId, items: Vec<Item>) {
        if let Some(learner) = self.hub.learner(to) {
            send(&self.hub, &learner, items);
        }
    }

    /// Closes the connection of a learner, whatever is on its way.
    pub fn close(&self, learner: LearnerId) {
        if let Some(learner) = self.hub.learner(learner) {
            learner.close("this server closed it".to_owned());
        }
    }

    /// Closes everything and waits for the threads.
    pub fn stop(&self) {
        self.hub.stop();
    }
}

impl Drop for LearnerPort {
    fn drop(&mut self) {
        self.stop();
    }
}
