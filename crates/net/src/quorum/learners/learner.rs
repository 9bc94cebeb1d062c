use std::io::ErrorKind;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use zab::leader::{Item, LearnerId};
use zab::wire::{Error, FromLearner};

use super::hub::Hub;
use super::{LearnerEvent, LearnerPortSettings};
use crate::quorum::inbound::Inbound;
use crate::quorum::outlet::Outlet;
use crate::quorum::places::{CROWDED_OUT, Place};
use crate::quorum::stream::{Reading, Writing};
use crate::quorum::tracker::Tracker;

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
pub(super) fn serve(hub: &Hub, learner: &Learner, mut inbound: Inbound<Reading>, place: Place) {
    let mut place = Some(place);
    let end = loop {
        let mut packets = Vec::with_capacity(inbound.packets_guess());
        let result = take_packets(hub, learner, &mut inbound, &mut packets);
        if !packets.is_empty() {
            place = None;
            hub.tell(LearnerEvent::Packets(learner.id, packets));
        }
        if let Err(error) = result {
            break format!("it sent what no learner sends: {error}");
        }
        match inbound.fill() {
            Ok(0) => break "it closed the connection".to_owned(),
            Ok(_) => {}
            Err(error) if is_timeout(error.kind()) => {
                let silence_max = hub.settings.silence_max;
                if !learner.was_transferred_to_within(silence_max) {
                    break format!("it said nothing for {} ms", silence_max.as_millis());
                }
            }
            Err(error) => break error.to_string(),
        }
    };
    let is_crowded_out = place.is_some_and(|place| place.is_lost());
    learner.close(if is_crowded_out { CROWDED_OUT.to_owned() } else { end });
    learner.tracker.tell(&format!("learner {}", learner.id.0));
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
