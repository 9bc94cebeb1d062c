use std::sync::Arc;

use kerberos::{Accepted, Acceptor, CLOCK_SKEW_SECONDS, Cipher, Key, Principal};
use sasl::{
    Answer, DigestServer, Error, GssapiAnswer, GssapiServer, KerberosLogin, Service, Users,
};

use crate::krb5::{KeytabError, KeytabFile, now};
use crate::random::login_random;

/// The server side of SASL: what clients are authenticated against.
#[derive(Debug, Clone)]
pub enum Authenticator {
    /// User names and passwords (DIGEST-MD5).
    Passwords(Arc<Users>),
    /// Kerberos tickets (GSSAPI).
    Tickets(Arc<TicketAcceptor>),
}

/// Validates service tickets with a keytab.
#[derive(Debug)]
pub struct TicketAcceptor {
    acceptor: Acceptor,
    keytab: KeytabFile,
}

impl TicketAcceptor {
    fn accept(&self, token: &[u8]) -> Result<Accepted, Error> {
        Ok(self.acceptor.accept(token, &self.keytab.current(), now(), &login_random()?)?)
    }
}

/// One client's SASL exchange.
#[derive(Debug)]
pub enum ServerExchange {
    /// See [`Authenticator::Passwords`].
    Digest(DigestServer, Arc<Users>),
    /// See [`Authenticator::Tickets`].
    Gssapi(GssapiServer, Arc<TicketAcceptor>),
}

/// Why a Kerberos authenticator cannot be created.
#[derive(Debug, thiserror::Error)]
pub enum AuthenticatorError {
    /// A service can decrypt tickets only with a keytab.
    #[error("a service needs a keytab: useKeyTab=true keyTab=\"...\"")]
    NoKeytab,
    /// The keytab cannot be used.
    #[error("{0}")]
    Keytab(#[from] KeytabError),
    /// The principal is invalid or has only weak keys.
    #[error("{0}")]
    Principal(#[from] kerberos::Error),
}

/// The outcome of one step of an exchange.
#[derive(Debug)]
pub enum ServerStep {
    /// The exchange continues with this challenge.
    Challenge(Vec<u8>),
    /// The client is authenticated.
    Accepted {
        /// The authenticated identity.
        subject: Subject,
        /// The requested authorization id.
        acting_as: String,
        /// The final token for the client, if any.
        token: Option<Vec<u8>>,
    },
}

/// An authenticated identity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// A user of the JAAS configuration.
    User(String),
    /// A Kerberos principal.
    Principal(Principal),
}

impl Authenticator {
    /// Accepts tickets for the service's principal. Without a principal, or with `*`, it accepts
    /// tickets for every principal in the keytab. `skew_seconds` overrides the allowed clock skew.
    ///
    /// # Errors
    /// [`AuthenticatorError`]
    pub fn for_tickets(
        service: &KerberosLogin,
        realm: &str,
        skew_seconds: Option<u64>,
        allows_weak_crypto: bool,
    ) -> Result<Self, AuthenticatorError> {
        let keytab = service.keytab.as_ref().ok_or(AuthenticatorError::NoKeytab)?;
        let principal = service.principal.as_ref().filter(|name| *name != "*");
        let principal = principal.map(|name| Principal::parse(name, realm)).transpose()?;
        let keytab = KeytabFile::open(keytab.as_ref(), principal.as_ref())?;
        let is_weak = |key: &&Key| key.cipher() == Cipher::Rc4 && !allows_weak_crypto;
        if principal.as_ref().is_some_and(|own| keytab.current().keys(own).iter().all(is_weak)) {
            return Err(kerberos::Error::WeakCipher.into());
        }
        let acceptor = Acceptor::new(principal, skew_seconds.unwrap_or(CLOCK_SKEW_SECONDS))
            .allow_weak_crypto(allows_weak_crypto);
        Ok(Authenticator::Tickets(Arc::new(TicketAcceptor { acceptor, keytab })))
    }

    /// Starts an exchange with a client.
    ///
    /// # Errors
    /// [`Error::NoRandomness`]
    pub fn begin(&self, service: Service) -> Result<ServerExchange, Error> {
        Ok(match self {
            Authenticator::Passwords(users) => ServerExchange::Digest(
                DigestServer::new(service, login_random()?),
                Arc::clone(users),
            ),
            Authenticator::Tickets(acceptor) => {
                ServerExchange::Gssapi(GssapiServer::default(), Arc::clone(acceptor))
            }
        })
    }
}

impl ServerExchange {
    /// Processes a token from the client.
    ///
    /// # Errors
    /// When authentication fails.
    pub fn answer(&mut self, token: &[u8]) -> Result<ServerStep, Error> {
        Ok(match self {
            ServerExchange::Digest(server, users) => match server.answer(token, users)? {
                Answer::Challenge(token) => ServerStep::Challenge(token),
                Answer::Accepted { user, acting_as, token } => ServerStep::Accepted {
                    subject: Subject::User(user),
                    acting_as,
                    token: Some(token),
                },
            },
            ServerExchange::Gssapi(server, acceptor) => {
                match server.answer(token, |token| acceptor.accept(token))? {
                    GssapiAnswer::Challenge(token) => ServerStep::Challenge(token),
                    GssapiAnswer::Accepted { client, acting_as } => ServerStep::Accepted {
                        subject: Subject::Principal(client),
                        acting_as,
                        token: None,
                    },
                }
            }
        })
    }
}
