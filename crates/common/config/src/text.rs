//! Text as editors save it: with a byte order mark, in UTF-16, with any line ending.

use std::io::{self, BufRead};

use bounded::Limit;

const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";

/// Reads lines that end in LF, CRLF or CR. Byte order marks are dropped and UTF-16 becomes UTF-8;
/// all other bytes are left as they are. It never reads past the end of a line, so it suits pipes.
#[derive(Debug)]
pub struct LineReader<R> {
    input: R,
    /// `None` until the first bytes were seen.
    encoding: Option<Encoding>,
    after_cr: bool,
    limit: Limit,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Bytes,
    Utf16 { big_endian: bool },
}

impl<R: BufRead> LineReader<R> {
    /// A reader at the start of `input`, for lines as long as those of an export.
    pub fn new(input: R) -> Self {
        Self::with_limit(input, Limit::Record)
    }

    /// A reader for which a line above `limit` is an error.
    pub fn with_limit(input: R, limit: Limit) -> Self {
        LineReader { input, encoding: None, after_cr: false, limit }
    }

    fn read_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        let encoding = match self.encoding {
            Some(encoding) => encoding,
            None => self.detect_encoding(&mut line)?,
        };
        self.encoding = Some(encoding);
        let is_terminated = match encoding {
            Encoding::Bytes => self.read_bytes(&mut line)?,
            Encoding::Utf16 { big_endian } => self.read_utf16(&mut line, big_endian)?,
        };
        // On every line: files get concatenated.
        while line.starts_with(UTF8_BOM) {
            line.drain(..UTF8_BOM.len());
        }
        Ok((is_terminated || !line.is_empty()).then_some(line))
    }

    /// A consumed byte that turns out not to begin a mark goes to `line`.
    fn detect_encoding(&mut self, line: &mut Vec<u8>) -> io::Result<Encoding> {
        let Some(first @ (0xfe | 0xff)) = self.peek()? else { return Ok(Encoding::Bytes) };
        self.input.consume(1);
        if self.peek()? == Some(first ^ 1) {
            self.input.consume(1);
            return Ok(Encoding::Utf16 { big_endian: first == 0xfe });
        }
        line.push(first);
        Ok(Encoding::Bytes)
    }

    /// Returns whether the line has a line ending.
    fn read_bytes(&mut self, line: &mut Vec<u8>) -> io::Result<bool> {
        if std::mem::take(&mut self.after_cr) && self.peek()? == Some(b'\n') {
            self.input.consume(1);
        }
        while self.peek()?.is_some() {
            let buffer = self.input.fill_buf()?;
            let end = buffer.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
            let length = end.unwrap_or(buffer.len());
            self.limit.check((line.len() + length) as u64)?;
            line.extend_from_slice(&buffer[..length]);
            self.after_cr = buffer.get(length) == Some(&b'\r');
            self.input.consume(length + usize::from(end.is_some()));
            if end.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether the line has a line ending.
    fn read_utf16(&mut self, line: &mut Vec<u8>, big_endian: bool) -> io::Result<bool> {
        let mut units = Vec::new();
        let mut is_terminated = false;
        while !is_terminated && self.peek()?.is_some() {
            let mut pair = [0; 2];
            self.input.read_exact(&mut pair)?;
            let unit = if big_endian { u16::from_be_bytes(pair) } else { u16::from_le_bytes(pair) };
            match (unit, std::mem::replace(&mut self.after_cr, unit == 0x0d)) {
                (0x0a, true) => {}
                (0x0a | 0x0d, _) => is_terminated = true,
                _ => units.push(unit),
            }
            self.limit.check(size_of_val(&units[..]) as u64)?;
        }
        line.extend_from_slice(String::from_utf16_lossy(&units).as_bytes());
        Ok(is_terminated)
    }

    fn peek(&mut self) -> io::Result<Option<u8>> {
        loop {
            match self.input.fill_buf() {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                result => return result.map(|buffer| buffer.first().copied()),
            }
        }
    }
}

impl<R: BufRead> Iterator for LineReader<R> {
    type Item = io::Result<Vec<u8>>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read_line().transpose()
    }
}

/// The lines of a file, see [`LineReader`].
pub fn lines(bytes: &[u8]) -> Vec<Vec<u8>> {
    each_line(bytes).collect()
}

fn each_line(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    // The only possible error is half a UTF-16 unit at the end, as left by `echo >> file`.
    let bytes = if is_utf16(bytes) { &bytes[..bytes.len() & !1] } else { bytes };
    LineReader::new(bytes).map_while(Result::ok)
}

/// A file as text, with LF between its lines and none after the last.
pub fn decode(bytes: &[u8]) -> String {
    let mut text: String = each_line(bytes).map(|line| decode_line(&line) + "\n").collect();
    text.pop();
    text
}

/// As [`decode`], but a file that is not UTF-16 keeps its line endings.
pub(crate) fn decode_keeping_endings(bytes: &[u8]) -> String {
    if is_utf16(bytes) {
        return decode(bytes);
    }
    bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')).map(decode_line).collect()
}

fn is_utf16(bytes: &[u8]) -> bool {
    matches!(bytes, [0xfe, 0xff, ..] | [0xff, 0xfe, ..])
}

/// The first line that is not blank, trimmed: the content of a file such as `myid`.
pub fn first_line(bytes: &[u8]) -> String {
    let text = decode(bytes);
    text.lines().map(trim).find(|line| !line.is_empty()).unwrap_or_default().to_owned()
}

/// UTF-8 if the line is valid as such, otherwise ISO-8859-1.
pub(crate) fn decode_line(line: &[u8]) -> String {
    match std::str::from_utf8(line) {
        Ok(text) => text.to_owned(),
        Err(_) => line.iter().copied().map(char::from).collect(),
    }
}

/// Removes blanks from both ends, including the invisible ones that come with text from web pages.
pub fn trim(text: &str) -> &str {
    text.trim_matches(is_blank)
}

pub(crate) fn is_blank(c: char) -> bool {
    c <= ' ' || matches!(c, '\u{a0}' | '\u{200b}' | '\u{3000}' | '\u{feff}')
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    #[test]
    fn encodings_and_line_endings_give_the_same_lines_at_any_buffer_size() {
        for ending in ["\n", "\r\n", "\r"] {
            let text = ["a 数", "", "\u{1f600}"].join(ending);
            let marked = format!("\u{feff}{text}{ending}");
            let files: [Vec<u8>; 4] = [
                text.clone().into(),
                marked.clone().into(),
                marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            ];
            for file in files {
                assert_eq!(decode(&file), "a 数\n\n\u{1f600}", "{file:?}");
                let bytewise = LineReader::new(BufReader::with_capacity(1, &file[..]));
                assert_eq!(bytewise.map(Result::unwrap).collect::<Vec<_>>(), lines(&file));
            }
        }
    }

    #[test]
    fn an_endless_line_is_refused_in_each_encoding() {
        for start in [&b"a"[..], b"\xff\xfe"] {
            let input = BufReader::new(io::Read::chain(start, io::repeat(b'x')));
            let line = LineReader::with_limit(input, Limit::Value).next().unwrap();
            assert_eq!(line.unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        }
    }

    #[test]
    fn bytes_that_are_not_utf_8_are_latin_1() {
        assert_eq!(decode(b"\xffa\n\xe4"), "\u{ff}a\n\u{e4}");
    }
}
