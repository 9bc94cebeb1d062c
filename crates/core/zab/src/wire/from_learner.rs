//! The messages from a learner to its leader, and their conversion to and from packets.

use std::sync::Arc;

use proto::jute::{Put, Reader};
use proto::{Id, SessionId, Zxid};

use super::from_leader::{bytes, epoch, needed};
use super::{Error, LearnerInfo, PacketKind, Payload, QuorumPacket, Transfer};
use crate::Epoch;

/// A client request that a learner forwards to the leader (`Learner.request`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForwardedRequest {
    session: SessionId,
    cxid: i32,
    op: i32,
    /// The header and the request's record, in wire format.
    data: Payload,
    authinfo: Option<Arc<[Id]>>,
}

/// A packet from a learner to its leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FromLearner {
    /// A follower identifies itself.
    FollowerInfo {
        /// The last epoch it promised.
        accepted_epoch: Epoch,
        /// Its id and versions.
        info: LearnerInfo,
    },
    /// An observer identifies itself.
    ObserverInfo {
        /// The last epoch it promised.
        accepted_epoch: Epoch,
        /// Its id and versions.
        info: LearnerInfo,
    },
    /// The proposed epoch is promised, durably.
    AckEpoch {
        /// The epoch whose history it has; `None` if it had promised this epoch already, which
        /// must not count again.
        current_epoch: Option<Epoch>,
        /// The last zxid in its log.
        last_zxid: Zxid,
    },
    /// Durable up to here. Counter 0 is the answer to NEWLEADER or UPTODATE.
    Ack {
        /// The zxid.
        zxid: Zxid,
    },
    /// The answer to a PING.
    Ping {
        /// The zxid of the PING.
        zxid: Zxid,
        /// The touched sessions, see [`super::decode_touched`].
        touched: Payload,
    },
    /// A PING without zxid and data, which answers nothing. Only for a leader that has asked for
    /// it.
    Heartbeat,
    /// A session wants to move here.
    Revalidate {
        /// The session.
        session: SessionId,
        /// Its timeout, ms.
        timeout_ms: i32,
    },
    /// A client's request for the leader.
    Request(ForwardedRequest),
    /// A step of a leader transfer. Only for a leader that has announced support.
    Transfer(Transfer),
    /// Asks for a read barrier, one at a time. Only for a leader that has announced support.
    ReadBarrier,
    /// Before ACKEPOCH: its history cannot be continued. Only for a leader that has sent a
    /// fingerprint.
    NeedSnapshot,
}

impl FromLearner {
    /// Converts the message to a packet.
    pub fn to_packet(&self) -> QuorumPacket {
        use PacketKind as Kind;
        let none = Zxid(-1);
        let (kind, zxid, data) = match self {
            FromLearner::FollowerInfo { accepted_epoch, info } => {
                (Kind::FollowerInfo, accepted_epoch.start(), bytes(|out| info.encode(out)))
            }
            FromLearner::ObserverInfo { accepted_epoch, info } => {
                (Kind::ObserverInfo, accepted_epoch.start(), bytes(|out| info.encode(out)))
            }
            FromLearner::AckEpoch { current_epoch, last_zxid } => {
                let epoch = current_epoch.map_or(-1, |epoch| epoch.0 as i32);
                (Kind::AckEpoch, *last_zxid, bytes(|out| out.put_i32(epoch)))
            }
            FromLearner::Ack { zxid } => return QuorumPacket::new(Kind::Ack, *zxid, None),
            FromLearner::Heartbeat => return QuorumPacket::new(Kind::Ping, none, None),
            FromLearner::NeedSnapshot => return QuorumPacket::new(Kind::NeedSnapshot, none, None),
            FromLearner::ReadBarrier => return QuorumPacket::new(Kind::ReadBarrier, none, None),
            FromLearner::Ping { zxid, touched } => (Kind::Ping, *zxid, touched.clone()),
            FromLearner::Revalidate { session, timeout_ms } => {
                let data = bytes(|out| {
                    out.put_i64(session.0);
                    out.put_i32(*timeout_ms);
                });
                (Kind::Revalidate, none, data)
            }
            FromLearner::Transfer(step) => (Kind::Transfer, none, bytes(|out| step.encode(out))),
            FromLearner::Request(request) => return request.clone().into_packet(),
        };
        QuorumPacket::new(kind, zxid, Some(data))
    }

    /// As [`FromLearner::to_packet`]. Moves the request: sharing it would cost an allocation.
    pub fn into_packet(self) -> QuorumPacket {
        match self {
            FromLearner::Request(request) => request.into_packet(),
            other => other.to_packet(),
        }
    }

    /// Decodes the message in a packet.
    pub fn from_packet(packet: QuorumPacket) -> Result<Self, Error> {
        let QuorumPacket { kind, zxid, data, authinfo } = packet;
        Ok(match kind {
            PacketKind::FollowerInfo => FromLearner::FollowerInfo {
                accepted_epoch: epoch(kind, zxid)?,
                info: LearnerInfo::decode(kind, data.as_deref())?,
            },
            PacketKind::ObserverInfo => FromLearner::ObserverInfo {
                accepted_epoch: epoch(kind, zxid)?,
                info: LearnerInfo::decode(kind, data.as_deref())?,
            },
            PacketKind::AckEpoch => {
                let number = Reader::new(&needed(kind, data)?).i32()?;
                let current_epoch = match number {
                    -1 => None,
                    0.. => Some(Epoch(number as u32)),
                    _ => return Err(Error::Epoch { kind, epoch: number.into() }),
                };
                FromLearner::AckEpoch { current_epoch, last_zxid: zxid }
            }
            PacketKind::Ack => FromLearner::Ack { zxid },
            PacketKind::Ping if zxid == Zxid(-1) && data.is_none() => FromLearner::Heartbeat,
            PacketKind::Ping => FromLearner::Ping { zxid, touched: needed(kind, data)? },
            PacketKind::Revalidate => {
                let data = needed(kind, data)?;
                let mut r = Reader::new(&data);
                FromLearner::Revalidate { session: SessionId(r.i64()?), timeout_ms: r.i32()? }
            }
            PacketKind::Transfer => FromLearner::Transfer(Transfer::decode(&needed(kind, data)?)?),
            PacketKind::NeedSnapshot => FromLearner::NeedSnapshot,
            PacketKind::ReadBarrier => FromLearner::ReadBarrier,
            PacketKind::Request => {
                FromLearner::Request(ForwardedRequest::decode(needed(kind, data)?, authinfo)?)
            }
            PacketKind::Proposal
            | PacketKind::Commit
            | PacketKind::Logged
            | PacketKind::Sync
            | PacketKind::Inform
            | PacketKind::CommitAndActivate
            | PacketKind::NewLeader
            | PacketKind::UpToDate
            | PacketKind::Diff
            | PacketKind::Trunc
            | PacketKind::Snap
            | PacketKind::LeaderInfo
            | PacketKind::InformAndActivate => return Err(Error::WrongDirection(kind)),
        })
    }
}

impl ForwardedRequest {
    /// Session, number and operation, bytes.
    const HEAD_LEN: usize = 16;

    /// The request `op` of `session`, which is `cxid` to its client and whose record is `body`;
    /// `authinfo` has the client's authenticated identities.
    pub fn new(
        session: SessionId,
        cxid: i32,
        op: i32,
        body: &[u8],
        authinfo: Option<Arc<[Id]>>,
    ) -> Self {
        let mut data = Vec::with_capacity(Self::HEAD_LEN + body.len());
        data.put_i64(session.0);
        data.put_i32(cxid);
        data.put_i32(op);
        data.extend_from_slice(body);
        ForwardedRequest { session, cxid, op, data: data.into(), authinfo }
    }

    /// The client's session.
    pub fn session(&self) -> SessionId {
        self.session
    }

    /// The client's xid.
    pub fn cxid(&self) -> i32 {
        self.cxid
    }

    /// The operation, see [`proto::OpCode`].
    pub fn op(&self) -> i32 {
        self.op
    }

    /// The client's authenticated identities.
    pub fn ids(&self) -> &[Id] {
        self.authinfo.as_deref().unwrap_or_default()
    }

    /// The request's record.
    pub fn body(&self) -> &[u8] {
        &self.data[Self::HEAD_LEN..]
    }

    fn into_packet(self) -> QuorumPacket {
        QuorumPacket {
            kind: PacketKind::Request,
            zxid: Zxid(-1),
            data: Some(self.data),
            authinfo: self.authinfo,
        }
    }

    fn decode(data: Payload, authinfo: Option<Arc<[Id]>>) -> Result<Self, Error> {
        let mut r = Reader::new(&data);
        let session = SessionId(r.i64()?);
        let cxid = r.i32()?;
        let op = r.i32()?;
        Ok(ForwardedRequest { session, cxid, op, data, authinfo })
    }
}
