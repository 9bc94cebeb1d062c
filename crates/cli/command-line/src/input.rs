//! The value of a node, from an argument, a file or standard input.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use clap::builder::{OsStringValueParser, TypedValueParser};
use client::Client;
use ops::Failure;

/// Far above any sensible `jute.maxbuffer`; it stops an endless input.
const VALUE_MAX_BYTES: u64 = 256 << 20;
const BUFFER_DEFAULT_BYTES: usize = 1_000_000;

/// The parser for a value in an argument. Other tools take `-` for standard input, so it is
/// refused unless it follows `--`.
pub fn literal_value() -> impl TypedValueParser<Value = OsString> {
    OsStringValueParser::new().try_map(|value| {
        // clap does not tell a parser where its value stood.
        let mut literals = std::env::args_os().skip_while(|arg| arg != "--");
        if value == "-" && !literals.any(|arg| arg == "-") {
            return Err("to read standard input, pass --file -; to store a dash, put -- before it");
        }
        Ok(value)
    })
}

/// Refuses to replace a node's value with an empty pipe, which is what a failed command leaves.
pub async fn check_piped_value(
    client: &Client,
    path: &str,
    file: &Path,
    value: &[u8],
) -> Result<(), Failure> {
    let is_pipe = file == Path::new("-") || (!file.is_file() && file != Path::new("/dev/null"));
    if !is_pipe || !value.is_empty() {
        return Ok(());
    }
    // A node that this client cannot read may have a value.
    let stat = client.exists(path).await;
    if stat.is_ok_and(|stat| stat.is_none_or(|stat| stat.data_length == 0)) {
        return Ok(());
    }
    Err(Failure::new(format!(
        "the input is empty, so {path} keeps its value; to empty it, use `set {path} ''`"
    )))
}

/// Reads a node's value from `file`, or from standard input if that is `-`.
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
