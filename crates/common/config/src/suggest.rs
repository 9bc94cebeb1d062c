//! Suggestions for mistyped setting names.

use crate::keys;

/// The closest file key, if any is close enough to be a typo.
pub fn key(mistyped: &str) -> Option<&'static str> {
    closest(mistyped, keys::all().filter_map(|spec| spec.key))
}

/// The closest property name.
pub fn property(mistyped: &str) -> Option<&'static str> {
    closest(mistyped, keys::all().filter_map(|spec| spec.property))
}

/// Whether `text` is `name`, apart from case and at most two edits.
pub fn is_slip(text: &str, name: &str) -> bool {
    distance(&lower_case_start(text), &name.to_lowercase()) <= 2
}

fn closest(mistyped: &str, names: impl Iterator<Item = &'static str>) -> Option<&'static str> {
    let wanted = lower_case_start(mistyped);
    // With more than a third of the letters wrong, it is not a typo.
    let allowed = (wanted.len() / 3).clamp(1, 6);
    let counts = letter_counts(&wanted);
    names
        .filter(|name| name.len().abs_diff(wanted.len()) <= allowed)
        .filter(|name| lacks_at_most(counts, name, allowed))
        .map(|name| (distance(&wanted, &name.to_lowercase()), name))
        .filter(|(distance, _)| *distance <= allowed)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// Longer than any known name; bounds the work for a hostile file.
const LENGTH_MAX: usize = 100;

fn lower_case_start(text: &str) -> Vec<char> {
    text.chars().flat_map(char::to_lowercase).take(LENGTH_MAX).collect()
}

/// How often each letter occurs. Letters that share a slot only let more names through.
type LetterCounts = [u8; 256];

fn letter_counts(letters: &[char]) -> LetterCounts {
    let mut counts = [0; 256];
    letters.iter().for_each(|letter| counts[usize::from(*letter as u8)] += 1);
    counts
}

/// Each missing letter of `name` takes an edit. This rules out most names without the far slower
/// [`distance`], which a file with many unknown words would otherwise need for each pair.
fn lacks_at_most(mut counts: LetterCounts, name: &str, allowed: usize) -> bool {
    let mut missing = 0;
    name.bytes().all(|letter| {
        match &mut counts[usize::from(letter.to_ascii_lowercase())] {
            0 => missing += 1,
            count => *count -= 1,
        }
        missing <= allowed
    })
}

fn distance(left: &[char], right: &str) -> usize {
    strsim::levenshtein(&String::from_iter(left), right)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typos_are_recognised() {
        for (mistyped, want) in [
            ("ticktime", Some("tickTime")),
            ("tickTme", Some("tickTime")),
            ("snapcont", Some("snapCount")),
            ("dataDirectory", None),
            ("maxClientConns", Some("maxClientCnxns")),
            ("autopurge.snapRetentionCount", Some("autopurge.snapRetainCount")),
            ("x", None),
            ("something.entirely.different", None),
        ] {
            assert_eq!(key(mistyped), want, "{mistyped}");
        }
        assert_eq!(property("zookeeper.snapCuont"), Some("zookeeper.snapCount"));
    }

    #[test]
    fn counting_letters_rules_out_only_distant_names() {
        let names = || keys::all().filter_map(|spec| spec.key);
        for mistyped in names().step_by(9).map(|name| name.to_lowercase().replace('e', "é")) {
            let letters = Vec::from_iter(mistyped.chars());
            for name in names() {
                let edits = distance(&letters, &name.to_lowercase());
                assert!(lacks_at_most(letter_counts(&letters), name, edits), "{mistyped} {name}");
            }
        }
        assert!(!lacks_at_most(letter_counts(&['a', 'b']), "aaB", 0));
    }
}
