//! Answers the SASL packets of a client, and gives it the identity that it has proved.

use credentials::{Authenticator, ServerStep};
use peer::Frame;
use peer::auth::is_sasl_name;
use proto::jute::{Put, Reader};
use proto::{ErrorCode, OpCode, Request, Zxid};
use sasl::Error;
use tracing::{debug, info, warn};

use super::sasl_config::ClientSasl;
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::{RequestHandler, Taken};

/// SASL requests, answered immediately like auth packets (`ZooKeeperServer.processSasl`).
impl RequestHandler<'_> {
    pub(in crate::clients) fn sasl(&mut self, conn: &mut Conn, xid: i32, body: &[u8]) -> Taken {
        let mut reader = Reader::with_limits(body, self.shared.limits);
        let Ok(Request::Sasl { token: Some(client_token) }) =
            Request::decode(OpCode::Sasl, &mut reader)
        else {
            return Taken::Close(CloseCause::Unreadable("SASL packet"));
        };
        let Some(login) = &self.clients.sasl else {
            // Without a SASL configuration Java answers OK and adds no identity.
            return self.reply_token(conn, xid, ErrorCode::Ok, None);
        };
        let has_password = matches!(login.authenticator, Authenticator::Passwords(_))
            && conn.logins.has_begun_sasl();
        if has_password {
            let ready_us = conn.logins.take_hold().unwrap_or_else(|| {
                self.now_us + self.shared.passwords.sasl_delay_us(conn.principal(), self.now_us)
            });
            if let Some(taken) = self.hold_login(conn, ready_us) {
                return taken;
            }
        }
        match exchange(conn, client_token, login) {
            Ok(token) => {
                self.name_users(conn);
                self.reply_token(conn, xid, ErrorCode::Ok, token.as_deref())
            }
            Err(error) => {
                let address = net::java_address(conn.address);
                warn!("Client {address} failed to SASL authenticate: {error}");
                if has_password {
                    self.shared.passwords.sasl_failed(conn.principal(), self.now_us);
                }
                let Some(refusal) = login.refusal else {
                    warn!("Maintaining client connection despite SASL authentication failure.");
                    return self.reply_token(conn, xid, ErrorCode::Ok, None);
                };
                conn.lifecycle.close_after_flush();
                self.reply_token(conn, xid, refusal, None)
            }
        }
    }

    fn reply_token(
        &mut self,
        conn: &mut Conn,
        xid: i32,
        err: ErrorCode,
        token: Option<&[u8]>,
    ) -> Taken {
        let mut frame = Frame::reply(conn.out.buffer(), xid, Zxid::ZERO, err);
        frame.body().put_buffer(token);
        let bytes = frame.end();
        self.sent(conn, bytes);
        Taken::Yes
    }
}

/// Answers one SASL token; the last step adds the identity to the connection.
fn exchange(
    conn: &mut Conn,
    client_token: &[u8],
    login: &ClientSasl,
) -> Result<Option<Vec<u8>>, Error> {
    let exchange = conn.logins.sasl_exchange(|| login.begin())?;
    let (subject, token) = match exchange.answer(client_token)? {
        ServerStep::Challenge(token) => return Ok(Some(token)),
        // The requested authorization id is ignored: only the authenticated identity counts.
        ServerStep::Accepted { subject, token, .. } => (subject, token),
    };
    let name = login.name(subject)?;
    if !is_sasl_name(&name) {
        return Err(Error::UnknownUser(name));
    }
    let session = conn.session_text();
    info!("Session {session}: adding SASL authorization for authorizationID: {name}");
    conn.identities.add(login.ids(&name));
    debug!("Session {session} is now {:?}", conn.identities.ids());
    Ok(token)
}
