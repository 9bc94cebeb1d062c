//! Histories to restore from: a backup, a data directory, or a running server.

mod archive;
mod files;
mod moment;
mod own;
mod server;

use std::io::{self, Read};
use std::ops::ControlFlow;
use std::path::Path;

use ops::{Moment, time_text};
use proto::jute::Reader;
use proto::{TxnHeader, TxnRecord, Zxid};
use storage::snapshot::{Compression, SnapshotReader};
use storage::vfs::OsVfs;

use crate::error::{Error, Result, refuse};
use crate::observer::Observer;

pub(crate) use archive::Archive;
pub(crate) use files::Files;
pub(crate) use own::{OwnHistory, history_failure};
pub use server::ServerHistory;

pub(crate) type Visitor<'a> = dyn FnMut(&TxnHeader, &[u8]) -> Result<ControlFlow<()>> + 'a;

pub(crate) trait Source {
    /// The directory or URL, for messages.
    fn name(&self) -> String;

    /// What can be restored, oldest first.
    fn spans(&self) -> Vec<Span>;

    /// `None` stands for the empty tree before the first transaction.
    fn snapshot(&self, zxid: Zxid) -> Result<Option<SnapshotReader>>;

    /// Visits the transactions after a position, up to the end of its span.
    fn scan(&self, after: Zxid, visit: &mut Visitor<'_>) -> Result<()>;

    /// The last transaction up to a time that occurs only once; `None` if it is outside the history.
    fn zxid_at(&self, time_ms: i64) -> Result<Option<Zxid>>;

    /// A position up to which no transaction of `span` is later than a time, and their highest
    /// time, if that is known without reading them.
    fn known_before(&self, _span: &Span, _time_ms: i64) -> Option<(Zxid, i64)> {
        None
    }

    /// Whether nothing but a digest can show that the epochs between two transactions were empty.
    fn may_lack_epochs(&self, _before: Zxid, _after: Zxid) -> bool {
        false
    }

    /// Whether a missing transaction may show only in the digest of the whole tree.
    fn needs_digests(&self) -> bool {
        false
    }

    /// Called as a rebuilt tree grows to `bytes`.
    fn check_tree_size(&self, _bytes: usize) -> Result<()> {
        Ok(())
    }

    /// Called as the memory that is held for reading this source grows to `bytes`.
    fn hold(&self, _bytes: usize) -> Result<()> {
        Ok(())
    }

    /// The highest epoch that the source knows of.
    fn last_epoch(&self) -> u32 {
        self.spans().last().map_or(0, |span| span.last.epoch())
    }
}

/// A stretch of history without a known gap.
#[derive(Debug, Clone)]
pub(crate) struct Span {
    /// Oldest first; never empty.
    pub snapshots: Vec<Zxid>,
    pub last: Zxid,
    /// From when until when, if that is known.
    pub times_ms: Option<(i64, i64)>,
}

impl Span {
    pub fn contains(&self, zxid: Zxid) -> bool {
        (self.snapshots[0]..=self.last).contains(&zxid)
    }

    pub fn text(&self) -> String {
        let times = |(from, until)| format!(" ({} to {})", time_text(from), time_text(until));
        let times = self.times_ms.map(times).unwrap_or_default();
        format!("{} to {}{times}", self.snapshots[0], self.last)
    }
}

/// The zxid of a point, by default the last one, and its span.
pub(crate) fn resolve(
    source: &dyn Source,
    point: Option<Moment>,
    observer: &dyn Observer,
) -> Result<(Zxid, Span)> {
    let spans = source.spans();
    let Some(newest) = spans.last() else {
        refuse!("{} has no snapshot yet, so nothing can be restored from it", source.name())
    };
    let point = point.unwrap_or(Moment::Zxid(newest.last));
    let zxid = match point {
        Moment::Zxid(zxid) => Some(zxid),
        Moment::Time(time_ms) | Moment::Age(time_ms) => moment::zxid_at(source, time_ms, observer)?,
    };
    let span = zxid.and_then(|zxid| spans.iter().find(|span| span.contains(zxid)));
    let Some(found) = zxid.zip(span.cloned()) else {
        let spans: Vec<_> = spans.iter().map(Span::text).collect();
        let name = source.name();
        let spans = spans.join(", and ");
        refuse!("{point} is outside the restorable range of {name}, which is {spans}")
    };
    Ok(found)
}

pub(crate) fn decode(source: &dyn Source, header: &TxnHeader, txn: &[u8]) -> Result<TxnRecord> {
    TxnRecord::decode(&mut Reader::new(txn)).or_else(|error| {
        refuse!("transaction {} in {} cannot be read: {error}", header.zxid, source.name())
    })
}

/// The position before the first transaction after `after` that is later than the time.
fn scan_to_time(source: &dyn Source, mut after: Zxid, time_ms: i64) -> Result<Zxid> {
    source.scan(after, &mut |header, _| {
        if header.time_ms > time_ms {
            return Ok(ControlFlow::Break(()));
        }
        after = header.zxid;
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(after)
}

/// Reads a snapshot that arrives as a stream. `place` ends with its file name.
fn read_snapshot(mut stream: Box<dyn Read + Send>, place: &str) -> Result<SnapshotReader> {
    let compression = storage::compression_of(place);
    if compression == Compression::None {
        return Ok(SnapshotReader::from_stream(stream, Path::new(place))?);
    }
    // The decompressors read files. The reader keeps this one open after its name is gone.
    let spool =
        tempfile::Builder::new().prefix("oxkeeper-").suffix(compression.suffix()).tempfile();
    let mut spool = spool.map_err(Error::io("create a file in", &std::env::temp_dir()))?;
    io::copy(&mut stream, &mut spool).map_err(Error::io("copy", Path::new(place)))?;
    Ok(SnapshotReader::open(&OsVfs, spool.path())?)
}
