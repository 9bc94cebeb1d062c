//! Reads files and lines up to a size limit, so that a wrong or endless one cannot fill the memory.
//!
//! Input above its limit gives an error of the kind [`ErrorKind::FileTooLarge`], never a part of it.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, ErrorKind, Read};
use std::path::Path;

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;

/// A kind of input. `docs/reference/limits.md` lists the sizes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// One short value: an id, a password, or the answer to a question.
    Value,
    /// A configuration file, or a small record of the program's own.
    Config,
    /// Keys, certificates, revocation lists, tickets or logins.
    Credentials,
    /// A list of files.
    Manifest,
    /// One command of the shell.
    Command,
    /// One line of an export: a node with its data in base64.
    Record,
}

impl Limit {
    /// The largest size that is accepted.
    pub const fn bytes(self) -> u64 {
        match self {
            Limit::Value => 64 * KIB,
            Limit::Config => MIB,
            Limit::Command => 16 * MIB,
            Limit::Credentials => 32 * MIB,
            Limit::Manifest | Limit::Record => 192 * MIB,
        }
    }

    /// Fails if `bytes` is above the limit.
    ///
    /// # Errors
    /// [`ErrorKind::FileTooLarge`]
    pub fn check(self, bytes: u64) -> io::Result<()> {
        let max = self.bytes();
        if bytes <= max {
            return Ok(());
        }
        let size =
            if max < MIB { format!("{} KiB", max / KIB) } else { format!("{} MiB", max / MIB) };
        let text = format!("it is larger than the limit of {size}; check what was written to it");
        Err(io::Error::new(ErrorKind::FileTooLarge, text))
    }
}

/// The content of a file, which may also be a pipe or a device.
///
/// # Errors
/// Those of the file system, and [`ErrorKind::FileTooLarge`].
pub fn read(path: impl AsRef<Path>, limit: Limit) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    limit.check(file.metadata()?.len())?;
    read_all(file, limit)
}

/// As [`read`], for UTF-8.
///
/// # Errors
/// As [`read`], and [`ErrorKind::InvalidData`].
pub fn read_to_string(path: impl AsRef<Path>, limit: Limit) -> io::Result<String> {
    String::from_utf8(read(path, limit)?)
        .map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
}

/// All that `input` has.
///
/// # Errors
/// As [`read`].
pub fn read_all(input: impl Read, limit: Limit) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit.bytes() + 1).read_to_end(&mut bytes)?;
    limit.check(bytes.len() as u64)?;
    Ok(bytes)
}

/// The next line without its line ending; `None` at the end of `input`.
///
/// # Errors
/// As [`read`].
pub fn read_line(input: impl BufRead, limit: Limit) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    if input.take(limit.bytes() + 1).read_until(b'\n', &mut line)? == 0 {
        return Ok(None);
    }
    line.pop_if(|byte| *byte == b'\n');
    limit.check(line.len() as u64)?;
    line.pop_if(|byte| *byte == b'\r');
    Ok(Some(String::from_utf8_lossy(&line).into_owned()))
}

/// A message that quotes input, without its middle if it is long. The place is at its beginning,
/// and the next step at its end.
pub fn shorten(message: &str) -> Cow<'_, str> {
    const END_BYTES: usize = 500;
    if message.len() <= 3 * END_BYTES {
        return message.into();
    }
    let head = message.floor_char_boundary(END_BYTES);
    let tail = message.ceil_char_boundary(message.len() - END_BYTES);
    format!("{}[{} bytes omitted]{}", &message[..head], tail - head, &message[tail..]).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAX: usize = Limit::Value.bytes() as usize;

    #[test]
    fn a_file_is_read_up_to_its_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(MAX as u64).unwrap();
        assert_eq!(read(&file, Limit::Value).unwrap().len(), MAX);
        file.as_file().set_len(MAX as u64 + 1).unwrap();
        let error = read(&file, Limit::Value).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::FileTooLarge);
        assert!(error.to_string().contains("64 KiB"), "{error}");
    }

    #[test]
    fn endless_input_is_refused() {
        let endless = || io::BufReader::new(io::repeat(b'x'));
        assert_eq!(read_all(endless(), Limit::Value).unwrap_err().kind(), ErrorKind::FileTooLarge);
        assert_eq!(read_line(endless(), Limit::Value).unwrap_err().kind(), ErrorKind::FileTooLarge);
    }

    #[test]
    fn the_limit_is_for_each_line() {
        let longest = "x".repeat(MAX);
        let text = format!("{longest}\n\na\r\nb");
        let mut input = text.as_bytes();
        let lines = std::iter::from_fn(|| read_line(&mut input, Limit::Value).unwrap());
        assert_eq!(Vec::from_iter(lines), [&longest, "", "a", "b"]);
    }

    #[test]
    fn a_long_message_keeps_both_ends() {
        assert_eq!(shorten("short"), "short");
        let message = format!("zoo.cfg: {}. Remove it", "数".repeat(10_000));
        let short = shorten(&message);
        assert!(short.starts_with("zoo.cfg: 数") && short.ends_with("数. Remove it"), "{short}");
        assert!(short.len() < 1100);
    }
}
