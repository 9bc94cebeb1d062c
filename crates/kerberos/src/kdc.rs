//! What a key distribution centre is asked for, and what it gives (RFC 4120, sections 3.1 and 3.3).
//!
//! Two questions lead to a service: the first one is answered with a ticket for further questions.

use der::Decode;
use der::asn1::{BitString, GeneralizedTime};

use crate::crypto::Cipher;
use crate::encoding::{encode, encrypted, octets, unwritable};
use crate::initiator::ap_req;
use crate::messages::{
    AS_REQ, AsRep, AsReq, Checksum, EtypeInfo, KdcRepBody, KdcRepSecret, KdcReqBody, KrbError,
    PaData, TGS_REQ, Tagged, Text, TgsRep, TgsReq, Ticket, TimeProof, VERSION, Wish,
};
use crate::random::{Random, number};
use crate::time::{Moment, seconds};
use crate::{Error, Key, Principal, usage};

/// Kinds of proof.
const BY_TICKET: i32 = 1;
const BY_TIME: i32 = 2;
const ETYPE_INFO2: i32 = 19;
const PREAUTH_REQUIRED: i32 = 25;
/// The KDC option that allows a referral to another realm (RFC 6806).
const CANONICALIZE: [u8; 4] = [0, 1, 0, 0];
/// NT-SRV-HST: MIT's KDC refers only names of this type.
const HOST_BASED: i32 = 3;

/// A ticket of this side, and the key that belongs to it.
#[derive(Debug, Clone)]
pub struct OwnTicket {
    pub(crate) client: Principal,
    pub(crate) ticket: Tagged<1, Ticket>,
    pub(crate) key: Key,
    /// Until when it is valid, seconds since 1970.
    pub(crate) ends: u64,
}

/// A question that waits for its answer.
#[derive(Debug)]
pub struct Question {
    /// What to send.
    pub bytes: Vec<u8>,
    nonce: i32,
    service: Principal,
    allows_referral: bool,
}

/// What is asked for in [`ask_with_ticket`].
#[derive(Debug, Clone, Copy, Default)]
pub struct TicketOptions {
    /// The session key may be rc4-hmac.
    pub allows_weak: bool,
    /// The KDC may answer with a ticket for the realm that has the service.
    pub allows_referral: bool,
}

impl OwnTicket {
    /// The realm whose KDC takes this ticket; `None` for the ticket of an ordinary service.
    pub fn referral(&self) -> Option<String> {
        let Tagged(ticket) = &self.ticket;
        Principal::from_message(&ticket.service, &ticket.realm).granting_realm().map(str::to_owned)
    }

    /// Whose it is.
    pub fn client(&self) -> &Principal {
        &self.client
    }

    /// Whether it is valid for a while yet.
    pub fn is_good(&self, now: Moment, seconds: u64) -> bool {
        now.seconds() + seconds < self.ends
    }
}

/// Asks for the first ticket of somebody who has `keys`. Without `preauth` the KDC may answer
/// [`Error::PreauthRequired`] and say which key it wants; guessing would count as a wrong password.
pub fn ask_with_key(
    client: &Principal,
    keys: &[&Key],
    preauth: Option<&Key>,
    now: Moment,
    random: &Random,
) -> Result<Question, Error> {
    if keys.is_empty() {
        return Err(Error::NoOwnKey(client.clone()));
    }
    let (time, microseconds) = now.written()?;
    let prove = |key| {
        let proof = encrypted(key, usage::TIME, &TimeProof { time, microseconds }, random)?;
        Ok::<_, Error>(vec![PaData { kind: BY_TIME, bytes: octets(encode(&proof)?)? }])
    };
    let proofs = preauth.map(prove).transpose()?;
    let service = Principal::ticket_office(client.realm(), client.realm());
    let mut ciphers = Vec::new();
    for cipher in preauth.iter().chain(keys).map(|key| key.cipher().number()) {
        if !ciphers.contains(&cipher) {
            ciphers.push(cipher);
        }
    }
    let nonce = number(random);
    let wish = wish(Some(client), &service, ciphers, nonce)?;
    let body = KdcReqBody { version: VERSION, message: AS_REQ, proofs, wish };
    let question: AsReq = Tagged(body);
    Ok(Question { bytes: encode(&question)?, nonce, service, allows_referral: false })
}

/// The answer to [`ask_with_key`].
pub fn first_ticket(question: &Question, answer: &[u8], keys: &[&Key]) -> Result<OwnTicket, Error> {
    let Tagged(answer) = AsRep::from_der(answer).map_err(|_| refusal(answer, question))?;
    let cipher = answer.secret.cipher;
    let mut ticket = Err(Error::Cipher(cipher));
    for key in keys.iter().filter(|key| key.cipher().number() == cipher) {
        if matches!(ticket, Err(Error::Cipher(_) | Error::WrongKey)) {
            ticket = own_ticket(question, answer.clone(), key, usage::FIRST_REPLY);
        }
    }
    ticket
}

/// Asks for a ticket of a service.
pub fn ask_with_ticket(
    own: &OwnTicket,
    service: &Principal,
    TicketOptions { allows_weak, allows_referral }: TicketOptions,
    now: Moment,
    random: &Random,
) -> Result<Question, Error> {
    let nonce = number(random);
    let ciphers = Cipher::permitted(allows_weak).into_iter().map(Cipher::number).collect();
    let mut wish = wish(None, service, ciphers, nonce)?;
    if allows_referral {
        wish.options = BitString::from_bytes(&CANONICALIZE).map_err(unwritable)?;
        wish.service.kind = HOST_BASED;
    }
    let bytes = encode(&wish)?;
    let checksum = Checksum {
        kind: own.key.cipher().checksum_number(),
        bytes: octets(own.key.checksum(usage::WISH_CHECKSUM, &[&bytes]))?,
    };
    let proof = ap_req(own, usage::WISH_AUTHENTICATOR, checksum, None, now, random)?;
    let proofs = Some(vec![PaData { kind: BY_TICKET, bytes: octets(proof)? }]);
    let question: TgsReq = Tagged(KdcReqBody { version: VERSION, message: TGS_REQ, proofs, wish });
    Ok(Question { bytes: encode(&question)?, nonce, service: service.clone(), allows_referral })
}

/// The answer to [`ask_with_ticket`].
pub fn next_ticket(
    question: &Question,
    answer: &[u8],
    asked_with: &OwnTicket,
) -> Result<OwnTicket, Error> {
    let Tagged(answer) = TgsRep::from_der(answer).map_err(|_| refusal(answer, question))?;
    own_ticket(question, answer, &asked_with.key, usage::REPLY)
}

fn own_ticket(
    question: &Question,
    answer: KdcRepBody,
    key: &Key,
    used_for: u32,
) -> Result<OwnTicket, Error> {
    let secret = key.decrypt(used_for, answer.secret.bytes.as_bytes())?;
    // Old centres mark the answer to a first question as that to a later one.
    let secret = Tagged::<25, KdcRepSecret>::from_der(&secret)
        .map(|Tagged(secret)| secret)
        .or_else(|_| Tagged::<26, KdcRepSecret>::from_der(&secret).map(|Tagged(secret)| secret))
        .map_err(|_| Error::Unreadable("a ticket's key"))?;
    let service = Principal::from_message(&secret.service, &secret.realm);
    let is_referral = question.allows_referral && service.granting_realm().is_some();
    let is_expected = is_referral || service.matches(&question.service);
    if secret.nonce != i64::from(question.nonce) || !is_expected {
        return Err(Error::OtherTicket { asked: question.service.clone(), given: service });
    }
    Ok(OwnTicket {
        client: Principal::from_message(&answer.client, &answer.client_realm),
        ticket: answer.ticket,
        key: secret.key.key()?,
        ends: seconds(secret.ends),
    })
}

fn wish(
    client: Option<&Principal>,
    service: &Principal,
    ciphers: Vec<i32>,
    nonce: i32,
) -> Result<Wish, Error> {
    Ok(Wish {
        options: BitString::from_bytes(&[0; 4]).map_err(unwritable)?,
        client: client.map(Principal::name),
        realm: Text(service.realm().to_owned()),
        service: service.name(),
        // As long as possible.
        until: GeneralizedTime::from_unix_duration(std::time::Duration::ZERO)
            .map_err(unwritable)?,
        nonce,
        ciphers,
    })
}

fn refusal(answer: &[u8], question: &Question) -> Error {
    let Ok(Tagged(error)) = KrbError::from_der(answer) else {
        return Error::Unreadable("the answer of the key distribution centre");
    };
    if error.code == PREAUTH_REQUIRED {
        let hints = error.data.and_then(|data| Vec::<PaData>::from_der(data.as_bytes()).ok());
        let hints = hints.iter().flatten().filter(|hint| hint.kind == ETYPE_INFO2);
        let keys = hints.flat_map(|hint| Vec::<EtypeInfo>::from_der(hint.bytes.as_bytes()));
        return Error::PreauthRequired(keys.flatten().map(|key| key.cipher).collect());
    }
    let why = match error.code {
        6 => ", it does not know who asks",
        7 => ", it does not know that service; is the host name the one of the keytab?",
        14 => ", it has no key of an encryption type that both know",
        18 => ", the account is disabled or locked",
        23 => ", the account's password has expired",
        24 => ", the key is another one; write the keytab anew",
        32 => ", the ticket has expired; get a new one with kinit",
        37 => ", the clocks differ too much",
        _ => "",
    };
    Error::Refused { service: question.service.clone(), code: error.code, why }
}
