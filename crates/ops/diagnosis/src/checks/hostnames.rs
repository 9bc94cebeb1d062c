//! Host names that do not resolve, or not to an address that the others can reach.

use std::net::IpAddr;

use super::server_list::place;
use crate::evidence::{Evidence, HostName, Reach, Server};
use crate::finding::{Problem, Severity};
use crate::shell::{quote, show_address};

/// For a server named on the command line.
pub(super) fn unknown_server(evidence: &Evidence) -> Vec<Problem> {
    let found = |server: &Server| {
        let is_unknown = matches!(server.reach, Reach::Unresolved(_));
        (is_unknown && evidence.host(&server.host).is_none()).then(|| {
            let what = server.reach.to_string();
            let next = show_address(&server.host);
            Problem::new(Severity::Broken, server.address(), what, next)
                .fix("Correct the name, or add it to DNS or /etc/hosts.")
        })
    };
    evidence.servers.iter().filter_map(found).collect()
}

/// For a host in the server list.
pub(super) fn unknown_member(evidence: &Evidence) -> Vec<Problem> {
    let found = |host: &HostName| {
        let name = &host.host;
        let reason = host.addresses.as_ref().err()?;
        let whose = if is_own(evidence, host) { "this server's own" } else { "the" };
        let what = format!("{whose} host name {name} cannot be resolved ({reason})");
        let fix = format!(
            "Add {name} with its network address to /etc/hosts or DNS, or correct the server.N line."
        );
        let found = Problem::new(Severity::Broken, place(evidence).0, what, show_address(name));
        Some(found.fix(fix).cure(map_own_name(evidence, host)))
    };
    evidence.hosts.iter().filter_map(found).collect()
}

/// Debian and Ubuntu map the host's name to 127.0.1.1.
pub(super) fn loopback(evidence: &Evidence) -> Vec<Problem> {
    if !evidence.hosts.iter().any(HostName::is_remote) {
        return Vec::new();
    }
    let listens_everywhere =
        evidence.configs.iter().any(|config| config.listens_on_all_addresses());
    let found = |host: &HostName| {
        let name = &host.host;
        let address = host.address().filter(IpAddr::is_loopback)?;
        let is_own = is_own(evidence, host);
        if evidence.configs.is_empty() || (is_own && listens_everywhere) {
            return None;
        }
        let consequence = if is_own {
            "this server listens on loopback only and the others cannot connect to it"
        } else {
            "this server connects to its own host instead of that member"
        };
        let what = format!("{name} resolves to {address} here, so {consequence}");
        let found = Problem::new(Severity::Broken, place(evidence).0, what, show_address(name));
        if name == "localhost" || name.parse::<IpAddr>().is_ok() {
            return Some(
                found.fix("Put the host's network name or address into the server.N line."),
            );
        }
        let fix = format!(
            "In /etc/hosts, as root, remove {name} from the {address} line and map it to its \
             network address; then restart the server."
        );
        Some(found.fix(fix).cure(map_own_name(evidence, host)))
    };
    evidence.hosts.iter().filter_map(found).collect()
}

/// Whether `myid` says that this machine has the name.
fn is_own(evidence: &Evidence, host: &HostName) -> bool {
    let mut own = evidence.configs.iter().filter_map(|config| config.own_member());
    own.any(|member| member.addresses.iter().any(|address| address.host == host.host))
}

/// A command that maps the name to this machine's address, if both are certain: all other members
/// are on other machines, and one address leads to them all.
fn map_own_name(evidence: &Evidence, host: &HostName) -> Option<String> {
    let others = || evidence.hosts.iter().filter(|other| other.host != host.host);
    let address = others().next()?.source?;
    let is_name = host.host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
    let is_certain = others().all(|other| other.is_remote() && other.source == Some(address));
    (is_own(evidence, host) && is_name && is_certain).then(|| {
        let pattern = host.host.replace('.', r"\.");
        let remove = format!(r"/^\s*(127\.|::1)/s/\s{pattern}(\s|$)/\1/gI");
        // Written in place: in a container the file is a mount point.
        format!(
            r#"hosts=$(sed -E {} /etc/hosts) && printf '%s\n' "$hosts" '{address} {}' | {}"#,
            quote(&remove),
            host.host,
            evidence.installation.as_root("tee /etc/hosts"),
        )
    })
}
