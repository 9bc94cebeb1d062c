//! Checks a record where it lies. Its length may be damaged, so no memory is taken by that length.

use std::io;

use simd_adler32::Adler32;

use super::format::{self, END_OF_RECORD, FRAME_HEAD, FRAME_OVERHEAD};
use crate::vfs::{VfsFile, read_full};

/// How much of a payload is read at once.
const PART_BYTES: u64 = 256 << 10;

/// The place of a supposed record, with its head and its end byte.
#[derive(Clone, Copy)]
pub(super) struct StoredFrame<'a> {
    pub(super) file: &'a dyn VfsFile,
    pub(super) at: u64,
    pub(super) len: u64,
}

impl StoredFrame<'_> {
    /// The offset after it.
    pub(super) fn end(self) -> u64 {
        self.at + self.len
    }

    /// `None` if the file ends before.
    pub(super) fn last_byte(self) -> io::Result<Option<u8>> {
        let mut byte = [0];
        let got = read_full(self.file, &mut byte, self.end() - 1)?;
        Ok((got == 1).then_some(byte[0]))
    }

    pub(super) fn has_end(self) -> io::Result<bool> {
        Ok(self.last_byte()? == Some(END_OF_RECORD))
    }

    /// Whether it is all there and has this checksum.
    pub(super) fn is_sound(self, stored: u64) -> io::Result<bool> {
        Ok(self.len >= (FRAME_OVERHEAD + proto::TxnHeader::LEN) as u64
            && self.has_end()?
            && u64::from(self.checksum()?) == stored)
    }

    /// The checksum of its payload.
    pub(super) fn checksum(self) -> io::Result<u32> {
        let mut sum = Adler32::new();
        self.for_each_part(|part, _| sum.write(part))?;
        Ok(sum.finish())
    }

    /// See [`format::one_bit_off`].
    pub(super) fn is_one_bit_off(self, stored: u64) -> io::Result<bool> {
        let (computed, mut is_off) = (self.checksum()?, false);
        self.for_each_part(|part, to_end| {
            is_off = is_off || format::one_bit_off(stored, computed, part, to_end);
        })?;
        Ok(is_off)
    }

    /// Passes `each` the parts of the payload, with their distances to its end.
    fn for_each_part(self, mut each: impl FnMut(&[u8], u64)) -> io::Result<()> {
        let payload = self.at + FRAME_HEAD as u64..self.end() - 1;
        let mut buffer = vec![0; self.len.min(PART_BYTES) as usize];
        for at in payload.clone().step_by(PART_BYTES as usize) {
            let to_end = payload.end - at;
            let part = &mut buffer[..to_end.min(PART_BYTES) as usize];
            let got = read_full(self.file, part, at)?;
            each(&part[..got], to_end);
        }
        Ok(())
    }
}
