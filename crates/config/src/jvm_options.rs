//! Splits the text of `JVMFLAGS`, `JAVA_TOOL_OPTIONS` and argument files into words.

/// `JVMFLAGS` and the other variables of the scripts. Apache's scripts only split at blanks, so
/// quotes and backslashes are ordinary characters, as in a password. The exceptions protect
/// blanks: quotes around a whole word or value, and a backslash before a blank.
pub fn split(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let mut word = String::new();
        while let Some(c) = rest.chars().next().filter(|c| !c.is_whitespace()) {
            let starts_value = word.is_empty() || word.find('=') == Some(word.len() - 1);
            if starts_value && let Some((inner, after)) = quoted(rest) {
                word += &inner;
                rest = after;
            } else if let Some(after) = rest.strip_prefix("\\ ").filter(|s| !s.starts_with('-')) {
                word.push(' ');
                rest = after;
            } else {
                word.push(c);
                rest = &rest[c.len_utf8()..];
            }
        }
        words.push(word);
        rest = rest.trim_start();
    }
    words
}

/// The content of the quotes that `text` begins with, and what follows, if they end the word.
fn quoted(text: &str) -> Option<(String, &str)> {
    let quote = text.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    let mut inner = String::new();
    let mut chars = text[1..].chars();
    loop {
        match chars.next()? {
            c if c == quote => break,
            '\\' if quote == '"' && chars.as_str().starts_with(['"', '\\', '$', '`']) => {
                inner.extend(chars.next());
            }
            c => inner.push(c),
        }
    }
    let after = chars.as_str();
    after.chars().next().is_none_or(char::is_whitespace).then_some((inner, after))
}

/// The variables that a JVM reads itself: quotes protect blanks anywhere in a word, and a backslash
/// is an ordinary character. `None` for an unmatched quote, which stops a JVM too.
pub fn split_jvm_options(text: &str) -> Option<Vec<String>> {
    split_quoted(text, false)
}

/// An `@file` of the launcher: the same with `#` comments, and with escapes inside quotes.
pub fn split_argument_file(text: &str) -> Option<Vec<String>> {
    split_quoted(text, true)
}

fn split_quoted(text: &str, is_file: bool) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (Some(open), c) if c == open => quote = None,
            (Some(_), '\\') if is_file => match chars.next()? {
                '\n' => while chars.next_if(|c| c.is_whitespace()).is_some() {},
                'n' => word.get_or_insert_default().push('\n'),
                'r' => word.get_or_insert_default().push('\r'),
                't' => word.get_or_insert_default().push('\t'),
                c => word.get_or_insert_default().push(c),
            },
            (None, '\'' | '"') => quote = Some(c),
            (None, '#') if is_file => while chars.next_if(|c| *c != '\n').is_some() {},
            (None, c) if c.is_whitespace() => words.extend(word.take()),
            (_, c) => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_backslashes_protect_blanks() {
        for (text, want) in [
            ("", &[][..]),
            ("  -Xmx1g\t-Da=b\r\n", &["-Xmx1g", "-Da=b"]),
            ("-Da='b c' -Dd=\"e f\"", &["-Da=b c", "-Dd=e f"]),
            ("-Da=b\\ c", &["-Da=b c"]),
            ("\"a \\\" b\" '\\'", &["a \" b", "\\"]),
            ("''", &[""]),
        ] {
            assert_eq!(split(text), want, "{text:?}");
        }
    }

    #[test]
    fn other_quotes_and_backslashes_are_part_of_the_value() {
        for text in [
            "-Dpassword=it's -Dauth=true -Dother=o'clock",
            "-Dpassword=\"open -Dauth=true",
            "-Dpassword='a'b -Dauth=true",
            "-Dpassword=a\\b\\ -Djaas=C:\\conf\\jaas.conf",
        ] {
            assert_eq!(split(text), text.split(' ').collect::<Vec<_>>());
        }
    }

    #[test]
    fn jvm_options_and_argument_files_have_their_own_quoting() {
        let words = split_jvm_options("-Da=x' 'y -Db=C:\\d#1").unwrap();
        assert_eq!(words, ["-Da=x y", "-Db=C:\\d#1"]);
        assert_eq!(split_jvm_options("-Da=it's"), None);
        let words = split_argument_file("# it's\n-Da=\"C:\\\\d \\\n  e\" # c\n-Db=1").unwrap();
        assert_eq!(words, ["-Da=C:\\d e", "-Db=1"]);
    }
}
