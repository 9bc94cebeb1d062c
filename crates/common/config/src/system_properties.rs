//! The `-Dname=value` properties of the process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, io};

use bounded::Limit;

use crate::java_command::{JavaCommand, argument_file, is_main_class};
use crate::{Note, Origin, jvm_options, secrets, text, values};

/// Variables that a JVM reads before its command line, in its order. The last two are OpenJ9's.
const BEFORE_COMMAND_LINE: [&str; 4] =
    ["JAVA_TOOL_OPTIONS", "IBM_JAVA_OPTIONS", "OPENJ9_JAVA_OPTIONS", "JDK_JAVA_OPTIONS"];
/// The variable that overrides the command line.
const AFTER_COMMAND_LINE: &str = "_JAVA_OPTIONS";
/// Variables that the JVM reads itself. The others go through its launcher.
const READ_BY_JVM: [&str; 2] = ["JAVA_TOOL_OPTIONS", AFTER_COMMAND_LINE];
/// Variables that most JVMs do not read, so that nothing in them stops Java.
const READ_BY_OPENJ9: [&str; 2] = ["IBM_JAVA_OPTIONS", "OPENJ9_JAVA_OPTIONS"];

/// One property: its value and where it was set last.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Property {
    /// The value, as written.
    pub value: String,
    /// Where the value came from.
    pub origin: Origin,
}

/// Properties by full name (`zookeeper.snapCount`). Later settings replace earlier
/// ones in Java's order: `JAVA_TOOL_OPTIONS`, `JDK_JAVA_OPTIONS`, `SERVER_JVMFLAGS`, `JVMFLAGS`,
/// program arguments, `_JAVA_OPTIONS`, file.
#[derive(Debug, Clone, Default)]
pub struct SystemProperties {
    properties: BTreeMap<String, Property>,
    /// Properties of the Java platform: not settings, but files may refer to them.
    jvm: BTreeMap<String, Property>,
    /// The names of the flags without `=`.
    bare: Vec<String>,
    /// Every option as it was written, also an overridden one, and where it was given last.
    options: BTreeMap<String, Origin>,
    ignored: Vec<Note>,
    /// What follows each `-javaagent:`.
    agents: Vec<String>,
    /// The first options that could not be read, and why.
    unreadable: Option<(Origin, String)>,
    /// The first word that the JVM would not recognize as an option, and the message for it.
    unrecognized: Option<(Origin, String)>,
    /// `-XX:+IgnoreUnrecognizedVMOptions`.
    ignores_unrecognized: bool,
    /// The working directory, if the options are those of another process.
    other_directory: Option<PathBuf>,
    options_files: Vec<PathBuf>,
}

impl SystemProperties {
    /// From the texts of the two environment variables (`None` when unset) and the
    /// `-D` words among the program's arguments.
    pub fn new<'a>(
        server_jvmflags: Option<&str>,
        jvmflags: Option<&str>,
        arguments: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let variable = |name: &str| match name {
            "SERVER_JVMFLAGS" => server_jvmflags.map(str::to_owned),
            "JVMFLAGS" => jvmflags.map(str::to_owned),
            _ => None,
        };
        Self::default().read(variable, &["SERVER_JVMFLAGS", "JVMFLAGS"], arguments)
    }

    /// From this process's environment and the given `-D` arguments.
    pub fn from_process<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Self {
        Self::default().read(variable, &["SERVER_JVMFLAGS", "JVMFLAGS"], arguments)
    }

    /// As [`Self::from_process`], for other variables than this process's.
    pub fn of_server(variable: impl Fn(&str) -> Option<String>, options: &[String]) -> Self {
        Self::default().read(
            variable,
            &["SERVER_JVMFLAGS", "JVMFLAGS"],
            options.iter().map(String::as_str),
        )
    }

    /// As [`Self::of_server`], for another process, which runs in `directory`.
    pub fn of_other_process(
        directory: &Path,
        variable: impl Fn(&str) -> Option<String>,
        options: &[String],
    ) -> Self {
        let empty = Self { other_directory: Some(directory.to_owned()), ..Self::default() };
        empty.read(variable, &["SERVER_JVMFLAGS", "JVMFLAGS"], options.iter().map(String::as_str))
    }

    /// A client's properties: from its environment and the given `-D` arguments.
    pub fn from_client_process<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Self {
        Self::default().read(variable, &["CLIENT_JVMFLAGS", "JVMFLAGS"], arguments)
    }

    /// The same for an offline tool, which is neither server nor client.
    pub fn from_tool_process<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Self {
        Self::default().read(variable, &["JVMFLAGS"], arguments)
    }

    fn read<'a>(
        mut self,
        variable: impl Fn(&str) -> Option<String>,
        script_variables: &[&'static str],
        arguments: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let platform = [
            ("user.home", variable("HOME").or_else(|| variable("USERPROFILE"))),
            ("user.name", variable("USER").or_else(|| variable("USERNAME"))),
            ("user.dir", env::current_dir().ok().map(|dir| dir.display().to_string())),
            ("java.io.tmpdir", Some(env::temp_dir().display().to_string())),
            ("native.encoding", locale_encoding(&variable)),
            ("file.separator", Some(std::path::MAIN_SEPARATOR.to_string())),
        ];
        self.jvm.extend(platform.into_iter().filter_map(|(name, value)| {
            Some((name.to_owned(), Property { value: value?, origin: Origin::BuiltIn }))
        }));
        for name in BEFORE_COMMAND_LINE {
            self.add_jvm_variable(name, variable(name));
        }
        for name in script_variables {
            let words = jvm_options::split(&variable(name).unwrap_or_default());
            self.add_options(words, &Origin::Environment(name));
        }
        self.add_options(arguments.into_iter().map(str::to_owned), &Origin::Argument);
        self.add_jvm_variable(AFTER_COMMAND_LINE, variable(AFTER_COMMAND_LINE));
        if let Some((origin, reason)) = self.unrecognized.take()
            && !self.ignores_unrecognized
        {
            self.fail(&origin, reason);
        }
        self
    }

    /// Whether a property is `true`, in any case; anything else is false.
    pub fn is_true(&self, name: &str) -> bool {
        self.value(name).is_some_and(|value| values::lenient_bool(value.trim()))
    }

    /// The value of a property, by full name.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(|property| property.value.as_str())
    }

    /// The value that `${name}` stands for in a JAAS or logging file: like [`value`](Self::value),
    /// but including properties of the Java platform such as `user.home`.
    pub fn lookup(&self, name: &str) -> Option<&str> {
        self.value(name).or_else(|| Some(self.jvm_property(name)?.value.as_str()))
    }

    /// The default encoding of Java before 18: `file.encoding`, or else the locale's.
    pub fn java_encoding(&self) -> &str {
        match self.lookup("file.encoding") {
            None | Some("COMPAT") => self.lookup("native.encoding").unwrap_or("US-ASCII"),
            Some(named) => named,
        }
    }

    pub(crate) fn jvm_property(&self, name: &str) -> Option<&Property> {
        self.jvm.get(name)
    }

    pub(crate) fn jvm_properties(&self) -> impl Iterator<Item = (&str, &Property)> {
        self.jvm.iter().map(|(name, property)| (name.as_str(), property))
    }

    /// They may hold secrets.
    pub(crate) fn options(&self) -> &BTreeMap<String, Origin> {
        &self.options
    }

    pub(crate) fn is_bare(&self, name: &str) -> bool {
        self.bare.iter().any(|bare| bare == name)
    }

    /// Adds the properties of `other` that are not set here.
    pub fn complete(&mut self, other: Self) {
        for (name, property) in other.properties {
            self.properties.entry(name).or_insert(property);
        }
        for (name, property) in other.jvm {
            self.jvm.entry(name).or_insert(property);
        }
        self.bare.extend(other.bare);
        self.options.extend(other.options);
    }

    /// Options that could not be read, and why. They may have asked for authentication or TLS.
    pub fn unreadable_options(&self) -> Option<(&Origin, &str)> {
        self.unreadable.as_ref().map(|(origin, reason)| (origin, reason.as_str()))
    }

    /// The property with its origin, by full name.
    pub fn property(&self, name: &str) -> Option<&Property> {
        self.properties.get(name)
    }

    /// All properties in the order of their names.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Property)> {
        self.properties.iter().map(|(name, property)| (name.as_str(), property))
    }

    /// Sets or replaces a property.
    pub fn set(&mut self, name: impl Into<String>, value: impl Into<String>, origin: Origin) {
        self.properties.insert(name.into(), Property { value: value.into(), origin });
    }

    /// The jar and argument of each `-javaagent` flag. The argument may hold a secret.
    pub fn agents(&self) -> &[String] {
        &self.agents
    }

    /// The files that `@file` and `-XX:VMOptionsFile=file` have named.
    pub fn options_files(&self) -> &[PathBuf] {
        &self.options_files
    }

    /// Flags that only a JVM has a use for.
    pub fn ignored(&self) -> &[Note] {
        &self.ignored
    }

    fn add_jvm_variable(&mut self, name: &'static str, text: Option<String>) {
        let origin = Origin::Environment(name);
        let text = text.unwrap_or_default();
        match jvm_options::split_jvm_options(&text) {
            Some(words) => self.add_options(words, &origin),
            // The start goes on, so the other options must not be lost: they may ask for protection.
            None if is_one_of(&origin, &READ_BY_OPENJ9) => {
                self.add_options(text.split_whitespace().map(str::to_owned), &origin);
            }
            None => self.fail(&origin, "Unmatched quote. Close it or remove it".to_owned()),
        }
    }

    /// Adds options, and those of the files that they name.
    fn add_options(&mut self, options: impl IntoIterator<Item = String>, origin: &Origin) {
        let has_launcher = !is_one_of(origin, &READ_BY_JVM) && !is_one_of(origin, &READ_BY_OPENJ9);
        // Only the launcher expands `@file`. It does so first, so such a file may name an options file
        // of the JVM.
        let mut launched = Vec::new();
        let mut unrecognized = None;
        for option in options {
            match argument_file(&option).filter(|_| has_launcher).map(|path| self.read_file(path)) {
                Some(Ok(text)) => {
                    let words = jvm_options::split_argument_file(&text);
                    // The file may go on with the main class and its arguments.
                    launched.extend(words.into_iter().take_while(|word| !is_main_class(word)));
                }
                Some(Err(reason)) => self.fail(origin, reason),
                None => launched.push(option),
            }
        }
        if !has_launcher {
            unrecognized = first_unrecognized(&launched, "");
        } else if *origin != Origin::Argument {
            // A command line goes on with a class or a file, but a variable has options only.
            self.refuse_main_class(&launched, origin);
        }
        let mut words = Vec::new();
        for option in launched {
            let Some(path) = option.strip_prefix("-XX:VMOptionsFile=") else {
                words.push(option);
                continue;
            };
            match self.read_file(path).map(|text| jvm_options::split_jvm_options(&text)) {
                Ok(Some(from_file)) => {
                    unrecognized =
                        unrecognized.or(first_unrecognized(&from_file, &format!(" of {path:?}")));
                    words.extend(from_file);
                }
                Ok(None) => {
                    self.fail(origin, format!("Unmatched quote in {path:?}. Close it or remove it"))
                }
                Err(reason) => self.fail(origin, reason),
            }
        }
        if !is_one_of(origin, &READ_BY_OPENJ9) {
            self.note_unrecognized(unrecognized, &words, origin);
        }
        self.options.extend(words.iter().map(|word| (word.clone(), origin.clone())));
        self.add_words(words.iter().map(String::as_str), origin);
    }

    /// Fails on a word that the launcher would take for the main class.
    fn refuse_main_class(&mut self, words: &[String], origin: &Origin) {
        // An empty word is skipped like any option.
        let args = words.iter().map(|word| if word.is_empty() { "-" } else { word });
        let directory = self.other_directory.clone().unwrap_or_default();
        let rest = JavaCommand::parse(args, &directory).application;
        if !rest.is_empty() {
            self.fail(origin, no_option(words.len().saturating_sub(rest.len()), ""));
        }
    }

    /// Notes the message for a word that is no option, and whether the JVM is told to skip such words.
    fn note_unrecognized(&mut self, message: Option<String>, words: &[String], origin: &Origin) {
        if let Some(message) = message {
            self.unrecognized.get_or_insert((origin.clone(), message));
        }
        for word in words {
            match word.as_str() {
                "-XX:+IgnoreUnrecognizedVMOptions" => self.ignores_unrecognized = true,
                "-XX:-IgnoreUnrecognizedVMOptions" => self.ignores_unrecognized = false,
                _ => {}
            }
        }
    }

    /// The text of an options file, or the message for one that cannot be read.
    fn read_file(&mut self, path: &str) -> Result<String, String> {
        let file = self.other_directory.clone().unwrap_or_default().join(path);
        // What another process has read from a pipe is gone.
        let bytes = if self.other_directory.is_some() && file.exists() && !file.is_file() {
            Err(io::Error::other("it is not a regular file"))
        } else {
            bounded::read(&file, Limit::Config)
        };
        self.options_files.push(file);
        bytes.map(|bytes| text::decode(&bytes)).map_err(|error| {
            format!(
                "the options file {path:?} cannot be read: {error}. Correct the path or remove the \
                 option"
            )
        })
    }

    /// Stops the start, if that would stop Java. Otherwise the log says what is ignored.
    fn fail(&mut self, origin: &Origin, reason: String) {
        if is_one_of(origin, &READ_BY_OPENJ9) {
            self.ignore(&format!("a broken option ({reason})"), origin);
        } else {
            self.unreadable.get_or_insert((origin.clone(), reason));
        }
    }

    fn add_words<'a>(&mut self, words: impl IntoIterator<Item = &'a str>, origin: &Origin) {
        let mut words = words.into_iter().peekable();
        while let Some(word) = words.next() {
            if let Some(definition) = word.strip_prefix("-D") {
                if !definition.contains('=') {
                    self.bare.push(definition.to_owned());
                }
                self.define(definition, origin);
            } else if let Some(agent) = word.strip_prefix("-javaagent:") {
                if !self.agents.iter().any(|known| known == agent) {
                    self.agents.push(agent.to_owned());
                }
            } else if !word.is_empty() {
                self.ignore(&secrets::hide_in_text(word), origin);
                if JavaCommand::takes_value(word) {
                    words.next_if(|value| !value.starts_with('-'));
                }
            }
            // A secret with a blank and without quotes goes on in the next words.
            let name = word.split('=').next().unwrap_or(word);
            if secrets::is_secret(name) {
                while words.next_if(|next| !next.is_empty() && !next.starts_with('-')).is_some() {
                    self.ignore(&format!("the word after {}", secrets::hide_in_text(name)), origin);
                }
            }
        }
    }

    fn define(&mut self, definition: &str, origin: &Origin) {
        // `-Dname` without a value is set to the empty text.
        let (name, value) = definition.split_once('=').unwrap_or((definition, ""));
        // After a colon in place of `=`, a secret is part of the name.
        let name = secrets::hide_in_text(name);
        if !is_jvm_property(&name) {
            return self.set(name, value, origin.clone());
        }
        let shown = if secrets::is_secret(&name) {
            name.clone()
        } else {
            secrets::hide_in_text(definition)
        };
        // Digest logins depend on the encoding.
        if name != "file.encoding" {
            self.ignore(&format!("-D{shown}"), origin);
        }
        let property = Property { value: value.to_owned(), origin: origin.clone() };
        self.jvm.insert(name.into_owned(), property);
    }

    fn ignore(&mut self, word: &str, origin: &Origin) {
        let note = Note::JvmOnly { flag: word.to_owned(), origin: origin.clone() };
        // zkServer.sh gives the same flag by environment and by argument.
        if !self.ignored.iter().any(|known| known.is_jvm_flag(word)) {
            self.ignored.push(note);
        }
    }
}

fn is_one_of(origin: &Origin, variables: &[&str]) -> bool {
    matches!(origin, Origin::Environment(name) if variables.contains(name))
}

/// The message for the first word that the JVM would not take for an option.
fn first_unrecognized(words: &[String], place: &str) -> Option<String> {
    let index = words.iter().position(|word| !word.is_empty() && !word.starts_with('-'))?;
    Some(no_option(index, place))
}

/// The message for a word that stops Java too, such as an error message in place of the options. The
/// word is not shown, because it may be part of a secret.
fn no_option(index: usize, place: &str) -> String {
    let number = index + 1;
    format!(
        "word {number}{place} is no option. Remove it, or put quotes around a value with blanks"
    )
}

/// One byte that is not UTF-8 must not hide the other options of a variable.
fn variable(name: &str) -> Option<String> {
    env::var_os(name).map(|value| value.to_string_lossy().into_owned())
}

/// The encoding that the name of the locale has, as in `zh_CN.GBK`.
fn locale_encoding(variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    let mut names = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(variable);
    let name = names.find(|name| !name.is_empty())?;
    let (_, rest) = name.split_once('.')?;
    rest.split('@').next().map(str::to_owned)
}

/// Properties of the Java platform. `java.security.auth.login.config` and the
/// renegotiation switch are ZooKeeper settings and stay.
fn is_jvm_property(name: &str) -> bool {
    const PREFIXES: [&str; 9] =
        ["com.sun.", "java.", "javax.", "jdk.", "sun.", "user.", "file.", "os.", "io.netty."];
    const ALSO: [&str; 5] = ["log4j.", "log4j2.", "logback.", "awt.", "networkaddress."];
    crate::keys::by_property(name).is_none()
        && PREFIXES.iter().chain(&ALSO).any(|prefix| name.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn true_is_true_in_any_case() {
        let words = ["-Da=true", "-Db=TRUE ", "-Dc=yes", "-Dd"];
        let properties = SystemProperties::new(None, None, words);
        assert_eq!(
            ["a", "b", "c", "d", "e"].map(|name| properties.is_true(name)),
            [true, true, false, false, false]
        );
    }

    #[test]
    fn later_places_win() {
        let properties = SystemProperties::new(
            Some("-Dzookeeper.a=1 -Dzookeeper.b=1 -Dzookeeper.c=1"),
            Some("-Dzookeeper.b=2 -Dzookeeper.c=2"),
            ["-Dzookeeper.c=3"],
        );
        let values: Vec<_> = properties.iter().map(|(_, p)| p.value.as_str()).collect();
        assert_eq!(values, ["1", "2", "3"]);
        assert_eq!(
            properties.property("zookeeper.b").expect("b").origin,
            Origin::Environment("JVMFLAGS")
        );
    }

    #[test]
    fn the_variables_of_the_jvm_surround_the_command_line() {
        let order = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "JVMFLAGS", "", "_JAVA_OPTIONS"];
        // Each place sets its own property and those of all later places.
        let flags = |place: usize| (place..5).map(move |name| format!("-Dp{name}={place}"));
        let variable = |name: &str| {
            let place = order.iter().position(|known| *known == name)?;
            Some(flags(place).collect::<Vec<_>>().join(" "))
        };
        let arguments: Vec<String> = flags(3).collect();
        let properties = SystemProperties::default().read(
            variable,
            &["JVMFLAGS"],
            arguments.iter().map(String::as_str),
        );
        let values: Vec<_> = properties.iter().map(|(_, p)| p.value.as_str()).collect();
        assert_eq!(values, ["0", "1", "2", "3", "4"]);
    }

    #[test]
    fn javas_encoding_is_that_of_the_flag_or_of_the_locale() {
        for (locale, flag, wanted) in [
            ("", "", "US-ASCII"),
            ("POSIX", "", "US-ASCII"),
            ("de_DE.ISO-8859-15@euro", "", "ISO-8859-15"),
            ("zh_CN.GBK", "-Dfile.encoding=COMPAT", "GBK"),
            ("zh_CN.GBK", "-Dfile.encoding=UTF-8", "UTF-8"),
        ] {
            let variable = |name: &str| (name == "LANG").then(|| locale.to_owned());
            let properties = SystemProperties::of_server(variable, &[flag.to_owned()]);
            assert_eq!(properties.java_encoding(), wanted, "{locale} {flag}");
        }
    }

    #[test]
    fn a_definition_without_a_value_is_empty() {
        let properties = SystemProperties::new(None, None, ["-Dzookeeper.x", "-Dzookeeper.y=a=b"]);
        assert_eq!(properties.value("zookeeper.x"), Some(""));
        assert_eq!(properties.value("zookeeper.y"), Some("a=b"));
    }

    #[test]
    fn jvm_flags_are_noted_once_and_take_their_argument_along() {
        let properties = SystemProperties::new(
            Some("-Xmx1000m -cp /a:/b --add-opens java.base/x=y -Dzookeeper.skipACL=yes"),
            Some("-Xmx1000m -XX:+UseG1GC -Dcom.sun.management.jmxremote"),
            [],
        );
        let notes: Vec<_> = properties.ignored().iter().map(ToString::to_string).collect();
        assert_eq!(
            notes,
            [
                "SERVER_JVMFLAGS: -Xmx1000m is ignored: JVM only",
                "SERVER_JVMFLAGS: -cp is ignored: JVM only",
                "SERVER_JVMFLAGS: --add-opens is ignored: JVM only",
                "JVMFLAGS: -XX:+UseG1GC is ignored: JVM only",
                "JVMFLAGS: -Dcom.sun.management.jmxremote is ignored: JVM only",
            ]
        );
        assert_eq!(properties.value("zookeeper.skipACL"), Some("yes"));
    }

    #[test]
    fn java_platform_properties_that_zookeeper_reads_stay() {
        let properties =
            SystemProperties::new(None, None, ["-Djava.security.auth.login.config=/jaas"]);
        assert_eq!(properties.value("java.security.auth.login.config"), Some("/jaas"));
    }
}
