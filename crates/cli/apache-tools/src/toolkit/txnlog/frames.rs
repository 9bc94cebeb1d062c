//! Reads a transaction log frame by frame, damaged ones included.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use simd_adler32::adler32;

pub(super) const HEADER_LEN: usize = 16;
const MAGIC: [u8; 4] = *b"ZKLG";
/// Java's tool reads records up to this length by default. A longer one has to end where it says.
const USUAL_MAX_BYTES: i32 = 2 * 0xf_ffff;

/// Why a log cannot be read further. The texts are those of Java's exceptions.
#[derive(Debug)]
pub(super) enum Damage {
    /// The file or a record ends inside a field.
    Truncated,
    /// A length that no record has.
    Length(i32),
    /// A transaction that no release writes.
    Type(i32),
    /// A record without its end mark.
    Partial,
    /// A checksum mismatch, with both values.
    Checksum(i64, i64),
    /// An I/O error.
    Io(io::Error),
}

impl std::fmt::Display for Damage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            // An EOFException without a message.
            Damage::Truncated => f.write_str("null"),
            Damage::Length(length) => write!(f, "Unreasonable length = {length}"),
            Damage::Type(op) => write!(f, "Unsupported Txn with type={op}"),
            Damage::Partial => f.write_str("Last transaction was partial."),
            Damage::Checksum(stored, computed) => {
                write!(f, "CRC doesn't match {stored} vs {computed}")
            }
            Damage::Io(error) => error.fmt(f),
        }
    }
}

impl Damage {
    /// The reason as a part of a sentence.
    pub(super) fn reason(&self) -> String {
        match self {
            Damage::Truncated => "it ends inside a record".to_owned(),
            other => other.to_string(),
        }
    }
}

impl From<io::Error> for Damage {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::UnexpectedEof => Damage::Truncated,
            _ => Damage::Io(error),
        }
    }
}

impl From<proto::jute::Error> for Damage {
    fn from(error: proto::jute::Error) -> Self {
        match error {
            proto::jute::Error::UnexpectedEnd { .. } => Damage::Truncated,
            proto::jute::Error::UnreasonableLength { length, .. } => Damage::Length(length),
        }
    }
}

/// The first bytes of a log.
#[derive(Debug, Clone, Copy)]
pub(super) struct Header(pub(super) [u8; HEADER_LEN]);

impl Header {
    pub(super) fn is_log(&self) -> bool {
        self.0.starts_with(&MAGIC)
    }

    /// The first line that both programs print.
    pub(super) fn line(&self) -> String {
        let [.., v0, v1, v2, v3, d0, d1, d2, d3, d4, d5, d6, d7] = self.0;
        let version = i32::from_be_bytes([v0, v1, v2, v3]);
        let dbid = i64::from_be_bytes([d0, d1, d2, d3, d4, d5, d6, d7]);
        format!("ZooKeeper Transactional Log File with dbid {dbid} txnlog format version {version}")
    }
}

/// Reads a log record by record without validation, so that damaged records can be shown.
#[derive(Debug)]
pub(super) struct Frames {
    input: BufReader<File>,
    checksum: i64,
    payload: Vec<u8>,
}

impl Frames {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let input = BufReader::with_capacity(256 << 10, File::open(path)?);
        Ok(Frames { input, checksum: 0, payload: Vec::new() })
    }

    pub(super) fn header(&mut self) -> Result<Header, Damage> {
        let mut header = [0; HEADER_LEN];
        self.input.read_exact(&mut header)?;
        Ok(Header(header))
    }

    /// Goes to the next record; false at the end: of the file, or where only zeros follow.
    pub(super) fn advance(&mut self) -> Result<bool, Damage> {
        match self.read_frame() {
            Err(Damage::Truncated) => Ok(false),
            Err(damage) => Err(damage),
            Ok(()) => Ok(!self.payload.is_empty()),
        }
    }

    fn read_frame(&mut self) -> Result<(), Damage> {
        let mut checksum = [0; 8];
        let mut length = [0; 4];
        self.input.read_exact(&mut checksum)?;
        self.input.read_exact(&mut length)?;
        self.checksum = i64::from_be_bytes(checksum);
        let length = i32::from_be_bytes(length);
        if length < 0 || (length > USUAL_MAX_BYTES && !self.has_end_mark_after(length)?) {
            return Err(Damage::Length(length));
        }
        self.payload.resize(length as usize, 0);
        self.input.read_exact(&mut self.payload)?;
        Ok(())
    }

    /// Looks ahead, and returns to where it was.
    fn has_end_mark_after(&mut self, length: i32) -> io::Result<bool> {
        let position = self.input.stream_position()?;
        self.input.seek_relative(length.into())?;
        let has_mark = self.input.fill_buf()?.starts_with(b"B");
        self.input.seek(SeekFrom::Start(position))?;
        Ok(has_mark)
    }

    /// The transaction of the record.
    pub(super) fn payload(&self) -> &[u8] {
        &self.payload
    }

    /// The stored checksum.
    pub(super) fn checksum(&self) -> i64 {
        self.checksum
    }

    /// The checksum computed from the payload.
    pub(super) fn computed_checksum(&self) -> i64 {
        i64::from(adler32(&self.payload.as_slice()))
    }

    /// Whether the byte behind the record is its end mark.
    pub(super) fn has_end_mark(&mut self) -> Result<bool, Damage> {
        let mut end = [0];
        self.input.read_exact(&mut end)?;
        Ok(end == *b"B")
    }
}

/// A record as it stands in a log.
pub(super) fn frame(checksum: i64, payload: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(payload.len() + 13);
    frame.extend_from_slice(&checksum.to_be_bytes());
    frame.extend_from_slice(&(payload.len() as u32).to_be_bytes());
    frame.extend_from_slice(payload);
    frame.push(b'B');
    frame
}
