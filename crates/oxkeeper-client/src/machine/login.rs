//! Logging in with SASL: between the greeting and everything else.

use std::time::Instant;

use jute::Reader;
use proto::{OpCode, ReplyHeader, Request};
use sasl::ClientSide;

use super::Output;
use super::session::{Machine, Nonsense, Phase};
use crate::State;

/// A login that is under way.
#[derive(Debug)]
pub(crate) struct Login {
    side: Box<ClientSide>,
    /// The request that waits for its answer.
    xid: i32,
    read_only: bool,
    pub(super) give_up: Instant,
}

impl<T> Machine<T> {
    /// Everything that waits for the connection waits for the end of the login, too.
    pub(super) fn begin_login(&mut self, now: Instant, mut side: Box<ClientSide>, read_only: bool) {
        let give_up = now + self.timing.read;
        let first = side.first();
        let xid = self.send_token(now, &first);
        self.phase = Phase::LoggingIn(Box::new(Login { side, xid, read_only, give_up }));
    }

    pub(super) fn on_login_answer(&mut self, now: Instant, frame: &[u8]) -> Result<(), Nonsense> {
        let Phase::LoggingIn(login) = &mut self.phase else { return Ok(()) };
        let mut reader = Reader::new(frame);
        let header = ReplyHeader::decode(&mut reader)?;
        if header.xid != login.xid {
            return Err(Nonsense);
        }
        if header.err != 0 {
            let why = match *login.side {
                ClientSide::Digest(_) => "the server does not take this name and password",
                ClientSide::Gssapi(_) => "the server does not take this ticket; its log says why",
            };
            return self.refuse(why);
        }
        let token = reader.buffer()?;
        // Nobody can tell an empty last word from none, but a server without SASL says nothing at
        // all.
        if token.is_none() && !login.side.is_done() {
            return self.refuse("nobody can log in at the server with SASL");
        }
        match login.side.answer(token.unwrap_or_default()) {
            Ok(Some(answer)) => {
                let xid = self.send_token(now, &answer);
                if let Phase::LoggingIn(login) = &mut self.phase {
                    login.xid = xid;
                }
            }
            Ok(None) => {
                let read_only = login.read_only;
                self.hosts.connected();
                self.enter(now, read_only);
                self.outputs.push_back(Output::LoggedIn);
            }
            Err(_) => return self.refuse("the server does not prove that it is the right one"),
        }
        Ok(())
    }

    fn send_token(&mut self, now: Instant, token: &[u8]) -> i32 {
        let xid = self.take_xid();
        let mut body = Vec::new();
        Request::Sasl { token: Some(token) }.encode(&mut body);
        self.send(now, xid, OpCode::Sasl, &body);
        xid
    }

    fn refuse(&mut self, why: &'static str) -> Result<(), Nonsense> {
        self.outputs.push_back(Output::Trouble(why));
        self.end(State::AuthFailed);
        Ok(())
    }
}
