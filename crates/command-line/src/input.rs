//! The value of a node, from a file or standard input.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Far above any sensible `jute.maxbuffer`; it stops an endless input.
const VALUE_MAX_BYTES: u64 = 256 << 20;
const BUFFER_DEFAULT_BYTES: usize = 1_000_000;

/// `-` is standard input.
pub fn read_value(file: &Path) -> io::Result<Vec<u8>> {
    let input: Box<dyn Read> =
        if file.as_os_str() == "-" { Box::new(io::stdin()) } else { Box::new(File::open(file)?) };
    let mut bytes = Vec::new();
    match input.take(VALUE_MAX_BYTES).read_to_end(&mut bytes)? as u64 {
        VALUE_MAX_BYTES => Err(io::Error::other("too large for a request")),
        _ => Ok(bytes),
    }
}

/// The likely cause of a lost connection: a server closes it when a request is too large.
pub fn oversize_hint(bytes: usize) -> Option<String> {
    (bytes > BUFFER_DEFAULT_BYTES)
        .then(|| format!("{bytes} bytes may exceed the server's jute.maxbuffer"))
}
