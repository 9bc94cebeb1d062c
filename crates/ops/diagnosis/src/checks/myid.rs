//! Checks of `myid`, and of servers that run standalone by mistake.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use config::{Member, ServerId};

use crate::evidence::{ConfigFile, Evidence};
use crate::finding::{Problem, Severity};
use crate::repair::Repair;
use crate::shell::{path, show_file};

pub(super) const ADD_LINES: &str = "For an ensemble, add a line server.N=HOST:2888:3888 for every \
     member to zoo.cfg on every host, and restart.";
const RULE: &str = "Write the N of this host's server.N line into myid, and start the server.";

pub(super) fn id_missing(evidence: &Evidence) -> Vec<Problem> {
    let found = |config: &ConfigFile| {
        let directory = config.directory("dataDir")?;
        let file = directory.path.join("myid");
        // A file that cannot be read, or that is in the intended directory, has another finding.
        let is_denied =
            file.try_exists().is_err_and(|error| error.kind() == ErrorKind::PermissionDenied);
        let is_there = config.my_id().map_or(is_denied || file.exists(), |text| !text.is_empty());
        if !config.is_member() || is_there || directory.has_myid_elsewhere {
            return None;
        }
        let what = "it is missing, so this server does not know which server.N line is its own";
        let id = certain_id(evidence, config);
        let repair = id.map(|id| Repair::WriteFile { path: file.clone(), text: format!("{id}\n") });
        Some(id_finding(evidence, config, &file, what.to_owned(), id).repair(repair))
    };
    evidence.configs.iter().filter_map(found).collect()
}

/// A finding with a command that writes the id, if it is certain.
fn id_finding(
    evidence: &Evidence,
    config: &ConfigFile,
    file: &Path,
    what: String,
    id: Option<ServerId>,
) -> Problem {
    let installation = &evidence.installation;
    let dir = file.parent().unwrap_or(file);
    let cure = id.map(|id| {
        let write = if file.exists() && !crate::system::may_write(file, installation.user.uid) {
            format!("echo {id} | {}", installation.as_root(&format!("tee {}", path(file))))
        } else {
            format!("echo {id} > {}", path(file))
        };
        match (dir.exists(), path(dir)) {
            (true, _) => write,
            (false, dir) if installation.user.is_root() && !config.owner.is_root() => {
                format!("mkdir -p {dir} && chown {} {dir} && {write}", config.owner.uid)
            }
            (false, dir) => format!("mkdir -p {dir} && {write}"),
        }
    });
    let show = format!("uname -n && {}", show_file(&config.list_path()));
    Problem::new(Severity::Broken, file.display(), what, show).fix(RULE).cure(cure)
}

/// The only member whose address belongs to this machine, or that has this client port.
fn certain_id(evidence: &Evidence, config: &ConfigFile) -> Option<ServerId> {
    let members = || config.list.iter().flat_map(|list| list.members.values());
    let only = |is_it: &dyn Fn(&Member) -> bool| {
        let mut fitting = members().filter(|member| is_it(member));
        let first = fitting.next()?.id;
        fitting.next().is_none().then_some(first)
    };
    let port = config.number("clientPort").and_then(|port| u16::try_from(port).ok());
    only(&|member| is_local(evidence, member)).or_else(|| {
        only(&|member| {
            let has_port = member.client.as_ref().is_some_and(|client| Some(client.port) == port);
            has_port && is_local(evidence, member)
        })
    })
}

fn is_local(evidence: &Evidence, member: &Member) -> bool {
    member.addresses.iter().filter_map(|at| evidence.host(&at.host)).any(|host| host.is_local)
}

pub(super) fn id_wrong(evidence: &Evidence) -> Vec<Problem> {
    let found = |config: &ConfigFile| {
        let file = config.data_dir()?.join("myid");
        let text = config.my_id().filter(|text| !text.is_empty() && config.is_member())?;
        if let Some(member) = config.own_member() {
            return of_another_host(evidence, config, &file, member);
        }
        // A server that joins through a reconfiguration runs before it is in the list.
        let list = config.list.as_ref().filter(|_| config.process.is_none())?;
        let known: Vec<String> = list.members.keys().map(|id| format!("server.{id}")).collect();
        let known = known.join(", ");
        let id = certain_id(evidence, config);
        let Some(written) = config.server_id() else {
            let what = format!("{text:?} is not a number; the server list has {known}");
            return Some(id_finding(evidence, config, &file, what, id));
        };
        let what = format!("myid is {written}, but the server list has only {known}");
        // With data or a dynamic list, it may be a member whose line was lost or removed.
        let is_new = config.directory("dataDir").is_none_or(|dir| dir.with_data.is_empty());
        let id = id.filter(|_| is_new && config.value("dynamicConfigFile").is_none());
        let fix =
            format!("Add the line server.{written}=HOST:2888:3888 on every host, or correct myid.");
        Some(id_finding(evidence, config, &file, what, id).fix(fix))
    };
    evidence.configs.iter().filter_map(found).collect()
}

/// `myid` names a line with the address of another machine, as after copying an installation.
fn of_another_host(
    evidence: &Evidence,
    config: &ConfigFile,
    file: &Path,
    member: &Member,
) -> Option<Problem> {
    let is_remote =
        |at: &config::PeerAddress| evidence.host(&at.host).is_some_and(|host| host.is_remote());
    if !member.addresses.iter().all(is_remote) {
        return None;
    }
    let id = member.id;
    let host = &member.addresses.first()?.host;
    let what =
        format!("myid is {id}, but server.{id} is {host}, which is not an address of this host");
    if let Some(own) = certain_id(evidence, config) {
        let what = format!("{what}; this host is server.{own}");
        return Some(id_finding(evidence, config, file, what, Some(own)));
    }
    let fix =
        format!("{RULE} If {host} reaches this host through NAT, set quorumListenOnAllIPs=true.");
    (!config.listens_on_all_addresses())
        .then(|| id_finding(evidence, config, file, what, None).fix(fix))
}

pub(super) fn id_twice(evidence: &Evidence) -> Vec<Problem> {
    let mut owners: BTreeMap<String, Vec<(String, String)>> = BTreeMap::new();
    for data in &evidence.data {
        if let Some(id) = &data.my_id {
            let file = data.dirs.data_dir.join("myid");
            let entry = (file.display().to_string(), format!("cat {}", path(&file)));
            owners.entry(id.trim().to_owned()).or_default().push(entry);
        }
    }
    let mut servers: BTreeMap<String, Vec<(String, String)>> = BTreeMap::new();
    for server in &evidence.servers {
        if let Some(id) = server.id() {
            let next = evidence.installation.query(server, "conf");
            servers.entry(id.to_string()).or_default().push((server.address(), next));
        }
    }
    let both = owners.into_iter().chain(servers);
    let twice = both.filter(|(_, places)| places.len() > 1);
    let found = |(id, mut places): (String, Vec<(String, String)>)| {
        let names: Vec<&str> = places.iter().map(|(place, _)| place.as_str()).collect();
        let what = format!("id {id} is used by {}", names.join(" and "));
        let (place, next) = places.pop()?;
        Some(
            Problem::new(Severity::Broken, place, what, next).fix("Give each server its own myid."),
        )
    };
    twice.filter_map(found).collect()
}

/// Servers that run standalone although they seem meant for an ensemble.
pub(super) fn alone(evidence: &Evidence) -> Vec<Problem> {
    let mut found = Vec::new();
    for config in &evidence.configs {
        let listed = config.list.as_ref().map_or(0, |list| list.members.len());
        let id = config.my_id().filter(|id| !id.is_empty());
        // Many container images give a standalone server the id 1.
        let is_first = id.as_ref().is_none_or(|id| id == "1");
        let is_generated = config.text.starts_with(config::environment::GENERATED);
        let weight = if is_first { Severity::Hint } else { Severity::Risk };
        let what = match (listed, id) {
            _ if config.is_member() => continue,
            _ if is_first && is_generated => continue,
            (0, Some(id)) => format!(
                "myid is {id}, but the file has no server.N lines, so the server runs standalone"
            ),
            (0, None) => continue,
            _ => "the file has only one server.N line, so the server runs standalone".to_owned(),
        };
        let found_here = Problem::new(weight, config.path.display(), what, show_file(&config.path));
        found.push(found_here.fix(if is_generated { "Set ZOO_SERVERS." } else { ADD_LINES }));
    }
    let alone = evidence.servers.iter().filter(|server| server.mode() == Some("standalone"));
    let alone: Vec<_> = alone.collect();
    if let [first, _, ..] = alone[..] {
        let names: Vec<String> = alone.iter().map(|server| server.address()).collect();
        let what = format!(
            "{} each run standalone: clients see different data on each of them",
            names.join(", ")
        );
        let next = evidence.installation.query(first, "srvr");
        found.push(Problem::new(Severity::Broken, first.address(), what, next).fix(ADD_LINES));
    }
    found
}
