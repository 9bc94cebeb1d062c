//! Parses command lines as Apache Commons CLI's `DefaultParser` does, with its error messages.
//!
//! The Java shell and Apache's offline tools use that library, so their replacements accept the
//! same forms: `-rv`, `-z5`, `-z=5`, `--zxid 5`, `--zx=5`, and options after operands.

use std::fmt;

/// The definition of an option.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Opt {
    /// The short name, without its hyphen. It may have several letters.
    pub name: &'static str,
    /// The long name, which may be abbreviated.
    pub long: Option<&'static str>,
    /// Whether a value follows.
    pub takes_value: bool,
    /// The description in usage texts.
    pub help: &'static str,
    is_required: bool,
}

/// An option without a value.
pub const fn flag(name: &'static str, help: &'static str) -> Opt {
    Opt { name, long: None, takes_value: false, help, is_required: false }
}

/// An option with a value.
pub const fn value(name: &'static str, help: &'static str) -> Opt {
    Opt { takes_value: true, ..flag(name, help) }
}

impl Opt {
    /// Adds a long name. The long names of one grammar must begin with different letters.
    #[must_use]
    pub const fn long(self, long: &'static str) -> Self {
        Opt { long: Some(long), ..self }
    }

    /// Makes the option mandatory.
    #[must_use]
    pub const fn required(self) -> Self {
        Opt { is_required: true, ..self }
    }
}

/// The options that a command accepts.
#[derive(Debug)]
pub struct Grammar {
    /// The definitions.
    pub options: &'static [Opt],
    /// The options form a group of which at most one may be given.
    pub is_exclusive: bool,
    /// At least one option must be given.
    pub is_required: bool,
}

impl Grammar {
    /// Options that can be combined freely.
    pub const fn new(options: &'static [Opt]) -> Self {
        Grammar { options, is_exclusive: false, is_required: false }
    }

    /// Separates options from operands.
    ///
    /// # Errors
    /// The first violation of the grammar.
    pub fn parse(&self, words: &[String]) -> Result<Arguments, Error> {
        let mut parser = Parser { grammar: self, arguments: Arguments::default(), pending: None };
        let mut words = words.iter();
        while let Some(word) = words.next() {
            if word == "--" {
                parser.arguments.words.extend(words.cloned());
                break;
            }
            parser.word(word)?;
        }
        parser.finish()
    }

    fn by_name(&self, name: &str) -> Option<&'static Opt> {
        self.options.iter().find(|option| option.name == name)
    }

    fn by_long_prefix(&self, prefix: &str) -> Option<&'static Opt> {
        let matches = |long: &str| !prefix.is_empty() && long.starts_with(prefix);
        self.options.iter().find(|option| option.long.is_some_and(matches))
    }
}

/// A parsed command line.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Arguments {
    /// The operands, in order.
    pub words: Vec<String>,
    options: Vec<(&'static str, Option<String>)>,
}

impl Arguments {
    /// Whether the option with this short name was given.
    pub fn has(&self, name: &str) -> bool {
        self.options.iter().any(|(given, _)| *given == name)
    }

    /// The first value given for the option with this short name.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|(given, _)| *given == name)?.1.as_deref()
    }
}

/// A violation of the grammar. It displays as the message of the Java exception.
#[derive(Debug, PartialEq, Eq)]
pub enum Error {
    /// The word is not an option of the grammar.
    Unrecognized(String),
    /// The option lacks its value.
    MissingValue(&'static str),
    /// The second option of an exclusive group, and the first.
    AlreadySelected(&'static str, &'static str),
    /// Required options, or groups, that are absent.
    MissingOptions(Vec<String>),
}

impl Error {
    /// The qualified name of the Java exception.
    pub fn java_class(&self) -> &'static str {
        match self {
            Error::Unrecognized(_) => "org.apache.commons.cli.UnrecognizedOptionException",
            Error::MissingValue(_) => "org.apache.commons.cli.MissingArgumentException",
            Error::AlreadySelected(..) => "org.apache.commons.cli.AlreadySelectedException",
            Error::MissingOptions(_) => "org.apache.commons.cli.MissingOptionException",
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Unrecognized(word) => write!(f, "Unrecognized option: {word}"),
            Error::MissingValue(name) => write!(f, "Missing argument for option: {name}"),
            Error::AlreadySelected(second, first) => write!(
                f,
                "The option '{second}' was specified but an option from this group has already \
                 been selected: '{first}'"
            ),
            Error::MissingOptions(names) => {
                let plural = if names.len() > 1 { "s" } else { "" };
                write!(f, "Missing required option{plural}: {}", names.join(", "))
            }
        }
    }
}

impl std::error::Error for Error {}

struct Parser<'a> {
    grammar: &'a Grammar,
    arguments: Arguments,
    /// The option that still needs its value.
    pending: Option<&'static str>,
}

impl Parser<'_> {
    fn word(&mut self, word: &str) -> Result<(), Error> {
        if self.pending.is_some() && self.is_value(word) {
            self.set_value(strip_quotes(word));
        } else if word.len() > 1 && word.starts_with('-') {
            self.option(word)?;
        } else {
            self.arguments.words.push(word.to_owned());
        }
        Ok(())
    }

    fn option(&mut self, word: &str) -> Result<(), Error> {
        let is_long = word.starts_with("--");
        let text = word.trim_start_matches('-');
        let (name, value) = match text.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (text, None),
        };
        let short = self.grammar.by_name(name).filter(|_| !is_long);
        let long = self.grammar.by_long_prefix(name).filter(|_| is_long || name.len() > 1);
        match (short.or(long), value) {
            (Some(option), None) => self.add(option),
            (Some(option), Some(value)) if option.takes_value => self.add_with(option, value),
            (None, None) if !is_long => self.concatenated(word, text),
            _ => Err(Error::Unrecognized(word.to_owned())),
        }
    }

    /// A long name followed by its value (`-zxid17`), or several short options of which the last
    /// may be followed by its value (`-rvz5`).
    fn concatenated(&mut self, word: &str, text: &str) -> Result<(), Error> {
        for option in self.grammar.options.iter().filter(|option| option.takes_value) {
            let value = option.long.and_then(|long| text.strip_prefix(long));
            if let Some(value) = value.filter(|value| value.len() > 1) {
                return self.add_with(option, value);
            }
        }
        for (at, letter) in text.char_indices() {
            let (name, rest) = text[at..].split_at(letter.len_utf8());
            let option = self.grammar.by_name(name);
            let option = option.ok_or_else(|| Error::Unrecognized(word.to_owned()))?;
            if option.takes_value && !rest.is_empty() {
                return self.add_with(option, rest);
            }
            self.add(option)?;
        }
        Ok(())
    }

    fn add(&mut self, option: &Opt) -> Result<(), Error> {
        self.check_pending()?;
        if let Some((first, _)) = self.arguments.options.first()
            && self.grammar.is_exclusive
            && *first != option.name
        {
            return Err(Error::AlreadySelected(option.name, first));
        }
        self.arguments.options.push((option.name, None));
        self.pending = option.takes_value.then_some(option.name);
        Ok(())
    }

    fn add_with(&mut self, option: &Opt, value: &str) -> Result<(), Error> {
        self.add(option)?;
        self.set_value(value);
        Ok(())
    }

    fn set_value(&mut self, value: &str) {
        self.pending = None;
        if let Some((_, slot)) = self.arguments.options.last_mut() {
            *slot = Some(value.to_owned());
        }
    }

    fn check_pending(&self) -> Result<(), Error> {
        self.pending.map_or(Ok(()), |name| Err(Error::MissingValue(name)))
    }

    fn finish(self) -> Result<Arguments, Error> {
        self.check_pending()?;
        let options = self.grammar.options.iter();
        let missing: Vec<String> = if self.grammar.is_required && self.arguments.options.is_empty()
        {
            let group: Vec<_> = options.map(|opt| format!("-{} {}", opt.name, opt.help)).collect();
            vec![format!("[{}]", group.join(", "))]
        } else {
            let absent = options.filter(|opt| opt.is_required && !self.arguments.has(opt.name));
            absent.map(|option| option.name.to_owned()).collect()
        };
        if missing.is_empty() { Ok(self.arguments) } else { Err(Error::MissingOptions(missing)) }
    }

    /// Whether a word can be the value of the preceding option: any word that is not an option,
    /// and negative numbers.
    fn is_value(&self, word: &str) -> bool {
        let Some(text) = word.strip_prefix('-') else { return true };
        let name = text.split('=').next().unwrap_or_default();
        let first = name.chars().next().map(String::from).unwrap_or_default();
        let option = (self.grammar.by_name(name).or(self.grammar.by_name(&first)))
            .or(self.grammar.by_long_prefix(name.trim_start_matches('-')));
        option.is_none() || word.parse::<f64>().is_ok()
    }
}

/// Removes one pair of double quotes around a value.
fn strip_quotes(word: &str) -> &str {
    let inner = word.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    inner.filter(|inner| !inner.contains('"')).unwrap_or(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GET: Grammar = Grammar::new(&[flag("s", ""), flag("w", ""), value("v", "")]);
    const QUOTA: Grammar = Grammar {
        options: &[value("n", "number"), value("b", "bytes")],
        is_exclusive: true,
        is_required: true,
    };
    const TXNLOG: Grammar = Grammar::new(&[
        flag("r", "").long("recover"),
        flag("v", "").long("verbose"),
        value("z", "").long("zxid"),
    ]);
    const COMPARE: Grammar =
        Grammar::new(&[value("l", "").required(), value("r", "").required(), flag("d", "")]);

    #[track_caller]
    fn check(grammar: &Grammar, line: &str, expected: &str) {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let text = match grammar.parse(&words) {
            Ok(Arguments { words, options }) => {
                let option = |(name, value): (_, Option<String>)| {
                    format!(" {name}={}", value.unwrap_or_default())
                };
                words.join(" ") + &options.into_iter().map(option).collect::<String>()
            }
            Err(error) => error.to_string(),
        };
        assert_eq!(text, expected, "{line}");
    }

    #[test]
    fn short_options_are_accepted_in_every_form_and_position() {
        check(&GET, "get -s /a -v 5", "get /a s= v=5");
        check(&GET, "get -sw /a", "get /a s= w=");
        check(&GET, "get -v5 /a", "get /a v=5");
        check(&GET, "get -v=5 /a", "get /a v=5");
        check(&GET, "get -v -5 /a", "get /a v=-5");
        check(&GET, "get -- -s", "get -s");
        check(&GET, "get -", "get -");
    }

    #[test]
    fn long_options_may_be_abbreviated() {
        for line in ["-rv -z 5 f", "-rvz5 f", "f --rec --verb --zxid=5", "-r -v -zx 5 f"] {
            check(&TXNLOG, line, "f r= v= z=5");
        }
        check(&TXNLOG, "-zxid17 f", "f z=17");
        check(&TXNLOG, "-z=5 -- -r", "-r z=5");
    }

    #[test]
    fn errors_have_the_messages_of_the_java_library() {
        check(&GET, "get -z /a", "Unrecognized option: -z");
        check(&GET, "get --s /a", "Unrecognized option: --s");
        check(&GET, "get -s=1 /a", "Unrecognized option: -s=1");
        check(&TXNLOG, "-rx f", "Unrecognized option: -rx");
        check(&TXNLOG, "--recover=1", "Unrecognized option: --recover=1");
        check(&GET, "get /a -v", "Missing argument for option: v");
        check(&GET, "get -v -s /a", "Missing argument for option: v");
        check(&TXNLOG, "-z --recover f", "Missing argument for option: z");
        check(&QUOTA, "q /a", "Missing required option: [-n number, -b bytes]");
        check(&COMPARE, "-d", "Missing required options: l, r");
        check(&COMPARE, "-l f", "Missing required option: r");
        check(
            &QUOTA,
            "q -n 1 -b 2 /a",
            "The option 'b' was specified but an option from this group has already been \
             selected: 'n'",
        );
    }
}
