//! The digest computation of DIGEST-MD5 (RFC 2831, section 2.1.2.1).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};

/// The number of random bytes that each side needs for one exchange.
pub const RANDOM_BYTES: usize = 30;

/// The nonce count, which is always 1 because nonces are not reused.
pub(crate) const NONCE_COUNT: &[u8] = b"00000001";

/// The SASL protocol and server names, which both sides must agree on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Service {
    protocol: &'static str,
    server: &'static str,
}

impl Service {
    /// Between a client and a server.
    pub const CLIENTS: Service = Service { protocol: "zookeeper", server: "zk-sasl-md5" };
    /// Between the servers of an ensemble.
    pub const ENSEMBLE: Service =
        Service { protocol: "zookeeper-quorum", server: "zk-quorum-sasl-md5" };

    /// The only realm that a server offers.
    pub(crate) fn realm(self) -> &'static str {
        self.server
    }

    pub(crate) fn uri(self) -> String {
        format!("{}/{}", self.protocol, self.server)
    }
}

/// The inputs of the digest.
pub(crate) struct DigestInput<'a> {
    pub(crate) user: &'a str,
    pub(crate) realm: &'a str,
    pub(crate) password: &'a str,
    /// The server's nonce.
    pub(crate) nonce: &'a [u8],
    /// The client's nonce.
    pub(crate) cnonce: &'a [u8],
    /// The authorization id, if the client sent one.
    pub(crate) acting_as: Option<&'a [u8]>,
    pub(crate) uri: &'a str,
    /// Whether names and passwords may have letters beyond Latin-1.
    pub(crate) is_utf8: bool,
}

impl DigestInput<'_> {
    /// The client's `response` value.
    pub(crate) fn client_response(&self) -> String {
        self.response("AUTHENTICATE")
    }

    /// The server's `rspauth` value.
    pub(crate) fn rspauth(&self) -> String {
        self.response("")
    }

    fn response(&self, method: &str) -> String {
        let secret = self.secret();
        let target = hex_digest(&[method.as_bytes(), self.uri.as_bytes()]);
        let parts =
            [secret.as_bytes(), self.nonce, NONCE_COUNT, self.cnonce, b"auth", target.as_bytes()];
        hex_digest(&parts)
    }

    /// `H(A1)` in hex.
    fn secret(&self) -> String {
        let [user, realm, password] =
            [self.user, self.realm, self.password].map(|text| encode(text, self.is_utf8));
        let known = digest(&[&user, &realm, &password]);
        let mut parts = vec![&known[..], self.nonce, self.cnonce];
        parts.extend(self.acting_as);
        hex_digest(&parts)
    }
}

/// Latin-1 wherever it can hold the text, whatever the charset of the message is.
fn encode(text: &str, is_utf8: bool) -> Vec<u8> {
    if is_utf8 && text.chars().any(|c| u8::try_from(c).is_err()) {
        return text.as_bytes().to_vec();
    }
    text.chars().map(|c| u8::try_from(c).unwrap_or(b'?')).collect()
}

/// A nonce that needs no escaping.
pub(crate) fn nonce(random: [u8; RANDOM_BYTES]) -> String {
    STANDARD.encode(random)
}

/// Compares in constant time.
pub(crate) fn constant_time_eq(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && a.iter().zip(b).fold(0, |sum, (a, b)| sum | (a ^ b)) == 0
}

fn digest(parts: &[&[u8]]) -> [u8; 16] {
    Md5::digest(parts.join(&b':')).into()
}

fn hex_digest(parts: &[&[u8]]) -> String {
    hex::encode(digest(parts))
}
