//! Values as the Java shell prints them, and the same as JSON.

use std::fmt::Write as _;

use client::{Acl, Event, Id, Stat, State, Unwatched};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use ops::subtree::permissions;
use serde_json::{Value, json};

/// A node's stat, eleven lines without the last line end.
pub(crate) fn stat(stat: &Stat) -> String {
    format!(
        "cZxid = 0x{:x}\nctime = {}\nmZxid = 0x{:x}\nmtime = {}\npZxid = 0x{:x}\ncversion = {}\n\
         dataVersion = {}\naclVersion = {}\nephemeralOwner = 0x{:x}\ndataLength = {}\n\
         numChildren = {}",
        stat.czxid.0,
        date(stat.ctime_ms),
        stat.mzxid.0,
        date(stat.mtime_ms),
        stat.pzxid.0,
        stat.cversion,
        stat.version,
        stat.aversion,
        stat.ephemeral_owner,
        stat.data_length,
        stat.num_children
    )
}

/// A time as `Date.toString` prints it: `Mon Nov 23 00:32:32 UTC 2026`.
fn date(wall_ms: i64) -> String {
    let Ok(time) = Timestamp::from_millisecond(wall_ms) else { return wall_ms.to_string() };
    time.to_zoned(TimeZone::system()).strftime("%a %b %d %H:%M:%S %Z %Y").to_string()
}

/// Data as a table of sixteen bytes a line, framed as Netty does it.
pub(crate) fn hex_dump(data: &[u8]) -> String {
    const RULE: &str =
        "+--------+-------------------------------------------------+----------------+";
    if data.is_empty() {
        return String::new();
    }
    let mut out = String::from(
        "         +-------------------------------------------------+\n         \
         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n",
    );
    out += RULE;
    for (row, bytes) in data.chunks(16).enumerate() {
        let hex: String = bytes.iter().map(|byte| format!(" {byte:02x}")).collect();
        let printable = |byte: &u8| match byte {
            0x21..=0x7e | b' ' => char::from(*byte),
            _ => '.',
        };
        let letters: String = bytes.iter().map(printable).collect();
        // Writing to a string cannot fail.
        let _ = write!(out, "\n|{:08x}|{hex:<48} |{letters:<16}|", row * 16);
    }
    out + "\n" + RULE
}

/// An ACL entry, two lines: the record's own text ends in a line end.
pub(crate) fn acl_entry(entry: &Acl) -> String {
    format!("{}: {}", id(&entry.id), permissions(entry.perms))
}

fn id(id: &Id) -> String {
    let part = |part: &Option<Box<str>>| part.as_deref().map(escaped).unwrap_or_default();
    format!("{},{}\n", part(&id.scheme), part(&id.id))
}

/// As jute's records print their strings.
fn escaped(text: &str) -> String {
    let mut out = String::from("'");
    for letter in text.chars() {
        match letter {
            '\0' | '\n' | '\r' | ',' | '}' | '%' => {
                let _ = write!(out, "%{:02X}", letter as u32);
            }
            letter => out.push(letter),
        }
    }
    out
}

/// An event as Java's `WatchedEvent` prints it.
pub(crate) fn event(event: &Event) -> String {
    let (state, kind, path, zxid) = event_parts(event);
    let path = path.unwrap_or("null");
    format!("WatchedEvent state:{state} type:{kind} path:{path} zxid: {zxid}")
}

pub(crate) fn event_json(event: &Event) -> Value {
    let (state, kind, path, zxid) = event_parts(event);
    let zxid = (zxid >= 0).then(|| format!("0x{zxid:x}"));
    json!({ "state": state, "type": kind, "path": path, "zxid": zxid })
}

fn event_parts(event: &Event) -> (&'static str, String, Option<&str>, i64) {
    match event {
        Event::State(state) => (state_name(*state), "None".to_owned(), None, -1),
        Event::LoggedIn => ("SaslAuthenticated", "None".to_owned(), None, -1),
        Event::Node { kind, path, zxid } => {
            ("SyncConnected", format!("{kind:?}"), Some(path), zxid.0)
        }
        Event::Unwatched { kind, path } => {
            let kind = match kind {
                Unwatched::Data => "DataWatchRemoved",
                Unwatched::Children => "ChildWatchRemoved",
                Unwatched::Persistent => "PersistentWatchRemoved",
            };
            ("SyncConnected", kind.to_owned(), Some(path), -1)
        }
    }
}

fn state_name(state: State) -> &'static str {
    match state {
        State::Connecting => "Disconnected",
        State::Connected => "SyncConnected",
        State::ConnectedReadOnly => "ConnectedReadOnly",
        State::Expired => "Expired",
        State::AuthFailed => "AuthFailed",
        State::Closed => "Closed",
    }
}

#[cfg(test)]
mod tests {
    use client::perms;
    use ops::subtree::acl_word;

    use super::*;

    #[test]
    fn identities_are_escaped_as_in_java() {
        let entry = Acl { perms: perms::ALL, id: Id::new("digest", "a,b%") };
        assert_eq!(acl_entry(&entry), "'digest,'a%2Cb%25\n: cdrwa");
        assert_eq!(acl_word(&entry), "digest:a,b%:cdrwa");
    }

    #[test]
    fn a_full_line_of_the_dump_has_sixteen_bytes() {
        let dump = hex_dump(b"0123456789abcdef\n");
        let lines: Vec<&str> = dump.lines().collect();
        let hex = "30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66";
        assert_eq!(lines[3], format!("|00000000| {hex} |0123456789abcdef|"));
        assert_eq!(lines[4], format!("|00000010| 0a{}|.               |", " ".repeat(46)));
        assert!(lines.iter().skip(2).all(|line| line.len() == lines[2].len()));
    }
}
