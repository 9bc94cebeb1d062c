//! Checks of what each running server reports about itself.

use super::{ports, repairs};
use crate::evidence::{Evidence, Reach, SecurePort, Server};
use crate::finding::{Problem, Severity};
use crate::shell::{on, show_certificate, show_listener};

/// A change that triggers more watchers than this causes a noticeable stall.
const WATCHERS_MAX: f64 = 1000.0;
const WATCHES_MAX: f64 = 1_000_000.0;
const SYNC_MAX_MS: f64 = 100.0;
const SYNCS_MIN: f64 = 20.0;
const OUTSTANDING_MAX: f64 = 500.0;

fn each(evidence: &Evidence, judge: impl Fn(&Server) -> Option<Problem>) -> Vec<Problem> {
    evidence.servers.iter().filter_map(judge).collect()
}

/// A port that accepts connections but does not respond as ZooKeeper.
pub(super) fn silent(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |server| {
        if server.reach != Reach::Open || server.is_zookeeper() || server.is_tls_rejected() {
            return None;
        }
        if server.is_local() && ports::is_reported_taken(evidence, server.port) {
            return None;
        }
        let next = on(&server.host, &show_listener(server.port));
        let what = match (&server.other_program, server.responses.get("srvr")) {
            (Some(owner), _) => {
                format!("this port is taken by {owner}, which is not a ZooKeeper server")
            }
            (_, Some(_)) => "the program on this port is not a ZooKeeper server".to_owned(),
            (_, None) => {
                let what = "it accepts connections but does not respond";
                let causes = [
                    "it hangs",
                    "this host is at its limit of connections",
                    "another program holds the port",
                ];
                let found = Problem::new(Severity::Broken, server.address(), what, next);
                return Some(found.possible_causes(&causes));
            }
        };
        Some(Problem::new(Severity::Broken, server.address(), what, next))
    })
}

/// A TLS port where the handshake fails with the available key and trust stores.
pub(super) fn tls_rejected(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |server| {
        let tls = server.tls.as_ref()?;
        let refusal = tls.refusal.as_ref()?;
        let owner = tls
            .owner
            .as_ref()
            .map(|owner| format!(" with the certificate of {owner}"))
            .unwrap_or_default();
        let what = format!("it uses TLS{owner} and could not be queried: {refusal}");
        let fix = "Pass --tls-dir, or set a client key store and trust store in CLIENT_JVMFLAGS \
             (-Dzookeeper.ssl.keyStore.location, -Dzookeeper.ssl.trustStore.location).";
        let next = show_certificate(&server.address(), "-issuer -enddate");
        Some(Problem::new(Severity::Hint, server.address(), what, next).fix(fix))
    })
}

/// A `secureClientPort` on which the listener does not use TLS.
pub(super) fn no_tls(evidence: &Evidence) -> Vec<Problem> {
    let is_odd = |port: &&SecurePort| port.is_open && port.tls.is_none();
    let found = |port: &SecurePort| {
        let number = port.address.rsplit(':').next().and_then(|number| number.parse().ok());
        let next = show_listener(number.unwrap_or_default());
        Problem::new(
            Severity::Broken,
            &port.address,
            "this is the secureClientPort, but the listener does not use TLS",
            next,
        )
    };
    evidence.secure_ports.iter().filter(is_odd).map(found).collect()
}

pub(super) fn read_only(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |server| {
        (server.mode() == Some("read-only")).then(|| {
            let what = "it is cut off from the quorum and serves reads only";
            Problem::new(
                Severity::Broken,
                server.address(),
                what,
                evidence.installation.query(server, "conf"),
            )
        })
    })
}

pub(super) fn digest(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |server| {
        let count = server.metric("digest_mismatches_count").filter(|count| *count > 0.0)?;
        // The counter stays as it is when a repair or a snapshot replaces the tree. Java has only the counter.
        if server.metric("data_differs") == Some(0.0) {
            return None;
        }
        let what =
            format!("it reports {count} digest mismatches: its tree differs from the leader's");
        Some(repairs::digest_mismatch(evidence, server, what))
    })
}

pub(super) fn watches(evidence: &Evidence) -> Vec<Problem> {
    const FIRED: [&str; 4] = [
        "max_node_changed_watch_count",
        "max_node_children_watch_count",
        "max_node_created_watch_count",
        "max_node_deleted_watch_count",
    ];
    each(evidence, |server| {
        let fired = FIRED.iter().filter_map(|name| server.metric(name)).fold(0.0, f64::max);
        let set = server.metric("watch_count").unwrap_or(0.0);
        let what = match (fired > WATCHERS_MAX, set > WATCHES_MAX) {
            (true, _) => format!("a single change triggered {fired} watchers"),
            (_, true) => format!("{set} watches are set"),
            _ => return None,
        };
        Some(Problem::new(
            Severity::Risk,
            server.address(),
            what,
            evidence.installation.query(server, "wchs"),
        ))
    })
}

pub(super) fn slow_sync(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |server| {
        server.metric("cnt_fsynctime").filter(|count| *count >= SYNCS_MIN)?;
        let ms = server.metric("avg_fsynctime").filter(|ms| *ms > SYNC_MAX_MS)?;
        let what = format!("fsync of its transaction log takes {ms} ms on average");
        let found = Problem::new(Severity::Risk, server.address(), what, on(&server.host, "df -h"));
        Some(found.fix("Put dataLogDir on a dedicated disk."))
    })
}

pub(super) fn overloaded(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |server| {
        let waiting =
            server.metric("outstanding_requests").filter(|count| *count > OUTSTANDING_MAX)?;
        let what = format!("{waiting} requests are outstanding");
        Some(Problem::new(
            Severity::Risk,
            server.address(),
            what,
            evidence.installation.query(server, "mntr"),
        ))
    })
}

/// Without `mntr` several checks have no data.
pub(super) fn mntr_disabled(evidence: &Evidence) -> Vec<Problem> {
    const KEY: &str = "4lw.commands.whitelist";
    let is_off = |server: &&Server| {
        server.is_serving() && !server.is_cut_short && !server.responses.contains_key("mntr")
    };
    let off: Vec<&Server> = evidence.servers.iter().filter(is_off).collect();
    let Some(first) = off.first() else { return Vec::new() };
    let names: Vec<String> = off.iter().map(|server| server.address()).collect();
    let what = "mntr is not in the whitelist, so the checks of load, digests and the server list were \
         skipped";
    let fix = format!(
        "Add mntr, conf, hash and wchs to {KEY} on each of them. Oxkeeper also tells \
         an administrator without them."
    );
    let next = evidence.installation.query(first, "srvr");
    vec![Problem::new(Severity::Hint, names.join(", "), what, next).fix(fix)]
}
