//! What a rollback would end. It is refused if Java would admit somebody whom Oxkeeper keeps out,
//! or lock users out of their nodes.

use client::Server;
use command_line::{Failure, escape_controls, speaks_tls};
use config::{Config, keys};

use super::stored_access;
use crate::check::minor_release;
use crate::launch::Launch;

const PATHS_SHOWN: usize = 5;

/// Switches that older releases of Java ignore: the key, its strict value, and the first 3.x with it.
const SINCE: [(&str, &str, u32); 5] = [
    ("audit.enable", "true", 6),
    ("admin.forceHttps", "true", 6),
    ("enforce.auth.enabled", "true", 7),
    ("DigestAuthenticationProvider.enabled", "false", 7),
    ("admin.needClientAuth", "true", 9),
];

/// `config` is Oxkeeper's. `java` is `None` if its command line is unknown.
pub(super) fn require_kept(config: &Config, java: Option<&Launch>) -> Result<(), Failure> {
    let mut lost = Vec::from_iter(access_control(config));
    lost.extend(own_settings(config));
    if let Some(minor) = java.and_then(minor_release) {
        lost.extend(newer_settings(config, minor));
    }
    if lost.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!(
        "nothing was changed, because Java would not keep the present protection. {}",
        lost.join(". ")
    )))
}

/// The file may have lost its TLS settings since `server` was started.
pub(super) async fn require_tls_kept(config: &Config, server: &Server) -> Result<(), Failure> {
    let is_plain =
        config.listeners.plain.is_some() && !is(config, "client.portUnification", "true");
    if is_plain && speaks_tls(server).await == Some(true) {
        return Err(Failure::new(format!(
            "nothing was changed, because {server} uses TLS, but the configuration now makes it a \
             plain port. Make it the secureClientPort, or restart Oxkeeper first if TLS is to end there"
        )));
    }
    Ok(())
}

/// Lines of the plan about what else ends.
pub(super) fn notes(config: &Config) -> Vec<String> {
    let names = config.properties.iter().map(|(name, _)| name.trim_start_matches("zookeeper."));
    let mut ignored = vec!["any tenant limits"];
    ignored.extend(names.filter(|name| name.starts_with("oxkeeper.")));
    let mut notes = vec![format!("note: Java ignores {}", ignored.join(", "))];
    if config.admin.enabled && value(config, "admin.serverAddress").is_none() {
        let port = config.admin.port;
        notes.push(format!("note: Java opens the admin port {port} to other machines, unless admin.serverAddress is set"));
    }
    if config.admin.enabled && !config.admin.open_root {
        notes.push("note: from 3.9 on, Java's admin commands snapshot and restore admit whoever has all permissions on /".to_owned());
    }
    notes
}

fn access_control(config: &Config) -> Option<String> {
    // A running server may have written or purged a file under the first attempt.
    match stored_access::read(config).or_else(|_| stored_access::read(config)) {
        Ok(access) if !access.is_enabled => stored_passwords(&access.password_paths),
        Ok(_) => Some(
            "It ignores users and roles, and access control is enabled: first protect the granted \
             paths with ACLs, then run `oxkeeper access disable` while this server is up"
                .to_owned(),
        ),
        Err(error) => Some(format!(
            "It ignores users and roles, and the files do not show whether access control is \
             enabled ({error}): see `oxkeeper doctor`. If it is not, stop Oxkeeper and start Java \
             by hand"
        )),
    }
}

fn stored_passwords(paths: &[String]) -> Option<String> {
    if paths.is_empty() {
        return None;
    }
    let mut shown = paths[..paths.len().min(PATHS_SHOWN)].join(", ");
    if paths.len() > PATHS_SHOWN {
        shown += &format!(" and {} more", paths.len() - PATHS_SHOWN);
    }
    Some(format!(
        "It admits nobody by digest:NAME:stored-password, which is in the ACL of {}: first replace \
         those entries while this server is up. For a node with one owner, run \
         `oxkeeper cli --auth digest:NAME setAcl PATH auth::cdrwa`",
        escape_controls(&shown)
    ))
}

fn own_settings(config: &Config) -> Vec<String> {
    let mut lost = Vec::new();
    let mut add = |key: &str, is_on: bool, instead: &str| {
        if is_on && value(config, key).is_some() {
            lost.push(format!("It ignores {key}: first {instead}, then remove that setting"));
        }
    };
    add(
        "oxkeeper.tls.dir",
        true,
        "set up TLS with secureClientPort, Netty's serverCnxnFactory, sslQuorum, admin.forceHttps \
         and the stores of ssl.* and ssl.quorum.*",
    );
    add(
        "oxkeeper.admin.superUserOnly",
        config.admin.super_user_only,
        "restrict the ACLs of / and /zookeeper/config",
    );
    const LEGACY: &str = "oxkeeper.ssl.allowLegacyCertificates";
    add(
        LEGACY,
        is(config, LEGACY, "false"),
        "add SHA1 and RSA keySize < 2048 to the JVM's jdk.certpath.disabledAlgorithms",
    );
    const SHARED: &str = "oxkeeper.ssl.quorum.sharedCertificate";
    add(
        SHARED,
        is(config, SHARED, "true"),
        "give the servers certificates for their hosts, from a CA that issues no others",
    );
    let host_checks = keys::all().filter(|spec| spec.stays_on() && spec.name().starts_with("ssl."));
    for key in host_checks.map(|spec| spec.name()) {
        if value(config, key).is_some() && !is(config, key, "true") && !is(config, key, "false") {
            lost.push(format!("It reads the value of {key} as false: first set it to true"));
        }
    }
    lost
}

fn newer_settings(config: &Config, minor: u32) -> Vec<String> {
    let is_lost =
        |(key, strict, since): &(&str, &str, u32)| minor < *since && is(config, key, strict);
    let mut lost: Vec<&str> = SINCE.into_iter().filter(is_lost).map(|(key, ..)| key).collect();
    // The folder implies that port, and is reported itself.
    let has_https =
        config.metrics.port("httpsPort").is_some() && value(config, "oxkeeper.tls.dir").is_none();
    if minor < 10 && has_https {
        lost.push("metricsProvider.httpsPort");
    }
    let text = |key| {
        format!(
            "ZooKeeper 3.{minor} ignores {key}: start a later one with --start-java, or first remove that setting"
        )
    };
    lost.into_iter().map(text).collect()
}

fn value<'a>(config: &'a Config, key: &str) -> Option<&'a str> {
    let spec = keys::by_key(key)?;
    [spec.property, spec.older_property].into_iter().find_map(|name| config.properties.value(name?))
}

fn is(config: &Config, key: &str, word: &str) -> bool {
    value(config, key).is_some_and(|value| value.trim().eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_is_lost_only_if_it_protects_and_java_ignores_it() {
        let provider = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
        for (line, is_lost) in [
            ("oxkeeper.tls.dir=/tls", true),
            ("oxkeeper.admin.superUserOnly=true", true),
            ("oxkeeper.ssl.allowLegacyCertificates=false", true),
            ("ssl.quorum.hostnameVerification=yes", true),
            ("metricsProvider.httpsPort=7001", true),
            ("oxkeeper.admin.superUserOnly=false", false),
            ("oxkeeper.console=off", false),
            ("admin.forceHttps=true", false),
        ] {
            let text =
                format!("dataDir=/nonexistent\nmetricsProvider.className={provider}\n{line}");
            let config =
                Config::from_bytes("zoo.cfg".as_ref(), text.as_bytes(), &Default::default())
                    .unwrap();
            let lost = [own_settings(&config), newer_settings(&config, 9)].concat();
            assert_eq!(lost.len(), usize::from(is_lost), "{line}: {lost:?}");
        }
    }
}
