//! Handles auth packets, and rejects unauthenticated or unknown requests.

use admin_types::token;
use peer::auth::{IDS_MAX, Outcome};
use proto::jute::Reader;
use proto::{ErrorCode, Id, OpCode, Request, RequestHeader, Zxid};
use rbac::{Login, Mode};
use tracing::{debug, error, warn};
use tree::{DataTree, NodeId};

use crate::access::{PASSWORD_POLL, Verdict, token_id};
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
        let mut outcome = match &*scheme {
            // The TLS handshake has already authenticated the client.
            "x509" if conn.identities.has_scheme("x509") => Outcome::Accepted(Vec::new()),
            token::SCHEME => self.check_token(conn, auth.unwrap_or_default()),
            scheme => self.shared.rules.authenticate(scheme, auth, conn.ip()),
        };
        let login = auth.filter(|_| scheme == "digest").and_then(Login::new);
        if let Some(taken) = self.check_password(conn, login.as_ref(), &mut outcome, tree) {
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
                conn.identities.add(ids);
                if let Some(login) = login {
                    conn.logins.remember(login);
                }
                self.name_users(conn);
                self.reply(conn, xid, Zxid::ZERO, ErrorCode::Ok);
                Taken::Yes
            }
            Outcome::Failed => {
                warn!("Authentication failed for scheme: {scheme}, address {address}");
                self.refuse(conn, xid, ErrorCode::AuthFailed)
            }
            Outcome::Dropped if scheme == token::SCHEME => {
                conn.lifecycle.close_after_flush();
                Taken::Yes
            }
            Outcome::Dropped => Taken::Close(CloseCause::WrongEnsemble),
        }
    }

    /// Checks a proof of the server's token. After an outdated one the client is to connect again,
    /// which it would not do after AUTHFAILED.
    fn check_token(&mut self, conn: &Conn, proof: &[u8]) -> Outcome {
        let Ok(own) = conn.socket.local_addr() else { return Outcome::Dropped };
        match self.shared.token.token.check(&String::from_utf8_lossy(proof), own) {
            token::Verdict::Right => Outcome::Accepted(vec![token_id()]),
            token::Verdict::Outdated => Outcome::Dropped,
            // Behind a proxy, a command's proof is for another address. Its login may still count.
            token::Verdict::Wrong => {
                if self.clients.refusal_log.should_log("token", "proof") {
                    warn!(
                        "The token from {} does not count: it is wrong, or its proof was made for \
                         another address. Through a proxy or a port mapping, log in with --auth. \
                         Logged at most once a minute",
                        net::java_address(conn.address)
                    );
                }
                Outcome::Accepted(Vec::new())
            }
        }
    }

    /// Adds the identity of a user's password to the outcome, or fails it. `None` lets it proceed.
    fn check_password(
        &mut self,
        conn: &mut Conn,
        login: Option<&Login>,
        outcome: &mut Outcome,
        tree: Option<&DataTree>,
    ) -> Option<Taken> {
        let Outcome::Accepted(ids) = outcome else { return None };
        let digest = ids.iter().find(|id| id.scheme() == "digest")?.clone();
        let rules = &self.shared.rules;
        let table = self.shared.rules.access.table();
        // No user can lock the super user out by taking its name.
        let verdict = match login.filter(|_| ids.iter().all(|id| id.scheme() != "super")) {
            Some(login) => self.shared.password_checks.check(&table, login, conn.ip().into()),
            None => Verdict::NoUser,
        };
        if conn.logins.waits_after(&verdict) {
            return Some(self.delay_until(conn, self.now_us + PASSWORD_POLL.as_micros() as i64));
        }
        let is_enforced = table.mode() == Mode::Enabled && verdict != Verdict::NoUser;
        let is_in_force = verdict != Verdict::NoUser
            && login.is_some_and(|login| table.is_in_force(login.user()));
        let is_right = is_in_force.then_some(verdict != Verdict::Wrong);
        if let Verdict::Right(id) = &verdict {
            ids.push(id.clone());
        }
        if let Some(taken) = self.throttle_password(conn, &digest, ids, is_right, tree) {
            return Some(taken);
        }
        if verdict == Verdict::Wrong {
            rules.record_refusal(&[&conn.identities.ids()[..], &ids[..]].concat(), "login", None);
            if is_enforced {
                *outcome = Outcome::Failed;
            }
        }
        None
    }

    /// Holds the packet back after wrong passwords from this address. `None` lets it proceed.
    fn throttle_password(
        &mut self,
        conn: &mut Conn,
        digest: &Id,
        login_ids: &[Id],
        is_right: Option<bool>,
        tree: Option<&DataTree>,
    ) -> Option<Taken> {
        let ready_us = match (conn.logins.take_hold(), tree) {
            (Some(ready_us), _) => ready_us,
            (None, None) => return Some(Taken::WantsTree),
            (None, Some(tree)) => {
                let shared = self.shared;
                let root = tree.node(NodeId::ROOT).acl();
                let caller = conn.principal();
                let digest = digest.text();
                let now_us = self.now_us;
                let attempt = match is_right {
                    Some(is_right) => {
                        shared.passwords.attempt_of_user(caller, digest, is_right, now_us)
                    }
                    None => {
                        let is_right =
                            shared.policy.is_right_password(digest, login_ids, Some(root))?;
                        shared.passwords.attempt(caller, digest, is_right, now_us)
                    }
                };
                match attempt {
                    Ok(ready_us) => ready_us,
                    // Clients retry after a disconnect, but give up after AUTHFAILED.
                    Err(_) => {
                        conn.lifecycle.close_after_flush();
                        return Some(Taken::Yes);
                    }
                }
            }
        };
        self.hold_login(conn, ready_us)
    }

    /// Holds a login back until `ready_us`; `None` if that time has come.
    pub(super) fn hold_login(&mut self, conn: &mut Conn, ready_us: i64) -> Option<Taken> {
        conn.logins.hold_until(ready_us, self.now_us).then(|| self.delay_until(conn, ready_us))
    }

    /// Whether the connection's identities stay small enough with `more`. They are forwarded with
    /// every write. The leader disconnects a learner that sends an oversized packet, which would
    /// affect all of its clients.
    fn may_add_ids(&self, conn: &Conn, more: &[Id]) -> bool {
        let ids = conn
            .identities
            .ids()
            .iter()
            .chain(more.iter().filter(|id| !conn.identities.ids().contains(id)));
        let fields = ids.clone().flat_map(|id| [&id.scheme, &id.id]);
        let bytes = fields.map(|text| size_of::<i32>() + text.as_deref().map_or(0, str::len));
        ids.count() <= IDS_MAX && bytes.sum::<usize>() <= self.shared.limits.max_buffer_bytes
    }

    fn refuse(&mut self, conn: &mut Conn, xid: i32, err: ErrorCode) -> Taken {
        self.reply(conn, xid, Zxid::ZERO, err);
        conn.lifecycle.close_after_flush();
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
            schemes(conn.identities.ids()),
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
        conn.lifecycle.close_after_flush();
        Taken::Yes
    }
}
