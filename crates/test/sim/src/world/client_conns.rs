//! The server's side of client connections, in place of the I/O threads.

use peer::{Admission, ConnId, Connect, Forwarded, Input, IoItem, RequestBatch, Route, read};
use proto::{ConnectRequest, OpCode, RequestHeader, ServerId};
use tree::Watches;

use super::World;
use super::event::Event;
use crate::client::rules;
use crate::machine::ServerConn;

impl World {
    /// Sends something over a client's connection; `None` is its end.
    pub(super) fn send_wire(&mut self, id: u64, channel: usize, frame: Option<Vec<u8>>) {
        let (now_ms, delay_ms) = (self.now_ms, self.delay());
        let Some(wire) = self.network.wires.get_mut(&id) else { return };
        let at_ms = wire.channels[channel].send(frame, now_ms, delay_ms);
        self.schedule(at_ms - now_ms, Event::Frame { wire: id, channel });
    }

    pub(super) fn frame_arrives(&mut self, id: u64, channel: usize) {
        // Now and then several frames are read at once.
        let several = self.rng.chance(300);
        let Some(wire) = self.network.wires.get_mut(&id) else { return };
        let (client, server) = (wire.client, wire.server);
        let in_flight = &mut wire.channels[channel].in_flight;
        let count = if several { in_flight.len() } else { in_flight.len().min(1) };
        let frames: Vec<_> = in_flight.drain(..count).collect();
        match channel {
            0 => self.on_client_frame(server, id, frames),
            _ => frames.into_iter().for_each(|frame| self.on_server_frame(client, id, frame)),
        }
    }

    fn on_client_frame(&mut self, id: ServerId, wire: u64, frames: Vec<Option<Vec<u8>>>) {
        let conn = ConnId(wire);
        let now_ms = self.machines[&id].now(self.now_ms).monotonic_ms;
        let is_new = self.network.wires.get_mut(&wire).is_some_and(|wire| {
            let is_accepted = std::mem::replace(&mut wire.is_accepted, true);
            !is_accepted
        });
        if let Some(server) = &mut self.machine(id).server
            && is_new
        {
            server.client_conns.insert(conn, ServerConn::default());
        }
        let is_held = self.server_conn(id, conn).is_some_and(|it| !it.held.is_empty());
        for frame in frames {
            let Some(server_conn) = self.server_conn(id, conn) else {
                // No server accepts the connection.
                self.send_wire(wire, 1, None);
                break;
            };
            server_conn.last_seen_ms = now_ms;
            match frame {
                None => {
                    self.serve_requests(id, conn);
                    self.close_client_conn(id, conn);
                }
                Some(frame) if !server_conn.has_handshake => self.handshake(id, conn, &frame),
                Some(frame) => server_conn.unread.push_back(frame),
            }
        }
        if !is_held {
            self.serve_requests(id, conn);
        }
    }

    pub(super) fn forward(&mut self, id: ServerId, batch: &mut RequestBatch) {
        if !batch.items.is_empty() {
            self.feed(id, Input::Requests(std::mem::take(batch)));
        }
    }

    fn handshake(&mut self, id: ServerId, conn: ConnId, frame: &[u8]) {
        let Ok(request) = ConnectRequest::decode(&mut proto::jute::Reader::new(frame)) else {
            return self.violated("Z19 message", format!("handshake {}", frame.escape_ascii()));
        };
        let now_ms = self.now_ms;
        let Some(server) = &mut self.machine(id).server else { return };
        if !server.is_serving {
            return self.close_client_conn(id, conn);
        }
        // A server turns away a client that is ahead of it, before it looks at the session.
        if request.last_zxid_seen <= server.tree.last_processed() {
            server.reconnects_ms.insert(request.session_id, now_ms);
        }
        if let Some(server_conn) = server.client_conns.get_mut(&conn) {
            server_conn.has_handshake = true;
        }
        let connect = Connect {
            conn,
            session: request.session_id,
            password: request.password,
            timeout_ms: request.timeout_ms,
            last_zxid_seen: request.last_zxid_seen,
            with_read_only: request.read_only.is_some(),
            accepts_read_only: request.read_only == Some(true),
            received_us: 0,
        };
        self.feed(id, Input::Connect(connect));
    }

    /// Returns false if the request has to wait for a read barrier.
    pub(super) fn request(
        &mut self,
        id: ServerId,
        conn: ConnId,
        frame: &[u8],
        batch: &mut RequestBatch,
    ) -> bool {
        let Some(wire) = self.network.wires.get(&conn.0) else { return true };
        let (ids, min_bytes) = (self.clients[wire.client].ids.clone(), self.shared_min_bytes());
        let Some(server) = self.machines.get_mut(&id).and_then(|it| it.server.as_mut()) else {
            return true;
        };
        let Some(server_conn) = server.client_conns.get_mut(&conn) else { return true };
        let mut reader = proto::jute::Reader::new(frame);
        let header = RequestHeader::decode(&mut reader).ok();
        let known = header.and_then(|h| Some((h.xid, OpCode::from_code(h.op)?)));
        let (Some((xid, op)), Some(session)) = (known, server_conn.session) else {
            self.violated("Z19 message", format!("request {}", frame.escape_ascii()));
            return true;
        };
        let (body, limits) = (reader.remaining(), proto::jute::Limits::default());
        let is_linearizable = self.knobs.linearizable_reads.covers(op, body, limits);
        let route =
            match is_linearizable.then(|| server.barriers.admit(conn, &mut server_conn.barrier)) {
                Some(Admission::Wait) => return false,
                Some(Admission::Refuse) => server_conn.fence.route_to_core(),
                Some(Admission::Serve) | None => server_conn.fence.route(op),
            };
        if route == Route::Core {
            let received_us = 0;
            let request = Forwarded {
                conn,
                session,
                xid,
                op,
                ids,
                has_read_features: false,
                received_us,
                body: 0..0,
            };
            batch.push(request, body);
            return true;
        }
        let rules = rules();
        let client = read::Client {
            conn,
            session,
            ids: &ids,
            rules: &rules,
            limits,
            dialect: Default::default(),
            grant_cache: None,
            has_read_features: false,
        };
        let (mut watches, mut out) = (&mut server.watches, Vec::new());
        let (tree, request) = (&server.tree, (xid, op, body));
        let served = read::serve_shared(tree, &mut watches, &client, request, min_bytes, &mut out);
        self.queue_output(id, conn, |output| output.push_reply(&out, served.splices));
        true
    }

    /// Executes one item from the core; returns the bytes after its frame.
    pub(super) fn io_item<'a>(&mut self, id: ServerId, item: IoItem, bytes: &'a [u8]) -> &'a [u8] {
        match item {
            IoItem::Reply { conn, len, splices, close, .. } => {
                let (frame, rest) = bytes.split_at(len);
                if self.answered(id, conn) && !frame.is_empty() {
                    self.queue_output(id, conn, |output| output.push_reply(frame, splices));
                }
                if close {
                    self.send_output(id, conn, usize::MAX);
                    self.send_to_client(id, conn, None);
                }
                return rest;
            }
            IoItem::FollowEarlierRequests { conn } => {
                if let Some(server_conn) = self.server_conn(id, conn) {
                    server_conn.fence.follow_earlier_requests();
                }
            }
            IoItem::Session { conn, len, session, .. } => {
                let (frame, rest) = bytes.split_at(len);
                if let Some(server_conn) = self.server_conn(id, conn) {
                    server_conn.session = session;
                    self.send_to_client(id, conn, Some(frame.to_vec()));
                    if session.is_none() {
                        self.send_to_client(id, conn, None);
                    }
                } else {
                    self.feed_later(0, id, Input::Closed { conn, last_seen_ms: 0 });
                }
                return rest;
            }
            IoItem::Events { conn, events } => {
                let wire = self.network.wires.get(&conn.0);
                let ids =
                    wire.map(|wire| self.clients[wire.client].ids.clone()).unwrap_or_default();
                self.queue_output(id, conn, |output| output.push_events(events, ids));
            }
            IoItem::Close { conn, reason } => {
                self.note(format_args!("{id} closes connection {}: {reason:?}", conn.0));
                self.close_client_conn(id, conn);
            }
            IoItem::ReportActivity { conn } => {
                let server = self.machine(id).server.as_ref();
                if let Some(server_conn) = server.and_then(|server| server.client_conns.get(&conn))
                {
                    let last_seen_ms = server_conn.last_seen_ms;
                    self.feed_later(0, id, Input::Activity { conn, last_seen_ms });
                }
            }
            IoItem::ReportActive => self.report_active(id),
            IoItem::Pause(is_paused) => self.set_paused(id, is_paused),
            IoItem::ReadBarrier { number, is_confirmed } => {
                self.barrier_ended(id, number, is_confirmed)
            }
        }
        bytes
    }

    pub(super) fn server_conn(&mut self, id: ServerId, conn: ConnId) -> Option<&mut ServerConn> {
        self.machine(id).server.as_mut()?.client_conns.get_mut(&conn)
    }

    /// The core has answered a request; returns whether the connection still exists.
    fn answered(&mut self, id: ServerId, conn: ConnId) -> bool {
        let Some(server) = &mut self.machine(id).server else { return false };
        if let Some(server_conn) = server.client_conns.get_mut(&conn) {
            server_conn.fence.answered();
            return true;
        }
        // The last one may have set a watch for a connection that is gone.
        if let Some(count) = server.leaving.get_mut(&conn) {
            *count -= 1;
            if *count == 0 {
                server.leaving.remove(&conn);
                server.watches.remove_watcher(conn.watcher());
            }
        }
        false
    }

    fn report_active(&mut self, id: ServerId) {
        let now_ms = self.machines[&id].now(self.now_ms).monotonic_ms;
        let Some(server) = &mut self.machine(id).server else { return };
        let since_ms = std::mem::replace(&mut server.reported_ms, now_ms);
        let active = server
            .client_conns
            .iter()
            .filter(|(_, server_conn)| server_conn.last_seen_ms >= since_ms);
        let conns: Vec<ConnId> = active.map(|(conn, _)| *conn).collect();
        if !conns.is_empty() {
            self.feed_later(0, id, Input::Active { conns });
        }
    }

    pub(super) fn close_client_conn(&mut self, id: ServerId, conn: ConnId) {
        let Some(server) = &mut self.machine(id).server else { return };
        let Some(server_conn) = server.client_conns.remove(&conn) else { return };
        server.watches.remove_watcher(conn.watcher());
        if server_conn.fence.with_core() > 0 {
            server.leaving.insert(conn, server_conn.fence.with_core());
        }
        let last_seen_ms = server_conn.last_seen_ms;
        self.feed_later(0, id, Input::Closed { conn, last_seen_ms });
        self.send_wire(conn.0, 1, None);
    }

    /// Closes all client connections; pending requests get no reply, and no new client is accepted.
    pub(super) fn close_client_conns(&mut self, id: ServerId) {
        let Some(server) = &mut self.machine(id).server else { return };
        server.is_serving = false;
        for conn in server.client_conns.keys().copied().collect::<Vec<_>>() {
            self.close_client_conn(id, conn);
        }
        if let Some(server) = &mut self.machine(id).server {
            server.leaving.clear();
            server.watches = Watches::with_seed(1);
        }
    }
}
