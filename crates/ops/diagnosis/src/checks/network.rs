//! Checks of which ports are reachable from here, and of clock skew.

use std::collections::BTreeSet;

use crate::evidence::{Evidence, MemberState, PeerPort, Purpose, Reach, Server};
use crate::finding::{Problem, Severity};
use crate::shell::{on, probe_port};

/// More skew than the one-second resolution and a slow response can explain.
const CLOCK_SKEW_MAX_MS: i64 = 3000;

/// The fix for blocked ports. Which tool filters them cannot be seen from outside.
pub(super) fn open_ports(ports: &[u16], host: &str) -> String {
    let numbers: BTreeSet<u16> = ports.iter().copied().collect();
    let plural = if numbers.len() > 1 { "s" } else { "" };
    let numbers = numbers.iter().map(u16::to_string).collect::<Vec<_>>().join(", ");
    format!(
        "open TCP port{plural} {numbers} in the firewall of {host} (firewalld, ufw, iptables, \
         nftables or a security group)"
    )
}

fn is_closed(reach: &Reach) -> bool {
    !matches!(reach, Reach::Open | Reach::Unresolved(_))
}

fn member_at<'a>(members: &'a [MemberState<'a>], server: &Server) -> Option<&'a MemberState<'a>> {
    members.iter().find(|member| member.server.is_some_and(|its| std::ptr::eq(its, server)))
}

pub(super) fn unreachable(evidence: &Evidence) -> Vec<Problem> {
    let members = evidence.members();
    let is_gone = |server: &&Server| {
        is_closed(&server.reach)
            && !member_at(&members, server).is_some_and(MemberState::is_running)
    };
    let gone: Vec<&Server> = evidence.servers.iter().filter(is_gone).collect();
    let is_named = gone.iter().any(|server| server.is_named);
    let runs_here = evidence.configs.iter().any(|config| config.process.is_some());
    if gone.len() == evidence.servers.len() && !is_named && !runs_here {
        return all_stopped(evidence, &gone);
    }
    let found = |server: &&Server| {
        let member = member_at(&members, server);
        let mut ports = vec![server.port];
        ports.extend(member.iter().flat_map(|member| &member.ports).map(|port| port.port));
        let who = member
            .map_or_else(|| "the server".to_owned(), |member| format!("server {}", member.id));
        let cause = if server.reach.is_filtered() {
            "its host is down, or a firewall blocks it"
        } else {
            "it is not running, or a firewall rejects connections"
        };
        let what = format!("{who} cannot be reached ({}): {cause}", server.reach);
        let fix = format!("Start it. If it is running, {}.", open_ports(&ports, &server.host));
        let probe = probe_port(&server.host, server.port);
        let cure = member
            .filter(|member| member.looks_stopped())
            .and_then(|member| start(evidence, member));
        Problem::new(Severity::Broken, server.address(), what, probe)
            .fix(fix)
            .cure(cure)
            .routine(member.is_some_and(MemberState::looks_stopped))
    };
    gone.iter().map(found).collect()
}

/// A command that starts a member, if its configuration is known or can be assumed.
fn start(evidence: &Evidence, member: &MemberState<'_>) -> Option<String> {
    let installation = &evidence.installation;
    let host = evidence.host(&member.host)?;
    if host.is_remote() {
        return installation.start_on(&member.host, evidence.configs.first());
    }
    let own = evidence.configs.iter().find(|config| config.server_id() == Some(member.id));
    installation.control("start", own?)
}

/// No server is running, which is normal before the first start.
fn all_stopped(evidence: &Evidence, servers: &[&Server]) -> Vec<Problem> {
    let Some(first) = servers.first().filter(|_| !evidence.configs.is_empty()) else {
        return Vec::new();
    };
    let had_data = evidence.data.iter().any(|data| data.has_history());
    let weight = if had_data { Severity::Broken } else { Severity::Hint };
    let names: Vec<String> = servers.iter().map(|server| server.address()).collect();
    let starts =
        evidence.configs.iter().map(|config| evidence.installation.control("start", config));
    let cure = starts.collect::<Option<Vec<_>>>().map(|starts| starts.join(" && "));
    let probe = probe_port(&first.host, first.port);
    let found = Problem::new(weight, names.join(", "), "no server is running there", probe);
    vec![found.fix("Start the server, on every host if there are several.").cure(cure)]
}

/// An unreachable client port of a member that is known to be running.
pub(super) fn client_port(evidence: &Evidence) -> Vec<Problem> {
    let found = |member: MemberState<'_>| {
        let server =
            member.server.filter(|server| member.is_running() && is_closed(&server.reach))?;
        let what = format!(
            "server {} is running, but its client port cannot be reached ({}): {}",
            member.id,
            server.reach,
            if server.reach.is_filtered() {
                "a firewall blocks it"
            } else {
                "a firewall rejects it, or its clientPort or clientPortAddress differs"
            }
        );
        let fix = format!("For clients, {}.", open_ports(&[server.port], &server.host));
        let probe = probe_port(&server.host, server.port);
        Some(Problem::new(Severity::Broken, server.address(), what, probe).fix(fix))
    };
    evidence.members().into_iter().filter_map(found).collect()
}

/// Every running member listens on its election port.
pub(super) fn election_port(evidence: &Evidence) -> Vec<Problem> {
    let is_any_running = evidence.members().iter().any(MemberState::is_running);
    closed_ports(evidence, Purpose::Election, |member, port| {
        if port.reach.is_filtered() && (member.is_running() || member.is_host_up()) {
            Some("a firewall blocks it")
        } else if member.is_running() {
            Some(
                "a firewall rejects it, or that host's /etc/hosts lacks its own name or maps it to \
             127.0.1.1",
            )
        } else if member.server.is_some() {
            // It is reported by its client port.
            None
        } else {
            is_any_running.then_some("it is not running, or a firewall blocks it")
        }
    })
}

/// Only a leader listens there; the host of any other member refuses the connection.
pub(super) fn quorum_port(evidence: &Evidence) -> Vec<Problem> {
    closed_ports(evidence, Purpose::Quorum, |member, port| {
        let leads = member.server.is_some_and(|server| server.mode() == Some("leader"));
        (leads || (port.reach.is_filtered() && member.is_host_up()))
            .then_some("a firewall blocks it")
    })
}

/// Findings for unreachable ports; `judge` gives the cause if the port should be open.
fn closed_ports(
    evidence: &Evidence,
    purpose: Purpose,
    judge: impl Fn(&MemberState<'_>, &PeerPort) -> Option<&'static str>,
) -> Vec<Problem> {
    let kind = if purpose == Purpose::Election { "election" } else { "quorum" };
    let mut found = Vec::new();
    for member in evidence.members() {
        let closed =
            member.ports.iter().filter(|port| port.purpose == purpose && is_closed(&port.reach));
        for port in closed {
            let Some(cause) = judge(&member, port) else { continue };
            let PeerPort { id, host, port, reach, .. } = port;
            let what =
                format!("the {kind} port of server {id} cannot be reached ({reach}): {cause}");
            let start = if member.is_running() { "For" } else { "Start it, and for" };
            let fix = format!("{start} the other servers, {}.", open_ports(&[*port], host));
            let finding = Problem::new(
                Severity::Broken,
                format!("{host}:{port}"),
                what,
                probe_port(host, *port),
            );
            found.push(finding.fix(fix).routine(member.looks_stopped()));
        }
    }
    found
}

pub(super) fn clocks(evidence: &Evidence) -> Vec<Problem> {
    let apart = |server: &Server| {
        let ahead_ms = server.clock_ahead_ms.filter(|ms| ms.abs() > CLOCK_SKEW_MAX_MS)?;
        let side = if ahead_ms > 0 { "ahead of" } else { "behind" };
        let what = format!("its clock is {} s {side} this host's", ahead_ms.abs() / 1000);
        let next = format!("date -u && {}", on(&server.host, "date -u"));
        let found = Problem::new(Severity::Risk, server.address(), what, next);
        Some((server.host.clone(), found.fix("Synchronize the clocks of all hosts with NTP.")))
    };
    let mut apart: Vec<_> = evidence.servers.iter().filter_map(apart).collect();
    apart.dedup_by(|a, b| a.0 == b.0);
    apart.into_iter().map(|(_, found)| found).collect()
}
