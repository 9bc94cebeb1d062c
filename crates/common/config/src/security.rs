//! Security settings that cannot be honoured. A server must not run with less protection than it
//! was configured with, so these stop the start.

use std::io::ErrorKind;
use std::path::Path;

use bounded::Limit;

use crate::settings::Settings;
use crate::static_file::StaticFile;
use crate::{Error, SystemProperties, jaas_file, parse_properties, sections};

const X509_PROVIDER: &str = "org.apache.zookeeper.server.auth.X509AuthenticationProvider";

pub fn check(read: &StaticFile, properties: &SystemProperties) -> Result<(), Error> {
    if let Some((origin, reason)) = properties.unreadable_options() {
        return Err(Error::Options { origin: origin.clone(), reason: reason.to_owned() });
    }
    let settings = Settings(properties);
    let client_tls = read.has_client_tls() || settings.bool("zookeeper.client.portUnification");
    let quorum_tls = read.ssl_quorum == Some(true) || read.port_unification == Some(true);
    if client_tls {
        check_tls_provider(settings)?;
        check_revocation(settings, "ssl.crl")?;
    }
    if quorum_tls {
        check_revocation(settings, "ssl.quorum.crl")?;
    }
    check_security_manager(properties)?;
    // Kerberos reads this file later, and a pipe can be read only once.
    if let Some(path) = properties.value("java.security.krb5.conf").map(Path::new)
        && path.is_file()
    {
        read_optional(path)?;
    }
    check_security_properties(properties, client_tls || quorum_tls)
}

/// The provider decides which certificates are accepted, so no other class can stand in for it.
fn check_tls_provider(settings: Settings<'_>) -> Result<(), Error> {
    const SCHEME: &str = "zookeeper.ssl.authProvider";
    let scheme = sections::tls_scheme(settings);
    let key = format!("zookeeper.authProvider.{scheme}");
    let cure = "Remove the setting to accept every certificate that the trust store trusts";
    match settings.text(&key) {
        Some(X509_PROVIDER) => Ok(()),
        None if scheme == "x509" => Ok(()),
        None => Err(settings.unusable(
            SCHEME,
            format!(
                "No auth provider configured for the SSL authentication scheme '{scheme}'. {cure}"
            ),
        )),
        Some(_) => Err(settings.unusable(
            &key,
            format!(
                "TLS clients are to be authenticated by this class (ssl.authProvider={scheme}), \
                 but Oxkeeper cannot load Java classes and has only {X509_PROVIDER}. {cure}"
            ),
        )),
    }
}

fn check_revocation(settings: Settings<'_>, instead: &str) -> Result<(), Error> {
    const NAME: &str = "com.sun.net.ssl.checkRevocation";
    let is_asked = settings.0.lookup(NAME).is_some_and(|value| value.eq_ignore_ascii_case("true"));
    if !is_asked || settings.bool(&format!("zookeeper.{instead}")) {
        return Ok(());
    }
    let reason = format!(
        "revoked certificates would be accepted. Add the revocation lists to the trust store \
         (PEM) and set {instead}=true, or remove this flag"
    );
    Err(settings.unusable(NAME, reason))
}

fn check_security_manager(properties: &SystemProperties) -> Result<(), Error> {
    const NAME: &str = "java.security.manager";
    match properties.lookup(NAME).map(str::to_ascii_lowercase).as_deref() {
        None | Some("allow" | "disallow") => Ok(()),
        Some(_) => Err(Settings(properties).unusable(
            NAME,
            "a Java security policy cannot be enforced. Confine the process with the operating \
             system instead (for example systemd's ProtectSystem), and remove this flag",
        )),
    }
}

/// This file often only tunes DNS caching, which is harmless to ignore.
fn check_security_properties(properties: &SystemProperties, uses_tls: bool) -> Result<(), Error> {
    const NAME: &str = "java.security.properties";
    let Some(named) = properties.lookup(NAME) else { return Ok(()) };
    let bytes = read_optional(&jaas_file::path_of_url(named))?;
    for entry in parse_properties(&bytes).unwrap_or_default().iter() {
        let instead = match entry.key.as_str() {
            key if key.starts_with("login.config") => {
                "Name the JAAS file with -Djava.security.auth.login.config"
            }
            "jdk.tls.disabledAlgorithms" | "jdk.certpath.disabledAlgorithms"
                if uses_tls && !entry.value.is_empty() =>
            {
                "Restrict TLS with ssl.enabledProtocols and ssl.ciphersuites"
            }
            "ocsp.enable" if uses_tls && entry.value.eq_ignore_ascii_case("true") => {
                "Use revocation lists with ssl.crl=true"
            }
            _ => continue,
        };
        let (line, key) = (entry.line, &entry.key);
        let reason =
            format!("line {line}: {key} cannot be honoured. {instead}, and remove that line");
        return Err(Settings(properties).unusable(NAME, reason));
    }
    Ok(())
}

/// A file that a JVM ignores if it cannot open it. It would read a large one, so that is an error.
fn read_optional(path: &Path) -> Result<Vec<u8>, Error> {
    match bounded::read(path, Limit::Config) {
        Err(error) if error.kind() == ErrorKind::FileTooLarge => Err(Error::of_file(path, error)),
        result => Ok(result.unwrap_or_default()),
    }
}
