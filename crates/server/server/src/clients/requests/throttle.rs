//! Holds requests back while too many are outstanding, as Java's `RequestThrottler` does.

use std::sync::atomic::Ordering::Relaxed;

use proto::{ErrorCode, OpCode};
use tree::DataTree;

use super::handler::{RequestHandler, Taken};
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::state::Conn;
use crate::observe::metrics::{Advanced, Counter};

/// `RequestThrottler`, which is off by default.
impl RequestHandler<'_> {
    /// Holds a request back above `request_throttle_max_requests`. `None` lets it proceed.
    pub(super) fn throttle_request(
        &mut self,
        conn: &mut Conn,
        xid: i32,
        op: OpCode,
        tree: Option<&DataTree>,
    ) -> Option<Taken> {
        let throttle = &self.shared.config.request_throttle;
        let Some(max) = throttle.max_requests else {
            // The throttle is off: the request counts with a wait of zero.
            self.local_stats.totals.unthrottled += 1;
            return None;
        };
        let waited_ms = conn.stall.throttled_ms(self.now_us);
        let is_stale =
            throttle.stale_latency_check && waited_ms > i64::from(conn.activity.timeout_ms());
        if is_stale && throttle.drop_stale {
            self.shared.metrics.count(Counter::StaleRequestsDropped, 1);
            return Some(Taken::Close(CloseCause::Stale));
        }
        if self.shared.stats.in_process.load(Relaxed) >= i64::from(max) {
            conn.stall.throttled(self.now_us);
            self.shared.metrics.count(Counter::RequestThrottleWaitCount, 1);
            return Some(self.stall(conn));
        }
        self.shared.metrics.count(Counter::StaleRequests, i64::from(is_stale));
        self.shared.metrics.advanced(Advanced::RequestThrottleQueueTimeMs).add(waited_ms);
        let wait_max = throttle.throttled_op_wait_time_ms?;
        let is_exempt = matches!(op, OpCode::Ping | OpCode::CloseSession);
        if is_exempt || waited_ms <= i64::from(wait_max) {
            return None;
        }
        if conn.fence.with_core() > 0 {
            // Replies are ordered, so the rejection waits for the outstanding ones.
            return Some(self.stall(conn));
        }
        let Some(tree) = tree else { return Some(Taken::WantsTree) };
        self.shared.metrics.count(Counter::ThrottledOps, 1);
        self.reply(conn, xid, tree.last_processed(), ErrorCode::ThrottledOp);
        Some(Taken::Yes)
    }

    /// Pauses reading from the connection until [`crate::clients::IoThread`] resumes it.
    fn stall(&mut self, conn: &mut Conn) -> Taken {
        conn.stall.begin();
        self.stalled.push(conn.id);
        Taken::Held
    }
}
