//! Suggestions for mistyped commands.

/// The name that `word` is most likely a typo of: one edit away, or two for long words.
pub fn closest_name<'a>(word: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let edits_max = if word.len() < 6 { 1 } else { 2 };
    let distances = names.into_iter().map(|name| (strsim::osa_distance(word, name), name));
    distances.filter(|(edits, _)| *edits <= edits_max).min().map(|(_, name)| name)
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
