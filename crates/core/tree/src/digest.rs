use std::collections::VecDeque;

use crc32fast::Hasher;
use proto::{DataRef, StatPersisted, TxnDigest, Zxid, ZxidDigest};

use crate::charset::Charset;

/// A digest is kept for every zxid divisible by this.
const LOG_INTERVAL: i64 = 128;
const LOG_MAX: usize = 1024;
const STAT_BYTES: usize = 60;
/// The unit in which processors compute a CRC.
const BLOCK_BYTES: usize = 16;
const GATHERED_MAX_BYTES: usize = 256;

/// A transaction or snapshot whose digest does not match this tree's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DigestMismatch {
    /// The transaction.
    pub zxid: Zxid,
    /// The writer's digest.
    pub expected: i64,
    /// This tree's.
    pub actual: i64,
}

/// A node's part of the tree digest (version 2 of `DigestCalculator`): CRC-32 over path, data and
/// stat. Nodes below `/zookeeper` have none.
pub fn node_digest<'a>(path: &str, data: impl Into<DataRef<'a>>, stat: &StatPersisted) -> i64 {
    NodeDigest::new(path).map_or(0, |digest| digest.compute(data.into(), stat))
}

/// The [`node_digest`] of a node whose stat changes from `old` to `new`, given its `digest` before.
/// The data is not read.
pub fn node_digest_with_stat(
    path: &str,
    digest: i64,
    old: &StatPersisted,
    new: &StatPersisted,
) -> i64 {
    NodeDigest::new(path).map_or(0, |_| with_stat(digest, old, new))
}

/// What a [`node_digest`] gains in each encoding in which Java may have hashed the path.
pub fn node_digest_gains(path: &str, digest: i64, data_len: usize) -> Vec<i64> {
    let gain =
        |charset| NodeDigest::new(path).map_or(0, |it| it.gain_in(charset, digest, data_len));
    Charset::all().map(gain).collect()
}

/// The digest of a node that has one.
#[derive(Clone, Copy)]
pub(crate) struct NodeDigest<'a> {
    path: &'a str,
}

impl<'a> NodeDigest<'a> {
    pub(crate) fn new(path: &'a str) -> Option<Self> {
        let path = if path == "/" { "" } else { path };
        (!path.starts_with("/zookeeper/")).then_some(NodeDigest { path })
    }

    /// What `digest`, of a node with so much data, gains if its path is in another encoding.
    fn gain_in(self, charset: Charset, digest: i64, data_len: usize) -> i64 {
        if self.path.is_ascii() {
            return 0;
        }
        let difference =
            crc32fast::hash(self.path.as_bytes()) ^ crc32fast::hash(&charset.encode(self.path));
        // A CRC is linear, so the difference of the paths only has to be carried past the rest.
        let mut carried = Hasher::new_with_initial(difference);
        carried.combine(&Hasher::new_with_initial_len(0, (data_len + STAT_BYTES) as u64));
        (digest ^ i64::from(carried.finalize())) - digest
    }

    /// A CRC-32, never negative.
    pub(crate) fn compute(self, data: DataRef<'_>, stat: &StatPersisted) -> i64 {
        let parts = [self.path.as_bytes(), data.bytes().unwrap_or_default(), &stat_bytes(stat)];
        let len: usize = parts.iter().map(|part| part.len()).sum();
        if len > GATHERED_MAX_BYTES {
            let mut hasher = Hasher::new();
            parts.iter().for_each(|part| hasher.update(part));
            return i64::from(hasher.finalize());
        }
        // One run of whole blocks is much faster than three short ones.
        let mut message = [0; GATHERED_MAX_BYTES];
        let end = len.next_multiple_of(BLOCK_BYTES);
        let mut at = end - len;
        for part in parts {
            message[at..at + part.len()].copy_from_slice(part);
            at += part.len();
        }
        // This is what the initial value of a CRC-32 does.
        message[end - len..][..4].iter_mut().for_each(|byte| *byte = !*byte);
        i64::from(!remainder(&message[..end]))
    }
}

/// A CRC is linear: changing the end of a message changes its CRC by the [`remainder`] of the
/// difference.
pub(crate) fn with_stat(digest: i64, old: &StatPersisted, new: &StatPersisted) -> i64 {
    let (old, new) = (stat_bytes(old), stat_bytes(new));
    let mut difference = [0; STAT_BYTES.next_multiple_of(BLOCK_BYTES)];
    let padding = difference.len() - STAT_BYTES;
    for (at, byte) in difference[padding..].iter_mut().enumerate() {
        *byte = old[at] ^ new[at];
    }
    digest ^ i64::from(remainder(&difference))
}

/// The CRC-32 without its initial and its final inversion. Leading zeros do not change it.
fn remainder(message: &[u8]) -> u32 {
    let mut hasher = Hasher::new_with_initial(!0);
    hasher.update(message);
    !hasher.finalize()
}

fn stat_bytes(stat: &StatPersisted) -> [u8; STAT_BYTES] {
    let mut bytes = [0; STAT_BYTES];
    bytes[0..8].copy_from_slice(&stat.czxid.0.to_be_bytes());
    bytes[8..16].copy_from_slice(&stat.mzxid.0.to_be_bytes());
    bytes[16..24].copy_from_slice(&stat.pzxid.0.to_be_bytes());
    bytes[24..32].copy_from_slice(&stat.ctime_ms.to_be_bytes());
    bytes[32..40].copy_from_slice(&stat.mtime_ms.to_be_bytes());
    bytes[40..44].copy_from_slice(&stat.version.to_be_bytes());
    bytes[44..48].copy_from_slice(&stat.cversion.to_be_bytes());
    bytes[48..52].copy_from_slice(&stat.aversion.to_be_bytes());
    bytes[52..60].copy_from_slice(&stat.ephemeral_owner.to_be_bytes());
    bytes
}

/// The tree's digest, its history, and what it is compared with.
pub(crate) struct Digests {
    enabled: bool,
    sum: i64,
    last: Option<ZxidDigest>,
    log: VecDeque<ZxidDigest>,
    /// Set while a fuzzy snapshot is not yet caught up; nothing is compared or kept before.
    from_snapshot: Option<ZxidDigest>,
    mismatches: u64,
    first_mismatch: Option<DigestMismatch>,
    /// Whether the latest comparison failed.
    differs: bool,
    pub(crate) is_compared: bool,
    /// The nodes whose digest depends on the encoding of their path.
    pub(crate) non_ascii_paths: usize,
    /// The encoding that has explained a stated digest, and what `sum` gains in it.
    other_encoding: Option<(Charset, i64)>,
    /// The epoch in which no encoding has explained the present mismatch.
    searched_epoch: Option<u32>,
}

impl Digests {
    pub(crate) fn new(enabled: bool) -> Self {
        Digests {
            enabled,
            sum: 0,
            last: None,
            log: VecDeque::new(),
            from_snapshot: None,
            mismatches: 0,
            first_mismatch: None,
            differs: false,
            is_compared: false,
            non_ascii_paths: 0,
            other_encoding: None,
            searched_epoch: None,
        }
    }

    /// Begins the digest of a node; `None` when it does not count.
    pub(crate) fn node<'a>(&self, path: &'a str) -> Option<NodeDigest<'a>> {
        if self.enabled { NodeDigest::new(path) } else { None }
    }

    pub(crate) fn add(&mut self, node: NodeDigest<'_>, digest: i64, data_len: usize) {
        self.change(1, node, digest, data_len);
    }

    pub(crate) fn subtract(&mut self, node: NodeDigest<'_>, digest: i64, data_len: usize) {
        self.change(-1, node, digest, data_len);
    }

    fn change(&mut self, sign: i64, node: NodeDigest<'_>, digest: i64, data_len: usize) {
        self.sum = self.sum.wrapping_add(sign * digest);
        if let Some((charset, gain)) = &mut self.other_encoding {
            *gain = gain.wrapping_add(sign * node.gain_in(*charset, digest, data_len));
        }
    }

    /// Keeps a snapshot's digest to be compared when its zxid is reached.
    pub(crate) fn loaded(&mut self, snapshot: Zxid, digest: Option<ZxidDigest>) {
        // A digest older than the snapshot is the last one of the epoch before.
        self.from_snapshot = digest
            .filter(|digest| self.enabled && digest.zxid > Zxid::ZERO && digest.zxid >= snapshot);
        self.compare_with_snapshot(snapshot);
    }

    /// Notes that the transaction `zxid` is applied.
    pub(crate) fn applied(&mut self, zxid: Zxid) {
        if self.from_snapshot.is_some() {
            self.compare_with_snapshot(zxid);
            return;
        }
        let digest = ZxidDigest { zxid, version: TxnDigest::VERSION, digest: self.sum };
        self.last = Some(digest);
        if zxid.0 % LOG_INTERVAL == 0 {
            self.log.push_back(digest);
            if self.log.len() > LOG_MAX {
                self.log.pop_front();
            }
        }
    }

    /// Compares with the digest that came with the transaction `zxid`.
    pub(crate) fn compare(&mut self, zxid: Zxid, digest: TxnDigest) {
        if self.enabled && self.from_snapshot.is_none() && digest.version == TxnDigest::VERSION {
            self.check(zxid, digest.tree_digest);
        }
    }

    fn compare_with_snapshot(&mut self, zxid: Zxid) {
        let Some(expected) = self.from_snapshot.filter(|expected| expected.zxid <= zxid) else {
            return;
        };
        self.from_snapshot = None;
        // If the zxid is skipped, it was truncated and was not in the snapshot.
        if expected.zxid == zxid && expected.version == TxnDigest::VERSION {
            self.check(zxid, expected.digest);
        }
    }

    fn matches(&self, stated: i64) -> bool {
        let gain = self.other_encoding.map_or(0, |(_, gain)| gain);
        stated == self.sum || stated == self.sum.wrapping_add(gain)
    }

    /// Whether the digest that is stated for `zxid` may be of paths in an encoding that is not tried
    /// yet. A search takes long, so a lasting mismatch gets one for each leader.
    pub(crate) fn needs_encoding(&self, zxid: Zxid, stated: i64) -> bool {
        self.non_ascii_paths > 0
            && !self.matches(stated)
            && self.searched_epoch != Some(zxid.epoch())
    }

    /// `nodes` are the paths outside ASCII, with their digests and the lengths of their data.
    pub(crate) fn find_encoding(
        &mut self,
        zxid: Zxid,
        stated: i64,
        nodes: &[(String, i64, usize)],
    ) {
        let gain = |charset| {
            let gains = nodes.iter().filter_map(|(path, digest, data_len)| {
                Some(NodeDigest::new(path)?.gain_in(charset, *digest, *data_len))
            });
            (charset, gains.fold(0, i64::wrapping_add))
        };
        let found =
            Charset::all().map(gain).find(|(_, gain)| self.sum.wrapping_add(*gain) == stated);
        self.other_encoding = found.or(self.other_encoding);
        self.searched_epoch = found.is_none().then_some(zxid.epoch());
    }

    fn check(&mut self, zxid: Zxid, expected: i64) {
        let actual = self.sum;
        self.is_compared = true;
        self.differs = !self.matches(expected);
        self.searched_epoch.take_if(|_| !self.differs);
        if self.differs {
            self.mismatches += 1;
            self.first_mismatch.get_or_insert(DigestMismatch { zxid, expected, actual });
        }
    }

    pub(crate) fn sum(&self) -> i64 {
        self.sum
    }

    pub(crate) fn last(&self) -> Option<ZxidDigest> {
        self.last
    }

    /// The digest of a tree that has applied `zxid`, also if it was only loaded.
    pub(crate) fn current(&self, zxid: Zxid) -> Option<ZxidDigest> {
        let is_known = self.enabled && self.from_snapshot.is_none() && zxid > Zxid::ZERO;
        is_known.then_some(ZxidDigest { zxid, version: TxnDigest::VERSION, digest: self.sum })
    }

    pub(crate) fn differs(&self) -> bool {
        self.differs
    }

    pub(crate) fn log(&self) -> impl DoubleEndedIterator<Item = ZxidDigest> {
        self.log.iter().copied()
    }

    pub(crate) fn awaited(&self) -> Option<ZxidDigest> {
        self.from_snapshot
    }

    /// Whether the only mismatch so far is that of a snapshot's digest, directly before `zxid`.
    pub(crate) fn is_snapshot_mismatch_before(&self, zxid: Zxid) -> bool {
        self.last.is_none() && self.first_mismatch.is_some_and(|it| it.zxid.next() == zxid)
    }

    pub(crate) fn forget_mismatch(&mut self) {
        self.mismatches = 0;
        self.first_mismatch = None;
        self.searched_epoch = None;
    }

    pub(crate) fn mismatches(&self) -> u64 {
        self.mismatches
    }

    pub(crate) fn first_mismatch(&self) -> Option<DigestMismatch> {
        self.first_mismatch
    }
}

#[cfg(test)]
mod tests {
    use proto::Data;

    use super::*;

    #[test]
    fn the_digest_is_the_crc_of_path_data_and_stat_at_every_length() {
        let old = StatPersisted { czxid: Zxid(7), ephemeral_owner: -3, ..StatPersisted::default() };
        let new = StatPersisted { pzxid: Zxid(1 << 40), cversion: -1, aversion: 2, ..old };
        for len in 0..300 {
            let bytes: Vec<u8> = (0..len).map(|at| (at * 31 + len) as u8).collect();
            for (path, hashed) in [("/", ""), ("/a", "/a"), ("/app/lock", "/app/lock")] {
                let crc = |stat| {
                    let message = [hashed.as_bytes(), &bytes, &stat_bytes(stat)].concat();
                    i64::from(crc32fast::hash(&message))
                };
                assert_eq!(node_digest(path, &Data::new(&bytes), &old), crc(&old));
                assert_eq!(node_digest_with_stat(path, crc(&old), &old, &new), crc(&new));
            }
        }
        assert_eq!(node_digest_with_stat("/zookeeper/quota", 0, &old, &new), 0);
    }
}
