//! The receiving end of watches.

use tokio::sync::mpsc::{UnboundedReceiver, WeakUnboundedSender};

use crate::Event;
use crate::driver::Command;
use crate::machine::{Input, WatcherId};

/// Receives the client's state changes and the events of the watches set with it.
///
/// Watches are set with [`crate::Client::watching`]. An event arrives before any reply that shows
/// the change. The queue is unbounded, so either consume the events or drop the watcher, which also
/// drops its watches.
#[derive(Debug)]
pub struct Watcher {
    pub(crate) id: WatcherId,
    pub(crate) events: UnboundedReceiver<Event>,
    /// Weak, so that a watcher alone does not keep the session open.
    pub(crate) commands: WeakUnboundedSender<Command>,
}

impl Watcher {
    /// The next event; `None` after the last event of a client that has ended. Cancel safe.
    pub async fn next(&mut self) -> Option<Event> {
        self.events.recv().await
    }

    /// The next event, if one is queued.
    pub fn try_next(&mut self) -> Option<Event> {
        self.events.try_recv().ok()
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        if let Some(commands) = self.commands.upgrade() {
            // If the driver has stopped, there is nothing to remove.
            let _ = commands.send(Command::Machine(Input::Forget(self.id)));
        }
    }
}
