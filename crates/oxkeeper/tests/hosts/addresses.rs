use super::host::{CLIENT_PORT, Host, Server};

/// Client, quorum, election, admin and metrics ports.
const PORTS: [u16; 5] = [CLIENT_PORT, 2888, 3888, 8080, 7000];

#[test]
fn every_port_binds_the_families_that_java_binds() {
    let Some(host) = Host::new() else { return };
    host.write("hosts", "::1 localhost\n127.0.0.1 localhost\n");
    host.write("data/myid", "1");
    for (name, flags, ipv4, ipv6) in [
        ("0.0.0.0", "", true, true),
        ("0.0.0.0", "-Djava.net.preferIPv4Stack=true", true, false),
        ("localhost", "", true, false),
        ("localhost", "-Djava.net.preferIPv6Addresses=true", false, true),
    ] {
        host.configure(&format!(
            "standaloneEnabled=false server.1={name}:2888:3888 clientPortAddress={name} \
             admin.serverAddress={name} metricsProvider.httpHost={name} metricsProvider.className=\
             org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
        ));
        let mut server = host.start("", flags);
        let bound = if ipv4 { "127.0.0.1" } else { "::1" };
        server.wait_until(|_| PORTS.iter().all(|port| host.accepts(bound, *port)));
        for port in PORTS {
            let accepted = (host.accepts("127.0.0.1", port), host.accepts("::1", port));
            assert_eq!(accepted, (ipv4, ipv6), "{name}:{port} {flags}");
        }
    }
}

#[test]
fn a_server_waits_for_its_own_name() {
    for client_address in ["127.0.0.11", "zk-1"] {
        let Some(host) = Host::new() else { return };
        host.write("data/myid", "1");
        host.configure(&format!(
            "standaloneEnabled=false server.1=zk-1:2888:3888 clientPortAddress={client_address} \
             electionPortBindRetry=1"
        ));
        let mut server = host.start("", "");
        server.wait_until(|server| server.log().contains("own host name zk-1 cannot be resolved"));
        host.write("hosts", "127.0.0.11 zk-1\n");
        server.wait_until(|_| host.serves("127.0.0.11") && host.accepts("127.0.0.11", 3888));
    }
}

#[test]
fn a_member_without_its_election_port_exits_with_javas_code() {
    let Some(host) = Host::new() else { return };
    host.write("data/myid", "1");
    host.configure(
        "server.1=127.0.0.1:2888:8080 server.2=127.0.0.2:2888:3888 electionPortBindRetry=1 \
         admin.enableServer=false",
    );
    let mut holder =
        host.spawn("exec ./oxkeeper server -Dzookeeper.admin.serverPort=8080 2182 other");
    holder.wait_until(|_| host.accepts("127.0.0.1", 8080));
    let mut server = host.start("", "");
    testkit::poll::eventually(|| server.process.try_wait().unwrap().is_some());
    assert_eq!(server.process.wait().unwrap().code(), Some(14), "{}", server.log());
}

/// Three hosts at 127.1.0.N, with a bridge in the first.
fn network() -> Option<[Host; 3]> {
    let hosts = [Host::new()?, Host::new()?, Host::new()?];
    hosts[0].run("ip link add eth0 type bridge");
    for pid in hosts[1..].iter().map(Host::pid) {
        hosts[0].run(&format!(
            "ip link add v{pid} type veth peer name eth0 netns {pid}
             ip link set v{pid} master eth0 up"
        ));
    }
    for (id, host) in (1..).zip(&hosts) {
        host.run(&format!(
            "ip addr del 127.0.0.1/8 dev lo; ip addr add 127.0.0.1/32 dev lo
             echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet
             ip addr add 127.1.0.{id}/24 dev eth0 scope global; ip link set eth0 up"
        ));
        host.write("data/myid", &id.to_string());
    }
    Some(hosts)
}

/// Strimzi's layout: reconfiguration is on, and each server writes 0.0.0.0 for itself.
#[test]
fn the_wildcard_of_a_leader_does_not_spread() {
    let Some(hosts) = network() else { return };
    let address = |id, me| if id == me { "0.0.0.0".to_owned() } else { format!("127.1.0.{id}") };
    for (me, host) in (1..).zip(&hosts) {
        let lines = [1, 2, 3].map(|id| format!("server.{id}={}:2888:3888;2181", address(id, me)));
        host.configure(&format!("reconfigEnabled=true {}", lines.join(" ")));
    }
    // Every pair has to find a leader, also from the dynamic files that the rounds before left.
    for running in [&[0, 1, 2][..], &[0, 2], &[1, 2], &[0, 1]] {
        let mut servers: Vec<Server> = running.iter().map(|at| hosts[*at].start("", "")).collect();
        for (&at, server) in running.iter().zip(&mut servers) {
            server.wait_until(|_| hosts[at].serves("127.0.0.1"));
            let conf = hosts[at].word("127.0.0.1", "conf");
            for id in (1..=3).filter(|id| *id != at + 1) {
                assert!(conf.contains(&format!("server.{id}=127.1.0.{id}:")), "{conf}");
            }
        }
    }
}
