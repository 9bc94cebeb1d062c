//! Servers that answer, and what they say about themselves.

use super::rebuild;
use crate::evidence::{Evidence, Reach, Seal, SecurePort, Server};
use crate::finding::{Found, Weight};
use crate::shell::{on, quote, show_listener};

/// One change that calls so many clients is felt.
const WATCHERS_MAX: f64 = 1000.0;
const WATCHES_MAX: f64 = 1_000_000.0;
const SYNC_MAX_MS: f64 = 100.0;
const SYNCS_MIN: f64 = 20.0;
const OUTSTANDING_MAX: f64 = 500.0;
const DAY_S: i64 = 24 * 60 * 60;
const CERTIFICATE_MIN_S: i64 = 14 * DAY_S;

fn each(evidence: &Evidence, judge: impl Fn(&Server) -> Option<Found>) -> Vec<Found> {
    evidence.servers.iter().filter_map(judge).collect()
}

/// Takes connections and says nothing a server would say.
pub(super) fn silent(evidence: &Evidence) -> Vec<Found> {
    each(evidence, |server| {
        if server.reach != Reach::Open || server.is_zookeeper() || server.is_sealed() {
            return None;
        }
        let what = match server.answers.get("srvr") {
            None => "it accepts connections but does not answer: it hangs",
            Some(_) => "the program that answers is not a ZooKeeper server",
        };
        let next = on(&server.host, &show_listener(server.port));
        Some(Found::new(Weight::Broken, server.address(), what, next))
    })
}

/// Ports for TLS, by what they show to everybody.
fn seals(evidence: &Evidence) -> impl Iterator<Item = (String, &Seal)> {
    let servers = evidence.servers.iter();
    let servers = servers.filter_map(|server| Some((server.address(), server.seal.as_ref()?)));
    let others = evidence.secure_ports.iter();
    servers.chain(others.filter_map(|port| Some((port.address.clone(), port.seal.as_ref()?))))
}

/// Speaks TLS, and wants or shows a certificate that does not fit our keys.
pub(super) fn sealed(evidence: &Evidence) -> Vec<Found> {
    each(evidence, |server| {
        let seal = server.seal.as_ref()?;
        let refusal = seal.refusal.as_ref()?;
        let owner = seal.owner.as_ref().map(|owner| format!(" as {owner}")).unwrap_or_default();
        let what = format!("it speaks TLS{owner}, and was not asked: {refusal}");
        let fix = "Name a client's key and trust store in CLIENT_JVMFLAGS \
                   (-Dzookeeper.ssl.keyStore.location, -Dzookeeper.ssl.trustStore.location).";
        let next = show_certificate(&server.address());
        Some(Found::new(Weight::Hint, server.address(), what, next).fix(fix))
    })
}

fn show_certificate(address: &str) -> String {
    let address = quote(address);
    format!(
        "openssl s_client -connect {address} < /dev/null | openssl x509 -noout -issuer -enddate"
    )
}

pub(super) fn certificate_ends(evidence: &Evidence) -> Vec<Found> {
    let found = |(address, seal): (String, &Seal)| {
        let left_s = seal.valid_for_s.filter(|left_s| *left_s < CERTIFICATE_MIN_S)?;
        let owner = seal.owner.as_deref().unwrap_or_default();
        let days = left_s.abs() / DAY_S;
        let (weight, what) = match left_s < 0 {
            true => (Weight::Broken, format!("the certificate of {owner} ended {days} days ago")),
            false => (Weight::Risk, format!("the certificate of {owner} ends in {days} days")),
        };
        let next = show_certificate(&address);
        Some(Found::new(weight, address, what, next).fix("Renew the certificate."))
    };
    seals(evidence).filter_map(found).collect()
}

/// A port for TLS where something else speaks.
pub(super) fn no_tls(evidence: &Evidence) -> Vec<Found> {
    let is_odd = |port: &&SecurePort| port.is_open && port.seal.is_none();
    let found = |port: &SecurePort| {
        let number = port.address.rsplit(':').next().and_then(|number| number.parse().ok());
        let next = show_listener(number.unwrap_or_default());
        Found::new(Weight::Broken, &port.address, "it is secureClientPort, and speaks no TLS", next)
    };
    evidence.secure_ports.iter().filter(is_odd).map(found).collect()
}

pub(super) fn read_only(evidence: &Evidence) -> Vec<Found> {
    each(evidence, |server| {
        (server.mode() == Some("read-only")).then(|| {
            let what = "it is cut off from the quorum and serves reads only";
            Found::new(
                Weight::Broken,
                server.address(),
                what,
                evidence.installation.ask(server, "conf"),
            )
        })
    })
}

pub(super) fn digest(evidence: &Evidence) -> Vec<Found> {
    each(evidence, |server| {
        let count = server.metric("digest_mismatches_count").filter(|count| *count > 0.0)?;
        // The counter stays as it is after a repair.
        if server.metric("data_repairs").is_some_and(|repairs| repairs > 0.0) {
            return None;
        }
        let what = format!("{count} times its tree was not what the leader had");
        Some(rebuild::digest_mismatch(evidence, server, what))
    })
}

pub(super) fn watches(evidence: &Evidence) -> Vec<Found> {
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
            (true, _) => format!("one change has called {fired} watchers at once"),
            (_, true) => format!("{set} watches are set"),
            _ => return None,
        };
        Some(Found::new(
            Weight::Risk,
            server.address(),
            what,
            evidence.installation.ask(server, "wchs"),
        ))
    })
}

pub(super) fn slow_sync(evidence: &Evidence) -> Vec<Found> {
    each(evidence, |server| {
        server.metric("cnt_fsynctime").filter(|count| *count >= SYNCS_MIN)?;
        let ms = server.metric("avg_fsynctime").filter(|ms| *ms > SYNC_MAX_MS)?;
        let what = format!("its log takes {ms} ms on average to be durable");
        let found = Found::new(Weight::Risk, server.address(), what, on(&server.host, "df -h"));
        Some(found.fix("Put dataLogDir on a disk of its own."))
    })
}

pub(super) fn overloaded(evidence: &Evidence) -> Vec<Found> {
    each(evidence, |server| {
        let waiting =
            server.metric("outstanding_requests").filter(|count| *count > OUTSTANDING_MAX)?;
        let what = format!("{waiting} requests wait");
        Some(Found::new(
            Weight::Risk,
            server.address(),
            what,
            evidence.installation.ask(server, "mntr"),
        ))
    })
}

/// Without `mntr` several checks have nothing to judge.
pub(super) fn words_off(evidence: &Evidence) -> Vec<Found> {
    const KEY: &str = "4lw.commands.whitelist";
    let is_off = |server: &&Server| server.is_serving() && !server.answers.contains_key("mntr");
    let off: Vec<&Server> = evidence.servers.iter().filter(is_off).collect();
    let Some(first) = off.first() else { return Vec::new() };
    let names: Vec<String> = off.iter().map(|server| server.address()).collect();
    let what = "mntr is not allowed, so load, digests and the server list were not checked";
    let fix = format!("Add mntr, conf, hash and wchs to {KEY} on each of them, and restart it.");
    let next = evidence.installation.ask(first, "srvr");
    vec![Found::new(Weight::Hint, names.join(", "), what, next).fix(fix)]
}
