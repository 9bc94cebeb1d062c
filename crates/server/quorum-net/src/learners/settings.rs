use std::sync::Arc;
use std::time::Duration;

use proto::jute::Limits;
use zab::wire::HostPort;

use crate::{QuorumSasl, QuorumTls, Reactor};

/// The addresses, timeouts and security settings of a learner port.
#[derive(Debug, Clone)]
pub struct LearnerPortSettings {
    /// The quorum addresses of this server.
    pub addresses: Vec<HostPort>,
    /// Bind these ports on the wildcard address (`quorumListenOnAllIPs`).
    pub listen_on_all_addresses: bool,
    /// TCP keepalive (`zookeeper.tcpKeepAlive`).
    pub keep_alive: bool,
    /// TLS, if learners connect with it.
    pub tls: Option<Arc<QuorumTls>>,
    /// Quorum SASL, if enabled.
    pub sasl: Option<Arc<QuorumSasl>>,
    /// Takes over reading from a learner's thread after its first packet.
    pub reactor: Option<Arc<dyn Reactor>>,
    /// The read timeout outside bulk transfers: initLimit plus syncLimit.
    pub read_timeout: Duration,
    /// The limit of a learner's send queue; the learner is disconnected above it.
    pub waiting_max_bytes: usize,
    /// How many recent packets per direction are logged when a connection ends.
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
