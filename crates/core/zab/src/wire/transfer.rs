//! The messages of a leader transfer, between servers that have announced support for them.

use proto::jute::{Put, Reader};
use proto::{ServerId, SessionId};

use super::Error;
use crate::TransferError;

/// The data of a TRANSFER packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Transfer {
    /// From a learner: an operator wants this server, or any other, to lead.
    Request(Option<ServerId>),
    /// From the leader: hold new requests back, and answer when the others are done.
    Prepare,
    /// From a learner: none of its requests is in flight.
    Ready,
    /// From the leader: these sessions are connected to other servers.
    Elsewhere(Vec<SessionId>),
    /// From the leader: follow this server now.
    HandOver(ServerId),
    /// From the leader: it goes on leading.
    Cancel(TransferError),
}

impl Transfer {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Transfer::Request(None) => out.put_u8(0),
            Transfer::Request(Some(target)) => {
                out.put_u8(1);
                out.put_i64(target.0);
            }
            Transfer::Prepare => out.put_u8(2),
            Transfer::Ready => out.put_u8(3),
            Transfer::Elsewhere(sessions) => {
                out.put_u8(4);
                sessions.iter().for_each(|session| out.put_i64(session.0));
            }
            Transfer::HandOver(successor) => {
                out.put_u8(5);
                out.put_i64(successor.0);
            }
            Transfer::Cancel(why) => {
                out.put_u8(6);
                out.put_u8(*why as u8);
            }
        }
    }

    pub(super) fn decode(data: &[u8]) -> Result<Self, Error> {
        let mut r = Reader::new(data);
        Ok(match r.u8()? {
            0 => Transfer::Request(None),
            1 => Transfer::Request(Some(ServerId(r.i64()?))),
            2 => Transfer::Prepare,
            3 => Transfer::Ready,
            4 => {
                let sessions = (0..r.remaining().len() / 8).map(|_| r.i64().map(SessionId));
                Transfer::Elsewhere(sessions.collect::<Result<_, _>>()?)
            }
            5 => Transfer::HandOver(ServerId(r.i64()?)),
            6 => Transfer::Cancel(TransferError::from_code(r.u8()?)),
            _ => return Err(Error::MissingData(super::PacketKind::Transfer)),
        })
    }
}
