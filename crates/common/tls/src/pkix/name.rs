use x509_parser::asn1_rs::Tag;
use x509_parser::prelude::{AttributeTypeAndValue, X509Name};

use crate::subject;

/// A distinguished name in the form in which Java compares it. In the usual attributes, letter
/// case, runs of blanks and the choice between PrintableString and UTF8String do not matter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name(Vec<Vec<Attribute>>);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Attribute {
    oid: Vec<u8>,
    /// The normalized text, or the tag and bytes of any other value.
    value: Result<String, (u32, Vec<u8>)>,
}

impl Name {
    pub fn new(name: &X509Name<'_>) -> Self {
        let parts = name.iter_rdn().map(|part| {
            let mut attributes: Vec<_> = part.iter().map(Attribute::new).collect();
            attributes.sort();
            attributes
        });
        Name(parts.collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn is_within(&self, subtree: &Name) -> bool {
        self.0.starts_with(&subtree.0)
    }
}

impl Attribute {
    fn new(attribute: &AttributeTypeAndValue<'_>) -> Self {
        let value = attribute.attr_value();
        let is_text = subject::keyword(attribute).is_some()
            && matches!(value.tag(), Tag::PrintableString | Tag::Utf8String);
        let text = subject::text(value).filter(|_| is_text).map(|text| {
            let words = text.trim_matches(|c| c <= ' ').split(' ').filter(|word| !word.is_empty());
            words.collect::<Vec<_>>().join(" ").to_uppercase().to_lowercase()
        });
        Attribute {
            oid: attribute.attr_type().as_bytes().to_vec(),
            value: text.ok_or_else(|| (value.tag().0, value.data.to_vec())),
        }
    }
}
