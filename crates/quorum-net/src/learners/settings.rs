use std::sync::Arc;
use std::time::Duration;

use jute::Limits;
use zab::wire::HostPort;

use crate::{QuorumSasl, QuorumTls, Reactor};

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
    pub reactor: Option<Arc<dyn Reactor>>,
    /// How long a learner may say nothing while nothing is transferred to it: initLimit and
    /// syncLimit together, in time.
    pub read_timeout: Duration,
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
            reactor: None,
            read_timeout: Duration::from_secs(30),
            waiting_max_bytes: 256 << 20,
            tracked_packets_max: 0,
            limits: Limits::default(),
        }
    }
}
