//! The machine's way to a server: connecting, greeting, pings, timeouts, and the way back.

use std::time::{Duration, Instant};

use jute::Reader;
use proto::{ConnectRequest, ConnectResponse, ErrorCode, OpCode, Request, xid};
use sasl::ClientSide;

use super::Output;
use super::session::{Credential, Live, Machine, Nonsense, Phase, Search, put_length};
use super::timing::Timing;
use crate::{Server, Session, State};

/// How often a client on a read-only server looks for a better one.
const SEARCH_MIN: Duration = Duration::from_millis(100);
const SEARCH_MAX: Duration = Duration::from_secs(60);

impl<T> Machine<T> {
    /// When to come back with [`super::Input::Timeout`], at the latest.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let next = match &self.phase {
            Phase::Over(_) => return None,
            Phase::Resting { until: at }
            | Phase::Linking { give_up: at }
            | Phase::Greeting { give_up: at, .. } => *at,
            Phase::LoggingIn(login) => login.give_up,
            Phase::Connected(live) => {
                let deadline = self.last_heard + self.timing.read;
                let ping = self.last_sent + self.timing.ping;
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
            Phase::Resting { until } if now >= until => self.link(now),
            Phase::Linking { give_up } | Phase::Greeting { give_up, .. } if now >= give_up => {
                // What waits is not lost to an attempt that was cut short.
                let was_patient = self.hosts.fell_silent(self.timing.connect);
                self.outputs.push_back(Output::Trouble("no answer in time"));
                self.leave(now, was_patient);
            }
            Phase::LoggingIn(ref login) if now >= login.give_up => {
                self.give_up(now, "no answer to a login in time");
            }
            Phase::Connected(_) => self.keep_alive(now),
            _ => {}
        }
    }

    /// No server remembers a session for so long after its client's last word.
    fn expires_at(&self) -> Instant {
        self.last_heard + self.timing.expire
    }

    fn keep_alive(&mut self, now: Instant) {
        if now >= self.last_heard + self.timing.read {
            return self.give_up(now, "it fell silent");
        }
        if now >= self.last_sent + self.timing.ping {
            self.send(now, xid::PING, OpCode::Ping, &[]);
        }
        let Phase::Connected(Live { search: Some(search), .. }) = &mut self.phase else { return };
        if now >= search.next && !search.found {
            search.interval = (search.interval * 2).min(SEARCH_MAX);
            search.next = now + search.interval;
            let server = self.hosts.peek();
            self.outputs.push_back(Output::Probe(server));
        }
    }

    fn link(&mut self, now: Instant) {
        let (server, attempt) = self.hosts.next();
        let give_up = now + self.hosts.patience(self.timing.connect);
        self.phase = Phase::Linking { give_up };
        self.outputs.push_back(Output::Connect { server, attempt });
    }

    pub(super) fn greet(&mut self, now: Instant, login: Option<Box<ClientSide>>) {
        let Phase::Linking { give_up } = self.phase else { return };
        self.phase = Phase::Greeting { give_up, login };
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
        self.last_sent = now;
    }

    pub(super) fn on_greeting(&mut self, now: Instant, frame: &[u8]) -> Result<(), Nonsense> {
        let Phase::Greeting { login, .. } = &mut self.phase else { return Ok(()) };
        let login = login.take();
        let greeting = ConnectResponse::decode(&mut Reader::new(frame))?;
        let Some(timeout_ms) = u64::try_from(greeting.timeout_ms).ok().filter(|ms| *ms > 0) else {
            self.end(State::Expired);
            return Ok(());
        };
        let timeout = Duration::from_millis(timeout_ms);
        self.timing = Timing::new(timeout, self.hosts.count());
        self.session = Session { id: greeting.session_id, password: greeting.password, timeout };
        let read_only = greeting.read_only == Some(true);
        self.has_real_session |= !read_only;
        match login {
            Some(side) => self.begin_login(now, side, read_only),
            None => self.enter(now, read_only),
        }
        Ok(())
    }

    /// The server is ready for everything.
    pub(super) fn enter(&mut self, now: Instant, read_only: bool) {
        let search = Search { next: now + SEARCH_MIN, interval: SEARCH_MIN, found: false };
        self.phase =
            Phase::Connected(Live { is_proven: false, search: read_only.then_some(search) });
        let state = if read_only { State::ConnectedReadOnly } else { State::Connected };
        self.outputs.push_back(Output::State(state));
        self.restore(now);
    }

    /// Tells a new connection what the old one knew, then what has waited for it.
    fn restore(&mut self, now: Instant) {
        self.credentials_answered = 0;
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
        for call in std::mem::take(&mut self.waiting) {
            self.send_call(now, call);
        }
    }

    pub(super) fn on_authenticate(&mut self, now: Instant, credential: Credential<T>) {
        if self.is_over() || self.closing.is_some() {
            let code = ErrorCode::SessionExpired.code();
            let answers = credential.token.map(|token| Output::Answer(token, Err(code)));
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

    pub(super) fn on_credential_answer(&mut self, code: i32) -> Result<(), Nonsense> {
        let credential = self.credentials.get_mut(self.credentials_answered).ok_or(Nonsense)?;
        if code != 0 {
            self.end(State::AuthFailed);
            return Ok(());
        }
        self.credentials_answered += 1;
        let answers = credential.token.take().map(|token| Output::Answer(token, Ok(Vec::new())));
        self.outputs.extend(answers);
        Ok(())
    }

    /// Leaves a server that does not do its part.
    pub(super) fn give_up(&mut self, now: Instant, trouble: &'static str) {
        self.outputs.push_back(Output::Trouble(trouble));
        self.lose_link(now);
    }

    /// The connection, or the attempt to get one, is over.
    pub(super) fn lose_link(&mut self, now: Instant) {
        self.leave(now, true);
    }

    /// `counts`: whether calls that wait give up, too, once every server was tried.
    fn leave(&mut self, now: Instant, counts: bool) {
        let was_proven = match &self.phase {
            Phase::Resting { .. } | Phase::Over(_) => return,
            Phase::Linking { .. } | Phase::Greeting { .. } | Phase::LoggingIn(_) => false,
            Phase::Connected(live) => live.is_proven,
        };
        if self.closing.is_some() {
            // The server closes the connection once it has ended the session.
            return self.end(State::Closed);
        }
        let was_connected = matches!(self.phase, Phase::Connected(_));
        let tried_all = !was_proven && self.hosts.failed();
        self.phase = Phase::Resting { until: now + self.hosts.rest() };
        self.bytes.clear();
        self.outputs.push_back(Output::Disconnect);
        self.fail_sent(ErrorCode::ConnectionLoss.code());
        if tried_all && counts {
            self.fail_waiting(ErrorCode::ConnectionLoss.code());
        }
        if was_connected {
            self.outputs.push_back(Output::State(State::Connecting));
        }
    }

    pub(super) fn on_probed(&mut self, now: Instant, server: Server, takes_writes: bool) {
        let Phase::Connected(Live { search: Some(search), .. }) = &mut self.phase else { return };
        if takes_writes && !search.found {
            search.found = true;
            self.hosts.prefer(server);
            self.last_sent = now;
        }
    }

    /// Leaves a read-only server for the better one found, once no reply is on its way: so the
    /// move costs nobody an answer.
    pub(super) fn move_if_ready(&mut self, now: Instant) {
        let Phase::Connected(Live { search: Some(search), .. }) = &self.phase else { return };
        if search.found && self.sent.is_empty() {
            self.lose_link(now);
        }
    }
}
