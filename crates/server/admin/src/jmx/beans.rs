//! The beans that a Java server in this state would have, with this server's values.

use std::net::IpAddr;

use config::{Member, PeerAddress};
use server::control::{ConnInfo, MemberView, ServerHandle, java_date, wall_ms};
use zab::ServerState;

use super::exporter::{Bean, Value};
use super::server_bean;

pub(super) type Attributes = Vec<(&'static str, Value)>;

/// Gives the beans to `put` one at a time, because there is one for each connection.
pub(super) fn each(server: &ServerHandle, put: &mut dyn FnMut(Bean)) {
    let mut put = |path: &[&str], attributes| {
        let property = |(at, name): (usize, &&str)| (format!("name{at}"), (*name).to_owned());
        let properties = path.iter().enumerate().map(property).collect();
        put(Bean { domain: "org.apache.ZooKeeperService", properties, attributes });
    };
    let config = server.config();
    let view = server.member();
    let path = match config.ensemble.my_id.filter(|_| config.is_distributed()) {
        None if server.client_port() < 0 => {
            vec![format!("StandaloneServer_port{}", server.secure_client_port())]
        }
        None => vec![format!("StandaloneServer_port{}", server.client_port())],
        Some(me) => {
            let root = format!("ReplicatedServer_id{me}");
            let own = format!("replica.{me}");
            put(&[&root], ensemble(server, &root));
            let members = server.status().members();
            let leader = view.as_ref().and_then(|view| view.leader);
            for member in members.members.values().filter(|member| member.id != me) {
                let name = format!("replica.{}", member.id);
                put(&[&root, &name], replica(&name, Some(member), leader == Some(member.id)));
            }
            let state = view.as_ref().map_or(ServerState::Looking, |view| view.state);
            // A Java server votes for itself first.
            let is_leader = leader.is_none_or(|leader| leader == me);
            let mut attributes = replica(&own, members.members.get(&me), is_leader);
            attributes.extend(local_replica(
                server,
                view.as_ref(),
                members.members.contains_key(&me),
            ));
            put(&[&root, &own], attributes);
            let role = match state {
                ServerState::Leading => "Leader",
                ServerState::Following => "Follower",
                ServerState::Observing => "Observer",
                ServerState::Looking => {
                    put(&[&root, &own, "LeaderElection"], vec![start_time(server)]);
                    "ReadOnlyServer"
                }
            };
            vec![root, own, role.to_owned()]
        }
    };
    let is_leading = view.as_ref().is_some_and(|view| view.leading.is_some());
    if !server.status().is_serving() && !is_leading {
        return;
    }
    let base: Vec<_> = path.iter().map(String::as_str).collect();
    put(&base, server_bean::attributes(server, view.as_ref()));
    let (zxid, nodes) = {
        let tree = server.tree();
        (tree.last_processed(), tree.node_count() as u64)
    };
    let watches = server.watch_count() as u64;
    let tree = vec![
        ("LastZxid", zxid.to_string().into()),
        ("NodeCount", nodes.into()),
        ("WatchCount", watches.into()),
    ];
    put(&[&base[..], &["InMemoryDataTree"]].concat(), tree);
    for info in server.connections() {
        let Some(session) = info.session.map(|id| id.to_string()) else { continue };
        let address = java_ip(info.address.ip());
        // A name with colons must be quoted.
        let name = if address.contains(':') { format!("\"{address}\"") } else { address.clone() };
        put(
            &[&base[..], &["Connections", &name, &session]].concat(),
            connection(&info, &address, &session),
        );
    }
}

pub(super) fn start_time(server: &ServerHandle) -> (&'static str, Value) {
    ("StartTime", java_date(wall_ms() - server.uptime_ms()).into())
}

fn ensemble(server: &ServerHandle, name: &str) -> Attributes {
    let config = server.config();
    let ensemble = &server.config().ensemble;
    vec![
        ("DigestEnabled", config.tree.digest.into()),
        ("InitLimit", ensemble.init_limit_ticks.into()),
        ("Name", name.to_owned().into()),
        ("ObserverElectionDelayMS", config.jmx.observer_election_delay_ms.into()),
        ("PortUnification", ensemble.tls.port_unification.into()),
        ("QuorumSize", (server.status().members().voters().count() as u64).into()),
        ("SslQuorum", ensemble.tls.enabled.into()),
        ("SyncLimit", ensemble.sync_limit_ticks.into()),
    ]
}

fn replica(name: &str, member: Option<&Member>, is_leader: bool) -> Attributes {
    let addresses = |port: fn(&PeerAddress) -> u16| {
        let all = member.iter().flat_map(|member| &member.addresses);
        all.map(|address| format!("{}:{}", address.host, port(address)))
            .collect::<Vec<_>>()
            .join("|")
            .into()
    };
    let client = member.and_then(|member| member.client.as_ref()).map(ToString::to_string);
    let role = member.map_or("participant".to_owned(), |member| member.role.to_string());
    vec![
        ("ClientAddress", client.unwrap_or_default().into()),
        ("ElectionAddress", addresses(|address| address.election_port)),
        ("Leader", is_leader.into()),
        ("LearnerType", role.to_uppercase().into()),
        ("Name", name.to_owned().into()),
        ("QuorumAddress", addresses(|address| address.quorum_port)),
    ]
}

fn local_replica(server: &ServerHandle, view: Option<&MemberView>, is_listed: bool) -> Attributes {
    let config = server.config();
    let ensemble = &server.config().ensemble;
    let state = match view.map(|view| view.state) {
        Some(ServerState::Looking) | None => "leaderelection".to_owned(),
        Some(state) => format!("{state:?}").to_lowercase(),
    };
    let led_ms = view
        .and_then(|view| view.leading.as_ref())
        .map_or(0, |leading| server.uptime_ms() - leading.started_ms);
    let mut attributes = vec![
        ("ConfigVersion", server.status().members().version.into()),
        ("ElectionType", 3.into()),
        ("InitLimit", ensemble.init_limit_ticks.into()),
        ("PartOfEnsemble", is_listed.into()),
        start_time(server),
        ("State", state.into()),
        ("SyncLimit", ensemble.sync_limit_ticks.into()),
        ("Tick", (led_ms / i64::from(config.tick_time_ms.max(1))).into()),
    ];
    attributes.extend(server_bean::limits(server));
    attributes
}

fn connection(info: &ConnInfo, address: &str, session: &str) -> Attributes {
    let stats = &info.stats;
    vec![
        ("AvgLatency", stats.average_latency_ms().into()),
        ("LastCxid", format!("0x{:x}", stats.last_cxid.unwrap_or(-1)).into()),
        ("LastLatency", stats.last_latency_ms.into()),
        ("LastOperation", stats.last_op.unwrap_or("NA").to_owned().into()),
        ("LastResponseTime", java_date(stats.last_response_ms).into()),
        ("LastZxid", stats.last_zxid.to_string().into()),
        ("MaxLatency", stats.max_latency_ms.into()),
        ("MinLatency", stats.min_latency_ms().into()),
        ("OutstandingRequests", info.queued.into()),
        ("PacketsReceived", stats.received.into()),
        ("PacketsSent", stats.sent.into()),
        ("SessionId", session.to_owned().into()),
        ("SessionTimeout", info.timeout_ms.into()),
        ("SourceIP", format!("{address}:{}", info.address.port()).into()),
        ("StartedTime", java_date(stats.established_ms).into()),
    ]
}

fn java_ip(ip: IpAddr) -> String {
    let text = net::java_address((ip, 0).into());
    text.trim_start_matches('/').trim_end_matches(":0").trim_matches(['[', ']']).to_owned()
}
