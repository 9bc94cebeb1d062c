//! The client's side of the AP exchange (RFC 4121, section 4.1; RFC 4120, section 3.2).

use der::Decode;
use der::asn1::BitString;

use crate::context::{Context, Side};
use crate::encoding::{encode, encrypted, unencodable};
use crate::kdc::Credential;
use crate::messages::{
    AP_REQ, ApRep, ApReq, ApReqBody, Authenticator, AuthenticatorBody, Checksum, EncApRepPart,
    EncryptionKey, Tagged, Text, VERSION,
};
use crate::random::{Random, key, number};
use crate::time::{Timestamp, seconds};
use crate::token::{Kind, frame, unframe};
use crate::{Error, Key, gss_checksum, usage};

/// The AP option MUTUAL-REQUIRED: the third bit from the left.
const MUTUAL_REQUIRED: [u8; 4] = [0x20, 0, 0, 0];

/// A client that has sent its AP-REQ and awaits the AP-REP.
#[derive(Debug)]
pub struct Initiator {
    session_key: Key,
    subkey: Key,
    sequence: u64,
    /// The authenticator's timestamp, which the AP-REP must repeat.
    timestamp: (u64, i32),
}

impl Initiator {
    /// Starts authenticating to the ticket's service; also returns the initial token.
    pub fn begin(
        own: &Credential,
        now: Timestamp,
        random: &Random,
    ) -> Result<(Self, Vec<u8>), Error> {
        let cipher = own.key.cipher();
        let subkey = Key::new(cipher.number(), &key(random)[..cipher.key_bytes()])?;
        let checksum = gss_checksum::with(gss_checksum::MUTUAL | gss_checksum::IN_ORDER)?;
        let message = ap_req(own, usage::AUTHENTICATOR, checksum, Some(&subkey), now, random)?;
        let (_, microseconds) = now.to_wire()?;
        let initiator = Initiator {
            session_key: own.key.clone(),
            subkey,
            sequence: number(random) as u64,
            timestamp: (now.seconds(), microseconds),
        };
        Ok((initiator, frame(&message, Kind::Request)))
    }

    /// Verifies the service's AP-REP.
    ///
    /// # Errors
    /// When the service fails to authenticate itself.
    pub fn finish(self, token: &[u8]) -> Result<Context, Error> {
        let malformed = |_| Error::Malformed("the AP-REP");
        let Tagged(reply) = ApRep::from_der(unframe(token, Kind::Reply)?).map_err(malformed)?;
        let enc_part = self.session_key.decrypt(usage::AP_REP, reply.enc_part.bytes.as_bytes())?;
        let Tagged(enc_part) = EncApRepPart::from_der(&enc_part).map_err(malformed)?;
        if (seconds(enc_part.time), enc_part.microseconds) != self.timestamp {
            return Err(Error::Malformed("the AP-REP"));
        }
        // The acceptor's subkey takes precedence.
        let theirs = enc_part.subkey.map(|key| key.key()).transpose()?;
        let side = Side::Initiator { uses_acceptor_subkey: theirs.is_some() };
        let receive_sequence = enc_part.sequence.unwrap_or(0) as u32;
        let key = theirs.unwrap_or(self.subkey);
        Ok(Context::new(key, side, self.sequence, u64::from(receive_sequence)))
    }
}

/// Builds an AP-REQ: a ticket and an authenticator encrypted with its session key.
pub(crate) fn ap_req(
    own: &Credential,
    key_usage: u32,
    checksum: Checksum,
    subkey: Option<&Key>,
    now: Timestamp,
    random: &Random,
) -> Result<Vec<u8>, Error> {
    let (time, microseconds) = now.to_wire()?;
    let authenticator: Authenticator = Tagged(AuthenticatorBody {
        version: VERSION,
        client_realm: Text(own.client.realm().to_owned()),
        client: own.client.name(),
        checksum: Some(checksum),
        microseconds,
        time,
        subkey: subkey.map(EncryptionKey::of).transpose()?,
        sequence: Some(i64::from(number(random))),
        authorization: None,
    });
    let options = if key_usage == usage::AUTHENTICATOR { MUTUAL_REQUIRED } else { [0; 4] };
    let request: ApReq = Tagged(ApReqBody {
        version: VERSION,
        message: AP_REQ,
        options: BitString::from_bytes(&options).map_err(unencodable)?,
        ticket: own.ticket.clone(),
        authenticator: encrypted(&own.key, key_usage, &authenticator, random)?,
    });
    encode(&request)
}
