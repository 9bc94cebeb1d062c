//! Records the load that one I/O thread sees, and chooses the requests to count by path.

use std::sync::Arc;

use proto::SessionId;

use super::client::ClientLabel;
use super::history::{Interval, LoadHistory};
use super::usage::Usage;

/// Deeper nodes count for their ancestors only.
const DEPTH_MAX: usize = 8;
/// Nodes with a longer path count for their ancestors only.
const PATH_MAX_BYTES: usize = 256;
/// The first so many requests of a second are all counted by path, then as many again by sampling
/// every second one, then every third, and so on. A million requests give about 4,000 samples.
const REQUESTS_PER_STEP: u64 = 512;
/// Requests of this size are all counted: they are few, and each one matters for the bytes.
const ALWAYS_COUNTED_BYTES: usize = 32 << 10;

/// The usage that one I/O thread has seen in the current second.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    second: i64,
    interval: Option<Box<Interval>>,
    /// The requests that the samples of this second stand for.
    sampled: u64,
    /// Requests until the next sample.
    skip: u64,
    random: u64,
}

impl Recorder {
    /// How many requests this one stands for in the usage of paths; mostly 0.
    #[inline]
    pub(crate) fn weight(&mut self, bytes: usize) -> u64 {
        if bytes >= ALWAYS_COUNTED_BYTES {
            return 1;
        }
        if self.skip > 0 {
            self.skip -= 1;
            return 0;
        }
        // The gaps are random, because clients often repeat a sequence of requests.
        self.random = self.random.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
        self.skip = (self.random >> 33) % (2 * (self.sampled / REQUESTS_PER_STEP) + 1);
        self.sampled += self.skip + 1;
        self.skip + 1
    }

    /// Counts for `path` and its ancestors below the root.
    pub(crate) fn add_path(&mut self, path: &[u8], usage: Usage) {
        let paths = &mut self.interval.get_or_insert_default().paths;
        subtrees(path).for_each(|subtree| paths.add(subtree, || subtree.into(), usage));
    }

    pub(crate) fn add_use(&mut self, session: SessionId, path: Box<str>, usage: Usage) {
        let key = (session, path);
        self.interval.get_or_insert_default().uses.add(&key, || key.clone(), usage);
    }

    pub(crate) fn add_client(&mut self, client: &Arc<ClientLabel>, usage: Usage) {
        self.interval.get_or_insert_default().add_client(client, usage);
    }

    /// When the current second ends.
    pub(crate) fn end_ms(&self) -> i64 {
        (self.second + 1) * 1000
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.interval.is_none()
    }

    /// Hands over what has been recorded, and continues in the second of `now_ms`.
    pub(crate) fn publish(&mut self, history: &LoadHistory, now_ms: i64) {
        if let Some(interval) = self.interval.take() {
            history.add(self.second, *interval);
        }
        if now_ms >= self.end_ms() {
            self.second = now_ms / 1000;
            self.sampled = 0;
            self.skip = 0;
        }
    }
}

/// The subtrees that `path` is accounted to, outermost first. The root has only its own requests.
pub(crate) fn subtrees(path: &[u8]) -> impl Iterator<Item = &str> {
    let head = &path[..path.len().min(PATH_MAX_BYTES)];
    let text = head.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let text =
        text.split(char::is_control).next().filter(|text| text.starts_with('/')).unwrap_or("");
    let whole = (text.len() == path.len()).then_some(text);
    let ancestors = text.match_indices('/').map(|(end, _)| &text[..end]);
    ancestors.chain(whole).filter(|subtree| !subtree.is_empty()).take(DEPTH_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_samples_give_the_shares_of_a_periodic_load() {
        let mut recorder = Recorder::default();
        let mut samples = 0;
        let mut counts = [0; 4];
        for request in 0..1_000_000 {
            let weight = recorder.weight(100);
            samples += u64::from(weight > 0);
            counts[request % 4] += weight;
        }
        assert!(samples < 5000, "{samples}");
        assert!(counts.iter().all(|count| (200_000..300_000).contains(count)), "{counts:?}");
    }

    #[test]
    fn subtrees_are_bounded_and_printable() {
        let of = |path: &[u8]| subtrees(path).collect::<Vec<_>>().join(" ");
        assert_eq!(of(b"/a/b"), "/a /a/b");
        assert_eq!(of(b"/"), "/");
        assert_eq!(of(b"/a/\xff/b"), "/a");
        assert_eq!(of(b"/a/b\n"), "/a");
        assert_eq!(of(format!("/a/{}", "b".repeat(300)).as_bytes()), "/a");
        assert_eq!(of(b"a/b"), "");
        assert_eq!(subtrees("/x".repeat(99).as_bytes()).count(), DEPTH_MAX);
    }
}
