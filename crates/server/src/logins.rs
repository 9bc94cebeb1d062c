//! The login configuration: what its sections mean for a server.

use std::fmt::Display;
use std::path::PathBuf;
use std::sync::Arc;

use config::{Config, Krb5Conf, login_config};
use credentials::{Gate, Identity, Tickets};
use sasl::{Credentials, KerberosLogin, LoginConfig, LoginError, Users};

use crate::sasl_login::SaslError;

/// Its sections, and what gives them a meaning.
pub(crate) struct Logins<'a> {
    config: &'a Config,
    pub(crate) path: PathBuf,
    sections: LoginConfig,
    pub(crate) krb5: Krb5Conf,
}

impl<'a> Logins<'a> {
    /// `None` when no file is named.
    pub(crate) fn read(config: &'a Config) -> Result<Option<Self>, SaslError> {
        let read = login_config(&config.properties)?;
        Ok(read.map(|(path, sections)| {
            let krb5 = Krb5Conf::read(&config.properties);
            Logins { config, path, sections, krb5 }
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
