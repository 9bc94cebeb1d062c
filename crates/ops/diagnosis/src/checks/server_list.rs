//! Checks of the server list (the `server.N` lines).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use config::{Membership, ServerId};

use crate::evidence::Evidence;
use crate::finding::{Problem, Severity};
use crate::shell::show_file;

const SAME_LINES: &str = "Put the same server.N lines on every host, and restart them one by one.";

/// What members must agree on: addresses and roles. Client ports may differ.
fn lines(list: &Membership) -> BTreeMap<ServerId, String> {
    let line = |member: &config::Member| {
        let mut member = member.clone();
        // Java writes out all groups of an IPv6 address.
        for address in &mut member.addresses {
            address.host =
                address.host.parse().map_or(address.host.clone(), |ip: IpAddr| ip.to_string());
        }
        let text = member.to_string();
        text.split(';').next().unwrap_or_default().to_owned()
    };
    list.members.values().map(|member| (member.id, line(member))).collect()
}

pub(super) fn differ(evidence: &Evidence) -> Vec<Problem> {
    let files = evidence.configs.iter().map(|config| {
        let list = config.list.as_ref().map(lines).unwrap_or_default();
        (config.path.display().to_string(), list, show_file(&config.list_path()))
    });
    let files: Vec<_> = files.collect();
    let servers = evidence.servers.iter().filter(|server| !server.has_resolved_list);
    let servers = servers.filter_map(|server| {
        Some((
            server.address(),
            lines(&server.list()?),
            evidence.installation.query(server, "conf"),
        ))
    });
    let servers: Vec<_> = servers.collect();
    let mut found: Vec<_> = [files, servers].iter().flat_map(|lists| differences(lists)).collect();
    if found.is_empty() {
        found.extend(other_voters(evidence));
    }
    found
}

/// A running server that counts other voters than the configuration. Addresses may be resolved
/// there, so only the ids are compared.
fn other_voters(evidence: &Evidence) -> Option<Problem> {
    let config = evidence.configs.iter().find(|config| config.is_member())?;
    let ids = |list: &Membership| {
        list.voters().map(|voter| voter.id.to_string()).collect::<Vec<_>>().join(", ")
    };
    let own = ids(config.list.as_ref()?);
    evidence.servers.iter().find_map(|server| {
        let its = Some(ids(&server.list()?)).filter(|its| *its != own)?;
        let what =
            format!("its voters are {its}, but those of {} are {own}", config.path.display());
        let next = show_file(&config.list_path());
        Some(Problem::new(Severity::Broken, server.address(), what, next).fix(SAME_LINES))
    })
}

fn differences(group: &[(String, BTreeMap<ServerId, String>, String)]) -> Vec<Problem> {
    let Some((first, reference, _)) = group.first() else { return Vec::new() };
    let mut found = Vec::new();
    for (place, list, next) in &group[1..] {
        let ids: BTreeSet<&ServerId> = reference.keys().chain(list.keys()).collect();
        let Some(id) = ids.into_iter().find(|id| reference.get(id) != list.get(id)) else {
            continue;
        };
        let text = |list: &BTreeMap<ServerId, String>| {
            list.get(id).cloned().unwrap_or_else(|| "missing".to_owned())
        };
        let what = format!("server.{id} is {} here and {} in {first}", text(list), text(reference));
        found.push(Problem::new(Severity::Broken, place, what, next).fix(SAME_LINES));
    }
    found
}

/// Two `server.N` lines with the same host and port.
pub(super) fn same_address(evidence: &Evidence) -> Vec<Problem> {
    let Some(list) = evidence.list() else { return Vec::new() };
    let mut owners: BTreeMap<(String, u16), ServerId> = BTreeMap::new();
    let mut found = Vec::new();
    for member in list.members.values() {
        for address in &member.addresses {
            for port in [address.quorum_port, address.election_port] {
                let Some(other) = owners.insert((address.host.clone(), port), member.id) else {
                    continue;
                };
                let what = format!(
                    "server.{other} and server.{} are both at {}:{port}",
                    member.id, address.host
                );
                let (place, next) = place(evidence);
                let fix = "Give each server.N line its own ports, on every host.";
                found.push(Problem::new(Severity::Broken, place, what, next).fix(fix));
            }
        }
    }
    found
}

pub(super) fn voters(evidence: &Evidence) -> Vec<Problem> {
    let Some(list) = evidence.list() else { return Vec::new() };
    let voters = list.voters().count();
    // Hierarchical quorums and an oracle have their own rules.
    if voters < 2
        || voters % 2 == 1
        || !matches!(list.quorum, config::Quorum::Majority { oracle: None })
    {
        return Vec::new();
    }
    let what = match voters {
        2 => "with 2 voters the loss of either one stops the service".to_owned(),
        _ => format!("{voters} voters tolerate no more failures than {}", voters - 1),
    };
    let (place, next) = place(evidence);
    vec![
        Problem::new(Severity::Risk, place, what, next)
            .fix("Add a voter, or make one an observer."),
    ]
}

pub(super) fn one_host(evidence: &Evidence) -> Vec<Problem> {
    let Some(list) = evidence.list() else { return Vec::new() };
    let hosts: BTreeSet<String> = list
        .voters()
        .flat_map(|member| &member.addresses)
        .map(|address| key_of(evidence, &address.host))
        .collect();
    let (Some(host), true) = (hosts.first(), hosts.len() == 1 && list.voters().count() > 1) else {
        return Vec::new();
    };
    // On this machine it is intentional: a pseudo-distributed ensemble for experiments.
    let is_try = evidence.hosts.iter().any(|host| host.is_local);
    let weight = if is_try { Severity::Hint } else { Severity::Risk };
    let (place, next) = place(evidence);
    vec![Problem::new(weight, place, format!("all voters are on {host}"), next)]
}

/// Identifies a host by its address, so that two names of one machine count once.
fn key_of(evidence: &Evidence, host: &str) -> String {
    let known = evidence.hosts.iter().find(|known| known.host == host);
    let address = known.and_then(|known| known.addresses.as_ref().ok()?.first());
    address.map_or_else(|| host.to_owned(), ToString::to_string)
}

/// Where the list was read, and a command that shows it.
pub(super) fn place(evidence: &Evidence) -> (String, String) {
    if let Some(config) = evidence.configs.iter().find(|config| config.list.is_some()) {
        let path = config.list_path();
        return (path.display().to_string(), show_file(&path));
    }
    match evidence.servers.iter().find(|server| server.list().is_some()) {
        Some(server) => (server.address(), evidence.installation.query(server, "conf")),
        None => ("the server list".to_owned(), String::new()),
    }
}
