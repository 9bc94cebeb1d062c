//! The nodes as ncdu reads them (<https://dev.yorhel.nl/ncdu/jsonfmt>).

use std::fmt::Write as _;

use jiff::Timestamp;

use super::znodes::{ROOT, Step, Znodes};
use crate::toolkit::Console;

/// The number before that of the first node; ncdu wants each to be another.
const INODE_BASE: u64 = 1000;

pub(super) fn print(znodes: &Znodes, console: &mut Console<'_>) {
    console.print(format_args!(
        "[1,0,{{\"progname\":\"SnapshotFormatter.java\",\"progver\":\"0.01\",\"timestamp\":{}}}",
        Timestamp::now().as_millisecond()
    ));
    let mut inode = INODE_BASE;
    let has_children = |at| znodes.node(at).has_children();
    znodes.walk(ROOT, "/", |step| match step {
        Step::Enter { at, path, .. } => {
            inode += 1;
            let node = znodes.node(at);
            let name = if path == "/" { path } else { &node.name };
            let open = if has_children(at) { "[" } else { "" };
            let name = escaped(name);
            let bytes = node.data_len;
            console.print(format_args!(
                ",{open}{{\"name\":\"{name}\",\"asize\":{bytes},\"dsize\":{bytes},\"dev\":0,\
                 \"ino\":{inode}}}"
            ));
        }
        Step::Leave { at } if has_children(at) => console.print(format_args!("]")),
        Step::Leave { .. } => {}
    });
    console.print(format_args!("]"));
}

/// As Jackson escapes: only what has to be.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '"' => escaped.push_str("\\\""),
            '\\' => escaped.push_str("\\\\"),
            '\u{8}' => escaped.push_str("\\b"),
            '\t' => escaped.push_str("\\t"),
            '\n' => escaped.push_str("\\n"),
            '\u{c}' => escaped.push_str("\\f"),
            '\r' => escaped.push_str("\\r"),
            '\0'..' ' => {
                let _ = write!(escaped, "\\u{:04X}", letter as u32);
            }
            _ => escaped.push(letter),
        }
    }
    escaped
}
