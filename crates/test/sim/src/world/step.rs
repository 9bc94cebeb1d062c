//! The event loop.

use std::panic::{AssertUnwindSafe, catch_unwind};

use peer::{Input, Output};
use proto::ServerId;

use super::World;
use super::event::Event;

/// More than any run needs: reaching it means a livelock.
const EVENTS_MAX: u64 = 400_000;
/// The most apply calls that a server may need after one input.
const APPLIES_MAX: usize = 100;

/// How often a write looks whether its disk still hangs.
const HUNG_DISK_POLL_MS: i64 = 50;

/// A peer's invariants are checked only at every so many events, because that scans its state.
const EVENTS_PER_SCAN: u64 = 8;

impl World {
    /// Runs until `until_ms`, `done`, or a violation.
    pub(super) fn run_until(&mut self, until_ms: i64, done: impl Fn(&World) -> bool) -> bool {
        while self.invariants.violation.is_none() {
            if self.events > EVENTS_MAX {
                self.violated("L5 no endless work", format!("more than {EVENTS_MAX} events"));
                break;
            }
            if done(self) {
                return true;
            }
            let Some((&(at_ms, number), _)) = self.queue.first_key_value() else { break };
            if at_ms > until_ms {
                break;
            }
            self.now_ms = self.now_ms.max(at_ms);
            if let Some(event) = self.queue.remove(&(at_ms, number)) {
                self.dispatch_or_report_panic(event);
            }
        }
        self.now_ms = self.now_ms.max(until_ms);
        false
    }

    /// A failed assertion of the product is a violation like any other, with seed and trace.
    fn dispatch_or_report_panic(&mut self, event: Event) {
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| self.dispatch(event))) {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("a panic");
            self.violated("A assertion", text.to_owned());
        }
    }

    fn dispatch(&mut self, event: Event) {
        self.events += 1;
        if let Some(point) = self.held_at(&event) {
            return self.holds.keep(point, event);
        }
        if let Some(resumes_ms) = self.paused(&event) {
            // Postponed events stay in order, but a server that resumes reads its pending input
            // before its timers fire.
            let late_ms = i64::from(matches!(event, Event::Timer(..)));
            return self.schedule(resumes_ms - self.now_ms + late_ms, event);
        }
        if self.waits_for_hung_disk(&event) {
            return self.schedule(HUNG_DISK_POLL_MS, event);
        }
        match event {
            Event::Timer(id, incarnation) => self.timer(id, incarnation),
            Event::Input(id, incarnation, input) => {
                if self.machines[&id].incarnation == incarnation {
                    self.feed(id, *input);
                }
            }
            Event::Vote { from, to } => self.vote_arrives(from, to),
            Event::Deliver { link, channel } => self.deliver(link, channel),
            Event::Connect { from, role, leader, attempt } => {
                self.connect(from, role, leader, attempt);
            }
            Event::Gone { at, link } => self.gone(at, link),
            Event::LogDone(id, incarnation) => self.log_done(id, incarnation),
            Event::EpochDone(id, incarnation) => self.epoch_done(id, incarnation),
            Event::Drained(id, incarnation) => self.drained(id, incarnation),
            Event::SnapshotStep(id, incarnation) => self.snapshot_step(id, incarnation),
            Event::Send(id, conn) => self.send_slice(id, conn),
            Event::Resume(id, conn) => self.serve_requests(id, conn),
            Event::Client(client) => self.client(client),
            Event::Frame { wire, channel } => self.frame_arrives(wire, channel),
            Event::Oracle => self.oracle(),
            Event::Fault => self.fault(),
            Event::InterruptReconfig => self.interrupt_reconfig(),
            Event::DiskSpaceFreed(id) => self.machine(id).disk.set_free_space(None),
            Event::Starve(id) => self.starve(id),
            Event::Cure(id) => self.cure(id),
            Event::Heal(pairs) => self.heal(&pairs),
            Event::Start(id) => self.start(id),
        }
    }

    /// Until when the target of an event is paused.
    fn paused(&self, event: &Event) -> Option<i64> {
        let id = match event {
            Event::Timer(id, _)
            | Event::Input(id, ..)
            | Event::Vote { to: id, .. }
            | Event::Gone { at: id, .. }
            | Event::LogDone(id, _)
            | Event::EpochDone(id, _)
            | Event::Drained(id, _)
            | Event::SnapshotStep(id, _)
            | Event::Send(id, _)
            | Event::Resume(id, _)
            | Event::Connect { leader: id, .. } => *id,
            Event::Deliver { link, channel } => self.network.links.get(link)?.ends(*channel).1,
            Event::Frame { wire, channel } => {
                let wire = self.network.wires.get(wire)?;
                let end_ms = match channel {
                    0 => self.machines[&wire.server].paused_until_ms,
                    _ => self.clients[wire.client].paused_until_ms,
                };
                let until_ms = end_ms.max(wire.stalled_until_ms);
                return (until_ms > self.now_ms).then_some(until_ms);
            }
            Event::Client(client) => {
                let until_ms = self.clients[*client].paused_until_ms;
                return (until_ms > self.now_ms).then_some(until_ms);
            }
            _ => return None,
        };
        let until_ms = self.machines[&id].paused_until_ms;
        (until_ms > self.now_ms).then_some(until_ms)
    }

    /// Passes an input to a server and executes its outputs.
    pub(super) fn feed(&mut self, id: ServerId, input: Input) {
        let now = self.machines[&id].now(self.now_ms);
        let Some(mut server) = self.machine(id).server.take() else { return };
        let committed = server.peer.member().and_then(|member| {
            let of_follower = || Some(member.observer_master()?.committed());
            member.leader().map(|leader| leader.committed()).or_else(of_follower)
        });
        server.announced_commit = committed.unwrap_or_default();
        server.peer.set_driver_memory(super::memory::RESERVED_BYTES);
        server.peer.prefetch([&input].into_iter(), &server.tree);
        server.peer.handle(now, input, &server.tree);
        let mut applies = 0;
        while server.peer.wants_apply() && applies < APPLIES_MAX {
            server.peer.apply(&mut server.tree, &mut server.watches);
            applies += 1;
        }
        let outputs: Vec<Output> = std::iter::from_fn(|| server.peer.poll_output()).collect();
        if self.events.is_multiple_of(EVENTS_PER_SCAN) {
            server.peer.assert_invariants();
        }
        self.machine(id).server = Some(server);
        if applies == APPLIES_MAX {
            self.violated("L5 no endless work", format!("server {id} wants to apply for ever"));
        }
        for output in outputs {
            self.on_output(id, output);
        }
        self.arm(id);
        self.check(id);
        self.check_pause(id);
    }

    /// As [`World::feed`], as something that happens later.
    pub(super) fn feed_later(&mut self, in_ms: i64, id: ServerId, input: Input) {
        let incarnation = self.machines[&id].incarnation;
        self.schedule(in_ms, Event::Input(id, incarnation, Box::new(input)));
    }

    fn arm(&mut self, id: ServerId) {
        let world_ms = self.now_ms;
        let machine = self.machine(id);
        let (ahead_ms, incarnation) = (machine.monotonic_ahead_ms, machine.incarnation);
        let Some(server) = &mut machine.server else { return };
        let Some(due_ms) = server.peer.poll_timeout().map(|due_ms| due_ms - ahead_ms) else {
            return;
        };
        if server.timer_ms.is_none_or(|set_ms| due_ms < set_ms || set_ms <= world_ms) {
            let due_ms = due_ms.max(world_ms + 1);
            server.timer_ms = Some(due_ms);
            self.schedule(due_ms - world_ms, Event::Timer(id, incarnation));
        }
    }

    fn timer(&mut self, id: ServerId, incarnation: u32) {
        let world_ms = self.now_ms;
        let now_ms = self.machines[&id].now(world_ms).monotonic_ms;
        let machine = self.machine(id);
        if machine.incarnation != incarnation {
            return;
        }
        let Some(server) = &mut machine.server else { return };
        // A timer that was replaced must not set another one, or they would add up.
        if server.timer_ms.take_if(|set_ms| *set_ms <= world_ms).is_none() {
            return;
        }
        match server.peer.poll_timeout() {
            Some(due_ms) if due_ms <= now_ms => self.feed(id, Input::Timeout),
            _ => self.arm(id),
        }
    }
}
