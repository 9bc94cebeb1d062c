//! The admin commands about the ensemble: `leader`, `observers`, `voting_view`, `zabstate`.

use config::{ListenAddress, Member, PeerAddress, Role};
use net::java_address;
use zab::ZabState;

use super::json::{Fields, Json, fields};
use crate::context::CommandRequest;

pub(super) fn leader(request: &CommandRequest<'_>) -> Fields {
    let Some(member) = request.server.member() else {
        return fields([("error", "server is not initialized".into())]);
    };
    let membership = request.server.status().members();
    let id = member.leader.map_or(-1, |leader| leader.0);
    let leader = membership.members.values().find(|member| member.id.0 == id);
    let hosts: Vec<&str> =
        leader.iter().flat_map(|leader| &leader.addresses).map(|address| &*address.host).collect();
    fields([
        ("is_leader", member.leading.is_some().into()),
        ("leader_id", id.into()),
        ("leader_ip", hosts.join("|").into()),
    ])
}

/// The observers that this server has synchronized (`LearnerHandler.getLearnerHandlerInfo`).
pub(super) fn observers(request: &CommandRequest<'_>) -> Fields {
    let learners = request.server.member().and_then(|member| member.learners).unwrap_or_default();
    let synced = learners.iter().filter(|learner| learner.is_synced && !learner.is_follower);
    let observers: Vec<Fields> = synced
        .filter_map(|view| {
            let stats = request.server.learner_stats(view.learner)?;
            Some(fields([
                ("remote_socket_address", java_address(stats.address).into()),
                ("sid", view.server.0.into()),
                ("established", stats.since_ms.into()),
                ("queued_packets", stats.waiting.into()),
                ("queued_packets_size", stats.waiting_bytes.into()),
                ("packets_received", stats.received.into()),
                ("packets_sent", stats.sent.into()),
                ("requests", stats.requests.into()),
                ("last_zxid", stats.last_zxid.map_or(-1, |zxid| zxid.0).into()),
            ]))
        })
        .collect();
    fields([
        ("synced_observers", observers.len().into()),
        ("observers", observers.into_iter().collect()),
    ])
}

pub(super) fn voting_view(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    let is_member = server.config().is_distributed() && !server.status().is_read_only();
    let membership = server.status().members();
    let voters = membership.voters().filter(|_| is_member);
    let view = |member: &Member| {
        let texts = |port: fn(&PeerAddress) -> u16| -> Json {
            member.addresses.iter().map(|address| host_port(&address.host, port(address))).collect()
        };
        let answer = fields([
            ("server_addresses", texts(|address| address.quorum_port)),
            ("election_addresses", texts(|address| address.election_port)),
            ("client_address", member.client.as_ref().map_or_else(String::new, client).into()),
            ("learner_type", role(member.role).into()),
        ]);
        (member.id.to_string(), answer.into())
    };
    fields([("current_config", Json::Object(voters.map(view).collect()))])
}

pub(super) fn zab_state(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    let membership = server.status().members();
    let me = server.config().ensemble.my_id.and_then(|id| membership.members.get(&id));
    let (Some(member), Some(me)) = (request.server.member(), me) else {
        return fields([("voting", false.into()), ("zabstate", "".into())]);
    };
    if member.zab_state == ZabState::Election {
        // Java has no server object during an election.
        return fields([("voting", false.into()), ("zabstate", "".into())]);
    }
    let zxid = server.tree().last_processed();
    let client = me.client.as_ref().map_or(Json::Null, |address| client(address).into());
    fields([
        ("myid", me.id.0.into()),
        ("is_leader", member.leading.is_some().into()),
        ("quorum_address", addresses(me, |address| address.quorum_port)),
        ("election_address", addresses(me, |address| address.election_port)),
        ("client_address", client),
        ("voting", (me.role == Role::Participant).into()),
        ("last_zxid", zxid.to_string().into()),
        ("zab_epoch", i64::from(zxid.epoch()).into()),
        ("zab_counter", i64::from(zxid.counter()).into()),
        ("zabstate", member.zab_state.to_string().into()),
    ])
}

/// Java's JSON form of `MultipleAddresses`, without its reachability checks.
fn addresses(member: &Member, port: fn(&PeerAddress) -> u16) -> Json {
    let texts = || member.addresses.iter().map(|address| host_port(&address.host, port(address)));
    let first = || texts().next().unwrap_or_default();
    let ports = || member.addresses.iter().map(|address| i64::from(port(address)));
    Json::from(fields([
        ("empty", member.addresses.is_empty().into()),
        ("all_addresses", texts().collect()),
        ("wildcard_addresses", ports().map(|port| format!("0.0.0.0:{port}")).collect()),
        ("all_ports", ports().collect()),
        ("all_host_strings", member.addresses.iter().map(|address| &*address.host).collect()),
        ("reachable_address", first().into()),
        ("all_reachable_addresses", texts().collect()),
        ("all_reachable_addresses_or_all", texts().collect()),
        ("reachable_or_one", first().into()),
        ("one", first().into()),
    ]))
}

fn client(address: &ListenAddress) -> String {
    host_port(address.host.as_deref().unwrap_or("0.0.0.0"), address.port)
}

fn host_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn role(role: Role) -> &'static str {
    match role {
        Role::Participant => "participant",
        Role::Observer => "observer",
    }
}
