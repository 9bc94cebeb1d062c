//! The properties of SASL and Kerberos, apart from the JAAS file and `quorum.auth.*`.

use crate::jaas_file::SUPER_PASSWORD;
use crate::settings::Settings;

/// How SASL logins are checked and named. It holds a password, so it has no `Debug`.
#[derive(Clone, PartialEq, Eq)]
pub struct SaslSettings {
    /// The JAAS section for clients, if `sasl.serverconfig` names one.
    pub named_section: Option<String>,
    /// Replaces the password of the JAAS user `super`.
    pub super_password: Option<String>,
    /// Whether DIGEST-MD5 is forbidden.
    pub fips_mode: bool,
    /// Whether the lack of a default realm stops the start.
    pub require_kerberos_config: bool,
    /// The rules that map Kerberos principals to ACL ids.
    pub auth_to_local: String,
    /// Whether ACL ids omit the host of a principal.
    pub remove_host: bool,
    /// Whether ACL ids omit the realm of a principal.
    pub remove_realm: bool,
    /// Whether the principals of servers contain canonical host names.
    pub canonical_host_names: bool,
}

impl SaslSettings {
    pub(crate) fn read(settings: Settings<'_>) -> Self {
        let owned = |name| settings.text(name).map(str::to_owned);
        let is_true = |name| settings.is_exactly(name, "true");
        SaslSettings {
            named_section: owned("zookeeper.sasl.serverconfig"),
            super_password: owned(SUPER_PASSWORD),
            fips_mode: settings.trimmed_bool("zookeeper.fips-mode"),
            require_kerberos_config: settings.bool("zookeeper.requireKerberosConfig"),
            auth_to_local: settings
                .text("zookeeper.security.auth_to_local")
                .unwrap_or("DEFAULT")
                .to_owned(),
            remove_host: is_true("zookeeper.kerberos.removeHostFromPrincipal"),
            remove_realm: is_true("zookeeper.kerberos.removeRealmFromPrincipal"),
            canonical_host_names: settings.trimmed_bool("zookeeper.kerberos.canonicalizeHostNames"),
        }
    }

    /// The JAAS section for clients.
    pub fn section(&self) -> &str {
        self.named_section.as_deref().unwrap_or("Server")
    }
}
