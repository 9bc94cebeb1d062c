//! Servers of one side with default settings, each on a host of its own, numbered from 0 on.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use testkit::ensemble::{Mode, TIMEOUT, status};
use testkit::java::{ServerKind, ServerOptions};
use testkit::poll;
use testkit::process::{Readiness, ServerProcess};

use super::Side;
use super::network::{Network, address};

pub const QUORUM_PORT: u16 = 2888;
const ELECTION_PORT: u16 = 3888;
const CLIENT_PORT: u16 = 2181;

pub struct Cluster<'a> {
    side: Side,
    pub network: &'a Network,
    pub servers: Vec<ServerProcess>,
    folder: TempDir,
}

impl<'a> Cluster<'a> {
    /// Returns when all serve. The ensemble is led by its last server, which therefore is also
    /// the first choice of the next election.
    pub fn start(side: Side, network: &'a Network) -> Result<Self> {
        let mut cluster =
            Cluster { side, network, servers: Vec::new(), folder: tempfile::tempdir()? };
        let count = network.hosts.len();
        for host in (0..count).rev() {
            let server = network.hosts[host].run(|| cluster.launch(host))?;
            cluster.servers.insert(0, server);
            if cluster.servers.len() > count / 2 {
                let serves = || (host..count).all(|it| cluster.is_leader(it).is_some());
                ensure!(
                    poll::holds_within(TIMEOUT, serves),
                    "the servers do not serve:\n{}",
                    cluster.servers[0].output()
                );
            }
        }
        Ok(cluster)
    }

    pub fn leader(&self) -> Result<usize> {
        (0..self.servers.len())
            .find(|host| self.is_leader(*host) == Some(true))
            .context("no server leads")
    }

    pub fn others(&self, leader: usize) -> Vec<usize> {
        (0..self.servers.len()).filter(|host| *host != leader).collect()
    }

    pub fn pid(&self, host: usize) -> Result<u32> {
        self.servers[host].pid().context("the server does not run")
    }

    pub fn data_dir(&self, host: usize) -> PathBuf {
        self.folder.path().join(host.to_string())
    }

    pub fn start_again(&mut self, host: usize) -> Result<()> {
        let server = &mut self.servers[host];
        self.network.hosts[host].run(|| Ok(server.start_again()?))
    }

    /// `None` unless it serves.
    fn is_leader(&self, host: usize) -> Option<bool> {
        status(client_addr(host)).map(|mode| mode == Mode::Leader)
    }

    fn launch(&self, host: usize) -> Result<ServerProcess> {
        let kind = match self.side {
            Side::Ox => ServerKind::Ox,
            Side::Java => ServerKind::Java,
        };
        fs::create_dir(self.data_dir(host))?;
        fs::write(self.data_dir(host).join("myid"), (host + 1).to_string())?;
        let mut options = ServerOptions::new()
            .full_speed()
            .data_dir(self.data_dir(host))
            .client_port(CLIENT_PORT)
            .config("clientPortAddress", address(host))
            .config("tickTime", 2000)
            .config("initLimit", 10)
            .config("syncLimit", 5)
            .readiness(Readiness::Running);
        for other in 0..self.network.hosts.len() {
            let line = format!("{}:{QUORUM_PORT}:{ELECTION_PORT}", address(other));
            options = options.config(&format!("server.{}", other + 1), line);
        }
        Ok(options.start(kind)?)
    }
}

pub fn client_addr(host: usize) -> SocketAddr {
    SocketAddr::from((address(host), CLIENT_PORT))
}
