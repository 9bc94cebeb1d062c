//! Three hosts with the guide's `zoo.cfg`, and a workstation that can reach one client port.

use testkit::poll::eventually;

use super::host::{Host, Server};

/// The workstation has no route to `zk2` and `zk3`.
pub const NETWORK: &str = "mount -t tmpfs none /run
    ip link add lan type bridge; ip link set lan up
    ip address add 10.0.0.4/32 dev lan; ip route add 10.0.0.1 dev lan
    for n in 1 2 3; do
        ip netns add zk$n; ip link add to$n type veth peer name eth0 netns zk$n
        ip link set to$n master lan up; ip -n zk$n address add 10.0.0.$n/24 dev eth0
        ip -n zk$n link set eth0 up; ip -n zk$n link set lo up
        echo 10.0.0.$n zk$n >> hosts
    done";

pub struct Site {
    pub servers: Vec<Server>,
    pub host: Host,
    /// The options of every command.
    pub tls: &'static str,
}

impl Site {
    /// In `settings`, `@` stands for the name of each host.
    pub fn start(settings: &str, tls: &'static str) -> Option<Self> {
        let host = Host::new()?;
        host.run(NETWORK);
        host.run("./oxkeeper tls init --hosts zk1,zk2,zk3 certs");
        let mut site = Site { servers: Vec::new(), host, tls };
        for id in 1..=3 {
            let config = format!(
                "tickTime=2000 initLimit=10 syncLimit=5 dataDir=data{id} clientPort=2181 \
                 server.1=zk1:2888:3888 server.2=zk2:2888:3888 server.3=zk3:2888:3888 {settings}"
            );
            let config = config.replace('@', &format!("zk{id}")).replace(' ', "\n");
            site.host.write(&format!("zoo{id}.cfg"), &config);
            site.host.write(&format!("data{id}/myid"), &id.to_string());
            site.servers.push(site.launch(id));
        }
        site.wait_until_all_serve();
        let init = "printf pw | on 2 access init boss --password-stdin";
        let of_another = site.try_run(&format!("{init} --data-dir data1")).unwrap_err();
        assert!(of_another.contains("no administrator"), "{of_another}");
        site.run(init);
        eventually(|| site.try_run("ox member list").is_ok());
        Some(site)
    }

    pub fn launch(&self, id: u8) -> Server {
        self.host.spawn(&format!("exec ip netns exec zk{id} ./oxkeeper server zoo{id}.cfg"))
    }

    pub fn wait_until_all_serve(&self) {
        eventually(|| self.try_run("for n in 1 2 3; do on $n 4lw srvr | grep Mode; done").is_ok());
    }

    /// In the script, `ox` runs on the workstation, and `on N` without a login on a server's host.
    pub fn try_run(&self, script: &str) -> Result<String, String> {
        let tls = self.tls;
        self.host.try_run(&format!(
            r#"set -o pipefail; export XDG_CONFIG_HOME=$PWD/config XDG_STATE_HOME=$PWD/state
            ox() {{ ./oxkeeper --servers zk1:2181 --auth digest:boss:pw {tls} "$@"; }}
            on() {{ ip netns exec zk$1 ./oxkeeper {tls} "${{@:2}}"; }}
            {script}"#
        ))
    }

    #[track_caller]
    pub fn run(&self, script: &str) -> String {
        self.try_run(script).unwrap_or_else(|output| panic!("{script}: {output}"))
    }

    #[track_caller]
    pub fn shows(&self, script: &str, parts: &[&str]) {
        let output = self.run(script);
        assert!(parts.iter().all(|part| output.contains(part)), "{script}: {output}");
    }
}
