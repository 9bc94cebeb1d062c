use sasl::{ClientSide, Credentials, DigestClient, Service};
use thiserror::Error;

#[cfg(feature = "kerberos")]
use crate::krb5::{TicketError, Tickets, canonical_host, now};
use crate::random::login_random;

/// Who this process is for others.
#[derive(Debug, Clone)]
pub enum Identity {
    /// Somebody with a password (DIGEST-MD5).
    Password(Credentials),
    /// Somebody whom Kerberos knows (GSSAPI).
    #[cfg(feature = "kerberos")]
    Kerberos {
        /// Gets the tickets.
        tickets: std::sync::Arc<Tickets>,
        /// The name of the services to log in at, `name/host`; `_HOST` stands for the host's name.
        service: String,
        /// Whether that is the name that the host's address goes by, whatever it was called here.
        is_canonical: bool,
    },
}

/// Why a login cannot even begin.
#[derive(Debug, Error)]
pub enum IdentityError {
    /// There is no ticket.
    #[error("no ticket: {0}")]
    #[cfg(feature = "kerberos")]
    Ticket(#[from] TicketError),
    /// The first message cannot be made.
    #[error("{0}")]
    Mechanism(#[from] sasl::Error),
}

impl Identity {
    /// Begins to log in at the server on `host`. May ask for a ticket first, and wait for it.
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

    /// Hears that a server did not let it in.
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
