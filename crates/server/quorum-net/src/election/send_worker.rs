//! The thread of each peer, which connects and sends notifications.

use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::Instant;

use tracing::{debug, warn};
use zab::wire::{HostPort, Notification, put_election_frame};

use super::context::ElectionContext;
use super::link::{MESSAGE_MAX_BYTES, TCP_USER_TIMEOUT, attach, detach, serve_link};
use super::peer::{Job, Link, Offered, Peer};
use crate::connect::{ConnectOptions, Unreachable, connect_socket, open_stream};
use crate::inbound::Inbound;
use crate::sasl::SaslHandshake;
use crate::stream::{HandshakeLimit, Reader, Stream, Writer};

/// Starts a peer's thread.
pub(super) fn start(context: &Arc<ElectionContext>, peer: Arc<Peer>) -> io::Result<()> {
    let worker = context.clone();
    context.threads.spawn(format!("votes for {}", peer.id.0), move || run(&worker, &peer))
}

fn run(context: &Arc<ElectionContext>, peer: &Arc<Peer>) {
    context.may_connect.wait();
    while let Some(job) = peer.next_job() {
        match job {
            Job::Send(notification, link) => send(&notification, link),
            Job::Connect(addresses) => connect_to(context, peer, &addresses),
        }
    }
    context.remove(peer);
}

fn send(notification: &Notification, mut link: Link) {
    let (mut message, mut frame) = (Vec::new(), Vec::new());
    notification.encode(&mut message);
    put_election_frame(&mut frame, &message);
    if let Err(error) = link.writing.write_all(&frame) {
        debug!("Cannot send a notification: {error}");
        // The reader notices the disconnect and cleans up.
        link.writing.disconnect();
    }
}

fn connect_to(context: &Arc<ElectionContext>, peer: &Arc<Peer>, addresses: &[HostPort]) {
    let is_wanted = || peer.wants_link() && !context.shutdown.is_triggered();
    let options = ConnectOptions {
        keep_alive: context.settings.keep_alive,
        tls: context.settings.tls.as_deref(),
    };
    let begin = Instant::now();
    let time_left = || context.settings.connect_timeout.saturating_sub(begin.elapsed());
    // A stale attempt begins anew within the same timeout, so that a silent host is still reported.
    let socket = loop {
        match connect_socket(addresses, time_left(), &|| is_wanted() && !peer.is_attempt_stale()) {
            Err(Unreachable::Cancelled) if is_wanted() => peer.attempt_restarts(),
            result => break result,
        }
    };
    match socket.and_then(|socket| open_stream(socket, options, time_left(), &is_wanted)) {
        // The peer has connected meanwhile, and must not see this as another callback request.
        Ok(_) if !is_wanted() => {}
        Ok((stream, address)) => {
            context.log_limiter.forget("unreachable", peer.id.0);
            if let Err(error) = send_initial_message(context, peer, stream, &address.host) {
                debug!("Election handshake with server {} failed: {error}", peer.id.0);
            }
        }
        Err(Unreachable::Cancelled) => {}
        Err(error) => {
            if context.log_limiter.should_log(error.kind(), peer.id.0) {
                let names: Vec<String> = addresses.iter().map(ToString::to_string).collect();
                warn!(
                    "Cannot open channel to {} at election address {} ({error}); retrying. {}",
                    peer.id.0,
                    names.join("|"),
                    error.advice(addresses.first().map_or(0, |address| address.port))
                );
            }
            peer.unreachable();
            context.emit_changes(peer);
        }
    }
}

/// Sends the initial message. Keeps the connection if this server has the higher id.
fn send_initial_message(
    context: &Arc<ElectionContext>,
    peer: &Arc<Peer>,
    mut stream: Stream,
    host: &str,
) -> io::Result<()> {
    stream.writing.set_tcp_user_timeout(TCP_USER_TIMEOUT)?;
    // One write, because Java reads the addresses with a single read.
    stream.writing.write_all(&context.initial_message)?;
    let Stream { reading, mut writing } = stream;
    let mut inbound = Inbound::new(reading, MESSAGE_MAX_BYTES);
    authenticate(context, peer, host, &mut inbound, &mut writing)?;
    if peer.id > context.settings.me {
        Stream { reading: inbound.into_stream(), writing }.end();
        peer.requested_callback();
        return Ok(());
    }
    let number = context.next_number();
    let link = Link { number, writing, announced: Vec::new(), since: Instant::now() };
    if attach(context, peer, link.clone()) != Offered::Taken {
        return Ok(());
    }
    let (reader, read, kept) = (context.clone(), peer.clone(), link.clone());
    let spawned = context.threads.spawn(format!("votes from {}", peer.id.0), move || {
        serve_link(&reader, &read, &kept, inbound);
    });
    if let Err(error) = &spawned {
        detach(context, peer, &link, &error.to_string());
    }
    spawned
}

fn authenticate(
    context: &ElectionContext,
    peer: &Peer,
    host: &str,
    inbound: &mut Inbound<Reader>,
    writing: &mut Writer,
) -> io::Result<()> {
    let Some(sasl) = &context.settings.sasl else { return Ok(()) };
    let is_wanted = || peer.wants_link() && !context.shutdown.is_triggered();
    let limit =
        HandshakeLimit { timeout: context.settings.handshake_timeout, is_wanted: &is_wanted };
    let result = sasl.authenticate(SaslHandshake { inbound, writing, limit: &limit }, host);
    if let Err(error) = &result
        && is_wanted()
        && context.log_limiter.should_log("sasl", peer.id.0)
    {
        warn!("Quorum SASL authentication with server {} failed: {error}", peer.id.0);
    }
    result.map_err(io::Error::other)
}
