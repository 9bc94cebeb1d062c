//! The Kerberos messages (RFC 4120, section 5).

use der::asn1::{Any, BitString, GeneralizedTime, OctetString};
use der::{
    DecodeValue, EncodeValue, ErrorKind, FixedTag, Header, Length, Reader, Sequence, Tag,
    TagNumber, Writer,
};

/// The protocol's version.
pub const VERSION: i32 = 5;
/// Message types.
pub const AS_REQ: i32 = 10;
pub const TGS_REQ: i32 = 12;
pub const AP_REQ: i32 = 14;
pub const AP_REP: i32 = 15;

/// A sequence with an APPLICATION tag.
#[derive(Debug, Clone)]
pub struct Tagged<const NUMBER: u32, T>(pub T);

/// A KerberosString: a name component or a realm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Text(pub String);

/// A principal without its realm.
#[derive(Debug, Clone, PartialEq, Eq, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct PrincipalName {
    #[asn1(context_specific = "0")]
    pub kind: i32,
    #[asn1(context_specific = "1")]
    pub parts: Vec<Text>,
}

/// A ciphertext with its encryption type.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct EncryptedData {
    #[asn1(context_specific = "0")]
    pub cipher: i32,
    #[asn1(context_specific = "1", optional = "true")]
    pub key_version: Option<i64>,
    #[asn1(context_specific = "2")]
    pub bytes: OctetString,
}

/// A key inside an encrypted part.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct EncryptionKey {
    #[asn1(context_specific = "0")]
    pub cipher: i32,
    #[asn1(context_specific = "1")]
    pub bytes: OctetString,
}

/// AS-REQ: requests a TGT.
pub type AsReq = Tagged<10, KdcReqBody>;
/// TGS-REQ: requests a service ticket with a TGT.
pub type TgsReq = Tagged<12, KdcReqBody>;

/// See [`AsReq`] and [`TgsReq`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct KdcReqBody {
    #[asn1(context_specific = "1")]
    pub version: i32,
    #[asn1(context_specific = "2")]
    pub message: i32,
    #[asn1(context_specific = "3", optional = "true")]
    pub padata: Option<Vec<PaData>>,
    #[asn1(context_specific = "4")]
    pub params: KdcReqParams,
}

/// Pre-authentication data.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct PaData {
    #[asn1(context_specific = "1")]
    pub kind: i32,
    #[asn1(context_specific = "2")]
    pub bytes: OctetString,
}

/// An entry of PA-ETYPE-INFO2: a key that the KDC has of the client.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct EtypeInfo {
    #[asn1(context_specific = "0")]
    pub cipher: i32,
    /// Active Directory's salts need not be UTF-8.
    #[asn1(context_specific = "1", optional = "true")]
    pub salt: Option<Any>,
    #[asn1(context_specific = "2", optional = "true")]
    pub parameters: Option<Any>,
}

/// PA-ENC-TS-ENC: the timestamp that the client encrypts for pre-authentication.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct PaEncTimestamp {
    #[asn1(context_specific = "0")]
    pub time: GeneralizedTime,
    #[asn1(context_specific = "1")]
    pub microseconds: i32,
}

/// KDC-REQ-BODY: describes the requested ticket.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct KdcReqParams {
    #[asn1(context_specific = "0")]
    pub options: BitString,
    #[asn1(context_specific = "1", optional = "true")]
    pub client: Option<PrincipalName>,
    #[asn1(context_specific = "2")]
    pub realm: Text,
    #[asn1(context_specific = "3")]
    pub service: PrincipalName,
    #[asn1(context_specific = "5")]
    pub until: GeneralizedTime,
    #[asn1(context_specific = "7")]
    pub nonce: i32,
    #[asn1(context_specific = "8")]
    pub ciphers: Vec<i32>,
}

/// A ticket, in answer to an [`AsReq`].
pub type AsRep = Tagged<11, KdcRepBody>;
/// A ticket, in answer to a [`TgsReq`].
pub type TgsRep = Tagged<13, KdcRepBody>;

/// See [`AsRep`] and [`TgsRep`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct KdcRepBody {
    #[asn1(context_specific = "0")]
    pub version: i32,
    #[asn1(context_specific = "1")]
    pub message: i32,
    #[asn1(context_specific = "2", optional = "true")]
    pub hints: Option<Any>,
    #[asn1(context_specific = "3")]
    pub client_realm: Text,
    #[asn1(context_specific = "4")]
    pub client: PrincipalName,
    #[asn1(context_specific = "5")]
    pub ticket: Tagged<1, Ticket>,
    #[asn1(context_specific = "6")]
    pub enc_part: EncryptedData,
}

/// The encrypted part of a KDC reply.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct EncKdcRepPart {
    #[asn1(context_specific = "0")]
    pub key: EncryptionKey,
    #[asn1(context_specific = "1")]
    pub last_requests: Any,
    #[asn1(context_specific = "2")]
    pub nonce: i64,
    #[asn1(context_specific = "3", optional = "true")]
    pub key_ends: Option<GeneralizedTime>,
    #[asn1(context_specific = "4")]
    pub flags: BitString,
    #[asn1(context_specific = "5")]
    pub auth_time: GeneralizedTime,
    #[asn1(context_specific = "6", optional = "true")]
    pub starts: Option<GeneralizedTime>,
    #[asn1(context_specific = "7")]
    pub ends: GeneralizedTime,
    #[asn1(context_specific = "8", optional = "true")]
    pub renewable_until: Option<GeneralizedTime>,
    #[asn1(context_specific = "9")]
    pub realm: Text,
    #[asn1(context_specific = "10")]
    pub service: PrincipalName,
    #[asn1(context_specific = "11", optional = "true")]
    pub addresses: Option<Any>,
    #[asn1(context_specific = "12", optional = "true")]
    pub padata: Option<Any>,
}

/// KRB-ERROR.
pub type KrbError = Tagged<30, KrbErrorBody>;

/// See [`KrbError`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct KrbErrorBody {
    #[asn1(context_specific = "0")]
    pub version: i32,
    #[asn1(context_specific = "1")]
    pub message: i32,
    #[asn1(context_specific = "2", optional = "true")]
    pub client_time: Option<GeneralizedTime>,
    #[asn1(context_specific = "3", optional = "true")]
    pub client_microseconds: Option<i32>,
    #[asn1(context_specific = "4")]
    pub time: GeneralizedTime,
    #[asn1(context_specific = "5")]
    pub microseconds: i32,
    #[asn1(context_specific = "6")]
    pub code: i32,
    #[asn1(context_specific = "7", optional = "true")]
    pub client_realm: Option<Text>,
    #[asn1(context_specific = "8", optional = "true")]
    pub client: Option<PrincipalName>,
    #[asn1(context_specific = "9")]
    pub realm: Text,
    #[asn1(context_specific = "10")]
    pub service: PrincipalName,
    #[asn1(context_specific = "11", optional = "true")]
    pub text: Option<Text>,
    #[asn1(context_specific = "12", optional = "true")]
    pub data: Option<OctetString>,
}

/// AP-REQ: authenticates a client to a service.
pub type ApReq = Tagged<14, ApReqBody>;

/// See [`ApReq`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct ApReqBody {
    #[asn1(context_specific = "0")]
    pub version: i32,
    #[asn1(context_specific = "1")]
    pub message: i32,
    #[asn1(context_specific = "2")]
    pub options: BitString,
    #[asn1(context_specific = "3")]
    pub ticket: Tagged<1, Ticket>,
    #[asn1(context_specific = "4")]
    pub authenticator: EncryptedData,
}

/// A ticket for one service.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct Ticket {
    #[asn1(context_specific = "0")]
    pub version: i32,
    #[asn1(context_specific = "1")]
    pub realm: Text,
    #[asn1(context_specific = "2")]
    pub service: PrincipalName,
    #[asn1(context_specific = "3")]
    pub enc_part: EncryptedData,
}

/// The encrypted part of a ticket, which only the service can decrypt.
pub type EncTicketPart = Tagged<3, EncTicketPartBody>;

/// See [`EncTicketPart`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct EncTicketPartBody {
    #[asn1(context_specific = "0")]
    pub flags: BitString,
    #[asn1(context_specific = "1")]
    pub key: EncryptionKey,
    #[asn1(context_specific = "2")]
    pub client_realm: Text,
    #[asn1(context_specific = "3")]
    pub client: PrincipalName,
    #[asn1(context_specific = "4")]
    pub transited: Any,
    #[asn1(context_specific = "5")]
    pub auth_time: GeneralizedTime,
    #[asn1(context_specific = "6", optional = "true")]
    pub starts: Option<GeneralizedTime>,
    #[asn1(context_specific = "7")]
    pub ends: GeneralizedTime,
    #[asn1(context_specific = "8", optional = "true")]
    pub renewable_until: Option<GeneralizedTime>,
    #[asn1(context_specific = "9", optional = "true")]
    pub addresses: Option<Any>,
    #[asn1(context_specific = "10", optional = "true")]
    pub authorization: Option<Any>,
}

/// Proves that the sender of a ticket knows its session key.
pub type Authenticator = Tagged<2, AuthenticatorBody>;

/// See [`Authenticator`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct AuthenticatorBody {
    #[asn1(context_specific = "0")]
    pub version: i32,
    #[asn1(context_specific = "1")]
    pub client_realm: Text,
    #[asn1(context_specific = "2")]
    pub client: PrincipalName,
    #[asn1(context_specific = "3", optional = "true")]
    pub checksum: Option<Checksum>,
    #[asn1(context_specific = "4")]
    pub microseconds: i32,
    #[asn1(context_specific = "5")]
    pub time: GeneralizedTime,
    #[asn1(context_specific = "6", optional = "true")]
    pub subkey: Option<EncryptionKey>,
    #[asn1(context_specific = "7", optional = "true")]
    pub sequence: Option<i64>,
    #[asn1(context_specific = "8", optional = "true")]
    pub authorization: Option<Any>,
}

/// In an [`Authenticator`] it holds the GSS-API flags.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct Checksum {
    #[asn1(context_specific = "0")]
    pub kind: i32,
    #[asn1(context_specific = "1")]
    pub bytes: OctetString,
}

/// AP-REP: authenticates the service to the client.
pub type ApRep = Tagged<15, ApRepBody>;

/// See [`ApRep`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct ApRepBody {
    #[asn1(context_specific = "0")]
    pub version: i32,
    #[asn1(context_specific = "1")]
    pub message: i32,
    #[asn1(context_specific = "2")]
    pub enc_part: EncryptedData,
}

/// The encrypted part of an [`ApRep`], which repeats the authenticator's timestamp.
pub type EncApRepPart = Tagged<27, EncApRepPartBody>;

/// See [`EncApRepPart`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct EncApRepPartBody {
    #[asn1(context_specific = "0")]
    pub time: GeneralizedTime,
    #[asn1(context_specific = "1")]
    pub microseconds: i32,
    #[asn1(context_specific = "2", optional = "true")]
    pub subkey: Option<EncryptionKey>,
    #[asn1(context_specific = "3", optional = "true")]
    pub sequence: Option<i64>,
}

impl FixedTag for Text {
    const TAG: Tag = Tag::GeneralString;
}

impl<'a> DecodeValue<'a> for Text {
    type Error = der::Error;

    fn decode_value<R: Reader<'a>>(reader: &mut R, header: Header) -> der::Result<Self> {
        let bytes = reader.read_vec(header.length())?;
        // A lossy conversion could map two names to one.
        let text = String::from_utf8(bytes);
        text.map(Text).map_err(|_| ErrorKind::Value { tag: Tag::GeneralString }.into())
    }
}

impl EncodeValue for Text {
    fn value_len(&self) -> der::Result<Length> {
        self.0.len().try_into()
    }

    fn encode_value(&self, writer: &mut impl Writer) -> der::Result<()> {
        writer.write(self.0.as_bytes())
    }
}

impl<const NUMBER: u32, T> FixedTag for Tagged<NUMBER, T> {
    const TAG: Tag = Tag::Application { constructed: true, number: TagNumber(NUMBER) };
}

impl<'a, const NUMBER: u32, T: der::Decode<'a, Error = der::Error>> DecodeValue<'a>
    for Tagged<NUMBER, T>
{
    type Error = der::Error;

    fn decode_value<R: Reader<'a>>(reader: &mut R, _: Header) -> der::Result<Self> {
        T::decode(reader).map(Tagged)
    }
}

impl<const NUMBER: u32, T: der::Encode> EncodeValue for Tagged<NUMBER, T> {
    fn value_len(&self) -> der::Result<Length> {
        self.0.encoded_len()
    }

    fn encode_value(&self, writer: &mut impl Writer) -> der::Result<()> {
        self.0.encode(writer)
    }
}
