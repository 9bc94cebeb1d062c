//! Splits the text of `JVMFLAGS`, `JAVA_TOOL_OPTIONS` and argument files into words.

use std::iter::Peekable;
use std::str::Chars;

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
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    for c in text.chars() {
        match c {
            c if quote == Some(c) => quote = None,
            '\'' | '"' if quote.is_none() => quote = Some(c),
            c if quote.is_none() && c.is_whitespace() => words.extend(word.take()),
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

/// An `@file` of the launcher. It has `#` comments and escapes inside quotes, and the end of a line
/// closes an open quote.
pub fn split_argument_file(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    // The launcher discards unquoted text that a comment follows without a blank.
    let mut upto_last_quote = None;
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\'' | '"' => {
                read_quoted(&mut chars, c, word.get_or_insert_default());
                upto_last_quote.clone_from(&word);
            }
            '#' => {
                word.clone_from(&upto_last_quote);
                while chars.next_if(|c| !is_line_end(*c)).is_some() {}
            }
            c if c.is_ascii_whitespace() => {
                words.extend(word.take());
                upto_last_quote = None;
            }
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

/// Appends the text up to the closing `quote` or the end of the line.
fn read_quoted(chars: &mut Peekable<Chars<'_>>, quote: char, word: &mut String) {
    while let Some(c) = chars.next_if(|c| !is_line_end(*c)) {
        match c {
            c if c == quote => return,
            '\\' => match chars.next() {
                Some('\n' | '\r') => while chars.next_if(char::is_ascii_whitespace).is_some() {},
                Some('n') => word.push('\n'),
                Some('r') => word.push('\r'),
                Some('t') => word.push('\t'),
                Some('f') => word.push('\x0c'),
                other => word.extend(other),
            },
            c => word.push(c),
        }
    }
}

fn is_line_end(c: char) -> bool {
    c == '\n' || c == '\r'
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
    fn no_line_of_an_argument_file_swallows_the_next() {
        for (text, want) in [
            ("-Da=1#c\n-Db=2", &["-Db=2"][..]),
            ("# c\r-Db=2", &["-Db=2"]),
            ("-Da=it's\n-Db=2\n-Dc=o'clock", &["-Da=its", "-Db=2", "-Dc=oclock"]),
            ("-Da=\"x\\\r\n  y\"\r\n-Db=2", &["-Da=xy", "-Db=2"]),
            ("-cp ''\nMain", &["-cp", "", "Main"]),
        ] {
            assert_eq!(split_argument_file(text), want, "{text:?}");
        }
    }

    #[test]
    fn jvm_options_and_argument_files_have_their_own_quoting() {
        let words = split_jvm_options("-Da=x' 'y -Db=C:\\d#1").unwrap();
        assert_eq!(words, ["-Da=x y", "-Db=C:\\d#1"]);
        assert_eq!(split_jvm_options("-Da=it's"), None);
        let words = split_argument_file("# it's\n-Da=\"C:\\\\d \\\n  e\" # c\n-Db=1");
        assert_eq!(words, ["-Da=C:\\d e", "-Db=1"]);
    }
}
