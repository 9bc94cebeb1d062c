//! Splits a typed line into words.

/// Splits a line into words as the Java shell does, odd cases included: a word that starts with a
/// quote runs to the next one of its kind, quotes inside a word are letters, and a quote without
/// a partner falls away or sticks to the blank before it.
pub(crate) fn split(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let blanks = rest.len() - rest.trim_start_matches(is_blank).len();
        // The blanks are skipped if a word can begin behind them; else one of them begins it.
        let found = (0..=blanks).rev().find_map(|skip| Some((skip, word_length(&rest[skip..])?)));
        match found {
            Some((skip, length)) => {
                words.push(unquote(&rest[skip..skip + length]).to_owned());
                rest = rest[skip + length..].trim_start_matches(is_blank);
            }
            None => rest = &rest[rest.chars().next().map_or(0, char::len_utf8)..],
        }
    }
    words
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\x0b' | '\x0c' | '\r')
}

/// The length of the word that begins here, if one does.
fn word_length(text: &str) -> Option<usize> {
    let first = text.chars().next()?;
    if matches!(first, '"' | '\'') {
        return text[1..].find(first).map(|end| end + 2);
    }
    let rest = &text[first.len_utf8()..];
    Some(first.len_utf8() + rest.find(is_blank).unwrap_or(rest.len()))
}

fn unquote(word: &str) -> &str {
    let inner = |quote| word.strip_prefix(quote)?.strip_suffix(quote);
    inner('"').or_else(|| inner('\'')).unwrap_or(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_as_in_java() {
        for (line, words) in [
            ("get /a", &["get", "/a"][..]),
            ("  create  /a \"two words\" ", &["create", "/a", "two words"]),
            ("create /a 'it is \"quoted\"'", &["create", "/a", "it is \"quoted\""]),
            ("set /a \"\"", &["set", "/a", ""]),
            ("set /a x\"y z\"", &["set", "/a", "x\"y", "z\""]),
            ("\"a\"b", &["a", "b"]),
            ("\"abc", &["abc"]),
            ("a \"bc", &["a", "bc"]),
            ("\"", &[]),
            ("", &[]),
        ] {
            assert_eq!(split(line), words, "{line}");
        }
    }
}
