//! The evidence for the checks, which is gathered before any of them runs.

mod access;
mod admin;
mod aliases;
mod certificate_dates;
mod client_tls;
mod config_file;
mod contents;
mod data_files;
mod directory;
mod disk;
mod gather;
mod history;
mod installation;
mod key_stores;
mod machine;
mod member;
mod member_addresses;
mod member_certificates;
mod one_server;
mod parallel;
mod probes;
mod process;
mod protection;
mod reachability;
mod recent_txns;
mod reported;
mod revocation_lists;
mod running_flags;
mod server;
mod server_settings;
mod session;
mod tls_probe;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use config::Membership;
use tls::rustls::ClientConfig;

pub use access::{Denied, DirState};
pub use certificate_dates::CertificateDates;
pub use client_tls::has_keys_in_flags;
pub use config_file::ConfigFile;
pub use contents::Contents;
pub use data_files::{DataFiles, FileFacts, PidFile};
pub(crate) use directory::has_data;
pub use directory::{Directory, PathFlaw};
pub(crate) use disk::FSYNC_FAST;
pub use disk::{Disk, SyncTimes};
pub use history::{History, QuotaDrift};
pub use installation::{Installation, User};
pub use key_stores::KeyStore;
pub use machine::Machine;
pub(crate) use member::MemberState;
pub use member_certificates::{CertificateSource, RefusedCertificate};
pub use one_server::Scope;
pub use process::{Process, ServerProcess};
pub use protection::{Protection, protection_of};
pub use reachability::{HostName, PeerPort, Purpose, Reach};
pub use recent_txns::RecentTxns;
pub use reported::Reported;
pub use revocation_lists::StaleList;
pub use server::Server;
pub(crate) use server_settings::{ServerSettings, name_of};
pub use tls_probe::TlsProbe;

use crate::Target;
use client_tls::ClientTls;

/// What to examine, and how.
#[derive(Debug, Clone)]
pub struct Request {
    /// The servers, configurations and folders.
    pub targets: Vec<Target>,
    /// The admin server port, unless the configuration sets one.
    pub admin_port: u16,
    /// The time limit, after which the report uses what has been gathered.
    pub time: Duration,
    /// Where `proc` and `sys` are; `/` but for tests.
    pub system: PathBuf,
}

/// Everything that was gathered.
#[derive(Debug, Default)]
pub struct Evidence {
    /// The configurations that were named.
    pub configs: Vec<ConfigFile>,
    /// The data directories that were named, or that the configurations name.
    pub data: Vec<DataFiles>,
    /// The servers, by their client ports.
    pub servers: Vec<Server>,
    /// The TLS ports of configurations that also have a plaintext port.
    pub secure_ports: Vec<SecurePort>,
    /// What a server has told an administrator.
    pub reported: Reported,
    /// The ports between servers.
    pub peer_ports: Vec<PeerPort>,
    /// The members' certificates that fail hostname verification.
    pub refused_certificates: Vec<RefusedCertificate>,
    /// The certificates that could not be put through it, and why.
    pub unchecked_certificates: Vec<String>,
    /// The election ports that present a certificate, as `host:port`.
    pub election_certificates: Vec<(String, CertificateDates)>,
    /// The revocation lists of the configurations that are out of date.
    pub stale_lists: Vec<StaleList>,
    /// The result of [`Evidence::ask_protection`].
    pub asked_protection: Option<Protection>,
    /// The hosts of the server list.
    pub hosts: Vec<HostName>,
    /// The local ports that the configurations listen on.
    pub own_ports: Vec<OwnPort>,
    /// This machine's memory settings.
    pub machine: Machine,
    /// The probes that did not finish in time.
    pub missed: Vec<String>,
    /// The program and scripts that suggested commands use.
    pub installation: Installation,
    /// Where `proc` and `sys` are.
    pub system: PathBuf,
    /// Preferred to the key stores of the configurations.
    pub tls: Option<Arc<ClientConfig>>,
    client_tls: OnceLock<ClientTls>,
    /// Whether the short diagnosis has looked at the other members.
    pub(crate) has_probed_network: bool,
    /// Whether the fsync probe is left out, which writes a temporary file.
    pub(crate) is_read_only: bool,
}

/// A local port that a configuration listens on.
#[derive(Debug)]
pub struct OwnPort {
    /// Which of [`Evidence::configs`].
    pub config: usize,
    /// The key that sets it.
    pub key: &'static str,
    /// The port.
    pub port: u16,
    /// Whether a process other than the configuration's server listens on it.
    pub is_taken: bool,
    /// That process, if it is visible.
    pub owner: Option<String>,
    /// Whether that is a ZooKeeper server.
    pub is_owner_server: bool,
}

/// A local TLS port.
#[derive(Debug)]
pub struct SecurePort {
    /// `host:port`
    pub address: String,
    /// Whether it accepts connections.
    pub is_open: bool,
    /// `None` if it does not use TLS.
    pub tls: Option<TlsProbe>,
}

impl Evidence {
    /// The server list: from a configuration, or else as a server reports it.
    pub fn list(&self) -> Option<Membership> {
        let configured = self.configs.iter().find_map(|config| config.list.clone());
        configured.or_else(|| self.servers.iter().find_map(Server::list))
    }

    /// The data directory of a configuration.
    pub fn data_of(&self, config: &ConfigFile) -> Option<&DataFiles> {
        let dir = config.data_dir()?;
        self.data.iter().find(|data| data.dirs.data_dir == dir)
    }

    /// The configuration of a data directory.
    pub fn config_of(&self, data: &DataFiles) -> Option<&ConfigFile> {
        self.configs.iter().find(|config| config.data_dir().as_ref() == Some(&data.dirs.data_dir))
    }

    /// Whether a server runs on the files, also one of another user.
    pub fn is_in_use(&self, data: &DataFiles) -> bool {
        data.user.is_some()
            || data.pid_file.as_ref().is_some_and(|file| file.is_live)
            || self.config_of(data).is_some_and(|config| config.process.is_some())
    }

    /// What the resolver says of a host of the server list.
    pub fn host(&self, name: &str) -> Option<&HostName> {
        self.hosts.iter().find(|known| known.host == name)
    }
}

/// The process id in what [`net::port_owner`] says.
pub(crate) fn owner_pid(owner: &str) -> Option<u32> {
    owner.split(' ').nth(1)?.parse().ok()
}
