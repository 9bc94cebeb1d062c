//! `--set` and `--unset`: changes keys of a configuration, however its lines are written.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use bounded::Limit;
use config::{escape_non_ascii, parse_properties, text};

use crate::repair::keep_copy;

/// A key and its new value; `None` comments it out.
pub type Change = (String, Option<String>);

/// Changes the file after making a backup, whose path is returned.
pub fn apply(path: &Path, changes: &[Change]) -> io::Result<PathBuf> {
    let bytes = changed(bounded::read(path, Limit::Config)?, changes)?;
    // In place, which keeps the owner, a symbolic link and a bind mount.
    let mut file = OpenOptions::new().write(true).open(path)?;
    let folder = path.parent().unwrap_or(Path::new("."));
    let backup = keep_copy(path, folder).or_else(|_| keep_copy(path, &std::env::temp_dir()))?;
    file.write_all(&bytes)?;
    file.set_len(bytes.len() as u64)?;
    file.sync_all()?;
    Ok(backup)
}

/// The text of a configuration after the changes.
pub fn changed(bytes: Vec<u8>, changes: &[Change]) -> io::Result<Vec<u8>> {
    changes.iter().try_fold(bytes, |bytes, (key, value)| change(&bytes, key, value.as_deref()))
}

/// Replaces the effective line and comments out earlier ones. Other lines keep their numbers.
fn change(bytes: &[u8], key: &str, value: Option<&str>) -> io::Result<Vec<u8>> {
    let entries = parse_properties(bytes).map_err(io::Error::other)?;
    let mut lines = text::lines(bytes);
    for entry in entries.iter().chain(entries.overwritten()).filter(|entry| entry.key == key) {
        for line in &mut lines[entry.line as usize - 1..] {
            let is_continued = is_continued(line);
            line.insert(0, b'#');
            if !is_continued {
                break;
            }
        }
    }
    if let Some(value) = value {
        let line = format!("{}={}", escape(key, ":= #!"), escape(value, "")).into_bytes();
        match entries.find(key) {
            Some(entry) => lines[entry.line as usize - 1] = line,
            None => {
                if lines.last().is_some_and(|last| is_continued(last)) {
                    lines.push(Vec::new());
                }
                lines.push(line);
            }
        }
    }
    let ending: &[u8] = if bytes.windows(2).any(|pair| pair == b"\r\n") { b"\r\n" } else { b"\n" };
    Ok(lines.iter().flat_map(|line| [line, ending].concat()).collect())
}

fn is_continued(line: &[u8]) -> bool {
    line.iter().rev().take_while(|byte| **byte == b'\\').count() % 2 == 1
}

/// `special` are the characters that need a backslash besides the backslash itself.
fn escape(text: &str, special: &str) -> String {
    let escaped = text.chars().map(|c| match c {
        c if c == '\\' || special.contains(c) => format!("\\{c}"),
        c if c.is_ascii_control() => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    });
    escape_non_ascii(&escaped.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_set_however_the_file_is_written() {
        for (before, after) in [
            ("a=1\nk=old\nb=2\n", "a=1\nk=new\nb=2\n"),
            ("\u{feff}\tk : old\r\nb=2", "k=new\r\nb=2\r\n"),
            ("k old\rb=2\r", "k=new\nb=2\n"),
            ("k=1\nk=o\\\n  ld\nkk=2\n", "#k=1\nk=new\n#  ld\nkk=2\n"),
            ("a=1", "a=1\nk=new\n"),
            ("a=1\\\n", "a=1\\\n\nk=new\n"),
            ("#k=old\n", "#k=old\nk=new\n"),
        ] {
            let changed = change(before.as_bytes(), "k", Some("new")).unwrap();
            assert_eq!(String::from_utf8(changed).unwrap(), after, "{before:?}");
        }
    }

    #[test]
    fn any_value_is_read_back_as_it_was_given() {
        let value = "C:\\a b\\数据\\n&|'\"\nx=y";
        let changed = change(b"", "k", Some(value)).unwrap();
        let entries = parse_properties(&changed).unwrap();
        let read: Vec<_> = entries.iter().map(|entry| (&*entry.key, &*entry.value)).collect();
        assert_eq!(read, [("k", value)]);
    }
}
