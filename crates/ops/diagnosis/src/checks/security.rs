//! Checks of what is left unprotected. All give hints: ZooKeeper's defaults are open, and scripts
//! expect exit code 0 for them, and during a migration to TLS.

use config::Config;

use crate::evidence::{ConfigFile, Evidence, Server, ServerSettings};
use crate::finding::{Problem, Severity};

const MODE: &str = "oxkeeper.tls.mode";
const FINISH: &str = "Finish the migration to TLS.";
const SET_UP_TLS: &str = "Create certificates with `oxkeeper tls init`, and set oxkeeper.tls.dir; see docs/guide/tls.md.";

pub(super) fn open_root(evidence: &Evidence) -> Vec<Problem> {
    let admits_anonymous =
        loaded(evidence).all(|(_, config)| config.auth.enforced_schemes.is_none());
    if evidence.protection().and_then(|protection| protection.is_root_open) != Some(true) {
        return Vec::new();
    }
    let who = if admits_anonymous { "every client" } else { "every client that has logged in" };
    let what = format!("/ is open: its ACL (world:anyone) lets {who} change it");
    let next = evidence.installation.oxkeeper("access --help");
    let fix = "Restrict its ACL, or grant / to a role; see docs/guide/security.md.";
    vec![Problem::new(Severity::Hint, "/", what, next).fix(fix)]
}

pub(super) fn plain_quorum(evidence: &Evidence) -> Vec<Problem> {
    const WHAT: &str = "the quorum and election ports accept plain connections, without TLS";
    if loaded(evidence).next().is_none() && evidence.running_settings().next().is_some() {
        let is_plain = |settings: &ServerSettings<'_>| {
            let is_on = |key| settings.value(key) == Some("true");
            settings.is_member() && (!is_on("sslQuorum") || is_on("portUnification"))
        };
        let found = |settings: ServerSettings<'_>| {
            let fix = if settings.value(MODE).is_some() { FINISH } else { SET_UP_TLS };
            tls_hint(evidence, settings.place("sslQuorum"), WHAT, fix)
        };
        return evidence.server_settings().filter(is_plain).map(found).collect();
    }
    if loaded(evidence).next().is_none() {
        let has_no_certificate =
            evidence.election_certificates.is_empty() && evidence.unchecked_certificates.is_empty();
        let is_member =
            |server: &Server| matches!(server.mode(), Some("leader" | "follower" | "observer"));
        let is_ensemble = evidence.list().is_none_or(|list| list.members.len() > 1);
        let place = addresses(evidence, is_member).filter(|_| is_ensemble && has_no_certificate);
        return Vec::from_iter(place.map(|place| tls_hint(evidence, place, WHAT, SET_UP_TLS)));
    }
    let mut found = Vec::new();
    for (file, config) in loaded(evidence) {
        let tls = &config.ensemble.tls;
        if !config.is_distributed() || tls.enabled && !tls.port_unification {
            continue;
        }
        let mut what = WHAT.to_owned();
        if !config.ensemble.sasl.server_required {
            what += " or SASL: whoever reaches them can join and read everything";
        }
        let fix = if optional_mode(config).is_some() {
            FINISH
        } else if tls.needs_keys() {
            "Set sslQuorum=true on all servers, and then portUnification=false."
        } else {
            SET_UP_TLS
        };
        found.push(tls_hint(evidence, file.place("sslQuorum"), &what, fix));
    }
    found
}

pub(super) fn plain_clients(evidence: &Evidence) -> Vec<Problem> {
    const METRIC: &str = "non_mtls_remote_conn_count";
    let is_plain = |server: &Server| match &server.ports {
        Some(ports) if server.is_relayed => ports.client.is_some(),
        _ => server.is_zookeeper() && server.tls.is_none(),
    };
    let answering = addresses(evidence, is_plain);
    let configured = loaded(evidence).find(|(_, config)| config.listeners.plain.is_some());
    let Some(place) = answering.or(configured.map(|(file, _)| file.place("clientPort"))) else {
        return Vec::new();
    };
    let mut what = "plain clients are accepted, without TLS".to_owned();
    let count: f64 = evidence.servers.iter().filter_map(|server| server.metric(METRIC)).sum();
    if count > 0.0 {
        what += &format!(
            "; since their start the servers have counted {count} such connections from other \
             hosts, probes included ({METRIC})"
        );
    }
    let has_certificates = !evidence.election_certificates.is_empty()
        || loaded(evidence).any(|(_, config)| config.has_client_tls());
    let fix = if has_certificates {
        "Move the clients to TLS. Then remove what admits the others: oxkeeper.tls.mode, \
         client.portUnification, or a clientPort beside secureClientPort."
    } else {
        SET_UP_TLS
    };
    vec![tls_hint(evidence, place, &what, fix)]
}

/// A migration to TLS that lacks its last step.
pub(super) fn optional_tls(evidence: &Evidence) -> Vec<Problem> {
    let found = |settings: ServerSettings<'_>| {
        let mode = match settings.file() {
            Some(file) => optional_mode(file.loaded.as_ref().ok()?)?,
            None => settings.value(MODE).filter(|mode| *mode != "require")?,
        };
        let what = format!("{MODE} is still {mode}, so TLS is optional on all ports");
        let fix = "When all servers have prefer and all clients use TLS, remove the setting, and \
                   restart the servers one at a time.";
        Some(tls_hint(evidence, settings.place(MODE), &what, fix))
    };
    evidence.server_settings().filter_map(found).collect()
}

fn optional_mode(config: &Config) -> Option<&str> {
    let mode = config.properties.value(&format!("zookeeper.{MODE}"))?.trim();
    (!mode.eq_ignore_ascii_case("require")).then_some(mode)
}

fn tls_hint(evidence: &Evidence, place: String, what: &str, fix: &str) -> Problem {
    Problem::new(Severity::Hint, place, what, evidence.installation.oxkeeper("tls --help")).fix(fix)
}

fn loaded(evidence: &Evidence) -> impl Iterator<Item = (&ConfigFile, &Config)> {
    evidence.configs.iter().filter_map(|file| Some((file, file.loaded.as_ref().ok()?)))
}

/// The servers that are meant, as the place of one finding; `None` if there is none.
fn addresses(evidence: &Evidence, is_meant: impl Fn(&Server) -> bool) -> Option<String> {
    let servers = evidence.servers.iter().filter(|server| is_meant(server));
    let addresses: Vec<String> = servers.map(Server::address).collect();
    (!addresses.is_empty()).then(|| addresses.join(", "))
}
