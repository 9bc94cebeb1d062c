//! Which settings a reload applies, and which should be the same on all members.

use super::{Style, by_key, by_property};

/// The settings that a running server takes from its changed file.
pub const RELOADABLE: [&str; 16] = [
    "maxClientCnxns",
    "maxCnxns",
    "globalOutstandingLimit",
    "largeRequestMaxBytes",
    "largeRequestThreshold",
    "4lw.commands.whitelist",
    "autopurge.purgeInterval",
    "autopurge.snapRetainCount",
    "fsync.warningthresholdms",
    "request.warningthresholdms",
    "console.threshold",
    "oxkeeper.memoryLimit",
    "oxkeeper.diskLimit",
    "oxkeeper.console",
    "oxkeeper.tls.mode",
    "oxkeeper.preferredLeaders",
];

/// The settings that should be alike, by what a difference does.
pub const ALIKE: [(&str, &[&str]); 4] = [
    (
        "endangers data or replication",
        &[
            "server.N",
            "group.N",
            "reconfigEnabled",
            "jute.maxbuffer",
            "jute.maxbuffer.extrasize",
            "extendedTypesEnabled",
            "emulate353TTLNodes",
            "digest.enabled",
            "forceSync",
            "oxkeeper.emptyServerVotes",
            "oxkeeper.bootstrapNeedsAllVoters",
        ],
    ),
    (
        "can separate members",
        &[
            "tickTime",
            "initLimit",
            "syncLimit",
            "sslQuorum",
            "quorum.auth.enableSasl",
            "quorum.auth.learnerRequireSasl",
            "quorum.auth.serverRequireSasl",
            "multiAddress.enabled",
            "observerMasterPort",
        ],
    ),
    (
        "makes access depend on the server",
        &[
            "skipACL",
            "authProvider.*",
            "DigestAuthenticationProvider.enabled",
            "DigestAuthenticationProvider.digestAlg",
            "DigestAuthenticationProvider.superDigest",
            "X509AuthenticationProvider.superUser",
            "superUser.*",
            "enforce.auth.enabled",
            "enforce.auth.schemes",
            "sessionRequireClientSASLAuth",
            "kerberos.removeHostFromPrincipal",
            "kerberos.removeRealmFromPrincipal",
            "security.auth_to_local",
            "oxkeeper.admin.superUserOnly",
            "oxkeeper.admin.openRoot",
            "oxkeeper.admin.openData",
            "oxkeeper.tls.mode",
        ],
    ),
    (
        "makes results depend on the server or the leader",
        &[
            "minSessionTimeout",
            "maxSessionTimeout",
            "localSessionsEnabled",
            "localSessionsUpgradingEnabled",
            "enforceQuota",
            "closeSessionTxn.enabled",
            "znode.container.checkIntervalMs",
            "znode.container.maxPerMinute",
            "znode.container.maxNeverUsedIntervalMs",
            "readonlymode.enabled",
            "leaderServes",
            "oxkeeper.memoryLimit",
            "oxkeeper.clickhouse",
            "oxkeeper.linearizableReads",
            "oxkeeper.watchReplay",
            "oxkeeper.recordWriters",
            "oxkeeper.preferredLeaders",
        ],
    ),
];

/// What it does if the members differ in `key`, unless that is harmless.
pub fn harm_of_difference(key: &str) -> Option<&'static str> {
    ALIKE.iter().find(|(_, keys)| keys.contains(&key)).map(|(harm, _)| *harm)
}

/// Whether `key` is a path, an address or a port, which members need not share.
pub fn is_of_host(key: &str) -> bool {
    let spec = by_key(key).or_else(|| by_property(key));
    let names_place = spec.is_some_and(|it| {
        matches!(it.style, Style::Path | Style::Host | Style::Member) || it.unit == "port"
    });
    names_place && harm_of_difference(key).is_none()
}
