//! The value of a node, from an argument, a file or standard input.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use clap::builder::{OsStringValueParser, TypedValueParser};

/// Far above any sensible `jute.maxbuffer`; it stops an endless input.
const VALUE_MAX_BYTES: u64 = 256 << 20;
const BUFFER_DEFAULT_BYTES: usize = 1_000_000;

/// The parser for a value in an argument. It refuses `-`, which other tools take for standard input.
pub fn literal_value() -> impl TypedValueParser<Value = OsString> {
    OsStringValueParser::new().try_map(|value| {
        if value == "-" {
            return Err(
                "to read standard input, pass --file -; to store a dash, pipe it into that",
            );
        }
        Ok(value)
    })
}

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
