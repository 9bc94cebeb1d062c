//! Rules and parts of znode paths.

/// Whether `path` passes the full rule (`PathUtils.validatePath`).
///
/// It starts with `/`, has no trailing `/`, no empty, `.` or `..` component, and none of
/// U+0000-001F, U+007F-009F, U+D800-F8FF, U+FFF0-FFFF as UTF-16 units, which bars every
/// supplementary character.
pub fn is_valid(path: &str) -> bool {
    if path == "/" {
        return true;
    }
    let Some(rest) = path.strip_prefix('/') else { return false };
    is_plain(path.as_bytes()) || rest.split('/').all(is_valid_name)
}

/// Printable ASCII in which no name is empty or begins with a dot. The loop has no branch, so that
/// it is vectorized.
fn is_plain(path: &[u8]) -> bool {
    let is_odd = |(before, byte): (&u8, &u8)| {
        (byte.wrapping_sub(0x20) >= 0x5f) | ((*before == b'/') & matches!(byte, b'/' | b'.'))
    };
    !path.iter().zip(&path[1..]).map(is_odd).fold(path.ends_with(b"/"), |any, it| any | it)
}

fn is_valid_name(name: &str) -> bool {
    !matches!(name, "" | "." | "..") && name.chars().all(is_valid_char)
}

fn is_valid_char(c: char) -> bool {
    !matches!(c,
        '\0'..='\u{1f}' | '\u{7f}'..='\u{9f}' | '\u{e000}'..='\u{f8ff}' | '\u{fff0}'..='\u{10ffff}')
}

/// The parent of `path` as Java cuts it, at the last slash: the parent of `/a` is the empty path.
///
/// `None` when there is no slash.
#[inline]
pub fn parent(path: &str) -> Option<&str> {
    last_slash(path.as_bytes()).map(|slash| &path[..slash])
}

/// The node above `path`, named as a client would: the parent of `/a` is `/`. `None` for the root.
pub fn parent_node(path: &str) -> Option<&str> {
    if path == "/" {
        return None;
    }
    let parent = parent(path)?;
    Some(if parent.is_empty() { "/" } else { parent })
}

/// The path of the child `name` of `parent`.
pub fn join(parent: &str, name: &str) -> String {
    format!("{}/{name}", parent.trim_end_matches('/'))
}

/// Whether `path` is `top` or lies below it.
#[inline]
pub fn is_within(path: &str, top: &str) -> bool {
    path.strip_prefix(top)
        .is_some_and(|rest| top == "/" || rest.is_empty() || rest.starts_with('/'))
}

/// The root, the other ancestors of `path`, and `path` itself.
pub fn path_prefixes(path: &str) -> impl Iterator<Item = &str> {
    let ancestors = path.bytes().enumerate().filter(|(_, byte)| *byte == b'/');
    ancestors.map(|(at, _)| &path[..at.max(1)]).chain((path != "/").then_some(path))
}

/// The last component; `None` when there is no slash.
pub fn name(path: &str) -> Option<&str> {
    last_slash(path.as_bytes()).map(|slash| &path[slash + 1..])
}

/// Where the last slash is. For the length of a name, `rfind` takes longer to set up than to search.
#[inline]
pub fn last_slash(mut path: &[u8]) -> Option<usize> {
    const LOW_BITS: u64 = u64::from_ne_bytes([0x7f; 8]);
    while let Some((before, word)) = path.split_last_chunk() {
        let difference = u64::from_le_bytes(*word) ^ u64::from_ne_bytes([b'/'; 8]);
        let zero_bytes = !(((difference & LOW_BITS) + LOW_BITS) | difference | LOW_BITS);
        if zero_bytes != 0 {
            return Some(before.len() + zero_bytes.ilog2() as usize / 8);
        }
        path = before;
    }
    path.iter().rposition(|byte| *byte == b'/')
}

/// Whether ZooKeeper itself owns the node, so that it cannot be deleted (`DataTree.isSpecialPath`).
pub fn is_special(path: &str) -> bool {
    matches!(path, "/" | "/zookeeper" | "/zookeeper/quota" | CONFIG)
}

/// The node with the ensemble's configuration.
pub const CONFIG: &str = "/zookeeper/config";

/// Where quotas are kept.
pub const QUOTA: &str = "/zookeeper/quota";

/// A read of this, followed by a path, tells the kind of the node there. Only Oxkeeper answers it.
pub const KIND_PREFIX: &str = "/zookeeper/kind";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_full_rule_is_javas() {
        for good in ["/", "/a", "/a/b", "/a.b", "/...", "/.a", "/a..", "/é", "/ "] {
            assert!(is_valid(good), "{good:?}");
        }
        let bad =
            ["", "a", "/a/", "//", "/a//b", "/.", "/..", "/a/./b", "/a/..", "/a\u{1}", "/\u{fffd}"];
        for bad in bad.iter().chain(&["/\u{7f}", "/\u{1f600}", "/\u{e000}", "/a\0"]) {
            assert!(!is_valid(bad), "{bad:?}");
        }
        assert!(is_valid("/\u{ffef}"));
    }

    #[test]
    fn the_fast_searches_agree_with_plain_ones() {
        let odd = ["/", ".", "/.", "0", "\u{af}", "\u{1f}", "\u{7f}", "~", " ", ""];
        for (first, second) in odd.iter().flat_map(|it| odd.map(|other| (it, other))) {
            for (before, after) in (0..40).flat_map(|it| (0..20).map(move |other| (it, other))) {
                let path = format!("/x{}{first}{second}{}", "a".repeat(before), "b".repeat(after));
                assert_eq!(last_slash(path.as_bytes()), path.rfind('/'), "{path:?}");
                assert_eq!(is_valid(&path), path[1..].split('/').all(is_valid_name), "{path:?}");
            }
        }
    }

    #[test]
    fn parents_are_cut_at_the_last_slash() {
        assert_eq!(parent("/a"), Some(""));
        assert_eq!(parent("/a/b"), Some("/a"));
        assert_eq!(parent("/a/"), Some("/a"));
        assert_eq!(parent("a"), None);
        assert_eq!(name("/a/b"), Some("b"));
    }
}
