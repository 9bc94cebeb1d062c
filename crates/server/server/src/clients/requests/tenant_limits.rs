//! Applies the limits of tenants, which `limits::tenants` decides, to handshakes and requests.

use admin_types::ADMINISTRATION_PASSWORD;
use proto::{ConnectRequest, ErrorCode, OpCode};
use tracing::warn;
use tree::DataTree;

use super::delay::Wait;
use super::handler::{Asked, RequestHandler, Taken};
use crate::clients::connection::state::Conn;
use crate::clients::io::thread::IoThread;
use crate::limits::tenants::{ConnLimits, Excess, Requester, Verdict};
use crate::observe::events::EventType;
use crate::observe::load::Usage;
use crate::observe::metrics::Counter;

/// The error for a request above a limit of connections, watches or ephemerals. Old clients fail on
/// QUOTAEXCEEDED, which they do not know.
const OVER_LIMIT: ErrorCode = ErrorCode::SystemError;

impl RequestHandler<'_> {
    /// Checks the limits of connections.
    ///
    /// # Errors
    /// The limit for which the connection must be closed.
    pub(in crate::clients) fn admit_connection(
        &mut self,
        conn: &mut Conn,
        request: &ConnectRequest,
    ) -> Result<(), Excess> {
        let Some(table) = &self.tenant_table else { return Ok(()) };
        let (limits, who) = limits_of(conn);
        let bound = limits.bind(table, Requester { session: request.session_id, ..who });
        if request.password.as_deref() == Some(&ADMINISTRATION_PASSWORD) {
            return Ok(());
        }
        bound.inspect_err(|excess| {
            self.shared.metrics.count(Counter::TenantRefusedConnections, 1);
            let message = format_args!("Refused a connection from {}: {excess}", conn.ip());
            self.shared.events.count(EventType::Limit, excess.limit(), message);
        })
    }

    /// Looks the limiters up again after a change of the connection's session or identities.
    pub(in crate::clients) fn bind_limits(&mut self, conn: &mut Conn) {
        if let Some(table) = &self.tenant_table {
            let (limits, who) = limits_of(conn);
            // Each request of a connection for which there is no room tries again.
            let _ = limits.bind(table, who);
        }
    }

    /// Releases the limits of a connection whose session has moved to another server.
    pub(in crate::clients) fn release_limits(&self, conn: &mut Conn) {
        conn.tenant_limits = None;
    }

    /// Updates the label and the limiters after identities were replaced, and not only added.
    pub(in crate::clients) fn identities_changed(&mut self, conn: &mut Conn) {
        conn.load.forget_label();
        if let Some(table) = self.tenant_table.as_ref().filter(|_| conn.tenant_limits.is_some()) {
            let (limits, who) = limits_of(conn);
            limits.rebind(table, who);
        }
    }

    /// Delays or refuses a request that exceeds a limit. `None` lets it proceed.
    #[inline]
    pub(in crate::clients) fn apply_limits(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: Option<&DataTree>,
    ) -> Option<Taken> {
        self.tenant_table.as_ref()?;
        self.check_limits(conn, request, tree)
    }

    fn check_limits(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: Option<&DataTree>,
    ) -> Option<Taken> {
        let Asked { op, body, .. } = request;
        self.bind_limits(conn);
        if matches!(op, OpCode::Ping | OpCode::CloseSession) {
            return None;
        }
        let table = self.tenant_table.as_ref()?;
        let (limits, who) = limits_of(conn);
        let verdict =
            limits.admit(table, who, (op, body), (self.shared, tree), self.now_us).err()?;
        Some(match (verdict, tree) {
            (Verdict::Delay { until_us, is_new }, _) => {
                if is_new {
                    let metrics = &self.shared.metrics;
                    metrics.count(Counter::TenantDelayedRequests, 1);
                    metrics.count(Counter::TenantDelayMs, (until_us - self.now_us + 500) / 1000);
                    self.account_limited(conn, op, body, Usage { delayed: 1, ..Usage::default() });
                    if let Some(excess) = limits_of(conn).0.exceeded_rate() {
                        let message =
                            format_args!("Delayed a request from {}: {excess} a second", conn.ip());
                        self.shared.events.count(EventType::Limit, excess.limit(), message);
                    }
                }
                conn.timing.held_by_limit();
                self.delay(conn, Wait::Until(until_us))
            }
            // Earlier requests are answered first, and may make room.
            (Verdict::Refuse(_), _) if conn.fence.with_core() > 0 => {
                self.delay(conn, Wait::Replies)
            }
            (Verdict::WantsTree, _) | (Verdict::Refuse(_), None) => Taken::WantsTree,
            (Verdict::Refuse(excess), Some(tree)) => {
                self.shared.metrics.count(Counter::TenantRefusedRequests, 1);
                self.account_limited(conn, op, body, Usage { refused: 1, ..Usage::default() });
                let message = format_args!("Refused a request from {}: {excess}", conn.ip());
                self.shared.events.count(EventType::Limit, excess.limit(), message);
                if self.clients.refusal_log.should_log("limit", &excess) {
                    warn!(
                        "Refusing a request of session {} from {}: {excess}; see oxkeeper limit \
                         list. Logged at most once a minute",
                        conn.session_text(),
                        net::java_address(conn.address)
                    );
                }
                self.refuse_request(conn, request, tree, OVER_LIMIT)
            }
        })
    }
}

impl IoThread<'_> {
    /// Takes over the current limits. Delayed requests are checked again at once.
    pub(in crate::clients) fn limits_changed(&mut self) {
        let handler = &mut self.handler;
        handler.tenant_table = self.clients.tenant_limits.table();
        for conn in self.conns.values_mut() {
            match &handler.tenant_table {
                Some(table) if conn.lifecycle.is_known_to_core() && !conn.lifecycle.has_moved() => {
                    let (limits, who) = limits_of(conn);
                    limits.rebind(table, who);
                }
                _ => conn.tenant_limits = None,
            }
        }
        handler.delays.end_waits().into_iter().for_each(|id| self.reschedule(id));
    }
}

fn limits_of(conn: &mut Conn) -> (&mut ConnLimits, Requester<'_>) {
    let session = conn.session_id();
    let address = conn.ip();
    let who = Requester { conn: conn.id, session, address, ids: conn.identities.ids() };
    (conn.tenant_limits.get_or_insert_default(), who)
}
