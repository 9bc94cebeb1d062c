//! Reads the name constraints extension. The parser of `x509-parser` drops a whole list if it
//! cannot read one entry, which would turn a restriction into none.

use x509_parser::prelude::{FromDer, GeneralName};

use super::{Certificate, Reason};
use crate::asn1::Value;

const NAME_CONSTRAINTS: &str = "2.5.29.30";
const SEQUENCE: u8 = 0x30;
const PERMITTED: u8 = 0xa0;
const EXCLUDED: u8 = 0xa1;
/// `minimum` with its default, which some CAs write out.
const MINIMUM_ZERO: &[u8] = &[0x80, 1, 0];

/// The name constraints of a CA; empty if it has none.
#[derive(Debug, Default)]
pub struct Subtrees<'a> {
    pub permitted: Vec<GeneralName<'a>>,
    pub excluded: Vec<GeneralName<'a>>,
    /// Some subtree has a minimum or maximum depth, which RFC 5280 forbids.
    pub has_depth: bool,
}

impl<'a> Subtrees<'a> {
    pub fn of(authority: &Certificate<'a>) -> Result<Self, Reason> {
        let mut extensions = authority.parsed.tbs_certificate.extensions().iter();
        match extensions.find(|one| one.oid.to_id_string() == NAME_CONSTRAINTS) {
            Some(extension) => Self::parse(extension.value).ok_or_else(Self::unsupported),
            None => Ok(Subtrees::default()),
        }
    }

    pub fn unsupported() -> Reason {
        Reason::Extension(format!("{NAME_CONSTRAINTS} (name constraints)"))
    }

    fn parse(der: &'a [u8]) -> Option<Self> {
        let whole = Value::parse(der).filter(|whole| whole.encoded == der && der[0] == SEQUENCE)?;
        let mut subtrees = Subtrees::default();
        for list in whole.members()? {
            let bases = match list.encoded[0] {
                PERMITTED if subtrees.permitted.is_empty() => &mut subtrees.permitted,
                EXCLUDED if subtrees.excluded.is_empty() => &mut subtrees.excluded,
                _ => return None,
            };
            for subtree in list.members()? {
                let fields = subtree.members().filter(|_| subtree.encoded[0] == SEQUENCE)?;
                let (base, depths) = fields.split_first()?;
                bases
                    .push(GeneralName::from_der(base.encoded).ok().map(|it| it.1).filter(is_base)?);
                subtrees.has_depth |= depths.iter().any(|depth| depth.encoded != MINIMUM_ZERO);
            }
        }
        Some(subtrees)
    }
}

fn is_base(name: &GeneralName<'_>) -> bool {
    match name {
        GeneralName::IPAddress(range) => matches!(range.len(), 4 | 8 | 16 | 32),
        GeneralName::RFC822Name(mail) => !matches!(mail.rsplit('@').next(), Some("" | ".")),
        GeneralName::URI(host) => is_host_name(host.strip_prefix('.').unwrap_or(host)),
        GeneralName::Invalid(..) => false,
        _ => true,
    }
}

/// Labels of letters, digits and hyphens that do not begin with a hyphen.
pub fn is_host_name(name: &str) -> bool {
    name.split('.').all(|label| {
        label.starts_with(|c: char| c.is_ascii_alphanumeric())
            && label.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-')
    })
}
