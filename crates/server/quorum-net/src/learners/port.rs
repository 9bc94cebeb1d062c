use std::io;
use std::sync::Arc;

use thiserror::Error;
use tracing::{info, warn};
use zab::leader::{Item, LearnerId};

use super::context::PortContext;
use super::settings::LearnerPortSettings;
use super::writer::send;
use super::{HistorySource, LearnerEvent, acceptor};
use crate::PortError;
use crate::accept::{open, to_open};

/// Why learners cannot be served.
#[derive(Debug, Error)]
pub enum LearnerPortError {
    /// This server has no quorum address.
    #[error("this server has no quorum address that learners could connect to")]
    NoAddress,
    /// No address can be bound; this is the last error.
    #[error(transparent)]
    Port(PortError),
    /// Threads or sockets are exhausted.
    #[error("cannot serve learners: {0}")]
    System(#[from] io::Error),
}

/// The connections to this server's learners. See the [crate documentation](crate).
#[derive(Debug)]
pub struct LearnerPort {
    context: Arc<PortContext>,
}

impl LearnerPort {
    /// Starts listening for learners.
    ///
    /// # Errors
    /// When no address can be bound. If only some fail, they are logged.
    pub fn start(
        settings: LearnerPortSettings,
        history: Arc<dyn HistorySource>,
        events: Arc<dyn Fn(LearnerEvent) + Send + Sync>,
    ) -> Result<Self, LearnerPortError> {
        let on_all = settings.listen_on_all_addresses;
        let addresses = to_open(&settings.addresses, on_all);
        let (listeners, errors): (Vec<_>, Vec<_>) = addresses
            .iter()
            .map(|address| open("quorum", address, on_all))
            .partition(Result::is_ok);
        let mut errors: Vec<PortError> = errors.into_iter().filter_map(Result::err).collect();
        if listeners.is_empty() {
            return Err(errors.pop().map_or(LearnerPortError::NoAddress, LearnerPortError::Port));
        }
        errors.iter().for_each(|error| warn!("{error}"));
        let port = LearnerPort { context: Arc::new(PortContext::new(settings, history, events)?) };
        for listener in listeners.into_iter().flatten() {
            info!("Quorum port {} is open for followers and observers", listener.address);
            acceptor::listen(&port.context, listener)?;
        }
        Ok(port)
    }

    /// Sends items to a learner in order. Never blocks.
    pub fn send(&self, to: LearnerId, items: Vec<Item>) {
        if let Some(learner) = self.context.learner(to) {
            send(&self.context, &learner, items);
        }
    }

    /// Closes a learner's connection, discarding unsent items.
    pub fn close(&self, learner: LearnerId) {
        if let Some(learner) = self.context.learner(learner) {
            learner.close("this server closed it".to_owned());
        }
    }

    /// Closes everything. It does not wait for a read of the history.
    pub fn stop(&self) {
        self.context.stop();
    }
}

impl Drop for LearnerPort {
    fn drop(&mut self) {
        self.stop();
    }
}
