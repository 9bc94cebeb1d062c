//! The metrics of learner connections.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use proto::{ServerId, Zxid};
use quorum_net::LearnerEvent;
use zab::leader::{Item, LearnerId};
use zab::wire::{FromLeader, FromLearner};

use super::{Basic, Counter, KeyedSummary, Metrics};
use crate::clock::{Clock, wall_ms};

/// The connections of a leader's learners.
#[derive(Debug, Default)]
pub(super) struct Learners(Mutex<BTreeMap<LearnerId, LearnerStats>>);

/// The statistics of a learner's connection (`LearnerHandler.getLearnerHandlerInfo`).
#[derive(Debug, Clone)]
pub struct LearnerStats {
    pub address: SocketAddr,
    /// When it connected, ms since 1970.
    pub since_ms: i64,
    pub waiting: i64,
    pub waiting_bytes: i64,
    pub received: i64,
    /// A snapshot or log replay counts as one packet.
    pub sent: i64,
    pub requests: i64,
    /// The last zxid sent to the learner.
    pub last_zxid: Option<Zxid>,
    /// The server id, which is the key of its summaries.
    key: String,
    /// The proposal whose ACK latency is being sampled, and when it was sent, in ms.
    timed: Option<(Zxid, i64)>,
    /// The in-flight metric that counts the learner while it synchronizes.
    syncs: Option<Basic>,
}

impl Learners {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<LearnerId, LearnerStats>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Metrics {
    /// The statistics of a learner's connection.
    pub(crate) fn learner(&self, learner: LearnerId) -> Option<LearnerStats> {
        self.learners.lock().get(&learner).cloned()
    }

    /// Resets the counters of all learners (`LearnerHandler.resetObserverConnectionStats`).
    pub(crate) fn reset_learners(&self) {
        for stats in self.learners.lock().values_mut() {
            stats.received = 0;
            stats.sent = 0;
            stats.requests = 0;
            stats.last_zxid = None;
        }
    }

    /// Drops the learners of the previous role.
    pub(crate) fn forget_learners(&self) {
        self.learners.lock().clear();
    }

    /// Records an event of a learner's connection.
    pub(crate) fn learner_event(&self, event: &LearnerEvent, clock: &Clock) {
        let mut learners = self.learners.lock();
        match event {
            LearnerEvent::Connected(learner, address) => {
                learners.insert(*learner, LearnerStats::new(*address));
            }
            LearnerEvent::Packets(learner, packets) => {
                let Some(stats) = learners.get_mut(learner) else { return };
                stats.received += packets.len() as i64;
                packets.iter().for_each(|packet| self.learner_packet(stats, packet, clock));
            }
            LearnerEvent::Leaving { learner, items, bytes, waited } => {
                let Some(stats) = learners.get_mut(learner) else { return };
                let items = *items as i64;
                let bytes = *bytes as i64;
                stats.waiting -= items;
                stats.waiting_bytes -= bytes;
                self.keyed(KeyedSummary::LearnerHandlerQpSize, &stats.key, items);
                let waited_ms = waited.as_millis() as i64;
                self.keyed(KeyedSummary::LearnerHandlerQpTimeMs, &stats.key, waited_ms);
            }
            LearnerEvent::Progress(_) | LearnerEvent::EntriesSent(_) => {}
            LearnerEvent::Disconnected(learner, _) => {
                learners.remove(learner);
            }
        }
    }

    fn learner_packet(&self, stats: &mut LearnerStats, packet: &FromLearner, clock: &Clock) {
        match packet {
            FromLearner::FollowerInfo { info, .. } | FromLearner::ObserverInfo { info, .. } => {
                stats.key = info.server.map_or(-1, |ServerId(id)| id).to_string();
            }
            FromLearner::Ack { zxid } => {
                // The first ACK answers NEWLEADER and ends the synchronization.
                stats.syncs = None;
                if let Some((_, sent_ms)) = stats.timed.take_if(|(timed, _)| *timed <= *zxid) {
                    let took_ms = clock.monotonic_ms() - sent_ms;
                    self.keyed(KeyedSummary::AckLatency, &stats.key, took_ms);
                }
            }
            FromLearner::Revalidate { .. } => self.count(Counter::RevalidateCount, 1),
            FromLearner::Request(_) => stats.requests += 1,
            FromLearner::AckEpoch { .. }
            | FromLearner::Ping { .. }
            | FromLearner::Heartbeat
            | FromLearner::NeedSnapshot
            | FromLearner::ReadBarrier
            | FromLearner::Transfer(_) => {}
        }
    }

    /// Records items that are queued for a learner.
    pub(crate) fn to_learner(&self, learner: LearnerId, items: &[Item], clock: &Clock) {
        let mut learners = self.learners.lock();
        let Some(stats) = learners.get_mut(&learner) else { return };
        stats.waiting += items.len() as i64;
        stats.waiting_bytes += items.iter().map(Item::size_bytes).sum::<usize>() as i64;
        stats.sent += items.len() as i64;
        stats.last_zxid = items.iter().rev().find_map(zxid_of).or(stats.last_zxid);
        let mut syncs = None;
        for item in items {
            match item {
                Item::Packet(FromLeader::Proposal(txn)) if stats.timed.is_none() => {
                    stats.timed = Some((txn.zxid, clock.monotonic_ms()));
                }
                Item::Packet(FromLeader::Diff { .. } | FromLeader::Trunc { .. }) => {
                    syncs = Some((Counter::DiffCount, Basic::InflightDiffCount));
                }
                Item::Snapshot { .. } | Item::Tree(_) => {
                    syncs = Some((Counter::SnapCount, Basic::InflightSnapCount));
                }
                _ => {}
            }
        }
        if let Some((counter, in_flight)) = syncs {
            stats.syncs = Some(in_flight);
            let same = learners.values().filter(|stats| stats.syncs == Some(in_flight)).count();
            self.count(counter, 1);
            self.basic(in_flight).add(same as i64);
        }
    }
}

impl LearnerStats {
    fn new(address: SocketAddr) -> Self {
        LearnerStats {
            address,
            since_ms: wall_ms(),
            waiting: 0,
            waiting_bytes: 0,
            received: 0,
            sent: 0,
            requests: 0,
            last_zxid: None,
            key: String::new(),
            timed: None,
            syncs: None,
        }
    }
}

/// The zxid that an item's last packet names.
fn zxid_of(item: &Item) -> Option<Zxid> {
    let zxid = match item {
        Item::Packet(packet) => packet.to_packet().zxid,
        Item::Entries { ends, recent, .. } => *recent.last().map(|txn| &txn.zxid).or(ends.last())?,
        Item::Tree(snapshot) => snapshot.plan.zxid,
        Item::Snapshot { zxid } => *zxid,
    };
    Some(zxid).filter(|zxid| *zxid > Zxid::ZERO)
}
