//! A worker whose sessions come and go.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use proto::{ConnectResponse, CreateMode, OpCode};

use super::{Connection, LONG_TIMEOUT_MS, ROOT, SHORT_TIMEOUT_MS, Worker};
use crate::rng::Rng;
use testkit::client::{self, Client, Hello, request};

const EPHEMERALS_MAX: usize = 6;
/// More are closed.
const KEPT_MAX: usize = 4;
/// Ended sessions are checked for this many rounds.
const ROUNDS_REMEMBERED: usize = 3;

/// Opens sessions, gives them ephemerals, and closes, keeps or leaves them.
pub(super) struct Sessions {
    base: String,
    next: u64,
    sessions: Vec<Session>,
}

struct Session {
    greeting: ConnectResponse,
    /// Names of ephemerals that were asked for, and how many of them were acknowledged.
    names: Vec<String>,
    acknowledged: usize,
    fate: Fate,
    connection: Option<Connection>,
    rounds: usize,
}

/// What becomes of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    /// It is used.
    Kept,
    /// Its close was sent.
    Closing,
    /// Its close was acknowledged.
    Closed,
    /// No client keeps it alive any more.
    Left,
}

impl Sessions {
    pub(super) fn new(number: usize) -> Self {
        Sessions { base: format!("{ROOT}/sessions-{number}"), next: 0, sessions: Vec::new() }
    }

    /// A new session with ephemerals, and what is to become of it.
    fn open(&mut self, connection: &mut Connection, rng: &mut Rng) -> Result<(), client::Error> {
        let fate = match rng.below(8) {
            0..5 => Fate::Closing,
            5 | 6 => Fate::Left,
            _ => Fate::Kept,
        };
        let timeout_ms = if fate == Fate::Left { SHORT_TIMEOUT_MS } else { LONG_TIMEOUT_MS };
        let mut own = Connection::open(connection.server(), timeout_ms)?;
        // A connect response has no zxid: only this reply shows which one must survive.
        own.client().ping()?;
        let names: Vec<String> =
            (0..1 + rng.below(EPHEMERALS_MAX)).map(|at| format!("{}-{at}", self.next)).collect();
        self.next += 1;
        // Noted before anything is sent: the server may die at any point of it.
        let mut session = Session {
            greeting: own.greeting().clone(),
            names,
            acknowledged: 0,
            fate: if fate == Fate::Left { Fate::Left } else { Fate::Kept },
            connection: None,
            rounds: 0,
        };
        let mut outcome = session.fill(&self.base, &mut own);
        if outcome.is_ok() && fate == Fate::Closing {
            outcome = session.close(&mut own);
        }
        connection.absorb(&mut own);
        if session.fate == Fate::Kept {
            session.connection = Some(own);
        }
        self.sessions.push(session);
        outcome
    }

    /// Closes the oldest of too many that are kept.
    fn close_oldest(&mut self, connection: &mut Connection) -> Result<(), client::Error> {
        let mut kept: Vec<&mut Session> =
            self.sessions.iter_mut().filter(|session| session.fate == Fate::Kept).collect();
        if kept.len() <= KEPT_MAX {
            return Ok(());
        }
        let Some(mut own) = kept[0].connection.take() else { return Ok(()) };
        let outcome = kept[0].close(&mut own);
        connection.absorb(&mut own);
        outcome
    }
}

impl Worker for Sessions {
    fn prepare(&mut self, connection: &mut Connection) -> Result<(), client::Error> {
        connection.client().create(&self.base, b"", 0).map(drop)
    }

    fn work(&mut self, connection: &mut Connection, rng: &mut Rng) -> Result<(), client::Error> {
        connection.client().ping()?;
        self.open(connection, rng)?;
        self.close_oldest(connection)
    }

    fn check(
        &mut self,
        connection: &mut Connection,
        findings: &mut Vec<String>,
    ) -> Result<(), client::Error> {
        self.look(connection, findings, false)
    }

    fn check_expired(
        &mut self,
        connection: &mut Connection,
        findings: &mut Vec<String>,
    ) -> Result<(), client::Error> {
        self.look(connection, findings, true)
    }
}

impl Sessions {
    fn look(
        &mut self,
        connection: &mut Connection,
        findings: &mut Vec<String>,
        is_expired: bool,
    ) -> Result<(), client::Error> {
        let names = connection.client().get_children(&self.base, false)?;
        let there: BTreeSet<&str> = names.iter().map(String::as_str).collect();
        let known: usize = self.sessions.iter().map(|session| session.count(&there)).sum();
        if known != there.len() {
            let count = there.len() - known;
            findings.push(format!("{} has {count} ephemerals of forgotten sessions", self.base));
        }
        for session in &mut self.sessions {
            session.check(connection, &self.base, &there, findings, is_expired)?;
        }
        self.sessions.retain(|session| {
            let is_over = match session.fate {
                Fate::Closed => true,
                Fate::Left => session.count(&there) == 0,
                Fate::Kept | Fate::Closing => false,
            };
            !is_over || session.rounds < ROUNDS_REMEMBERED
        });
        Ok(())
    }
}

impl Session {
    fn fill(&mut self, base: &str, own: &mut Connection) -> Result<(), client::Error> {
        let (acl, flags) = (request::open_acl(), CreateMode::Ephemeral as i32);
        let requests: Vec<_> = self
            .names
            .iter()
            .map(|name| {
                let path = format!("{base}/{name}");
                (OpCode::Create, request::create(Some(&path), Some(b"e"), Some(&acl), flags))
            })
            .collect();
        let acknowledged = &mut self.acknowledged;
        own.burst(&requests, |_, reply| *acknowledged += usize::from(reply.header.err == 0))
    }

    fn close(&mut self, own: &mut Connection) -> Result<(), client::Error> {
        self.fate = Fate::Closing;
        own.close()?;
        self.fate = Fate::Closed;
        Ok(())
    }

    /// How many of its ephemerals are there.
    fn count(&self, there: &BTreeSet<&str>) -> usize {
        self.names.iter().filter(|name| there.contains(name.as_str())).count()
    }

    fn check(
        &mut self,
        connection: &mut Connection,
        base: &str,
        there: &BTreeSet<&str>,
        findings: &mut Vec<String>,
        is_expired: bool,
    ) -> Result<(), client::Error> {
        self.rounds += 1;
        let count = self.count(there);
        let in_order = self.names.iter().take(count).all(|name| there.contains(name.as_str()));
        let has_all = count >= self.acknowledged && in_order;
        let is_known = match (self.fate, is_expired) {
            // They are not resumed: it would keep them alive.
            (Fate::Left, _) => !is_expired,
            (Fate::Closed, _) => false,
            // Nothing has happened to it since the last check.
            (Fate::Kept | Fate::Closing, true) => return Ok(()),
            (Fate::Kept | Fate::Closing, false) => self.resume(connection.server())?,
        };
        let wrong = match (self.fate, is_known) {
            (Fate::Kept, false) => Some("was kept, but is gone"),
            (Fate::Kept | Fate::Closing, true) if !has_all => Some("lost ephemerals"),
            (Fate::Left, true) if count > 0 && !has_all => Some("expired in part"),
            (_, false) if count > 0 => Some("is over, but its ephemerals are not"),
            _ => None,
        };
        findings.extend(wrong.map(|wrong| {
            let (id, acknowledged, fate) = (self.greeting.session_id, self.acknowledged, self.fate);
            format!(
                "{base}: session {id:?} ({fate:?}) {wrong}: {count} there, {acknowledged} \
                 acknowledged of {:?}",
                self.names
            )
        }));
        if is_known && self.fate != Fate::Left {
            self.names.truncate(count);
            self.acknowledged = count;
        }
        match (self.fate, self.connection.take()) {
            (Fate::Closing, Some(mut own)) => {
                self.close(&mut own)?;
                connection.absorb(&mut own);
            }
            (Fate::Closing, None) => self.fate = Fate::Closed,
            (_, own) => self.connection = own,
        }
        Ok(())
    }

    /// Whether the server still knows it.
    fn resume(&mut self, server: SocketAddr) -> Result<bool, client::Error> {
        match Client::connect(server, &Hello::resume(&self.greeting)) {
            Ok(client) => {
                self.connection = Some(Connection::of(server, client));
                Ok(true)
            }
            Err(client::Error::SessionRefused) => {
                self.connection = None;
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}
