//! SASL authentication, which runs after the session handshake and before any request.

use std::time::Instant;

use proto::jute::Reader;
use proto::{OpCode, ReplyHeader, Request};

use super::Output;
use super::session::{Machine, Phase, ProtocolError};
use crate::State;
use crate::security::SaslClient;

/// A SASL exchange in progress.
#[derive(Debug)]
pub(crate) struct SaslExchange {
    client: Box<SaslClient>,
    /// The xid of the request in flight.
    xid: i32,
    read_only: bool,
    pub(super) deadline: Instant,
}

impl<T> Machine<T> {
    /// Queued requests stay queued until the exchange completes.
    pub(super) fn begin_sasl(
        &mut self,
        now: Instant,
        mut client: Box<SaslClient>,
        read_only: bool,
    ) {
        let deadline = now + self.timeouts.read;
        let first = client.first();
        let xid = self.send_token(now, &first);
        self.phase =
            Phase::Authenticating(Box::new(SaslExchange { client, xid, read_only, deadline }));
    }

    pub(super) fn on_sasl_reply(
        &mut self,
        now: Instant,
        frame: &[u8],
    ) -> Result<(), ProtocolError> {
        let Phase::Authenticating(sasl) = &mut self.phase else { return Ok(()) };
        let mut reader = Reader::new(frame);
        let header = ReplyHeader::decode(&mut reader)?;
        if header.xid != sasl.xid {
            return Err(ProtocolError);
        }
        if header.err != 0 {
            let why = if sasl.client.uses_password() {
                "SASL authentication failed: the server rejected the user name or password"
            } else {
                "SASL authentication failed: the server rejected the Kerberos ticket; see its \
                     log"
            };
            return self.refuse(why);
        }
        let token = reader.buffer()?;
        // The final token may be empty or null. Any earlier null token means that the server has no
        // SASL.
        if token.is_none() && !sasl.client.is_done() {
            return self.refuse(
                "SASL authentication failed: SASL is not enabled on the server. A user with a \
                 password logs in with the scheme digest instead",
            );
        }
        match sasl.client.answer(token.unwrap_or_default()) {
            Ok(Some(answer)) => {
                let xid = self.send_token(now, &answer);
                if let Phase::Authenticating(sasl) = &mut self.phase {
                    sasl.xid = xid;
                }
            }
            Ok(None) => {
                let read_only = sasl.read_only;
                self.hosts.connected();
                self.on_established(now, read_only);
                self.outputs.push_back(Output::LoggedIn);
            }
            Err(_) => {
                return self
                    .refuse("SASL authentication failed: the server could not prove its identity");
            }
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

    fn refuse(&mut self, why: &'static str) -> Result<(), ProtocolError> {
        self.outputs.push_back(Output::Failure(why));
        self.end(State::AuthFailed);
        Ok(())
    }
}
