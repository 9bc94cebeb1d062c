//! Simulated clients: connecting, requests, replies and failover.

use proto::jute::Reader;
use proto::{
    ConnectResponse, EventKind, OpCode, ReplyHeader, ServerId, SessionId, WatcherEvent, xid,
};

use super::World;
use super::event::Event;
use crate::client::{ClientRequest, PendingRequest, frame};
use crate::history::{Answer, Call, Received};
use crate::network::{Channel, ClientLink};

/// The most outstanding requests of a client.
const WAITING_MAX: usize = 30;

impl World {
    pub(super) fn client(&mut self, client: usize) {
        let it = &self.clients[client];
        // Often enough to keep the session alive.
        let pause_max_ms = (2 * self.knobs.request_every_ms).min(it.timeout_ms / 8);
        let pause_ms = self.rng.between(1, pause_max_ms);
        self.schedule(pause_ms, Event::Client(client));
        let it = &self.clients[client];
        let silent_ms = self.now_ms - it.last_received_ms;
        match it.conn {
            None => self.connect_client(client),
            Some(conn) if silent_ms > it.timeout_ms * 2 / 3 => self.close_connection(client, conn),
            Some(_) if !it.is_up => {}
            // There may be a leader elsewhere by now.
            Some(conn) if self.history.undecided.contains(&conn) && self.rng.chance(50) => {
                self.close_connection(client, conn);
            }
            Some(_)
                if !self.clients_are_idle
                    && it.waiting.len() < WAITING_MAX
                    && self.rng.chance(600) =>
            {
                for _ in 0..self.rng.between(1, self.knobs.pipelined_max) {
                    self.request_spec(client);
                }
            }
            Some(_) if self.now_ms - it.last_sent_ms > it.timeout_ms / 4 => {
                self.ask(client, xid::PING, ClientRequest::plain(OpCode::Ping, Vec::new()));
            }
            Some(_) => {}
        }
    }

    /// Connects to a server, whether it is there or not.
    fn connect_client(&mut self, client: usize) {
        let server = self.choose_server(client);
        let id = self.network.next_conn();
        let channels = [Channel::default(), Channel::default()];
        let wire = ClientLink { client, server, channels, is_accepted: false, stalled_until_ms: 0 };
        self.network.wires.insert(id, wire);
        let now_ms = self.now_ms;
        let it = &mut self.clients[client];
        it.conn = Some(id);
        if self.knobs.reuses_xids {
            it.restart_xids();
        }
        it.last_received_ms = now_ms;
        it.last_sent_ms = now_ms;
        let connect_request = it.connect_request(self.knobs.read_only_clients);
        let (session, seen) = (it.session, it.seen);
        self.note(format_args!("client {client} {session} dials {server} as {id}, seen {seen}"));
        self.send_wire(id, 0, Some(connect_request));
    }

    /// Any server, or the one that is the furthest behind, which exposes the most bugs.
    fn choose_server(&mut self, client: usize) -> ServerId {
        if let Some(home) = self.clients[client].home {
            return home;
        }
        // A client of a read-only server looks for one with a leader, and finds it once the faults are over.
        if self.knobs.read_only_clients && self.now_ms > self.knobs.faults_ms {
            let has_leader = |id: &ServerId| {
                self.machines[id].server.as_ref().is_some_and(|server| server.peer.has_leader())
            };
            let writable: Vec<ServerId> = self.ids().into_iter().filter(has_leader).collect();
            if !writable.is_empty() {
                return self.rng.one_of(&writable);
            }
        }
        let per_mille = if self.clients[client].only_reads { 600 } else { 100 };
        let serving = self.machines.values().filter(|machine| machine.is_serving());
        let last = serving.min_by_key(|machine| machine.applied()).map(|machine| machine.id);
        match last {
            Some(last) if self.rng.chance(per_mille) => last,
            _ => self.rng.one_of(&self.ids()),
        }
    }

    /// The client gives up its connection. What it sent may still arrive.
    pub(super) fn close_connection(&mut self, client: usize, conn: u64) {
        self.note(format_args!("client {client} gives up connection {conn}"));
        self.send_wire(conn, 0, None);
        self.clients[client].disconnect();
    }

    fn request_spec(&mut self, client: usize) {
        if self.clients[client].is_leaving {
            return;
        }
        let xid = self.clients[client].next_xid();
        let request_spec = if self.rng.chance(5) {
            self.clients[client].is_leaving = true;
            ClientRequest::plain(OpCode::CloseSession, Vec::new())
        } else if self.may_change_list() && self.rng.chance(40) {
            self.reconfig_for_others()
        } else {
            let only_reads = self.clients[client].only_reads;
            let value = format!("{client}:{}", self.history.calls.len());
            if self.knobs.acls && self.rng.chance(300) {
                ClientRequest::with_acls(&mut self.rng, &value, only_reads)
            } else if self.knobs.fills_memory && !only_reads && self.rng.chance(400) {
                ClientRequest::filling_memory(&mut self.rng, &value)
            } else if self.knobs.clickhouse && !only_reads && self.rng.chance(300) {
                ClientRequest::of_clickhouse(&mut self.rng, &value)
            } else {
                ClientRequest::draw(&mut self.rng, &value, only_reads)
            }
        };
        self.ask(client, xid, request_spec);
    }

    pub(super) fn ask(&mut self, client: usize, xid: i32, request_spec: ClientRequest) {
        let (now_ms, floor) = (self.now_ms, self.history.acknowledged);
        let ClientRequest { op, body, watch, unwatch } = request_spec;
        let it = &mut self.clients[client];
        let Some(conn) = it.conn else { return };
        it.last_sent_ms = now_ms;
        let frame = frame(xid, op, &body);
        let call = (op != OpCode::Ping).then(|| {
            let session = it.session;
            let ids = it.ids.clone();
            self.history.ask(Call { session, conn, xid, ids, op, body, floor, answer: None })
        });
        it.waiting.push_back(PendingRequest { xid, call, watch, unwatch });
        if call.is_some() {
            self.note(format_args!("client {client} asks {op:?} {xid} on {conn}"));
        }
        self.send_wire(conn, 0, Some(frame));
    }

    /// Something came over a connection; `None` is its end.
    pub(super) fn on_server_frame(&mut self, client: usize, conn: u64, bytes: Option<Vec<u8>>) {
        let now_ms = self.now_ms;
        let it = &mut self.clients[client];
        if it.conn != Some(conn) {
            return;
        }
        it.last_received_ms = now_ms;
        let Some(bytes) = bytes else {
            it.disconnect();
            return self.note(format_args!("client {client} loses connection {conn}"));
        };
        let mut rest = &bytes[..];
        // A client that has closed its connection reads no more of it.
        while self.clients[client].conn == Some(conn)
            && let Some((length, behind)) = rest.split_first_chunk::<4>()
        {
            let (frame, next) = behind.split_at(u32::from_be_bytes(*length) as usize);
            if self.clients[client].is_up {
                self.on_reply(client, conn, frame)
            } else {
                self.on_connect_response(client, frame)
            }
            rest = next;
        }
    }

    fn on_connect_response(&mut self, client: usize, frame: &[u8]) {
        let Ok(response) = ConnectResponse::decode(&mut Reader::new(frame)) else {
            return self.violated("C1 FIFO", format!("handshake {}", frame.escape_ascii()));
        };
        let it = &mut self.clients[client];
        let (before, session) = (it.session, response.session_id);
        if session == SessionId(0) {
            self.history.gone.insert(before);
            it.forget_session();
            it.disconnect();
            return self.note(format_args!("client {client} is told that {before} is gone"));
        }
        it.session_opened(session, response.password, response.timeout_ms);
        if response.read_only == Some(true) {
            self.history.undecided.extend(it.conn);
        }
        let seen = it.seen;
        let again = it.watching.set_again(seen);
        self.note(format_args!("client {client} has {session}"));
        if before == SessionId(0) && !self.history.opened.insert(session) {
            self.violated("S7 unique ids", format!("session {session} is given out twice"));
        } else if before != SessionId(0) && before != session {
            self.violated("S6 one owner", format!("{before} is resumed as {session}"));
        }
        if let Some(body) = again {
            self.ask(client, xid::SET_WATCHES, ClientRequest::plain(OpCode::SetWatches2, body));
        }
    }

    fn on_reply(&mut self, client: usize, conn: u64, frame: &[u8]) {
        let mut reader = Reader::new(frame);
        let Ok(header) = ReplyHeader::decode(&mut reader) else {
            return self.violated("C1 FIFO", format!("reply {}", frame.escape_ascii()));
        };
        let it = &mut self.clients[client];
        if header.zxid.0 > 0 {
            if header.zxid < it.decided {
                let what = format!("client {client} saw {}, then {}", it.decided, header.zxid);
                return self.violated("C4 monotonic session zxid", what);
            }
            if !self.history.undecided.contains(&conn) {
                it.decided = header.zxid;
            }
            it.seen = header.zxid;
        }
        if header.xid == xid::NOTIFICATION {
            self.history.heard.entry(conn).or_default().push(Received::Event(frame.to_vec()));
            if let Ok(event) = WatcherEvent::decode(&mut reader)
                && let Some(kind) = EventKind::from_code(event.kind)
            {
                it.events += 1;
                it.watching.fired(kind, &event.path);
                self.note(format_args!("client {client} hears {kind:?} {}", event.path));
            }
            return;
        }
        match it.waiting.pop_front() {
            Some(asked) if asked.xid == header.xid => {
                self.answered_to(client, asked, &header, frame)
            }
            other => {
                let what = format!("client {client} got {header:?} and waits for {other:?}");
                self.violated("C1 FIFO", what);
            }
        }
    }

    fn answered_to(
        &mut self,
        client: usize,
        asked: PendingRequest,
        header: &ReplyHeader,
        frame: &[u8],
    ) {
        let Some(call) = asked.call else { return };
        let ReplyHeader { xid, zxid, err } = *header;
        self.history.answer(call, Answer { zxid, err, frame: frame.to_vec() });
        self.note(format_args!("client {client} is answered {xid}: {zxid} {err}"));
        self.check_strict_read(call);
        let it = &mut self.clients[client];
        if let Some(watch) = asked.watch {
            it.watching.arm(watch, err, zxid);
        }
        if let Some(path) = asked.unwatch.filter(|_| err == 0) {
            it.watching.forget(&path);
        }
        let call = &self.history.calls[call];
        if call.op == OpCode::CloseSession {
            it.disconnect();
        }
        let is_write = call.is_write();
        if call.op == OpCode::Sync
            && err == 0
            && self.invariants.has_change_between(zxid, call.floor)
        {
            let what = format!("client {client} syncs up to {zxid}, {} was done", call.floor);
            self.violated("C9 sync", what);
        }
        if is_write && self.faulty && self.knobs.races_early_commit {
            self.read_after_write();
        }
    }

    /// A client that has just heard of a write reads at once, which is when a stale read is likeliest.
    fn read_after_write(&mut self) {
        let client = self.rng.index(self.clients.len());
        let it = &mut self.clients[client];
        if it.is_up && !it.is_leaving && it.waiting.is_empty() && it.paused_until_ms <= self.now_ms
        {
            let xid = it.next_xid();
            let request = ClientRequest::draw(&mut self.rng, "", true);
            self.ask(client, xid, request);
        }
    }
}
