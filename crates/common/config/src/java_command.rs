//! The command line of `java`, as its launcher reads it.

use std::collections::VecDeque;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use bounded::Limit;

use crate::{jvm_options, text};

const CLASS_PATH_OPTIONS: [&str; 3] = ["-cp", "-classpath", "--class-path"];
const OTHER_OPTIONS_WITH_VALUE: [&str; 11] = [
    "-p",
    "--module-path",
    "--upgrade-module-path",
    "--add-exports",
    "--add-modules",
    "--add-opens",
    "--add-reads",
    "--enable-native-access",
    "--limit-modules",
    "--patch-module",
    "--source",
];

/// The arguments of `java`, with each `@file` replaced by its content.
#[derive(Debug, Default)]
pub struct JavaCommand {
    /// The options of one word. An `@file` that cannot be read stays among them, so that
    /// [`SystemProperties`](crate::SystemProperties) reports it.
    pub options: Vec<String>,
    /// The last class path that an option names.
    pub class_path: Option<String>,
    /// The main class and its arguments.
    pub application: Vec<OsString>,
}

impl JavaCommand {
    /// Whether the value of this option of `java` is the next argument.
    pub fn takes_value(option: &str) -> bool {
        Self::takes_class_path(option) || OTHER_OPTIONS_WITH_VALUE.contains(&option)
    }

    /// Whether the argument after this option of `java` is the class path.
    pub fn takes_class_path(option: &str) -> bool {
        CLASS_PATH_OPTIONS.contains(&option)
    }

    /// `args` follow the name of the program, which runs in `directory`.
    pub fn parse(args: impl IntoIterator<Item = impl Into<OsString>>, directory: &Path) -> Self {
        let mut command = JavaCommand::default();
        let mut args = args.into_iter().map(Into::<OsString>::into);
        let mut awaiting_value: Option<String> = None;
        while let Some(arg) = args.next() {
            let mut words = expand(arg, directory);
            while let Some(word) = words.pop_front() {
                let text = word.to_string_lossy().into_owned();
                if let Some(option) = awaiting_value.take().filter(|_| !text.starts_with('-')) {
                    if Self::takes_class_path(&option) {
                        command.class_path = Some(text);
                    }
                } else if Self::takes_value(&text) {
                    awaiting_value = Some(text);
                } else if text.starts_with(['-', '@']) {
                    command.add_option(text);
                } else {
                    command.application = [word].into_iter().chain(words).chain(args).collect();
                    return command;
                }
            }
        }
        command
    }

    fn add_option(&mut self, option: String) {
        if let Some(("--class-path" | "-Djava.class.path", path)) = option.split_once('=') {
            self.class_path = Some(path.to_owned());
        }
        self.options.push(option);
    }
}

/// Whether an argument of `java` names one of Apache's servers.
pub fn is_main_class(word: impl AsRef<OsStr>) -> bool {
    word.as_ref().to_str().is_some_and(|word| {
        word.starts_with("org.apache.zookeeper.server.") && word.ends_with("Main")
    })
}

/// The file that an `@file` argument names. `@@` stands for a literal `@`.
pub(crate) fn argument_file(arg: &str) -> Option<&str> {
    arg.strip_prefix('@').filter(|path| !path.is_empty() && !path.starts_with('@'))
}

fn expand(arg: OsString, directory: &Path) -> VecDeque<OsString> {
    let file = arg.to_str().and_then(argument_file).map(|path| directory.join(path));
    // Reading another process's pipe would block.
    let Some(bytes) =
        file.filter(|file| file.is_file()).and_then(|file| bounded::read(file, Limit::Config).ok())
    else {
        return VecDeque::from([arg]);
    };
    jvm_options::split_argument_file(&text::decode(&bytes)).into_iter().map(Into::into).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn argument_files_are_expanded_in_place_up_to_the_main_class() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("path"), "a.jar -Db=2").unwrap();
        fs::write(dir.path().join("main"), "--add-opens x/y=z -Dc=3 Main first").unwrap();
        let args = "-Da=1 -cp @path @missing @main @path -Dd=4".split(' ');
        let command = JavaCommand::parse(args, dir.path());
        assert_eq!(command.options, ["-Da=1", "-Db=2", "@missing", "-Dc=3"]);
        assert_eq!(command.class_path.as_deref(), Some("a.jar"));
        assert_eq!(command.application, ["Main", "first", "@path", "-Dd=4"]);
    }
}
