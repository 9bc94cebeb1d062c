//! What an I/O thread does for ClickHouse's dialect (`oxkeeper.clickhouse`).

use peer::Effects;
use proto::OpCode;
use proto::clickhouse::Dialect;
use tracing::warn;

use super::handler::RequestHandler;
use crate::clients::connection::state::Conn;
use crate::observe::load::for_each_part;
use crate::observe::metrics::Counter;

/// The largest multiRead of ClickHouse, as a multiple of `jute.maxbuffer`. It reads a whole block of
/// rows at once, which without the dialect would be many small requests.
const MULTI_READ_BUFFERS: usize = 32;

impl RequestHandler<'_> {
    /// The limit for the frame that begins with `rest`.
    #[inline]
    pub(super) fn frame_max_bytes(&self, conn: &Conn, rest: &[u8]) -> usize {
        // The opcode follows the length and the xid.
        let is_multi_read = || rest.get(8..12) == Some(&OpCode::MultiRead.code().to_be_bytes());
        let buffers =
            if conn.has_read_features && is_multi_read() { MULTI_READ_BUFFERS } else { 1 };
        self.shared.limits.max_buffer_bytes.saturating_mul(buffers)
    }

    /// Whether the server's dialect has the opcode.
    #[inline]
    pub(super) fn knows(&self, op: OpCode) -> bool {
        !op.is_clickhouse() || self.shared.dialect == Dialect::ClickHouse
    }

    /// Counts the dialect's operations in a request, and notes a client that asks for the dialect.
    #[inline]
    pub(in crate::clients) fn note_dialect(&self, conn: &mut Conn, op: OpCode, body: &[u8]) {
        if self.shared.dialect != Dialect::ClickHouse {
            return;
        }
        conn.has_read_features |= peer::reads_features(op, body);
        for_each_part(op, body, |part| {
            if let Some(counter) = counter(part.op) {
                self.shared.metrics.count(counter, 1);
            }
        });
    }

    /// Accounts for what a write of ClickHouse's dialect has done, or logs why it was refused.
    pub(in crate::clients) fn note_effects(&mut self, conn: &mut Conn, effects: &Effects) {
        match effects {
            Effects::Applied { descendants, .. } => self.account_removed(conn, descendants),
            Effects::LeaderLacksDialect => {
                self.shared.metrics.count(Counter::ClickHouseRefusedWrites, 1);
                if self.clients.refusal_log.should_log("dialect", "leader") {
                    warn!(
                        "A write of session {} from {} failed with UNIMPLEMENTED: the leader does \
                         not have ClickHouse's requests. Run every voter as Oxkeeper with \
                         oxkeeper.clickhouse=true. Logged at most once a minute",
                        conn.session_text(),
                        net::java_address(conn.address)
                    );
                }
            }
        }
    }
}

fn counter(op: OpCode) -> Option<Counter> {
    Some(match op {
        OpCode::FilteredList => Counter::ClickHouseFilteredList,
        OpCode::CheckNotExists => Counter::ClickHouseCheckNotExists,
        OpCode::CreateIfNotExists => Counter::ClickHouseCreateIfNotExists,
        OpCode::RemoveRecursive => Counter::ClickHouseRemoveRecursive,
        OpCode::CheckStat => Counter::ClickHouseCheckStat,
        OpCode::TryRemove => Counter::ClickHouseTryRemove,
        OpCode::ListWithData => Counter::ClickHouseListWithData,
        OpCode::ListRecursive => Counter::ClickHouseListRecursive,
        OpCode::ListWithOptions => Counter::ClickHouseListWithOptions,
        _ => return None,
    })
}
