//! Serves a large setWatches request in slices, while it arrives.

use peer::SetWatchesSlices;
use proto::jute::Limits;
use tree::DataTree;

use super::handler::{RequestHandler, Step, Taken};
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::state::Conn;

/// Larger requests are sliced. The batches of the Java client stay below it.
const WHOLE_MAX_BYTES: usize = 256 << 10;
/// The largest request, as a multiple of `jute.maxbuffer`.
const BUFFERS_MAX: usize = 128;

/// The large setWatches request of a connection.
#[derive(Debug, Default)]
pub(in crate::clients) struct LargeSetWatches {
    slices: Option<Box<SetWatchesSlices>>,
    omits_reply: bool,
}

impl LargeSetWatches {
    /// Whether the next bytes belong to a request that is partly served.
    pub(crate) fn is_under_way(&self) -> bool {
        self.slices.is_some()
    }

    /// Whether the current request is a slice other than the last, which gets no reply.
    pub(crate) fn omits_reply(&self) -> bool {
        self.omits_reply
    }
}

/// Whether a frame that begins with `rest` is, or may turn out to be, a large setWatches request.
pub(super) fn may_be_large_set_watches(conn: &Conn, rest: &[u8], limits: Limits) -> bool {
    let Some(length) = rest.first_chunk().map(|head| i32::from_be_bytes(*head)) else {
        return false;
    };
    let max_bytes = limits.max_buffer_bytes;
    let large = WHOLE_MAX_BYTES.min(max_bytes) + 1..=max_bytes.saturating_mul(BUFFERS_MAX);
    usize::try_from(length).is_ok_and(|length| large.contains(&length))
        && conn.lifecycle.is_ready()
        && rest.first_chunk().is_none_or(|head| SetWatchesSlices::begin(head, 0).is_some())
}

impl RequestHandler<'_> {
    /// Begins the request or serves its next slice, and advances `at`. `None` if there is more to do.
    pub(super) fn large_set_watches(
        &mut self,
        conn: &mut Conn,
        rest: &[u8],
        at: &mut usize,
        tree: Option<&DataTree>,
    ) -> Option<Step> {
        let Some(slices) = &conn.set_watches.slices else {
            let Some(head) = rest.first_chunk() else { return Some(Step::Partial) };
            let slices = SetWatchesSlices::begin(head, self.shared.limits.max_buffer_bytes);
            conn.set_watches.slices = slices.map(Box::new);
            *at += head.len();
            self.local_stats.totals.bytes_received += head.len() as i64;
            return conn.set_watches.slices.is_none().then_some(Step::Close(MALFORMED));
        };
        let slice = match slices.next(rest) {
            Ok(Some(slice)) => slice,
            Ok(None) => return Some(Step::Partial),
            Err(_) => return Some(Step::Close(MALFORMED)),
        };
        let mut slices = conn.set_watches.slices.take()?;
        conn.set_watches.omits_reply = !slice.is_last;
        let taken = self.request(conn, &slice.frame, tree);
        conn.set_watches.omits_reply = false;
        let step = match taken {
            Taken::Yes => None,
            Taken::WantsTree => Some(Step::WantsTree),
            Taken::Held => Some(Step::Held),
            Taken::Close(cause) => Some(Step::Close(cause)),
        };
        if step.is_none() {
            slices.advance(&slice);
            *at += slice.taken_bytes;
            self.account(conn, &slice.frame, 0);
            self.received(conn, slice.taken_bytes, slice.is_last);
        }
        conn.set_watches.slices = (step.is_some() || !slice.is_last).then_some(slices);
        step
    }
}

const MALFORMED: CloseCause = CloseCause::Unreadable("setWatches request");
