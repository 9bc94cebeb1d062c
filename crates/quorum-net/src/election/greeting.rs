//! Connections that others open: who is it, and what becomes of the connection.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Instant;

use proto::ServerId;
use thiserror::Error;
use tracing::{info, warn};
use zab::wire::{
    ANONYMOUS_OBSERVER, Decoded, ELECTION_MESSAGE_MAX_BYTES, ElectionFrames, HostPort,
    InitialMessage, Notification,
};

use super::ElectionEvent;
use super::hub::Hub;
use super::peer::{Link, Offered, Peer};
use super::speaker::{CONFIRMATION_MAX, attach, attend};
use crate::inbound::Inbound;
use crate::places::{CROWDED_OUT, Place};
use crate::sasl::{LoginError, Porch};
use crate::stream::{Patience, Reading, Stream};

/// A message with its length.
pub(super) const MESSAGE_MAX_BYTES: usize = ELECTION_MESSAGE_MAX_BYTES + 4;

/// Why a connection to the election port is closed again.
#[derive(Debug, Error)]
enum Refusal {
    #[error("{0}; only servers of this ensemble should connect here")]
    Garbage(#[from] zab::wire::Error),
    #[error("it did not say who it is ({0}); only servers of this ensemble should connect here")]
    Silent(io::Error),
    #[error(
        "it has the same myid {0} as this server; write the N of each host's own server.N line \
         into its myid"
    )]
    SameId(i64),
    #[error("its myid {0} is not in the server list; add a line server.{0}, or correct its myid")]
    Unknown(i64),
    #[error("another server with myid {0} is already connected; give one of them another myid")]
    Double(i64),
    #[error("{0}")]
    Login(#[from] LoginError),
    #[error("too many servers that are not in the server list are connected")]
    TooManyStrangers,
    #[error("{CROWDED_OUT}")]
    CrowdedOut,
    #[error("there is no room for it ({0})")]
    NoRoom(io::Error),
}

impl Refusal {
    /// What the log is not to hear twice.
    fn kind(&self) -> &'static str {
        match self {
            Refusal::Garbage(_) | Refusal::Silent(_) => "garbage",
            Refusal::SameId(_) => "same id",
            Refusal::Unknown(_) => "unknown",
            Refusal::Double(_) => "double",
            Refusal::Login(_) => "login",
            Refusal::TooManyStrangers => "strangers",
            Refusal::CrowdedOut => "crowd",
            Refusal::NoRoom(_) => "no room",
        }
    }
}

/// Takes a connection on a thread of its own.
pub(super) fn receive(hub: &Arc<Hub>, socket: TcpStream, from: SocketAddr) {
    let greeter = hub.clone();
    let spawned = hub.places.take(&socket, from.ip()).and_then(|place| {
        hub.crew.spawn(format!("votes from {from}"), move || {
            if let Err(refusal) = greet(&greeter, socket, place) {
                complain(&greeter, from, &refusal);
            }
        })
    });
    if let Err(error) = spawned {
        complain(hub, from, &Refusal::NoRoom(error));
    }
}

fn complain(hub: &Hub, from: SocketAddr, refusal: &Refusal) {
    if hub.complaints.is_news(refusal.kind(), from.ip()) && !hub.quit.is_said() {
        warn!("Closing election connection from {from}: {refusal}");
    }
}

fn greet(hub: &Arc<Hub>, socket: TcpStream, place: Place) -> Result<(), Refusal> {
    let is_wanted = || !hub.quit.is_said();
    let patience = Patience { time: hub.settings.greeting_timeout, is_wanted: &is_wanted };
    let (keep_alive, tls) = (hub.settings.keep_alive, hub.settings.tls.as_deref());
    let stream = Stream::accepted(socket, keep_alive, tls, &patience).map_err(Refusal::Silent)?;
    stream.expect_confirmation_within(CONFIRMATION_MAX).map_err(Refusal::Silent)?;
    let Stream { reading, mut writing } = stream;
    let number = hub.next_number();
    let mut inbound = Inbound::new(reading, MESSAGE_MAX_BYTES);
    let porch = Porch { inbound: &mut inbound, writing: &mut writing, patience: &patience };
    let greeting = meet(hub, porch);
    if place.is_lost() {
        return Err(Refusal::CrowdedOut);
    }
    drop(place);
    let Some(InitialMessage { server, addresses }) = greeting? else { return Ok(()) };
    let says_where = !addresses.is_empty();
    let announced = addresses.into_iter().filter(is_usable).collect();
    let link = Link { number, writing, announced, since: Instant::now() };
    receive_server(hub, server, says_where, link, inbound)
}

/// Who it is, and whether it may come in.
fn meet(hub: &Hub, porch: Porch<'_>) -> Result<Option<InitialMessage>, Refusal> {
    let greeting = read_greeting(hub, porch.inbound)?;
    if let (Some(_), Some(sasl)) = (&greeting, &hub.settings.sasl) {
        sasl.admit(porch)?;
    }
    Ok(greeting)
}

/// `None` for a connection without a single byte: somebody has looked whether the port is open.
fn read_greeting(
    hub: &Hub,
    inbound: &mut Inbound<Reading>,
) -> Result<Option<InitialMessage>, Refusal> {
    let patience = Some(hub.settings.greeting_timeout);
    inbound.stream().set_patience(patience).map_err(Refusal::Silent)?;
    loop {
        if let Decoded::Whole { value, bytes } = InitialMessage::decode(inbound.received())? {
            inbound.consume(bytes);
            inbound.stream().set_patience(None).map_err(Refusal::Silent)?;
            return Ok(Some(value));
        }
        match inbound.fill() {
            Ok(0) if inbound.received().is_empty() => return Ok(None),
            Ok(0) => return Err(Refusal::Silent(ErrorKind::UnexpectedEof.into())),
            Ok(_) => {}
            Err(error) => return Err(Refusal::Silent(error)),
        }
    }
}

/// An address that means "all of this machine" is of no use elsewhere.
fn is_usable(address: &HostPort) -> bool {
    !address.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified())
}

/// Keeps the connection of a server with a bigger id, calls a smaller one back.
fn receive_server(
    hub: &Arc<Hub>,
    server: ServerId,
    says_where: bool,
    link: Link,
    inbound: Inbound<Reading>,
) -> Result<(), Refusal> {
    let me = hub.settings.me;
    let is_anonymous = server == ANONYMOUS_OBSERVER;
    if server == me {
        return Err(Refusal::SameId(me.0));
    }
    let id = if is_anonymous { hub.next_anonymous() } else { server };
    while !hub.quit.is_said() {
        let peer = match hub.peer(id) {
            Some(peer) => peer,
            None if is_anonymous => hub.add_stranger(id).ok_or(Refusal::TooManyStrangers)?,
            // Whatever speaks another protocol looks like a server that does not say where it is.
            None if !says_where || id.0 < 0 => return Err(Refusal::Unknown(id.0)),
            None => receive_stranger(hub, id)?,
        };
        if id < me && !is_anonymous {
            let is_double = peer.knocked(link.announced);
            return if is_double { Err(Refusal::Double(id.0)) } else { Ok(()) };
        }
        match attach(hub, &peer, link.clone()) {
            Offered::Taken => {
                attend(hub, &peer, &link, inbound);
                return Ok(());
            }
            Offered::TurnedAway => return Err(Refusal::Double(id.0)),
            // A stranger whose last connection has just ended.
            Offered::Over => hub.remove(&peer),
        }
    }
    Ok(())
}

/// A server that is no member may want to become one, and asks who leads.
fn receive_stranger(hub: &Arc<Hub>, id: ServerId) -> Result<Arc<Peer>, Refusal> {
    if !hub.settings.takes_strangers {
        return Err(Refusal::Unknown(id.0));
    }
    if hub.complaints.is_news("stranger", id.0) {
        info!(
            "Server {} is not in the server list, so its vote does not count. Unless it is joining, put the same server.N lines on every host",
            id.0
        );
    }
    hub.add_stranger(id).ok_or(Refusal::TooManyStrangers)
}

/// Reads votes until the connection ends; gives why it has.
pub(super) fn read_notifications(hub: &Hub, peer: &Peer, mut inbound: Inbound<Reading>) -> String {
    loop {
        let mut frames = ElectionFrames::new(inbound.received());
        for message in &mut frames {
            match message.map(Notification::decode) {
                Ok(Ok(notification)) => {
                    hub.tell(ElectionEvent::Notification { from: peer.id, notification });
                }
                // Java goes on with the next one, too.
                Ok(Err(error)) => {
                    if hub.complaints.is_news("vote", peer.id.0) {
                        let (server, from) = (peer.id.0, inbound.stream().from());
                        warn!(
                            "a vote of server {server} at {from} is passed over: {error}; check \
                             which version runs there"
                        );
                    }
                }
                Err(error) => {
                    if hub.complaints.is_news("frame", peer.id.0) {
                        let (server, from) = (peer.id.0, inbound.stream().from());
                        warn!(
                            "the election connection to server {server} at {from} is closed: \
                             {error}; check what runs there"
                        );
                    }
                    return error.to_string();
                }
            }
        }
        let consumed = frames.consumed_bytes();
        inbound.consume(consumed);
        match inbound.fill() {
            Ok(0) => return "the other side closed it".to_owned(),
            Ok(_) => {}
            Err(error) => return error.to_string(),
        }
    }
}
