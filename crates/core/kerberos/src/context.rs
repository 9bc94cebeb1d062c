//! GSS-API wrap tokens (RFC 4121, section 4.2).

use crate::{Cipher, Error, Key, rc4_hmac, usage};

/// The token id of a wrap token.
const WRAPPED: [u8; 2] = [5, 4];
const HEADER_BYTES: usize = 16;
/// Flags of the header.
const SENT_BY_ACCEPTOR: u8 = 1;
const IS_ENCRYPTED: u8 = 2;
/// The AcceptorSubkey flag.
const ACCEPTOR_SUBKEY: u8 = 4;

/// An established security context.
#[derive(Debug)]
pub struct Context {
    key: Key,
    side: Side,
    /// The sequence number of the next token to send.
    send_sequence: u64,
    /// The sequence number of the next token to receive.
    receive_sequence: u64,
}

/// The local role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Acceptor,
    Initiator { uses_acceptor_subkey: bool },
}

impl Side {
    /// The key usages for sending and for receiving.
    fn usages(self) -> (u32, u32) {
        match self {
            Side::Acceptor => (usage::ACCEPTOR, usage::INITIATOR),
            Side::Initiator { .. } => (usage::INITIATOR, usage::ACCEPTOR),
        }
    }

    fn flags(self) -> u8 {
        match self {
            Side::Acceptor => SENT_BY_ACCEPTOR,
            Side::Initiator { uses_acceptor_subkey: true } => ACCEPTOR_SUBKEY,
            Side::Initiator { uses_acceptor_subkey: false } => 0,
        }
    }
}

impl Context {
    pub(crate) fn new(key: Key, side: Side, send_sequence: u64, receive_sequence: u64) -> Self {
        Context { key, side, send_sequence, receive_sequence }
    }

    /// Wraps a message with integrity protection and without encryption.
    pub fn wrap(&mut self, message: &[u8]) -> Vec<u8> {
        if self.key.cipher() == Cipher::Rc4 {
            let (sequence, is_acceptor) = (self.send_sequence as u32, self.side == Side::Acceptor);
            self.send_sequence += 1;
            return rc4_hmac::wrap(self.key.bytes(), message, sequence, is_acceptor);
        }
        let mut header = [0; HEADER_BYTES];
        header[..2].copy_from_slice(&WRAPPED);
        header[2..4].copy_from_slice(&[self.side.flags(), 0xff]);
        header[8..].copy_from_slice(&self.send_sequence.to_be_bytes());
        self.send_sequence += 1;
        let sum = self.key.checksum(self.side.usages().0, &[message, &header]);
        // The checksum covers the header with a zero EC field.
        header[4..6].copy_from_slice(&(sum.len() as u16).to_be_bytes());
        [&header[..], message, &sum].concat()
    }

    /// Verifies the peer's next token and returns its message.
    ///
    /// # Errors
    /// [`Error`]
    pub fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, Error> {
        if self.key.cipher() == Cipher::Rc4 {
            let (sequence, is_acceptor) =
                (self.receive_sequence as u32, self.side != Side::Acceptor);
            self.receive_sequence += 1;
            return rc4_hmac::unwrap(self.key.bytes(), token, sequence, is_acceptor);
        }
        let Some((header, body)) = token.split_first_chunk::<HEADER_BYTES>() else {
            return Err(Error::Malformed("a wrap token"));
        };
        let flags = header[2];
        let [extra, rotation] = [4, 6].map(|at| u16::from_be_bytes([header[at], header[at + 1]]));
        if header[..2] != WRAPPED
            || (flags & SENT_BY_ACCEPTOR != 0) == (self.side == Side::Acceptor)
        {
            return Err(Error::Malformed("a wrap token"));
        }
        if header[8..] != self.receive_sequence.to_be_bytes() {
            return Err(Error::Malformed("the sequence number of a wrap token"));
        }
        self.receive_sequence += 1;
        let mut body = body.to_vec();
        let by = usize::from(rotation) % body.len().max(1);
        body.rotate_left(by);
        let extra = usize::from(extra);
        let mut signed_header = *header;
        let key_usage = self.side.usages().1;
        if flags & IS_ENCRYPTED != 0 {
            // The plaintext ends in a copy of the header with a zero RRC field.
            signed_header[6..8].fill(0);
            let plain = self.key.decrypt(key_usage, &body)?;
            let message = plain.strip_suffix(&signed_header);
            let message = message.and_then(|message| message.len().checked_sub(extra));
            let size = message.ok_or(Error::Malformed("an encrypted wrap token"))?;
            Ok(plain[..size].to_vec())
        } else {
            signed_header[4..8].fill(0);
            let size = body.len().checked_sub(extra).ok_or(Error::Malformed("a checksum"))?;
            let (message, sum) = body.split_at(size);
            let parts = [message, &signed_header];
            if self.key.is_checksum(key_usage, &parts, sum) {
                Ok(message.to_vec())
            } else {
                Err(Error::WrongKey)
            }
        }
    }
}
