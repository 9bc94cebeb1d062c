//! When a connection was last active, for its idle timeout and for the expiry of its session.

/// The timeout of a connection and its last activity, on the monotonic clock.
#[derive(Debug)]
pub(in crate::clients) struct Activity {
    /// The session timeout; `nio.sessionlessCnxnTimeout` until there is a session.
    timeout_ms: i32,
    /// When something was last received or sent.
    last_io_ms: i64,
    last_seen_ms: i64,
    /// When the socket last accepted bytes.
    last_sent_ms: i64,
}

impl Activity {
    pub(crate) fn new(timeout_ms: i32, now_ms: i64) -> Self {
        Activity { timeout_ms, last_io_ms: now_ms, last_seen_ms: now_ms, last_sent_ms: now_ms }
    }

    /// Takes the timeout that the handshake has negotiated.
    pub(crate) fn negotiated(&mut self, timeout_ms: i32) {
        self.timeout_ms = timeout_ms;
    }

    pub(crate) fn received(&mut self, now_ms: i64) {
        self.last_seen_ms = now_ms;
        self.last_io_ms = now_ms;
    }

    pub(crate) fn sent(&mut self, now_ms: i64) {
        self.last_sent_ms = now_ms;
        self.last_io_ms = now_ms;
    }

    /// Keeps the session of a delayed client alive. The idle deadline stays.
    pub(crate) fn touch_session(&mut self, now_ms: i64) {
        self.last_seen_ms = now_ms;
    }

    pub(crate) fn timeout_ms(&self) -> i32 {
        self.timeout_ms
    }

    /// The client's last sign of life, from which its session expires.
    pub(crate) fn last_seen_ms(&self) -> i64 {
        self.last_seen_ms
    }

    /// When the connection is closed unless something is received or sent.
    pub(crate) fn idle_deadline_ms(&self) -> i64 {
        self.last_io_ms + i64::from(self.timeout_ms)
    }

    /// For how long the client has been sent nothing.
    pub(crate) fn since_sent_ms(&self, now_ms: i64) -> i64 {
        now_ms - self.last_sent_ms
    }
}
