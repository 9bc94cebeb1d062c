//! Which settings are about security, and which of their values are the stricter ones.

use std::net::IpAddr;

use net::is_loopback;

use crate::environment::variables::{parse_flag, unquote};
use crate::values;

/// How the values of a key restrict access.
#[derive(Clone, Copy)]
pub enum Kind {
    /// The values, from the strictest to the most open.
    Levels(&'static [&'static str]),
    /// An address to listen on.
    Address,
    /// A list of what is allowed.
    List,
    /// A file, a name or the like: no value is stricter than another.
    Unordered,
}

const OFF: Kind = Kind::Levels(&["false", "true"]);
const ON: Kind = Kind::Levels(&["true", "false"]);
const CLIENT_AUTH: Kind = Kind::Levels(&["need", "want", "none"]);

/// The keys that close or restrict access. A variable that sets one must also win over the file.
pub const RESTRICTIONS: &[(&str, Kind)] = &[
    ("admin.enableServer", OFF),
    ("admin.serverAddress", Kind::Address),
    ("admin.snapshot.enabled", OFF),
    ("admin.restore.enabled", OFF),
    ("admin.forceHttps", ON),
    ("admin.needClientAuth", ON),
    ("oxkeeper.admin.openData", OFF),
    ("oxkeeper.admin.openRoot", OFF),
    ("oxkeeper.admin.superUserOnly", ON),
    ("oxkeeper.changeFeed", OFF),
    ("oxkeeper.console", Kind::Levels(&["off", "read-only", "read-write"])),
    ("4lw.commands.whitelist", Kind::List),
    ("clientPortAddress", Kind::Address),
    ("secureClientPortAddress", Kind::Address),
    ("metricsProvider.httpHost", Kind::Address),
    ("quorumListenOnAllIPs", OFF),
    ("reconfigEnabled", OFF),
    ("portUnification", OFF),
    ("client.portUnification", OFF),
    ("sslQuorum", ON),
    ("oxkeeper.tls.mode", Kind::Levels(&["require", "prefer", "allow"])),
    ("ssl.clientAuth", CLIENT_AUTH),
    ("ssl.quorum.clientAuth", CLIENT_AUTH),
    ("ssl.hostnameVerification", ON),
    ("ssl.clientHostnameVerification", ON),
    ("ssl.quorum.hostnameVerification", ON),
    ("ssl.quorum.clientHostnameVerification", ON),
    ("ssl.crl", ON),
    ("ssl.quorum.crl", ON),
    ("sessionRequireClientSASLAuth", ON),
    ("enforce.auth.enabled", ON),
    ("enforce.auth.schemes", Kind::List),
    ("quorum.auth.enableSasl", ON),
    ("quorum.auth.learnerRequireSasl", ON),
    ("quorum.auth.serverRequireSasl", ON),
];

/// The other security settings. A store's password and type are not among them, because the store
/// does not load if it needs them. Nor are the super users: a mistake there lets nobody in.
const OTHERS: &[(&str, Kind)] = &[
    ("skipACL", Kind::Levels(&["no", "yes"])),
    ("audit.enable", ON),
    ("fips-mode", ON),
    ("admin.portUnification", OFF),
    ("allowSaslFailedClients", OFF),
    ("requireKerberosConfig", ON),
    ("kerberos.removeHostFromPrincipal", OFF),
    ("kerberos.removeRealmFromPrincipal", OFF),
    ("DigestAuthenticationProvider.enabled", OFF),
    ("IPAuthenticationProvider.usexforwardedfor", OFF),
    ("client.certReload", ON),
    ("sslQuorumReloadCertFiles", ON),
    ("ssl.ocsp", ON),
    ("ssl.quorum.ocsp", ON),
    ("ssl.quorum.allowReverseDnsLookup", OFF),
    ("oxkeeper.ssl.allowLegacyCertificates", OFF),
    ("oxkeeper.ssl.quorum.sharedCertificate", ON),
    ("metricsProvider.ssl.need.client.auth", ON),
    ("metricsProvider.ssl.want.client.auth", ON),
    ("authProvider.*", Kind::Unordered),
    ("java.security.auth.login.config", Kind::Unordered),
    ("sasl.serverconfig", Kind::Unordered),
    ("security.auth_to_local", Kind::Unordered),
    ("ensembleAuthName", Kind::Unordered),
    ("DigestAuthenticationProvider.digestAlg", Kind::Unordered),
    ("quorum.auth.learner.saslLoginContext", Kind::Unordered),
    ("quorum.auth.server.saslLoginContext", Kind::Unordered),
    ("quorum.auth.kerberos.servicePrincipal", Kind::Unordered),
    ("oxkeeper.tls.dir", Kind::Unordered),
    ("secureClientPort", Kind::Unordered),
    ("metricsProvider.httpsPort", Kind::Unordered),
    ("ssl.authProvider", Kind::Unordered),
    ("ssl.protocol", Kind::Unordered),
    ("ssl.quorum.protocol", Kind::Unordered),
    ("ssl.context.supplier.class", Kind::Unordered),
    ("ssl.quorum.context.supplier.class", Kind::Unordered),
    ("ssl.keyStore.location", Kind::Unordered),
    ("ssl.trustStore.location", Kind::Unordered),
    ("ssl.client.keyStore.location", Kind::Unordered),
    ("ssl.server.trustStore.location", Kind::Unordered),
    ("ssl.enabledProtocols", Kind::Unordered),
    ("ssl.ciphersuites", Kind::Unordered),
    ("ssl.quorum.keyStore.location", Kind::Unordered),
    ("ssl.quorum.trustStore.location", Kind::Unordered),
    ("ssl.quorum.client.keyStore.location", Kind::Unordered),
    ("ssl.quorum.server.trustStore.location", Kind::Unordered),
    ("ssl.quorum.enabledProtocols", Kind::Unordered),
    ("ssl.quorum.ciphersuites", Kind::Unordered),
    ("metricsProvider.ssl.keyStore.location", Kind::Unordered),
    ("metricsProvider.ssl.trustStore.location", Kind::Unordered),
    ("metricsProvider.ssl.enabledProtocols", Kind::Unordered),
    ("metricsProvider.ssl.ciphersuites", Kind::Unordered),
];

impl Kind {
    /// `None` for a setting that is not about security.
    pub fn of(name: &str) -> Option<Self> {
        RESTRICTIONS.iter().chain(OTHERS).find(|(known, _)| *known == name).map(|(_, kind)| *kind)
    }

    /// Whether `value` may be meant for such a key.
    pub fn fits(self, value: &str) -> bool {
        match self {
            Kind::Levels(levels) => meant_level(levels, value).is_some(),
            _ => true,
        }
    }

    /// Whether `value` asks for more than the most open one.
    pub fn restricts(self, value: &str) -> bool {
        match self {
            Kind::Levels(levels) => level(levels, value) < levels.len() - 1,
            Kind::Address => !ip(value).is_some_and(|ip| ip.is_unspecified()),
            Kind::List => !values::comma_list(value).iter().any(|item| item == "*"),
            Kind::Unordered => !value.is_empty(),
        }
    }

    /// Whether `other` is at least as strict as `asked`.
    pub fn is_kept(self, asked: &str, other: &str) -> bool {
        match self {
            _ if other == asked => true,
            Kind::Levels(levels) => level(levels, other) <= level(levels, asked),
            Kind::Address => is_loopback(other),
            Kind::List => {
                let allowed = values::comma_list(asked);
                // No whitelist turns srvr off.
                let is_allowed = |item: &String| allowed.contains(item) || item == "srvr";
                !other.is_empty() && values::comma_list(other).iter().all(is_allowed)
            }
            Kind::Unordered => false,
        }
    }
}

/// The level that a person reads in `value`, which may have quotes, a comment, or `no` for `false`.
pub fn meant_level(levels: &[&'static str], value: &str) -> Option<&'static str> {
    let word = unquote(value.split('#').next()?);
    let flag = parse_flag(word);
    let is_meant = |level: &&str| {
        level.eq_ignore_ascii_case(word) || flag.is_some() && parse_flag(level) == flag
    };
    levels.iter().copied().find(is_meant)
}

/// An unknown value counts as the most open.
fn level(levels: &[&str], value: &str) -> usize {
    levels.iter().position(|level| level.eq_ignore_ascii_case(value)).unwrap_or(levels.len() - 1)
}

pub fn ip(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}
