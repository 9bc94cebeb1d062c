//! Hides the secrets in configuration that is shown or logged.

use std::borrow::Cow;
use std::ops::Range;

use crate::static_file::is_member_key;
use crate::{Entry, keys, properties_file, suggest, text};

/// What is shown in place of a secret.
pub const HIDDEN: &str = "(hidden)";

/// Parts of the names of secrets, in lower case.
const ANYWHERE: [&str; 6] =
    ["password", "passwd", "passphrase", "secret", "superdigest", "credential"];
const AT_THE_END: [&str; 11] = [
    "token",
    "pwd",
    ".pw",
    "_pw",
    ".pass",
    "_pass",
    "storepass",
    "keypass",
    "apikey",
    "accesskey",
    "privatekey",
];
/// Endings of names that only say where a secret is.
const PLACES: [&str; 4] = ["path", "file", "location", "dir"];

/// Whether a key, property or variable holds a secret. Unknown names count too: a misspelled key
/// has a real password.
pub fn is_secret(name: &str) -> bool {
    let key = name.trim_start_matches("-D").trim_start_matches("zookeeper.");
    let is_unknown = || keys::by_key(key).or_else(|| keys::by_property(key)).is_none();
    is_named_as_secret(name) || is_unknown() && suggest::key(key).is_some_and(is_named_as_secret)
}

fn is_named_as_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let ends_with_any = |endings: &[&str]| endings.iter().any(|end| name.ends_with(end));
    (ANYWHERE.iter().any(|part| name.contains(part)) || ends_with_any(&AT_THE_END))
        && !ends_with_any(&PLACES)
}

/// The value of a setting as it may be shown.
pub fn hide_value<'a>(name: &str, value: &'a str) -> Cow<'a, str> {
    if is_secret(name) { HIDDEN.into() } else { hide_in_text(value) }
}

/// Hides what follows the name of a secret in free text, such as JVM flags, a JAAS entry or a
/// comment, and the password of a URL.
pub fn hide_in_text(text: &str) -> Cow<'_, str> {
    let (mut shown, mut rest) = (String::new(), text);
    while let Some(secret) = find_secret(rest) {
        shown.extend([&rest[..secret.start], HIDDEN]);
        rest = &rest[secret.end..];
    }
    if shown.is_empty() { text.into() } else { (shown + rest).into() }
}

/// A properties file with each entry that has a secret rewritten as one line. All other lines stay
/// as they are.
pub fn hide_in_file(text: &str) -> String {
    let lines = lines_with_endings(text);
    let contents: Vec<&str> = lines.iter().map(|(content, _)| *content).collect();
    let (mut shown, mut next) = (String::new(), 0);
    let mut copy = |lines: &[(&str, &str)], last: &[&str]| {
        shown.extend(lines.iter().flat_map(|(content, ending)| [*content, *ending]));
        shown.extend(last.iter().copied());
    };
    for Replacement { lines: range, text, .. } in replacements(&contents) {
        copy(&lines[next..range.start], &[&text, lines[range.end - 1].1]);
        next = range.end;
    }
    copy(&lines[next..], &[]);
    shown
}

/// The indexes of the lines that continue a commented-out secret. A comment cannot be continued,
/// so the parser takes such a line for a key.
pub(crate) fn continued_comments(lines: &[&str]) -> Vec<usize> {
    let comments = replacements(lines).into_iter().filter(|it| is_comment(lines[it.lines.start]));
    comments.flat_map(|it| it.lines.skip(1)).collect()
}

/// The indexes of the lines that hold the value of an empty secret before them. The parser takes
/// such a line for a key, too.
pub(crate) fn stray_values(lines: &[&str]) -> Vec<usize> {
    let strays = replacements(lines).into_iter().filter(|it| it.has_stray_value);
    strays.map(|it| it.lines.end - 1).collect()
}

/// A key as it may be shown. Without a separator, a secret is part of it.
pub(crate) fn hide_in_key<'a>(key: &'a str, value: &str) -> Cow<'a, str> {
    if value.is_empty() { hide_in_text(key) } else { key.into() }
}

/// What is shown in place of some lines.
struct Replacement {
    lines: Range<usize>,
    text: String,
    /// Whether the last line is the value that the entry before it lacks.
    has_stray_value: bool,
}

fn replacements(lines: &[&str]) -> Vec<Replacement> {
    let (mut found, mut start) = (Vec::new(), 0);
    while start < lines.len() {
        let continued = lines[start..].iter().take_while(|line| is_continued(line)).count();
        let mut end = lines.len().min(start + continued + 1);
        let mut text = without_secret(&lines[start..end]);
        if text.is_none() && is_comment(lines[start]) {
            end = start + 1;
        }
        // The parser drops some text, such as a comment behind a lone backslash.
        text = text.or_else(|| changed(hide_in_text(&lines[start..end].concat())));
        let lone_key = |lines: &[&str]| {
            let entry = parse(lines).filter(|it| it.value.is_empty() && !is_comment(lines[0]));
            entry.map(|it| text::trim(&it.key).to_owned())
        };
        let is_unknown = |key: String| keys::by_key(&key).is_none();
        let has_stray_value = text.is_some()
            && lone_key(&lines[start..end]).is_some_and(|key| is_secret(&key))
            && lines.get(end..=end).and_then(lone_key).is_some_and(is_unknown);
        end += usize::from(has_stray_value);
        // A host may be named like a secret, and a colon follows it.
        let is_member = |it: Entry| is_member_key(&it.key) && !it.value.contains(['#', '=']);
        if !parse(&lines[start..end]).is_some_and(is_member) {
            found.extend(text.map(|text| Replacement { lines: start..end, text, has_stray_value }));
        }
        start = end;
    }
    found
}

/// One entry, which may be commented out, as a line without its secret. `None` if it has none.
fn without_secret(lines: &[&str]) -> Option<String> {
    let marker = if is_comment(lines[0]) {
        &lines[0][..lines[0].len() - uncomment(lines[0]).len()]
    } else {
        ""
    };
    let Entry { key, value, .. } = parse(lines)?;
    let key = text::trim(&key);
    let line = if is_secret(key) {
        changed(hide_in_key(key, &value)).unwrap_or_else(|| format!("{key}={HIDDEN}"))
    } else {
        changed(hide_in_text(&format!("{key}={value}")))?
    };
    Some(format!(
        "{marker}{}",
        line.replace('\\', "\\\\").replace('\n', "\\n").replace('\r', "\\r")
    ))
}

fn parse(lines: &[&str]) -> Option<Entry> {
    let is_commented = is_comment(lines[0]);
    let lines = lines.iter().map(|line| if is_commented { uncomment(line) } else { line });
    let entries = properties_file::as_written(lines.clone())
        // A comment may have any text behind `\u`.
        .or_else(|_| properties_file::as_written(lines.map(|line| line.replace("\\u", "u"))));
    entries.ok()?.iter().next().cloned()
}

fn changed(text: Cow<'_, str>) -> Option<String> {
    match text {
        Cow::Owned(text) => Some(text),
        Cow::Borrowed(_) => None,
    }
}

fn is_comment(line: &str) -> bool {
    text::trim(line).starts_with(['#', '!'])
}

fn uncomment(line: &str) -> &str {
    line.trim_start_matches(|c| matches!(c, '#' | '!') || text::is_blank(c))
}

fn is_continued(line: &str) -> bool {
    (line.len() - line.trim_end_matches('\\').len()) % 2 == 1
}

fn lines_with_endings(mut text: &str) -> Vec<(&str, &str)> {
    let mut lines = Vec::new();
    while !text.is_empty() {
        let (content, rest) = text.split_at(text.find(['\r', '\n']).unwrap_or(text.len()));
        let ending;
        (ending, text) =
            rest.split_at(if rest.starts_with("\r\n") { 2 } else { rest.len().min(1) });
        lines.push((content, ending));
    }
    lines
}

fn find_secret(text: &str) -> Option<Range<usize>> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let mut at = 0;
    while let Some(start) = text[at..].find(is_name).map(|skipped| at + skipped) {
        at = text[start..].find(|c| !is_name(c)).map_or(text.len(), |length| start + length);
        let (name, rest) = (&text[start..at], &text[at..]);
        if let Some(secret) = url_password(rest).or_else(|| value_of_secret(name, rest)) {
            return Some(at + secret.start..at + secret.end);
        }
        if let Some(glued) = glued_password(name, rest) {
            return Some(start + glued..at + rest.find(' ').unwrap_or(rest.len()));
        }
    }
    None
}

/// Where the password begins in a name such as `ssl.keyStore.passwordabc`, which has no value.
fn glued_password(name: &str, rest: &str) -> Option<usize> {
    const KEY: &str = "store.password";
    let end = name.to_ascii_lowercase().find(KEY)? + KEY.len();
    let is_glued = !name[end..].trim_end_matches('.').is_empty();
    (is_glued && is_secret(name.trim_end_matches('.')) && !rest.starts_with('=')).then_some(end)
}

/// `rest` follows the scheme.
fn url_password(rest: &str) -> Option<Range<usize>> {
    let url = rest.strip_prefix("://")?.split(' ').next()?;
    let authority = url.split('/').next()?;
    // A password may have a slash. What follows the colon is then no port.
    let is_cut = !authority.contains(['@', '['])
        && authority.split_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_err());
    let (login, _) = if is_cut { url } else { authority }.rsplit_once('@')?;
    Some("://".len() + login.find(':')? + 1.."://".len() + login.len())
}

/// The place of the value in `rest`, which follows `name`. A password may have any character, so it
/// reaches to the end, unless it is clear where the next JVM flag begins.
fn value_of_secret(name: &str, rest: &str) -> Option<Range<usize>> {
    let after_name = rest.trim_start_matches(['"', '\'', ' ', '\t']);
    let in_sentence = || [" is ", " was "].iter().find_map(|verb| rest.strip_prefix(verb));
    // As in `addauth digest user:password`.
    let is_digest = name == "digest"
        && rest.starts_with(' ')
        && after_name.split(' ').next().is_some_and(|word| word.contains(':'));
    let value = match after_name.strip_prefix(['=', ':', '＝', '：']).or_else(in_sentence) {
        Some(value) => value,
        None if is_digest => after_name,
        // A blank separates only after a key or an option, not after a word of a sentence.
        None if rest.starts_with([' ', '\t'])
            && name.trim_end_matches('.').contains(['.', '-']) =>
        {
            after_name
        }
        None => return None,
    };
    let is_login = is_digest || matches!(name, "digest" | "super") && rest.starts_with(':');
    let is_jaas_user = name.starts_with("user_");
    if value.is_empty() || !(is_secret(name) || is_login || is_jaas_user) {
        return None;
    }
    let start = rest.len() - value.len();
    let next_flag = [" -D", " -X"].iter().filter_map(|flag| value.find(flag)).min();
    let next_flag =
        next_flag.filter(|_| name.starts_with("-D") && !value.contains(['"', '\'', '\\']));
    Some(start..start + next_flag.unwrap_or(value.len()))
}
