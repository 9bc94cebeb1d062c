use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use proto::ServerId;
use zab::wire::HostPort;

use crate::{QuorumSasl, QuorumTls};

/// Who is who on the election ports, and how patient this server is.
#[derive(Debug, Clone)]
pub struct ElectionSettings {
    /// This server.
    pub me: ServerId,
    /// Its own election addresses: all are listened on, and told to others.
    pub addresses: Vec<HostPort>,
    /// Listen with these ports on all addresses of the machine (`quorumListenOnAllIPs`).
    pub listen_on_all_addresses: bool,
    /// The election addresses of every other member, observers too.
    pub members: BTreeMap<ServerId, Vec<HostPort>>,
    /// Whether servers that are not among `members` get a connection, as Java gives them: they
    /// want to join. Otherwise they are turned away with a warning.
    pub accepts_non_members: bool,
    /// Tell others all own addresses (`multiAddress.enabled`); servers before 3.6 refuse that.
    pub announces_all_addresses: bool,
    /// How long connecting may take (`zookeeper.cnxTimeout`).
    pub connect_timeout: Duration,
    /// How long a server that connects may take to say who it is.
    pub handshake_timeout: Duration,
    /// Let the system find dead connections (`zookeeper.tcpKeepAlive`).
    pub keep_alive: bool,
    /// TLS, for connections in both directions.
    pub tls: Option<Arc<QuorumTls>>,
    /// Logins between servers, if there are any.
    pub sasl: Option<Arc<QuorumSasl>>,
    /// How often a taken port is tried, once a second (`zookeeper.electionPortBindRetry`); 0 for
    /// ever.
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
