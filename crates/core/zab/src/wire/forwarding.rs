//! The handshake of an election connection that carries an administrator's request, and no votes.
//!
//! The connection begins with [`FORWARDING_TAG`]. After quorum SASL comes one [`Forwarding`], which
//! is answered with one byte: 1 for yes, 0 for no.

use proto::ServerId;
use proto::jute::{self, Put, Reader};

use super::{Decoded, Error};

/// Stands in the place of the protocol version, so other servers close the connection.
pub const FORWARDING_TAG: [u8; 8] = *b"\xffoxfwd01";

/// A random number that is valid for one request to one server.
pub type Ticket = [u8; 16];

/// What a server says on a connection that began with [`FORWARDING_TAG`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Forwarding {
    /// Who the sender claims to be.
    pub sender: ServerId,
    /// The ticket of the request.
    pub ticket: Ticket,
    /// Whose request follows. `None` asks whether the receiver has issued the ticket to the sender.
    pub caller: Option<Vec<u8>>,
}

impl Forwarding {
    /// Appends the message.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.put_i64(self.sender.0);
        out.extend_from_slice(&self.ticket);
        out.put_buffer(self.caller.as_deref());
    }

    /// Reads the message from what was received so far.
    pub fn decode(received: &[u8]) -> Result<Decoded<Self>, Error> {
        let mut r = Reader::with_limits(received, jute::Limits::default());
        match read(&mut r) {
            Err(jute::Error::UnexpectedEnd { .. }) => Ok(Decoded::Incomplete),
            message => Ok(Decoded::Whole { value: message?, bytes: r.position() }),
        }
    }
}

fn read(r: &mut Reader<'_>) -> Result<Forwarding, jute::Error> {
    let sender = ServerId(r.i64()?);
    let mut ticket = Ticket::default();
    ticket.copy_from_slice(r.slice(size_of::<Ticket>())?);
    Ok(Forwarding { sender, ticket, caller: r.buffer()?.map(<[u8]>::to_vec) })
}
