//! Handles auth packets, and rejects unauthenticated or unknown requests.

use jute::Reader;
use peer::auth::{IDS_MAX, Outcome};
use proto::{ErrorCode, Id, OpCode, Request, RequestHeader, Zxid};
use tracing::{debug, error, warn};
use tree::{DataTree, NodeId};

use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::{RequestHandler, Taken};
use crate::observe::metrics::Counter;

/// Requests that are answered immediately, ahead of the connection's outstanding ones.
impl RequestHandler<'_> {
    pub(in crate::clients) fn auth(
        &mut self,
        conn: &mut Conn,
        xid: i32,
        body: &[u8],
        tree: Option<&DataTree>,
    ) -> Taken {
        let mut reader = Reader::with_limits(body, self.shared.limits);
        let (scheme, auth) = match Request::decode(OpCode::Auth, &mut reader) {
            Ok(Request::Auth { scheme, auth }) => (scheme.unwrap_or_default(), auth),
            _ => return Taken::Close(CloseCause::Unreadable("auth packet")),
        };
        let address = net::java_address(conn.address);
        let outcome = match &*scheme {
            // The TLS handshake has already authenticated the client.
            "x509" if conn.ids.iter().any(|id| id.scheme() == "x509") => {
                Outcome::Accepted(Vec::new())
            }
            scheme => self.shared.rules.authenticate(scheme, auth, conn.ip()),
        };
        if let Outcome::Accepted(ids) = &outcome
            && let Some(digest) = ids.iter().find(|id| id.scheme() == "digest")
            && let Some(taken) = self.throttle_password(conn, digest, tree)
        {
            return taken;
        }
        self.count_ensemble_auth(&scheme, auth, &outcome);
        match outcome {
            Outcome::Accepted(ids) if !self.may_add_ids(conn, &ids) => {
                warn!(
                    "Authentication failed for scheme: {scheme}, address {address}: the \
                     connection's identities would exceed jute.maxbuffer bytes or {IDS_MAX} in number"
                );
                self.refuse(conn, xid, ErrorCode::AuthFailed)
            }
            Outcome::Accepted(ids) => {
                debug!(
                    "Session {}: auth success for scheme {scheme} and address {address}",
                    conn.session_text()
                );
                conn.add_ids(ids);
                self.reply(conn, xid, Zxid::ZERO, ErrorCode::Ok);
                Taken::Yes
            }
            Outcome::Failed => {
                warn!("Authentication failed for scheme: {scheme}, address {address}");
                self.refuse(conn, xid, ErrorCode::AuthFailed)
            }
            Outcome::Dropped => Taken::Close(CloseCause::WrongEnsemble),
        }
    }

    /// Holds the packet back after wrong passwords from this address. `None` lets it proceed.
    fn throttle_password(
        &mut self,
        conn: &mut Conn,
        digest: &Id,
        tree: Option<&DataTree>,
    ) -> Option<Taken> {
        let ready_us = match (conn.login_ready_us.take(), tree) {
            (Some(ready_us), _) => ready_us,
            (None, None) => return Some(Taken::WantsTree),
            (None, Some(tree)) => {
                let (shared, root) = (self.shared, tree.node(NodeId::ROOT).acl());
                let is_right = shared.policy.is_right_password(digest.text(), Some(root))?;
                match shared.passwords.attempt(
                    conn.principal(),
                    digest.text(),
                    is_right,
                    self.now_us,
                ) {
                    Ok(ready_us) => ready_us,
                    // Clients retry after a disconnect, but give up after AUTHFAILED.
                    Err(_) => {
                        conn.is_closing = true;
                        return Some(Taken::Yes);
                    }
                }
            }
        };
        self.hold_login(conn, ready_us)
    }

    /// `None` if the time has come.
    pub(super) fn hold_login(&mut self, conn: &mut Conn, ready_us: i64) -> Option<Taken> {
        (ready_us > self.now_us).then(|| {
            conn.login_ready_us = Some(ready_us);
            self.delay_until(conn, ready_us)
        })
    }

    /// Identities are forwarded with every write. The leader disconnects a learner that sends an
    /// oversized packet, which would affect all of its clients.
    fn may_add_ids(&self, conn: &Conn, more: &[Id]) -> bool {
        let ids = conn.ids.iter().chain(more.iter().filter(|id| !conn.ids.contains(id)));
        let fields = ids.clone().flat_map(|id| [&id.scheme, &id.id]);
        let bytes = fields.map(|text| size_of::<i32>() + text.as_deref().map_or(0, str::len));
        ids.count() <= IDS_MAX && bytes.sum::<usize>() <= self.shared.limits.max_buffer_bytes
    }

    fn refuse(&mut self, conn: &mut Conn, xid: i32, err: ErrorCode) -> Taken {
        self.reply(conn, xid, Zxid::ZERO, err);
        conn.is_closing = true;
        Taken::Yes
    }

    fn count_ensemble_auth(&self, scheme: &str, auth: Option<&[u8]>, outcome: &Outcome) {
        let Some(ensemble) = self.shared.rules.ensemble.as_ref().filter(|_| scheme == "ensemble")
        else {
            return;
        };
        let is_checked = ensemble.names.is_some() && !auth.unwrap_or_default().is_empty();
        self.shared.metrics.count(
            match (is_checked, outcome) {
                (false, _) => Counter::EnsembleAuthSkip,
                (true, Outcome::Accepted(_)) => Counter::EnsembleAuthSuccess,
                (true, _) => Counter::EnsembleAuthFail,
            },
            1,
        );
    }

    pub(in crate::clients) fn refuse_unauthenticated(
        &mut self,
        conn: &mut Conn,
        xid: i32,
    ) -> Taken {
        let schemes =
            |ids: &[Id]| ids.iter().map(|id| id.scheme().to_owned()).collect::<Vec<_>>().join(", ");
        error!(
            "Client authentication scheme(s) [{}] does not match with any of the expected \
             authentication scheme [{}], closing session.",
            schemes(&conn.ids),
            self.shared.rules.enforced_schemes.join(", ")
        );
        self.refuse(conn, xid, ErrorCode::SessionClosedRequireSaslAuth)
    }

    pub(in crate::clients) fn unknown(&mut self, conn: &mut Conn, header: &RequestHeader) -> Taken {
        warn!(
            "Received packet at server of unknown type {} from {}",
            header.op,
            net::java_address(conn.address)
        );
        self.reply(conn, header.xid, Zxid(-1), ErrorCode::Unimplemented);
        conn.is_closing = true;
        Taken::Yes
    }
}
