//! Reads properties files leniently, as editors save them.
//!
//! What Java refuses although it can mean only one thing is accepted. What Java accepts keeps
//! Java's meaning, with a warning where the author probably meant something else.
//! `config_entries` in `bin/zkEnv.sh` follows the same rules.

use std::fmt::Write as _;
use std::path::Path;

use crate::keys::{self, KeySpec, Style};
use crate::static_file::is_member_key;
use crate::{Entry, MalformedEscape, Note, Origin, Properties, secrets, text, values};

/// The entries of a file, with the values that a server uses.
///
/// # Errors
/// [`MalformedEscape`]
pub fn parse_properties(bytes: &[u8]) -> Result<Properties, MalformedEscape> {
    parse(Path::new(""), bytes, &mut Vec::new())
}

/// Like [`parse_properties`], with warnings about the file at `path`.
pub(crate) fn parse(
    path: &Path,
    bytes: &[u8],
    notes: &mut Vec<Note>,
) -> Result<Properties, MalformedEscape> {
    let lines = text::lines(bytes);
    let as_java = Properties::parse(&lines.join(&b'\n'))?;
    let lines: Vec<String> = lines.iter().map(|line| text::decode_line(line)).collect();
    let read = as_written(lines.iter())?;
    let mut entries: Vec<&Entry> = read.iter().chain(read.overwritten()).collect();
    entries.sort_by_key(|entry| entry.line);
    drop_continued_secrets(path, &lines, &mut entries, notes);
    let cleaned = entries.into_iter().map(|entry| {
        let key = text::trim(&entry.key);
        let java = as_java.iter().find(|java| java.line == entry.line);
        let written = Written {
            key,
            spec: keys::by_key(key).or_else(|| keys::by_property(key)),
            value: text::trim(&entry.value),
            java_value: java.map(|java| values::trim(&java.value)),
            source_line: lines.get(entry.line as usize - 1).map_or("", String::as_str),
        };
        let mut warnings = Vec::new();
        let value = written.value_to_use(&mut warnings);
        // A line that a later one replaces has no effect to warn about.
        if !read.overwritten().contains(entry) {
            let origin = Origin::File { path: path.to_owned(), line: entry.line };
            notes.extend(warnings.iter().map(|text| Note::Other(format!("{origin}: {text}"))));
        }
        Entry { key: secrets::hide_in_key(key, &value).into_owned(), value, line: entry.line }
    });
    Ok(cleaned.collect())
}

/// The entries of decoded lines, with their values untouched.
pub(crate) fn as_written(
    lines: impl Iterator<Item = impl AsRef<str>>,
) -> Result<Properties, MalformedEscape> {
    let escaped: Vec<String> =
        lines.map(|line| escape(line.as_ref().trim_start_matches(text::is_blank))).collect();
    Properties::parse(escaped.join("\n").as_bytes())
}

/// The rest of a commented-out secret, or a secret on the line after its key, would be an unknown
/// key, whose name is logged and shown.
fn drop_continued_secrets(
    path: &Path,
    lines: &[String],
    entries: &mut Vec<&Entry>,
    notes: &mut Vec<Note>,
) {
    let lines = Vec::from_iter(lines.iter().map(String::as_str));
    let strays = secrets::stray_values(&lines);
    for entry in entries.extract_if(.., |entry| strays.contains(&(entry.line as usize - 1))) {
        let origin = Origin::File { path: path.to_owned(), line: entry.line };
        notes.push(Note::Other(format!(
            "{origin}: this line follows an empty secret and is ignored. Put the value on the line \
             of its key"
        )));
    }
    let continued = secrets::continued_comments(&lines);
    let is_rest = |entry: &mut &Entry| {
        let key = text::trim(&entry.key);
        let is_known = is_member_key(key) || keys::by_key(key).is_some();
        continued.contains(&(entry.line as usize - 1)) && !is_known
    };
    for entry in entries.extract_if(.., is_rest) {
        let origin = Origin::File { path: path.to_owned(), line: entry.line };
        notes.push(Note::Other(format!(
            "{origin}: this line continues a commented-out secret and is ignored. Comment it out too"
        )));
    }
}

/// Writes characters outside ASCII as `\uXXXX`, which Java reads in any locale.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut after_backslash = false;
    for c in text.chars() {
        if c.is_ascii() {
            escaped.push(c);
        } else {
            // A backslash before an ordinary character means nothing.
            escaped.truncate(escaped.len() - usize::from(after_backslash));
            for unit in c.encode_utf16(&mut [0; 2]) {
                let _ = write!(escaped, "\\u{unit:04x}");
            }
        }
        after_backslash = c == '\\' && !after_backslash;
    }
    escaped
}

/// One entry as it was written.
struct Written<'a> {
    key: &'a str,
    spec: Option<&'static KeySpec>,
    value: &'a str,
    /// The value as Java reads it: every byte is an ISO-8859-1 character.
    java_value: Option<&'a str>,
    source_line: &'a str,
}

impl Written<'_> {
    fn value_to_use(&self, warnings: &mut Vec<String>) -> String {
        let style = self.spec.map(|spec| spec.style);
        if is_member_key(self.key) {
            return remove_blanks_around_separators(self.without_comment(warnings));
        }
        match style {
            Some(Style::StrictInt | Style::StrictLong | Style::Interval | Style::Size) => {
                self.without_comment(warnings).to_owned()
            }
            Some(Style::StrictBool) => {
                let value = self.without_comment(warnings);
                values::strict_bool(value).map_or_else(|| value.to_owned(), |is| is.to_string())
            }
            Some(Style::Host) => {
                let host = self.without_comment(warnings);
                let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
                match bare.unwrap_or(host) {
                    // For Java the empty name is the loopback address.
                    "" if self.key.ends_with("PortAddress") => "localhost".to_owned(),
                    host => host.to_owned(),
                }
            }
            Some(Style::Path) => {
                let path = self.path(warnings);
                warnings
                    .extend(self.ambiguity(&format!("the path {:?}", secrets::hide_in_text(path))));
                path.to_owned()
            }
            Some(_) => {
                let is_secret = self.spec.is_some_and(KeySpec::is_secret);
                let shown = if is_secret {
                    "it".to_owned()
                } else {
                    format!("{:?}", secrets::hide_in_text(self.value))
                };
                warnings.extend(self.ambiguity(&shown));
                self.value.to_owned()
            }
            None => self.value.to_owned(),
        }
    }

    /// For values that cannot contain a comment or quotes.
    fn without_comment(&self, warnings: &mut Vec<String>) -> &str {
        let value = unquote(text::trim(self.value.split('#').next().unwrap_or_default()));
        if value != self.value {
            warnings.push(format!(
                "{} is read as {:?}. Java ZooKeeper accepts neither quotes nor a comment \
                 after a value; remove them",
                self.key,
                secrets::hide_in_text(value)
            ));
        }
        value
    }

    /// Prefers Java's reading of the bytes if that path exists, because the data is there.
    fn path(&self, warnings: &mut Vec<String>) -> &str {
        let (key, meant) = (self.key, self.value);
        let Some(java) = self.java_value.filter(|java| *java != meant) else { return meant };
        if Path::new(java).exists() {
            warnings.push(format!(
                "{key} is {java:?}, not {meant:?}: Java reads this file as ISO-8859-1, and that \
                 path exists. To use {meant:?}, stop the server and move it there"
            ));
            return java;
        }
        if matches!(key, "dataDir" | "dataLogDir") {
            warnings.push(format!(
                "{key} is {meant:?}, but Java ZooKeeper would use {java:?}. Before switching to \
                 Java, write {key}={}",
                escape(meant)
            ));
        }
        meant
    }

    /// `shown` stands for the value in the warning.
    fn ambiguity(&self, shown: &str) -> Option<String> {
        let (key, value) = (self.key, self.value);
        let (cause, cure) = if has_comment(value) {
            ("the text after # is part of the value", "Put comments on their own line")
        } else if unquote(value) != value {
            ("the quotes are part of the value", "Values need no quotes")
        } else if has_single_backslash(self.source_line) {
            ("a single backslash is an escape character", "Write \\\\ for a backslash")
        } else {
            return None;
        };
        let data = match key {
            "dataDir" | "dataLogDir" => ", and move existing data when you change the line",
            _ => "",
        };
        Some(format!("{key}: {cause}, so {shown} is used as Java reads it. {cure}{data}"))
    }
}

fn has_comment(value: &str) -> bool {
    value.match_indices('#').any(|(at, _)| value[..at].ends_with(text::is_blank))
}

fn unquote(value: &str) -> &str {
    let inner = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
    inner('"').or_else(|| inner('\'')).unwrap_or(value)
}

/// Whether a backslash escapes something that tools writing properties files never escape.
fn has_single_backslash(line: &str) -> bool {
    let mut chars = line.chars();
    while chars.any(|c| c == '\\') {
        if chars.next().is_some_and(|c| !matches!(c, '\\' | 'u' | ':' | '=' | ' ' | '#' | '!')) {
            return true;
        }
    }
    false
}

fn remove_blanks_around_separators(value: &str) -> String {
    const SEPARATORS: [char; 3] = [':', ';', '|'];
    let parts = value.split_inclusive(SEPARATORS).map(|part| {
        let field = part.trim_end_matches(SEPARATORS);
        [text::trim(field), &part[field.len()..]].concat()
    });
    parts.collect()
}
