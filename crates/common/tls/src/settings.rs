use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::protocol::{Suites, Versions};
use crate::store::JVM_TRUST_STORE;
use crate::{ClientHostnameCheck, Error, Password, StoreFile, StoreKind, folder};

/// Whether SHA-1 signatures and RSA keys of 1024 to 2047 bits are accepted, as by Java 17.
pub(crate) const LEGACY_SETTING: &str = "oxkeeper.ssl.allowLegacyCertificates";
/// Whether a peer with the names of this server's own certificate passes hostname verification.
const SHARED_SETTING: &str = "zookeeper.oxkeeper.ssl.quorum.sharedCertificate";

/// A group of TLS settings. All groups have the same names after their own prefix.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Family {
    /// `zookeeper.ssl.*`: the port for clients, and clients.
    Clients,
    /// `zookeeper.ssl.quorum.*`: between servers, and the admin server.
    Servers,
    /// `metricsProvider.ssl.*`: the page for Prometheus.
    Metrics,
}

impl Family {
    /// The prefix of its settings.
    pub fn prefix(self) -> &'static str {
        match self {
            Family::Clients => "zookeeper.ssl.",
            Family::Servers => "zookeeper.ssl.quorum.",
            Family::Metrics => "metricsProvider.ssl.",
        }
    }
}

/// Whether clients must present a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientAuth {
    /// No certificate is requested.
    None,
    /// A certificate is optional, but an invalid one is rejected.
    Want,
    /// A certificate is required.
    Need,
}

/// One family of TLS settings, read and checked. The files are read when they are needed.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The group that they were read from.
    pub family: Family,
    /// The key and certificate chain that a listener presents.
    pub key_store: Option<StoreFile>,
    /// Those that are presented when connecting: `client.keyStore`, or else the same.
    pub client_key_store: Option<StoreFile>,
    /// The certificates that are trusted when connecting.
    pub trust_store: Option<StoreFile>,
    /// Those that a listener trusts: `server.trustStore`, or else the same.
    pub server_trust_store: Option<StoreFile>,
    /// Whether clients must present a certificate.
    pub client_auth: ClientAuth,
    /// Whether revocation lists are checked.
    pub revocation: bool,
    /// Whether a client verifies the server's host name.
    pub checks_server_names: bool,
    /// How a server verifies a client's host name.
    pub client_hostname_check: ClientHostnameCheck,
    /// How long to wait for the bytes that tell TLS from plain text.
    pub detection_timeout: Duration,
    /// `javax.net.ssl.trustStore`: a client's fallback when no trust store is configured.
    pub(crate) default_trust_store: Option<StoreFile>,
    pub(crate) allows_legacy: bool,
    /// Whether hostname verification may resolve names (`allowReverseDnsLookup`).
    pub(crate) allows_lookup: bool,
    pub(crate) is_fips: bool,
    pub(crate) is_certificate_shared: bool,
    pub(crate) versions: Versions,
    pub(crate) suites: Suites,
}

impl Settings {
    /// [`StoreFile::has_pipe`] for any store.
    pub fn has_pipe(&self) -> bool {
        self.files().iter().any(|file| crate::store::is_pipe(file))
    }

    /// Reads a family. `value` gives a setting by its full name, such as
    /// `zookeeper.ssl.keyStore.location`.
    ///
    /// # Errors
    /// [`Error::Setting`]
    pub fn read<'a>(
        family: Family,
        value: impl Fn(&str) -> Option<&'a str>,
    ) -> Result<Self, Error> {
        let reader = Reader { family, value: &value };
        reader.reject_unsupported()?;
        let suites = reader.text("ciphersuites");
        let suites = Suites::parse(suites)
            .map_err(|reason| reader.error("ciphersuites", suites.unwrap_or_default(), reason))?;
        let dir = value(folder::PROPERTY).filter(|dir| !dir.is_empty()).map(Path::new);
        let key_store = reader.store("keyStore")?.or_else(|| dir.map(folder::key_store));
        // Java's client port has no such fallback: its x509 provider refuses everybody.
        let trust_store = reader
            .store("trustStore")?
            .or_else(|| dir.map(folder::trust_store))
            .or_else(|| reader.default_trust_store().filter(|_| family == Family::Servers));
        Ok(Settings {
            family,
            client_key_store: reader.store("client.keyStore")?.or_else(|| key_store.clone()),
            server_trust_store: reader.store("server.trustStore")?.or_else(|| trust_store.clone()),
            key_store,
            trust_store,
            default_trust_store: reader.default_trust_store(),
            allows_legacy: reader.allows_legacy()?,
            allows_lookup: reader.allows_lookup(),
            is_fips: reader.is_fips(),
            is_certificate_shared: value(SHARED_SETTING)
                .is_some_and(|text| text.trim().eq_ignore_ascii_case("true")),
            client_auth: match family {
                Family::Metrics => reader.metrics_client_auth(),
                _ => reader.client_auth()?,
            },
            revocation: reader.is_true("crl"),
            checks_server_names: reader.checks_server_names(),
            client_hostname_check: reader.client_hostname_check(),
            detection_timeout: reader.detection_timeout(),
            versions: reader.versions()?,
            suites,
        })
    }

    /// Reads the settings of the admin server. They are those between servers, except that
    /// `protocol`, `client.keyStore` and `server.trustStore` do not apply, as in Java.
    ///
    /// # Errors
    /// [`Error::Setting`]
    pub fn read_for_admin<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Result<Self, Error> {
        const IGNORED: [&str; 3] = [
            "zookeeper.ssl.quorum.protocol",
            "zookeeper.ssl.quorum.client.keyStore.location",
            "zookeeper.ssl.quorum.server.trustStore.location",
        ];
        Self::read(Family::Servers, |name| if IGNORED.contains(&name) { None } else { value(name) })
    }

    /// The stores and their password files.
    pub fn files(&self) -> Vec<PathBuf> {
        let trusted = self.trust_store.as_ref().or(self.default_trust_store.as_ref());
        let mut stores = Vec::from_iter(self.key_store.iter().chain(&self.client_key_store));
        stores.extend(trusted.into_iter().chain(&self.server_trust_store));
        stores.dedup();
        stores.into_iter().flat_map(StoreFile::files).collect()
    }
}

struct Reader<'r, V> {
    family: Family,
    value: &'r V,
}

impl<'a, V: Fn(&str) -> Option<&'a str>> Reader<'_, V> {
    /// A setting by its name without the prefix. An empty value counts as unset.
    fn text(&self, name: &str) -> Option<&'a str> {
        (self.value)(&format!("{}{name}", self.family.prefix())).filter(|text| !text.is_empty())
    }

    fn is_true(&self, name: &str) -> bool {
        self.text(name).is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
    }

    fn error(&self, name: &str, value: &str, reason: impl Into<String>) -> Error {
        let key = format!("{}{name}", self.family.prefix());
        Error::Setting { key, value: value.to_owned(), reason: reason.into() }
    }

    /// A boolean setting with a default.
    fn is_true_or(&self, name: &str, default: bool) -> bool {
        if self.text(name).is_some() { self.is_true(name) } else { default }
    }

    /// A check that is on by default. Java turns it off for any word but `true`, also for `yes`.
    fn stays_on(&self, name: &str) -> bool {
        !self.text(name).is_some_and(|text| text.trim().eq_ignore_ascii_case("false"))
    }

    fn checks_server_names(&self) -> bool {
        self.stays_on("hostnameVerification")
    }

    /// By default, only servers verify the host names of their callers.
    fn client_hostname_check(&self) -> ClientHostnameCheck {
        let is_checked = self.checks_server_names()
            && match self.family {
                Family::Servers => self.stays_on("clientHostnameVerification"),
                _ => self.is_true("clientHostnameVerification"),
            };
        match (is_checked, self.allows_lookup()) {
            (false, _) => ClientHostnameCheck::Any,
            (true, false) => ClientHostnameCheck::Address,
            (true, true) => ClientHostnameCheck::Host,
        }
    }

    fn allows_lookup(&self) -> bool {
        self.is_true_or("allowReverseDnsLookup", self.family == Family::Servers)
    }

    fn is_fips(&self) -> bool {
        let mode = (self.value)("zookeeper.fips-mode");
        mode.is_none_or(|mode| mode.trim().eq_ignore_ascii_case("true"))
    }

    /// Ignoring these settings would silently weaken security.
    fn reject_unsupported(&self) -> Result<(), Error> {
        if self.is_true("ocsp") {
            let reason = "OCSP is not supported; use revocation lists (crl)";
            return Err(self.error("ocsp", "true", reason));
        }
        match self.text("context.supplier.class") {
            Some(class) => {
                let reason = "Java classes cannot be loaded; name a key store and a trust store";
                Err(self.error("context.supplier.class", class, reason))
            }
            None => Ok(()),
        }
    }

    /// `enabledProtocols` if set, else the versions that Java derives from `protocol`.
    fn versions(&self) -> Result<Versions, Error> {
        let parse = |name: &str, value: &str| {
            Versions::parse(value).map_err(|reason| self.error(name, value, reason))
        };
        if let Some(enabled) = self.text("enabledProtocols") {
            return parse("enabledProtocols", enabled);
        }
        match (self.family, self.text("protocol")) {
            (_, None) | (Family::Metrics, _) => Ok(Versions::all()),
            (Family::Servers, Some(protocol)) if protocol.eq_ignore_ascii_case("TLSv1.3") => {
                Ok(Versions::all())
            }
            (_, Some(protocol)) => parse("protocol", protocol),
        }
    }

    /// A misspelled `false` must not allow anything.
    fn allows_legacy(&self) -> Result<bool, Error> {
        let of_file = (self.value)(&format!("zookeeper.{LEGACY_SETTING}"));
        let Some(value) = of_file.or((self.value)(LEGACY_SETTING)) else { return Ok(true) };
        value.trim().to_ascii_lowercase().parse().map_err(|_| Error::Setting {
            key: LEGACY_SETTING.to_owned(),
            value: value.to_owned(),
            reason: "must be true or false".to_owned(),
        })
    }

    /// The JVM reads JKS and PKCS12 under either type.
    fn default_trust_store(&self) -> Option<StoreFile> {
        let path = (self.value)(JVM_TRUST_STORE).filter(|path| !path.is_empty())?;
        let password = (self.value)("javax.net.ssl.trustStorePassword");
        Some(StoreFile {
            name: JVM_TRUST_STORE.to_owned(),
            path: path.into(),
            key_path: None,
            kind: Some(StoreKind::Jks),
            password: Password::Text(password.unwrap_or_default().to_owned()),
        })
    }

    fn store(&self, name: &str) -> Result<Option<StoreFile>, Error> {
        let Some(path) = self.text(&format!("{name}.location")) else { return Ok(None) };
        let kind = match self.text(&format!("{name}.type")) {
            None => None,
            Some(word) => Some(store_kind(word).ok_or_else(|| {
                self.error(&format!("{name}.type"), word, "must be JKS, PEM or PKCS12")
            })?),
        };
        let password = match self.text(&format!("{name}.passwordPath")) {
            Some(path) => Password::File(PathBuf::from(path)),
            None => {
                let text = self.text(&format!("{name}.password")).unwrap_or_default();
                Password::Text(text.to_owned())
            }
        };
        let name = format!("{}{name}", self.family.prefix());
        Ok(Some(StoreFile { name, path: PathBuf::from(path), key_path: None, kind, password }))
    }

    fn client_auth(&self) -> Result<ClientAuth, Error> {
        let word = self.text("clientAuth").unwrap_or("need");
        match word.to_ascii_lowercase().as_str() {
            "none" => Ok(ClientAuth::None),
            "want" => Ok(ClientAuth::Want),
            "need" => Ok(ClientAuth::Need),
            _ => Err(self.error("clientAuth", word, "must be none, want or need")),
        }
    }

    /// The metrics endpoint has two booleans in place of `clientAuth`; both default to true.
    fn metrics_client_auth(&self) -> ClientAuth {
        let is_on = |name| self.text(name).is_none() || self.is_true(name);
        match (is_on("need.client.auth"), is_on("want.client.auth")) {
            (true, _) => ClientAuth::Need,
            (false, true) => ClientAuth::Want,
            (false, false) => ClientAuth::None,
        }
    }

    fn detection_timeout(&self) -> Duration {
        let number =
            self.text("handshakeDetectionTimeoutMillis").and_then(|text| text.parse().ok());
        Duration::from_millis(number.filter(|number| *number > 0).unwrap_or(5000))
    }
}

fn store_kind(word: &str) -> Option<StoreKind> {
    match word.to_ascii_uppercase().as_str() {
        "JKS" => Some(StoreKind::Jks),
        "PEM" => Some(StoreKind::Pem),
        "PKCS12" => Some(StoreKind::Pkcs12),
        "BCFKS" => Some(StoreKind::Bcfks),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pairs: &[(&str, &str)]) -> Result<Settings, String> {
        let value = |name: &str| {
            let pair =
                pairs.iter().find(|(known, _)| name.strip_prefix("zookeeper.ssl.") == Some(known));
            pair.map(|(_, value)| *value)
        };
        Settings::read(Family::Clients, value).map_err(|error| error.to_string())
    }

    #[test]
    fn a_password_file_wins_and_a_type_is_a_word_in_any_case() {
        let settings = read(&[
            ("keyStore.location", "a.store"),
            ("keyStore.type", "pkcs12"),
            ("keyStore.password", "secret"),
            ("keyStore.passwordPath", "file"),
            ("trustStore.location", ""),
        ])
        .unwrap();
        let store = settings.key_store.unwrap();
        assert_eq!(store.kind, Some(StoreKind::Pkcs12));
        assert_eq!(store.password, Password::File("file".into()));
        assert_eq!(settings.trust_store, None);
        assert_eq!(settings.client_auth, ClientAuth::Need);
    }

    #[test]
    fn a_named_store_takes_the_place_of_that_in_the_folder() {
        let value = |name: &str| match name {
            folder::PROPERTY => Some("dir"),
            "zookeeper.ssl.quorum.trustStore.location" => Some("own.jks"),
            _ => None,
        };
        let files = |family| Settings::read(family, value).unwrap().files();
        let wanted = |trusted| ["dir/tls.crt", "dir/tls.key", trusted].map(PathBuf::from);
        assert_eq!(files(Family::Servers), wanted("own.jks"));
        assert_eq!(files(Family::Clients), wanted("dir/ca.crt"));
    }

    #[test]
    fn unsupported_settings_are_rejected_by_name() {
        for (name, value, wanted) in [
            ("clientAuth", "maybe", "zookeeper.ssl.clientAuth=maybe: must be none, want or need"),
            ("ocsp", "TRUE", "use revocation lists"),
            ("context.supplier.class", "a.B", "name a key store"),
            ("protocol", "TLSv1.1", "TLSv1.2 and TLSv1.3"),
            ("ciphersuites", "TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_AES_256_GCM_SHA384"),
        ] {
            let error = read(&[(name, value)]).unwrap_err();
            assert!(error.contains(wanted), "{error}");
        }
    }

    #[test]
    fn a_password_is_not_printed() {
        let pairs = [("keyStore.location", "a.jks"), ("keyStore.password", "secret")];
        let text = format!("{:?}", read(&pairs).unwrap());
        assert!(text.contains("a.jks") && !text.contains("secret"), "{text}");
    }
}
