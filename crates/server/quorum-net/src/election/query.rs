//! Asks a server for its vote and status, without taking part in its election.

use std::io::{self, ErrorKind, Write as _};

use proto::{ServerId, Zxid};
use zab::ServerState;
use zab::wire::{
    ElectionFrames, HostPort, InitialMessage, Notification, Status, put_election_frame,
};

use super::ElectionSettings;
use super::link::MESSAGE_MAX_BYTES;
use crate::connect::{ConnectOptions, Unreachable, connect};
use crate::inbound::Inbound;
use crate::sasl::SaslHandshake;
use crate::stream::{HandshakeLimit, Stream};

/// No member has this id. A server answers a higher id than its own on the same connection.
const CALLER: ServerId = ServerId(i64::MAX - 1);

/// The vote of the server at `addresses`; `None` if no connection can be opened.
///
/// # Errors
/// When something accepts the connection, but sends no vote.
pub fn query_vote(
    settings: &ElectionSettings,
    addresses: &[HostPort],
) -> io::Result<Option<Notification>> {
    let timeout = settings.connect_timeout;
    let options = ConnectOptions { keep_alive: false, tls: settings.tls.as_deref() };
    let (stream, address) = match connect(addresses, options, timeout, &|| true) {
        Ok(connected) => connected,
        Err(error @ Unreachable::Tls { .. }) => return Err(io::Error::other(error)),
        Err(_) => return Ok(None),
    };
    let Stream { reading, mut writing } = stream;
    let mut initial_message = Vec::new();
    InitialMessage { server: CALLER, addresses: settings.addresses.clone() }
        .encode(settings.announces_all_addresses, &mut initial_message);
    writing.write_all(&initial_message)?;
    let mut inbound = Inbound::new(reading, MESSAGE_MAX_BYTES);
    if let Some(sasl) = &settings.sasl {
        let limit = HandshakeLimit { timeout, is_wanted: &|| true };
        let handshake =
            SaslHandshake { inbound: &mut inbound, writing: &mut writing, limit: &limit };
        sasl.authenticate(handshake, &address.host).map_err(io::Error::other)?;
    }
    writing.write_all(&abstention())?;
    inbound.stream().set_read_timeout(Some(timeout))?;
    loop {
        if let Some(frame) = ElectionFrames::new(inbound.received()).next() {
            let message = frame.map_err(io::Error::other)?;
            return Notification::decode(message).map(Some).map_err(io::Error::other);
        }
        if inbound.fill()? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
}

fn abstention() -> Vec<u8> {
    let status = Status { wants_reply: true, ..Status::default() };
    let notification = Notification {
        state: ServerState::Looking,
        leader: CALLER,
        zxid: Zxid(-1),
        round: 0,
        peer_epoch: 0,
        version: Notification::VERSION,
        config: None,
        proposed: None,
        status: Some(Box::new(status)),
    };
    let (mut message, mut frame) = (Vec::new(), Vec::new());
    notification.encode(&mut message);
    put_election_frame(&mut frame, &message);
    frame
}
