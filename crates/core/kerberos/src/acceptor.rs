//! The service's side of the AP exchange (RFC 4121, section 4.1; RFC 4120, section 3.2).
//!
//! Invariant: a replayed authenticator, or a ticket for another service, is rejected.

use std::sync::{Mutex, PoisonError};

use der::Decode;

use crate::context::{Context, Side};
use crate::encoding::{encode, encrypted};
use crate::messages::{
    AP_REP, AP_REQ, ApRep, ApRepBody, ApReq, Authenticator, AuthenticatorBody, EncApRepPart,
    EncApRepPartBody, EncTicketPart, EncTicketPartBody, Tagged, Ticket, VERSION,
};
use crate::random::Random;
use crate::replay::ReplayCache;
use crate::time::{Timestamp, seconds};
use crate::token::{Kind, frame, unframe};
use crate::{Cipher, Error, Key, Keytab, Principal, gss_checksum, usage};

/// The ticket flag INVALID, of a postdated ticket.
const INVALID: usize = 7;
/// The default for the allowed clock skew, as in every implementation.
pub const CLOCK_SKEW_SECONDS: u64 = 300;

/// Authenticates clients by their service tickets.
#[derive(Debug)]
pub struct Acceptor {
    /// The service principal; `None` accepts every principal in the keytab.
    principal: Option<Principal>,
    /// The allowed clock skew.
    skew_seconds: u64,
    allows_weak: bool,
    replays: Mutex<ReplayCache>,
}

/// An authenticated client.
#[derive(Debug)]
pub struct Accepted {
    /// The client's principal.
    pub client: Principal,
    /// The AP-REP, if the client requested mutual authentication.
    pub reply: Option<Vec<u8>>,
    /// The established security context.
    pub context: Context,
}

impl Acceptor {
    /// Creates an acceptor for one principal, or for all in the keytab.
    pub fn new(principal: Option<Principal>, skew_seconds: u64) -> Self {
        Acceptor { principal, skew_seconds, allows_weak: false, replays: Mutex::default() }
    }

    /// Whether rc4-hmac is accepted (`allow_weak_crypto`).
    #[must_use]
    pub fn allow_weak_crypto(self, allows_weak: bool) -> Self {
        Acceptor { allows_weak, ..self }
    }

    /// Validates a client's AP-REQ.
    ///
    /// # Errors
    /// When authentication fails.
    pub fn accept(
        &self,
        token: &[u8],
        keytab: &Keytab,
        now: Timestamp,
        random: &Random,
    ) -> Result<Accepted, Error> {
        let Tagged(request) = ApReq::from_der(unframe(token, Kind::Request)?)
            .map_err(|_| Error::Malformed("the AP-REQ"))?;
        if (request.version, request.message) != (VERSION, AP_REQ) {
            return Err(Error::Mechanism);
        }
        let Tagged(ticket) = &request.ticket;
        let enc_part = self.read(ticket, keytab)?;
        let Tagged(enc_part) =
            EncTicketPart::from_der(&enc_part).map_err(|_| Error::Malformed("the ticket"))?;
        let session_key = enc_part.key.key()?;
        self.permit(session_key.cipher())?;
        let encrypted_authenticator = request.authenticator.bytes.as_bytes();
        let authenticator = session_key.decrypt(usage::AUTHENTICATOR, encrypted_authenticator)?;
        let Tagged(authenticator) = Authenticator::from_der(&authenticator)
            .map_err(|_| Error::Malformed("the authenticator"))?;
        let client = self.check(&enc_part, &authenticator, now)?;
        // Until then a replayed authenticator would pass the clock check.
        let until = seconds(authenticator.time) + self.skew_seconds;
        let mut replays = self.replays.lock().unwrap_or_else(PoisonError::into_inner);
        if !replays.is_new(encrypted_authenticator, now.seconds(), until) {
            return Err(Error::Replay(client));
        }
        drop(replays);

        let key = match &authenticator.subkey {
            Some(key) => key.key()?,
            None => session_key.clone(),
        };
        self.permit(key.cipher())?;
        // Both directions start at the client's 32-bit sequence number.
        let sequence = u64::from(authenticator.sequence.unwrap_or(0) as u32);
        let wants_mutual =
            gss_checksum::flags(authenticator.checksum.as_ref())? & gss_checksum::MUTUAL != 0;
        let reply =
            wants_mutual.then(|| ap_rep(&authenticator, &session_key, random)).transpose()?;
        Ok(Accepted {
            client,
            reply,
            context: Context::new(key, Side::Acceptor, sequence, sequence),
        })
    }

    /// Checks that the authenticator is from the ticket's client and that both are current.
    fn check(
        &self,
        ticket: &EncTicketPartBody,
        authenticator: &AuthenticatorBody,
        now: Timestamp,
    ) -> Result<Principal, Error> {
        let owner = Principal::from_message(&ticket.client, &ticket.client_realm);
        let client = Principal::from_message(&authenticator.client, &authenticator.client_realm);
        if client != owner {
            return Err(Error::ClientMismatch { client, owner });
        }
        let now = now.seconds();
        let difference = seconds(authenticator.time).abs_diff(now);
        if difference > self.skew_seconds {
            return Err(Error::ClockSkew { client, seconds: difference, max: self.skew_seconds });
        }
        let starts = seconds(ticket.starts.unwrap_or(ticket.auth_time));
        let is_invalid = ticket.flags.bits().nth(INVALID).unwrap_or(false);
        if starts > now + self.skew_seconds
            || seconds(ticket.ends) + self.skew_seconds < now
            || is_invalid
        {
            return Err(Error::Expired(client));
        }
        Ok(client)
    }

    fn permit(&self, cipher: Cipher) -> Result<(), Error> {
        if cipher == Cipher::Rc4 && !self.allows_weak { Err(Error::WeakCipher) } else { Ok(()) }
    }

    /// Decrypts the ticket's encrypted part.
    ///
    /// As in Java, the key decides, not the name or the key version on the ticket: an account of
    /// Active Directory has one key for all its service names, and `ktutil` invents versions.
    fn read(&self, ticket: &Ticket, keytab: &Keytab) -> Result<Vec<u8>, Error> {
        let service = Principal::from_message(&ticket.service, &ticket.realm);
        let own = self.principal.as_ref().unwrap_or(&service);
        let number = ticket.enc_part.cipher;
        let cipher = Cipher::from_number(number).ok_or(Error::Cipher(number))?;
        self.permit(cipher)?;
        let mut keys = keytab.keys(own);
        keys.retain(|key| key.cipher() == cipher);
        let decrypt =
            |key: &&Key| key.decrypt(usage::TICKET, ticket.enc_part.bytes.as_bytes()).ok();
        if let Some(enc_part) = keys.iter().find_map(decrypt) {
            return Ok(enc_part);
        }
        // Read-only domain controllers also set the high bits.
        let version = ticket.enc_part.key_version.unwrap_or(0) as u32;
        Err(if !own.matches(&service) {
            Error::OtherService { own: own.clone(), ticket: service }
        } else if keys.is_empty() || !keytab.has_version(own, version) {
            Error::NoKey { service, version, cipher: number }
        } else {
            Error::StaleKeytab(service)
        })
    }
}

/// Builds the AP-REP, which proves that the service could decrypt the authenticator.
fn ap_rep(
    authenticator: &AuthenticatorBody,
    session_key: &Key,
    random: &Random,
) -> Result<Vec<u8>, Error> {
    let enc_part: EncApRepPart = Tagged(EncApRepPartBody {
        time: authenticator.time,
        microseconds: authenticator.microseconds,
        subkey: None,
        sequence: authenticator.sequence,
    });
    let enc_part = encrypted(session_key, usage::AP_REP, &enc_part, random)?;
    let reply: ApRep = Tagged(ApRepBody { version: VERSION, message: AP_REP, enc_part });
    Ok(frame(&encode(&reply)?, Kind::Reply))
}
