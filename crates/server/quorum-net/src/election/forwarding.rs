//! Connections on which one member passes an administrator's request to another.
//!
//! Invariant: a request is accepted only after its sender has confirmed the ticket, on a second
//! connection to the address that the server list has for it. So a stranger gains nothing by
//! reaching an open election port.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use proto::ServerId;
use thiserror::Error;
use zab::wire::{FORWARDING_TAG, Forwarding, Ticket};

use super::ElectionEvent;
use super::context::ElectionContext;
use crate::connect::{ConnectOptions, connect};
use crate::inbound::Inbound;
use crate::sasl::SaslHandshake;
use crate::stream::{HandshakeLimit, Reader, Stream, Writer};

/// Enough for one SYN retransmission.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1500);
/// Leaves the receiver time to connect back. A member that takes longer is reported as missing.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Java logs an error for each attempt, so one that was cut off is not repeated sooner.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// A connection between two members whose handshakes are complete.
#[derive(Debug)]
pub struct MemberStream {
    /// It is in blocking mode.
    pub socket: TcpStream,
    /// `None` for plaintext.
    pub tls: Option<Box<rustls::Connection>>,
}

/// Why a request cannot be passed to a member.
#[derive(Debug, Error)]
pub enum ForwardError {
    /// The id is unknown.
    #[error("it is not in the server list")]
    NotMember,
    /// The member does not know these connections.
    #[error("it takes no forwarded requests: Apache ZooKeeper")]
    Unsupported,
    /// The member has never answered, and has lately closed a connection.
    #[error("it has closed the connection: it was stopping, or is Apache ZooKeeper")]
    Closed,
    /// The member could not have the ticket confirmed.
    #[error("it cannot connect back to this server's election port; its log has the cause")]
    Unconfirmed,
    /// The connection or a handshake has failed.
    #[error("its election port does not answer ({0})")]
    Io(#[from] io::Error),
}

/// The requests of this server that are under way, and what it knows about their receivers.
#[derive(Default)]
pub(super) struct Forwards(Mutex<State>);

#[derive(Default)]
struct State {
    /// Each with its receiver.
    tickets: BTreeSet<(ServerId, Ticket)>,
    /// Which servers know these connections, by their votes or their answers.
    supports: BTreeMap<ServerId, bool>,
    /// When a member last closed a connection without an answer. Observers exchange no votes.
    closed_at: BTreeMap<ServerId, Instant>,
}

impl Forwards {
    pub(super) fn observe(&self, event: &ElectionEvent) {
        match event {
            ElectionEvent::Notification { from, notification } => {
                self.lock().supports.insert(*from, notification.status.is_some());
            }
            ElectionEvent::LinkDown(server) => drop(self.lock().supports.remove(server)),
            _ => {}
        }
    }

    fn check_support(&self, member: ServerId) -> Result<(), ForwardError> {
        let state = self.lock();
        match (state.supports.get(&member), state.closed_at.get(&member)) {
            (Some(false), _) => Err(ForwardError::Unsupported),
            (None, Some(at)) if at.elapsed() < RETRY_INTERVAL => Err(ForwardError::Closed),
            _ => Ok(()),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Opens a connection to `member` for the request of `caller`.
pub(super) fn open(
    context: &ElectionContext,
    member: ServerId,
    caller: Vec<u8>,
) -> Result<MemberStream, ForwardError> {
    context.forwards.check_support(member)?;
    let mut ticket = Ticket::default();
    getrandom::fill(&mut ticket).map_err(io::Error::from)?;
    context.forwards.lock().tickets.insert((member, ticket));
    let asked = ask(context, member, ticket, Some(caller));
    context.forwards.lock().tickets.remove(&(member, ticket));
    Ok(asked?.ok_or(ForwardError::Unconfirmed)?.into_member_stream()?)
}

/// Answers the message of an incoming connection. The error is the cause of a refusal.
pub(super) fn receive(
    context: &ElectionContext,
    Forwarding { sender, ticket, caller }: Forwarding,
    reading: Reader,
    mut writing: Writer,
) -> io::Result<Option<ElectionEvent>> {
    let Some(caller) = caller else {
        let is_issued = context.forwards.lock().tickets.remove(&(sender, ticket));
        return writing.write_all(&[is_issued.into()]).map(|()| None);
    };
    let confirmed = match ask(context, sender, ticket, None) {
        Ok(Some(_)) => Ok(()),
        Ok(None) => Err(io::Error::other("that server has not sent it")),
        Err(error) => Err(io::Error::other(error)),
    };
    writing.write_all(&[confirmed.is_ok().into()])?;
    confirmed?;
    let stream = Stream { reading, writing }.into_member_stream()?;
    Ok(Some(ElectionEvent::Forwarded { caller, stream }))
}

/// Sends a message to the listed address of `member`. Returns the connection if the answer is yes.
fn ask(
    context: &ElectionContext,
    member: ServerId,
    ticket: Ticket,
    caller: Option<Vec<u8>>,
) -> Result<Option<Stream>, ForwardError> {
    let settings = &context.settings;
    // The addresses that a server has announced are only its own word.
    let listed = context.peer(member).map(|peer| peer.configured()).unwrap_or_default();
    if listed.is_empty() {
        return Err(ForwardError::NotMember);
    }
    let is_wanted = || !context.shutdown.is_triggered();
    let options = ConnectOptions { keep_alive: true, tls: settings.tls.as_deref() };
    let (Stream { reading, mut writing }, address) =
        connect(&listed, options, CONNECT_TIMEOUT, &is_wanted).map_err(io::Error::other)?;
    let mut inbound = Inbound::new(reading, super::link::MESSAGE_MAX_BYTES);
    let mut exchange = |caller| {
        writing.write_all(&FORWARDING_TAG)?;
        let limit = &HandshakeLimit { timeout: ANSWER_TIMEOUT, is_wanted: &is_wanted };
        if let Some(sasl) = &settings.sasl {
            let handshake = SaslHandshake { inbound: &mut inbound, writing: &mut writing, limit };
            sasl.authenticate(handshake, &address.host)?;
        }
        let mut message = Vec::new();
        Forwarding { sender: settings.me, ticket, caller }.encode(&mut message);
        writing.write_all(&message)?;
        let mut handshake = SaslHandshake { inbound: &mut inbound, writing: &mut writing, limit };
        handshake.fill(Instant::now() + ANSWER_TIMEOUT)?;
        let mut answer = [0];
        inbound.read_exact(&mut answer).map(|()| answer == [1])
    };
    let is_yes = exchange(caller).inspect_err(|error| {
        if is_closed(error) {
            context.forwards.lock().closed_at.insert(member, Instant::now());
        }
    })?;
    context.forwards.lock().supports.insert(member, true);
    Ok(is_yes.then(|| Stream { reading: inbound.into_stream(), writing }))
}

fn is_closed(error: &io::Error) -> bool {
    use ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    matches!(error.kind(), BrokenPipe | ConnectionReset | UnexpectedEof)
}
