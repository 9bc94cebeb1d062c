use std::fmt;
use std::sync::LazyLock;

use memmap2::MmapMut;

/// The alignment for direct I/O: a multiple of every file system's block size.
pub(crate) const BLOCK_BYTES: usize = 4096;

/// Buffers bytes into aligned writes for [`super::OpenMode::CreateUncached`].
pub(crate) struct Blocks {
    memory: MmapMut,
    /// The first aligned byte of `memory`, and how many follow it.
    front: usize,
    len: usize,
    /// Where the gathered bytes begin: whole blocks after `front`.
    start: usize,
    filled: usize,
}

impl Blocks {
    /// The size of a huge page. Its content reaches the disk as one segment instead of one per 4
    /// KiB: a virtual disk wrote and synced 56 KiB in two thirds of the time, and megabytes in a
    /// quarter.
    pub(crate) const HUGE_PAGE_BYTES: usize = 2 << 20;

    /// Writes will have `bytes` bytes, rounded up to whole blocks.
    pub(crate) fn new(bytes: usize) -> Self {
        let len = bytes.next_multiple_of(BLOCK_BYTES);
        let align = if len < Self::HUGE_PAGE_BYTES { BLOCK_BYTES } else { Self::HUGE_PAGE_BYTES };
        let memory = MmapMut::map_anon(len + align).expect("there is memory for a write");
        #[cfg(target_os = "linux")]
        if align == Self::HUGE_PAGE_BYTES {
            // This is only a hint: normal pages work too.
            let _ = memory.advise(memmap2::Advice::HugePage);
        }
        // A start that cannot be aligned is only slow.
        let front = memory.as_ptr().align_offset(align).min(align);
        Blocks { memory, front, len, start: front, filled: 0 }
    }

    /// Whole blocks of zeros: up to `count` bytes, and a huge page at most. Their memory is never
    /// written, so it takes no room, not even in the processor's cache.
    pub(crate) fn zeros(count: usize) -> &'static [u8] {
        static UNTOUCHED: LazyLock<Blocks> = LazyLock::new(|| Blocks::new(Blocks::HUGE_PAGE_BYTES));
        let count = count.min(UNTOUCHED.len);
        &UNTOUCHED.memory[UNTOUCHED.front..][..count - count % BLOCK_BYTES]
    }

    /// Copies as many bytes as fit; returns their count.
    pub(crate) fn fill(&mut self, bytes: &[u8]) -> usize {
        let taken = bytes.len().min(self.room());
        let at = self.start + self.filled;
        self.memory[at..at + taken].copy_from_slice(&bytes[..taken]);
        self.filled += taken;
        taken
    }

    /// Whether it is time to write.
    pub(crate) fn is_full(&self) -> bool {
        self.room() == 0
    }

    /// What was gathered.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.memory[self.start..][..self.filled]
    }

    /// Begins anew.
    pub(crate) fn clear(&mut self) {
        self.filled = 0;
    }

    /// Room for `count` more bytes, whose content the caller sets.
    pub(crate) fn more(&mut self, count: usize) -> &mut [u8] {
        let end = self.filled + count;
        if end > self.len {
            let mut larger = Blocks::new(end.next_power_of_two().max(Self::HUGE_PAGE_BYTES));
            larger.fill(self.bytes());
            *self = larger;
        } else if count > self.room() {
            self.move_to_front();
        }
        let at = self.start + self.filled;
        self.filled = end;
        &mut self.memory[at..at + count]
    }

    /// Fills the last block with zeros.
    pub(crate) fn pad(&mut self) {
        let end = self.filled.next_multiple_of(BLOCK_BYTES);
        self.more(end - self.filled).fill(0);
    }

    /// Keeps only the first `count` bytes.
    pub(crate) fn truncate(&mut self, count: usize) {
        self.filled = self.filled.min(count);
    }

    /// Drops all whole blocks. The next write is buffered after them, wrapping around within the
    /// first huge page: memory that the disk has just read is in another processor's cache, and
    /// reusing it took up to five times as long as filling uncached memory.
    pub(crate) fn keep_rest(&mut self) {
        let (written, rest) = (self.filled, self.filled % BLOCK_BYTES);
        (self.start, self.filled) = (self.start + written - rest, rest);
        if self.start - self.front + written > Self::HUGE_PAGE_BYTES {
            self.move_to_front();
        }
    }

    fn room(&self) -> usize {
        self.front + self.len - self.start - self.filled
    }

    fn move_to_front(&mut self) {
        self.memory.copy_within(self.start..self.start + self.filled, self.front);
        self.start = self.front;
    }
}

/// Whether a write may bypass the page cache.
pub(super) fn is_whole(bytes: &[u8], offset: u64) -> bool {
    bytes.as_ptr().align_offset(BLOCK_BYTES) == 0
        && bytes.len().is_multiple_of(BLOCK_BYTES)
        && offset.is_multiple_of(BLOCK_BYTES as u64)
}

impl fmt::Debug for Blocks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Blocks").field("filled", &self.filled).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_of_all_sizes_survive_the_wrap_around() {
        let mut blocks = Blocks::new(BLOCK_BYTES);
        let mut expected = Vec::new();
        let sizes = [1, 5000, 300_000, 4095, 1_900_000, 45_000, 3_000_000, 700_000, 4096];
        for (number, size) in sizes.into_iter().cycle().take(60).enumerate() {
            for part in [size / 3, size - size / 3] {
                blocks.more(part).fill(number as u8 + 1);
                expected.resize(expected.len() + part, number as u8 + 1);
            }
            blocks.pad();
            assert!(is_whole(blocks.bytes(), 0));
            let (written, padding) = blocks.bytes().split_at(expected.len());
            assert!(written == expected && padding.iter().all(|byte| *byte == 0), "write {number}");
            blocks.truncate(expected.len());
            blocks.keep_rest();
            expected.drain(..expected.len() - expected.len() % BLOCK_BYTES);
        }
    }
}
