use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use proto::ServerId;
use tracing::{info, warn};
use zab::wire::{HostPort, Notification};

use super::context::ElectionContext;
use super::{ElectionEvent, ElectionSettings, handshake, members};
use crate::accept::{accept, open, to_open};
use net::wait_for_own_name;

/// Between two attempts to get a port.
const BIND_PAUSE: Duration = Duration::from_secs(1);

/// The connections that votes travel on. See the [module](super::super).
#[derive(Debug)]
pub struct ElectionPort {
    context: Arc<ElectionContext>,
}

impl ElectionPort {
    /// Listens, and waits for something to say.
    ///
    /// # Errors
    /// When the system has no threads or sockets left. A port that is taken is an
    /// [event](ElectionEvent::PortFailed), because that may change. One of several addresses may
    /// fail: only when there is none left, nobody can reach this server.
    pub fn start(
        settings: ElectionSettings,
        events: Arc<dyn Fn(ElectionEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let port = ElectionPort { context: Arc::new(ElectionContext::new(settings, events)?) };
        let context = &port.context;
        let settings = &context.settings;
        // Before anybody can connect: a member that is not known yet would be a stranger for ever.
        for (member, addresses) in &settings.members {
            if *member != settings.me {
                members::add_member(context, *member, addresses.clone())?;
            }
        }
        let addresses = to_open(&settings.addresses, settings.listen_on_all_addresses);
        if addresses.is_empty() {
            context.may_connect.get_or_init(|| ());
            settings.is_binding.store(false, Ordering::Relaxed);
        }
        let left = Arc::new(AtomicUsize::new(addresses.len()));
        for address in addresses {
            let (listener, left) = (context.clone(), left.clone());
            context
                .listeners
                .spawn(format!("election {address}"), move || listen(&listener, &address, &left))?;
        }
        Ok(port)
    }

    /// Sends a notification as soon as there is a connection, and sees to it that there is one.
    /// A newer one to the same server takes the place of one that still waits.
    pub fn notify(&self, to: ServerId, notification: Notification) {
        if let Some(peer) = self.context.peer(to) {
            peer.send(notification);
        }
    }

    /// The server list has changed: `members` are all others that are in it, or about to be.
    ///
    /// # Errors
    /// When the system has no threads left.
    pub fn set_members(&self, members: &BTreeMap<ServerId, Vec<HostPort>>) -> io::Result<()> {
        members::set_members(&self.context, members)
    }

    /// Connects to all members that there is no connection to.
    pub fn reconnect(&self) {
        self.context.peers().iter().for_each(|peer| peer.want_link());
    }

    /// Closes everything and waits for the threads. Nobody can connect any more when the first
    /// connection ends: whoever notices that would call again, and wait for a vote.
    pub fn stop(&self) {
        self.context.shutdown.trigger();
        self.context.may_connect.get_or_init(|| ());
        self.context.listeners.join();
        self.context.peers().iter().for_each(|peer| peer.end());
        self.context.slots.close();
        self.context.threads.join();
    }
}

impl Drop for ElectionPort {
    fn drop(&mut self) {
        self.stop();
    }
}

fn listen(context: &Arc<ElectionContext>, address: &HostPort, left: &AtomicUsize) {
    let needs_name = !context.settings.listen_on_all_addresses;
    let settle = || context.settings.is_binding.store(false, Ordering::Relaxed);
    let sleep = |pause: Duration| {
        if !pause.is_zero() {
            settle();
        }
        context.shutdown.sleep(pause)
    };
    if needs_name && !wait_for_own_name(&address.host, sleep) {
        return;
    }
    context.may_connect.get_or_init(|| ());
    let mut attempt = 1;
    let listener = loop {
        match open("election", address, context.settings.listen_on_all_addresses) {
            Ok(listener) => break listener,
            Err(error) if attempt == context.settings.bind_attempts => {
                if left.fetch_sub(1, Ordering::Relaxed) == 1 {
                    return context.emit(ElectionEvent::PortFailed(error));
                }
                return warn!("{error}; listening on the other election addresses only");
            }
            Err(error) => warn!("Bind attempt {attempt} failed: {error}"),
        }
        if context.settings.bind_attempts == 0 {
            settle();
        }
        attempt = attempt.saturating_add(1);
        if !context.shutdown.sleep(BIND_PAUSE) {
            return;
        }
    };
    settle();
    info!("My election bind port: {}", listener.address);
    accept(&listener, &context.shutdown, |socket, from| handshake::receive(context, socket, from));
}
