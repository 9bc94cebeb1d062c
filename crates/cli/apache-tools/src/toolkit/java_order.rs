//! The sort and iteration orders of Java's strings and collections.

use std::cmp::Ordering;

/// `String.compareTo`: by UTF-16 units. This differs from the order of the characters for those
/// beyond U+FFFF, whose units are below U+E000.
pub(crate) fn compare(left: &str, right: &str) -> Ordering {
    let differing = left.bytes().zip(right.bytes()).find(|(left, right)| left != right);
    match differing {
        Some((left @ 0xee.., right @ 0xee..)) if (left < 0xf0) != (right < 0xf0) => {
            right.cmp(&left)
        }
        Some((left, right)) => left.cmp(&right),
        None => left.len().cmp(&right.len()),
    }
}

/// `String.hashCode`.
pub(crate) fn string_hash(text: &str) -> i32 {
    text.encode_utf16().fold(0, |hash: i32, unit| hash.wrapping_mul(31).wrapping_add(unit.into()))
}

/// `Long.hashCode`.
pub(crate) fn long_hash(number: i64) -> i32 {
    (number ^ ((number as u64) >> 32) as i64) as i32
}

/// Puts items that were added to an empty `HashSet` or `HashMap` into the order it iterates in.
///
/// The buckets come in turn, and those who share one in the order they were added. (Java keeps
/// nine and more in one bucket in another order; names that do this have to be made for it.)
pub(crate) fn sort_as_hash_set<T>(items: &mut [T], capacity: u32, hash: impl Fn(&T) -> i32) {
    let mut buckets = capacity;
    while items.len() as u64 * 4 > u64::from(buckets) * 3 {
        buckets *= 2;
    }
    items.sort_by_cached_key(|item| {
        let hash = hash(item) as u32;
        (hash ^ (hash >> 16)) & (buckets - 1)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_compare_by_their_units() {
        assert_eq!(compare("/a", "/a/b"), Ordering::Less);
        assert_eq!(compare("/a-b", "/a/b"), Ordering::Less);
        assert_eq!(compare("é", "e"), Ordering::Greater);
        // U+1F600 begins with the unit d83d, which is below e000 and ff01.
        assert_eq!(compare("\u{1f600}", "\u{ff01}"), Ordering::Less);
        assert_eq!(compare("\u{e000}", "\u{1f600}"), Ordering::Greater);
        assert_eq!(compare("\u{1f600}", "\u{4e2d}"), Ordering::Greater);
    }

    #[test]
    fn hashes_are_javas() {
        assert_eq!(string_hash("Aa"), string_hash("BB"));
        assert_eq!(string_hash("zookeeper"), 1_600_681_804);
        assert_eq!(long_hash(-1), 0);
        assert_eq!(long_hash(0x1_0000_0029), 0x28);
    }

    /// As `new HashSet<>(8)` of OpenJDK 17 gives them out.
    #[test]
    fn a_set_is_walked_bucket_by_bucket() {
        let mut names = vec!["e", "s-0000000002", "s-0000000003", "s-0000000004"];
        sort_as_hash_set(&mut names, 8, |name| string_hash(name));
        assert_eq!(names, ["s-0000000003", "e", "s-0000000002", "s-0000000004"]);
    }
}
