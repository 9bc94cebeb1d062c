//! The AS and TGS exchanges with the KDC (RFC 4120, sections 3.1 and 3.3).
//!
//! The AS exchange yields a ticket-granting ticket (TGT), with which TGS exchanges get service
//! tickets.

use der::Decode;
use der::asn1::{BitString, GeneralizedTime};

use crate::crypto::Cipher;
use crate::encoding::{encode, encrypted, octets, unencodable};
use crate::initiator::ap_req;
use crate::messages::{
    AS_REQ, AsRep, AsReq, Checksum, EncKdcRepPart, EtypeInfo, KdcRepBody, KdcReqBody, KdcReqParams,
    KrbError, PaData, PaEncTimestamp, TGS_REQ, Tagged, Text, TgsRep, TgsReq, Ticket, VERSION,
};
use crate::random::{Random, number};
use crate::time::{Timestamp, seconds};
use crate::{Error, Key, Principal, usage};

/// Types of pre-authentication data.
const PA_TGS_REQ: i32 = 1;
const PA_ENC_TIMESTAMP: i32 = 2;
const ETYPE_INFO2: i32 = 19;
const PREAUTH_REQUIRED: i32 = 25;
/// The KDC option that allows a referral to another realm (RFC 6806).
const CANONICALIZE: [u8; 4] = [0, 1, 0, 0];
/// NT-SRV-HST: MIT's KDC refers only names of this type.
const HOST_BASED: i32 = 3;

/// A ticket with its session key.
#[derive(Debug, Clone)]
pub struct Credential {
    pub(crate) client: Principal,
    pub(crate) ticket: Tagged<1, Ticket>,
    pub(crate) key: Key,
    /// The expiry, in seconds since 1970.
    pub(crate) ends: u64,
}

/// A request to the KDC, with what is needed to validate the reply.
#[derive(Debug)]
pub struct KdcRequest {
    /// The encoded request.
    pub bytes: Vec<u8>,
    nonce: i32,
    service: Principal,
    allows_referral: bool,
}

/// Options of a [`tgs_request`].
#[derive(Debug, Clone, Copy, Default)]
pub struct TicketOptions {
    /// The session key may be rc4-hmac.
    pub allows_weak: bool,
    /// The KDC may answer with a ticket for the realm that has the service.
    pub allows_referral: bool,
}

impl Credential {
    /// The realm whose KDC takes this ticket; `None` for the ticket of an ordinary service.
    pub fn referral(&self) -> Option<String> {
        let Tagged(ticket) = &self.ticket;
        Principal::from_message(&ticket.service, &ticket.realm).granting_realm().map(str::to_owned)
    }

    /// The client principal.
    pub fn client(&self) -> &Principal {
        &self.client
    }

    /// Whether the ticket stays valid for `seconds` more.
    pub fn is_valid_for(&self, now: Timestamp, seconds: u64) -> bool {
        now.seconds() + seconds < self.ends
    }
}

/// Builds an AS-REQ for a TGT. Without `preauth` the KDC may answer [`Error::PreauthRequired`] and
/// name the key that it wants; guessing would count as a wrong password.
pub fn as_request(
    client: &Principal,
    keys: &[&Key],
    preauth: Option<&Key>,
    now: Timestamp,
    random: &Random,
) -> Result<KdcRequest, Error> {
    if keys.is_empty() {
        return Err(Error::NoOwnKey(client.clone()));
    }
    let (time, microseconds) = now.to_wire()?;
    let prove = |key| {
        let proof = encrypted(
            key,
            usage::PA_ENC_TIMESTAMP,
            &PaEncTimestamp { time, microseconds },
            random,
        )?;
        Ok::<_, Error>(vec![PaData { kind: PA_ENC_TIMESTAMP, bytes: octets(encode(&proof)?)? }])
    };
    let padata = preauth.map(prove).transpose()?;
    let service = Principal::krbtgt(client.realm(), client.realm());
    let mut ciphers = Vec::new();
    for cipher in preauth.iter().chain(keys).map(|key| key.cipher().number()) {
        if !ciphers.contains(&cipher) {
            ciphers.push(cipher);
        }
    }
    let nonce = number(random);
    let params = params(Some(client), &service, ciphers, nonce)?;
    let body = KdcReqBody { version: VERSION, message: AS_REQ, padata, params };
    let request: AsReq = Tagged(body);
    Ok(KdcRequest { bytes: encode(&request)?, nonce, service, allows_referral: false })
}

/// Decodes the reply to an [`as_request`].
pub fn parse_as_reply(
    request: &KdcRequest,
    reply: &[u8],
    keys: &[&Key],
) -> Result<Credential, Error> {
    let Tagged(reply) = AsRep::from_der(reply).map_err(|_| refusal(reply, request))?;
    let cipher = reply.enc_part.cipher;
    let mut ticket = Err(Error::Cipher(cipher));
    for key in keys.iter().filter(|key| key.cipher().number() == cipher) {
        if matches!(ticket, Err(Error::Cipher(_) | Error::WrongKey)) {
            ticket = decrypt_reply(request, reply.clone(), key, usage::AS_REP);
        }
    }
    ticket
}

/// Builds a TGS-REQ for a service ticket.
pub fn tgs_request(
    own: &Credential,
    service: &Principal,
    TicketOptions { allows_weak, allows_referral }: TicketOptions,
    now: Timestamp,
    random: &Random,
) -> Result<KdcRequest, Error> {
    let nonce = number(random);
    let ciphers = Cipher::permitted(allows_weak).into_iter().map(Cipher::number).collect();
    let mut params = params(None, service, ciphers, nonce)?;
    if allows_referral {
        params.options = BitString::from_bytes(&CANONICALIZE).map_err(unencodable)?;
        params.service.kind = HOST_BASED;
    }
    let bytes = encode(&params)?;
    let checksum = Checksum {
        kind: own.key.cipher().checksum_number(),
        bytes: octets(own.key.checksum(usage::TGS_REQ_CHECKSUM, &[&bytes]))?,
    };
    let proof = ap_req(own, usage::TGS_REQ_AUTHENTICATOR, checksum, None, now, random)?;
    let padata = Some(vec![PaData { kind: PA_TGS_REQ, bytes: octets(proof)? }]);
    let request: TgsReq = Tagged(KdcReqBody { version: VERSION, message: TGS_REQ, padata, params });
    Ok(KdcRequest { bytes: encode(&request)?, nonce, service: service.clone(), allows_referral })
}

/// Decodes the reply to a [`tgs_request`].
pub fn parse_tgs_reply(
    request: &KdcRequest,
    reply: &[u8],
    tgt: &Credential,
) -> Result<Credential, Error> {
    let Tagged(reply) = TgsRep::from_der(reply).map_err(|_| refusal(reply, request))?;
    decrypt_reply(request, reply, &tgt.key, usage::TGS_REP)
}

fn decrypt_reply(
    request: &KdcRequest,
    reply: KdcRepBody,
    key: &Key,
    key_usage: u32,
) -> Result<Credential, Error> {
    let enc_part = key.decrypt(key_usage, reply.enc_part.bytes.as_bytes())?;
    // Old KDCs tag an EncASRepPart as EncTGSRepPart.
    let enc_part = Tagged::<25, EncKdcRepPart>::from_der(&enc_part)
        .map(|Tagged(enc_part)| enc_part)
        .or_else(|_| {
            Tagged::<26, EncKdcRepPart>::from_der(&enc_part).map(|Tagged(enc_part)| enc_part)
        })
        .map_err(|_| Error::Malformed("a ticket's key"))?;
    let service = Principal::from_message(&enc_part.service, &enc_part.realm);
    let is_referral = request.allows_referral && service.granting_realm().is_some();
    let is_expected = is_referral || service.matches(&request.service);
    if enc_part.nonce != i64::from(request.nonce) || !is_expected {
        return Err(Error::OtherTicket { asked: request.service.clone(), given: service });
    }
    Ok(Credential {
        client: Principal::from_message(&reply.client, &reply.client_realm),
        ticket: reply.ticket,
        key: enc_part.key.key()?,
        ends: seconds(enc_part.ends),
    })
}

fn params(
    client: Option<&Principal>,
    service: &Principal,
    ciphers: Vec<i32>,
    nonce: i32,
) -> Result<KdcReqParams, Error> {
    Ok(KdcReqParams {
        options: BitString::from_bytes(&[0; 4]).map_err(unencodable)?,
        client: client.map(Principal::name),
        realm: Text(service.realm().to_owned()),
        service: service.name(),
        // Zero requests the maximum lifetime.
        until: GeneralizedTime::from_unix_duration(std::time::Duration::ZERO)
            .map_err(unencodable)?,
        nonce,
        ciphers,
    })
}

fn refusal(reply: &[u8], request: &KdcRequest) -> Error {
    let Ok(Tagged(error)) = KrbError::from_der(reply) else {
        return Error::Malformed("the KDC's reply");
    };
    if error.code == PREAUTH_REQUIRED {
        let hints = error.data.and_then(|data| Vec::<PaData>::from_der(data.as_bytes()).ok());
        let hints = hints.iter().flatten().filter(|hint| hint.kind == ETYPE_INFO2);
        let keys = hints.flat_map(|hint| Vec::<EtypeInfo>::from_der(hint.bytes.as_bytes()));
        return Error::PreauthRequired(keys.flatten().map(|key| key.cipher).collect());
    }
    let why = match error.code {
        6 => ", client not found in the Kerberos database",
        7 => {
            ", service not found in the Kerberos database; check that the host name matches the \
             keytab"
        }
        14 => ", no encryption type in common",
        18 => ", the account is disabled or locked",
        23 => ", the account's password has expired",
        24 => ", pre-authentication failed; regenerate the keytab",
        32 => ", the ticket has expired; get a new one with kinit",
        37 => ", clock skew too great",
        _ => "",
    };
    Error::Refused { service: request.service.clone(), code: error.code, why }
}
