//! Checks that compare the servers of an ensemble: quorum, leader, lag and digests.

use std::collections::{BTreeMap, BTreeSet};

use storage::Condition;

use super::joining;
use super::myid::ADD_LINES;
use super::network::open_ports;
use super::repairs::DISPUTE_FIX;
use crate::evidence::{DataFiles, Evidence, History, MemberState, Purpose, Reach, Server};
use crate::finding::{Problem, Severity};
use crate::shell::{on, path, probe_port};

/// Busy servers differ by some transactions because they are not queried at the same instant.
const BEHIND_MAX: i64 = 10_000;
/// A server reports the old epoch's zxid until the first transaction of the new epoch.
const BEHIND_IN_OLD_EPOCH_MAX: u32 = 100;

const DATA_FIX: &str = "Start all voters, and read their logs. If too few have intact data, restore a \
     backup, or stop the one with the newest data and run `oxkeeper accept-data-loss` there";

/// The servers of an ensemble, and the number of voters.
fn members(evidence: &Evidence) -> Option<(Vec<&Server>, usize)> {
    let servers: Vec<&Server> = evidence.servers.iter().collect();
    let voters = match evidence.list() {
        Some(list) => list.voters().count(),
        None => servers.len(),
    };
    let is_alone = |server: &&Server| server.mode() == Some("standalone");
    (voters > 1 && !servers.iter().any(is_alone)).then_some((servers, voters))
}

fn leaders<'a>(servers: &[&'a Server]) -> Vec<&'a Server> {
    servers.iter().copied().filter(|server| server.mode() == Some("leader")).collect()
}

// `zkServer.sh status` prints the next four on standard error. They avoid the words "leader" and
// "follower", which health checks search its output for.

/// How many voters are running, and how many there are. `None` if some server serves or may do so.
fn voters_up(evidence: &Evidence) -> Option<(usize, usize)> {
    let (servers, voters) = members(evidence)?;
    if servers.iter().any(|server| server.is_serving() || server.is_tls_rejected()) {
        return None;
    }
    let up = match evidence.list() {
        Some(_) => evidence
            .members()
            .iter()
            .filter(|member| member.is_voter && member.is_running())
            .count(),
        None => servers.iter().filter(|server| server.is_zookeeper()).count(),
    };
    Some((up, voters))
}

/// The quorum and election ports of the server list, or the usual ones.
fn member_ports(evidence: &Evidence) -> Vec<u16> {
    let ports: Vec<u16> = evidence.peer_ports.iter().map(|port| port.port).collect();
    if ports.is_empty() { vec![2888, 3888] } else { ports }
}

pub(super) fn no_leader(evidence: &Evidence) -> Vec<Problem> {
    let Some((up, voters)) = voters_up(evidence).filter(|(up, voters)| *up > voters / 2) else {
        return Vec::new();
    };
    let Some(first) = evidence.servers.iter().find(|server| server.is_zookeeper()) else {
        return Vec::new();
    };
    let members = evidence.members();
    let is_certain = members.iter().all(|member| member.is_known_to_run() || !member.is_running());
    let are = if is_certain { "are" } else { "seem to be" };
    let what = format!("{up} of {voters} voters {are} running, but they have not formed a quorum");
    if let Some(found) =
        evidence.servers.iter().find_map(|server| reported(evidence, server, &what))
    {
        return vec![found];
    }
    if let Some(data) = evidence.data.iter().find(|data| is_damaged(data)) {
        let dir = data.dirs.snap_dir();
        let what = format!("{what}, and this one does not vote, because its data is damaged");
        let found =
            Problem::new(Severity::Broken, dir.display(), what, format!("ls -l {}", path(&dir)));
        return vec![found.fix(format!("{DATA_FIX}."))];
    }
    let mut ports = member_ports(evidence);
    // A rejected quorum port looks like one that nobody has opened yet.
    if members.iter().filter(|member| member.is_voter && member.is_election_port_open()).count()
        == up
    {
        ports =
            members.iter().filter_map(|member| Some(member.port(Purpose::Quorum)?.port)).collect();
    }
    let fix = format!(
        "Read their logs: one that names the data also names the remedy, such as `oxkeeper \
         accept-data-loss`. If a port is blocked, {}.",
        open_ports(&ports, "every host")
    );
    let next = probe_port(&first.host, ports.first().copied().unwrap_or(first.port));
    let found = Problem::new(Severity::Broken, first.address(), what, next);
    vec![found.possible_causes(&joining::possible_causes(evidence)).fix(fix)]
}

/// The symptom `what` with its cause, if the server names one or is shut out.
fn reported(evidence: &Evidence, server: &Server, what: &str) -> Option<Problem> {
    let Some(reason) = &server.wait_reason else { return joining::barred(evidence, server, what) };
    let (cause, fix) = reason.split_once(". ").unwrap_or((reason, DATA_FIX));
    let next = evidence.installation.query(server, "srvr");
    let found = Problem::new(Severity::Broken, server.address(), format!("{what}: {cause}"), next);
    Some(found.fix(format!("{fix}.")))
}

fn is_damaged(data: &DataFiles) -> bool {
    matches!(&data.history, History::Refused(error) if error.is_damage())
        || data.state.is_some_and(|state| state.condition == Condition::Damaged)
}

pub(super) fn no_quorum(evidence: &Evidence) -> Vec<Problem> {
    let is_short = |(up, voters): &(usize, usize)| (1..=voters / 2).contains(up);
    let Some((up, voters)) = voters_up(evidence).filter(is_short) else { return Vec::new() };
    let members = evidence.members();
    let missing = members.iter().filter(|member| member.is_voter && !member.is_running());
    let name = |member: &MemberState<'_>| {
        let port = member.port(Purpose::Election)?;
        let name = format!("server {} at {}:{}", member.id, port.host, port.port);
        let state = match &port.other_program {
            Some(owner) => format!("taken by {owner}"),
            None => port.reach.to_string(),
        };
        Some((format!("{name} ({state})"), probe_port(&port.host, port.port)))
    };
    let mut missing: Vec<(String, String)> = missing.filter_map(name).collect();
    if members.is_empty() {
        let gone = evidence.servers.iter().filter(|server| server.reach != Reach::Open);
        missing
            .extend(gone.map(|server| (server.address(), probe_port(&server.host, server.port))));
    }
    let Some((_, probe)) = missing.first() else { return Vec::new() };
    let names: Vec<&str> = missing.iter().map(|(name, _)| name.as_str()).collect();
    let what = format!(
        "it is running but has no quorum: {up} of {voters} voters can be reached, {} are needed. \
         Missing: {}",
        voters / 2 + 1,
        names.join(", ")
    );
    let mut fix = "Start the other servers.".to_owned();
    if evidence.hosts.is_empty() || evidence.hosts.iter().any(|host| !host.is_local) {
        let open = open_ports(&member_ports(evidence), "every host");
        fix += &format!(" If they are running, check their addresses, and {open}.");
    }
    fix += " If they are lost for good, see `oxkeeper member recover --help`.";
    let running = members.iter().find(|member| member.is_running());
    let answering = evidence.servers.iter().find(|server| server.is_zookeeper());
    let place =
        running.map(|member| format!("server {}", member.id)).or(answering.map(Server::address));
    vec![Problem::new(Severity::Broken, place.unwrap_or_default(), what, probe).fix(fix)]
}

/// A server that is running but not serving, for no reason visible from here.
pub(super) fn not_serving(evidence: &Evidence) -> Vec<Problem> {
    let reasons = [no_leader(evidence), no_quorum(evidence), cut_off(evidence)];
    if reasons.iter().any(|found| !found.is_empty()) {
        return Vec::new();
    }
    let found = |server: &Server| {
        if let Some(found) = reported(evidence, server, "it is running but does not serve clients")
        {
            return found;
        }
        let what = "it is running but does not serve clients: it is loading its data, or has not \
                    joined a quorum";
        Problem::new(
            Severity::Broken,
            server.address(),
            what,
            evidence.installation.query(server, "srvr"),
        )
        .fix("If that lasts, its .out file says why.")
    };
    evidence.servers.iter().filter(|server| server.is_idle()).map(found).collect()
}

/// A server that is running outside a quorum that is serving.
pub(super) fn cut_off(evidence: &Evidence) -> Vec<Problem> {
    let Some((servers, _)) = members(evidence) else { return Vec::new() };
    let Some(leader) = leaders(&servers).first().copied() else { return Vec::new() };
    let members = evidence.members();
    let is_leader =
        |member: &&MemberState<'_>| member.server.is_some_and(|its| std::ptr::eq(its, leader));
    let quorum = members.iter().find(is_leader).and_then(|member| member.port(Purpose::Quorum));
    let cut_off = servers.iter().filter(|server| server.is_idle());
    let found = |server: &&Server| {
        let what =
            format!("it is running but has not joined the quorum that {} leads", leader.address());
        if let Some(found) = reported(evidence, server, &what) {
            return found;
        }
        let fix = format!(
            "If that lasts, read its log and that of {}. If a port is blocked, {}.",
            leader.address(),
            open_ports(&member_ports(evidence), "every host")
        );
        let probe = probe_port(&leader.host, quorum.map_or(2888, |port| port.port));
        Problem::new(Severity::Broken, server.address(), what, on(&server.host, &probe))
            .possible_causes(&joining::possible_causes(evidence))
            .fix(fix)
    };
    cut_off.map(found).collect()
}

/// A listed member that runs standalone.
pub(super) fn member_alone(evidence: &Evidence) -> Vec<Problem> {
    let members = evidence.members();
    let found = |member: &MemberState<'_>| {
        let server = member.server.filter(|server| server.mode() == Some("standalone"))?;
        let what = format!(
            "server {} runs outside the ensemble: it was started without the server.N lines",
            member.id
        );
        let next = evidence.installation.query(server, "srvr");
        Some(Problem::new(Severity::Broken, server.address(), what, next).fix(ADD_LINES))
    };
    members.iter().filter(|_| members.len() > 1).filter_map(found).collect()
}

pub(super) fn two_leaders(evidence: &Evidence) -> Vec<Problem> {
    let Some((servers, _)) = members(evidence) else { return Vec::new() };
    let leaders = leaders(&servers);
    let [first, second, ..] = leaders[..] else { return Vec::new() };
    let what = format!("{} is a leader too: these are two separate ensembles", first.address());
    vec![Problem::new(
        Severity::Broken,
        second.address(),
        what,
        evidence.installation.query(second, "conf"),
    )]
}

/// Named voters that tell different ensembles. Two leaders have their own finding.
pub(super) fn two_ensembles(evidence: &Evidence) -> Vec<Problem> {
    let is_named_voter =
        |server: &&Server| server.is_named && matches!(server.mode(), Some("leader" | "follower"));
    let mut told = evidence
        .servers
        .iter()
        .filter(is_named_voter)
        .filter_map(|server| Some((server, server.ports.as_ref()?)));
    let Some((first, own)) = told.next().filter(|_| two_leaders(evidence).is_empty()) else {
        return Vec::new();
    };
    let found = |server: &Server| {
        let what = format!("it and {} are of different ensembles", first.address());
        let next = evidence.installation.query(server, "conf");
        Problem::new(Severity::Broken, server.address(), what, next)
            .fix("Name the servers of one ensemble, here and in the clients' connect strings.")
    };
    let foreign = told.filter(|(_, ports)| ports.is_of_same_ensemble(own) == Some(false));
    foreign.map(|(server, _)| found(server)).collect()
}

pub(super) fn not_synced(evidence: &Evidence) -> Vec<Problem> {
    let Some((servers, voters)) = members(evidence) else { return Vec::new() };
    let leaders = leaders(&servers);
    let found = |leader: &&Server| {
        let synced = leader.metric("synced_followers")?;
        let missing = (voters - 1) as f64 - synced;
        // Members that are down have their own findings.
        let is_down = |member: &&MemberState<'_>| {
            member.server.map_or(!member.is_running(), |server| !server.is_serving())
        };
        let down = evidence.members().iter().filter(is_down).count() as f64;
        (missing > down && evidence.list().is_some()).then(|| {
            let what = format!("{synced} of {} followers are in sync with it", voters - 1);
            Problem::new(
                Severity::Broken,
                leader.address(),
                what,
                evidence.installation.query(leader, "mntr"),
            )
            .possible_causes(&joining::possible_causes(evidence))
        })
    };
    leaders.iter().filter_map(found).collect()
}

pub(super) fn behind(evidence: &Evidence) -> Vec<Problem> {
    let Some((servers, _)) = members(evidence) else { return Vec::new() };
    let Some(newest) = servers.iter().filter_map(|server| server.zxid()).max() else {
        return Vec::new();
    };
    let found = |server: &&Server| {
        let zxid = server.zxid()?;
        let is_behind = if zxid.epoch() < newest.epoch() {
            newest.counter() > BEHIND_IN_OLD_EPOCH_MAX
        } else {
            newest.0 - zxid.0 > BEHIND_MAX
        };
        is_behind.then(|| {
            let what =
                format!("it lags behind: its last zxid is {zxid}, another member's is {newest}");
            Problem::new(
                Severity::Risk,
                server.address(),
                what,
                evidence.installation.query(server, "srvr"),
            )
        })
    };
    servers.iter().filter_map(found).collect()
}

pub(super) fn releases(evidence: &Evidence) -> Vec<Problem> {
    let mut by_release: BTreeMap<&str, &Server> = BTreeMap::new();
    for server in &evidence.servers {
        if let Some(release) = server.release() {
            by_release.entry(release).or_insert(server);
        }
    }
    let Some((oldest, server)) = by_release.first_key_value().filter(|_| by_release.len() > 1)
    else {
        return Vec::new();
    };
    let all: Vec<&str> = by_release.keys().copied().collect();
    let what =
        format!("it runs version {oldest}; the ensemble has the versions {}", all.join(", "));
    let next = evidence.installation.query(server, "srvr");
    vec![Problem::new(Severity::Risk, server.address(), what, next)]
}

/// Servers with different tree digests at the same zxid.
pub(super) fn digests(evidence: &Evidence) -> Vec<Problem> {
    if members(evidence).is_none() {
        return Vec::new();
    }
    // Java may hash such paths in its locale's encoding. Oxkeeper allows for that as it follows.
    let count = |server: &Server| server.metric("non_ascii_path_count");
    let has_such_paths = evidence.servers.iter().filter_map(count).any(|count| count > 0.0);
    let mut servers =
        evidence.servers.iter().filter(|server| !has_such_paths || count(server).is_some());
    let Some(first) = servers.next() else { return Vec::new() };
    let known = first.digests();
    let found = |other: &Server| {
        let digests = other.digests();
        let common: BTreeSet<&i64> =
            known.keys().filter(|zxid| digests.contains_key(zxid)).collect();
        let zxid = common.into_iter().find(|zxid| known.get(zxid) != digests.get(zxid))?;
        let what = format!(
            "its tree digest differs from that of {} at zxid 0x{zxid:x}; they diverged there or \
             shortly before",
            first.address()
        );
        Some(
            Problem::new(
                Severity::Broken,
                other.address(),
                what,
                evidence.installation.query(other, "hash"),
            )
            .fix(DISPUTE_FIX),
        )
    };
    servers.filter_map(found).collect()
}
