//! The manifest: the list of a backup's files with their checksums.
//!
//! ```text
//! oxkeeper-backup <version> <CRC-32 of the rest, in hex>
//! <JSON>
//! ```
//!
//! It is the only file that is ever replaced, and that is the commit point: a file is complete
//! before the manifest lists it, and is removed only after the manifest has dropped it. The one
//! exception is a store that has no room for the next manifest: there an empty file, the expiry
//! marker, names the oldest snapshot that stays, and then the files before it are removed.

use proto::Zxid;
use serde::{Deserialize, Serialize};

pub(crate) const NAME: &str = "manifest";
const EXPIRY_MARKER: &str = "expired";
const MAGIC: &str = "oxkeeper-backup";
const VERSION: &str = "1";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    /// Random, and part of every file's name.
    pub id: String,
    /// The ensemble id, if the servers have one.
    pub ensemble: Option<String>,
    /// The id of a standalone server's history.
    pub history: Option<String>,
    /// The process that writes the backup, until it exits normally.
    pub writer: Option<String>,
    /// Raised with every write.
    pub revision: u64,
    /// Earlier releases do not write it.
    pub elapsed: Option<Elapsed>,
    /// The period that was last asked for.
    pub keep_ms: Option<i64>,
    /// Oldest first, with a gap between any two.
    pub ranges: Vec<Range>,
}

/// The backup's own clock at its last write, and other clocks at that moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Elapsed {
    pub ms: i64,
    /// The wall clock of the backup's host.
    pub host_ms: i64,
    /// The server process that it read from, and its uptime.
    pub process: Option<String>,
    pub uptime_ms: i64,
}

/// A history without a gap.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Range {
    /// Oldest first; never empty.
    pub snapshots: Vec<Snapshot>,
    /// From the first snapshot to `last`.
    pub segments: Vec<Segment>,
    #[serde(with = "crate::hex_zxid")]
    pub last: Zxid,
    /// The header of that transaction in hex, by which the same history is recognized.
    pub last_header: Option<String>,
    /// The digest of the tree after it. Earlier releases do not write it.
    pub last_digest: Option<i64>,
    /// When the server was last known to have nothing after `last`. It follows the server's
    /// clock, also backwards.
    pub until_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct File {
    pub name: String,
    pub bytes: u64,
    pub crc32: u32,
}

/// A snapshot file as the server wrote it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Snapshot {
    pub file: File,
    #[serde(with = "crate::hex_zxid")]
    pub zxid: Zxid,
    /// The time of that transaction if it is known, else `taken_ms`.
    pub time_ms: i64,
    pub taken_ms: i64,
    /// The backup's own clock when it was added.
    #[serde(default)]
    pub elapsed_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Segment {
    pub file: File,
    /// The position before its first transaction.
    #[serde(with = "crate::hex_zxid")]
    pub after: Zxid,
    #[serde(with = "crate::hex_zxid")]
    pub last: Zxid,
    /// The highest time of its transactions.
    pub time_ms: i64,
    /// How often its content has been merged.
    pub level: u32,
}

impl Manifest {
    /// The error completes a sentence that begins with the file's name.
    pub fn decode(bytes: &[u8]) -> Result<Self, String> {
        let text = String::from_utf8_lossy(bytes);
        let (head, json) = text.split_once('\n').unwrap_or_default();
        let [MAGIC, version, checksum] = head.split(' ').collect::<Vec<_>>()[..] else {
            return Err("is damaged, or is not the manifest of an Oxkeeper backup".to_owned());
        };
        if version != VERSION {
            return Err(format!(
                "has format version {version:.8}, and this release reads version {VERSION}; use \
                 the release that wrote it"
            ));
        }
        if checksum != format!("{:08x}", crc32fast::hash(json.as_bytes())) {
            return Err("is damaged: its checksum is wrong".to_owned());
        }
        let manifest: Manifest =
            serde_json::from_str(json).map_err(|error| format!("is damaged: {error}"))?;
        let is_own = |file: &File| owner(&file.name) == Some(&manifest.id);
        if !manifest.ranges.iter().all(Range::is_continuous) || !manifest.files().all(is_own) {
            return Err("is damaged: its files do not form a history".to_owned());
        }
        Ok(manifest)
    }

    pub fn encode(&self) -> Vec<u8> {
        let json = serde_json::to_string(self).expect("a manifest has no maps") + "\n";
        format!("{MAGIC} {VERSION} {:08x}\n{json}", crc32fast::hash(json.as_bytes())).into_bytes()
    }

    pub fn files(&self) -> impl Iterator<Item = &File> {
        self.ranges.iter().flat_map(Range::files)
    }

    /// A name that no other writer of this backup uses.
    pub fn file_name(&self, kind: &str, zxid: Zxid) -> String {
        format!("{kind}-{:016x}-{}-{}", zxid.0, self.id, random_id())
    }

    /// The name of a marker that makes readers drop what precedes this manifest's oldest snapshot.
    pub fn expiry_marker(&self) -> String {
        self.file_name(EXPIRY_MARKER, self.oldest())
    }

    /// The zxid in the name of an expiry marker of this backup.
    pub fn marked_oldest(&self, name: &str) -> Option<Zxid> {
        let (kind, zxid, id) = parse_name(name)?;
        (kind == EXPIRY_MARKER && id == self.id).then_some(zxid)
    }

    /// Whether a file holds nothing after the oldest snapshot, so that no writer can need it.
    pub fn has_outlived(&self, name: &str) -> bool {
        parse_name(name).is_some_and(|(_, zxid, _)| zxid <= self.oldest())
    }

    /// Drops the oldest snapshots, and the log that only they need. One must stay.
    pub fn drop_snapshots(&mut self, mut count: usize) {
        while count >= self.ranges[0].snapshots.len() {
            count -= self.ranges.remove(0).snapshots.len();
        }
        let range = &mut self.ranges[0];
        range.snapshots.drain(..count);
        let start = range.first().zxid;
        range.segments.retain(|segment| segment.last > start);
    }

    /// Oldest first.
    pub fn snapshots(&self) -> impl Iterator<Item = &Snapshot> {
        self.ranges.iter().flat_map(|range| &range.snapshots)
    }

    fn oldest(&self) -> Zxid {
        self.snapshots().next().map_or(Zxid::ZERO, |snapshot| snapshot.zxid)
    }
}

impl Range {
    pub fn first(&self) -> &Snapshot {
        &self.snapshots[0]
    }

    pub fn files(&self) -> impl Iterator<Item = &File> {
        let snapshots = self.snapshots.iter().map(|snapshot| &snapshot.file);
        snapshots.chain(self.segments.iter().map(|segment| &segment.file))
    }

    fn is_continuous(&self) -> bool {
        let Some(first) = self.snapshots.first().map(|snapshot| snapshot.zxid) else {
            return false;
        };
        self.segments.first().is_none_or(|segment| segment.after <= first)
            && self.segments.is_sorted_by(|one, next| one.last == next.after)
            && self.segments.last().map_or(first, |segment| segment.last) == self.last
            && self.snapshots.is_sorted_by_key(|snapshot| snapshot.zxid)
    }
}

/// The id of the backup that a file belongs to; `None` if no backup has such a name.
pub(crate) fn owner(name: &str) -> Option<&str> {
    parse_name(name).map(|(_, _, id)| id)
}

/// The kind, the zxid and the backup's id.
fn parse_name(name: &str) -> Option<(&str, Zxid, &str)> {
    let name = name.strip_suffix(".gz").or(name.strip_suffix(".snappy")).unwrap_or(name);
    let is_hex = |text: &str, len| text.len() == len && text.bytes().all(|b| b.is_ascii_hexdigit());
    let parts: Vec<_> = name.split('-').collect();
    let [kind @ ("log" | "snapshot" | EXPIRY_MARKER), zxid, id, nonce] = parts[..] else {
        return None;
    };
    let number = u64::from_str_radix(zxid, 16).ok()?.cast_signed();
    (is_hex(zxid, 16) && is_hex(id, 8) && is_hex(nonce, 8)).then_some((kind, Zxid(number), id))
}

pub(crate) fn random_id() -> String {
    format!("{:08x}", getrandom::u32().expect("the system has a random source"))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    fn file(kind: &str, zxid: i64, bytes: u64) -> File {
        File { name: format!("{kind}-{zxid:016x}-0000000a-00000000"), bytes, crc32: 0 }
    }

    /// Transaction n has the time n.
    pub fn snapshot(zxid: i64) -> Snapshot {
        let file = file("snapshot", zxid, 1);
        Snapshot { file, zxid: Zxid(zxid), time_ms: zxid, taken_ms: zxid, elapsed_ms: zxid }
    }

    pub fn segment(after: i64, last: i64, bytes: u64) -> Segment {
        let file = file("log", last, bytes);
        Segment { file, after: Zxid(after), last: Zxid(last), time_ms: last, level: 0 }
    }

    /// With a segment for every ten transactions.
    pub fn range(snapshots: &[i64], last: i64) -> Range {
        Range {
            snapshots: snapshots.iter().copied().map(snapshot).collect(),
            segments: (snapshots[0]..last).step_by(10).map(|at| segment(at, at + 10, 1)).collect(),
            last: Zxid(last),
            last_header: None,
            last_digest: None,
            until_ms: last,
        }
    }

    #[test]
    fn every_flipped_bit_and_every_hole_is_noticed() {
        let ranges = vec![range(&[0, 15], 30)];
        let manifest = Manifest { id: "0000000a".into(), ranges, ..Manifest::default() };
        let intact = manifest.encode();
        assert_eq!(Manifest::decode(&intact), Ok(manifest.clone()));
        for bit in 0..intact.len() * 8 {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(Manifest::decode(&bytes).is_err(), "bit {bit}");
        }
        for at in 0..3 {
            let mut with_hole = manifest.clone();
            with_hole.ranges[0].segments.remove(at);
            assert!(Manifest::decode(&with_hole.encode()).is_err(), "segment {at}");
        }
        let mut outside = manifest;
        outside.ranges[0].segments[0].file.name.insert_str(0, "../");
        assert!(Manifest::decode(&outside.encode()).is_err());
    }
}
