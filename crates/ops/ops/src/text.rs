//! Helpers for the text of messages.

use std::borrow::Cow;

/// The name that `word` is most likely a typo of: one edit away, or two for long words.
pub fn closest_name<'a>(word: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let edits_max = if word.len() < 6 { 1 } else { 2 };
    // The distance is slow to compute for a long word.
    let names = names.into_iter().filter(|name| word.chars().count() <= name.len() + edits_max);
    let distances = names.map(|name| (strsim::osa_distance(word, name), name));
    distances.filter(|(edits, _)| *edits <= edits_max).min().map(|(_, name)| name)
}

/// Keeps text from other clients on one line and away from the terminal's escape sequences.
pub fn escape_controls(text: &str) -> String {
    let escape = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.into() };
    text.chars().map(escape).collect()
}

/// `text` as one word of a POSIX shell.
pub fn shell_word(text: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-+=:,./@%".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        text.into()
    } else {
        format!("'{}'", text.replace('\'', r"'\''")).into()
    }
}

/// A number with its noun, such as "1 node" or "2 nodes".
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Joins the names of the servers that have the same problem. It takes and returns names with problems.
pub fn grouped(problems: impl IntoIterator<Item = (String, String)>) -> Vec<(String, String)> {
    let mut groups: Vec<(String, String)> = Vec::new();
    for (name, problem) in problems {
        match groups.iter_mut().find(|(_, known)| *known == problem) {
            Some((names, _)) => *names += &format!(", {name}"),
            None => groups.push((name, problem)),
        }
    }
    groups
}

/// Each problem once, after the names of the servers that have it.
pub fn said_once(problems: impl IntoIterator<Item = (String, String)>) -> String {
    let sentence = |(names, problem)| format!("{names}: {problem}");
    Vec::from_iter(grouped(problems).into_iter().map(sentence)).join(". ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_problems_are_said_once() {
        let problems = [("a", "refused"), ("b", "down"), ("c", "refused")];
        let problems = problems.map(|(name, problem)| (name.to_owned(), problem.to_owned()));
        assert_eq!(said_once(problems), "a, c: refused. b: down");
    }

    #[test]
    fn only_close_names_are_suggested() {
        let closest = |word| closest_name(word, ["create", "get", "getAcl", "ls"]);
        assert_eq!(closest("gte"), Some("get"));
        assert_eq!(closest("craete"), Some("create"));
        assert_eq!(closest("getacl"), Some("getAcl"));
        assert_eq!((closest("nonsense"), closest("xy")), (None, None));
    }
}
