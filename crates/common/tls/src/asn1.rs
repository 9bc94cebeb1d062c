//! Walks ASN.1 values. BER is accepted: BouncyCastle and NSS write PKCS #12 with indefinite lengths.

use x509_parser::asn1_rs::{Any, FromBer, Oid, Tag};

/// How deep an OCTET STRING may be split into parts.
const NESTING_MAX: usize = 8;

/// One value. Accessors give `None` for a value of another shape.
#[derive(Debug, Clone)]
pub struct Value<'a> {
    any: Any<'a>,
    /// With tag and length.
    pub encoded: &'a [u8],
}

impl<'a> Value<'a> {
    /// The first value in `bytes`.
    pub fn parse(bytes: &'a [u8]) -> Option<Self> {
        let (rest, any) = Any::from_ber(bytes).ok()?;
        Some(Value { any, encoded: &bytes[..bytes.len() - rest.len()] })
    }

    /// Without tag and length.
    pub fn content(&self) -> &'a [u8] {
        self.any.data
    }

    /// The members of a SEQUENCE, a SET or an explicit tag.
    pub fn members(&self) -> Option<Vec<Value<'a>>> {
        let mut rest = self.any.header.is_constructed().then_some(self.content())?;
        let mut members = Vec::new();
        while !rest.is_empty() {
            let member = Value::parse(rest)?;
            rest = &rest[member.encoded.len()..];
            members.push(member);
        }
        Some(members)
    }

    pub fn member(&self, index: usize) -> Option<Value<'a>> {
        self.members()?.into_iter().nth(index)
    }

    /// An OBJECT IDENTIFIER in dotted form.
    pub fn oid(&self) -> Option<String> {
        (self.any.tag() == Tag::Oid).then(|| Oid::new(self.content().into()).to_id_string())
    }

    pub fn number(&self) -> Option<u32> {
        self.any.as_u32().ok()
    }

    /// A BIT STRING of whole bytes.
    pub fn bits(&self) -> Option<&'a [u8]> {
        self.content().strip_prefix(&[0])
    }

    /// An OCTET STRING, which BER may split into parts.
    pub fn octets(&self) -> Option<Vec<u8>> {
        self.octets_within(NESTING_MAX)
    }

    fn octets_within(&self, depth: usize) -> Option<Vec<u8>> {
        if !self.any.header.is_constructed() {
            return Some(self.content().to_vec());
        }
        let depth = depth.checked_sub(1)?;
        let parts: Option<Vec<_>> =
            self.members()?.iter().map(|part| part.octets_within(depth)).collect();
        Some(parts?.concat())
    }
}
