//! Fields that only Oxkeeper servers exchange. They follow the fields that Java reads and begin
//! with a tag, so that foreign bytes are ignored.
//!
//! Release 0.3.0 reads by position, so fields that no longer vary are written as constants.

use proto::jute::{Put, Reader};
use proto::{ServerId, Zxid};

use crate::Epoch;
use crate::election::HistoryEnd;
use crate::history::{Fingerprint, RecordHash};
use crate::integrity::{EnsembleId, Integrity};

const TAG: i32 = 0x6f78_0001;
/// More digests than any server sends.
const DIGESTS_MAX: usize = 64;

/// What leader and learner add to FOLLOWERINFO, OBSERVERINFO and LEADERINFO.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Extension {
    /// The sender's heartbeat timeout, ms; 0 if it wants no heartbeats.
    pub heartbeat_timeout_ms: i64,
    /// The sender's ensemble.
    pub ensemble: Option<EnsembleId>,
    /// Whether the sender takes part in a [`super::Transfer`]. An observer master does not.
    pub supports_transfer: bool,
    /// Only from a leader or an observer master.
    pub upstream: Upstream,
    /// From a learner, the end of its history. From a leader, the point at which it would continue
    /// that history.
    pub history: Option<Fingerprint>,
}

/// What a learner has to know about the way to its leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Upstream {
    /// Whether the leader logs each reconnect of a session.
    pub logs_session_moves: bool,
    /// How long an observer master may go on after it has lost the leader, ms; 0 from a leader.
    pub detection_ms: i64,
    /// Whether the leader answers a REQUEST with the opcode `error` by SESSIONMOVED.
    pub refuses_on_request: bool,
    /// Whether the leader enforces users and roles.
    pub has_access_control: bool,
}

impl Extension {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.put_i32(TAG);
        out.put_i64(self.heartbeat_timeout_ms);
        put_ensemble(self.ensemble, out);
        out.put_bool(self.supports_transfer);
        out.put_bool(true); // knows READBARRIER
        // To 0.3.0 this says that a reconnect is committed before it is accepted, which no longer
        // holds. It gets the rules for a Java leader, and later releases read the last byte.
        out.put_bool(false);
        out.put_i64(self.upstream.detection_ms);
        out.put_bool(self.upstream.refuses_on_request);
        out.put_bool(self.upstream.has_access_control);
        out.put_bool(true); // enforces users and roles
        out.put_bool(true); // knows LOGGED
        if let Some(fingerprint) = self.history {
            put_fingerprint(fingerprint, out);
        }
        out.put_bool(self.upstream.logs_session_moves);
    }

    pub(super) fn decode(r: &mut Reader<'_>) -> Option<Self> {
        r.i32().ok().filter(|tag| *tag == TAG)?;
        let heartbeat_timeout_ms = r.i64().ok()?;
        let ensemble = ensemble(r)?;
        let supports_transfer = r.bool().ok()?;
        r.slice(1).ok()?;
        let mut upstream = upstream(r)?;
        r.slice(2).ok()?;
        let history = fingerprint(r);
        upstream.logs_session_moves |= r.bool().unwrap_or(false);
        Some(Extension { heartbeat_timeout_ms, ensemble, supports_transfer, upstream, history })
    }
}

/// -1 stands for a record or snapshot that is not known.
fn put_fingerprint(Fingerprint { zxid, record, snapshot }: Fingerprint, out: &mut Vec<u8>) {
    let (snapshot_zxid, digest) = snapshot.unwrap_or((Zxid(-1), 0));
    out.put_i64(zxid.0);
    out.put_i64(record.map_or(-1, |hash| hash.0.into()));
    out.put_i64(snapshot_zxid.0);
    out.put_i64(digest);
}

fn fingerprint(r: &mut Reader<'_>) -> Option<Fingerprint> {
    let zxid = Zxid(r.i64().ok()?);
    let record = u32::try_from(r.i64().ok()?).ok().map(RecordHash);
    let snapshot_zxid = Zxid(r.i64().ok()?);
    let digest = r.i64().ok()?;
    let snapshot = (snapshot_zxid >= Zxid::ZERO).then_some((snapshot_zxid, digest));
    Some(Fingerprint { zxid, record, snapshot })
}

fn upstream(r: &mut Reader<'_>) -> Option<Upstream> {
    Some(Upstream {
        logs_session_moves: r.bool().ok()?,
        detection_ms: r.i64().ok()?.max(0),
        refuses_on_request: r.bool().ok()?,
        has_access_control: r.bool().ok()?,
    })
}

/// The status that a server sends with each vote.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Status {
    /// Whether the sender's files can be relied on.
    pub integrity: Integrity,
    /// Whether the latest digest in the sender's history was not that of its tree.
    pub digest_differs: bool,
    /// Whether the sender's tree contradicts the digest of its own snapshot. It abstains then.
    pub has_failed_check: bool,
    /// Whether the sender wants the receiver's status in return.
    pub wants_reply: bool,
    /// The sender's accepted epoch.
    pub accepted: Epoch,
    /// Where the sender's own history ends, regardless of its vote.
    pub history_end: HistoryEnd,
    /// The sender's ensemble id.
    pub ensemble: Option<EnsembleId>,
    /// Digests of the sender's tree at recent zxids, the newest first.
    pub digests: Vec<(Zxid, i64)>,
    /// The sender's plaintext client port, or 0.
    pub client_port: u16,
    /// See [`crate::integrity::Recovered::copy_of`].
    pub copy_of: Option<ServerId>,
    /// Whether the sender's history has only sessions, and no node.
    pub is_unused: bool,
    /// `None` if the sender has heartbeats off.
    pub health: Option<Health>,
}

/// Whether a voter and its leader make progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Health {
    /// The leader for which the sender waits in vain, or did until its last role ended.
    pub waits_for: Option<ServerId>,
    /// Whether the sender has lately given way.
    pub has_given_way: bool,
    /// Whether the sender's process has lately stood still more than is normal.
    pub has_pauses: bool,
    /// Whether the sender has an established leader, or is one.
    pub serves: bool,
    /// Whether it has not served since it started, or since it last tried to join a leader or to lead.
    /// Its failure may then be its own fault, such as a firewall, a wrong password or a full disk.
    pub is_unproven: bool,
}

impl Health {
    fn encode(&self, out: &mut Vec<u8>) {
        out.put_i64(self.waits_for.map_or(-1, |server| server.0));
        out.put_i64(-1); // no second complaint
        for flag in [self.has_given_way, self.has_pauses, self.serves, self.is_unproven] {
            out.put_bool(flag);
        }
    }

    fn decode(r: &mut Reader<'_>) -> Option<Self> {
        let waits_for = server(r)?;
        server(r)?;
        Some(Health {
            waits_for,
            has_given_way: r.bool().ok()?,
            has_pauses: r.bool().ok()?,
            serves: r.bool().ok()?,
            // The preceding release ends before it.
            is_unproven: r.bool().unwrap_or(false),
        })
    }
}

impl Status {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.put_i32(TAG);
        match self.integrity {
            Integrity::Intact => out.put_u8(0),
            Integrity::New => out.put_u8(1),
            Integrity::Unsure => out.put_u8(2),
            Integrity::Uninitialized => out.put_u8(3),
            Integrity::Damaged { .. } | Integrity::Replaced { .. } => match self.integrity.lost() {
                None => out.put_u8(4),
                Some(lost) => {
                    out.put_u8(5);
                    put_history_end(lost, out);
                }
            },
        }
        out.put_bool(self.digest_differs);
        out.put_bool(self.has_failed_check);
        out.put_bool(false); // not isolated
        out.put_bool(self.wants_reply);
        out.put_i32(self.accepted.0 as i32);
        put_history_end(self.history_end, out);
        put_ensemble(self.ensemble, out);
        out.put_count(Some(self.digests.len()));
        for (zxid, digest) in &self.digests {
            out.put_i64(zxid.0);
            out.put_i64(*digest);
        }
        out.put_i32(self.client_port.into());
        // The second flag says that the sender enforces users and roles.
        for flag in [false, true, false] {
            out.put_bool(flag);
        }
        out.put_i64(self.copy_of.map_or(-1, |server| server.0));
        out.put_bool(self.is_unused);
        out.put_bool(true); // forwards requests
        if let Some(health) = self.health {
            health.encode(out);
        }
    }

    pub(super) fn decode(r: &mut Reader<'_>) -> Option<Self> {
        r.i32().ok().filter(|tag| *tag == TAG)?;
        let integrity = match r.u8().ok()? {
            0 => Integrity::Intact,
            1 => Integrity::New,
            2 => Integrity::Unsure,
            3 => Integrity::Uninitialized,
            5 => Integrity::of_lost(Some(history_end(r)?)),
            _ => Integrity::Damaged { had: None },
        };
        let (digest_differs, has_failed_check) = (r.bool().ok()?, r.bool().ok()?);
        r.slice(1).ok()?;
        let mut status = Status {
            integrity,
            digest_differs,
            has_failed_check,
            wants_reply: r.bool().ok()?,
            accepted: Epoch(u32::try_from(r.i32().ok()?).ok()?),
            history_end: history_end(r)?,
            ensemble: ensemble(r)?,
            digests: digests(r)?,
            client_port: r.i32().ok()?.try_into().unwrap_or(0),
            ..Status::default()
        };
        r.slice(3).ok()?;
        status.copy_of = server(r)?;
        status.is_unused = r.bool().ok()?;
        r.slice(1).ok()?;
        status.health = Health::decode(r);
        Some(status)
    }
}

/// The outer `None` is a message that ends too early.
fn server(r: &mut Reader<'_>) -> Option<Option<ServerId>> {
    let id = r.i64().ok()?;
    Some((id >= 0).then_some(ServerId(id)))
}

fn put_history_end(history_end: HistoryEnd, out: &mut Vec<u8>) {
    out.put_i64(history_end.peer_epoch);
    out.put_i64(history_end.zxid.0);
}

fn history_end(r: &mut Reader<'_>) -> Option<HistoryEnd> {
    Some(HistoryEnd { peer_epoch: r.i64().ok()?, zxid: Zxid(r.i64().ok()?) })
}

fn put_ensemble(id: Option<EnsembleId>, out: &mut Vec<u8>) {
    out.put_i64(id.map_or(0, |id| id.value as i64));
    out.put_bool(id.is_some_and(|id| id.is_confirmed));
}

/// The outer `None` is a message that ends too early.
fn ensemble(r: &mut Reader<'_>) -> Option<Option<EnsembleId>> {
    let value = r.i64().ok()? as u64;
    let is_confirmed = r.bool().ok()?;
    Some((value != 0).then_some(EnsembleId { value, is_confirmed }))
}

fn digests(r: &mut Reader<'_>) -> Option<Vec<(Zxid, i64)>> {
    let count = r.count().ok()?.filter(|count| *count <= DIGESTS_MAX)?;
    (0..count).map(|_| Some((Zxid(r.i64().ok()?), r.i64().ok()?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENSEMBLE: Option<EnsembleId> = Some(EnsembleId { value: u64::MAX, is_confirmed: true });

    #[test]
    fn a_status_is_read_whole_or_not_at_all() {
        use Integrity::{Damaged, Intact, New, Replaced, Uninitialized, Unsure};
        let history_end = HistoryEnd { peer_epoch: 3, zxid: Zxid::new(3, 9) };
        let (unknown, known) = (Damaged { had: None }, Damaged { had: Some(history_end) });
        let replaced = Replaced { recovery: Epoch(1 << 20) };
        for (at, integrity) in
            [Intact, New, Unsure, Uninitialized, unknown, known, replaced].into_iter().enumerate()
        {
            let status = Status {
                integrity,
                digest_differs: at == 0,
                has_failed_check: at == 1,
                wants_reply: at == 3,
                accepted: Epoch(4),
                history_end,
                ensemble: ENSEMBLE.filter(|_| at > 0),
                digests: vec![(Zxid::new(3, 8), -5); at],
                client_port: 2181,
                is_unused: at == 1,
                copy_of: (at == 2).then_some(ServerId(0)),
                health: None,
            };
            let health = Health {
                waits_for: (at == 0).then_some(ServerId(0)),
                has_given_way: at == 1,
                has_pauses: at == 2,
                serves: at == 3,
                is_unproven: at == 4,
            };
            let with_health = Status { health: Some(health), ..status.clone() };
            let mut bytes = Vec::new();
            with_health.encode(&mut bytes);
            assert_eq!(Status::decode(&mut Reader::new(&bytes)), Some(with_health));
            // Release 0.3.0 sends no last flag.
            let older = Status::decode(&mut Reader::new(&bytes[..bytes.len() - 1])).unwrap();
            assert_eq!(older.health, Some(Health { is_unproven: false, ..health }));
            let mut bytes = Vec::new();
            status.encode(&mut bytes);
            assert_eq!(Status::decode(&mut Reader::new(&bytes)), Some(status));
            assert!(
                (0..bytes.len())
                    .all(|len| Status::decode(&mut Reader::new(&bytes[..len])).is_none())
            );
        }
    }

    #[test]
    fn bytes_of_another_origin_are_no_extension() {
        let extension = Extension {
            heartbeat_timeout_ms: 1400,
            ensemble: ENSEMBLE,
            supports_transfer: true,
            upstream: Upstream {
                logs_session_moves: true,
                detection_ms: 1400,
                refuses_on_request: true,
                has_access_control: true,
            },
            history: None,
        };
        let record = Some(RecordHash(u32::MAX));
        let known = Fingerprint { zxid: Zxid(9), record, snapshot: Some((Zxid(4), -7)) };
        for fingerprint in [known, Fingerprint::default()] {
            let extension = Extension { history: Some(fingerprint), ..extension };
            let mut bytes = Vec::new();
            extension.encode(&mut bytes);
            assert_eq!(Extension::decode(&mut Reader::new(&bytes)), Some(extension));
        }
        let mut bytes = Vec::new();
        extension.encode(&mut bytes);
        assert_eq!(Extension::decode(&mut Reader::new(&bytes)), Some(extension));
        // 0.3.0 has no last byte, and says in another whether it logs moves.
        bytes.pop();
        let as_read_by_0_3_0 = Extension::decode(&mut Reader::new(&bytes)).unwrap();
        assert!(!as_read_by_0_3_0.upstream.logs_session_moves);
        let flag = bytes.len() - 13;
        bytes[flag] = 1;
        assert_eq!(Extension::decode(&mut Reader::new(&bytes)), Some(extension));
        bytes[0] ^= 1;
        assert_eq!(Extension::decode(&mut Reader::new(&bytes)), None);
    }
}
