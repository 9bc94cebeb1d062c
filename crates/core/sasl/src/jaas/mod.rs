//! The parser of Java's JAAS login configuration.

mod lexer;
pub(crate) mod section;

use std::collections::BTreeMap;
use std::fmt;

use thiserror::Error;

use self::lexer::{Lexer, Token};

/// A parsed JAAS file: login modules by section.
///
/// ```text
/// Server {
///     org.apache.zookeeper.server.auth.DigestLoginModule required
///     user_bob="secret";
/// };
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoginConfig {
    sections: BTreeMap<String, Vec<LoginModule>>,
}

/// A module of a section.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginModule {
    /// The name of its Java class.
    pub class: String,
    /// Its options; of duplicates the last one wins.
    pub options: BTreeMap<String, String>,
}

/// A syntax error in a JAAS file.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum JaasError {
    /// An unexpected token.
    #[error("line {line}: expected {expected}, found {found}")]
    Expected {
        /// The line number, from 1.
        line: usize,
        /// The expected token.
        expected: &'static str,
        /// The token found.
        found: String,
    },
    /// An invalid control flag.
    #[error(
        "line {line}: invalid control flag {word}; use required, requisite, sufficient or optional"
    )]
    Flag {
        /// The line number, from 1.
        line: usize,
        /// The token found.
        word: String,
    },
    /// A duplicate section.
    #[error("line {line}: duplicate section {name}; merge the two")]
    DuplicateSection {
        /// The line where the second one ends, from 1.
        line: usize,
        /// Its name.
        name: String,
    },
    /// `${name}` without such a property.
    #[error("line {line}: there is no property {name}; set it with -D{name}=...")]
    NoProperty {
        /// The line number, from 1.
        line: usize,
        /// The property's name.
        name: String,
    },
}

impl LoginConfig {
    /// Parses a configuration. `property` resolves `${name}`.
    ///
    /// # Errors
    /// [`JaasError`]
    pub fn parse<'a>(
        text: &str,
        property: impl Fn(&str) -> Option<&'a str>,
    ) -> Result<Self, JaasError> {
        let mut lexer = Lexer::new(text);
        let next = lexer.next_token();
        let mut parser = Parser { lexer, next, property };
        let mut sections = BTreeMap::new();
        while parser.next != Token::End {
            let (name, modules) = parser.section()?;
            if sections.contains_key(&name) {
                return Err(JaasError::DuplicateSection { line: parser.lexer.line, name });
            }
            sections.insert(name, modules);
        }
        Ok(LoginConfig { sections })
    }

    /// The modules of a section. An empty section counts as missing.
    pub fn section(&self, name: &str) -> Option<&[LoginModule]> {
        self.sections.get(name).map(Vec::as_slice).filter(|modules| !modules.is_empty())
    }
}

impl fmt::Debug for LoginModule {
    /// Leaves out the options' values: passwords are among them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let options: Vec<_> = self.options.keys().collect();
        f.debug_struct("LoginModule")
            .field("class", &self.class)
            .field("options", &options)
            .finish_non_exhaustive()
    }
}

struct Parser<'a, P> {
    lexer: Lexer<'a>,
    next: Token,
    property: P,
}

impl<'p, P: Fn(&str) -> Option<&'p str>> Parser<'_, P> {
    fn section(&mut self) -> Result<(String, Vec<LoginModule>), JaasError> {
        let name = self.word("the name of a section")?;
        self.sign('{', "{ after the name of a section")?;
        let mut modules = Vec::new();
        while self.next != Token::Sign('}') {
            modules.push(self.module()?);
        }
        self.sign('}', "}")?;
        self.sign(';', "; after the } of a section")?;
        Ok((name, modules))
    }

    fn module(&mut self) -> Result<LoginModule, JaasError> {
        let class = self.word("a login module or }")?;
        let line = self.lexer.line;
        let flag = self.word("required, requisite, sufficient or optional")?;
        let flags = ["required", "requisite", "sufficient", "optional"];
        if !flags.iter().any(|known| flag.eq_ignore_ascii_case(known)) {
            return Err(JaasError::Flag { line, word: flag });
        }
        let mut options = BTreeMap::new();
        while self.next != Token::Sign(';') {
            let name = self.word("an option or ;")?;
            self.sign('=', "= after the name of an option")?;
            let line = self.lexer.line;
            let value = self.word("the value of an option, in quotes")?;
            options.insert(name, expand(&value, &self.property, line)?);
        }
        self.advance();
        Ok(LoginModule { class, options })
    }

    fn word(&mut self, expected: &'static str) -> Result<String, JaasError> {
        match self.advance() {
            (Token::Word(word), _) => Ok(word),
            other => Err(unexpected(other, expected)),
        }
    }

    fn sign(&mut self, sign: char, expected: &'static str) -> Result<(), JaasError> {
        match self.advance() {
            (Token::Sign(found), _) if found == sign => Ok(()),
            other => Err(unexpected(other, expected)),
        }
    }

    /// Gives the next token and the line where it ends.
    fn advance(&mut self) -> (Token, usize) {
        let line = self.lexer.line;
        (std::mem::replace(&mut self.next, self.lexer.next_token()), line)
    }
}

fn unexpected((token, line): (Token, usize), expected: &'static str) -> JaasError {
    let found = match token {
        // The word is not shown: with a missing quote it may be a password.
        Token::Word(_) => "another word".to_owned(),
        Token::Number(_) => "a number without quotes".to_owned(),
        Token::Sign(sign) => format!("{sign:?}"),
        Token::End => "the end of the file".to_owned(),
    };
    JaasError::Expected { line, expected, found }
}

/// Expands `${name}` to the property's value and `${/}` to the path separator.
fn expand<'a>(
    value: &str,
    property: impl Fn(&str) -> Option<&'a str>,
    line: usize,
) -> Result<String, JaasError> {
    let mut expanded = String::with_capacity(value.len());
    let mut rest = value;
    while let Some((before, after)) = rest.split_once("${") {
        expanded.push_str(before);
        // Java leaves `${{...}}` and an unterminated `${` as they are.
        let close = if after.starts_with('{') { "}}" } else { "}" };
        let Some((name, after)) = after.split_once(close) else {
            expanded.push_str("${");
            rest = after;
            break;
        };
        match (name, property(name)) {
            (name, _) if close.len() == 2 => expanded.push_str(&format!("${{{name}}}}}")),
            ("/", _) => expanded.push(std::path::MAIN_SEPARATOR),
            (_, Some(value)) => expanded.push_str(value),
            (name, None) => return Err(JaasError::NoProperty { line, name: name.to_owned() }),
        }
        rest = after;
    }
    expanded.push_str(rest);
    Ok(expanded)
}

#[cfg(test)]
mod tests;
