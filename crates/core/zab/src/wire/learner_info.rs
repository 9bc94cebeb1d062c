//! The record with which a learner introduces itself, and the protocol versions.

use proto::ServerId;
use proto::jute::{Put, Reader};

use super::{Error, Extension, PacketKind};
use crate::PeerMisbehaved;

/// The protocol of 3.4 and later: epochs are agreed on before anything is synchronized.
pub const PROTOCOL_VERSION: i32 = 0x10000;

/// [`PROTOCOL_VERSION`] with cumulative ACKs and COMMITs.
///
/// A Java server only checks whether a version is below [`PROTOCOL_VERSION`]. It gets the plain
/// protocol, with one ACK and one COMMIT for each proposal.
pub const CUMULATIVE_ACKS_VERSION: i32 = 0x1_6f78;

/// The identity of a learner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LearnerInfo {
    /// Its id; `None` if omitted, which only releases before 3.4 do.
    pub server: Option<ServerId>,
    /// Its protocol version, see [`PROTOCOL_VERSION`] and [`CUMULATIVE_ACKS_VERSION`]; 1 if
    /// omitted.
    pub protocol_version: i32,
    /// The version of its committed configuration; 0 if omitted.
    pub config_version: i64,
    /// What an Oxkeeper server adds.
    pub extension: Option<Extension>,
}

impl LearnerInfo {
    /// Appends the record.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.put_i64(self.server.map_or(0, |server| server.0));
        out.put_i32(self.protocol_version);
        out.put_i64(self.config_version);
        if let Some(extension) = &self.extension {
            extension.encode(out);
        }
    }

    /// The learner's id, if it can learn from a server whose configuration has the version `ours`.
    ///
    /// # Errors
    /// When it speaks an older protocol, or has a newer configuration.
    pub fn check(&self, ours: i64) -> Result<ServerId, PeerMisbehaved> {
        let Some(server) = self.server.filter(|_| self.protocol_version >= PROTOCOL_VERSION) else {
            return Err(PeerMisbehaved::ProtocolTooOld(self.protocol_version));
        };
        if self.config_version > ours {
            return Err(PeerMisbehaved::NewerConfig { theirs: self.config_version, ours });
        }
        Ok(server)
    }

    /// Reads as much as there is: old releases send less (`LearnerHandler.run`).
    pub fn decode(kind: PacketKind, data: Option<&[u8]>) -> Result<Self, Error> {
        let mut info =
            LearnerInfo { server: None, protocol_version: 1, config_version: 0, extension: None };
        let Some(data) = data else { return Ok(info) };
        if data.len() < 8 {
            return Err(Error::DataLength { kind, length: data.len(), wanted: "at least 8" });
        }
        let mut r = Reader::new(data);
        info.server = Some(ServerId(r.i64()?));
        if data.len() >= 12 {
            info.protocol_version = r.i32()?;
        }
        if data.len() >= 20 {
            info.config_version = r.i64()?;
            info.extension = Extension::decode(&mut r);
        }
        Ok(info)
    }
}
