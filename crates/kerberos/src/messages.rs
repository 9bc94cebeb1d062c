//! Kerberos' messages (RFC 4120, section 5).

use der::asn1::{Any, BitString, GeneralizedTime, OctetString};
use der::{
    DecodeValue, EncodeValue, ErrorKind, FixedTag, Header, Length, Reader, Sequence, Tag,
    TagNumber, Writer,
};

/// The protocol's version.
pub const VERSION: i32 = 5;
/// Numbers of messages.
pub const AS_REQ: i32 = 10;
pub const TGS_REQ: i32 = 12;
pub const AP_REQ: i32 = 14;
pub const AP_REP: i32 = 15;

/// A sequence with a tag of its own in front: how Kerberos marks what a message is.
#[derive(Debug, Clone)]
pub struct Tagged<const NUMBER: u32, T>(pub T);

/// A part of a name, or a realm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Text(pub String);

/// Who somebody is within a realm.
#[derive(Debug, Clone, PartialEq, Eq, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct PrincipalName {
    #[asn1(context_specific = "0")]
    pub kind: i32,
    #[asn1(context_specific = "1")]
    pub parts: Vec<Text>,
}

/// Something that only who has the key can read.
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

/// A key inside of something encrypted.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct EncryptionKey {
    #[asn1(context_specific = "0")]
    pub cipher: i32,
    #[asn1(context_specific = "1")]
    pub bytes: OctetString,
}

/// What a key distribution centre is asked for a first ticket, with a key.
pub type AsReq = Tagged<10, KdcReqBody>;
/// What it is asked for further tickets, with the first one.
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
    pub proofs: Option<Vec<PaData>>,
    #[asn1(context_specific = "4")]
    pub wish: Wish,
}

/// How somebody proves to a key distribution centre who he is.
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

/// The time, encrypted with the key of who asks.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct TimeProof {
    #[asn1(context_specific = "0")]
    pub time: GeneralizedTime,
    #[asn1(context_specific = "1")]
    pub microseconds: i32,
}

/// The ticket that is wanted.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct Wish {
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
    pub secret: EncryptedData,
}

/// What only who asked can read of the answer.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct KdcRepSecret {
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
    pub logged_in: GeneralizedTime,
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
    pub proofs: Option<Any>,
}

/// Why there is no ticket.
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

/// What somebody asks a service with.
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

/// What the key distribution centre gave somebody for one service.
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
    pub secret: EncryptedData,
}

/// What only the service can read of a ticket.
pub type TicketSecret = Tagged<3, TicketSecretBody>;

/// See [`TicketSecret`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct TicketSecretBody {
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
    pub logged_in: GeneralizedTime,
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

/// Proves that who shows a ticket has its key, too.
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

/// In an [`Authenticator`] it holds what GSS-API asks for.
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct Checksum {
    #[asn1(context_specific = "0")]
    pub kind: i32,
    #[asn1(context_specific = "1")]
    pub bytes: OctetString,
}

/// What a service answers who wants to know that it is the right one.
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
    pub secret: EncryptedData,
}

/// The proof in an [`ApRep`]: the time of the authenticator.
pub type ApRepSecret = Tagged<27, ApRepSecretBody>;

/// See [`ApRepSecret`].
#[derive(Debug, Clone, Sequence)]
#[asn1(tag_mode = "EXPLICIT")]
pub struct ApRepSecretBody {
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
        // Two names that only differ in what is no text must not become one.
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
