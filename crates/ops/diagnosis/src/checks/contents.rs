//! Checks of the data tree: orphaned ephemerals, quotas, oversized nodes and lost ACLs.

use proto::jute::Limits;

use crate::evidence::{Contents, DataFiles, Evidence};
use crate::finding::{Problem, Severity};
use crate::shell::{path, quote};

/// The default `jute.maxbuffer` of a client.
const PACKET_MAX_BYTES: usize = Limits::DEFAULT_MAX_BUFFER_BYTES;

/// `judge` gets a function that turns a shell command and a znode into a command line.
fn each(
    evidence: &Evidence,
    judge: impl Fn(&Contents, &dyn Fn(&str, &str) -> String) -> Vec<Problem>,
) -> Vec<Problem> {
    let mut found = Vec::new();
    for data in &evidence.data {
        let Some(contents) = data.history.contents() else { continue };
        found.extend(judge(contents, &|command, node| inspect(evidence, data, command, node)));
    }
    found
}

/// A command that queries the server of these files if it is running, and else inspects the files.
fn inspect(evidence: &Evidence, data: &DataFiles, command: &str, node: &str) -> String {
    let port = evidence.config_of(data).and_then(|config| Some(config.client_address()?.1));
    let mut serving = evidence.servers.iter().filter(|server| server.is_serving());
    let server = serving.find(|server| Some(server.port) == port && server.tls.is_none());
    let installation = &evidence.installation;
    match (server, data.history.snapshot_zxid()) {
        (Some(server), _) => {
            let server = quote(&server.address()).into_owned();
            installation.oxkeeper(&format!("cli -server {server} {command} {}", quote(node)))
        }
        (None, used) => match data.snapshots.iter().find(|snapshot| Some(snapshot.zxid) == used) {
            Some(snapshot) => {
                installation.oxkeeper(&format!("snapshot-summary {} / 2", path(&snapshot.path)))
            }
            None => format!("ls -l {}", path(&data.dirs.log_dir())),
        },
    }
}

pub(super) fn orphans(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |contents, shell| {
        let Some(first) = contents.orphans.first() else { return Vec::new() };
        let what = format!(
            "{} ephemeral nodes belong to sessions that no longer exist",
            contents.orphans.len()
        );
        // Not a delete: by then a live client may hold a node of that name.
        let fix = "Delete each node whose ephemeralOwner is still the dead session.";
        vec![Problem::new(Severity::Broken, first, what, shell("stat", first)).fix(fix)]
    })
}

pub(super) fn quota_drift(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |contents, shell| {
        let drift = |drift: &crate::evidence::QuotaDrift| {
            let what =
                format!("the quota counts {} nodes, but there are {}", drift.counted, drift.real);
            Problem::new(Severity::Risk, &drift.path, what, shell("listquota", &drift.path))
                .fix("Restart the server: it recounts quota usage when it loads its data.")
        };
        contents.quota_drifts.iter().map(drift).collect()
    })
}

pub(super) fn quota_exceeded(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |contents, shell| {
        let exceeded = contents.quotas_exceeded.iter();
        exceeded
            .map(|(path, what)| {
                let next = shell("listquota", path);
                Problem::new(Severity::Risk, path, format!("quota exceeded: {what}"), next)
            })
            .collect()
    })
}

pub(super) fn large_nodes(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |contents, shell| {
        let large = contents.large_nodes.iter().filter(|(_, bytes)| *bytes > PACKET_MAX_BYTES / 2);
        large
            .map(|(path, bytes)| {
                let weight =
                    if *bytes > PACKET_MAX_BYTES { Severity::Broken } else { Severity::Risk };
                let what = format!(
                    "it has {bytes} bytes of data; the default jute.maxbuffer is \
                         {PACKET_MAX_BYTES}"
                );
                Problem::new(weight, path, what, shell("stat", path))
            })
            .collect()
    })
}

pub(super) fn long_lists(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |contents, shell| {
        let long = contents.long_lists.iter().filter(|(.., bytes)| *bytes > PACKET_MAX_BYTES / 2);
        long.map(|(path, count, bytes)| {
            let weight = if *bytes > PACKET_MAX_BYTES { Severity::Broken } else { Severity::Risk };
            let what = format!(
                "the names of its {count} children take {bytes} bytes; the default jute.maxbuffer \
                 is {PACKET_MAX_BYTES}"
            );
            Problem::new(weight, path, what, shell("getAllChildrenNumber", path))
        })
        .collect()
    })
}

pub(super) fn lost_acls(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |contents, shell| {
        if contents.acls_lost == 0 {
            return Vec::new();
        }
        let what =
            format!("the ACLs of {} nodes are missing from the snapshot", contents.acls_lost);
        vec![Problem::new(Severity::Broken, "/", what, shell("getAcl", "/"))]
    })
}
