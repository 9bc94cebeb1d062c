//! The thread of each peer: it connects and it says what is to be said.

use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tracing::{debug, info, warn};
use zab::wire::{HostPort, Notification, put_election_frame};

use super::greeting::{MESSAGE_MAX_BYTES, read_notifications};
use super::hub::Hub;
use super::peer::{Job, Link, Offered, Peer};
use crate::connect::{Manner, Unreachable, connect};
use crate::inbound::Inbound;
use crate::sasl::Porch;
use crate::stream::{Patience, Reading, Stream, Writing};

/// A vote that the other machine has not confirmed after this time is lost: after a cut in the
/// network a new connection is up sooner than the system repeats itself on the old one.
pub(super) const CONFIRMATION_MAX: Duration = Duration::from_secs(10);

/// Gives a peer its thread.
pub(super) fn start(hub: &Arc<Hub>, peer: Arc<Peer>) -> io::Result<()> {
    let speaker = hub.clone();
    hub.crew.spawn(format!("votes for {}", peer.id.0), move || speak(&speaker, &peer))
}

fn speak(hub: &Arc<Hub>, peer: &Arc<Peer>) {
    hub.may_connect.wait();
    while let Some(job) = peer.next_job() {
        match job {
            Job::Say(notification, link) => say(&notification, link),
            Job::Connect(addresses) => call(hub, peer, &addresses),
        }
    }
    hub.remove(peer);
}

fn say(notification: &Notification, mut link: Link) {
    let (mut message, mut frame) = (Vec::new(), Vec::new());
    notification.encode(&mut message);
    put_election_frame(&mut frame, &message);
    if let Err(error) = link.writing.write_all(&frame) {
        debug!("cannot send a vote: {error}");
        // Whoever reads from it notices and sees to the rest.
        link.writing.hang_up();
    }
}

fn call(hub: &Arc<Hub>, peer: &Arc<Peer>, addresses: &[HostPort]) {
    let is_wanted = || peer.wants_link() && !hub.quit.is_said();
    let manner = Manner { keep_alive: hub.settings.keep_alive, tls: hub.settings.tls.as_deref() };
    match connect(addresses, manner, hub.settings.connect_timeout, &is_wanted) {
        // It has connected by itself, and must not take this for a wish to be called once more.
        Ok(_) if !is_wanted() => {}
        Ok((stream, address)) => {
            hub.complaints.forget("unreachable", peer.id.0);
            if let Err(error) = introduce(hub, peer, stream, &address.host) {
                debug!("server {} did not listen: {error}", peer.id.0);
            }
        }
        Err(Unreachable::Unwanted) => {}
        Err(error) => {
            if hub.complaints.is_news("unreachable", peer.id.0) {
                let names: Vec<String> = addresses.iter().map(ToString::to_string).collect();
                warn!(
                    "Cannot open channel to {} at election address {} ({error}); retrying. {}",
                    peer.id.0,
                    names.join("|"),
                    error.advice(addresses.first().map_or(0, |address| address.port))
                );
            }
            peer.unreachable();
            hub.tell_changes(peer);
        }
    }
}

/// Says who this server is. Keeps the connection if this one has the bigger id.
fn introduce(hub: &Arc<Hub>, peer: &Arc<Peer>, mut stream: Stream, host: &str) -> io::Result<()> {
    stream.expect_confirmation_within(CONFIRMATION_MAX)?;
    // In one piece: Java reads the addresses with a single read.
    stream.writing.write_all(&hub.greeting)?;
    let Stream { reading, mut writing } = stream;
    let mut inbound = Inbound::new(reading, MESSAGE_MAX_BYTES);
    log_in(hub, peer, host, &mut inbound, &mut writing)?;
    if peer.id > hub.settings.me {
        Stream { reading: inbound.into_stream(), writing }.end();
        peer.knocked_at();
        return Ok(());
    }
    let number = hub.next_number();
    let link = Link { number, writing, announced: Vec::new(), since: Instant::now() };
    if attach(hub, peer, link.clone()) != Offered::Taken {
        return Ok(());
    }
    let (reader, read, kept) = (hub.clone(), peer.clone(), link.clone());
    let spawned = hub.crew.spawn(format!("votes from {}", peer.id.0), move || {
        attend(&reader, &read, &kept, inbound);
    });
    if let Err(error) = &spawned {
        part(hub, peer, &link, &error.to_string());
    }
    spawned
}

fn log_in(
    hub: &Hub,
    peer: &Peer,
    host: &str,
    inbound: &mut Inbound<Reading>,
    writing: &mut Writing,
) -> io::Result<()> {
    let Some(sasl) = &hub.settings.sasl else { return Ok(()) };
    let is_wanted = || peer.wants_link() && !hub.quit.is_said();
    let patience = Patience { time: hub.settings.greeting_timeout, is_wanted: &is_wanted };
    let result = sasl.log_in(Porch { inbound, writing, patience: &patience }, host);
    if let Err(error) = &result
        && is_wanted()
        && hub.complaints.is_news("login", peer.id.0)
    {
        warn!("Quorum SASL authentication with server {} failed: {error}", peer.id.0);
    }
    result.map_err(io::Error::other)
}

/// Makes a connection the one to its peer, if it is wanted.
pub(super) fn attach(hub: &Hub, peer: &Peer, link: Link) -> Offered {
    let offered = peer.offer(link);
    if offered == Offered::Taken {
        info!("Election connection to server {} established", peer.id.0);
        // It may have called from a new address, and be needed there as a leader.
        peer.configured().iter().for_each(|address| net::refresh_host(&address.host));
        hub.tell_changes(peer);
    }
    offered
}

/// Reads from the connection as long as it lives.
pub(super) fn attend(hub: &Hub, peer: &Peer, link: &Link, inbound: Inbound<Reading>) {
    let end = read_notifications(hub, peer, inbound);
    part(hub, peer, link, &end);
}

fn part(hub: &Hub, peer: &Peer, link: &Link, why: &str) {
    link.writing.hang_up();
    if peer.lost(link.number, hub.settings.me) {
        info!("Election connection to server {} closed: {why}", peer.id.0);
        hub.tell_changes(peer);
    }
}
