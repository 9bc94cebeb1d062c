//! The reply to `getChildrenPaginated`.

use proto::jute::{Limits, Put};
use proto::{ErrorCode, PageCursor, PageRequest, ReplyHeader};
use tree::{DataTree, NodeId, PageLimits};

/// What a frame holds besides names: its length, the header, the count, the stat and the cursor.
const OVERHEAD_BYTES: usize = 4 + ReplyHeader::LEN + 4 + 68 + PageCursor::LEN;

/// Appends a page of the children of `parent` that keeps its frame within `jute.maxbuffer`. Returns
/// whether to set the watch, which only the last page does.
pub(crate) fn put(
    tree: &DataTree,
    parent: NodeId,
    request: &PageRequest<'_>,
    limits: Limits,
    out: &mut Vec<u8>,
) -> Result<bool, ErrorCode> {
    if request.max_returned <= 0 {
        return Err(ErrorCode::BadArguments);
    }
    let bytes = limits.max_buffer_bytes.saturating_sub(OVERHEAD_BYTES);
    let limits = PageLimits { count: request.max_returned as usize, bytes };
    let page = tree.children_page(parent, request.cursor, limits);
    let page = page.ok_or(ErrorCode::MarshallingError)?;
    out.put_count(Some(page.count));
    out.extend_from_slice(&page.encoded);
    tree.node(parent).stat().encode(out);
    PageCursor::encode_next(page.next, out);
    Ok(request.watch && page.next.is_none())
}
