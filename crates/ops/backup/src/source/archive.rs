//! A backup as a source. It may be written meanwhile: its writer merges and prunes files.

use std::cell::RefCell;
use std::sync::Arc;

use proto::Zxid;
use storage::snapshot::SnapshotReader;

use super::{Source, Span, Visitor, read_snapshot, scan_to_time};
use crate::error::{Error, Result, refuse};
use crate::manifest::{self, File, Manifest, Range, Segment};
use crate::observer::{Observer, Unit};
use crate::segment;
use crate::store::{Store, open_checked, read_checked};

pub(crate) struct Archive {
    store: Arc<dyn Store>,
    /// As it was when the backup was opened. It decides what can be restored.
    pub manifest: Manifest,
    /// The newest one that was read. It says which files hold that.
    current: RefCell<Manifest>,
}

impl Archive {
    pub fn open(store: Arc<dyn Store>) -> Result<Self> {
        let Some((manifest, _)) = store.manifest()? else {
            let files = store.contents()?;
            let problem = if files.keys().any(|name| manifest::owner(name).is_some()) {
                "is missing: the backup is incomplete"
            } else {
                "is missing: this is not an Oxkeeper backup"
            };
            return Err(Error::damaged(store.place(manifest::NAME), problem));
        };
        Ok(Archive { store, current: RefCell::new(manifest.clone()), manifest })
    }

    /// Checks that every file is there with its length, and none of another backup.
    pub fn check_listing(&self) -> Result<()> {
        let files = self.store.contents()?;
        let is_foreign =
            |name: &&String| manifest::owner(name).is_some_and(|id| id != self.manifest.id);
        if let Some(name) = files.keys().find(is_foreign) {
            let problem = "belongs to another backup than the manifest beside it";
            return Err(Error::damaged(self.store.place(name), problem));
        }
        for file in self.manifest.files() {
            match files.get(&file.name) {
                None => self.check_replaced(file)?,
                Some(bytes) if *bytes == file.bytes => {}
                Some(bytes) => {
                    let problem = format!(
                        "is damaged, incomplete or from another backup: it has {bytes} bytes \
                         instead of {}",
                        file.bytes
                    );
                    return Err(Error::damaged(self.store.place(&file.name), problem));
                }
            }
        }
        Ok(())
    }

    /// Checks the listing and the checksum of every file.
    pub fn check_files(&self, observer: &dyn Observer) -> Result<()> {
        self.check_listing()?;
        let total = self.manifest.files().map(|file| file.bytes).sum();
        let mut progress = observer.progress(Unit::BytesChecked, Some(total));
        for file in self.manifest.files() {
            match open_checked(&*self.store, file)? {
                Some(checked) => {
                    checked.for_each_chunk(|chunk| progress.add(chunk.len() as u64))?
                }
                None => self.check_replaced(file)?,
            }
        }
        Ok(())
    }

    pub fn place(&self, file: &File) -> String {
        self.store.place(&file.name)
    }

    /// A file is gone. That is in order only if the writer has dropped it from the manifest.
    fn check_replaced(&self, file: &File) -> Result<()> {
        let is_listed = || self.current.borrow().files().any(|listed| listed.name == file.name);
        if is_listed()
            && let Some((manifest, _)) = self.store.manifest()?
            && manifest.id == self.manifest.id
        {
            self.current.replace(manifest);
        }
        if is_listed() {
            return Err(Error::damaged(self.place(file), "is missing: the backup is incomplete"));
        }
        Ok(())
    }

    fn segment_after(&self, position: Zxid) -> Result<Segment> {
        let current = self.current.borrow();
        let found = current.ranges.iter().find_map(|range| {
            let at = range.segments.partition_point(|segment| segment.last <= position);
            range.segments.get(at).filter(|segment| segment.after <= position)
        });
        found.cloned().ok_or_else(|| self.pruned(position))
    }

    fn pruned(&self, position: Zxid) -> Error {
        Error::Refused(format!("{position} was pruned from {} meanwhile; try again", self.name()))
    }
}

fn span(range: &Range) -> Span {
    Span {
        snapshots: range.snapshots.iter().map(|snapshot| snapshot.zxid).collect(),
        last: range.last,
        times_ms: Some((range.first().time_ms, range.until_ms)),
    }
}

impl Source for Archive {
    fn name(&self) -> String {
        self.store.location().to_owned()
    }

    fn spans(&self) -> Vec<Span> {
        self.manifest.ranges.iter().map(span).collect()
    }

    fn snapshot(&self, zxid: Zxid) -> Result<Option<SnapshotReader>> {
        let mut snapshots = self.manifest.snapshots();
        let file = &snapshots
            .find(|snapshot| snapshot.zxid == zxid)
            .ok_or_else(|| self.pruned(zxid))?
            .file;
        let Some(stream) = open_checked(&*self.store, file)? else {
            self.check_replaced(file)?;
            return Err(self.pruned(zxid));
        };
        read_snapshot(Box::new(stream), &self.place(file)).map(Some)
    }

    fn scan(&self, mut position: Zxid, visit: &mut Visitor<'_>) -> Result<()> {
        let Some(end) =
            self.spans().iter().find(|span| span.contains(position)).map(|span| span.last)
        else {
            refuse!("{position} is not in {}", self.name())
        };
        while position < end {
            let Segment { file, after, last, .. } = self.segment_after(position)?;
            let Some(bytes) = read_checked(&*self.store, &file)? else {
                self.check_replaced(&file)?;
                continue;
            };
            let damaged =
                || Error::damaged(self.place(&file), "is not the log that the manifest lists");
            let mut records = bytes.strip_prefix(segment::HEADER).ok_or_else(damaged)?;
            let mut previous = after;
            while previous < last.min(end) {
                let (header, txn, rest) = segment::split_first(records).ok_or_else(damaged)?;
                if header.zxid <= previous {
                    return Err(damaged());
                }
                if history::skips_to_restored_epoch(previous, header.zxid) {
                    let problem = format!(
                        "continues in the history of a restored server. Points up to {previous} can \
                         be restored; back up to a new --to"
                    );
                    return Err(Error::damaged(self.place(&file), problem));
                }
                previous = header.zxid;
                records = rest;
                if header.zxid > position && visit(&header, txn)?.is_break() {
                    return Ok(());
                }
            }
            position = previous;
        }
        Ok(())
    }

    fn zxid_at(&self, time_ms: i64) -> Result<Option<Zxid>> {
        // The end follows a clock that is set back.
        let covers = |range: &&Range| {
            let mut ends =
                range.segments.iter().map(|segment| segment.time_ms).chain([range.until_ms]);
            range.first().time_ms <= time_ms && ends.any(|end_ms| time_ms <= end_ms)
        };
        let Some(range) = self.manifest.ranges.iter().rfind(covers) else { return Ok(None) };
        match range.segments.iter().find(|segment| segment.time_ms > time_ms) {
            Some(it) => scan_to_time(self, it.after.max(range.first().zxid), time_ms).map(Some),
            None => Ok(Some(range.last)),
        }
    }

    fn known_before(&self, span: &Span, time_ms: i64) -> Option<(Zxid, i64)> {
        let range = self.manifest.ranges.iter().find(|range| range.last == span.last)?;
        let start = (range.first().zxid, range.first().time_ms);
        let ends = range.segments.iter().map(|segment| (segment.last, segment.time_ms));
        [start].into_iter().chain(ends).take_while(|(_, end_ms)| *end_ms <= time_ms).last()
    }
}
