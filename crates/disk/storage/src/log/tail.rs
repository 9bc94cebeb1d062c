//! Classifies the bytes after the last valid record: padding, a torn write or damage.
//!
//! A crash leaves zeros, a record cut short, or a batch in which some sectors are still as they
//! were before: zeros, because a log is only ever appended to. Anything else is damage. The rules,
//! for the first unreadable record at `at`:
//!
//! 1. only zeros follow: the end.
//! 2. a later readable record of a *later* batch: `at` was durable once, damage. A log without
//!    batch marks (Java's) cannot say, so any later readable record is damage.
//! 3. one flipped bit, or another length, makes the record right: damage.
//! 4. a sector of the record is still all zeros, or zeros follow from somewhere inside it to the
//!    end, or the file ends inside it: torn.
//! 5. else damage.
//!
//! No rule looks at the size of a record: its writer may have had any `jute.maxbuffer`.

use std::io;

use proto::{OpCode, TxnHeader, Zxid};

use super::format::{self, FRAME_HEAD, Head, MARK_LEN};
use super::reader::Tail;
use super::stored::StoredFrame;
use crate::vfs::{VfsFile, read_full};

/// Disks write at least this much at once.
const SECTOR: u64 = 512;
const WINDOW: usize = 1 << 20;
/// What tells the start of a record from other bytes.
const START_LEN: usize = FRAME_HEAD + TxnHeader::LEN;

/// The place where a log stops being readable.
pub(super) struct Unreadable<'a> {
    pub(super) file: &'a dyn VfsFile,
    pub(super) at: u64,
    pub(super) marked: bool,
    pub(super) last_zxid: Zxid,
}

/// What a search after `at` found.
#[derive(Debug, Default)]
struct Found {
    /// Where the next readable record starts.
    next_record: Option<u64>,
    /// A record that proves that `at` was durable before it was written.
    proof: Option<u64>,
    /// The offset after the last nonzero byte.
    data_end: u64,
}

impl Found {
    /// Where the unreadable bytes end.
    fn region_end(&self) -> u64 {
        self.next_record.unwrap_or(self.data_end)
    }
}

/// What the first bytes of a record say, unchecked.
struct Claim<'a> {
    /// Zeros stand for what is beyond the end of the file.
    start: [u8; START_LEN],
    head: Head,
    /// `None` if the length is zero or negative.
    frame: Option<StoredFrame<'a>>,
}

impl<'a> Claim<'a> {
    fn new(file: &'a dyn VfsFile, at: u64, start: [u8; START_LEN]) -> Self {
        let head = Head::parse(start.first_chunk().expect("a start has a head"));
        let frame = head.frame_len().map(|len| StoredFrame { file, at, len: len as u64 });
        Claim { start, head, frame }
    }

    fn read(file: &'a dyn VfsFile, at: u64) -> io::Result<Self> {
        let mut start = [0; START_LEN];
        read_full(file, &mut start, at)?;
        Ok(Claim::new(file, at, start))
    }

    /// The record, if its end byte is where its length says.
    fn whole(&self) -> io::Result<Option<StoredFrame<'a>>> {
        match self.frame {
            Some(frame) if frame.has_end()? => Ok(Some(frame)),
            _ => Ok(None),
        }
    }
}

impl Unreadable<'_> {
    /// The verdict; the inner error says what is damaged.
    pub(super) fn classify(&self) -> io::Result<Result<Tail, String>> {
        let offset = self.at;
        let first = Claim::read(self.file, self.at)?;
        let found = self.search_after(&first)?;
        if found.data_end <= self.at {
            return Ok(Ok(Tail::Clean { offset }));
        }
        if let Some(later) = found.proof {
            return Ok(Err(format!(
                "the record cannot be read, but a later one at offset {later} can"
            )));
        }
        if let Some(reason) = self.explained_by_damage(&first, &found)? {
            return Ok(Err(reason));
        }
        let cut_short = found.next_record.is_none() && self.claimed_end(&first) > found.data_end;
        if cut_short || self.has_lost_sector(found.region_end())? {
            return Ok(Ok(Tail::Torn { offset }));
        }
        Ok(Err("the record's checksum or frame is wrong and no crash leaves it so".to_owned()))
    }

    /// Whether the record is all there, or the file shows that its length is not what was written.
    pub(super) fn has_wrong_checksum_or_length(&self) -> io::Result<bool> {
        let first = Claim::read(self.file, self.at)?;
        if first.whole()?.is_some() || first.head.length < 0 {
            return Ok(true);
        }
        let found = self.search_after(&first)?;
        let covers_next = found.next_record.is_some_and(|next| next < self.claimed_end(&first));
        Ok(covers_next || self.fits_with_other_length(first.head, &found)?)
    }

    /// Whether a record with a zxid above `last_zxid` follows, even one with a wrong checksum.
    pub(super) fn has_later_record(&self) -> io::Result<bool> {
        let mut at = self.at;
        loop {
            let claim = Claim::read(self.file, at)?;
            let Some(frame) = claim.whole()? else {
                return Ok(self.search(self.at)?.next_record.is_some());
            };
            if self.may_follow(&claim) {
                return Ok(true);
            }
            at = frame.end();
        }
    }

    /// Whether the record ends in the preallocated zeros, as after a crash. A file that was cut
    /// short ends before that.
    pub(super) fn ends_in_padding(&self) -> io::Result<bool> {
        let first = Claim::read(self.file, self.at)?;
        match first.frame {
            Some(frame) => Ok(frame.last_byte()? == Some(0)),
            None => Ok(self.claimed_end(&first) <= self.file.len()?),
        }
    }

    /// Whether the record was copied before its end was written. Java takes that for the end of the
    /// log.
    pub(super) fn is_unfinished_copy(&self) -> io::Result<bool> {
        Ok(self.ends_in_padding()? && !self.has_wrong_checksum_or_length()?)
    }

    /// Does not search inside a record with a valid frame, because its payload is client data.
    fn search_after(&self, first: &Claim<'_>) -> io::Result<Found> {
        let (from, data_end) = match first.whole()? {
            Some(frame) => (frame.end(), frame.end()),
            None => (self.at + 1, data_end_of(&first.start, self.at)),
        };
        let found = self.search(from)?;
        Ok(Found { data_end: found.data_end.max(data_end), ..found })
    }

    fn search(&self, from: u64) -> io::Result<Found> {
        let rest = self.file.len()?.saturating_sub(from);
        // Larger than the rest, so that its end is seen.
        let mut window = vec![0; (rest + 1).min((WINDOW + START_LEN) as u64) as usize];
        let mut found = Found::default();
        let mut at = from;
        // All ranges before any read: what is read ahead no longer counts as a hole.
        for range in self.file.data_ranges(from)? {
            // A record starts at most a head before its first byte that is not zero.
            at = at.max(range.start.saturating_sub(FRAME_HEAD as u64));
            while at < range.end {
                let got = read_full(self.file, &mut window, at)?;
                let is_last = got < window.len();
                let end = if is_last { got } else { WINDOW };
                let next = self.search_window(&window[..got], at, end, &mut found)?;
                if found.proof.is_some() || is_last {
                    return Ok(found);
                }
                at += next as u64;
            }
        }
        Ok(found)
    }

    /// Looks for records that start in `window[..end]`; where to go on.
    fn search_window(
        &self,
        window: &[u8],
        base: u64,
        end: usize,
        found: &mut Found,
    ) -> io::Result<usize> {
        let mut at = 0;
        found.data_end = found.data_end.max(data_end_of(window, base));
        while at < end {
            let Some(zeros) = leading_zeros(window.get(at..).unwrap_or_default()) else {
                return Ok(at.max(window.len().saturating_sub(FRAME_HEAD)));
            };
            at = (at + zeros.saturating_sub(FRAME_HEAD)).min(end);
            let Some(frame) = self.record_at(&window[at..], base + at as u64)? else {
                at += 1;
                continue;
            };
            found.next_record.get_or_insert(frame.at);
            found.data_end = found.data_end.max(frame.end());
            if !self.marked || self.batch_start(frame)?.is_some_and(|start| start > self.at) {
                found.proof = Some(frame.at);
                break;
            }
            at += frame.len as usize;
        }
        Ok(at)
    }

    /// The sound record that begins with `bytes`, if there is one and it may follow what was read.
    fn record_at(&self, bytes: &[u8], offset: u64) -> io::Result<Option<StoredFrame<'_>>> {
        // The checksum has 32 bits, the field 64: this sorts out nearly every false start.
        let Some(start @ [0, 0, 0, 0, ..]) = bytes.first_chunk::<START_LEN>() else {
            return Ok(None);
        };
        let claim = Claim::new(self.file, offset, *start);
        match claim.frame {
            Some(frame) if self.may_follow(&claim) && frame.is_sound(claim.head.checksum)? => {
                Ok(Some(frame))
            }
            _ => Ok(None),
        }
    }

    /// Where the batch of a sound record starts, if its mark says so.
    fn batch_start(&self, frame: StoredFrame<'_>) -> io::Result<Option<u64>> {
        let mut mark = [0; MARK_LEN];
        read_full(self.file, &mut mark, frame.end() - 1 - MARK_LEN as u64)?;
        let (_, distance) = format::split_mark(&mark);
        Ok(distance.map(|distance| frame.at.saturating_sub(distance.into())))
    }

    /// Whether a record's header may follow what was read.
    fn may_follow(&self, claim: &Claim<'_>) -> bool {
        let header = &claim.start[FRAME_HEAD..];
        let op = header.last_chunk().copied().map(i32::from_be_bytes).and_then(OpCode::from_code);
        op.is_some_and(|op| !op.is_clickhouse()) && format::zxid_in(header) > self.last_zxid
    }

    /// The end that the unreadable record claims.
    fn claimed_end(&self, first: &Claim<'_>) -> u64 {
        match first.frame {
            Some(frame) => frame.end(),
            None if first.head.length == 0 => self.at + FRAME_HEAD as u64,
            None => u64::MAX,
        }
    }

    /// Rule 3: a change that a crash does not make and that explains the record.
    fn explained_by_damage(&self, first: &Claim<'_>, found: &Found) -> io::Result<Option<String>> {
        let Head { checksum, length } = first.head;
        if let Some(frame) = first.frame
            && frame.last_byte()?.is_some_and(|byte| byte != 0)
        {
            if u64::from(frame.checksum()?) == checksum {
                return Ok(Some("the byte after the record is not its end mark".to_owned()));
            }
            if frame.has_end()? && frame.is_one_bit_off(checksum)? {
                return Ok(Some("one bit of the record has changed".to_owned()));
            }
        }
        let fits = self.fits_with_other_length(first.head, found)?;
        Ok(fits.then(|| format!("the record's length {length} is not what was written")))
    }

    fn fits_with_other_length(&self, head: Head, found: &Found) -> io::Result<bool> {
        let len = found.region_end().saturating_sub(self.at);
        StoredFrame { file: self.file, at: self.at, len }.is_sound(head.checksum)
    }

    /// Whether a sector of the unreadable region was never written.
    fn has_lost_sector(&self, region_end: u64) -> io::Result<bool> {
        let mut sector = [0; SECTOR as usize];
        let mut start = self.at;
        while start < region_end {
            let end = (start / SECTOR * SECTOR + SECTOR).min(region_end);
            let bytes = &mut sector[..(end - start) as usize];
            let got = read_full(self.file, bytes, start)?;
            // The upper half of the checksum is zero in every record and proves nothing.
            let proves = end > self.at + 4;
            if proves && bytes[..got].iter().all(|byte| *byte == 0) {
                return Ok(true);
            }
            start = end;
        }
        Ok(false)
    }
}

/// The offset after the last nonzero byte of `bytes`; 0 when there is none.
fn data_end_of(bytes: &[u8], base: u64) -> u64 {
    let blocks = bytes.len().div_ceil(BLOCK);
    let last =
        (0..blocks).rev().map(|block| block * BLOCK).find(|at| !is_zero(block_at(bytes, *at)));
    let last = last.and_then(|at| {
        block_at(bytes, at).iter().rposition(|byte| *byte != 0).map(|within| at + within)
    });
    last.map_or(0, |last| base + last as u64 + 1)
}

/// How many zeros `bytes` starts with; `None` when there is nothing else.
fn leading_zeros(bytes: &[u8]) -> Option<usize> {
    let zero_blocks = bytes.chunks(BLOCK).take_while(|block| is_zero(block)).count();
    let at = zero_blocks * BLOCK;
    let within = block_at(bytes, at).iter().position(|byte| *byte != 0)?;
    Some(at + within)
}

/// Long enough for whole vectors, short enough for the cache.
const BLOCK: usize = 256;

fn block_at(bytes: &[u8], at: usize) -> &[u8] {
    let rest = bytes.get(at..).unwrap_or_default();
    &rest[..rest.len().min(BLOCK)]
}

fn is_zero(block: &[u8]) -> bool {
    block.iter().fold(0, |seen, byte| seen | byte) == 0
}

/// The offset after the last nonzero byte at or after `from`; 0 when there is none.
pub(crate) fn data_end(file: &dyn VfsFile, from: u64) -> io::Result<u64> {
    let mut window = vec![0; WINDOW];
    let mut end = 0;
    for range in file.data_ranges(from)? {
        let mut at = range.start;
        while at < range.end {
            let got = read_full(file, &mut window, at)?;
            if got == 0 {
                break;
            }
            end = end.max(data_end_of(&window[..got], at));
            at += got as u64;
        }
    }
    Ok(end)
}
