//! The login configuration: what its sections mean for a server.

use std::fmt::Display;
use std::path::PathBuf;
use std::sync::Arc;

use config::{Config, Krb5Conf, LoginFileError, login_config};
use credentials::{Gate, Identity, Tickets};
use sasl::{Credentials, KerberosLogin, LoginConfig, LoginError, RuleError, Users};
use thiserror::Error;

pub(super) const FILE: &str = "java.security.auth.login.config";
pub(super) const RULES: &str = "zookeeper.security.auth_to_local";

/// Why clients cannot log in as the configuration wants it.
#[derive(Debug, Error)]
pub enum SaslError {
    /// The login configuration cannot be used.
    #[error("{0}")]
    File(#[from] LoginFileError),
    /// A section is asked for, but no file.
    #[error("{0}, but there is no login configuration; name it with -D{FILE}=...")]
    NoFile(String),
    /// The mechanism is forbidden.
    #[error(
        "zookeeper.fips-mode=true forbids DIGEST-MD5, with which clients or servers are to log in; \
         take out one of both"
    )]
    Fips,
    /// The section cannot be used.
    #[error("{path}: {source}", path = .path.display())]
    Login {
        /// The login configuration.
        path: PathBuf,
        /// What is wrong with its section.
        source: LoginError,
    },
    /// The section asks for Kerberos, and nobody could log in with it.
    #[error("{path}, section {section}: {why}", path = .path.display())]
    Kerberos {
        /// The login configuration.
        path: PathBuf,
        /// Its section.
        section: String,
        /// What is wrong.
        why: String,
    },
    /// The rules for the names of principals are none.
    #[error("{RULES}: {0}")]
    Rules(#[from] RuleError),
    /// The operator wants a start without a realm to fail.
    #[error(
        "no default realm of Kerberos is known, and zookeeper.requireKerberosConfig=true demands one: \
         name it in /etc/krb5.conf, or that file with -Djava.security.krb5.conf=..."
    )]
    NoRealm,
}

/// Its sections, and what gives them a meaning.
pub(crate) struct Jaas<'a> {
    config: &'a Config,
    pub(crate) path: PathBuf,
    sections: LoginConfig,
    pub(crate) krb5: Krb5Conf,
}

impl<'a> Jaas<'a> {
    /// `None` when no file is named.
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

    /// How others log in here.
    pub(crate) fn gate(&self, section: &str) -> Result<Gate, SaslError> {
        if let Some(service) = KerberosLogin::of_section(&self.sections, section) {
            let (skew, allows_weak) = (self.krb5.clock_skew_seconds, self.krb5.allows_weak_crypto);
            let gate = Gate::for_tickets(&service, self.krb5.realm(), skew, allows_weak);
            return gate.map_err(|error| self.no_kerberos(section, error));
        }
        let users = Users::of_section(&self.sections, section);
        let users = users.map_err(|source| self.unusable(source))?;
        self.forbid_passwords_in_fips_mode()?;
        Ok(Gate::Passwords(Arc::new(users)))
    }

    /// Who this server is for others. `service` is what they are called.
    pub(crate) fn identity(
        &self,
        section: &str,
        service: &str,
        is_canonical: bool,
    ) -> Result<Identity, SaslError> {
        if let Some(login) = KerberosLogin::of_section(&self.sections, section) {
            let tickets = Tickets::new(&login, self.krb5.realm(), self.krb5.centres.clone())
                .map(|tickets| tickets.allow_weak_crypto(self.krb5.allows_weak_crypto));
            let tickets = Arc::new(tickets.map_err(|error| self.no_kerberos(section, error))?);
            return Ok(Identity::Kerberos { tickets, service: service.to_owned(), is_canonical });
        }
        let credentials = Credentials::of_section(&self.sections, section);
        let credentials = credentials.map_err(|source| self.unusable(source))?;
        self.forbid_passwords_in_fips_mode()?;
        Ok(credentials.into())
    }

    /// Whoever asks for FIPS mode must not get DIGEST-MD5 unnoticed.
    fn forbid_passwords_in_fips_mode(&self) -> Result<(), SaslError> {
        match self.config.properties.is_true("zookeeper.fips-mode") {
            true => Err(SaslError::Fips),
            false => Ok(()),
        }
    }

    fn unusable(&self, source: LoginError) -> SaslError {
        SaslError::Login { path: self.path.clone(), source }
    }

    fn no_kerberos(&self, section: &str, why: impl Display) -> SaslError {
        let (path, section) = (self.path.clone(), section.to_owned());
        SaslError::Kerberos { path, section, why: why.to_string() }
    }
}
