//! The encoding of a vote, in the forms of all ZooKeeper releases since 3.3.

use proto::jute::{Put, Reader};
use proto::{ServerId, Zxid};

use super::{ConfigText, Error, Status};
use crate::ServerState;

/// The size of a notification before 3.4, without the peer epoch.
const WITHOUT_PEER_EPOCH: usize = 28;
/// The size of a notification of 3.4, whose version number means nothing.
const WITHOUT_VERSION: usize = 40;

/// A vote as sent between servers.
///
/// Source: `FastLeaderElection.buildMsg`, `WorkerReceiver.run`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notification {
    /// The sender's state.
    pub state: ServerState,
    /// The server it votes for or follows.
    pub leader: ServerId,
    /// The last zxid in that server's log.
    pub zxid: Zxid,
    /// The round of elections the sender is in (`electionEpoch`).
    pub round: i64,
    /// The current epoch of the proposed leader.
    pub peer_epoch: i64,
    /// The form of the message: 2 since 3.5, 1 in 3.4.6, 0 before.
    pub version: i32,
    /// The sender's committed configuration, since 3.5.
    pub config: Option<ConfigText>,
    /// The proposed configuration known to the sender. Only Oxkeeper servers send it; Java does not
    /// read that far.
    pub proposed: Option<ConfigText>,
    /// The status of an Oxkeeper server, after all other fields.
    pub status: Option<Box<Status>>,
}

impl Notification {
    /// The form that 3.5 to 3.9 send.
    pub const VERSION: i32 = 2;

    /// Appends the message in the form of 3.5 to 3.9.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.put_i32(self.state.code());
        out.put_i64(self.leader.0);
        out.put_i64(self.zxid.0);
        out.put_i64(self.round);
        out.put_i64(self.peer_epoch);
        out.put_i32(Self::VERSION);
        put_text(self.config.as_ref().map_or("", ConfigText::as_str), out);
        match (&self.proposed, &self.status) {
            (Some(proposed), _) => put_text(proposed.as_str(), out),
            (None, Some(_)) => out.put_i32(-1),
            (None, None) => {}
        }
        if let Some(status) = &self.status {
            status.encode(out);
        }
    }

    /// Reads a message in any form since 3.3. The size identifies the form.
    pub fn decode(message: &[u8]) -> Result<Self, Error> {
        let size = message.len();
        if size < WITHOUT_PEER_EPOCH {
            return Err(Error::NotificationTooShort(size));
        }
        let mut r = Reader::new(message);
        let state = r.i32()?;
        let leader = ServerId(r.i64()?);
        let zxid = Zxid(r.i64()?);
        let round = r.i64()?;
        let peer_epoch = if size == WITHOUT_PEER_EPOCH { zxid.0 >> 32 } else { r.i64()? };
        let has_version = size != WITHOUT_PEER_EPOCH && size != WITHOUT_VERSION;
        let version = if has_version { r.i32()? } else { 0 };
        let has_config = version > 1;
        let config = if has_config { Some(text(&mut r, size)?) } else { None };
        // Further fields of a later version are ignored.
        let proposed = if has_config { text(&mut r, size).ok() } else { None };
        let status = if has_config { Status::decode(&mut r).map(Box::new) } else { None };
        let state = ServerState::from_code(state).ok_or(Error::UnknownServerState(state))?;
        Ok(Notification {
            state,
            leader,
            zxid,
            round,
            peer_epoch,
            version,
            config,
            proposed,
            status,
        })
    }
}

fn put_text(text: &str, out: &mut Vec<u8>) {
    out.put_i32(text.len() as i32);
    out.extend_from_slice(text.as_bytes());
}

fn text(r: &mut Reader<'_>, size: usize) -> Result<ConfigText, Error> {
    let length = r.i32()?;
    if length < 0 || length as usize > size {
        return Err(Error::NotificationConfigLength { length, size });
    }
    Ok(ConfigText::from_bytes(r.slice(length as usize)?))
}
