use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use proto::ServerId;
use tracing::{info, warn};
use zab::wire::{HostPort, Notification};

use super::context::ElectionContext;
use super::{
    ElectionEvent, ElectionSettings, ForwardError, MemberStream, forwarding, handshake, members,
};
use crate::accept::{accept, open, to_open};
use net::wait_for_own_name;

/// The delay between bind attempts.
const BIND_PAUSE: Duration = Duration::from_secs(1);

/// The election connections to all other servers. See the [crate documentation](crate).
#[derive(Debug)]
pub struct ElectionPort {
    context: Arc<ElectionContext>,
}

impl ElectionPort {
    /// Starts listening and creates the peers.
    ///
    /// # Errors
    /// When threads or sockets are exhausted. Binding is retried in the background, and
    /// [`ElectionEvent::PortFailed`] is emitted only if it fails for every address.
    pub fn start(
        settings: ElectionSettings,
        events: Arc<dyn Fn(ElectionEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let port = ElectionPort { context: Arc::new(ElectionContext::new(settings, events)?) };
        let context = &port.context;
        let settings = &context.settings;
        // Add members before listening, or an early connection would be taken for a non-member.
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

    /// Sends a notification, connecting first if necessary. It replaces an unsent notification to
    /// the same server.
    pub fn notify(&self, to: ServerId, notification: Notification) {
        if let Some(peer) = self.context.peer(to) {
            peer.send(notification);
        }
    }

    /// Opens a connection for a request to `member`, which gets it as
    /// [`ElectionEvent::Forwarded`]. It blocks.
    ///
    /// # Errors
    /// [`ForwardError`]
    pub fn forward(&self, member: ServerId, caller: Vec<u8>) -> Result<MemberStream, ForwardError> {
        forwarding::open(&self.context, member, caller)
    }

    /// Applies a membership change: `members` are all other current and joining members.
    ///
    /// # Errors
    /// When threads are exhausted.
    pub fn set_members(&self, members: &BTreeMap<ServerId, Vec<HostPort>>) -> io::Result<()> {
        members::set_members(&self.context, members)
    }

    /// Connects to every member that has no connection.
    pub fn reconnect(&self) {
        self.context.peers().iter().for_each(|peer| peer.want_link());
    }

    /// Replaces the connections to the members. Call it after an outage of the network: a
    /// connection that has survived it may wait for seconds until TCP retransmits.
    pub fn renew_links(&self) {
        self.context.peers().iter().for_each(|peer| peer.renew_link());
    }

    /// Ends the backoff between connection attempts to every member. Call it before a search for a
    /// leader: a voter that has restarted does not contact observers, and may be the next leader.
    pub fn reset_backoff(&self) {
        self.context.peers().iter().for_each(|peer| peer.reset_backoff());
    }

    /// Closes everything and joins the threads. The listeners close first: otherwise a disconnected
    /// server would reconnect and wait for a vote.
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
