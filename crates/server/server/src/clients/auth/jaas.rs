//! Turns sections of the JAAS file into SASL authenticators and identities.

use std::fmt::Display;
use std::path::PathBuf;
use std::sync::Arc;

use config::{Config, Krb5Conf, LoginFileError, login_config};
use credentials::{Authenticator, Identity, Tickets};
use sasl::{Credentials, KerberosLogin, LoginConfig, LoginError, RuleError, Users};
use thiserror::Error;

pub(super) const JAAS_FILE: &str = "java.security.auth.login.config";
const RULES: &str = "zookeeper.security.auth_to_local";

/// Why SASL cannot be set up as configured.
#[derive(Debug, Error)]
pub enum SaslError {
    /// The JAAS file cannot be read or parsed.
    #[error("{0}")]
    File(#[from] LoginFileError),
    /// A setting requires a JAAS file, but none is named.
    #[error("{0}, but there is no JAAS file; set -D{JAAS_FILE}=...")]
    NoFile(String),
    /// FIPS mode forbids DIGEST-MD5.
    #[error(
        "zookeeper.fips-mode=true forbids DIGEST-MD5, which the JAAS file uses; switch to \
         Kerberos or turn off fips-mode"
    )]
    Fips,
    /// The section cannot be used.
    #[error("{path}: {source}", path = .path.display())]
    Login {
        /// The JAAS file.
        path: PathBuf,
        /// What is wrong with its section.
        source: LoginError,
    },
    /// The section's Kerberos settings are unusable.
    #[error("{path}, section {section}: {why}", path = .path.display())]
    Kerberos {
        /// The JAAS file.
        path: PathBuf,
        /// Its section.
        section: String,
        /// What is wrong.
        why: String,
    },
    /// The `auth_to_local` rules are invalid.
    #[error("{RULES}: {0}")]
    Rules(#[from] RuleError),
    /// `requireKerberosConfig` is set, but there is no default realm.
    #[error(
        "zookeeper.requireKerberosConfig=true, but there is no default Kerberos realm: set \
         default_realm in /etc/krb5.conf, or name another file with -Djava.security.krb5.conf=..."
    )]
    NoRealm,
}

/// The parsed JAAS file and the Kerberos configuration.
pub(crate) struct Jaas<'a> {
    config: &'a Config,
    pub(crate) path: PathBuf,
    sections: LoginConfig,
    pub(crate) krb5: Krb5Conf,
}

impl<'a> Jaas<'a> {
    /// Reads the JAAS file; `None` when none is named.
    pub(crate) fn read(config: &'a Config) -> Result<Option<Self>, SaslError> {
        let read = login_config(&config.properties)?;
        Ok(read.map(|(path, sections)| {
            let krb5 = Krb5Conf::read(&config.properties);
            Jaas { config, path, sections, krb5 }
        }))
    }

    pub(crate) fn has(&self, section: &str) -> bool {
        self.sections.section(section).is_some()
    }

    /// The authenticator for incoming connections.
    pub(crate) fn authenticator(&self, section: &str) -> Result<Authenticator, SaslError> {
        if let Some(service) = KerberosLogin::of_section(&self.sections, section) {
            let skew = self.krb5.clock_skew_seconds;
            let allows_weak = self.krb5.allows_weak_crypto;
            let authenticator =
                Authenticator::for_tickets(&service, self.krb5.realm(), skew, allows_weak);
            return authenticator.map_err(|error| self.no_kerberos(section, error));
        }
        let users = Users::of_section(&self.sections, section);
        let users = users.map_err(|source| self.unusable(source))?;
        self.forbid_passwords_in_fips_mode()?;
        Ok(Authenticator::Passwords(Arc::new(users)))
    }

    /// This server's identity on outgoing connections. `service` is the other side's service name.
    pub(crate) fn identity(
        &self,
        section: &str,
        service: &str,
        is_canonical: bool,
    ) -> Result<Identity, SaslError> {
        if let Some(login) = KerberosLogin::of_section(&self.sections, section) {
            let tickets = Tickets::new(&login, self.krb5.realm(), self.krb5.kdcs.clone())
                .map(|tickets| tickets.allow_weak_crypto(self.krb5.allows_weak_crypto));
            let tickets = Arc::new(tickets.map_err(|error| self.no_kerberos(section, error))?);
            return Ok(Identity::Kerberos { tickets, service: service.to_owned(), is_canonical });
        }
        let credentials = Credentials::of_section(&self.sections, section);
        let credentials = credentials.map_err(|source| self.unusable(source))?;
        self.forbid_passwords_in_fips_mode()?;
        Ok(credentials.into())
    }

    /// FIPS mode must not silently allow DIGEST-MD5.
    fn forbid_passwords_in_fips_mode(&self) -> Result<(), SaslError> {
        if self.config.auth.sasl.fips_mode { Err(SaslError::Fips) } else { Ok(()) }
    }

    fn unusable(&self, source: LoginError) -> SaslError {
        SaslError::Login { path: self.path.clone(), source }
    }

    fn no_kerberos(&self, section: &str, why: impl Display) -> SaslError {
        let path = self.path.clone();
        let section = section.to_owned();
        SaslError::Kerberos { path, section, why: why.to_string() }
    }
}
