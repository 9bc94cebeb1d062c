//! TLS and SASL from the client settings: `zookeeper.client.secure`,
//! `zookeeper.ssl.*` and `zookeeper.sasl.*`.

use std::error::Error;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

use bounded::Limit;
use client::{Credentials, Identity, KerberosLogin, Tickets};
use config::{Krb5Conf, LoginFileError, Origin, SystemProperties, login_config};
use ops::Failure;
use ops::trust::{fall_back_to_system, system_bundle};
use tls::rustls::ClientConfig;
use tls::{Family, Password, Settings, StoreFile, StoreKind};

use crate::addressing;

/// The settings of Java's client.
#[derive(Debug, Clone)]
pub struct ClientSettings(SystemProperties);

/// Why the settings cannot be read.
#[derive(Debug, thiserror::Error)]
enum SettingsError {
    #[error("{origin}: {reason}")]
    Options { origin: Origin, reason: String },
    #[error("the client configuration {file} cannot be read: {cause}")]
    File { file: String, cause: Box<dyn Error> },
}

/// Why the configured SASL identity cannot be used.
#[derive(Debug, thiserror::Error)]
enum SaslError {
    #[error(transparent)]
    LoginFile(#[from] LoginFileError),
    #[error(transparent)]
    Container(#[from] config::Error),
    #[error("{path}, section {section}: {cause}", path = .path.display())]
    Kerberos { path: PathBuf, section: String, cause: Box<dyn Error> },
    #[error("zookeeper.fips-mode=true forbids DIGEST-MD5")]
    DigestForbidden,
    #[error("{path}: {cause}", path = .path.display())]
    Credentials { path: PathBuf, cause: Box<dyn Error> },
}

impl ClientSettings {
    /// Reads `CLIENT_JVMFLAGS` and `JVMFLAGS`, then `-Dname=value` words, then a properties file.
    ///
    /// # Errors
    /// When the file or a variable cannot be read.
    pub fn load(properties: &[String], file: Option<&str>) -> Result<Self, Failure> {
        settings(properties, file)
            .map(ClientSettings)
            .map_err(|error| Failure::invalid(error.to_string()))
    }

    /// `zookeeper.client.secure`
    pub fn is_secure(&self) -> bool {
        self.0.is_true("zookeeper.client.secure")
    }

    pub(crate) fn tls(&self, options: &addressing::Settings) -> Result<Arc<ClientConfig>, Failure> {
        let config = self.tls_settings(options);
        let config = config.and_then(|tls| tls::reporting_client_config(&tls, report_reload));
        config.map_err(|error| Failure::invalid(format!("Cannot set up TLS: {error}")))
    }

    /// Java's TLS settings, in which the files of `options` replace the stores.
    pub(crate) fn tls_settings(
        &self,
        options: &addressing::Settings,
    ) -> Result<Settings, tls::Error> {
        let pem = |name: &str, path: &PathBuf, key_path: Option<PathBuf>| StoreFile {
            name: name.to_owned(),
            path: path.clone(),
            key_path,
            kind: Some(StoreKind::Pem),
            password: Password::Text(String::new()),
        };
        let mut tls = Settings::read(Family::Clients, |name| self.0.value(name))?;
        let lacks_trust = !self.is_secure() && tls.trust_store.is_none();
        let trusted = options.cacert.clone().or_else(|| system_bundle().filter(|_| lacks_trust));
        tls.trust_store = trusted.map(|path| pem("--cacert", &path, None)).or(tls.trust_store);
        let own = options.cert.as_ref().map(|path| pem("--cert", path, options.key.clone()));
        tls.client_key_store = own.or(tls.client_key_store);
        Ok(tls)
    }

    /// The SASL identity, if one is configured.
    pub fn login(&self) -> Result<Option<Identity>, Failure> {
        login(&self.0).map_err(|error| {
            Failure::invalid(format!(
                "Cannot set up SASL: {error}; -Dzookeeper.sasl.client=false connects without it"
            ))
        })
    }

    /// `jute.maxbuffer`, if it is set to a number.
    pub fn max_buffer(&self) -> Option<usize> {
        config::decode_long(self.0.value("jute.maxbuffer")?)?.try_into().ok()
    }
}

/// The settings of the environment (`CLIENT_JVMFLAGS`, `JVMFLAGS`), those of `-D` words above them,
/// and those of a client configuration above all.
fn settings(words: &[String], file: Option<&str>) -> Result<SystemProperties, SettingsError> {
    let mut settings = SystemProperties::from_client_process(words.iter().map(String::as_str));
    if let Some((origin, reason)) = settings.unreadable_options() {
        return Err(SettingsError::Options { origin: origin.clone(), reason: reason.to_owned() });
    }
    let Some(file) = file else { return Ok(settings) };
    let refused = |cause| SettingsError::File { file: file.to_owned(), cause };
    let bytes = bounded::read(file, Limit::Config).map_err(|error| refused(error.into()))?;
    let read = config::parse_properties(&bytes).map_err(|error| refused(error.into()))?;
    for entry in read.iter() {
        let origin = Origin::File { path: file.into(), line: entry.line };
        settings.set(&entry.key, &entry.value, origin);
    }
    Ok(settings)
}

/// Reports unusable TLS files on standard error, because commands have no log.
pub(crate) fn report_reload(error: &tls::ReloadError) {
    let _ = writeln!(io::stderr(), "{error}");
}

/// The SASL identity: section `Client` of the login configuration, if there is one.
fn login(settings: &SystemProperties) -> Result<Option<Identity>, SaslError> {
    const WANTED: &str = "zookeeper.sasl.client";
    if settings.value(WANTED).is_some() && !settings.is_true(WANTED) {
        return Ok(None);
    }
    let Some((path, logins)) = login_config(settings)? else {
        return Ok(container_login()?);
    };
    let section = settings.value("zookeeper.sasl.clientconfig").unwrap_or("Client");
    if logins.section(section).is_none() {
        // The file may be a server's, which the environment names for every program.
        eprintln!("Connecting without SASL: {} has no section {section}", path.display());
        return Ok(None);
    }
    if let Some(login) = KerberosLogin::of_section(&logins, section) {
        let krb5 = Krb5Conf::read(settings);
        let tickets = Tickets::new(&login, krb5.realm(), krb5.kdcs.clone())
            .map(|tickets| tickets.allow_weak_crypto(krb5.allows_weak_crypto))
            .map_err(|error| SaslError::Kerberos {
                path,
                section: section.to_owned(),
                cause: error.into(),
            })?;
        const CANONICAL: &str = "zookeeper.sasl.client.canonicalize.hostname";
        return Ok(Some(Identity::Kerberos {
            tickets: Arc::new(tickets),
            service: service(settings),
            is_canonical: settings.value(CANONICAL).is_none() || settings.is_true(CANONICAL),
        }));
    }
    if settings.is_true("zookeeper.fips-mode") {
        return Err(SaslError::DigestForbidden);
    }
    let credentials = Credentials::of_section(&logins, section)
        .map_err(|error| SaslError::Credentials { path, cause: error.into() })?;
    Ok(Some(credentials.into()))
}

/// The user that Bitnami's image gives its own shell.
fn container_login() -> Result<Option<Identity>, config::Error> {
    let login = config::environment::Variables::of_process().client_login()?;
    Ok(login.map(|(user, password)| Credentials { user, password }.into()))
}

/// The Kerberos principal of the servers.
fn service(settings: &SystemProperties) -> String {
    let name = settings.value("zookeeper.sasl.client.username").unwrap_or("zookeeper");
    let whole = settings.value("zookeeper.server.principal");
    let service = whole.map_or_else(|| format!("{name}/_HOST"), str::to_owned);
    match settings.value("zookeeper.server.realm") {
        Some(realm) if !service.contains('@') => format!("{service}@{realm}"),
        _ => service,
    }
}

/// The TLS configuration for four-letter words, from the environment and `-D` words. As in Java,
/// the host name is not verified.
///
/// # Errors
/// When a store is not there or cannot be used.
pub fn tls_for_words(words: &[String]) -> Result<Arc<ClientConfig>, tls::Error> {
    let settings = SystemProperties::from_client_process(words.iter().map(String::as_str));
    let dir = std::env::var(addressing::TLS_DIR_VARIABLE).ok();
    let dir = |name: &str| dir.as_deref().filter(|_| name == tls::folder::PROPERTY);
    let mut settings = Settings::read(Family::Clients, |name| settings.value(name).or(dir(name)))?;
    fall_back_to_system(&mut settings);
    settings.checks_server_names = false;
    tls::client_config(&settings)
}
