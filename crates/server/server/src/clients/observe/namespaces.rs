//! Read statistics per top-level path.

use proto::{OpCode, PageCursor, ReplyHeader};

use crate::observe::metrics::{KeyedSummary, Metrics, Runs, namespace};

/// The limit of namespaces that an I/O thread accumulates; more cause an early publish.
const NAMES_MAX: usize = 16;
/// What Java adds for the stat of a node.
const STAT_BYTES: usize = 68;

/// Bytes read, by the first component of the path (`DataTree.updateReadStat`).
#[derive(Debug, Default)]
pub(in crate::clients) struct Namespaces(Vec<Namespace>);

#[derive(Debug)]
struct Namespace {
    name: Box<str>,
    /// One sample per read.
    bytes: Runs,
}

impl Namespaces {
    /// Counts a successful read. `body` is the request's; `reply` comes with the size of its
    /// splices; it is `None` if the core answers, and then only the path and stat are counted.
    pub(in crate::clients) fn read(
        &mut self,
        op: OpCode,
        body: &[u8],
        reply: Option<(&[u8], usize)>,
        to: &Metrics,
    ) {
        if !matches!(
            op,
            OpCode::GetData
                | OpCode::Exists
                | OpCode::GetChildren
                | OpCode::GetChildren2
                | OpCode::GetChildrenPaginated
        ) {
            return;
        }
        let Some(path) = path(body) else { return };
        let Some(name) = namespace(path) else { return };
        let content =
            reply.and_then(|(reply, spliced)| content_bytes(op, reply, spliced)).unwrap_or(0);
        if let Some(samples) = self.samples(name, to) {
            samples.add((path.len() + content + STAT_BYTES) as i64, 1);
        }
    }

    /// Moves the samples of `later` here.
    pub(super) fn append(&mut self, later: &mut Namespaces, to: &Metrics) {
        for Namespace { name, bytes } in later.0.iter_mut().filter(|it| !it.bytes.is_empty()) {
            if let Some(samples) = self.samples(name.as_bytes(), to) {
                samples.append(bytes);
            }
        }
    }

    pub(super) fn runs(&self) -> usize {
        self.0.iter().map(|namespace| namespace.bytes.len()).sum()
    }

    pub(super) fn publish(&mut self, metrics: &Metrics) {
        for namespace in self.0.iter_mut().filter(|namespace| !namespace.bytes.is_empty()) {
            metrics.keyed_runs(KeyedSummary::ReadPerNamespace, &namespace.name, &namespace.bytes);
            namespace.bytes.clear();
        }
    }

    /// `None` if the name is not text.
    fn samples(&mut self, name: &[u8], to: &Metrics) -> Option<&mut Runs> {
        if let Some(at) = self.0.iter().position(|known| known.name.as_bytes() == name) {
            return Some(&mut self.0[at].bytes);
        }
        let name = str::from_utf8(name).ok()?.into();
        if self.0.len() == NAMES_MAX {
            self.publish(to);
            self.0.clear();
        }
        self.0.push(Namespace { name, bytes: Runs::default() });
        self.0.last_mut().map(|namespace| &mut namespace.bytes)
    }
}

/// Every read begins with its path.
fn path(body: &[u8]) -> Option<&[u8]> {
    let (length, rest) = body.split_first_chunk::<4>()?;
    rest.get(..usize::try_from(i32::from_be_bytes(*length)).ok()?)
}

/// The size of the data or of the child names in a reply.
fn content_bytes(op: OpCode, reply: &[u8], spliced: usize) -> Option<usize> {
    let body = reply.get(ReplyHeader::LEN..)?;
    let count = i32::from_be_bytes(*body.first_chunk::<4>()?).max(0) as usize;
    match op {
        OpCode::GetData => Some(count),
        OpCode::GetChildren => (body.len() + spliced).checked_sub(4 + 4 * count),
        OpCode::GetChildren2 => (body.len() + spliced).checked_sub(4 + 4 * count + STAT_BYTES),
        OpCode::GetChildrenPaginated => {
            body.len().checked_sub(4 + 4 * count + STAT_BYTES + PageCursor::LEN)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proto::jute::Put;

    use super::*;

    fn reply(body: &[u8]) -> Vec<u8> {
        [&[0; ReplyHeader::LEN], body].concat()
    }

    #[test]
    fn data_and_names_are_counted_without_their_frames() {
        let mut data = Vec::new();
        data.put_buffer(Some(b"four"));
        data.extend([0; STAT_BYTES]);
        assert_eq!(content_bytes(OpCode::GetData, &reply(&data), 0), Some(4));
        let mut children = Vec::new();
        children.put_count(Some(2));
        children.put_string(Some("ab"));
        children.put_string(Some("cde"));
        assert_eq!(content_bytes(OpCode::GetChildren, &reply(&children), 0), Some(5));
        children.extend([0; STAT_BYTES]);
        assert_eq!(content_bytes(OpCode::GetChildren2, &reply(&children), 0), Some(5));
    }

    #[test]
    fn a_body_that_is_no_path_is_none() {
        assert_eq!(path(&[0, 0, 0, 2, b'/', b'a', 1]), Some(&b"/a"[..]));
        assert_eq!(path(&[0, 0, 0, 9, b'/']), None);
        assert_eq!(path(&[0xff; 4]), None);
    }
}
