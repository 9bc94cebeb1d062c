//! The connection life cycle: connect, session handshake, heartbeats, timeouts and failover.

use std::time::{Duration, Instant};

use proto::jute::Reader;
use proto::{ConnectRequest, ConnectResponse, ErrorCode, OpCode, Request, xid};

use super::Output;
use super::session::{Credential, Established, Machine, Phase, ProtocolError, Search, put_length};
use super::timeouts::Timeouts;
use crate::security::SaslClient;
use crate::{Server, Session, State};

/// The bounds of the interval at which a read-only client probes for a read-write server.
const SEARCH_MIN: Duration = Duration::from_millis(100);
const SEARCH_MAX: Duration = Duration::from_secs(60);

impl<T> Machine<T> {
    /// The deadline for the next [`super::Input::Timeout`].
    pub fn poll_timeout(&self) -> Option<Instant> {
        let next = match &self.phase {
            Phase::Ended(_) => return None,
            Phase::Backoff { until: at }
            | Phase::Connecting { deadline: at }
            | Phase::Handshake { deadline: at, .. } => *at,
            Phase::Authenticating(sasl) => sasl.deadline,
            Phase::Connected(live) => {
                let deadline = self.last_received + self.timeouts.read;
                let ping = self.last_sent + self.timeouts.ping;
                let search = live.search.as_ref().filter(|search| !search.found);
                let search = search.map_or(deadline, |search| search.next);
                deadline.min(ping).min(search)
            }
        };
        Some(if self.has_real_session { next.min(self.expires_at()) } else { next })
    }

    pub(super) fn on_timeout(&mut self, now: Instant) {
        if self.has_real_session && now >= self.expires_at() {
            return self.end(State::Expired);
        }
        match self.phase {
            Phase::Backoff { until } if now >= until => self.connect(now),
            Phase::Connecting { deadline } | Phase::Handshake { deadline, .. }
                if now >= deadline =>
            {
                // Queued requests fail only after an attempt that had the full timeout.
                let had_full_timeout = self.hosts.timed_out(self.timeouts.connect);
                self.outputs.push_back(Output::Failure("connection timed out"));
                self.disconnect(now, had_full_timeout);
            }
            Phase::Authenticating(ref sasl) if now >= sasl.deadline => {
                self.abort(now, "SASL authentication timed out");
            }
            Phase::Connected(_) => self.keep_alive(now),
            _ => {}
        }
    }

    /// When the session has certainly expired on the servers.
    fn expires_at(&self) -> Instant {
        self.last_received + self.timeouts.expire
    }

    fn keep_alive(&mut self, now: Instant) {
        if now >= self.last_received + self.timeouts.read {
            return self.abort(now, "no response to heartbeats");
        }
        if now >= self.last_sent + self.timeouts.ping {
            self.send(now, xid::PING, OpCode::Ping, &[]);
        }
        let Phase::Connected(Established { search: Some(search), .. }) = &mut self.phase else {
            return;
        };
        if now >= search.next && !search.found {
            search.interval = (search.interval * 2).min(SEARCH_MAX);
            search.next = now + search.interval;
            let server = self.hosts.advance();
            self.outputs.push_back(Output::Probe(server));
        }
    }

    fn connect(&mut self, now: Instant) {
        let (server, attempt) = self.hosts.next();
        let deadline = now + self.hosts.connect_timeout(self.timeouts.connect);
        self.phase = Phase::Connecting { deadline };
        self.outputs.push_back(Output::Connect { server, attempt });
    }

    /// Drops the proof of the last connection, which must not reach another server.
    pub(super) fn replace_proof(&mut self, proof: Option<(String, Vec<u8>)>) {
        self.credentials.retain(|credential| !credential.is_proof);
        if let Some((scheme, auth)) = proof {
            self.credentials.insert(0, Credential { scheme, auth, token: None, is_proof: true });
        }
    }

    pub(super) fn send_connect_request(&mut self, now: Instant, sasl: Option<Box<SaslClient>>) {
        let Phase::Connecting { deadline } = self.phase else { return };
        self.phase = Phase::Handshake { deadline, sasl };
        let timeout_ms = i32::try_from(self.settings.timeout.as_millis()).unwrap_or(i32::MAX);
        let request = ConnectRequest {
            protocol_version: 0,
            last_zxid_seen: self.zxid_seen,
            timeout_ms,
            session_id: if self.has_real_session { self.session.id } else { Default::default() },
            password: Some(Box::new(self.session.password)),
            read_only: Some(self.settings.allows_read_only),
        };
        let mut body = Vec::with_capacity(64);
        request.encode(&mut body);
        put_length(&mut self.bytes, body.len());
        self.bytes.append(&mut body);
        self.renewal.on_handshake_sent(now);
        self.last_sent = now;
    }

    pub(super) fn on_connect_response(
        &mut self,
        now: Instant,
        frame: &[u8],
    ) -> Result<(), ProtocolError> {
        let Phase::Handshake { sasl, .. } = &mut self.phase else { return Ok(()) };
        let sasl = sasl.take();
        let response = ConnectResponse::decode(&mut Reader::new(frame))?;
        let Some(timeout_ms) = u64::try_from(response.timeout_ms).ok().filter(|ms| *ms > 0) else {
            self.end(State::Expired);
            return Ok(());
        };
        let timeout = Duration::from_millis(timeout_ms);
        self.timeouts = Timeouts::new(timeout, self.hosts.count());
        self.session = Session { id: response.session_id, password: response.password, timeout };
        let read_only = response.read_only == Some(true);
        self.has_real_session |= !read_only;
        match sasl {
            Some(client) => self.begin_sasl(now, client, read_only),
            None => self.on_established(now, read_only),
        }
        Ok(())
    }

    /// The handshake and authentication are complete.
    pub(super) fn on_established(&mut self, now: Instant, read_only: bool) {
        let search = Search { next: now + SEARCH_MIN, interval: SEARCH_MIN, found: false };
        self.phase = Phase::Connected(Established {
            has_responded: false,
            search: read_only.then_some(search),
        });
        let state = if read_only { State::ConnectedReadOnly } else { State::Connected };
        self.outputs.push_back(Output::State(state));
        self.restore(now);
    }

    /// Restores credentials and watches on a new connection, then sends the queued requests.
    fn restore(&mut self, now: Instant) {
        self.credentials_acked = 0;
        for at in 0..self.credentials.len() {
            self.send_credential(now, at);
        }
        let mut requests = Vec::new();
        for watches in self.watches.requests(&self.settings.chroot, self.zxid_replied) {
            let request = Request::SetWatches(watches);
            let mut body = Vec::new();
            request.encode(&mut body);
            requests.push((request.op(), body));
        }
        for (op, body) in requests {
            self.send(now, xid::SET_WATCHES, op, &body);
        }
        for call in std::mem::take(&mut self.queued) {
            self.send_call(now, call);
        }
    }

    pub(super) fn on_authenticate(&mut self, now: Instant, credential: Credential<T>) {
        if self.has_ended() || self.closing.is_some() {
            let code = ErrorCode::SessionExpired.code();
            let answers = credential.token.map(|token| Output::Reply(token, Err(code)));
            self.outputs.extend(answers);
            return;
        }
        self.credentials.push(credential);
        if matches!(self.phase, Phase::Connected(_)) {
            self.send_credential(now, self.credentials.len() - 1);
        }
    }

    fn send_credential(&mut self, now: Instant, at: usize) {
        let Credential { scheme, auth, .. } = &self.credentials[at];
        let mut body = Vec::new();
        let auth = Some(auth.as_slice()).filter(|auth| !auth.is_empty());
        Request::Auth { scheme: Some(scheme.into()), auth }.encode(&mut body);
        self.send(now, xid::AUTH, OpCode::Auth, &body);
    }

    pub(super) fn on_auth_reply(&mut self, code: i32) -> Result<(), ProtocolError> {
        let credential = self.credentials.get_mut(self.credentials_acked).ok_or(ProtocolError)?;
        if code != 0 {
            self.end(State::AuthFailed);
            return Ok(());
        }
        self.credentials_acked += 1;
        let answers = credential.token.take().map(|token| Output::Reply(token, Ok(Vec::new())));
        self.outputs.extend(answers);
        Ok(())
    }

    /// Closes the connection to a server that timed out or violated the protocol.
    pub(super) fn abort(&mut self, now: Instant, reason: &'static str) {
        self.outputs.push_back(Output::Failure(reason));
        self.on_disconnect(now);
    }

    /// The connection or connection attempt has ended.
    pub(super) fn on_disconnect(&mut self, now: Instant) {
        self.disconnect(now, true);
    }

    /// With `fails_queued`, queued requests fail once every server has been tried.
    fn disconnect(&mut self, now: Instant, fails_queued: bool) {
        let had_responded = match &self.phase {
            Phase::Backoff { .. } | Phase::Ended(_) => return,
            Phase::Connecting { .. } | Phase::Handshake { .. } | Phase::Authenticating(_) => false,
            Phase::Connected(live) => live.has_responded,
        };
        if self.closing.is_some() {
            // The server closes the connection once it has ended the session.
            return self.end(State::Closed);
        }
        let was_connected = matches!(self.phase, Phase::Connected(_));
        let tried_all = !had_responded && self.hosts.failed();
        self.phase = Phase::Backoff { until: now + self.hosts.backoff() };
        self.bytes.clear();
        self.outputs.push_back(Output::Disconnect);
        self.fail_sent(ErrorCode::ConnectionLoss.code());
        if tried_all && fails_queued {
            self.fail_queued(ErrorCode::ConnectionLoss.code());
        }
        if was_connected {
            self.outputs.push_back(Output::State(State::Connecting));
        }
    }

    pub(super) fn on_probed(&mut self, now: Instant, server: Server, is_read_write: bool) {
        let Phase::Connected(Established { search: Some(search), .. }) = &mut self.phase else {
            return;
        };
        if is_read_write && !search.found {
            search.found = true;
            self.hosts.prefer(server);
            self.last_sent = now;
        }
    }

    /// Moves from a read-only server to the read-write one once no request is in flight, so that no
    /// reply is lost.
    pub(super) fn move_if_ready(&mut self, now: Instant) {
        let Phase::Connected(Established { search: Some(search), .. }) = &self.phase else {
            return;
        };
        if search.found && self.sent.is_empty() {
            self.on_disconnect(now);
        }
    }
}
