use std::convert::Infallible;
use std::io::ErrorKind;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use zab::leader::{Item, LearnerId};
use zab::wire::{Error, FromLearner};

use super::hub::Hub;
use super::{LearnerEvent, LearnerPortSettings};
use crate::inbound::Inbound;
use crate::loan::{Borrower, lend};
use crate::outlet::Outlet;
use crate::places::{CROWDED_OUT, Place};
use crate::stream::{Reading, Writing};
use crate::tracker::Tracker;

const CLOSED: &str = "it closed the connection";

/// A learner's connection.
#[derive(Debug)]
pub(super) struct Learner {
    pub(super) id: LearnerId,
    pub(super) outlet: Outlet<Item>,
    pub(super) writing: Writing,
    pub(super) tracker: Tracker,
    /// When something was last transferred to it.
    transferred: Mutex<Option<Instant>>,
    /// Why the connection ended; the first reason is the true one.
    end: Mutex<Option<String>>,
}

impl Learner {
    pub(super) fn new(id: LearnerId, writing: Writing, settings: &LearnerPortSettings) -> Self {
        let outlet = Outlet::new(settings.waiting_max_bytes);
        let tracker = Tracker::new(settings.tracked_packets_max);
        Learner {
            id,
            outlet,
            writing,
            tracker,
            transferred: Mutex::new(None),
            end: Mutex::new(None),
        }
    }

    pub(super) fn close(&self, why: String) {
        lock(&self.end).get_or_insert(why);
        self.writing.hang_up();
        self.outlet.close();
    }

    pub(super) fn note_transfer(&self) {
        *lock(&self.transferred) = Some(Instant::now());
    }

    fn was_transferred_to_within(&self, time: Duration) -> bool {
        lock(&self.transferred).is_some_and(|at| at.elapsed() < time)
    }

    /// Why the connection ended.
    pub(super) fn end(&self) -> String {
        lock(&self.end).clone().unwrap_or_default()
    }
}

/// Reads what a learner says as long as its connection lives. It needs its place until its first packet.
pub(super) fn serve(
    hub: &Arc<Hub>,
    learner: &Arc<Learner>,
    inbound: Inbound<Reading>,
    place: Place,
) {
    let mut place = Some(place);
    let Err(end) = read(hub, learner, inbound, &mut place);
    let is_crowded_out = place.is_some_and(|place| place.is_lost());
    learner.close(if is_crowded_out { CROWDED_OUT.to_owned() } else { end });
    learner.tracker.tell(&format!("learner {}", learner.id.0));
}

fn read(
    hub: &Arc<Hub>,
    learner: &Arc<Learner>,
    mut inbound: Inbound<Reading>,
    place: &mut Option<Place>,
) -> Result<Infallible, String> {
    let mut borrower = hub.settings.borrower.as_deref();
    loop {
        deliver(hub, learner, &mut inbound, place)?;
        if let Some(borrower) = borrower.take_if(|_| place.is_none()) {
            inbound = let_read(hub, learner, borrower, inbound)?;
        }
        match inbound.fill() {
            Ok(0) => return Err(CLOSED.to_owned()),
            Ok(_) => {}
            Err(error) if is_timeout(error.kind()) => judge_silence(hub, learner)?,
            Err(error) => return Err(error.to_string()),
        }
    }
}

/// Leaves the reading to `borrower` as long as that wants it.
fn let_read(
    hub: &Arc<Hub>,
    learner: &Arc<Learner>,
    borrower: &dyn Borrower,
    inbound: Inbound<Reading>,
) -> Result<Inbound<Reading>, String> {
    let (its_hub, its_learner) = (hub.clone(), learner.clone());
    let tell = move |inbound: &mut _| deliver(&its_hub, &its_learner, inbound, &mut None);
    lend(borrower, inbound, CLOSED, tell).watch(hub.settings.silence_max, || {
        if let Err(why) = judge_silence(hub, learner) {
            learner.close(why);
        }
    })
}

/// The learner has said nothing for as long as it may, unless something was on its way to it.
fn judge_silence(hub: &Hub, learner: &Learner) -> Result<(), String> {
    let silence_max = hub.settings.silence_max;
    match learner.was_transferred_to_within(silence_max) {
        true => Ok(()),
        false => Err(format!("it said nothing for {} ms", silence_max.as_millis())),
    }
}

/// Tells what has come; the first packet makes `place` free.
fn deliver(
    hub: &Hub,
    learner: &Learner,
    inbound: &mut Inbound<Reading>,
    place: &mut Option<Place>,
) -> Result<(), String> {
    let mut packets = Vec::with_capacity(inbound.packets_guess());
    let result = take_packets(hub, learner, inbound, &mut packets);
    if !packets.is_empty() {
        *place = None;
        hub.tell(LearnerEvent::Packets(learner.id, packets));
    }
    result.map_err(|error| format!("it sent what no learner sends: {error}"))
}

fn take_packets(
    hub: &Hub,
    learner: &Learner,
    inbound: &mut Inbound<Reading>,
    packets: &mut Vec<FromLearner>,
) -> Result<(), Error> {
    while let Some(packet) = inbound.next_packet(hub.settings.limits)? {
        learner.tracker.received(packet.kind);
        packets.push(FromLearner::from_packet(packet)?);
    }
    Ok(())
}

fn is_timeout(error: ErrorKind) -> bool {
    matches!(error, ErrorKind::WouldBlock | ErrorKind::TimedOut)
}

fn lock<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}
