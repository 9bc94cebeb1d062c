//! Forwards clients to the server, and delays, fails or drops their requests.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use proto::jute::Reader;
use proto::{
    ConnectRequest, ConnectResponse, ErrorCode, OpCode, ReplyHeader, RequestHeader, SessionId, Zxid,
};
use tracing::warn;

use super::faults::Faults;

/// Larger than any packet. A length above it is a four-letter word.
const PACKET_MAX_BYTES: usize = 64 << 20;
const TIMEOUT_MS: i32 = 10_000;

/// A TCP proxy between clients and the server that injects faults.
#[derive(Debug)]
pub(super) struct Proxy {
    pub(super) faults: Faults,
    server: Mutex<SocketAddr>,
    relays: Mutex<BTreeMap<u64, Relay>>,
}

/// A client connection and its upstream connection to the server.
#[derive(Debug)]
struct Relay {
    client: TcpStream,
    server: TcpStream,
    session: Option<SessionId>,
}

impl Relay {
    fn close(&self) {
        // Either side may be closed already.
        let _ = self.client.shutdown(Shutdown::Both);
        let _ = self.server.shutdown(Shutdown::Both);
    }
}

impl Proxy {
    /// Starts accepting clients.
    pub(super) fn open(listener: TcpListener, server: SocketAddr) -> io::Result<Arc<Self>> {
        let faults = Faults::default();
        let relays = Mutex::default();
        let proxy = Arc::new(Proxy { faults, server: Mutex::new(server), relays });
        let own = proxy.clone();
        thread::Builder::new().name("proxy".to_owned()).spawn(move || {
            for (number, client) in (0..).zip(listener.incoming().flatten()) {
                let proxy = own.clone();
                if !proxy.faults.plan().rejects_connections {
                    thread::spawn(move || proxy.serve(number, client));
                }
            }
        })?;
        Ok(proxy)
    }

    /// Sends new connections to another server address.
    pub(super) fn set_upstream(&self, server: SocketAddr) {
        *self.server.lock().unwrap_or_else(PoisonError::into_inner) = server;
    }

    /// Closes the connections of a session, or all.
    pub(super) fn close(&self, session: Option<SessionId>) {
        let relays = self.relays();
        let is_selected = |relay: &&Relay| session.is_none() || relay.session == session;
        relays.values().filter(is_selected).for_each(Relay::close);
    }

    /// Ends a session, or all that are connected. Their clients learn it when they come back.
    pub(super) fn expire(&self, session: Option<SessionId>) -> io::Result<()> {
        let sessions: Vec<SessionId> = match session {
            Some(session) => vec![session],
            None => self.relays().values().filter_map(|relay| relay.session).collect(),
        };
        sessions.into_iter().try_for_each(|session| self.close_session(session))
    }

    fn relays(&self) -> MutexGuard<'_, BTreeMap<u64, Relay>> {
        self.relays.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn connect(&self) -> io::Result<TcpStream> {
        let server =
            TcpStream::connect(*self.server.lock().unwrap_or_else(PoisonError::into_inner))?;
        server.set_nodelay(true)?;
        Ok(server)
    }

    fn serve(&self, number: u64, client: TcpStream) {
        if let Err(error) = self.relay(number, client)
            && error.kind() != io::ErrorKind::UnexpectedEof
        {
            warn!("Proxied client connection failed: {error}");
        }
        if let Some(relay) = self.relays().remove(&number) {
            relay.close();
        }
    }

    fn relay(&self, number: u64, mut client: TcpStream) -> io::Result<()> {
        client.set_nodelay(true)?;
        let mut server = self.connect()?;
        let relay =
            Relay { client: client.try_clone()?, server: server.try_clone()?, session: None };
        self.relays().insert(number, relay);
        let mut head = [0; 4];
        client.read_exact(&mut head)?;
        let length = u32::from_be_bytes(head) as usize;
        if length > PACKET_MAX_BYTES {
            server.write_all(&head)?;
            server.shutdown(Shutdown::Write)?;
            return io::copy(&mut server, &mut client).map(drop);
        }
        let mut handshake = vec![0; length];
        client.read_exact(&mut handshake)?;
        send(&mut server, &handshake)?;
        // Both threads write to the client: the server's replies, and injected errors.
        let to_client = Mutex::new(client.try_clone()?);
        let from_server = server.try_clone()?;
        thread::scope(|scope| {
            let back = scope.spawn(|| {
                let ended = self.forward_replies(number, from_server, &to_client);
                let _ = client.shutdown(Shutdown::Both);
                ended
            });
            let ended = self.forward_requests(&client, &mut server, &to_client);
            let _ = server.shutdown(Shutdown::Both);
            back.join().unwrap_or(Ok(())).and(ended)
        })
    }

    /// Forwards requests to the server.
    fn forward_requests(
        &self,
        mut client: &TcpStream,
        server: &mut TcpStream,
        to_client: &Mutex<TcpStream>,
    ) -> io::Result<()> {
        loop {
            let frame = receive(&mut client)?;
            if self.faults.fails_next() {
                let header = RequestHeader::decode(&mut Reader::new(&frame));
                let xid = header.map_err(io::Error::other)?.xid;
                let mut refusal = Vec::new();
                ReplyHeader::new(xid, Zxid::ZERO, ErrorCode::ApiError).encode(&mut refusal);
                send(&mut to_client.lock().unwrap_or_else(PoisonError::into_inner), &refusal)?;
                continue;
            }
            let delay = self.faults.plan().delay;
            thread::sleep(delay);
            send(server, &frame)?;
        }
    }

    /// Forwards replies and events to the client.
    fn forward_replies(
        &self,
        number: u64,
        server: TcpStream,
        to_client: &Mutex<TcpStream>,
    ) -> io::Result<()> {
        let mut is_handshake = true;
        loop {
            let frame = receive(&mut &server)?;
            if is_handshake {
                let response = ConnectResponse::decode(&mut Reader::new(&frame));
                let session = response.map_err(io::Error::other)?.session_id;
                if let Some(relay) = self.relays().get_mut(&number) {
                    relay.session = Some(session);
                }
            } else if self.faults.drops_next() {
                continue;
            }
            is_handshake = false;
            send(&mut to_client.lock().unwrap_or_else(PoisonError::into_inner), &frame)?;
        }
    }

    /// Takes a session over, as its client could, and closes it.
    fn close_session(&self, session: SessionId) -> io::Result<()> {
        let mut server = self.connect()?;
        let mut handshake = Vec::new();
        let request = ConnectRequest {
            protocol_version: 0,
            last_zxid_seen: Zxid::ZERO,
            timeout_ms: TIMEOUT_MS,
            session_id: session,
            password: Some(proto::session::password(session).into()),
            read_only: Some(false),
        };
        request.encode(&mut handshake);
        send(&mut server, &handshake)?;
        let response = ConnectResponse::decode(&mut Reader::new(&receive(&mut &server)?));
        if response.map_err(io::Error::other)?.timeout_ms == 0 {
            // The session has expired already.
            return Ok(());
        }
        let mut end = Vec::new();
        RequestHeader { xid: 1, op: OpCode::CloseSession.code() }.encode(&mut end);
        send(&mut server, &end)?;
        receive(&mut &server).map(drop)
    }
}

fn receive(from: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut head = [0; 4];
    from.read_exact(&mut head)?;
    let length = u32::from_be_bytes(head) as usize;
    if length > PACKET_MAX_BYTES {
        return Err(io::Error::other(format!("a packet of {length} bytes is too long")));
    }
    let mut frame = vec![0; length];
    from.read_exact(&mut frame)?;
    Ok(frame)
}

fn send(to: &mut TcpStream, frame: &[u8]) -> io::Result<()> {
    let head = (frame.len() as u32).to_be_bytes();
    to.write_all(&[&head, frame].concat())
}
