//! The settings that ZooKeeper reads from a JAAS section.

use std::collections::BTreeMap;
use std::fmt;

use thiserror::Error;

use crate::{LoginConfig, LoginModule};

/// ZooKeeper's module for names and passwords.
const DIGEST: &str = "org.apache.zookeeper.server.auth.DigestLoginModule";
/// Modules that only hold names and passwords. Kafka sites name Kafka's, and ZooKeeper uses them
/// for DIGEST-MD5 like its own.
const PASSWORD_MODULES: [&str; 3] = [
    DIGEST,
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
];
/// Java's module for Kerberos.
const KERBEROS: &str = "com.sun.security.auth.module.Krb5LoginModule";
/// The prefix of options that define a user.
const USER: &str = "user_";

/// The users that a server accepts: the options `user_NAME="password"`.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Users(BTreeMap<String, String>);

/// A user name and password: the JAAS options `username` and `password`.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    /// The user name.
    pub user: String,
    /// The password.
    pub password: String,
}

/// The options of a `Krb5LoginModule`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KerberosLogin {
    /// The principal, `name` or `name/host`, with or without `@REALM`.
    pub principal: Option<String>,
    /// The path of the keytab.
    pub keytab: Option<String>,
    /// The path of the ticket cache, if it is not the default one.
    pub ticket_cache: Option<String>,
}

/// Why a JAAS section cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LoginError {
    /// The section is missing.
    #[error("there is no section {0}")]
    NoSection(String),
    /// The section names an unsupported login module.
    #[error(
        "section {section} uses the login module {class}, which Oxkeeper does not support; use \
         {DIGEST}"
    )]
    UnknownModule {
        /// The section.
        section: String,
        /// The module.
        class: String,
    },
    /// The section has no credentials.
    #[error("section {0} has no username and password")]
    NoCredentials(String),
}

impl Users {
    /// Reads the users of a JAAS section.
    ///
    /// # Errors
    /// [`LoginError`]
    pub fn of_section(config: &LoginConfig, section: &str) -> Result<Self, LoginError> {
        let options = modules(config, section)?.iter().flat_map(|module| &module.options);
        let users = options
            .filter_map(|(name, value)| Some((name.strip_prefix(USER)?.to_owned(), value.clone())));
        Ok(Users(users.collect()))
    }

    /// The password of a user, if the user exists.
    pub fn password(&self, user: &str) -> Option<&str> {
        self.0.get(user).map(String::as_str)
    }

    /// Changes the password of an existing user; does nothing for an unknown one.
    pub fn change_password(&mut self, user: &str, password: &str) {
        if let Some(known) = self.0.get_mut(user) {
            password.clone_into(known);
        }
    }

    /// The number of users.
    pub fn count(&self) -> usize {
        self.0.len()
    }
}

impl KerberosLogin {
    /// Reads a JAAS section; `None` if it has no Kerberos module. Also if it has an unknown module,
    /// which must not be skipped: [`Users`] and [`Credentials`] refuse that by its name.
    pub fn of_section(config: &LoginConfig, section: &str) -> Option<Self> {
        let modules = modules(config, section).ok()?;
        let options = &modules.iter().find(|module| module.class == KERBEROS)?.options;
        let is_true =
            |name| options.get(name).is_some_and(|value| value.eq_ignore_ascii_case("true"));
        // Java takes a URL, too.
        let path = |name| {
            let path: &String = options.get(name)?;
            let path = path.strip_prefix("file:").or(path.strip_prefix("FILE:")).unwrap_or(path);
            Some(path.to_owned())
        };
        Some(KerberosLogin {
            principal: options.get("principal").cloned(),
            keytab: path("keyTab").filter(|_| is_true("useKeyTab")),
            ticket_cache: path("ticketCache").filter(|_| is_true("useTicketCache")),
        })
    }
}

impl Credentials {
    /// Reads the credentials of a JAAS section.
    ///
    /// # Errors
    /// [`LoginError`]
    pub fn of_section(config: &LoginConfig, section: &str) -> Result<Self, LoginError> {
        let mut modules = modules(config, section)?.iter();
        let both = |module: &LoginModule| {
            let option = |name| module.options.get(name).cloned();
            Some(Credentials { user: option("username")?, password: option("password")? })
        };
        modules.find_map(both).ok_or_else(|| LoginError::NoCredentials(section.to_owned()))
    }
}

impl fmt::Debug for Users {
    /// Leaves out the passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl fmt::Debug for Credentials {
    /// Leaves out the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("user", &self.user).finish_non_exhaustive()
    }
}

fn modules<'a>(config: &'a LoginConfig, section: &str) -> Result<&'a [LoginModule], LoginError> {
    let modules =
        config.section(section).ok_or_else(|| LoginError::NoSection(section.to_owned()))?;
    let is_known = |class: &str| class == KERBEROS || PASSWORD_MODULES.contains(&class);
    match modules.iter().find(|module| !is_known(&module.class)) {
        None => Ok(modules),
        Some(module) => Err(LoginError::UnknownModule {
            section: section.to_owned(),
            class: module.class.clone(),
        }),
    }
}
