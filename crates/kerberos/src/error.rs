use thiserror::Error;

use crate::Principal;

/// Why somebody is not let in, or a keytab cannot be used. The sentences are for the log of this
/// side: the other one is told no reason.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Error {
    /// It is not what it should be.
    #[error("{0} of a Kerberos login cannot be read")]
    Unreadable(&'static str),
    /// Another version, or another mechanism.
    #[error("this is no Kerberos login, but something else")]
    Mechanism,
    /// A way to encrypt that is too old or too new.
    #[error(
        "encryption type {0} is not supported; give the principal keys of aes256-cts-hmac-sha1-96 or \
         aes256-cts-hmac-sha384-192"
    )]
    Cipher(i32),
    /// rc4-hmac, which `krb5.conf` does not allow.
    #[error(
        "encryption type rc4-hmac is disabled; enable AES for the account (in Active Directory: \
         msDS-SupportedEncryptionTypes) and write the keytab anew, or set allow_weak_crypto = true \
         in [libdefaults] of krb5.conf"
    )]
    WeakCipher,
    /// The KDC wants pre-authentication with one of these encryption types, if it names any.
    #[error("the KDC requires pre-authentication")]
    PreauthRequired(Vec<i32>),
    /// The keytab has no key for the ticket.
    #[error(
        "the keytab has no key of {service} with version {version} and encryption type {cipher}; \
         write it anew if the key was changed"
    )]
    NoKey {
        /// Whom the ticket is for.
        service: Principal,
        /// The key's version.
        version: u32,
        /// The key's encryption type.
        cipher: i32,
    },
    /// The ticket is for somebody else.
    #[error("the ticket is for {ticket}, and this is {own}")]
    OtherService {
        /// Whom the ticket is for.
        ticket: Principal,
        /// Who this is.
        own: Principal,
    },
    /// The keytab's key does not fit the ticket.
    #[error("the keytab has another key of {0} than the ticket was made with; write it anew")]
    OldKeytab(Principal),
    /// A key does not fit what was encrypted.
    #[error("something was encrypted with another key, or changed on its way")]
    WrongKey,
    /// Client and service do not agree on the time.
    #[error("the clock of {client} differs by {seconds} s; no more than {max} s are allowed")]
    Clock {
        /// Who came.
        client: Principal,
        /// How much.
        seconds: u64,
        /// How much may be.
        max: u64,
    },
    /// The ticket is not valid yet or no more.
    #[error("the ticket of {0} is not valid now")]
    Expired(Principal),
    /// Somebody sent again what had been sent before.
    #[error("{0} logged in with this message before; somebody may have copied it")]
    Replay(Principal),
    /// The ticket is somebody else's.
    #[error("{client} shows a ticket of {owner}")]
    Stolen {
        /// Who came.
        client: Principal,
        /// Whose it is.
        owner: Principal,
    },
    /// A name that is of no realm.
    #[error("{0} has no realm, and there is no default one; name it in krb5.conf")]
    NoRealm(String),
    /// The keytab has no key of who logs in.
    #[error("the keytab has no key of {0}")]
    NoOwnKey(Principal),
    /// The key distribution centre gives no ticket.
    #[error("the key distribution centre gives no ticket for {service}: error {code}{why}")]
    Refused {
        /// Whom it should be for.
        service: Principal,
        /// The number of the reason (RFC 4120, section 7.5.9).
        code: i32,
        /// The reason, if it is one of the usual ones.
        why: &'static str,
    },
    /// The key distribution centre gives another ticket.
    #[error("a ticket for {asked} was asked for, and one for {given} came: another realm has it")]
    OtherTicket {
        /// Whom it should be for.
        asked: Principal,
        /// Whom it is for.
        given: Principal,
    },
    /// The ticket cache has nothing to log in with.
    #[error("the ticket cache cannot be used: {0}")]
    Cache(&'static str),
    /// The keytab is not what it should be.
    #[error("it is no keytab: {0}")]
    Keytab(&'static str),
}
