//! What can keep running servers from joining each other.
//!
//! `zkServer.sh status` prints these texts. They avoid the words "leader" and "follower", which
//! health checks search its output for.

use crate::evidence::{Evidence, PeerPort, Server};
use crate::finding::{Problem, Severity};

/// The symptom `what` with its cause, if access control shuts this server out.
pub(super) fn barred(evidence: &Evidence, server: &Server, what: &str) -> Option<Problem> {
    if !evidence.protection()?.has_access_control || !server.is_apache() {
        return None;
    }
    let what = format!(
        "{what}: access control is enabled, and this server is Apache ZooKeeper, which would not \
         enforce it"
    );
    let next = evidence.installation.query(server, "envi");
    let fix =
        "Run Oxkeeper there. To go back to Apache ZooKeeper, run `oxkeeper access disable` first.";
    Some(Problem::new(Severity::Broken, server.address(), what, next).fix(fix))
}

/// The causes that the evidence does not rule out. Those that it points to come first.
pub(super) fn possible_causes(evidence: &Evidence) -> Vec<String> {
    const REFUSED: &str = "Apache ZooKeeper servers";
    let has_access_control = evidence.protection().map(|protection| protection.has_access_control);
    let mut causes: Vec<String> = evidence.peer_ports.iter().filter_map(taken_port).collect();
    if has_access_control == Some(true) {
        causes.push(format!("access control is enabled, which shuts out {REFUSED}"));
    }
    let general = [
        "an election or a synchronization is still going on",
        "the server lists or the TLS or SASL settings differ",
        "data is damaged, lost or of another ensemble",
        "another program holds a quorum or election port",
        "a firewall blocks such a port",
    ];
    causes.extend(general.map(str::to_owned));
    if has_access_control.is_none() {
        causes.push(format!("access control, if enabled, shuts out {REFUSED}"));
    }
    causes
}

/// Says which other program listens on a member's port, if one does.
pub(super) fn taken_port(port: &PeerPort) -> Option<String> {
    let owner = port.other_program.as_ref()?;
    Some(format!(
        "port {} of server {} is taken by {owner}, which is not a ZooKeeper server",
        port.port, port.id
    ))
}
