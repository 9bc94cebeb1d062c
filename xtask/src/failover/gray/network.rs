//! Hosts and their router, each a network namespace that ends with this program.

use std::fs::{self, File};
use std::io::Read as _;
use std::net::Ipv4Addr;
use std::os::fd::AsFd as _;
use std::process::{Command, Stdio};
use std::{panic, thread};

use anyhow::{Context, Result};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::process::{Running, stdout_of};

/// The process holds the namespace open, and ends when its input closes.
pub struct Namespace(Running);

impl Namespace {
    fn new() -> Result<Self> {
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", "ip link set lo up && echo && exec cat"]);
        let holder = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut holder = Running(holder.context("cannot run unshare (of util-linux)")?);
        let mut output = holder.0.stdout.take().context("no pipe")?;
        output.read_exact(&mut [0]).context("cannot make a network namespace; run this as root")?;
        Ok(Namespace(holder))
    }

    fn pid(&self) -> u32 {
        self.0.0.id()
    }

    /// The sockets, threads and processes that `work` makes belong to the namespace.
    pub fn run<T: Send>(&self, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        let file = File::open(format!("/proc/{}/ns/net", self.pid()))?;
        let inside = || {
            move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network))?;
            work()
        };
        thread::scope(|scope| scope.spawn(inside).join())
            .unwrap_or_else(|it| panic::resume_unwind(it))
    }

    fn command(&self, program: &str, words: &str) -> Result<()> {
        self.run(|| stdout_of(Command::new(program).args(words.split(' '))).map(drop))
    }
}

pub struct Network {
    /// Clients run here, so the firewall does not affect them.
    pub router: Namespace,
    pub hosts: Vec<Namespace>,
}

impl Network {
    pub fn new(count: usize) -> Result<Self> {
        let router = Namespace::new()?;
        router.run(|| Ok(fs::write("/proc/sys/net/ipv4/ip_forward", "1")?))?;
        router.command("nft", "add table ip links")?;
        router.command(
            "nft",
            "add chain ip links between { type filter hook forward priority 0; }",
        )?;
        let hosts = (0..count).map(|host| add_host(&router, host)).collect::<Result<_>>()?;
        Ok(Network { router, hosts })
    }

    /// From now on, packets between hosts are dropped if they match this expression of nftables.
    pub fn drop_packets(&self, matching: &str) -> Result<()> {
        self.router.command("nft", &format!("add rule ip links between {matching} drop"))
    }
}

pub fn address(host: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 88, host as u8, 2)
}

fn add_host(router: &Namespace, host: usize) -> Result<Namespace> {
    let (namespace, gateway) = (Namespace::new()?, Ipv4Addr::new(10, 88, host as u8, 1));
    let pid = namespace.pid();
    router.command("ip", &format!("link add to{host} type veth peer name eth0 netns {pid}"))?;
    router.command("ip", &format!("addr add {gateway}/24 dev to{host}"))?;
    router.command("ip", &format!("link set to{host} up"))?;
    namespace.command("ip", &format!("addr add {}/24 dev eth0", address(host)))?;
    namespace.command("ip", "link set eth0 up")?;
    namespace.command("ip", &format!("route add default via {gateway}"))?;
    Ok(namespace)
}
