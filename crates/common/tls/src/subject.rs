//! A certificate's subject as Java formats it (RFC 2253). `x509` ACLs store this text, so it must
//! match exactly.

use x509_parser::asn1_rs::{Any, FromDer, Tag, ToDer};
use x509_parser::prelude::{AttributeTypeAndValue, X509Certificate, X509Name};

/// The names that RFC 2253 has for attributes; all others stand as numbers.
const KEYWORDS: &[(&str, &str)] = &[
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// Java's `getSubjectX500Principal().getName()`. `None` for what is no certificate.
pub fn subject(certificate: &[u8]) -> Option<String> {
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    Some(name(certificate.subject()))
}

pub(crate) fn name(name: &X509Name<'_>) -> String {
    let mut parts: Vec<String> = name
        .iter_rdn()
        .map(|part| part.iter().map(attribute).collect::<Vec<_>>().join("+"))
        .collect();
    parts.reverse();
    parts.join(",")
}

pub(crate) fn keyword(attribute: &AttributeTypeAndValue<'_>) -> Option<&'static str> {
    let number = attribute.attr_type().to_id_string();
    KEYWORDS.iter().find(|(known, _)| *known == number).map(|(_, keyword)| *keyword)
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    match (keyword(attribute), text(attribute.attr_value())) {
        (Some(keyword), Some(text)) => format!("{keyword}={}", escape(&text)),
        (keyword, _) => {
            let name = keyword.map_or_else(|| attribute.attr_type().to_id_string(), str::to_owned);
            format!("{name}=#{}", hex(attribute.attr_value()))
        }
    }
}

/// The value, if it is of a kind that Java shows as text.
pub(crate) fn text(value: &Any<'_>) -> Option<String> {
    let latin = |bytes: &[u8]| bytes.iter().map(|byte| char::from(*byte)).collect();
    match value.tag() {
        Tag::Utf8String => Some(String::from_utf8_lossy(value.data).into_owned()),
        Tag::PrintableString | Tag::Ia5String | Tag::T61String | Tag::GeneralString => {
            Some(latin(value.data))
        }
        Tag::BmpString => {
            let units =
                value.data.chunks_exact(2).map(|pair| u16::from_be_bytes([pair[0], pair[1]]));
            Some(char::decode_utf16(units).map(|unit| unit.unwrap_or('\u{fffd}')).collect())
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    let blank = |c: char| c == ' ' || c == '\r';
    let begin = text.len() - text.trim_start_matches(blank).len();
    let end = text.trim_end_matches(blank).len();
    let mut escaped = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        match c {
            '\0' => escaped.push_str("\\00"),
            ',' | '=' | '+' | '<' | '>' | '#' | ';' | '"' | '\\' => escaped.extend(['\\', c]),
            _ if at < begin || at >= end => escaped.extend(['\\', c]),
            _ => escaped.push(c),
        }
    }
    escaped
}

/// The whole value as it is encoded, with its kind and length.
fn hex(value: &Any<'_>) -> String {
    hex::encode(value.to_der_vec().unwrap_or_default())
}
