//! Reads the files of a backup against their entries in the manifest.

use std::io::{self, Read};

use super::Store;
use crate::error::{Error, Result};
use crate::manifest::File;

const WRONG_CHECKSUM: &str = "is damaged or from another backup: its checksum is wrong";

/// Fails at its end unless the content was that of the manifest. `None` if the file is missing.
pub(crate) fn open_checked(store: &(dyn Store + 'static), file: &File) -> Result<Option<Checked>> {
    let checked = |stream| Checked {
        stream,
        place: store.place(&file.name),
        expected: file.clone(),
        bytes: 0,
        crc: crc32fast::Hasher::new(),
    };
    Ok(store.open(&file.name)?.map(checked))
}

/// The whole content; `None` if the file is missing.
pub(crate) fn read_checked(store: &(dyn Store + 'static), file: &File) -> Result<Option<Vec<u8>>> {
    let Some(checked) = open_checked(store, file)? else { return Ok(None) };
    let mut bytes = Vec::with_capacity(file.bytes.min(64 << 20) as usize);
    checked.for_each_chunk(|chunk| bytes.extend_from_slice(chunk))?;
    Ok(Some(bytes))
}

pub(crate) struct Checked {
    stream: Box<dyn Read + Send>,
    place: String,
    expected: File,
    bytes: u64,
    crc: crc32fast::Hasher,
}

impl Checked {
    pub fn for_each_chunk(mut self, mut each: impl FnMut(&[u8])) -> Result<()> {
        let mut buffer = vec![0; self.expected.bytes.clamp(1, 256 << 10) as usize];
        loop {
            match self.read_chunk(&mut buffer)? {
                0 => return Ok(()),
                count => each(&buffer[..count]),
            }
        }
    }

    fn read_chunk(&mut self, into: &mut [u8]) -> Result<usize> {
        let count = self.stream.read(into).map_err(Error::io("read", self.place.as_ref()))?;
        self.bytes += count as u64;
        self.crc.update(&into[..count]);
        let File { bytes, crc32, .. } = self.expected;
        let problem = match count {
            _ if self.bytes > bytes => {
                format!("is damaged or from another backup: it is longer than {bytes} bytes")
            }
            0 if self.bytes < bytes => {
                format!("is incomplete: it has {} of {bytes} bytes", self.bytes)
            }
            0 if self.crc.clone().finalize() != crc32 => WRONG_CHECKSUM.to_owned(),
            _ => return Ok(count),
        };
        Err(Error::damaged(self.place.clone(), problem))
    }
}

impl Read for Checked {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if into.is_empty() { Ok(0) } else { self.read_chunk(into).map_err(io::Error::other) }
    }
}
