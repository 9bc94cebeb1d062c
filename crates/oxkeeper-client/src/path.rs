//! Path validation and chroot translation.

use std::borrow::Cow;
use std::sync::Arc;

use crate::Error;

/// Validates a path, with the messages of Java's client.
///
/// # Errors
/// BADARGUMENTS; [`Error::detail`] has the cause and its position.
pub fn check(path: &str) -> Result<(), Error> {
    if proto::path::is_valid(path) { Ok(()) } else { Err(Error::bad_argument(problem(path))) }
}

/// Validates the path prefix of a sequential node.
pub(crate) fn check_sequential(path: &str) -> Result<(), Error> {
    check(&format!("{path}1"))
}

fn problem(path: &str) -> String {
    if path.is_empty() {
        return "Path length must be > 0".to_owned();
    }
    if !path.starts_with('/') {
        return "Path must start with / character".to_owned();
    }
    if path.ends_with('/') {
        return "Path must not end with / character".to_owned();
    }
    let units: Vec<u16> = path.encode_utf16().collect();
    let first = (1..units.len()).find_map(|at| unit_problem(&units, at).map(|what| (at, what)));
    let (at, what) = first.unwrap_or((0, "invalid character"));
    format!("Invalid path string \"{path}\" caused by {what} @{at}")
}

/// The problem at one UTF-16 unit, if any. Positions are counted as in Java.
fn unit_problem(units: &[u16], at: usize) -> Option<&'static str> {
    const SLASH: u16 = b'/' as u16;
    const DOT: u16 = b'.' as u16;
    let ends_name = units.get(at + 1).is_none_or(|next| *next == SLASH);
    let starts_name = |at: usize| units[at - 1] == SLASH;
    match units[at] {
        0 => Some("null character not allowed"),
        SLASH if units[at - 1] == SLASH => Some("empty node name specified"),
        DOT if units[at - 1] == DOT => {
            (starts_name(at - 1) && ends_name).then_some("relative paths not allowed")
        }
        DOT => (starts_name(at) && ends_name).then_some("relative paths not allowed"),
        0x01..=0x1f | 0x7f..=0x9f | 0xd800..=0xf8ff | 0xfff0..=0xffff => Some("invalid character"),
        _ => None,
    }
}

/// The path prefix of a client; empty without a chroot.
#[derive(Debug, Clone, Default)]
pub(crate) struct Chroot(Arc<str>);

impl Chroot {
    /// `path` must be valid; `/` means no chroot.
    pub fn new(path: &str) -> Self {
        Chroot(path.strip_suffix('/').unwrap_or(path).into())
    }

    /// Validates a client path and converts it to a server path.
    pub fn checked<'a>(&self, path: &'a str) -> Result<Cow<'a, str>, Error> {
        check(path)?;
        Ok(self.prepend(path))
    }

    /// Converts a client path to a server path.
    pub fn prepend<'a>(&self, path: &'a str) -> Cow<'a, str> {
        match (self.0.is_empty(), path) {
            (true, path) => Cow::Borrowed(path),
            (false, "/") => Cow::Owned(self.0.to_string()),
            (false, path) => Cow::Owned(format!("{}{path}", self.0)),
        }
    }

    /// Converts a server path to a client path. Paths outside the chroot are unchanged.
    pub fn strip<'a>(&self, path: &'a str) -> &'a str {
        match path.strip_prefix(&*self.0) {
            Some("") => "/",
            Some(rest) if rest.starts_with('/') => rest,
            _ => path,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn refuses(path: &str, why: &str) {
        assert_eq!(check(path).unwrap_err().detail(), Some(why));
    }

    #[test]
    fn a_bad_path_is_explained_as_java_does() {
        check("/a/b").unwrap();
        refuses("", "Path length must be > 0");
        refuses("a", "Path must start with / character");
        refuses("/a/", "Path must not end with / character");
        refuses("/a//b", r#"Invalid path string "/a//b" caused by empty node name specified @3"#);
        refuses("/a/.", r#"Invalid path string "/a/." caused by relative paths not allowed @3"#);
        refuses("/a/..", r#"Invalid path string "/a/.." caused by relative paths not allowed @4"#);
        refuses("/é\u{1}", "Invalid path string \"/é\u{1}\" caused by invalid character @2");
        refuses("/😀", "Invalid path string \"/😀\" caused by invalid character @1");
    }

    #[test]
    fn a_chroot_is_prepended_and_stripped() {
        let chroot = Chroot::new("/app");
        assert_eq!(chroot.prepend("/"), "/app");
        assert_eq!(chroot.prepend("/x"), "/app/x");
        assert_eq!(chroot.strip("/app"), "/");
        assert_eq!(chroot.strip("/app/x"), "/x");
        assert_eq!(chroot.strip("/apple"), "/apple");
        assert_eq!(chroot.strip("/zookeeper/config"), "/zookeeper/config");
        let none = Chroot::new("/");
        assert_eq!(none.prepend("/x"), "/x");
        assert_eq!(none.prepend("/"), "/");
        assert_eq!(none.strip("/"), "/");
    }
}
