//! Who asked for a transaction.
//!
//! It follows the digest, where Java and earlier releases read nothing: the byte `W`, a length of two
//! bytes, and that much UTF-8. The first line is the address, and each further one an identity.

use crate::Data;
use crate::jute::Reader;

const TAG: u8 = b'W';
const HEAD_LEN: usize = 3;

/// The address and the identities of a client. Clones share their memory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Writer(Data);

impl Writer {
    /// `None` if a text has a line break, or they are too long.
    pub fn new(address: &str, identities: &[impl AsRef<str>]) -> Option<Self> {
        let lines: Vec<_> =
            [address].into_iter().chain(identities.iter().map(AsRef::as_ref)).collect();
        let text = lines.join("\n");
        let fits = u16::try_from(text.len()).is_ok() && !lines.iter().any(|it| it.contains('\n'));
        fits.then(|| Writer(Data::new(text.as_bytes())))
    }

    /// The IP address.
    pub fn address(&self) -> &str {
        self.lines().next().unwrap_or_default()
    }

    /// Each as `scheme:name`.
    pub fn identities(&self) -> impl Iterator<Item = &str> {
        self.lines().skip(1)
    }

    /// The name of the first identity.
    pub fn user(&self) -> Option<&str> {
        self.identities().next().map(name_of)
    }

    /// Whether `text` is its address, one of its identities, or the name of one.
    pub fn is_named(&self, text: &str) -> bool {
        self.address() == text || self.identities().any(|it| it == text || name_of(it) == text)
    }

    /// Length on disk.
    pub fn encoded_len(&self) -> usize {
        HEAD_LEN + self.0.len()
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        let [high, low] = (self.0.len() as u16).to_be_bytes();
        out.extend_from_slice(&[TAG, high, low]);
        out.extend_from_slice(self.0.bytes().unwrap_or_default());
    }

    /// Leaves anything else unread.
    pub(crate) fn decode(r: &mut Reader<'_>) -> Option<Self> {
        let [TAG, high, low, ..] = *r.remaining() else { return None };
        let bytes = r.slice(HEAD_LEN + usize::from(u16::from_be_bytes([high, low]))).ok()?;
        Some(Writer(Data::new(&bytes[HEAD_LEN..])))
    }

    fn lines(&self) -> impl Iterator<Item = &str> {
        str::from_utf8(self.0.bytes().unwrap_or_default()).unwrap_or_default().split('\n')
    }
}

fn name_of(identity: &str) -> &str {
    identity.split_once(':').map_or(identity, |(_, name)| name)
}
