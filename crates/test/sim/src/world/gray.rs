//! Gray failures: a server that runs and answers, but is of little or no use.

use proto::ServerId;
use zab::member::Member;
use zab::wire::PacketKind;

use super::World;
use super::event::Event;
use crate::network::Message;

/// With a small MTU, no packet with more data passes. Those that open a session have less.
const SMALL_PACKET_BYTES: usize = 80;
/// The share of packets that a lossy link has to send again, per mille.
const LOSS_PER_MILLE: i64 = 100;

/// What is wrong with a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Gray {
    /// Each write takes up to a heartbeat timeout.
    SlowDisk,
    /// No write and no read completes.
    HungDisk,
    /// The process runs for a tenth of the time.
    Starved,
    /// Its quorum connections stall at the first large packet.
    SmallMtu,
    /// Its quorum connections stall now and then, as TCP does when it retransmits.
    PacketLoss,
    /// Nothing passes its quorum port. Its election port is open.
    BlockedPort,
    /// A firewall drops the quorum connections that it opens.
    ShutIn,
}

impl Gray {
    pub(crate) const ALL: [(&str, Gray); 7] = [
        ("slow-disk", Gray::SlowDisk),
        ("hung-disk", Gray::HungDisk),
        ("starved", Gray::Starved),
        ("small-mtu", Gray::SmallMtu),
        ("packet-loss", Gray::PacketLoss),
        ("blocked-port", Gray::BlockedPort),
        ("shut-in", Gray::ShutIn),
    ];
}

impl World {
    pub(super) fn has_gray(&self, id: ServerId, gray: Gray) -> bool {
        self.machines[&id].gray == Some(gray)
    }

    pub(super) fn sicken(&mut self, id: ServerId, gray: Gray) {
        self.cure(id);
        self.note(format_args!("{id} has {gray:?}"));
        self.machine(id).gray = Some(gray);
        if gray == Gray::Starved {
            self.schedule(0, Event::Starve(id));
        }
    }

    /// What has waited goes on.
    pub(super) fn cure(&mut self, id: ServerId) {
        let Some(gray) = self.machine(id).gray.take() else { return };
        self.note(format_args!("{id} no longer has {gray:?}"));
        self.queue.retain(|_, event| !matches!(event, Event::Starve(at) if *at == id));
        for link in self.network.links_of(id) {
            for channel in 0..2 {
                for _ in 0..self.network.links[&link].channels[channel].in_flight.len() {
                    self.schedule(1, Event::Deliver { link, channel });
                }
            }
        }
        self.release_held(id);
    }

    pub(super) fn starve(&mut self, id: ServerId) {
        let period_ms = self.knobs.heartbeat_timeout_ms * 5 / 7;
        self.pause(id, period_ms * 9 / 10);
        self.schedule(period_ms, Event::Starve(id));
    }

    /// How long the next write of a server takes, ms.
    pub(super) fn disk_ms(&mut self, id: ServerId) -> i64 {
        let is_slow = self.has_gray(id, Gray::SlowDisk);
        let max_ms = if is_slow { self.knobs.heartbeat_timeout_ms } else { self.knobs.disk_max_ms };
        self.rng.between(0, max_ms)
    }

    /// Whether an event has to wait for a disk that hangs.
    pub(super) fn waits_for_hung_disk(&self, event: &Event) -> bool {
        matches!(event, Event::LogDone(id, _) | Event::EpochDone(id, _) | Event::SnapshotStep(id, _)
            if self.has_gray(*id, Gray::HungDisk))
    }

    fn link_has_gray(&self, link: u64, gray: Gray) -> bool {
        let link = self.network.links.get(&link);
        link.is_some_and(|link| {
            self.has_gray(link.leader, gray) || self.has_gray(link.learner, gray)
        })
    }

    /// The extra delay of the next packet on a link, ms.
    pub(super) fn retransmission_ms(&mut self, link: u64) -> i64 {
        let is_lost = self.link_has_gray(link, Gray::PacketLoss) && self.rng.chance(LOSS_PER_MILLE);
        if is_lost { self.rng.between(1, self.knobs.heartbeat_timeout_ms / 2) } else { 0 }
    }

    /// Whether the next message on a link cannot pass.
    pub(super) fn is_stuck(&self, id: u64, channel: usize) -> bool {
        let Some(link) = self.network.links.get(&id) else { return false };
        let is_large = |message: &Message| match message {
            Message::Packet(packet) => {
                matches!(
                    packet.kind,
                    PacketKind::Proposal | PacketKind::Inform | PacketKind::Request
                ) && packet.data.as_ref().is_some_and(|data| data.len() > SMALL_PACKET_BYTES)
                    || packet.kind == PacketKind::Snap
            }
            Message::Snapshot(_) => true,
        };
        let in_flight = &link.channels[channel].in_flight;
        let needs_large_packet = in_flight.front().is_some_and(is_large);
        self.has_gray(link.leader, Gray::BlockedPort)
            || (self.link_has_gray(id, Gray::SmallMtu) && needs_large_packet)
    }

    /// Cures all servers, and waits until none has a cause left to give way.
    pub(super) fn cure_all(&mut self) {
        self.ids().into_iter().for_each(|id| self.cure(id));
        self.let_pauses_end();
        let timeout_ms = self.knobs.heartbeat_timeout_ms;
        let is_starved = |world: &World| {
            world.machines.values().filter_map(|machine| machine.member()).any(Member::is_starved)
        };
        // The last pause is reported when it ends.
        self.run_until(self.now_ms + 1, |_| false);
        self.run_until(self.now_ms + 4 * timeout_ms, |world| !is_starved(world));
    }

    /// Makes one server sick for good, and checks that the others go on committing.
    pub(super) fn must_commit_beside_sick_server(&mut self) {
        let ids = self.ids();
        let leader = ids.iter().copied().find(|id| self.machines[id].leader().is_some());
        let other = self.rng.one_of(&ids);
        let victim = leader.filter(|_| self.rng.chance(800)).unwrap_or(other);
        if !self.can_do_without(victim) {
            return;
        }
        let (_, gray) = self.rng.one_of(&Gray::ALL);
        self.sicken(victim, gray);
        self.run_until(self.now_ms + self.knobs.heartbeat_timeout_ms, |_| false);
        // More than can be in flight, or be the new sessions of the clients.
        let wanted = self.invariants.committed.len() + 30;
        let mut timeout_ms = 15_000 + 60 * self.knobs.tick_ms;
        if gray == Gray::SmallMtu {
            // A large request that is stuck on its way to the leader holds up one follower. That is no
            // quorum, so each costs `syncLimit`.
            let limits = zab::Limits { tick_ms: self.knobs.tick_ms, ..Default::default() };
            timeout_ms += 30 * limits.sync_ms();
        }
        let commits = |world: &World| world.invariants.committed.len() >= wanted;
        if !self.run_until(self.now_ms + timeout_ms, commits) && self.invariants.violation.is_none()
        {
            let what = format!("server {victim} has {gray:?}: {}", self.roles());
            self.violated("L6 a healthy majority commits", what);
        }
        self.cure_all();
    }
}
