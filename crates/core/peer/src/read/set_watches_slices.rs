//! Cuts a large setWatches request into small ones while it arrives.
//!
//! Some clients restore all their watches with one request. In slices it needs no large buffer and
//! holds no lock for long, and the result is that of a client that sends batches.

use proto::OpCode;
use proto::jute::Put;

/// The frame length, xid, opcode and the client's last zxid.
const HEAD_BYTES: usize = 20;
/// The size of the paths in one slice, unless a single path is larger.
const SLICE_BYTES: usize = 16 << 10;

/// A request that contradicts its own lengths, or has a path above the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MalformedSetWatches;

/// The state of one request.
#[derive(Debug)]
pub struct SetWatchesSlices {
    /// Each slice begins with the request's xid, opcode and zxid.
    head: [u8; HEAD_BYTES - 4],
    lists: usize,
    path_max_bytes: usize,
    position: Position,
}

#[derive(Debug, Clone, Copy)]
struct Position {
    /// The bytes of the frame that are still to be read.
    left_bytes: usize,
    list: usize,
    /// The paths left in that list; `None` before its count.
    left_paths: Option<usize>,
}

/// The part of one list of paths that goes into a slice.
#[derive(Clone, Default)]
struct EncodedList {
    count: usize,
    paths: Vec<u8>,
}

/// A request of ordinary size.
#[derive(Debug)]
pub struct SetWatchesSlice {
    /// The frame, without its length.
    pub frame: Vec<u8>,
    /// How many received bytes it stands for.
    pub taken_bytes: usize,
    /// Only the reply to the last slice is sent.
    pub is_last: bool,
    after: Position,
}

impl SetWatchesSlices {
    /// How many bytes [`SetWatchesSlices::begin`] takes.
    pub const HEAD_BYTES: usize = HEAD_BYTES;

    /// `head` is the start of a frame, with its length. `None` if it is another request.
    pub fn begin(head: &[u8; HEAD_BYTES], path_max_bytes: usize) -> Option<Self> {
        let lists = match OpCode::from_code(number(&head[8..])?)? {
            OpCode::SetWatches => 3,
            OpCode::SetWatches2 => 5,
            _ => return None,
        };
        let left_bytes = usize::try_from(number(head)?).ok()?.checked_sub(HEAD_BYTES - 4)?;
        let position = Position { left_bytes, list: 0, left_paths: None };
        Some(SetWatchesSlices { head: *head.last_chunk()?, lists, path_max_bytes, position })
    }

    /// The next slice from the bytes that have arrived; `None` if more are needed.
    pub fn next(&self, received: &[u8]) -> Result<Option<SetWatchesSlice>, MalformedSetWatches> {
        let mut at = self.position;
        let mut rest = received;
        let mut lists = vec![EncodedList::default(); self.lists];
        while at.list < self.lists && received.len() - rest.len() < SLICE_BYTES {
            if at.left_paths == Some(0) {
                at.list += 1;
                at.left_paths = None;
                continue;
            }
            // Null counts as empty.
            let length = number(rest).map(|length| usize::try_from(length).unwrap_or(0));
            let path_bytes = at.left_paths.and(length).unwrap_or(0);
            if path_bytes > self.path_max_bytes || 4 + path_bytes > at.left_bytes {
                return Err(MalformedSetWatches);
            }
            let Some((field, behind)) = rest.split_at_checked(4 + path_bytes) else { break };
            at.left_paths = match at.left_paths {
                None => length,
                Some(left_paths) => {
                    lists[at.list].count += 1;
                    lists[at.list].paths.extend_from_slice(field);
                    Some(left_paths - 1)
                }
            };
            rest = behind;
            at.left_bytes -= field.len();
        }
        // Bytes after the last list are ignored, as in any request.
        let skipped = if at.list == self.lists { rest.len().min(at.left_bytes) } else { 0 };
        at.left_bytes -= skipped;
        let taken_bytes = received.len() - rest.len() + skipped;
        let is_last = at.list == self.lists && at.left_bytes == 0;
        if taken_bytes == 0 && !is_last {
            return Ok(None);
        }
        let mut frame = self.head.to_vec();
        for EncodedList { count, paths } in lists {
            frame.put_count(Some(count));
            frame.extend(paths);
        }
        let is_last = is_last || self.has_only_ended_lists(&at);
        Ok(Some(SetWatchesSlice { frame, taken_bytes, is_last, after: at }))
    }

    /// Whether `at` is right after the request's last path, where a slice may happen to end.
    fn has_only_ended_lists(&self, at: &Position) -> bool {
        at.left_bytes == 0 && at.list + 1 == self.lists && at.left_paths == Some(0)
    }

    /// Moves past a slice that was processed.
    pub fn advance(&mut self, slice: &SetWatchesSlice) {
        self.position = slice.after;
    }
}

fn number(bytes: &[u8]) -> Option<i32> {
    bytes.first_chunk().map(|bytes| i32::from_be_bytes(*bytes))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proto::Request;
    use proto::jute::Reader;

    use super::*;

    fn frame(lists: &[Vec<String>], padding: usize) -> Vec<u8> {
        let mut body = Vec::new();
        body.put_i32(-8);
        body.put_i32(OpCode::SetWatches2.code());
        body.put_i64(77);
        for list in lists {
            body.put_count(Some(list.len()));
            list.iter().for_each(|path| body.put_string(Some(path)));
        }
        body.resize(body.len() + padding, 0);
        [&(body.len() as u32).to_be_bytes()[..], &body].concat()
    }

    fn begin(frame: &[u8]) -> SetWatchesSlices {
        SetWatchesSlices::begin(frame.first_chunk().unwrap(), 9000).unwrap()
    }

    proptest! {
        #[test]
        fn the_slices_have_every_path_once_however_the_bytes_arrive(
            lengths in prop::collection::vec(prop::collection::vec(0..9000_usize, 0..5), 5),
            padding in prop::sample::select(vec![0, 0, 3]),
            step in prop::sample::select(vec![7, 5000, 1 << 20]),
        ) {
            let paths = |list: Vec<usize>| list.into_iter().map(|it| "p".repeat(it)).collect();
            let lists: Vec<Vec<String>> = lengths.into_iter().map(paths).collect();
            let mut bytes = frame(&lists, padding);
            let frame_end = bytes.len();
            bytes.extend(b"the next request");
            let (mut slices, mut found) = (begin(&bytes), vec![Vec::new(); 5]);
            let (mut start, mut end) = (HEAD_BYTES, HEAD_BYTES);
            loop {
                let Some(slice) = slices.next(&bytes[start..end]).unwrap() else {
                    prop_assert!(end < frame_end, "it waits for bytes that never come");
                    end = (end + step).min(bytes.len());
                    continue;
                };
                prop_assert!(slice.frame.len() < SLICE_BYTES + 9100);
                let request = Request::decode(OpCode::SetWatches2, &mut Reader::new(&slice.frame[8..]));
                let Ok(Request::SetWatches(it)) = request else { panic!("{request:?}") };
                prop_assert_eq!(it.relative_zxid, 77);
                let parts = [it.data, it.exist, it.child, it.persistent, it.persistent_recursive];
                for (found, part) in found.iter_mut().zip(parts) {
                    found.extend(part.into_iter().map(String::from));
                }
                slices.advance(&slice);
                start += slice.taken_bytes;
                prop_assert_eq!(slice.is_last, start == frame_end);
                if slice.is_last {
                    break;
                }
            }
            prop_assert_eq!(found, lists);
        }
    }

    #[test]
    fn a_path_above_the_limit_or_beyond_the_frame_is_refused_at_once() {
        let long = frame(&[vec!["p".repeat(9001)]], 100);
        assert!(begin(&long).next(&long[HEAD_BYTES..][..8]).is_err());
        let truncated = frame(&[vec![], vec![]], 0);
        assert!(begin(&truncated).next(&truncated[HEAD_BYTES..]).is_err());
    }
}
