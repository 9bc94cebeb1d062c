//! Fault injection and healing.

use proto::ServerId;

use super::event::Event;
use super::{Gray, World};

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    PowerLoss,
    Isolate,
    Split,
    OneWay,
    Pause,
    Reset,
    Wipe,
    Damage,
    Swap,
    RollBack,
    BackUp,
    Restore,
    Diverge,
    HalfOpen,
    DiskFull,
    Blackout,
    ClientReset,
    ClientStall,
    ClientPause,
    Transfer,
    Gray,
}

impl World {
    pub(super) fn fault(&mut self) {
        if !self.faulty {
            return;
        }
        let pause_ms = self.rng.between(1, 2 * self.knobs.fault_every_ms);
        self.schedule(pause_ms, Event::Fault);
        let faults = self.possible_faults();
        if faults.is_empty() {
            return;
        }
        let fault = self.rng.one_of(&faults);
        let ids = self.ids();
        let victim = self.victim(&ids);
        let ms = self.rng.between(1, 30) * self.knobs.tick_ms / 2;
        let number = self.faults;
        self.faults += 1;
        if self.without.contains(&number) {
            return;
        }
        self.note(format_args!("fault {number}: {fault:?}"));
        match fault {
            Fault::Kill => self.crash(victim, false, ms),
            Fault::PowerLoss => self.crash(victim, true, ms),
            Fault::Blackout => {
                for id in ids {
                    self.crash(id, true, ms);
                }
            }
            Fault::Isolate => self.cut(|a, b| a == victim || b == victim, ms),
            Fault::Split => {
                let side = self.rng.next();
                self.cut(move |a, b| (side >> a.0) & 1 != (side >> b.0) & 1, ms);
            }
            Fault::OneWay => {
                let other = self.rng.one_of(&ids);
                self.cut(move |a, b| a == victim && b == other, ms);
            }
            Fault::Pause => self.pause(victim, ms),
            Fault::Reset => {
                let links = self.network.links_of(victim);
                if !links.is_empty() {
                    let link = self.rng.one_of(&links);
                    self.note(format_args!("link {link} breaks"));
                    self.close_link(link);
                }
            }
            Fault::Wipe if self.can_lose_disk(victim) => self.lose_disk(victim, ms),
            Fault::Wipe => {}
            Fault::Damage => self.crash_and_damage(victim, ms),
            Fault::Swap => self.crash_and_swap(victim, ms),
            Fault::RollBack => self.roll_back(victim, ms),
            Fault::BackUp => self.back_up_all(),
            Fault::Restore => self.crash_and_restore(victim, ms),
            Fault::Diverge => self.diverge_if_spare(victim),
            Fault::HalfOpen => self.half_open(victim, ms),
            Fault::Transfer => {
                let target = Some(self.rng.one_of(&ids)).filter(|_| self.rng.chance(500));
                self.request_transfer(victim, target, false);
            }
            Fault::Gray => {
                let (_, gray) = self.rng.one_of(&Gray::ALL);
                self.sicken(victim, gray);
                self.schedule(2 * ms, Event::Cure(victim));
            }
            Fault::DiskFull => self.fill_disk(victim, ms),
            Fault::ClientReset | Fault::ClientStall | Fault::ClientPause => {
                self.client_fault(fault, ms);
            }
        }
    }

    pub(super) fn request_transfer(
        &mut self,
        at: ServerId,
        target: Option<ServerId>,
        is_leaving: bool,
    ) {
        self.note(format_args!("{at} is asked for a transfer to {target:?}"));
        let input = zab::member::Input::Transfer { target, is_leaving };
        self.feed_later(0, at, peer::Input::Member(input));
    }

    /// Faults on a leader expose more bugs.
    fn victim(&mut self, ids: &[ServerId]) -> ServerId {
        let leader = ids.iter().find(|id| self.machines[id].leader().is_some());
        match leader {
            Some(leader) if self.rng.chance(300) => *leader,
            _ => self.rng.one_of(ids),
        }
    }

    fn possible_faults(&self) -> Vec<Fault> {
        let knobs = &self.knobs;
        let all = [
            (knobs.crashes, Fault::Kill),
            (knobs.crashes, Fault::Kill),
            (knobs.power_losses, Fault::PowerLoss),
            (knobs.power_losses, Fault::PowerLoss),
            (knobs.power_losses && knobs.crashes, Fault::Blackout),
            (knobs.partitions, Fault::Isolate),
            (knobs.partitions, Fault::Split),
            (knobs.one_way, Fault::OneWay),
            (knobs.one_way, Fault::HalfOpen),
            (knobs.pauses, Fault::Pause),
            (knobs.resets, Fault::Reset),
            (knobs.wipes, Fault::Wipe),
            (knobs.damage, Fault::Damage),
            (knobs.damage, Fault::Damage),
            (knobs.damage, Fault::Damage),
            (knobs.damage, Fault::Swap),
            (knobs.damage, Fault::RollBack),
            (knobs.damage, Fault::BackUp),
            (knobs.damage, Fault::Restore),
            (knobs.divergence, Fault::Diverge),
            (knobs.full_disks, Fault::DiskFull),
            (knobs.client_faults, Fault::ClientReset),
            (knobs.client_faults, Fault::ClientStall),
            (knobs.client_faults, Fault::ClientPause),
            (knobs.transfers, Fault::Transfer),
            (knobs.transfers, Fault::Transfer),
            (knobs.transfers, Fault::Transfer),
            (knobs.gray, Fault::Gray),
            (knobs.gray, Fault::Gray),
            (knobs.gray, Fault::Gray),
            (knobs.gray, Fault::Gray),
        ];
        all.into_iter().filter(|(on, _)| *on).map(|(_, fault)| fault).collect()
    }

    /// Injects a fault into a client or its connection.
    fn client_fault(&mut self, fault: Fault, ms: i64) {
        let client = self.rng.index(self.clients.len());
        let until_ms = self.now_ms + ms;
        let Some(conn) = self.clients[client].conn else { return };
        self.note(format_args!("client {client} has {fault:?} for {ms}"));
        match fault {
            Fault::ClientReset => self.close_connection(client, conn),
            Fault::ClientPause => {
                let paused_until_ms = &mut self.clients[client].paused_until_ms;
                *paused_until_ms = until_ms.max(*paused_until_ms);
            }
            _ => {
                if let Some(wire) = self.network.wires.get_mut(&conn) {
                    wire.stalled_until_ms = until_ms.max(wire.stalled_until_ms);
                }
            }
        }
    }

    pub(super) fn pause(&mut self, id: ServerId, ms: i64) {
        self.note(format_args!("{id} pauses for {ms}"));
        let until_ms = self.now_ms + ms;
        let machine = self.machine(id);
        machine.paused_until_ms = machine.paused_until_ms.max(until_ms);
        if self.knobs.heartbeat_timeout_ms > 0 {
            let paused = zab::member::Input::Paused { paused_ms: ms };
            self.feed_later(ms, id, peer::Input::Member(paused));
        }
    }

    /// The followers of a server lose their connections to it at once. The server does not notice,
    /// and may receive nothing at all for a while.
    fn half_open(&mut self, leader: ServerId, ms: i64) {
        if self.rng.chance(500) {
            let pause_ms = self.rng.between(1, 12) * self.knobs.tick_ms;
            self.pause(leader, pause_ms);
        }
        self.cut(|a, b| a == leader || b == leader, ms);
        for id in self.network.links_of(leader) {
            if let Some(link) = self.network.links.remove(&id) {
                let delay_ms = self.delay();
                self.schedule(delay_ms, Event::Gone { at: link.learner, link: id });
            }
        }
    }

    /// Nothing more can be written, or a little.
    fn fill_disk(&mut self, id: ServerId, ms: i64) {
        let room_bytes = self.rng.one_of(&[0, 200, 5000]);
        self.note(format_args!("{id} has room for {room_bytes} bytes, for {ms}"));
        self.machine(id).disk.set_free_space(Some(room_bytes));
        self.schedule(ms, Event::DiskSpaceFreed(id));
    }

    fn cut(&mut self, apart: impl Fn(ServerId, ServerId) -> bool, ms: i64) {
        let ids = self.ids();
        let pairs: Vec<_> = ids
            .iter()
            .flat_map(|a| ids.iter().map(move |b| (*a, *b)))
            .filter(|(a, b)| a != b && apart(*a, *b) && !self.network.blocked.contains(&(*a, *b)))
            .collect();
        self.note(format_args!("nothing passes {pairs:?} for {ms}"));
        self.network.blocked.extend(pairs.iter().copied());
        self.schedule(ms, Event::Heal(pairs));
    }

    /// What was held back comes through, or the connection is found broken.
    pub(super) fn heal(&mut self, pairs: &[(ServerId, ServerId)]) {
        // Some may pass again already.
        let mut held: Vec<_> = pairs.to_vec();
        held.retain(|pair| self.network.blocked.remove(pair));
        let pairs = held;
        self.note(format_args!("everything passes {pairs:?} again"));
        for (from, to) in &pairs {
            self.link_up(*from, *to);
            self.schedule(0, Event::Vote { from: *from, to: *to });
        }
        let links: Vec<u64> = self.network.links.keys().copied().collect();
        for link in links {
            self.release(link, &pairs);
        }
    }

    fn release(&mut self, id: u64, pairs: &[(ServerId, ServerId)]) {
        for channel in 0..2 {
            let Some(link) = self.network.links.get(&id) else { return };
            let held = link.channels[channel].in_flight.len();
            if !pairs.contains(&link.ends(channel)) || held == 0 {
                continue;
            }
            if self.rng.chance(500) {
                return self.close_link(id);
            }
            for _ in 0..held {
                self.schedule(1, Event::Deliver { link: id, channel });
            }
        }
    }
}
