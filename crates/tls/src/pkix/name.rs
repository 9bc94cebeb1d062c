use x509_parser::prelude::{AttributeTypeAndValue, X509Name};

use crate::subject;

/// A distinguished name in the form in which Java compares it: string type, letter case and runs
/// of blanks do not matter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name(Vec<Vec<Attribute>>);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Attribute {
    oid: Vec<u8>,
    /// The normalized text, or the bytes of a value that is no text.
    value: Result<String, Vec<u8>>,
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
        let normalize = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
        let text = subject::text(value).map(|text| normalize(text.to_lowercase()));
        Attribute {
            oid: attribute.attr_type().as_bytes().to_vec(),
            value: text.ok_or_else(|| value.data.to_vec()),
        }
    }
}
