use tokio::sync::mpsc::{UnboundedReceiver, WeakUnboundedSender};

use crate::Event;
use crate::driver::Command;
use crate::machine::{Input, WatcherId};

/// Hears of changes of the client's state and of nodes that are watched with it.
///
/// Watches are set with [`crate::Client::watching`]. An event is here before any answer that shows
/// the change. Events wait here until they are taken, so take them, or drop the watcher: its
/// watches go with it.
#[derive(Debug)]
pub struct Watcher {
    pub(crate) id: WatcherId,
    pub(crate) events: UnboundedReceiver<Event>,
    /// Weak: a watcher alone does not keep a session.
    pub(crate) commands: WeakUnboundedSender<Command>,
}

impl Watcher {
    /// The next event; `None` when the client has ended and all is told. Cancel safe.
    pub async fn next(&mut self) -> Option<Event> {
        self.events.recv().await
    }

    /// The next event if it is here already.
    pub fn try_next(&mut self) -> Option<Event> {
        self.events.try_recv().ok()
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        if let Some(commands) = self.commands.upgrade() {
            // A client that has ended has forgotten it.
            let _ = commands.send(Command::Machine(Input::Forget(self.id)));
        }
    }
}
