use crate::{DigestClient, Error};

/// The client side of an exchange, for either mechanism.
#[derive(Debug)]
pub enum ClientSide {
    /// DIGEST-MD5.
    Digest(DigestClient),
    /// GSSAPI.
    #[cfg(feature = "kerberos")]
    Gssapi(crate::GssapiClient),
}

impl ClientSide {
    /// The initial token.
    pub fn first(&mut self) -> Vec<u8> {
        match self {
            // DIGEST-MD5 starts with the server's challenge, which an empty token requests.
            ClientSide::Digest(_) => Vec::new(),
            #[cfg(feature = "kerberos")]
            ClientSide::Gssapi(client) => client.first(),
        }
    }

    /// Whether the client has sent its last token and only awaits the server's confirmation.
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

    /// Processes the server's token and returns the response; `None` once authentication is
    /// complete.
    ///
    /// # Errors
    /// When the token is malformed or the server fails to authenticate itself.
    pub fn answer(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        match self {
            ClientSide::Digest(client) => client.answer(message),
            #[cfg(feature = "kerberos")]
            ClientSide::Gssapi(client) => client.answer(message),
        }
    }
}
