//! The list of active sessions with which a learner answers a PING.

use proto::SessionId;
use proto::jute::{Put, Reader};

use super::{Error, PacketKind};

/// A session that was active at a learner since the last ping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Touched {
    /// The session.
    pub session: SessionId,
    /// Its negotiated timeout, ms.
    pub timeout_ms: i32,
}

impl Touched {
    /// Its length in a PING, bytes.
    pub const LEN: usize = 12;
}

/// The data of a learner's PING (`Learner.ping`).
pub fn encode_touched(touched: &[Touched]) -> Vec<u8> {
    let mut out = Vec::with_capacity(touched.len() * Touched::LEN);
    for Touched { session, timeout_ms } in touched {
        out.put_i64(session.0);
        out.put_i32(*timeout_ms);
    }
    out
}

/// Reads the data of a learner's PING.
pub fn decode_touched(data: &[u8]) -> Result<Vec<Touched>, Error> {
    if !data.len().is_multiple_of(Touched::LEN) {
        let wanted = "a multiple of 12";
        return Err(Error::DataLength { kind: PacketKind::Ping, length: data.len(), wanted });
    }
    let mut r = Reader::new(data);
    let mut touched = Vec::with_capacity(data.len() / Touched::LEN);
    while !r.remaining().is_empty() {
        touched.push(Touched { session: SessionId(r.i64()?), timeout_ms: r.i32()? });
    }
    Ok(touched)
}
