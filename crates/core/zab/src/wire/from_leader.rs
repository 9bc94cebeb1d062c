//! The messages from a leader to a learner, and their conversion to and from packets.

use proto::jute::{Put, Reader};
use proto::{OpCode, ServerId, SessionId, Txn, TxnHeader, TxnRecord, Zxid};

use super::{
    ConfigText, Error, Extension, PROTOCOL_VERSION, PacketKind, Payload, QuorumPacket, Transfer,
};
use crate::Epoch;

/// The data of the heartbeats that report something.
const UNHEARD: &[u8] = &[1];
const UNCOMMITTED: &[u8] = &[2];

/// A transaction with its zxid: header, body and digest as in the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProposedTxn {
    /// Its zxid.
    pub zxid: Zxid,
    /// The record.
    pub record: Payload,
}

impl ProposedTxn {
    /// The configuration that it puts in force, if it is a reconfiguration.
    pub fn config(&self) -> Option<ConfigText> {
        let header = TxnHeader::decode(&mut Reader::new(&self.record)).ok()?;
        if header.op != OpCode::Reconfig.code() {
            return None;
        }
        match TxnRecord::decode(&mut Reader::new(&self.record)).ok()?.txn {
            Txn::Reconfig { data, .. } => Some(ConfigText::from_bytes(data.bytes()?)),
            _ => None,
        }
    }
}

/// A packet from the leader to a learner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FromLeader {
    /// The epoch that the sender wants to lead.
    LeaderInfo {
        /// The epoch.
        epoch: Epoch,
        /// The leader's protocol version.
        protocol_version: i32,
        /// What an Oxkeeper leader adds for a learner that has sent its own.
        extension: Option<Extension>,
    },
    /// Transactions follow.
    Diff {
        /// The last committed zxid.
        zxid: Zxid,
    },
    /// Truncate the log after this zxid; transactions follow.
    Trunc {
        /// The last zxid to keep.
        zxid: Zxid,
    },
    /// A snapshot follows on the stream, then transactions.
    Snap {
        /// The last zxid in the snapshot.
        zxid: Zxid,
    },
    /// Synchronization is complete.
    NewLeader {
        /// The epoch.
        epoch: Epoch,
        /// The leader's last seen configuration.
        config: Option<ConfigText>,
    },
    /// The epoch is established: serve.
    UpToDate,
    /// A transaction to log and acknowledge.
    Proposal(ProposedTxn),
    /// A proposal is committed.
    Commit {
        /// Its zxid.
        zxid: Zxid,
    },
    /// The leader's log is durable up to this proposal, so each one up to it is committed as soon as
    /// this follower has logged it too. Only for a follower that has announced support.
    Logged {
        /// Its zxid.
        zxid: Zxid,
    },
    /// A configuration is committed.
    CommitAndActivate {
        /// The transaction with the configuration.
        zxid: Zxid,
        /// The designated leader.
        designated_leader: ServerId,
    },
    /// Log this committed transaction.
    Inform(ProposedTxn),
    /// [`FromLeader::CommitAndActivate`] with the transaction.
    InformAndActivate {
        /// The transaction with the configuration.
        txn: ProposedTxn,
        /// The designated leader.
        designated_leader: ServerId,
    },
    /// A keepalive that the learner answers.
    Ping {
        /// The leader's last proposal.
        zxid: Zxid,
    },
    /// A PING without a zxid, which wants no answer. Only for a learner that has asked for it.
    Heartbeat,
    /// A heartbeat from a leader to which this learner is silent. Earlier releases ignore its data,
    /// and take it for an ordinary one.
    Unheard,
    /// Likewise, from a leader that has this follower's ACK of a proposal and cannot commit it yet.
    Uncommitted,
    /// Whether a session is valid.
    Revalidate {
        /// The session.
        session: SessionId,
        /// Whether it is valid and now owned by this learner.
        valid: bool,
        /// The proposal with which the leader logs this reconnect. It is the packet's zxid, which
        /// Java sends as -1 and does not read.
        record: Option<Zxid>,
    },
    /// The oldest forwarded sync of this learner is done.
    Sync,
    /// A step of a leader transfer. Only for a learner that has announced support.
    Transfer(Transfer),
    /// The read barrier that this learner asked for is confirmed, and it was sent all commits before it.
    ReadBarrier,
}

impl FromLeader {
    /// Converts the message to a packet.
    pub fn to_packet(&self) -> QuorumPacket {
        use PacketKind as Kind;
        let none = Zxid(-1);
        let (kind, zxid, data) = match self {
            FromLeader::LeaderInfo { epoch, protocol_version, extension } => {
                let data = bytes(|out| {
                    out.put_i32(*protocol_version);
                    if let Some(extension) = extension {
                        extension.encode(out);
                    }
                });
                (Kind::LeaderInfo, epoch.start(), Some(data))
            }
            FromLeader::Diff { zxid } => (Kind::Diff, *zxid, None),
            FromLeader::Trunc { zxid } => (Kind::Trunc, *zxid, None),
            FromLeader::Snap { zxid } => (Kind::Snap, *zxid, None),
            FromLeader::NewLeader { epoch, config } => {
                let config =
                    config.as_ref().map(|text| Payload::copy_from_slice(text.as_str().as_bytes()));
                (Kind::NewLeader, epoch.start(), config)
            }
            FromLeader::UpToDate => (Kind::UpToDate, none, None),
            FromLeader::Proposal(txn) => (Kind::Proposal, txn.zxid, Some(txn.record.clone())),
            FromLeader::Commit { zxid } => (Kind::Commit, *zxid, None),
            FromLeader::Logged { zxid } => (Kind::Logged, *zxid, None),
            FromLeader::CommitAndActivate { zxid, designated_leader } => {
                let data = bytes(|out| out.put_i64(designated_leader.0));
                (Kind::CommitAndActivate, *zxid, Some(data))
            }
            FromLeader::Inform(txn) => (Kind::Inform, txn.zxid, Some(txn.record.clone())),
            FromLeader::InformAndActivate { txn, designated_leader } => {
                let data = bytes(|out| {
                    out.put_i64(designated_leader.0);
                    out.extend_from_slice(&txn.record);
                });
                (Kind::InformAndActivate, txn.zxid, Some(data))
            }
            FromLeader::Ping { zxid } => (Kind::Ping, *zxid, None),
            FromLeader::Heartbeat => (Kind::Ping, none, None),
            FromLeader::Unheard => (Kind::Ping, none, Some(Payload::from_static(UNHEARD))),
            FromLeader::Uncommitted => (Kind::Ping, none, Some(Payload::from_static(UNCOMMITTED))),
            FromLeader::Revalidate { session, valid, record } => {
                let data = bytes(|out| {
                    out.put_i64(session.0);
                    out.put_bool(*valid);
                });
                (Kind::Revalidate, record.unwrap_or(none), Some(data))
            }
            FromLeader::Transfer(step) => {
                (Kind::Transfer, none, Some(bytes(|out| step.encode(out))))
            }
            FromLeader::Sync => (Kind::Sync, Zxid::ZERO, None),
            FromLeader::ReadBarrier => (Kind::ReadBarrier, none, None),
        };
        QuorumPacket::new(kind, zxid, data)
    }

    /// As [`FromLeader::to_packet`]. Moves the transaction: sharing it would cost two atomic
    /// operations.
    pub fn into_packet(self) -> QuorumPacket {
        match self {
            FromLeader::Proposal(txn) => {
                QuorumPacket::new(PacketKind::Proposal, txn.zxid, Some(txn.record))
            }
            other => other.to_packet(),
        }
    }

    /// Decodes the message in a packet.
    pub fn from_packet(packet: QuorumPacket) -> Result<Self, Error> {
        let QuorumPacket { kind, zxid, data, .. } = packet;
        Ok(match kind {
            PacketKind::LeaderInfo => {
                let (protocol_version, extension) = match data.as_deref().map(Reader::new) {
                    Some(mut r) => (r.i32()?, Extension::decode(&mut r)),
                    None => (PROTOCOL_VERSION, None),
                };
                FromLeader::LeaderInfo { epoch: epoch(kind, zxid)?, protocol_version, extension }
            }
            PacketKind::Diff => FromLeader::Diff { zxid },
            PacketKind::Trunc => FromLeader::Trunc { zxid: position(kind, zxid)? },
            PacketKind::Snap => FromLeader::Snap { zxid: position(kind, zxid)? },
            PacketKind::NewLeader => FromLeader::NewLeader {
                epoch: epoch(kind, zxid)?,
                // A single byte is no configuration either (Learner.syncWithLeader).
                config: data
                    .filter(|text| text.len() > 1)
                    .map(|text| ConfigText::from_bytes(&text)),
            },
            PacketKind::UpToDate => FromLeader::UpToDate,
            PacketKind::Proposal => FromLeader::Proposal(txn(kind, zxid, data)?),
            PacketKind::Commit => FromLeader::Commit { zxid },
            PacketKind::Logged => FromLeader::Logged { zxid },
            PacketKind::CommitAndActivate => FromLeader::CommitAndActivate {
                zxid,
                designated_leader: ServerId(Reader::new(&needed(kind, data)?).i64()?),
            },
            PacketKind::Inform => FromLeader::Inform(txn(kind, zxid, data)?),
            PacketKind::InformAndActivate => {
                let data = needed(kind, data)?;
                let mut r = Reader::new(&data);
                let designated_leader = ServerId(r.i64()?);
                let record = data.slice(r.position()..);
                let txn = txn(kind, zxid, Some(record))?;
                FromLeader::InformAndActivate { txn, designated_leader }
            }
            PacketKind::Ping if zxid == Zxid(-1) => match data.as_deref() {
                Some(UNHEARD) => FromLeader::Unheard,
                Some(UNCOMMITTED) => FromLeader::Uncommitted,
                _ => FromLeader::Heartbeat,
            },
            PacketKind::Ping => FromLeader::Ping { zxid },
            PacketKind::Revalidate => {
                let data = needed(kind, data)?;
                let mut r = Reader::new(&data);
                let record = (zxid > Zxid::ZERO).then_some(zxid);
                FromLeader::Revalidate { session: SessionId(r.i64()?), valid: r.bool()?, record }
            }
            PacketKind::Transfer => FromLeader::Transfer(Transfer::decode(&needed(kind, data)?)?),
            PacketKind::Sync => FromLeader::Sync,
            PacketKind::ReadBarrier => FromLeader::ReadBarrier,
            PacketKind::Request
            | PacketKind::Ack
            | PacketKind::NeedSnapshot
            | PacketKind::FollowerInfo
            | PacketKind::ObserverInfo
            | PacketKind::AckEpoch => return Err(Error::WrongDirection(kind)),
        })
    }
}

/// The epoch in the upper half of a zxid, if it is one.
pub(super) fn epoch(kind: PacketKind, zxid: Zxid) -> Result<Epoch, Error> {
    let epoch = Epoch::of(zxid);
    if epoch > Epoch::MAX {
        return Err(Error::Epoch { kind, epoch: zxid.0 >> 32 });
    }
    Ok(epoch)
}

/// A position in a history is never negative.
fn position(kind: PacketKind, zxid: Zxid) -> Result<Zxid, Error> {
    epoch(kind, zxid).map(|_| zxid)
}

pub(super) fn needed(kind: PacketKind, data: Option<Payload>) -> Result<Payload, Error> {
    data.ok_or(Error::MissingData(kind))
}

pub(super) fn bytes(put: impl FnOnce(&mut Vec<u8>)) -> Payload {
    let mut out = Vec::new();
    put(&mut out);
    out.into()
}

/// A transaction whose header names the zxid of its packet.
fn txn(kind: PacketKind, zxid: Zxid, data: Option<Payload>) -> Result<ProposedTxn, Error> {
    let record = needed(kind, data)?;
    let header = TxnHeader::decode(&mut Reader::new(&record))?;
    if header.zxid != zxid {
        return Err(Error::ZxidMismatch { kind, packet: zxid, txn: header.zxid });
    }
    Ok(ProposedTxn { zxid: position(kind, zxid)?, record })
}
