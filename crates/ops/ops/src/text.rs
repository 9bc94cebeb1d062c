//! Helpers for the text of messages.

/// The name that `word` is most likely a typo of: one edit away, or two for long words.
pub fn closest_name<'a>(word: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let edits_max = if word.len() < 6 { 1 } else { 2 };
    let distances = names.into_iter().map(|name| (strsim::osa_distance(word, name), name));
    distances.filter(|(edits, _)| *edits <= edits_max).min().map(|(_, name)| name)
}

/// Keeps text from other clients on one line and away from the terminal's escape sequences.
pub fn escape_controls(text: &str) -> String {
    let escape = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.into() };
    text.chars().map(escape).collect()
}

/// A number with its noun, such as "1 node" or "2 nodes".
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_close_names_are_suggested() {
        let closest = |word| closest_name(word, ["create", "get", "getAcl", "ls"]);
        assert_eq!(closest("gte"), Some("get"));
        assert_eq!(closest("craete"), Some("create"));
        assert_eq!(closest("getacl"), Some("getAcl"));
        assert_eq!((closest("nonsense"), closest("xy")), (None, None));
    }
}
