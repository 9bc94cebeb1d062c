//! Per-connection statistics, as `cons` and `stat` show them.

use std::net::SocketAddr;
use std::sync::Arc;

use peer::ConnId;
use proto::{Id, OpCode, SessionId, Zxid};

use crate::clock::wall_ms;

/// What Java prints for the last operation before there was one.
pub const NO_OPERATION: &str = "null";

/// Counters of one connection (`ServerCnxn`). Latencies in ms.
#[derive(Debug, Clone)]
pub struct ConnStats {
    pub established_ms: i64,
    pub received: u64,
    pub sent: u64,
    /// The name of the last operation; `None` prints as NA.
    pub last_op: Option<&'static str>,
    pub last_cxid: Option<i32>,
    pub last_zxid: Zxid,
    pub last_response_ms: i64,
    pub last_latency_ms: i64,
    min_latency_ms: i64,
    pub max_latency_ms: i64,
    total_latency_ms: i64,
    count: i64,
}

/// A request that was answered, for the counters.
#[derive(Debug, Clone, Copy)]
pub(in crate::clients) struct Answered {
    pub(in crate::clients) op: OpCode,
    pub(in crate::clients) is_error: bool,
    pub(in crate::clients) xid: i32,
    pub(in crate::clients) zxid: Zxid,
    pub(in crate::clients) now_ms: i64,
    pub(in crate::clients) latency_ms: i64,
}

/// A connection as monitoring commands show it.
#[derive(Debug, Clone)]
pub struct ConnInfo {
    pub id: ConnId,
    pub address: SocketAddr,
    /// Accepted on `secureClientPort`.
    pub is_secure: bool,
    /// Whether it has begun no TLS; `None` if it stands for a caller of the admin port.
    pub is_plain: Option<bool>,
    pub ids: Arc<[Id]>,
    /// Java's NIO interest set: 1 for read, 4 for write; 0 for a four-letter word.
    pub interest: u8,
    pub queued: u32,
    pub session: Option<SessionId>,
    pub timeout_ms: i32,
    /// The idle deadline, on the monotonic clock.
    pub expires_ms: i64,
    pub stats: ConnStats,
}

impl ConnStats {
    /// Java's initial values.
    pub(in crate::clients) fn new() -> Self {
        ConnStats {
            established_ms: wall_ms(),
            received: 0,
            sent: 0,
            last_op: Some(NO_OPERATION),
            last_cxid: Some(0),
            last_zxid: Zxid::ZERO,
            last_response_ms: 0,
            last_latency_ms: 0,
            min_latency_ms: i64::MAX,
            max_latency_ms: 0,
            total_latency_ms: 0,
            count: 0,
        }
    }

    /// Resets everything except the time of establishment.
    pub(in crate::clients) fn reset(&mut self) {
        *self = ConnStats {
            established_ms: self.established_ms,
            last_op: None,
            last_cxid: None,
            last_zxid: Zxid(-1),
            ..ConnStats::new()
        };
    }

    /// The minimum latency; 0 before the first reply.
    pub fn min_latency_ms(&self) -> i64 {
        Some(self.min_latency_ms).filter(|min| *min != i64::MAX).unwrap_or(0)
    }

    pub fn average_latency_ms(&self) -> i64 {
        self.total_latency_ms / self.count.max(1)
    }

    pub(in crate::clients) fn answered(&mut self, request: &Answered) {
        // Negative xids are reserved for pings, authentication and the like.
        if request.xid >= 0 {
            self.last_cxid = Some(request.xid);
        }
        // Java does not record the name of a failed write.
        let has_name = !(request.is_error && request.op.is_write());
        self.last_op = has_name.then(|| request.op.last_operation()).flatten();
        self.last_zxid = request.zxid;
        self.last_response_ms = request.now_ms;
        self.last_latency_ms = request.latency_ms;
        self.min_latency_ms = self.min_latency_ms.min(request.latency_ms);
        self.max_latency_ms = self.max_latency_ms.max(request.latency_ms);
        self.total_latency_ms += request.latency_ms;
        self.count += 1;
    }
}

impl ConnInfo {
    /// The line of `stat`.
    pub(crate) fn brief(&self) -> String {
        format!("{})", self.front())
    }

    /// The line of `cons`.
    pub(crate) fn full(&self) -> String {
        let mut line = self.front();
        if let Some(session) = self.session {
            self.put_session(session, &mut line);
        }
        line.push(')');
        line
    }

    fn front(&self) -> String {
        format!(
            " {}[{:x}](queued={},recved={},sent={}",
            net::java_address(self.address),
            self.interest,
            self.queued,
            self.stats.received,
            self.stats.sent
        )
    }

    fn put_session(&self, session: SessionId, line: &mut String) {
        let stats = &self.stats;
        let lop = stats.last_op.unwrap_or("NA");
        let established_ms = stats.established_ms;
        let timeout_ms = self.timeout_ms;
        *line += &format!(",sid={session},lop={lop},est={established_ms},to={timeout_ms}");
        if let Some(cxid) = stats.last_cxid {
            *line += &format!(",lcxid=0x{cxid:x}");
        }
        let min_ms = stats.min_latency_ms();
        let average_ms = stats.average_latency_ms();
        *line += &format!(
            ",lzxid={},lresp={},llat={},minlat={min_ms},avglat={average_ms},maxlat={}",
            stats.last_zxid, stats.last_response_ms, stats.last_latency_ms, stats.max_latency_ms
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info() -> ConnInfo {
        ConnInfo {
            id: ConnId(1),
            address: "127.0.0.1:40123".parse().unwrap(),
            is_secure: false,
            is_plain: Some(true),
            ids: Arc::default(),
            interest: 1,
            queued: 0,
            session: Some(SessionId(0x1_0000_1a2b_3c00)),
            timeout_ms: 30_000,
            expires_ms: 0,
            stats: ConnStats { established_ms: 17, received: 5, sent: 4, ..ConnStats::new() },
        }
    }

    #[test]
    fn a_fresh_session_has_java_lines() {
        let front = " /127.0.0.1:40123[1](queued=0,recved=5,sent=4";
        assert_eq!(info().brief(), format!("{front})"));
        let session = "sid=0x100001a2b3c00,lop=null,est=17,to=30000,lcxid=0x0,lzxid=0x0";
        let rest = "lresp=0,llat=0,minlat=0,avglat=0,maxlat=0";
        assert_eq!(info().full(), format!("{front},{session},{rest})"));
    }

    #[test]
    fn only_a_reset_session_has_no_zxid() {
        let mut info = info();
        info.stats.reset();
        let line = info.full();
        assert!(line.contains("lop=NA,est=17,to=30000,lzxid=0xffffffffffffffff,"), "{line}");
    }

    #[test]
    fn answers_move_the_counters() {
        let mut info = info();
        let mut request = Answered {
            op: OpCode::GetData,
            is_error: true,
            xid: 2,
            zxid: Zxid(9),
            now_ms: 100,
            latency_ms: 4,
        };
        info.stats.answered(&request);
        request = Answered { op: OpCode::Ping, xid: -2, latency_ms: 1, ..request };
        info.stats.answered(&request);
        let line = info.full();
        assert!(line.contains("lop=PING"), "{line}");
        assert!(line.contains("lcxid=0x2,lzxid=0x9,lresp=100,llat=1"), "{line}");
        assert!(line.contains("minlat=1,avglat=2,maxlat=4"), "{line}");
        info.stats.answered(&Answered { op: OpCode::SetData, ..request });
        assert!(info.full().contains("lop=NA"));
    }
}
