//! Reads the records of a transaction log.
//!
//! Invariant: only the file decides whether a record is valid, so no reader has a size limit. None
//! takes more than 8 MiB for a length before a checksum has confirmed it or, in a stream, the bytes
//! have arrived.

use std::io;
use std::path::{Path, PathBuf};

use proto::Zxid;

use super::format::{self, FRAME_HEAD, HEADER_LEN, Head, HeaderKind};
use super::stored::StoredFrame;
use super::tail;
use crate::names::NamedFile;
use crate::vfs::{OpenMode, Vfs, VfsFile, read_full};
use crate::{Error, Result, UNCHECKED_MAX_BYTES};

/// How much is read at once.
const CHUNK: usize = 256 << 10;

/// One record of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogRecord<'a> {
    /// Where it starts in its file.
    pub offset: u64,
    /// Its zxid.
    pub zxid: Zxid,
    /// Header, body and digest: what [`proto::TxnRecord`] decodes.
    pub txn: &'a [u8],
}

/// What follows the last valid record of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tail {
    /// Nothing, or zeros only.
    Clean {
        /// Where the last record ends.
        offset: u64,
    },
    /// The rest of a batch that was being written when the machine stopped. In the last file of
    /// a history it was never acknowledged.
    Torn {
        /// Where the last good record ends.
        offset: u64,
    },
    /// The rest of a batch that Java was writing when it crashed. Java does not truncate that, and
    /// has resumed in the [next log](LogReader::set_next_log).
    Resumed {
        /// Where the last good record ends.
        offset: u64,
    },
}

/// Reads one transaction log from its start, in memory bounded by its largest sound record.
///
/// A file that holds something no crash explains ends in [`Error::DamagedLog`], never in a
/// silently shorter history.
#[derive(Debug)]
pub struct LogReader {
    file: Box<dyn VfsFile>,
    path: PathBuf,
    buf: Vec<u8>,
    /// What of `buf` is not consumed yet.
    unread: std::ops::Range<usize>,
    /// Offset in the file of `unread.start`.
    offset: u64,
    /// The length of the record there, once it is known to be intact; else 0.
    frame_len: usize,
    marked: bool,
    last_zxid: Zxid,
    tail: Option<Tail>,
    /// See [`super::LogChain::set_is_copy`].
    pub(super) is_copy: bool,
    /// The name of the log that follows this one, if Java has written both.
    next_log: Option<Zxid>,
}

impl LogReader {
    /// Opens a log and checks its header. [`Error::ShortHeader`] when its creation was cut short.
    pub fn open(vfs: &dyn Vfs, path: &Path) -> Result<Self> {
        let file = vfs.open(path, OpenMode::Read).map_err(Error::io("open", path))?;
        let mut header = [0; HEADER_LEN];
        let got = read_full(&*file, &mut header, 0).map_err(Error::io("read", path))?;
        let path = path.to_path_buf();
        let marked = match format::parse_header(&header) {
            _ if got < HEADER_LEN => return Err(short_header(path, &header[..got])),
            HeaderKind::Java => false,
            HeaderKind::Marked => true,
            HeaderKind::WrongMagic(_) | HeaderKind::UnknownDbid
                if is_cut_short(&*file, &header).map_err(Error::io("read", &path))? =>
            {
                return Err(Error::ShortHeader { path });
            }
            HeaderKind::WrongMagic(found) => return Err(Error::NotALog { path, found }),
            HeaderKind::UnknownDbid => {
                let reason = "its header names an unknown dbid".to_owned();
                return Err(Error::DamagedLog { path, offset: 8, reason });
            }
        };
        Ok(LogReader {
            file,
            path,
            buf: Vec::new(),
            unread: 0..0,
            offset: HEADER_LEN as u64,
            frame_len: 0,
            marked,
            last_zxid: Zxid::ZERO,
            tail: None,
            is_copy: false,
            next_log: None,
        })
    }

    /// The next record; `None` at the end of the history in this file, see [`LogReader::tail`].
    #[expect(clippy::should_implement_trait, reason = "the record borrows the reader")]
    pub fn next(&mut self) -> Result<Option<LogRecord<'_>>> {
        Ok(self.take()?.map(|(_, record)| record))
    }

    /// Tells the reader which log follows this one, which shows whether Java has restarted after a
    /// crash in this one. See [`Tail::Resumed`].
    pub fn set_next_log(&mut self, vfs: &dyn Vfs, next: Option<&NamedFile>) {
        let next = next.filter(|log| !self.marked && is_java_log(vfs, log));
        self.next_log = next.map(|log| log.zxid);
    }

    /// Discards what was read ahead, so that records appended since then are found.
    pub fn refresh(&mut self) {
        (self.unread, self.frame_len, self.tail) = (0..0, 0, None);
    }

    /// As [`LogReader::next`], with the file's path.
    pub(super) fn take(&mut self) -> Result<Option<(&Path, LogRecord<'_>)>> {
        if !self.has_record()? {
            return Ok(None);
        }
        let frame_len = std::mem::take(&mut self.frame_len);
        let (start, offset) = (self.unread.start, self.offset);
        self.unread.start += frame_len;
        self.offset += frame_len as u64;
        let record = record_in(&self.buf[start..][..frame_len], offset, self.marked);
        self.last_zxid = record.zxid;
        Ok(Some((&self.path, record)))
    }

    /// What [`LogReader::take`] will return.
    pub(super) fn peek(&mut self) -> Result<Option<(&Path, LogRecord<'_>)>> {
        if !self.has_record()? {
            return Ok(None);
        }
        let frame = &self.buf[self.unread.start..][..self.frame_len];
        Ok(Some((&self.path, record_in(frame, self.offset, self.marked))))
    }

    fn has_record(&mut self) -> Result<bool> {
        if self.frame_len == 0 && self.tail.is_none() {
            match self.intact_frame()? {
                Some(frame_len) => self.frame_len = frame_len,
                None => self.tail = Some(self.classify_tail()?),
            }
        }
        Ok(self.frame_len > 0)
    }

    /// Whether Oxkeeper wrote this log, and not Java.
    pub(super) fn is_own(&self) -> bool {
        self.marked
    }

    /// What follows the last record, once [`LogReader::next`] has returned `None`.
    pub fn tail(&self) -> Option<Tail> {
        self.tail
    }

    /// Where the next record starts.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// The file that is read.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The length of the record at the current offset if it is complete and valid.
    fn intact_frame(&mut self) -> Result<Option<usize>> {
        if !self.fill(FRAME_HEAD)? {
            return Ok(None);
        }
        let Some(head) = self.buf[self.unread.clone()].first_chunk() else { return Ok(None) };
        let head = Head::parse(head);
        let Some(frame_len) = head.frame_len() else { return Ok(None) };
        if frame_len > UNCHECKED_MAX_BYTES {
            let frame = StoredFrame { file: &*self.file, at: self.offset, len: frame_len as u64 };
            if !frame.is_sound(head.checksum).map_err(Error::io("read", &self.path))? {
                return Ok(None);
            }
        }
        if !self.fill(frame_len)? {
            return Ok(None);
        }
        let frame = &self.buf[self.unread.start..][..frame_len];
        Ok(format::payload(frame).map(|_| frame_len))
    }

    /// Makes at least `n` unread bytes available; false when the file ends before.
    fn fill(&mut self, n: usize) -> Result<bool> {
        if self.unread.len() >= n {
            return Ok(true);
        }
        crate::vfs::make_room(&mut self.buf, &mut self.unread, n.max(CHUNK));
        let from = self.offset + self.unread.end as u64;
        let got = read_full(&*self.file, &mut self.buf[self.unread.end..], from)
            .map_err(Error::io("read", &self.path))?;
        self.unread.end += got;
        Ok(self.unread.len() >= n)
    }

    fn unreadable_after(&self, last_zxid: Zxid) -> tail::Unreadable<'_> {
        tail::Unreadable { file: &*self.file, at: self.offset, marked: self.marked, last_zxid }
    }

    fn classify_tail(&self) -> Result<Tail> {
        let tail = self.unreadable_after(self.last_zxid);
        let verdict = tail.classify().map_err(Error::io("read", &self.path))?;
        if self.is_resumed(&tail, &verdict).map_err(Error::io("read", &self.path))? {
            return Ok(Tail::Resumed { offset: self.offset });
        }
        if verdict.is_err()
            && self.is_copy
            && tail.is_unfinished_copy().map_err(Error::io("read", &self.path))?
        {
            return Ok(Tail::Torn { offset: self.offset });
        }
        verdict.map_err(|reason| Error::DamagedLog {
            path: self.path.clone(),
            offset: self.offset,
            reason,
        })
    }

    fn is_resumed(
        &self,
        tail: &tail::Unreadable<'_>,
        verdict: &Result<Tail, String>,
    ) -> io::Result<bool> {
        let Some(next_log) = self.next_log else { return Ok(false) };
        match verdict {
            Ok(Tail::Clean { .. }) => Ok(false),
            // The next log has every zxid from here on. At other damage Java would not have started.
            _ if next_log == self.last_zxid.next() => Ok(!tail.has_wrong_checksum_or_length()?),
            // A new epoch may follow any record, so only what a crash leaves may be passed over.
            Ok(_) => tail.ends_in_padding(),
            Err(_) => Ok(false),
        }
    }
}

/// Whether `log` can be opened, and Java has written it.
pub(super) fn is_java_log(vfs: &dyn Vfs, log: &NamedFile) -> bool {
    LogReader::open(vfs, &log.path).is_ok_and(|reader| !reader.is_own())
}

/// Whether `log` has damage at which Java refuses to start, where records after `zxid` are or may
/// be. Other unreadable bytes may be left from a crash: Java goes on with the next log at those.
pub(super) fn may_hide_records_after(vfs: &dyn Vfs, log: &NamedFile, zxid: Zxid) -> bool {
    let mut reader = match LogReader::open(vfs, &log.path) {
        Ok(reader) => reader,
        Err(Error::NotALog { .. } | Error::DamagedLog { .. }) => {
            let Ok(file) = vfs.open(&log.path, OpenMode::Read) else { return true };
            let records = tail::Unreadable {
                file: &*file,
                at: HEADER_LEN as u64,
                marked: false,
                last_zxid: zxid,
            };
            return records.has_later_record().unwrap_or(true);
        }
        Err(_) => return false,
    };
    let mut highest = Zxid::ZERO;
    loop {
        match reader.next() {
            Ok(Some(record)) => highest = highest.max(record.zxid),
            Ok(None) => return false,
            Err(_) => break,
        }
    }
    let tail = reader.unreadable_after(zxid);
    tail.has_wrong_checksum_or_length().unwrap_or(true)
        && (highest >= zxid || tail.has_later_record().unwrap_or(true))
}

fn record_in(frame: &[u8], offset: u64, marked: bool) -> LogRecord<'_> {
    let payload = &frame[FRAME_HEAD..frame.len() - 1];
    let txn = if marked { format::split_mark(payload).0 } else { payload };
    LogRecord { offset, zxid: format::zxid_in(txn), txn }
}

/// A file of fewer bytes than a header: cut short, or something else altogether.
fn short_header(path: PathBuf, bytes: &[u8]) -> Error {
    if bytes.iter().all(|b| *b == 0) || is_start(bytes) {
        return Error::ShortHeader { path };
    }
    let mut found = [0; 4];
    let n = bytes.len().min(4);
    found[..n].copy_from_slice(&bytes[..n]);
    Error::NotALog { path, found: u32::from_be_bytes(found) }
}

/// Whether the file holds the start of a header and nothing but zeros after it.
fn is_cut_short(file: &dyn VfsFile, header: &[u8; HEADER_LEN]) -> io::Result<bool> {
    let end = tail::data_end(file, 0)? as usize;
    Ok(end < HEADER_LEN && is_start(&header[..end]))
}

/// Whether these bytes can be the start of a header.
fn is_start(bytes: &[u8]) -> bool {
    format::header().starts_with(bytes) || JAVA_HEADER.starts_with(bytes)
}

const JAVA_HEADER: [u8; HEADER_LEN] = *b"ZKLG\0\0\0\x02\0\0\0\0\0\0\0\0";
