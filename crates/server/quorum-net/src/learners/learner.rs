use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use zab::leader::{Item, LearnerId};

use super::settings::LearnerPortSettings;
use crate::sender::PacketSender;
use crate::stream::Writer;
use crate::tracker::Tracker;

/// A learner's connection.
#[derive(Debug)]
pub(super) struct Learner {
    pub(super) id: LearnerId,
    pub(super) sender: PacketSender<Item>,
    pub(super) writing: Writer,
    pub(super) tracker: Tracker,
    /// When a bulk transfer last made progress.
    transferred: Mutex<Option<Instant>>,
    /// Why the connection ended; the first reason wins.
    end: Mutex<Option<String>>,
}

impl Learner {
    pub(super) fn new(id: LearnerId, writing: Writer, settings: &LearnerPortSettings) -> Self {
        let sender = PacketSender::new(settings.waiting_max_bytes);
        let tracker = Tracker::new(settings.tracked_packets_max);
        Learner {
            id,
            sender,
            writing,
            tracker,
            transferred: Mutex::new(None),
            end: Mutex::new(None),
        }
    }

    pub(super) fn close(&self, why: String) {
        lock(&self.end).get_or_insert(why);
        self.writing.disconnect();
        self.sender.close();
    }

    pub(super) fn note_transfer(&self) {
        *lock(&self.transferred) = Some(Instant::now());
    }

    pub(super) fn was_transferred_to_within(&self, time: Duration) -> bool {
        lock(&self.transferred).is_some_and(|at| at.elapsed() < time)
    }

    /// Why the connection ended.
    pub(super) fn end(&self) -> String {
        lock(&self.end).clone().unwrap_or_default()
    }
}

fn lock<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}
