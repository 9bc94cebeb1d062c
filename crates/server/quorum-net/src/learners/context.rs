use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use net::LogRateLimiter;
use zab::leader::LearnerId;

use super::learner::Learner;
use super::settings::LearnerPortSettings;
use super::{HistorySource, LearnerEvent};
use crate::handshake_slots::HandshakeSlots;
use crate::shutdown::Shutdown;
use crate::thread_group::ThreadGroup;

/// How many learners may be connected. Each has two threads.
const LEARNERS_MAX: usize = 1000;

/// What all threads of a learner port share.
pub(super) struct PortContext {
    pub(super) settings: LearnerPortSettings,
    pub(super) history: Arc<dyn HistorySource>,
    events: Arc<dyn Fn(LearnerEvent) + Send + Sync>,
    learners: Mutex<BTreeMap<LearnerId, Arc<Learner>>>,
    pub(super) threads: ThreadGroup,
    pub(super) shutdown: Shutdown,
    pub(super) log_limiter: LogRateLimiter,
    /// Limits the connections that have not sent a packet yet.
    pub(super) slots: HandshakeSlots,
}

impl PortContext {
    pub(super) fn new(
        settings: LearnerPortSettings,
        history: Arc<dyn HistorySource>,
        events: Arc<dyn Fn(LearnerEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let (learners, log_limiter) = (Mutex::default(), LogRateLimiter::default());
        let (threads, shutdown) = (ThreadGroup::default(), Shutdown::new()?);
        let slots = HandshakeSlots::default();
        Ok(PortContext {
            settings,
            history,
            events,
            learners,
            threads,
            shutdown,
            log_limiter,
            slots,
        })
    }

    pub(super) fn emit(&self, event: LearnerEvent) {
        if !self.shutdown.is_triggered() {
            (self.events)(event);
        }
    }

    pub(super) fn learner(&self, id: LearnerId) -> Option<Arc<Learner>> {
        self.lock().get(&id).cloned()
    }

    pub(super) fn stop(&self) {
        self.shutdown.trigger();
        for learner in self.lock().values() {
            learner.close("this server has stopped serving learners".to_owned());
        }
        self.threads.join();
    }

    pub(super) fn add(&self, learner: &Arc<Learner>) -> io::Result<()> {
        let mut learners = self.lock();
        // Checked under the lock, so that `stop` sees every learner.
        if self.shutdown.is_triggered() {
            return Err(io::Error::other("this server has stopped serving learners"));
        }
        if learners.len() >= LEARNERS_MAX {
            return Err(io::Error::other(format!("{LEARNERS_MAX} learners are connected already")));
        }
        learners.insert(learner.id, learner.clone());
        Ok(())
    }

    pub(super) fn remove(&self, learner: &Learner) {
        self.lock().remove(&learner.id);
        self.emit(LearnerEvent::Disconnected(learner.id, learner.end()));
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<LearnerId, Arc<Learner>>> {
        self.learners.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for PortContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context").field("settings", &self.settings).finish_non_exhaustive()
    }
}
