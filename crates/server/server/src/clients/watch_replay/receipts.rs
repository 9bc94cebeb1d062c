//! Which events an idle client has received.
//!
//! A client's last zxid advances with replies only, so one that only listens reports an old zxid.
//! But it gives up a connection that was silent for two thirds of the session timeout. A ping
//! therefore shows that it has received what was sent a whole timeout earlier.

use std::sync::{Mutex, MutexGuard, PoisonError};

use foldhash::HashMap;
use peer::ConnId;
use proto::{SessionId, Zxid};

use crate::clients::connection::state::Conn;
use crate::shared::Shared;

/// A receipt is kept for this many session timeouts.
const KEPT_TIMEOUTS: i64 = 10;

/// At `at_ms`, the connection had been sent the events up to `zxid`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mark {
    at_ms: i64,
    zxid: Zxid,
}

/// The receipts of the sessions that are or were connected to this server.
#[derive(Default)]
pub(super) struct Receipts(Mutex<HashMap<SessionId, Receipt>>);

struct Receipt {
    conn: ConnId,
    zxid: Zxid,
    expires_ms: i64,
}

impl Receipts {
    pub(super) fn pinged(&self, conn: &mut Conn, shared: &Shared, now_ms: i64) {
        let timeout_ms = i64::from(conn.activity.timeout_ms());
        if !conn.out.is_empty() {
            // A client that lags hears old events, which proves nothing about the marked ones.
            conn.replay.mark = None;
            return;
        }
        if let (Some(mark), Some(session)) = (conn.replay.mark, conn.lifecycle.session()) {
            if now_ms - mark.at_ms < timeout_ms {
                return;
            }
            let mut receipts = self.lock();
            if receipts.len() == receipts.capacity() {
                receipts.retain(|_, receipt| receipt.expires_ms > now_ms);
                let live = receipts.len();
                receipts.reserve(live);
            }
            let expires_ms = now_ms + KEPT_TIMEOUTS * timeout_ms;
            receipts.insert(session, Receipt { conn: conn.id, zxid: mark.zxid, expires_ms });
        }
        conn.replay.mark = shared.history.applied().ok().map(|zxid| Mark { at_ms: now_ms, zxid });
    }

    /// How far the session has received its events over earlier connections; 0 if unknown.
    pub(super) fn received_before(&self, conn: &Conn) -> Zxid {
        let receipts = self.lock();
        let receipt = conn.lifecycle.session().and_then(|session| receipts.get(&session));
        receipt.filter(|receipt| receipt.conn != conn.id).map_or(Zxid::ZERO, |receipt| receipt.zxid)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<SessionId, Receipt>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
