//! Messages under a key that both sides have (RFC 4121, section 4.2).

use crate::{Cipher, Error, Key, rc4_hmac, usage};

/// What such a message begins with.
const WRAPPED: [u8; 2] = [5, 4];
const HEADER_BYTES: usize = 16;
/// Flags of the header.
const BY_ACCEPTOR: u8 = 1;
const IS_ENCRYPTED: u8 = 2;
/// The key is one that the service chose.
const WITH_OTHER_KEY: u8 = 4;

/// What both sides of a login know of each other.
#[derive(Debug)]
pub struct Context {
    key: Key,
    side: Side,
    /// The number of the next message of this side.
    own_sequence: u64,
    /// The number that the next message of the other side must have.
    other_sequence: u64,
}

/// Which side this is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Acceptor,
    Initiator { uses_other_key: bool },
}

impl Side {
    /// What keys are used for here and there.
    fn usages(self) -> (u32, u32) {
        match self {
            Side::Acceptor => (usage::ACCEPTOR, usage::INITIATOR),
            Side::Initiator { .. } => (usage::INITIATOR, usage::ACCEPTOR),
        }
    }

    fn flags(self) -> u8 {
        match self {
            Side::Acceptor => BY_ACCEPTOR,
            Side::Initiator { uses_other_key: true } => WITH_OTHER_KEY,
            Side::Initiator { uses_other_key: false } => 0,
        }
    }
}

impl Context {
    pub(crate) fn new(key: Key, side: Side, own_sequence: u64, other_sequence: u64) -> Self {
        Context { key, side, own_sequence, other_sequence }
    }

    /// A message that everybody can read, and nobody else can have written.
    pub fn wrap(&mut self, message: &[u8]) -> Vec<u8> {
        if self.key.cipher() == Cipher::Rc4 {
            let (sequence, is_acceptor) = (self.own_sequence as u32, self.side == Side::Acceptor);
            self.own_sequence += 1;
            return rc4_hmac::wrap(self.key.bytes(), message, sequence, is_acceptor);
        }
        let mut header = [0; HEADER_BYTES];
        header[..2].copy_from_slice(&WRAPPED);
        header[2..4].copy_from_slice(&[self.side.flags(), 0xff]);
        header[8..].copy_from_slice(&self.own_sequence.to_be_bytes());
        self.own_sequence += 1;
        let sum = self.key.checksum(self.side.usages().0, &[message, &header]);
        // The checksum was made with zero in the place of its length.
        header[4..6].copy_from_slice(&(sum.len() as u16).to_be_bytes());
        [&header[..], message, &sum].concat()
    }

    /// What the other side said, if it is the next thing that it said.
    ///
    /// # Errors
    /// [`Error`]
    pub fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, Error> {
        if self.key.cipher() == Cipher::Rc4 {
            let (sequence, is_acceptor) = (self.other_sequence as u32, self.side != Side::Acceptor);
            self.other_sequence += 1;
            return rc4_hmac::unwrap(self.key.bytes(), token, sequence, is_acceptor);
        }
        let Some((header, body)) = token.split_first_chunk::<HEADER_BYTES>() else {
            return Err(Error::Unreadable("a wrapped message"));
        };
        let flags = header[2];
        let [extra, turned] = [4, 6].map(|at| u16::from_be_bytes([header[at], header[at + 1]]));
        if header[..2] != WRAPPED || (flags & BY_ACCEPTOR != 0) == (self.side == Side::Acceptor) {
            return Err(Error::Unreadable("a wrapped message"));
        }
        if header[8..] != self.other_sequence.to_be_bytes() {
            return Err(Error::Unreadable("the number of a wrapped message"));
        }
        self.other_sequence += 1;
        let mut body = body.to_vec();
        let by = usize::from(turned) % body.len().max(1);
        body.rotate_left(by);
        let extra = usize::from(extra);
        let mut signed_header = *header;
        let used_for = self.side.usages().1;
        match flags & IS_ENCRYPTED != 0 {
            true => {
                // The header stands at the end once more, without the turn.
                signed_header[6..8].fill(0);
                let plain = self.key.decrypt(used_for, &body)?;
                let message = plain.strip_suffix(&signed_header);
                let message = message.and_then(|message| message.len().checked_sub(extra));
                let size = message.ok_or(Error::Unreadable("a sealed message"))?;
                Ok(plain[..size].to_vec())
            }
            false => {
                signed_header[4..8].fill(0);
                let size = body.len().checked_sub(extra).ok_or(Error::Unreadable("a checksum"))?;
                let (message, sum) = body.split_at(size);
                let parts = [message, &signed_header];
                match self.key.is_checksum(used_for, &parts, sum) {
                    true => Ok(message.to_vec()),
                    false => Err(Error::WrongKey),
                }
            }
        }
    }
}
