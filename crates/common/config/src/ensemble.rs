//! The server list and the settings between servers.

use std::path::PathBuf;

use membership::{Member, Membership, Role};
use proto::ServerId;

use crate::{QuorumTuning, StoredList};

/// The server list and the settings between servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ensemble {
    /// This server's id, from `myid`; a standalone server needs none.
    pub my_id: Option<ServerId>,
    /// The list in force. Empty for a plain standalone server.
    pub membership: Membership,
    /// A list that was proposed but not known to be committed.
    pub pending: Option<Membership>,
    /// Both lists as they belong in the data directory; `None` if none is kept there.
    pub stored_list: Option<StoredList>,
    /// The version of the list in the configuration files, which may be outdated.
    pub configured_version: i64,
    /// Whether the list of the data directory overrides another one in the configuration files.
    pub has_outdated_files: bool,
    /// This server's line in the configuration files, if the list in force has none: it was
    /// removed, or has not been added yet.
    pub unlisted_self: Option<Member>,
    /// This server's role by the list.
    pub role: Role,
    /// One voter runs without election.
    pub standalone_enabled: bool,
    /// Clients may change the list.
    pub reconfig_enabled: bool,
    /// The timeout in ticks for connecting to and synchronizing with a leader.
    pub init_limit_ticks: i32,
    /// The timeout in ticks between a leader and a synchronized follower.
    pub sync_limit_ticks: i32,
    /// Ticks that opening the connection to a leader may take; 0 for the init limit.
    pub connect_to_learner_master_limit_ticks: i32,
    /// Port on which followers take observers.
    pub observer_master_port: Option<u16>,
    /// Quorum and election ports bind every address.
    pub listen_on_all_addresses: bool,
    /// Observers keep transactions on disk.
    pub sync_enabled: bool,
    /// File that holds the list, if it is not in the main file.
    pub dynamic_config_file: Option<PathBuf>,
    /// New sessions stay on the server they began on.
    pub local_sessions: bool,
    /// A local session becomes global with its first ephemeral node.
    pub local_sessions_upgrading: bool,
    /// Several addresses of one server.
    pub multi_address: MultiAddress,
    /// TLS between servers.
    pub tls: QuorumTls,
    /// SASL between servers.
    pub sasl: QuorumSasl,
    /// Whether a leader takes clients.
    pub leader_serves: bool,
    /// Whether a member without a leader serves reads.
    pub read_only_mode: bool,
    /// Timeouts and limits between servers.
    pub tuning: QuorumTuning,
}

impl Ensemble {
    /// Whether this server takes part in elections.
    pub fn is_distributed(&self) -> bool {
        !self.standalone_enabled
            || self.membership.voters().count() > 1
            || self.unlisted_self.is_some()
    }

    /// This server's line.
    pub fn own_member(&self) -> Option<&Member> {
        self.membership.members.get(&self.my_id?).or(self.unlisted_self.as_ref())
    }
}

/// Several addresses of one server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MultiAddress {
    /// Whether several are allowed.
    pub enabled: bool,
    /// Whether addresses are probed for reachability.
    pub reachability_check: bool,
    /// The timeout of such a probe.
    pub reachability_check_timeout_ms: i32,
}

/// TLS between servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumTls {
    /// Whether it is used.
    pub enabled: bool,
    /// Whether plaintext connections are accepted too.
    pub port_unification: bool,
    /// Whether changed stores are reloaded.
    pub reload_cert_files: bool,
}

impl QuorumTls {
    /// Whether it is used or accepted, so that keys are needed.
    pub fn needs_keys(&self) -> bool {
        self.enabled || self.port_unification
    }
}

/// SASL between servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumSasl {
    /// Whether it is used.
    pub enabled: bool,
    /// Whether servers that do not authenticate are refused.
    pub server_required: bool,
    /// Whether this server authenticates when it connects.
    pub learner_required: bool,
    /// JAAS section for connections this server opens.
    pub learner_login_context: String,
    /// JAAS section for connections this server accepts.
    pub server_login_context: String,
    /// Principal of the other servers.
    pub service_principal: String,
    /// Threads for authenticated election connections.
    pub cnxn_threads: i32,
}
