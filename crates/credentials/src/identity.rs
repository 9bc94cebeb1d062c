use std::sync::Arc;

use sasl::{ClientSide, Credentials, DigestClient, GssapiClient, Service};
use thiserror::Error;

use super::{TicketError, Tickets, canonical_host, login_random, now};

/// What stands for the host name in the name of a service.
const HOST: &str = "_HOST";

/// Who this process is for others.
#[derive(Debug, Clone)]
pub enum Identity {
    /// Somebody with a password (DIGEST-MD5).
    Password(Credentials),
    /// Somebody whom Kerberos knows (GSSAPI).
    Kerberos {
        /// Gets the tickets.
        tickets: Arc<Tickets>,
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
    pub fn begin(&self, kind: Service, host: &str) -> Result<ClientSide, IdentityError> {
        let (tickets, service, is_canonical) = match self {
            Identity::Password(credentials) => {
                let client = DigestClient::new(kind, credentials.clone(), login_random()?);
                return Ok(ClientSide::Digest(client));
            }
            Identity::Kerberos { tickets, service, is_canonical } => {
                (tickets, service, is_canonical)
            }
        };
        let host = if *is_canonical { canonical_host(host) } else { host.to_owned() };
        let ticket = tickets.ticket_for(&service.replace(HOST, &host.to_lowercase()))?;
        let client = GssapiClient::new(&ticket, now(), &login_random()?)?;
        Ok(ClientSide::Gssapi(client))
    }

    /// Hears that a server did not let it in.
    pub fn was_refused(&self) {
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
