//! The SASL configuration of the client ports.

use std::sync::Arc;

use config::{Config, Krb5Conf};
use credentials::{Authenticator, ServerExchange, Subject};
use peer::auth::Rules;
use proto::{ErrorCode, Id};
use sasl::{AuthToLocal, Service};
use tracing::{info, warn};

use super::jaas::{JAAS_FILE, Jaas, SaslError};
use super::user_reload::ReloadedUsers;

/// How clients authenticate with SASL, and what happens when they fail.
#[derive(Debug)]
pub(crate) struct ClientSasl {
    pub(crate) authenticator: Authenticator,
    /// The users as the JAAS file has them now. They replace the users that `authenticator` had at
    /// the start.
    pub(crate) users: Option<ReloadedUsers>,
    /// Maps Kerberos principals to ACL ids.
    names: AuthToLocal,
    /// Ids that pass every check.
    super_users: Vec<String>,
    /// The error for a client that fails to authenticate; `None` keeps it connected.
    pub(crate) refusal: Option<ErrorCode>,
}

impl ClientSasl {
    /// Sets up client SASL; `None` when the JAAS file has no section for this server, as in Java.
    pub(crate) fn new(config: &Config, rules: &Rules) -> Result<Option<Self>, SaslError> {
        let is_enforced = rules.enforced_schemes.iter().any(|scheme| scheme == "sasl");
        let Some((authenticator, users, names)) = authenticator_and_names(config)? else {
            if is_enforced {
                warn!(
                    "Client SASL is required but not configured, so every client is rejected: \
                     name a JAAS file with -D{JAAS_FILE}=..."
                );
            }
            return Ok(None);
        };
        let refusal = match (is_enforced, config.auth.allow_sasl_failed_clients) {
            (true, _) => Some(ErrorCode::SessionClosedRequireSaslAuth),
            (false, true) => None,
            (false, false) => Some(ErrorCode::AuthFailed),
        };
        let super_users = config.auth.sasl_super_users.clone();
        Ok(Some(ClientSasl { authenticator, users, names, super_users, refusal }))
    }

    /// Starts an exchange with the users as they are now.
    pub(crate) fn begin(&self) -> Result<ServerExchange, sasl::Error> {
        let reloaded = self.users.as_ref().map(|users| Authenticator::Passwords(users.current()));
        reloaded.as_ref().unwrap_or(&self.authenticator).begin(Service::CLIENTS)
    }

    /// The ACL id of an authenticated subject.
    pub(crate) fn name(&self, subject: Subject) -> Result<String, sasl::Error> {
        match subject {
            Subject::User(user) => Ok(user),
            Subject::Principal(principal) => self.names.id(&principal),
        }
    }

    /// The identities of a client that has authenticated as `user`.
    pub(crate) fn ids(&self, user: &str) -> Vec<Id> {
        let mut ids = vec![Id::new("sasl", user)];
        if self.super_users.iter().any(|name| name == user) {
            ids.push(Id::new("super", ""));
        }
        ids
    }
}

fn names(config: &Config, krb5: &Krb5Conf) -> Result<AuthToLocal, SaslError> {
    let settings = &config.auth.sasl;
    if krb5.default_realm.is_none() && settings.require_kerberos_config {
        return Err(SaslError::NoRealm);
    }
    let mut names = AuthToLocal::new(&settings.auth_to_local, krb5.realm())?;
    names.without_host = settings.remove_host;
    names.without_realm = settings.remove_realm;
    Ok(names)
}

fn authenticator_and_names(
    config: &Config,
) -> Result<Option<(Authenticator, Option<ReloadedUsers>, AuthToLocal)>, SaslError> {
    let settings = &config.auth.sasl;
    let section = settings.section();
    let Some(jaas) = Jaas::read(config)? else {
        if settings.named_section.is_some() {
            return Err(SaslError::NoFile(format!("zookeeper.sasl.serverconfig={section}")));
        }
        return Ok(None);
    };
    let path = jaas.path.display();
    if !jaas.has(section) {
        warn!("Client SASL is disabled: {path} has no section {section}");
        return Ok(None);
    }
    let mut authenticator = jaas.authenticator(section)?;
    let mut reloaded = None;
    match &mut authenticator {
        Authenticator::Tickets(_) => info!("Client SASL enabled: Kerberos, JAAS section {section}"),
        Authenticator::Passwords(users) => {
            if let Some(password) = &settings.super_password {
                Arc::make_mut(users).change_password("super", password);
            }
            info!("Client SASL enabled: DIGEST-MD5, {} users in {path}", users.count());
            reloaded = ReloadedUsers::follow(&jaas.path, section, &config.properties);
        }
    }
    Ok(Some((authenticator, reloaded, names(config, &jaas.krb5)?)))
}
