//! The lexer for JAAS files, after Java's `StreamTokenizer`.

use std::iter::Peekable;
use std::str::Chars;

/// A token of a JAAS file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Token {
    /// A word, with or without quotes.
    Word(String),
    /// An unquoted number, which is valid nowhere in the file.
    Number(String),
    /// Any other character.
    Sign(char),
    End,
}

pub(crate) struct Lexer<'a> {
    chars: Peekable<Chars<'a>>,
    /// Counted from 1.
    pub(crate) line: usize,
}

impl<'a> Lexer<'a> {
    pub(crate) fn new(text: &'a str) -> Self {
        Lexer { chars: text.chars().peekable(), line: 1 }
    }

    pub(crate) fn next_token(&mut self) -> Token {
        loop {
            let Some(c) = self.next() else { return Token::End };
            match c {
                c if is_blank(c) => {}
                '/' => self.skip_comment(),
                '"' => return Token::Word(self.quoted()),
                c if is_word(c) => {
                    let mut word = String::from(c);
                    while let Some(c) = self.chars.next_if(|c| is_word(*c)) {
                        word.push(c);
                    }
                    return match c {
                        '0'..='9' | '.' | '-' => Token::Number(word),
                        _ => Token::Word(word),
                    };
                }
                c => return Token::Sign(c),
            }
        }
    }

    fn next(&mut self) -> Option<char> {
        let c = self.chars.next();
        self.line += usize::from(c == Some('\n'));
        c
    }

    /// `/* ... */`, or the rest of the line whatever follows the slash.
    fn skip_comment(&mut self) {
        if self.chars.next_if_eq(&'*').is_none() {
            while self.chars.next_if(|c| *c != '\n').is_some() {}
            return;
        }
        let mut is_star = false;
        while let Some(c) = self.next() {
            if is_star && c == '/' {
                return;
            }
            is_star = c == '*';
        }
    }

    /// The rest of a quoted string. The end of the line also terminates it.
    fn quoted(&mut self) -> String {
        let mut text = String::new();
        while let Some(c) = self.chars.next_if(|c| !matches!(c, '\n' | '\r')) {
            match c {
                '"' => break,
                '\\' => text.extend(self.escaped()),
                c => text.push(c),
            }
        }
        text
    }

    fn escaped(&mut self) -> Option<char> {
        let c = self.next()?;
        Some(match c {
            'a' => '\x07',
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\x0b',
            '0'..='7' => self.octal(c),
            c => c,
        })
    }

    /// Up to three digits; the first of three is at most 3.
    fn octal(&mut self, first: char) -> char {
        let mut code = first.to_digit(8).unwrap_or_default();
        for _ in 0..if first <= '3' { 2 } else { 1 } {
            let Some(digit) = self.chars.next_if(|c| c.is_digit(8)) else { break };
            code = code * 8 + digit.to_digit(8).unwrap_or_default();
        }
        char::from_u32(code).unwrap_or_default()
    }
}

fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric()
        || matches!(c, '.' | '-' | '$' | '_' | '*')
        || c >= '\u{a0}' && !is_blank(c)
}

/// Includes the invisible characters of text that was copied from a web page.
fn is_blank(c: char) -> bool {
    c <= ' ' || c.is_whitespace() || matches!(c, '\u{200b}' | '\u{feff}')
}
