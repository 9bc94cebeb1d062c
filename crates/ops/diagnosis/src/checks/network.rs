//! Checks of which ports are reachable from here, and of clock skew.

use std::collections::BTreeSet;

use admin_types::members::{Member, Role};
use ops::escape_controls;

use super::joining;
use crate::evidence::{Evidence, MemberState, PeerPort, Purpose, Reach, Server};
use crate::finding::{Problem, Severity};
use crate::shell::{on, probe_port, show_listener};

/// More skew than the one-second resolution and a slow response can explain.
const CLOCK_SKEW_MAX_MS: i64 = 3000;

const STOPPED: &str = "it is not running";
const OTHER_ADDRESS: &str = "it listens on another address or port";
const REJECTED: &str = "a firewall rejects connections";
const BLOCKED: &str = "a firewall blocks it";
/// Why a port is silent although its host is up.
const FILTERED: &[&str] = &[BLOCKED, "its listener hangs with a full backlog"];
/// Why a port is silent if nothing is known about its host.
const UNREACHABLE: &[&str] = &["its host is down", "the address or the route is wrong", BLOCKED];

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
        if let Some(found) = member.and_then(displaced) {
            return found;
        }
        let mut ports = vec![server.port];
        ports.extend(member.iter().flat_map(|member| &member.ports).map(|port| port.port));
        let who = member
            .map_or_else(|| "the server".to_owned(), |member| format!("server {}", member.id));
        let causes = if server.reach.is_filtered() {
            UNREACHABLE
        } else {
            &[STOPPED, OTHER_ADDRESS, REJECTED]
        };
        let what = format!("{who} cannot be reached ({})", server.reach);
        let fix = format!("Start it. If a port is blocked, {}.", open_ports(&ports, "its host"));
        let probe = probe_port(&server.host, server.port);
        let cure = member
            .filter(|member| member.looks_stopped())
            .and_then(|member| start(evidence, member));
        Problem::new(Severity::Broken, server.address(), what, probe)
            .possible_causes(causes)
            .fix(fix)
            .cure(cure)
            .routine(member.is_some_and(MemberState::looks_stopped))
    };
    gone.iter().map(found).chain(absent(evidence)).collect()
}

/// A member that does not serve, as the named server sees it.
fn absent(evidence: &Evidence) -> Vec<Problem> {
    let found = |member: &Member| {
        let what = match &member.problem {
            Some(problem) => {
                format!("it does not answer the named server ({})", escape_controls(problem))
            }
            None => match &member.wait_reason {
                Some(reason) => format!("it has no leader: {}", escape_controls(reason)),
                None => "it has no leader, or is still synchronizing".to_owned(),
            },
        };
        let next = evidence.installation.query(evidence.servers.first()?, "srvr");
        let found = Problem::new(Severity::Broken, format!("server {}", member.id), what, next);
        let found = found.fix("Run `oxkeeper doctor` on its host.");
        Some(match member.problem {
            Some(_) => found.possible_causes(&[STOPPED, "only the named server cannot reach it"]),
            None => found,
        })
    };
    let is_absent = |member: &&Member| {
        member.is_silent || matches!(member.role, Role::Unreachable | Role::Looking)
    };
    evidence.only_reported().into_iter().filter(is_absent).filter_map(found).collect()
}

/// A member that is down, and whose election port another program has.
fn displaced(member: &MemberState<'_>) -> Option<Problem> {
    let port = member.displaced_by()?;
    let what = format!("it cannot start: {}", joining::taken_port(port)?);
    let found =
        Problem::new(Severity::Broken, member.server?.address(), what, show_listener(port.port));
    Some(found.fix("Stop that process, and start the server."))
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

/// An unreachable client port of a member that seems to be running.
pub(super) fn client_port(evidence: &Evidence) -> Vec<Problem> {
    let found = |member: MemberState<'_>| {
        let server =
            member.server.filter(|server| member.is_running() && is_closed(&server.reach))?;
        let mut causes = Vec::new();
        let mut state = "is running";
        if !member.is_known_to_run() {
            state = "has an open election port";
            let port = member.port(Purpose::Election)?.port;
            causes.push(format!("it is not running, because another program holds port {port}"));
        }
        let others = if server.reach.is_filtered() {
            FILTERED
        } else {
            &["it is still starting", OTHER_ADDRESS, REJECTED]
        };
        causes.extend(others.iter().map(ToString::to_string));
        let what = format!(
            "server {} {state}, but its client port cannot be reached ({})",
            member.id, server.reach
        );
        let probe = probe_port(&server.host, server.port);
        let found = Problem::new(Severity::Broken, server.address(), what, probe);
        Some(found.possible_causes(&causes).fix(closed_port_fix(server.port)))
    };
    evidence.members().into_iter().filter_map(found).collect()
}

fn closed_port_fix(port: u16) -> String {
    format!(
        "Run `oxkeeper doctor` on its host. If the port is blocked, {}.",
        open_ports(&[port], "that host")
    )
}

/// Every running member listens on its election port.
pub(super) fn election_port(evidence: &Evidence) -> Vec<Problem> {
    const OWN_NAME: &str = "that host's /etc/hosts lacks its own name or maps it to 127.0.1.1";
    let is_any_running = evidence.members().iter().any(MemberState::is_running);
    closed_ports(evidence, Purpose::Election, |member, port| {
        if port.reach.is_filtered() && (member.is_running() || member.is_host_up()) {
            Some(FILTERED)
        } else if member.is_running() {
            Some(&[OWN_NAME, OTHER_ADDRESS, REJECTED])
        } else if member.server.is_some() || !is_any_running {
            // It is reported by a client port.
            None
        } else if port.reach.is_filtered() {
            Some(UNREACHABLE)
        } else {
            Some(&[STOPPED, OTHER_ADDRESS, REJECTED])
        }
    })
}

/// Only a leader listens there; the host of any other member refuses the connection.
pub(super) fn quorum_port(evidence: &Evidence) -> Vec<Problem> {
    closed_ports(evidence, Purpose::Quorum, |member, port| {
        if port.reach.is_filtered() {
            return member.is_host_up().then_some(FILTERED);
        }
        let leads = member.server.is_some_and(|server| server.mode() == Some("leader"));
        leads.then_some(&[OTHER_ADDRESS, REJECTED])
    })
}

/// Findings for unreachable ports; `judge` gives the possible causes if the port should be open.
fn closed_ports(
    evidence: &Evidence,
    purpose: Purpose,
    judge: impl Fn(&MemberState<'_>, &PeerPort) -> Option<&'static [&'static str]>,
) -> Vec<Problem> {
    let kind = if purpose == Purpose::Election { "election" } else { "quorum" };
    let mut found = Vec::new();
    for member in evidence.members() {
        let closed =
            member.ports.iter().filter(|port| port.purpose == purpose && is_closed(&port.reach));
        for port in closed {
            let Some(causes) = judge(&member, port) else { continue };
            let PeerPort { id, host, port, reach, .. } = port;
            let what = format!("the {kind} port of server {id} cannot be reached ({reach})");
            let finding = Problem::new(
                Severity::Broken,
                format!("{host}:{port}"),
                what,
                probe_port(host, *port),
            );
            found.push(
                finding
                    .possible_causes(causes)
                    .fix(closed_port_fix(*port))
                    .routine(member.looks_stopped()),
            );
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
