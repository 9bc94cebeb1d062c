//! The side of a service in a login (RFC 4121, section 4.1; RFC 4120, section 3.2).

use std::sync::{Mutex, PoisonError};

use der::Decode;

use crate::context::{Context, Side};
use crate::encoding::{encode, encrypted};
use crate::messages::{
    AP_REP, AP_REQ, ApRep, ApRepBody, ApRepSecret, ApRepSecretBody, ApReq, Authenticator,
    AuthenticatorBody, Tagged, Ticket, TicketSecret, TicketSecretBody, VERSION,
};
use crate::random::Random;
use crate::replay::Replays;
use crate::time::{Moment, seconds};
use crate::token::{Kind, close, open};
use crate::{Cipher, Error, Key, Keytab, Principal, gss_checksum, usage};

/// The bit of a ticket that must not be used yet.
const INVALID: usize = 7;
/// How much clocks may differ if nothing else is said, as in every implementation.
pub const CLOCK_SKEW_SECONDS: u64 = 300;

/// Lets clients in that have a ticket for this service.
#[derive(Debug)]
pub struct Acceptor {
    /// Whose tickets count; `None` for all that the keytab has keys for.
    principal: Option<Principal>,
    /// How much clocks may differ.
    skew_seconds: u64,
    allows_weak: bool,
    replays: Mutex<Replays>,
}

/// Somebody who has proved who he is.
#[derive(Debug)]
pub struct Accepted {
    /// Who it is.
    pub client: Principal,
    /// The proof of this side, if the client wants one.
    pub reply: Option<Vec<u8>>,
    /// For what both have to say to each other now.
    pub context: Context,
}

impl Acceptor {
    /// A service, or all services of a keytab, and how much clocks may differ.
    pub fn new(principal: Option<Principal>, skew_seconds: u64) -> Self {
        Acceptor { principal, skew_seconds, allows_weak: false, replays: Mutex::default() }
    }

    /// Whether rc4-hmac is accepted (`allow_weak_crypto`).
    #[must_use]
    pub fn allow_weak_crypto(self, allows_weak: bool) -> Self {
        Acceptor { allows_weak, ..self }
    }

    /// Answers a client's first message.
    ///
    /// # Errors
    /// When the client is not let in.
    pub fn accept(
        &self,
        token: &[u8],
        keytab: &Keytab,
        now: Moment,
        random: &Random,
    ) -> Result<Accepted, Error> {
        let Tagged(request) = ApReq::from_der(open(token, Kind::Request)?)
            .map_err(|_| Error::Unreadable("the first message"))?;
        if (request.version, request.message) != (VERSION, AP_REQ) {
            return Err(Error::Mechanism);
        }
        let Tagged(ticket) = &request.ticket;
        let secret = self.read(ticket, keytab)?;
        let Tagged(secret) =
            TicketSecret::from_der(&secret).map_err(|_| Error::Unreadable("the ticket"))?;
        let session_key = secret.key.key()?;
        self.permit(session_key.cipher())?;
        let sealed_proof = request.authenticator.bytes.as_bytes();
        let proof = session_key.decrypt(usage::AUTHENTICATOR, sealed_proof)?;
        let Tagged(proof) =
            Authenticator::from_der(&proof).map_err(|_| Error::Unreadable("the authenticator"))?;
        let client = self.check(&secret, &proof, now)?;
        // Whoever copies a login could otherwise send it again for this long.
        let until = seconds(proof.time) + self.skew_seconds;
        let mut replays = self.replays.lock().unwrap_or_else(PoisonError::into_inner);
        if !replays.is_new(sealed_proof, now.seconds(), until) {
            return Err(Error::Replay(client));
        }
        drop(replays);

        let key = match &proof.subkey {
            Some(key) => key.key()?,
            None => session_key.clone(),
        };
        self.permit(key.cipher())?;
        // Both sides count from the client's number, which holds 32 bits.
        let sequence = u64::from(proof.sequence.unwrap_or(0) as u32);
        let wants_proof = gss_checksum::flags(proof.checksum.as_ref())? & gss_checksum::MUTUAL != 0;
        let reply = wants_proof.then(|| prove(&proof, &session_key, random)).transpose()?;
        Ok(Accepted {
            client,
            reply,
            context: Context::new(key, Side::Acceptor, sequence, sequence),
        })
    }

    /// Whether the one who shows a ticket is its owner, and now the time to; who it is.
    fn check(
        &self,
        ticket: &TicketSecretBody,
        proof: &AuthenticatorBody,
        now: Moment,
    ) -> Result<Principal, Error> {
        let owner = Principal::from_message(&ticket.client, &ticket.client_realm);
        let client = Principal::from_message(&proof.client, &proof.client_realm);
        if client != owner {
            return Err(Error::Stolen { client, owner });
        }
        let now = now.seconds();
        let difference = seconds(proof.time).abs_diff(now);
        if difference > self.skew_seconds {
            return Err(Error::Clock { client, seconds: difference, max: self.skew_seconds });
        }
        let starts = seconds(ticket.starts.unwrap_or(ticket.logged_in));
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

    /// What only this service can read of a ticket.
    ///
    /// As in Java, the key decides, not the name or the key version on the ticket: an account of
    /// Active Directory has one key for all its service names, and `ktutil` invents versions.
    fn read(&self, ticket: &Ticket, keytab: &Keytab) -> Result<Vec<u8>, Error> {
        let service = Principal::from_message(&ticket.service, &ticket.realm);
        let own = self.principal.as_ref().unwrap_or(&service);
        let number = ticket.secret.cipher;
        let cipher = Cipher::from_number(number).ok_or(Error::Cipher(number))?;
        self.permit(cipher)?;
        let mut keys = keytab.keys(own);
        keys.retain(|key| key.cipher() == cipher);
        let decrypt = |key: &&Key| key.decrypt(usage::TICKET, ticket.secret.bytes.as_bytes()).ok();
        if let Some(secret) = keys.iter().find_map(decrypt) {
            return Ok(secret);
        }
        // Domain controllers that are read-only set the high bits, too.
        let version = ticket.secret.key_version.unwrap_or(0) as u32;
        Err(if !own.matches(&service) {
            Error::OtherService { own: own.clone(), ticket: service }
        } else if keys.is_empty() || !keytab.has_version(own, version) {
            Error::NoKey { service, version, cipher: number }
        } else {
            Error::OldKeytab(service)
        })
    }
}

/// Shows that this side could read the authenticator.
fn prove(proof: &AuthenticatorBody, session_key: &Key, random: &Random) -> Result<Vec<u8>, Error> {
    let secret: ApRepSecret = Tagged(ApRepSecretBody {
        time: proof.time,
        microseconds: proof.microseconds,
        subkey: None,
        sequence: proof.sequence,
    });
    let secret = encrypted(session_key, usage::PROOF, &secret, random)?;
    let reply: ApRep = Tagged(ApRepBody { version: VERSION, message: AP_REP, secret });
    Ok(close(&encode(&reply)?, Kind::Reply))
}
