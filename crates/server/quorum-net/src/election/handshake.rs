//! The handshake of incoming election connections.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Instant;

use proto::ServerId;
use thiserror::Error;
use tracing::{info, warn};
use zab::wire::{
    ANONYMOUS_OBSERVER, Decoded, FORWARDING_TAG, Forwarding, HostPort, InitialMessage,
};

use super::context::ElectionContext;
use super::forwarding;
use super::link::{MESSAGE_MAX_BYTES, TCP_USER_TIMEOUT, attach, serve_link};
use super::members::add_non_member;
use super::peer::{Link, Offered, Peer};
use crate::handshake_slots::{EVICTED, HandshakeSlot};
use crate::inbound::Inbound;
use crate::sasl::{AuthError, SaslHandshake};
use crate::stream::{HandshakeLimit, Reader, Stream};
use crate::tls::WrongHost;

/// Why an incoming election connection is rejected.
#[derive(Debug, Error)]
enum Refusal {
    #[error("{0}; only servers of this ensemble should connect here")]
    Malformed(#[from] zab::wire::Error),
    #[error(
        "no initial message was received ({0}); only servers of this ensemble should connect here"
    )]
    NoInitialMessage(io::Error),
    #[error("{0}")]
    WrongHost(io::Error),
    #[error(
        "it has the same myid {0} as this server; write the N of each host's own server.N line \
         into its myid"
    )]
    SameId(i64),
    #[error("its myid {0} is not in the server list; add a line server.{0}, or correct its myid")]
    Unknown(i64),
    #[error("another server with myid {0} is already connected; give one of them another myid")]
    DuplicateId(i64),
    #[error("{0}")]
    Auth(#[from] AuthError),
    #[error("it forwards a request in the name of server {0}, but {1}")]
    Unconfirmed(i64, io::Error),
    #[error("too many servers that are not in the server list are connected")]
    TooManyNonMembers,
    #[error("{EVICTED}")]
    Evicted,
    #[error("out of resources ({0})")]
    OutOfResources(io::Error),
}

impl Refusal {
    /// The key for rate-limiting the log.
    fn kind(&self) -> &'static str {
        match self {
            Refusal::Malformed(_) | Refusal::NoInitialMessage(_) => "garbage",
            Refusal::WrongHost(_) => "wrong caller host",
            Refusal::SameId(_) => "same id",
            Refusal::Unknown(_) => "unknown",
            Refusal::DuplicateId(_) => "duplicate id",
            Refusal::Auth(_) => "sasl",
            Refusal::Unconfirmed(..) => "forwarding",
            Refusal::TooManyNonMembers => "non-members",
            Refusal::Evicted => "evicted",
            Refusal::OutOfResources(_) => "resources",
        }
    }
}

/// Handles an accepted connection on a new thread.
pub(super) fn receive(context: &Arc<ElectionContext>, socket: TcpStream, from: SocketAddr) {
    let handler = context.clone();
    let spawned = context.slots.take(&socket, from.ip()).and_then(|slot| {
        context.threads.spawn(format!("votes from {from}"), move || {
            if let Err(refusal) = handshake(&handler, socket, slot) {
                log_refusal(&handler, from, &refusal);
            }
        })
    });
    if let Err(error) = spawned {
        log_refusal(context, from, &Refusal::OutOfResources(error));
    }
}

fn log_refusal(context: &ElectionContext, from: SocketAddr, refusal: &Refusal) {
    if context.log_limiter.should_log(refusal.kind(), from.ip()) && !context.shutdown.is_triggered()
    {
        warn!("Closing election connection from {from}: {refusal}");
    }
}

fn handshake(
    context: &Arc<ElectionContext>,
    socket: TcpStream,
    slot: HandshakeSlot,
) -> Result<(), Refusal> {
    let is_wanted = || !context.shutdown.is_triggered();
    let limit =
        HandshakeLimit { timeout: context.settings.handshake_timeout, is_wanted: &is_wanted };
    let (keep_alive, tls) = (context.settings.keep_alive, context.settings.tls.as_deref());
    let stream = Stream::accepted(socket, keep_alive, tls, &limit).map_err(|error| {
        if WrongHost::is(&error) {
            Refusal::WrongHost(error)
        } else {
            Refusal::NoInitialMessage(error)
        }
    })?;
    let Stream { reading, mut writing } = stream;
    let number = context.next_number();
    let mut inbound = Inbound::new(reading, MESSAGE_MAX_BYTES);
    let handshake = SaslHandshake { inbound: &mut inbound, writing: &mut writing, limit: &limit };
    let opening = identify(context, handshake);
    if slot.is_evicted() {
        return Err(Refusal::Evicted);
    }
    let InitialMessage { server, addresses } = match opening? {
        Opening::Probe => return Ok(()),
        Opening::Votes(message) => message,
        Opening::Forwarding(message) => {
            let sender = message.sender.0;
            let received = forwarding::receive(context, message, inbound.into_stream(), writing);
            drop(slot);
            if let Some(event) = received.map_err(|error| Refusal::Unconfirmed(sender, error))? {
                context.emit(event);
            }
            return Ok(());
        }
    };
    drop(slot);
    writing.set_tcp_user_timeout(TCP_USER_TIMEOUT).map_err(Refusal::NoInitialMessage)?;
    let has_address = !addresses.is_empty();
    let announced = addresses.into_iter().filter(is_usable).collect();
    let link = Link { number, writing, announced, since: Instant::now() };
    receive_server(context, server, has_address, link, inbound)
}

/// What a connection is for.
enum Opening {
    /// It was closed without a byte.
    Probe,
    Votes(InitialMessage),
    Forwarding(Forwarding),
}

/// Reads the first message and authenticates its sender.
fn identify(
    context: &ElectionContext,
    mut handshake: SaslHandshake<'_>,
) -> Result<Opening, Refusal> {
    let sasl = context.settings.sasl.as_ref();
    let Some(is_forwarding) = read(context, handshake.inbound, forwarding_tag)? else {
        return Ok(Opening::Probe);
    };
    if is_forwarding {
        // `oxkeeper top` causes such a connection every two seconds.
        sasl.map(|sasl| sasl.admit_quietly(&mut handshake)).transpose()?;
        let message = read(context, handshake.inbound, Forwarding::decode)?;
        return Ok(message.map_or(Opening::Probe, Opening::Forwarding));
    }
    let message = read(context, handshake.inbound, InitialMessage::decode)?;
    sasl.map(|sasl| sasl.admit(handshake)).transpose()?;
    Ok(message.map_or(Opening::Probe, Opening::Votes))
}

/// Whether `received` begins with the tag. Other bytes are left to be read again.
fn forwarding_tag(received: &[u8]) -> Result<Decoded<bool>, zab::wire::Error> {
    Ok(match received.first_chunk() {
        None => Decoded::Incomplete,
        Some(&FORWARDING_TAG) => Decoded::Whole { value: true, bytes: FORWARDING_TAG.len() },
        Some(_) => Decoded::Whole { value: false, bytes: 0 },
    })
}

/// `None` if the connection closes without sending a byte, as a TCP probe does.
fn read<T>(
    context: &ElectionContext,
    inbound: &mut Inbound<Reader>,
    decode: fn(&[u8]) -> Result<Decoded<T>, zab::wire::Error>,
) -> Result<Option<T>, Refusal> {
    let timeout = Some(context.settings.handshake_timeout);
    inbound.stream().set_read_timeout(timeout).map_err(Refusal::NoInitialMessage)?;
    loop {
        if let Decoded::Whole { value, bytes } = decode(inbound.received())? {
            inbound.consume(bytes);
            inbound.stream().set_read_timeout(None).map_err(Refusal::NoInitialMessage)?;
            return Ok(Some(value));
        }
        match inbound.fill() {
            Ok(0) if inbound.received().is_empty() => return Ok(None),
            Ok(0) => return Err(Refusal::NoInitialMessage(ErrorKind::UnexpectedEof.into())),
            Ok(_) => {}
            Err(error) => return Err(Refusal::NoInitialMessage(error)),
        }
    }
}

/// A wildcard address cannot be connected to from another host.
fn is_usable(address: &HostPort) -> bool {
    !address.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified())
}

/// Keeps the connection of a server with a higher id; calls one with a lower id back.
fn receive_server(
    context: &Arc<ElectionContext>,
    server: ServerId,
    has_address: bool,
    link: Link,
    inbound: Inbound<Reader>,
) -> Result<(), Refusal> {
    let me = context.settings.me;
    let is_anonymous = server == ANONYMOUS_OBSERVER;
    if server == me {
        return Err(Refusal::SameId(me.0));
    }
    let id = if is_anonymous { context.next_anonymous() } else { server };
    while !context.shutdown.is_triggered() {
        let peer = match context.peer(id) {
            Some(peer) => peer,
            None if is_anonymous => {
                add_non_member(context, id).ok_or(Refusal::TooManyNonMembers)?
            }
            // Bytes of another protocol decode as a server id without an address.
            None if !has_address || id.0 < 0 => return Err(Refusal::Unknown(id.0)),
            None => receive_non_member(context, id)?,
        };
        if id < me && !is_anonymous {
            let is_duplicate = peer.callback_requested(link.announced);
            return if is_duplicate { Err(Refusal::DuplicateId(id.0)) } else { Ok(()) };
        }
        match attach(context, &peer, link.clone()) {
            Offered::Taken => {
                serve_link(context, &peer, &link, inbound);
                return Ok(());
            }
            Offered::Rejected => return Err(Refusal::DuplicateId(id.0)),
            // A non-member whose last connection has just ended.
            Offered::Ended => context.remove(&peer),
        }
    }
    Ok(())
}

/// Accepts a non-member, which may be looking for the leader in order to join.
fn receive_non_member(context: &Arc<ElectionContext>, id: ServerId) -> Result<Arc<Peer>, Refusal> {
    if !context.settings.accepts_non_members {
        return Err(Refusal::Unknown(id.0));
    }
    if context.log_limiter.should_log("non-member", id.0) {
        info!(
            "Server {} is not in the server list, so its vote does not count. Unless it is joining, put the same server.N lines on every host",
            id.0
        );
    }
    add_non_member(context, id).ok_or(Refusal::TooManyNonMembers)
}
