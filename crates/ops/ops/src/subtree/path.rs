//! Valid, absolute znode paths.

use std::cmp::Ordering;

pub use proto::path::{join, parent_node as parent};

/// The top of the nodes that belong to the servers.
pub const OWN_NODES: &str = "/zookeeper";

/// The last component, which is empty for the root.
pub fn name(path: &str) -> &str {
    proto::path::name(path).unwrap_or(path)
}

/// The prefix that the paths of all descendants of `path` have.
pub fn child_prefix(path: &str) -> String {
    join(path, "")
}

/// The path as seen from `root`: empty for the root itself, and `None` outside of it.
pub fn relative<'a>(path: &'a str, root: &str) -> Option<&'a str> {
    let path = path.trim_end_matches('/');
    let root = root.trim_end_matches('/');
    proto::path::is_within(path, root).then(|| &path[root.len()..])
}

/// Whether `path` is `root` or below it. Trailing slashes do not count.
pub fn is_within(path: &str, root: &str) -> bool {
    relative(path, root).is_some()
}

/// The order of a walk: parents first, siblings by name.
pub fn walk_order(left: &str, right: &str) -> Ordering {
    left.split('/').cmp(right.split('/'))
}

/// The order of names in which 2 comes before 10. Only equal names compare as equal.
pub fn natural_order(left: &str, right: &str) -> Ordering {
    natural_key(left).cmp(natural_key(right)).then_with(|| left.cmp(right))
}

/// Numbers compare by length and then by digits, so none can overflow.
fn natural_key(name: &str) -> impl Iterator<Item = (u8, usize, &[u8])> {
    let parts = name.as_bytes().chunk_by(|a, b| a.is_ascii_digit() && b.is_ascii_digit());
    parts.map(|part| {
        let rest = &part[part.iter().take_while(|byte| **byte == b'0').count()..];
        (if part[0].is_ascii_digit() { b'0' } else { part[0] }, rest.len(), rest)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_root_is_a_parent_without_one() {
        assert_eq!((join("/", "a"), join("/a", "b")), ("/a".into(), "/a/b".into()));
        assert_eq!([parent("/a/b"), parent("/a"), parent("/")], [Some("/a"), Some("/"), None]);
        assert_eq!([relative("/", "/"), relative("/a", "/")], [Some(""), Some("/a")]);
        assert!(is_within("/a", "/a") && is_within("/a/b", "/a") && !is_within("/ab", "/a"));
    }
}
