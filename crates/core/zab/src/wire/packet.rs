//! The packet of the quorum port: its types and its encoding.

use std::fmt;
use std::sync::Arc;

use proto::jute::{Limits, Put, Reader};
use proto::{Id, Zxid};

use super::{AuthIdCache, Error, Payload};

/// What a prefix of a stream holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decoded<T> {
    /// A whole value at its start.
    Whole {
        /// The value.
        value: T,
        /// How many bytes it took.
        bytes: usize,
    },
    /// More bytes are needed.
    Incomplete,
}

macro_rules! packet_kinds {
    ($($(#[$doc:meta])* $name:ident $text:literal = $code:literal,)*) => {
        /// The types of packets on the quorum port (`Leader`).
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum PacketKind {
            $($(#[$doc])* $name = $code,)*
        }

        impl PacketKind {
            /// Every type.
            pub const ALL: &[PacketKind] = &[$(PacketKind::$name,)*];

            /// The type with this number.
            pub fn from_code(code: i32) -> Option<Self> {
                match code {
                    $($code => Some(PacketKind::$name),)*
                    _ => None,
                }
            }
        }

        impl fmt::Display for PacketKind {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self { $(PacketKind::$name => $text,)* })
            }
        }
    };
}

packet_kinds! {
    /// A learner forwards a client request.
    Request "REQUEST" = 1,
    /// The leader wants a transaction logged.
    Proposal "PROPOSAL" = 2,
    /// A learner has logged what it was told to.
    Ack "ACK" = 3,
    /// A transaction is committed.
    Commit "COMMIT" = 4,
    /// A keepalive; the answer lists the touched sessions.
    Ping "PING" = 5,
    /// A session changes its server.
    Revalidate "REVALIDATE" = 6,
    /// The answer to a forwarded sync.
    Sync "SYNC" = 7,
    /// Proposal and commit in one, for observers.
    Inform "INFORM" = 8,
    /// A configuration is committed.
    CommitAndActivate "COMMITANDACTIVATE" = 9,
    /// Everything before was synchronization.
    NewLeader "NEWLEADER" = 10,
    /// A follower introduces itself.
    FollowerInfo "FOLLOWERINFO" = 11,
    /// The epoch is established.
    UpToDate "UPTODATE" = 12,
    /// Synchronization by what is missing.
    Diff "DIFF" = 13,
    /// Synchronization that begins with a truncation.
    Trunc "TRUNC" = 14,
    /// Synchronization by a whole snapshot.
    Snap "SNAP" = 15,
    /// An observer introduces itself.
    ObserverInfo "OBSERVERINFO" = 16,
    /// The leader proposes an epoch.
    LeaderInfo "LEADERINFO" = 17,
    /// A learner promises an epoch.
    AckEpoch "ACKEPOCH" = 18,
    /// [`PacketKind::CommitAndActivate`] for observers.
    InformAndActivate "INFORMANDACTIVATE" = 19,
    /// A step of a leader transfer; only between Oxkeeper servers.
    Transfer "TRANSFER" = 0x6f78,
    /// A learner asks for a read barrier, or gets the answer; only between Oxkeeper servers.
    ReadBarrier "READBARRIER" = 0x6f79,
    /// A learner cannot continue its history; only between Oxkeeper servers.
    NeedSnapshot "NEEDSNAPSHOT" = 0x6f7a,
    /// The leader has logged a transaction itself; only between Oxkeeper servers.
    Logged "LOGGED" = 0x6f7b,
}

impl PacketKind {
    /// The number on the wire.
    pub fn code(self) -> i32 {
        self as i32
    }
}

/// One record on the quorum port, as it is framed; see [`super::FromLeader`] and
/// [`super::FromLearner`] for what it means.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumPacket {
    /// The type.
    pub kind: PacketKind,
    /// The zxid it refers to; -1 if there is none.
    pub zxid: Zxid,
    /// The payload, which depends on the type.
    pub data: Option<Payload>,
    /// The client's identities, in requests.
    pub authinfo: Option<Arc<[Id]>>,
}

impl QuorumPacket {
    /// A packet without authentication.
    pub fn new(kind: PacketKind, zxid: Zxid, data: Option<Payload>) -> Self {
        QuorumPacket { kind, zxid, data, authinfo: None }
    }

    /// Appends the record.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_front(out, self.kind, self.zxid, self.data.as_deref());
        out.put_count(self.authinfo.as_ref().map(|ids| ids.len()));
        self.authinfo.iter().flat_map(|ids| ids.iter()).for_each(|id| id.encode(out));
    }

    /// Reads the record at the start of what was received so far.
    pub fn decode(received: &[u8], limits: Limits) -> Result<Decoded<Self>, Error> {
        Self::decode_next(received, limits, &mut AuthIdCache::default(), Payload::copy_from_slice)
    }

    /// As [`QuorumPacket::decode`], for the next record of a connection. `keep` makes a payload of
    /// a part of `received`.
    pub fn decode_next(
        received: &[u8],
        limits: Limits,
        known: &mut AuthIdCache,
        keep: impl FnOnce(&[u8]) -> Payload,
    ) -> Result<Decoded<Self>, Error> {
        let mut r = Reader::with_limits(received, limits);
        let packet = match read(&mut r, known, keep) {
            Err(Error::Jute(proto::jute::Error::UnexpectedEnd { .. })) => {
                return Ok(Decoded::Incomplete);
            }
            other => other?,
        };
        Ok(Decoded::Whole { value: packet, bytes: r.position() })
    }
}

/// Appends a packet without authentication from borrowed data.
pub fn put_packet(out: &mut Vec<u8>, kind: PacketKind, zxid: Zxid, data: Option<&[u8]>) {
    put_front(out, kind, zxid, data);
    out.put_count(None);
}

fn put_front(out: &mut Vec<u8>, kind: PacketKind, zxid: Zxid, data: Option<&[u8]>) {
    out.put_i32(kind.code());
    out.put_i64(zxid.0);
    out.put_buffer(data);
}

fn read(
    r: &mut Reader<'_>,
    known: &mut AuthIdCache,
    keep: impl FnOnce(&[u8]) -> Payload,
) -> Result<QuorumPacket, Error> {
    let code = r.i32()?;
    // The type is refused at once: the rest of a garbage packet may never arrive.
    let kind = PacketKind::from_code(code).ok_or(Error::UnknownPacketType(code))?;
    let zxid = Zxid(r.i64()?);
    let data = r.buffer()?;
    let authinfo = known.read(r)?;
    Ok(QuorumPacket { kind, zxid, data: data.map(keep), authinfo })
}
