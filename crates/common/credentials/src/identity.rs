use sasl::{ClientSide, Credentials, DigestClient, Service};
use thiserror::Error;

#[cfg(feature = "kerberos")]
use crate::krb5::{TicketError, Tickets, canonical_host, now};
use crate::random::login_random;

/// The credentials with which this process authenticates to a server.
#[derive(Debug, Clone)]
pub enum Identity {
    /// A user name and password (DIGEST-MD5).
    Password(Credentials),
    /// A Kerberos principal (GSSAPI).
    #[cfg(feature = "kerberos")]
    Kerberos {
        /// The source of service tickets.
        tickets: std::sync::Arc<Tickets>,
        /// The server's principal, `name/host`. `_HOST` is replaced by the server's host name.
        service: String,
        /// Whether to canonicalize that host name by reverse DNS.
        is_canonical: bool,
    },
}

/// Why a SASL exchange cannot be started.
#[derive(Debug, Error)]
pub enum IdentityError {
    /// No service ticket could be obtained.
    #[error("cannot get a Kerberos ticket: {0}")]
    #[cfg(feature = "kerberos")]
    Ticket(#[from] TicketError),
    /// The initial token cannot be created.
    #[error("{0}")]
    Mechanism(#[from] sasl::Error),
}

impl Identity {
    /// Starts an exchange with the server on `host`. May block to fetch a ticket from the KDC.
    ///
    /// # Errors
    /// [`IdentityError`]
    #[cfg_attr(not(feature = "kerberos"), expect(unused_variables, reason = "`host`"))]
    pub fn begin(&self, kind: Service, host: &str) -> Result<ClientSide, IdentityError> {
        match self {
            Identity::Password(credentials) => {
                let client = DigestClient::new(kind, credentials.clone(), login_random()?);
                Ok(ClientSide::Digest(client))
            }
            #[cfg(feature = "kerberos")]
            Identity::Kerberos { tickets, service, is_canonical } => {
                let host = if *is_canonical { canonical_host(host) } else { host.to_owned() };
                let ticket = tickets.ticket_for(&service.replace("_HOST", &host.to_lowercase()))?;
                Ok(ClientSide::Gssapi(sasl::GssapiClient::new(&ticket, now(), &login_random()?)?))
            }
        }
    }

    /// Records that a server rejected this identity, which discards cached tickets.
    pub fn was_refused(&self) {
        #[cfg(feature = "kerberos")]
        if let Identity::Kerberos { tickets, .. } = self {
            tickets.forget();
        }
    }
}

impl From<Credentials> for Identity {
    fn from(credentials: Credentials) -> Self {
        Identity::Password(credentials)
    }
}
