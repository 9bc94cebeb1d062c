use thiserror::Error;

use crate::Principal;

/// Why authentication failed or a keytab cannot be used. The message is for the local log; the peer
/// gets no reason.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Error {
    /// A message or a part of one is malformed.
    #[error("malformed Kerberos data: {0} cannot be read")]
    Malformed(&'static str),
    /// Another protocol version or mechanism.
    #[error("the token is not a Kerberos 5 token")]
    Mechanism,
    /// An unsupported encryption type.
    #[error(
        "encryption type {0} is not supported; give the principal aes256-cts-hmac-sha1-96 or \
         aes256-cts-hmac-sha384-192 keys"
    )]
    Cipher(i32),
    /// rc4-hmac, which `krb5.conf` does not allow.
    #[error(
        "encryption type rc4-hmac is disabled; enable AES for the account (in Active Directory: \
         msDS-SupportedEncryptionTypes) and regenerate the keytab, or set allow_weak_crypto = \
         true in [libdefaults] of krb5.conf"
    )]
    WeakCipher,
    /// The KDC wants pre-authentication with one of these encryption types, if it names any.
    #[error("the KDC requires pre-authentication")]
    PreauthRequired(Vec<i32>),
    /// The keytab has no key for the ticket.
    #[error(
        "the keytab has no key for {service} with version {version} and encryption type {cipher}; \
         regenerate it if the key was changed"
    )]
    NoKey {
        /// The ticket's service principal.
        service: Principal,
        /// The key's version.
        version: u32,
        /// The key's encryption type.
        cipher: i32,
    },
    /// The ticket is for another service.
    #[error("the ticket is for {ticket}, but this service is {own}")]
    OtherService {
        /// The ticket's service principal.
        ticket: Principal,
        /// This service's principal.
        own: Principal,
    },
    /// The keytab's key does not decrypt the ticket.
    #[error("the keytab's key for {0} does not decrypt the ticket; regenerate the keytab")]
    StaleKeytab(Principal),
    /// An integrity check failed.
    #[error(
        "integrity check failed: the message was encrypted with another key or modified in transit"
    )]
    WrongKey,
    /// The clock skew is too great.
    #[error(
        "clock skew too great: the clock of {client} differs by {seconds} s, the limit is {max} s"
    )]
    ClockSkew {
        /// The client's principal.
        client: Principal,
        /// The skew.
        seconds: u64,
        /// The allowed skew.
        max: u64,
    },
    /// The ticket has expired or is not yet valid.
    #[error("the ticket of {0} has expired or is not yet valid")]
    Expired(Principal),
    /// An authenticator was replayed.
    #[error("replay detected: {0} has already authenticated with this token")]
    Replay(Principal),
    /// The authenticator and the ticket name different clients.
    #[error("{client} presented a ticket of {owner}")]
    ClientMismatch {
        /// The client's principal.
        client: Principal,
        /// The client in the ticket.
        owner: Principal,
    },
    /// A principal without a realm.
    #[error("{0} has no realm; add one, or set default_realm in krb5.conf")]
    NoRealm(String),
    /// The keytab has no key for the client principal.
    #[error("the keytab has no key for {0}")]
    NoOwnKey(Principal),
    /// The KDC refused to issue a ticket.
    #[error("the KDC refused a ticket for {service}: error {code}{why}")]
    Refused {
        /// The requested service.
        service: Principal,
        /// The error code (RFC 4120, section 7.5.9).
        code: i32,
        /// An explanation for common codes.
        why: &'static str,
    },
    /// The KDC issued a ticket for another service.
    #[error(
        "requested a ticket for {asked} but received one for {given}; the service is in another \
         realm"
    )]
    OtherTicket {
        /// The requested service.
        asked: Principal,
        /// The service in the reply.
        given: Principal,
    },
    /// The ticket cache has no usable ticket.
    #[error("the ticket cache cannot be used: {0}")]
    Cache(&'static str),
    /// The keytab is malformed.
    #[error("invalid keytab: {0}")]
    Keytab(&'static str),
}
