use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use proto::ServerId;
use zab::wire::HostPort;

use crate::{QuorumSasl, QuorumTls};

/// The addresses, timeouts and security settings of an election port.
#[derive(Debug, Clone)]
pub struct ElectionSettings {
    /// This server.
    pub me: ServerId,
    /// This server's election addresses, which are bound and announced.
    pub addresses: Vec<HostPort>,
    /// Bind these ports on the wildcard address (`quorumListenOnAllIPs`).
    pub listen_on_all_addresses: bool,
    /// The election addresses of every other member, observers too.
    pub members: BTreeMap<ServerId, Vec<HostPort>>,
    /// Whether servers outside `members` may connect in order to join, as in Java. Otherwise they
    /// are rejected with a warning.
    pub accepts_non_members: bool,
    /// Announce all addresses (`multiAddress.enabled`); servers before 3.6 reject that.
    pub announces_all_addresses: bool,
    /// The connect timeout (`zookeeper.cnxTimeout`).
    pub connect_timeout: Duration,
    /// The timeout for each of TLS, the initial message and SASL.
    pub handshake_timeout: Duration,
    /// TCP keepalive (`zookeeper.tcpKeepAlive`).
    pub keep_alive: bool,
    /// TLS, for connections in both directions.
    pub tls: Option<Arc<QuorumTls>>,
    /// Quorum SASL, if enabled.
    pub sasl: Option<Arc<QuorumSasl>>,
    /// Bind attempts, one per second (`zookeeper.electionPortBindRetry`); 0 is unlimited.
    pub bind_attempts: u32,
    /// Cleared once binding can no longer end the server: it listens, or waits without a limit.
    pub is_binding: Arc<AtomicBool>,
}

impl ElectionSettings {
    /// Java's defaults.
    pub fn new(
        me: ServerId,
        addresses: Vec<HostPort>,
        members: BTreeMap<ServerId, Vec<HostPort>>,
    ) -> Self {
        ElectionSettings {
            me,
            addresses,
            listen_on_all_addresses: false,
            members,
            accepts_non_members: true,
            announces_all_addresses: false,
            connect_timeout: Duration::from_secs(5),
            handshake_timeout: Duration::from_secs(10),
            keep_alive: false,
            tls: None,
            sasl: None,
            bind_attempts: 3,
            is_binding: Arc::new(AtomicBool::new(true)),
        }
    }
}
