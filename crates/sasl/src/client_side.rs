use crate::{DigestClient, Error};

/// The side that logs in, by either mechanism.
#[derive(Debug)]
pub enum ClientSide {
    /// With a password.
    Digest(DigestClient),
    /// With a ticket.
    #[cfg(feature = "kerberos")]
    Gssapi(crate::GssapiClient),
}

impl ClientSide {
    /// What it says first.
    pub fn first(&mut self) -> Vec<u8> {
        match self {
            // The server speaks first, once it is asked.
            ClientSide::Digest(_) => Vec::new(),
            #[cfg(feature = "kerberos")]
            ClientSide::Gssapi(client) => client.first(),
        }
    }

    /// Whether it has said everything, and only waits to hear that this will do.
    pub fn is_done(&self) -> bool {
        match self {
            ClientSide::Digest(_) => false,
            #[cfg(feature = "kerberos")]
            ClientSide::Gssapi(client) => client.is_done(),
        }
    }

    /// Whether the mechanism is DIGEST-MD5.
    pub fn uses_password(&self) -> bool {
        matches!(self, ClientSide::Digest(_))
    }

    /// Answers the server's message; `None` when both sides have proved who they are.
    ///
    /// # Errors
    /// When the server is not to be trusted, or speaks something else.
    pub fn answer(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        match self {
            ClientSide::Digest(client) => client.answer(message),
            #[cfg(feature = "kerberos")]
            ClientSide::Gssapi(client) => client.answer(message),
        }
    }
}
