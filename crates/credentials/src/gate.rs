use std::sync::Arc;

use kerberos::{Accepted, Acceptor, CLOCK_SKEW_SECONDS, Cipher, Key, Principal};
use sasl::{
    Answer, DigestServer, Error, GssapiAnswer, GssapiServer, KerberosLogin, Service, Users,
};

use crate::krb5::{KeytabError, KeytabFile, now};
use crate::random::login_random;

/// How a service lets others in.
#[derive(Debug, Clone)]
pub enum Gate {
    /// Who knows a password (DIGEST-MD5).
    Passwords(Arc<Users>),
    /// Who has a ticket of Kerberos (GSSAPI).
    Tickets(Arc<TicketGate>),
}

/// What a service needs to read tickets.
#[derive(Debug)]
pub struct TicketGate {
    acceptor: Acceptor,
    keytab: KeytabFile,
}

impl TicketGate {
    fn accept(&self, token: &[u8]) -> Result<Accepted, Error> {
        Ok(self.acceptor.accept(token, &self.keytab.current(), now(), &login_random()?)?)
    }
}

/// Somebody who logs in.
#[derive(Debug)]
pub enum Visit {
    /// See [`Gate::Passwords`].
    Digest(DigestServer, Arc<Users>),
    /// See [`Gate::Tickets`].
    Gssapi(GssapiServer, Arc<TicketGate>),
}

/// Why nobody can log in with Kerberos.
#[derive(Debug, thiserror::Error)]
pub enum GateError {
    /// A service has no other way to read tickets.
    #[error("a service needs a keytab: useKeyTab=true keyTab=\"...\"")]
    NoKeytab,
    /// The keytab cannot be used.
    #[error("{0}")]
    Keytab(#[from] KeytabError),
    /// The principal is none, or has only weak keys.
    #[error("{0}")]
    Principal(#[from] kerberos::Error),
}

/// What a service answers.
#[derive(Debug)]
pub enum Said {
    /// The other side has to say more.
    Challenge(Vec<u8>),
    /// It is who it says, and hears this as the last word.
    Accepted {
        /// Who it is.
        who: Who,
        /// As whom it wants to act.
        acting_as: String,
        /// The last word, if there is one.
        token: Option<Vec<u8>>,
    },
}

/// Who somebody is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Who {
    /// A user of the login configuration.
    User(String),
    /// Somebody whom Kerberos knows.
    Principal(Principal),
}

impl Gate {
    /// Lets in who has a ticket for a service with a keytab. Without a principal, or with `*`,
    /// every service of the keytab counts. `skew_seconds` is how much clocks may differ, if that is
    /// said.
    ///
    /// # Errors
    /// [`GateError`]
    pub fn for_tickets(
        service: &KerberosLogin,
        realm: &str,
        skew_seconds: Option<u64>,
        allows_weak_crypto: bool,
    ) -> Result<Self, GateError> {
        let keytab = service.keytab.as_ref().ok_or(GateError::NoKeytab)?;
        let principal = service.principal.as_ref().filter(|name| *name != "*");
        let principal = principal.map(|name| Principal::parse(name, realm)).transpose()?;
        let keytab = KeytabFile::open(keytab.as_ref(), principal.as_ref())?;
        let is_weak = |key: &&Key| key.cipher() == Cipher::Rc4 && !allows_weak_crypto;
        if principal.as_ref().is_some_and(|own| keytab.current().keys(own).iter().all(is_weak)) {
            return Err(kerberos::Error::WeakCipher.into());
        }
        let acceptor = Acceptor::new(principal, skew_seconds.unwrap_or(CLOCK_SKEW_SECONDS))
            .allow_weak_crypto(allows_weak_crypto);
        Ok(Gate::Tickets(Arc::new(TicketGate { acceptor, keytab })))
    }

    /// Begins with somebody who came.
    ///
    /// # Errors
    /// [`Error::NoRandomness`]
    pub fn begin(&self, service: Service) -> Result<Visit, Error> {
        Ok(match self {
            Gate::Passwords(users) => {
                Visit::Digest(DigestServer::new(service, login_random()?), Arc::clone(users))
            }
            Gate::Tickets(gate) => Visit::Gssapi(GssapiServer::default(), Arc::clone(gate)),
        })
    }
}

impl Visit {
    /// Answers a message.
    ///
    /// # Errors
    /// When the other side is not let in.
    pub fn answer(&mut self, said: &[u8]) -> Result<Said, Error> {
        Ok(match self {
            Visit::Digest(server, users) => match server.answer(said, users)? {
                Answer::Challenge(token) => Said::Challenge(token),
                Answer::Accepted { user, acting_as, token } => {
                    Said::Accepted { who: Who::User(user), acting_as, token: Some(token) }
                }
            },
            Visit::Gssapi(server, gate) => {
                match server.answer(said, |token| gate.accept(token))? {
                    GssapiAnswer::Challenge(token) => Said::Challenge(token),
                    GssapiAnswer::Accepted { client, acting_as } => {
                        Said::Accepted { who: Who::Principal(client), acting_as, token: None }
                    }
                }
            }
        })
    }
}
