//! Checks of the local ports that a configuration listens on.

use std::collections::BTreeMap;
use std::path::Path;

use crate::evidence::{DataFiles, Evidence, OwnPort, Server, owner_pid};
use crate::finding::{Problem, Severity};
use crate::shell::{show_file, show_listener};

const ADMIN: &str = "admin.serverPort";

/// Two listeners of one server on one port.
pub(super) fn shared(evidence: &Evidence) -> Vec<Problem> {
    let mut found = Vec::new();
    for config in &evidence.configs {
        let mut keys: BTreeMap<u16, &str> = BTreeMap::new();
        for (key, _, port) in config.own_ports() {
            // Several addresses of one member may have the same ports.
            let Some(first) = keys.insert(port, key).filter(|first| *first != key) else {
                continue;
            };
            let what = format!("{first} and {key} are both {port}");
            let finding =
                Problem::new(Severity::Broken, config.place(first), what, show_file(&config.path));
            found.push(finding.fix("Give one of them another port."));
        }
    }
    found
}

pub(super) fn taken(evidence: &Evidence) -> Vec<Problem> {
    let taken = evidence.own_ports.iter().filter(|port| port.is_taken && !is_own(evidence, port));
    let found = |port: &OwnPort| {
        let OwnPort { key, port: number, is_owner_server, .. } = *port;
        let owner = port.owner.as_deref().unwrap_or("a process of another user");
        let what = format!("port {number} ({key}) is taken by {owner}");
        let (weight, fix) = match key {
            // Servers on one machine share the default port, and all but one run without it.
            ADMIN => (
                if is_owner_server || (port.owner.is_none() && shares_host(evidence)) {
                    Severity::Hint
                } else {
                    Severity::Risk
                },
                format!("The server runs without its admin server; choose another {ADMIN}."),
            ),
            "its quorum port" | "its election port" if is_owner_server => (
                Severity::Broken,
                "That is another server: give each one its own myid, and its own ports in the \
                 server.N lines."
                    .to_owned(),
            ),
            "its quorum port" | "its election port" => (
                Severity::Broken,
                "Stop that process, or change the port in the server.N line on every host."
                    .to_owned(),
            ),
            _ => (Severity::Broken, format!("Stop that process, or choose another {key}.")),
        };
        let place = evidence.configs[port.config].place(key);
        Problem::new(weight, place, what, show_listener(number))
            .fix(fix)
            .routine(weight == Severity::Hint)
    };
    taken.map(found).collect()
}

/// Whether [`taken`] reports this port.
pub(super) fn is_reported_taken(evidence: &Evidence, number: u16) -> bool {
    let is_reported = |port: &OwnPort| port.is_taken && !is_own(evidence, port);
    evidence.own_ports.iter().any(|port| port.port == number && is_reported(port))
}

/// Whether several members run on this machine.
fn shares_host(evidence: &Evidence) -> bool {
    let is_local = |host: &str| evidence.host(host).is_some_and(|host| host.is_local);
    evidence.members().iter().filter(|member| is_local(&member.host)).count() > 1
}

/// Whether it is the configuration's server after all, although its process was not found.
fn is_own(evidence: &Evidence, port: &OwnPort) -> bool {
    let config = &evidence.configs[port.config];
    if config.process.is_some() {
        return false;
    }
    let data = evidence.data_of(config);
    let user = data.and_then(|data| data.user.as_ref()).filter(|user| user.pid != 0);
    if let (Some(owner), Some(user)) = (&port.owner, user) {
        return owner_pid(owner) == Some(user.pid);
    }
    // A server that can be inspected would have been found, had it this configuration.
    if port.owner.is_some() && port.is_owner_server {
        return false;
    }
    // It responds on its client port, and all its ports have one owner.
    let of_config = || evidence.own_ports.iter().filter(|other| other.config == port.config);
    let responses = |other: &&OwnPort| {
        let mut servers =
            evidence.servers.iter().filter(|server| server.is_local() && server.port == other.port);
        ["clientPort", "secureClientPort"].contains(&other.key)
            && servers.any(|server| is_on(server, data))
    };
    of_config().find(responses).is_some_and(|client| client.owner == port.owner)
}

/// Whether a server runs on these files, as far as its responses show.
fn is_on(server: &Server, data: Option<&DataFiles>) -> bool {
    let told = server.setting("dataDir").and_then(|dir| Path::new(dir).canonicalize().ok());
    let ours = data.and_then(|data| data.dirs.snap_dir().canonicalize().ok());
    server.is_zookeeper() && (told.is_none() || told == ours)
}
