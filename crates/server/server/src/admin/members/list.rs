//! `GET /members`: every server of the list, with what it says about itself in `srvr`.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use axum::Extension;
use axum::extract::State;
use axum::response::Response;
use config::{Member, Membership, Quorum, Role};
use membership::Configuration;
use net::{Srvr, WordError};
use proto::Zxid;
use serde_json::{Value, json};
use zab::{ServerState, ZabState};

use super::counters::{self, Counters};
use super::view::MemberView;
use crate::admin::authorization::access::{Access, MemberPort};
use crate::admin::context::Admin;
use crate::admin::handle::ServerHandle;

pub(in crate::admin) const ASK_TIMEOUT: Duration = Duration::from_secs(2);

/// What is known about a server.
struct Report {
    role: &'static str,
    zxid: Option<Zxid>,
    version: Option<String>,
    problem: Option<String>,
    counters: Option<Counters>,
}

/// How much a listing has of each server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::admin) enum Detail {
    Roles,
    Counters,
}

pub(in crate::admin) async fn list(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    admin.member_lists.answer(&access, move || Ok(describe(&server, Detail::Roles))).await
}

pub(in crate::admin) fn describe(server: &ServerHandle, detail: Detail) -> Value {
    let (config, list, view) = (server.config(), server.status().members(), server.member());
    let me = config.ensemble.my_id;
    let report = |member: &Member| match Some(member.id) == me {
        true => own_report(server, view.as_ref(), detail),
        false => ask(server, member, view.as_ref(), detail),
    };
    let listed = list.members.values().filter(|_| config.is_distributed());
    let reports: Vec<(&Member, Report)> = thread::scope(|scope| {
        let spawn = |member| (member, scope.spawn(move || report(member)));
        let asking: Vec<_> = listed.map(spawn).collect();
        asking.into_iter().filter_map(|(member, it)| Some((member, it.join().ok()?))).collect()
    });
    let leading = reports.iter().find(|(_, report)| report.role == "leader");
    let established = view.as_ref().filter(|view| view.zab_state == ZabState::Broadcast);
    let leader = established.and_then(|view| view.leader).or(leading.map(|(member, _)| member.id));
    let newest = reports.iter().filter_map(|(_, report)| report.zxid).max();
    let mut members: Vec<Value> = reports
        .iter()
        .map(|(member, report)| {
            let is_voter = member.role == Role::Participant;
            row(member.id.0, Some(member.to_string()), is_voter, report, newest, detail)
        })
        .collect();
    if !config.is_distributed() {
        let report = own_report(server, None, detail);
        members.push(row(me.map_or(0, |id| id.0), None, true, &report, report.zxid, detail));
    }
    json!({
        "server": me.map_or(0, |id| id.0),
        "standalone": !config.is_distributed(),
        "leader": leader.map(|id| id.0),
        "has_special_quorum": !matches!(list.quorum, Quorum::Majority { oracle: None }),
        "quorum_size": matches!(list.quorum, Quorum::Majority { oracle: None }).then(|| list.voters().count() / 2 + 1),
        "tolerated_failures": if config.is_distributed() { leader.and(tolerated_failures(&list, &reports)) } else { Some(0) },
        "reconfig_enabled": config.ensemble.reconfig_enabled,
        "config_version": Zxid(list.version).to_string(),
        "tick_time": config.tick_time_ms,
        "init_limit": config.ensemble.init_limit_ticks,
        "sync_limit": config.ensemble.sync_limit_ticks,
        "members": members,
    })
}

/// `None` without a quorum, or if it depends on an oracle or on a voter whose state is unknown.
fn tolerated_failures(list: &Membership, reports: &[(&Member, Report)]) -> Option<usize> {
    let role = |id| reports.iter().find(|(member, _)| member.id == id).map(|(_, it)| it.role);
    if list.voters().any(|voter| role(voter.id) == Some("unknown"))
        || matches!(list.quorum, Quorum::Majority { oracle: Some(_) })
    {
        return None;
    }
    let is_up = |id| matches!(role(id), Some("leader" | "follower"));
    Configuration::new(list.clone()).ok()?.verifier().tolerated_failures(is_up)
}

fn row(
    id: i64,
    address: Option<String>,
    voter: bool,
    it: &Report,
    newest: Option<Zxid>,
    detail: Detail,
) -> Value {
    // Earlier epochs are complete on every server that serves.
    let lag = |(own, newest): (Zxid, Zxid)| match own.epoch() == newest.epoch() {
        true => newest.counter().saturating_sub(own.counter()),
        false => newest.counter(),
    };
    let mut row = json!({
        "id": id,
        "address": address,
        "voter": voter,
        "role": it.role,
        "zxid": it.zxid.map(|zxid| zxid.to_string()),
        "lag": it.zxid.zip(newest).map(lag),
        "version": it.version,
        "problem": it.problem,
    });
    if detail == Detail::Counters {
        let name = |version: &str| if is_oxkeeper(version) { "oxkeeper" } else { "java" };
        row["implementation"] = json!(it.version.as_deref().map(name));
        row["counters"] = json!(it.counters);
    }
    row
}

fn is_oxkeeper(version: &str) -> bool {
    version.contains("oxkeeper")
}

fn own_report(server: &ServerHandle, view: Option<&MemberView>, detail: Detail) -> Report {
    let role = match view.filter(|view| view.zab_state == ZabState::Broadcast).map(|it| it.state) {
        _ if !server.config().is_distributed() => "standalone",
        Some(ServerState::Leading) => "leader",
        Some(ServerState::Following) => "follower",
        Some(ServerState::Observing) => "observer",
        Some(ServerState::Looking) | None => "looking",
    };
    let (zxid, version) = (server.tree().last_processed(), short(&server.version().full()));
    let counters = (detail == Detail::Counters).then(|| Counters::read(server));
    Report { role, zxid: Some(zxid), version: Some(version), problem: None, counters }
}

fn short(version: &str) -> String {
    version.split(',').next().unwrap_or_default().chars().take(100).collect()
}

/// The host of a member's client port, and that port if it is listed or was announced.
fn client_address<'a>(server: &ServerHandle, member: &'a Member) -> (&'a str, Option<u16>) {
    let id = member.id;
    let peer_host = member.addresses.first().map_or("", |address| &address.host);
    let listed_host = member.client.as_ref().and_then(|client| client.host.as_deref());
    let host = listed_host.filter(|host| !net::is_wildcard(host)).unwrap_or(peer_host);
    let announced = || server.query_core(move |peer| peer.member()?.client_port_of(id)).flatten();
    (host, member.client.as_ref().map(|client| client.port).or_else(announced))
}

pub(in crate::admin) fn ports(server: &ServerHandle) -> Vec<MemberPort> {
    let config = server.config();
    let own_port = u16::try_from(server.client_port()).ok();
    if !config.is_distributed() {
        let bound = config.listeners.plain.as_ref().and_then(|it| it.host.as_deref());
        let host = bound.filter(|host| !net::is_wildcard(host)).unwrap_or("localhost").to_owned();
        return vec![MemberPort { id: 0, is_own: true, host, port: own_port, tls: None }];
    }
    let describe = |member: &Member| {
        let (host, port) = client_address(server, member);
        let is_own = Some(member.id) == config.ensemble.my_id;
        let port = if is_own { own_port } else { port.or_else(|| usual_port(server, host)) };
        let (port, listed_secure_port) = by_protocol(server, port);
        let secure_port = listed_secure_port
            .or_else(|| usual_secure_port(server, host))
            .filter(|_| port.is_none());
        let (secure_port, tls) =
            secure_port.and_then(|it| Some((it, server.member_tls().ok()?))).unzip();
        MemberPort {
            id: member.id.0,
            is_own,
            host: host.to_owned(),
            port: port.or(secure_port),
            tls,
        }
    };
    server.status().members().members.values().map(describe).collect()
}

/// Java may reset a connection that has unread bytes, so only Oxkeeper is asked for its counters.
fn ask_srvr(
    ask: impl Fn(&str) -> Result<String, WordError>,
    detail: Detail,
) -> Result<String, String> {
    let plain = ask("srvr").map_err(|error| error.to_string())?;
    if detail == Detail::Roles || !is_oxkeeper(&plain) {
        return Ok(plain);
    }
    Ok(ask(&format!("srvr{}", counters::ARGUMENT.escape_ascii())).unwrap_or(plain))
}

fn ask(
    server: &ServerHandle,
    member: &Member,
    view: Option<&MemberView>,
    detail: Detail,
) -> Report {
    let (id, (host, port)) = (member.id, client_address(server, member));
    let (plain_port, secure_port) = by_protocol(server, port.or_else(|| usual_port(server, host)));
    let answer = match (plain_port, secure_port.or_else(|| usual_secure_port(server, host))) {
        (Some(port), _) => ask_srvr(|word| net::ask_word(host, port, word, ASK_TIMEOUT), detail),
        (None, Some(port)) => server.member_tls().and_then(|tls| {
            ask_srvr(|word| net::ask_word_tls(host, port, word, ASK_TIMEOUT, tls.clone()), detail)
        }),
        (None, None) => Err("its client port is not in the server list".to_owned()),
    };
    let mut report = match answer {
        Ok(text) => parse(&text),
        Err(problem) => {
            let role = if port.is_some() { "unreachable" } else { "unknown" };
            Report { role, zxid: None, version: None, problem: Some(problem), counters: None }
        }
    };
    // What the quorum connections show counts when the client port tells nothing.
    if let Some(view) =
        view.filter(|it| it.zab_state == ZabState::Broadcast && report.zxid.is_none())
    {
        let learner = view.learners.iter().flatten().find(|it| it.server == id && it.is_synced);
        report.role = match learner {
            _ if view.leader == Some(id) => "leader",
            // A connection outlives its server for a moment, unless the host has refused.
            Some(learner) if learner.is_follower => "follower",
            Some(_) => "observer",
            None if view.leading.is_some() && report.role == "unknown" => "unreachable",
            None => report.role,
        };
    }
    report
}

/// A member's `clientPort` as a plain port or as a TLS port. With `oxkeeper.tls.dir`, it accepts TLS
/// from the moment that servers connect with TLS, and may accept nothing else.
fn by_protocol(server: &ServerHandle, port: Option<u16>) -> (Option<u16>, Option<u16>) {
    let config = server.config();
    let prefers_tls = config.listeners.is_unified_with_tls_dir && config.ensemble.tls.enabled;
    if config.listeners.is_client_port_secure || prefers_tls { (None, port) } else { (port, None) }
}

/// Servers on different hosts mostly use the same `clientPort`.
fn usual_port(server: &ServerHandle, host: &str) -> Option<u16> {
    u16::try_from(server.client_port()).ok().filter(|_| !is_shared(server, host))
}

fn usual_secure_port(server: &ServerHandle, host: &str) -> Option<u16> {
    u16::try_from(server.secure_client_port()).ok().filter(|_| !is_shared(server, host))
}

fn is_shared(server: &ServerHandle, host: &str) -> bool {
    let list = server.status().members();
    let addresses = list.members.values().flat_map(|member| &member.addresses);
    addresses.filter(|address| address.host == host).count() > 1
}

fn parse(text: &str) -> Report {
    let srvr = Srvr(text);
    let role = match srvr.mode() {
        Some("leader") => "leader",
        Some("follower") => "follower",
        Some("observer") => "observer",
        Some("standalone") => "standalone",
        Some("read-only") => "looking",
        _ if text.contains("not currently serving") => "looking",
        _ => "unknown",
    };
    Report {
        role,
        zxid: srvr.zxid().map(Zxid),
        version: srvr.version().map(short),
        problem: None,
        counters: Counters::parse(text),
    }
}
