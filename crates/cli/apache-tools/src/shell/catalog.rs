//! Every command: its usage text and its grammar.

use command_line::closest_name;

use crate::commons_cli::{Arguments, Grammar, Opt, flag, value};
use crate::shell::console::Console;
use crate::shell::examples::example;
use crate::shell::failure::Failure;

/// A command of the shell.
#[derive(Debug)]
pub(crate) struct Command {
    pub name: &'static str,
    /// What follows the name where syntax is shown.
    pub syntax: &'static str,
    grammar: Grammar,
    /// How many words there must be, the name included.
    words: std::ops::RangeInclusive<usize>,
    /// Whether the options are listed below the syntax.
    lists_options: bool,
    deprecated_form: Option<DeprecatedForm>,
    /// For commands that the Java shell does not have.
    pub help: Option<&'static str>,
}

/// A third word that meant something before 3.5.
#[derive(Debug)]
struct DeprecatedForm {
    old: &'static str,
    new: &'static str,
    /// The word stands for `-w`; else it is ignored.
    means_watch: bool,
}

const ANY: usize = usize::MAX;

const fn command(name: &'static str, syntax: &'static str, words_min: usize) -> Command {
    Command {
        name,
        syntax,
        grammar: Grammar::new(&[]),
        words: words_min..=ANY,
        lists_options: false,
        deprecated_form: None,
        help: None,
    }
}

const fn with(mut command: Command, options: &'static [Opt]) -> Command {
    command.grammar.options = options;
    command
}

const fn deprecated_watch(mut command: Command, old: &'static str, new: &'static str) -> Command {
    command.deprecated_form = Some(DeprecatedForm { old, new, means_watch: true });
    command
}

const fn extension(mut command: Command, help: &'static str) -> Command {
    command.help = Some(help);
    command
}

/// Options that the Java shell lacks have long names, and stay out of the messages that copy its.
const FILE: Opt = value("file", "read the data from this file; - is standard input").long("file");
const YES: Opt = flag("yes", "do not ask if the path is /").long("yes");
const RAW: Opt = flag("raw", "print the data exactly, and nothing else").long("raw");

const PAGE_SIZE: Opt =
    value("page-size", "read the children in pages of this many").long("page-size");

const ADD_WATCH: &str = "[-m mode] path # optional mode is one of [PERSISTENT, \
                         PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE";
const RECONFIG: &str = "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;\
                        port3[,...]*]] | [-add serverId=host:port1:port2;port3[,...]]* \
                        [-remove serverId[,...]*]";

/// In the order in which they are shown.
pub(crate) static COMMANDS: &[Command] = &[
    Command { words: 2..=2, ..with(command("addWatch", ADD_WATCH, 2), &[value("m", "")]) },
    command("addauth", "scheme auth", 2),
    command("close", "", 1),
    with(
        command("config", "[-c] [-w] [-s]", 1),
        &[flag("s", "stats"), flag("w", "watch"), flag("c", "client connection string")],
    ),
    command("connect", "host:port", 1),
    with(
        command("create", "[-s] [-e] [-c] [-t ttl] path [data] [acl]", 2),
        &[
            flag("e", "ephemeral"),
            flag("s", "sequential"),
            flag("c", "container"),
            value("t", "ttl"),
            flag("p", "create missing parents"),
            FILE,
        ],
    ),
    Command {
        deprecated_form: Some(DeprecatedForm {
            old: "delete path [version]",
            new: "delete [-v version] path",
            means_watch: false,
        }),
        ..with(command("delete", "[-v version] path", 2), &[value("v", "version")])
    },
    with(command("deleteall", "path [-b batch size]", 2), &[value("b", "batch size"), YES]),
    Command {
        grammar: Grammar {
            options: &[
                flag("n", "num soft quota"),
                flag("b", "bytes soft quota"),
                flag("N", "num hard quota"),
                flag("B", "bytes hard quota"),
            ],
            is_exclusive: true,
            is_required: false,
        },
        ..command("delquota", "[-n|-b|-N|-B] path", 2)
    },
    extension(
        Command { words: 3..=3, ..command("diff", "path other", 3) },
        "compare a subtree with a file of export, or with another server's (host:port/path)",
    ),
    extension(
        with(
            Command { words: 2..=3, ..command("export", "[-s snapshot] [--yes] path [file]", 2) },
            &[
                value("s", "read it from this snapshot file, not from the server"),
                flag("y", "do not ask before replacing a file that is no export").long("yes"),
            ],
        ),
        "write a subtree as JSON, one node a line",
    ),
    extension(
        with(
            command("find", "path [-name pattern] [-data text] [-e]", 2),
            &[
                value("name", "match names; * is any text, ? any character"),
                value("data", "match data that contains this text"),
                flag("e", "ephemerals only"),
            ],
        ),
        "print the nodes of a subtree that match",
    ),
    Command {
        lists_options: true,
        ..deprecated_watch(
            with(
                command("get", "[-s] [-w] [-b] [-x] path", 2),
                &[
                    flag("s", "Print znode stats additionally"),
                    flag("w", "Watch for changes on the znode"),
                    flag("b", "Output data in base64 format"),
                    flag("x", "Output data in hexdump format"),
                    RAW,
                ],
            ),
            "get path [watch]",
            "get [-s] [-w] path",
        )
    },
    with(command("getAcl", "[-s] path", 2), &[flag("s", "stats")]),
    command("getAllChildrenNumber", "path", 2),
    command("getEphemerals", "path", 1),
    extension(command("help", "", 1), "this list"),
    command("history", "", 1),
    extension(
        with(
            Command {
                words: 2..=3,
                ..command("import", "[-f] [-n limit] [--prune] [--dry-run] [--yes] path [file]", 2)
            },
            &[
                flag("f", "overwrite the data and ACLs of existing nodes"),
                flag("y", "do not ask before opening protected nodes, or importing at /")
                    .long("yes"),
                value("n", "advance the sequence counter of a node by at most this (1000000)"),
                flag("prune", "delete the nodes that the file lacks").long("prune"),
                flag("dry-run", "only show what would change").long("dry-run"),
            ],
        ),
        "create the nodes of an export below a path; -f overwrites existing ones",
    ),
    command("listquota", "path", 2),
    deprecated_watch(
        with(
            command("ls", "[-s] [-w] [-R] path", 1),
            &[
                flag("?", "help"),
                flag("s", "stat"),
                flag("w", "watch"),
                flag("R", "recurse"),
                PAGE_SIZE,
            ],
        ),
        "ls path [watch]",
        "ls [-w] path",
    ),
    extension(
        Command { words: 1..=2, ..command("multi", "[file]", 1) },
        "apply the create, set, delete and check lines of a file as one transaction",
    ),
    command("printwatches", "on|off", 1),
    command("quit", "", 1),
    with(
        command("reconfig", RECONFIG, 1),
        &[
            flag("s", "stats"),
            value("v", "required current config version"),
            value("file", "path of config file to parse for membership"),
            value("members", "comma-separated list of config strings for non-incremental reconfig"),
            value("add", "comma-separated list of config strings for new servers"),
            value("remove", "comma-separated list of server IDs to remove"),
        ],
    ),
    command("redo", "cmdno", 1),
    with(
        command("removewatches", "path [-c|-d|-a] [-l]", 2),
        &[
            flag("c", "child watcher type"),
            flag("d", "data watcher type"),
            flag("p", "persistent watcher type"),
            flag("r", "persistent recursive watcher type"),
            flag("a", "any watcher type"),
            flag("l", "remove locally when there is no server connection"),
        ],
    ),
    Command {
        lists_options: true,
        ..with(
            command("set", "path data [-s] [-v version] [-b]", 3),
            &[
                flag("s", "Print znode stats additionally"),
                value("v", "Set with an expected version"),
                flag("b", "Supply data in base64 format"),
                FILE,
                YES,
            ],
        )
    },
    with(
        command("setAcl", "[-s] [-v version] [-R] path acl", 3),
        &[flag("s", "stats"), value("v", "version"), flag("R", "recursive"), YES],
    ),
    Command {
        grammar: Grammar {
            options: &[
                value("n", "num soft quota"),
                value("b", "bytes soft quota"),
                value("N", "num hard quota"),
                value("B", "bytes hard quota"),
            ],
            is_exclusive: true,
            is_required: true,
        },
        ..command("setquota", "-n|-b|-N|-B val path", 2)
    },
    deprecated_watch(
        with(command("stat", "[-w] path", 2), &[flag("w", "watch")]),
        "stat path [watch]",
        "stat [-w] path",
    ),
    command("sync", "path", 2),
    extension(
        with(
            command("top", "[-d seconds] [-n times]", 1),
            &[
                value("d", "refresh interval in seconds"),
                value("n", "exit after this many refreshes"),
            ],
        ),
        "show the status of all servers, refreshed until Ctrl-C",
    ),
    extension(
        with(command("tree", "[-L depth] path", 2), &[value("L", "levels to show")]),
        "draw a subtree",
    ),
    Command { words: 1..=1, ..command("version", "", 1) },
    extension(
        with(command("watch", "[-R] path", 2), &[flag("R", "the whole subtree")]),
        "print the events of a node and its children until Ctrl-C",
    ),
    command("whoami", "", 1),
];

/// The option that prints the usage of a command.
pub(crate) const HELP: &str = "--help";

/// The command with this name.
pub(crate) fn find(name: &str) -> Option<&'static Command> {
    COMMANDS.iter().find(|command| command.name == name)
}

/// The failure that shows how a command is used.
pub(crate) fn usage_error(name: &str) -> Failure {
    find(name).map_or_else(|| Failure::unknown_command(name), Command::usage_error)
}

/// What precedes the error for an unknown command: a suggestion, or the Java shell's usage text.
pub(crate) fn unknown_command_hint(name: &str, is_terminal: bool) -> String {
    let names = || COMMANDS.iter().map(|command| command.name);
    // `ls2` is a command that Apache removed, not a typo.
    let closest = closest_name(name, names()).filter(|_| name != "ls2");
    let at_terminal = || closest_name(&name.to_lowercase(), names()).filter(|_| is_terminal);
    match closest.or_else(at_terminal) {
        Some(closest) => format!("Did you mean '{closest}'? 'help' lists all commands."),
        None if is_terminal => "'help' lists all commands.".to_owned(),
        None => usage(),
    }
}

/// The list of its commands that the Java shell prints after an unknown one.
fn usage() -> String {
    let mut out =
        "ZooKeeper -server host:port -client-configuration properties-file cmd args".to_owned();
    for command in COMMANDS.iter().filter(|command| command.help.is_none()) {
        out += &format!("\n\t{} {}", command.name, command.syntax);
    }
    out
}

impl Command {
    /// Parses a command line that begins with this command.
    pub fn parse(&self, words: &[String], console: Console) -> Result<Arguments, Failure> {
        let read = |words: &[String]| {
            let parsed = self.grammar.parse(words);
            parsed.map_err(|error| Failure::new(format!("{}: {error}", error.java_class())))
        };
        let mut arguments = read(words)?;
        if !self.has_enough_words(&arguments) {
            return Err(self.usage_error());
        }
        if let Some(form) = self.deprecated_form.as_ref().filter(|_| arguments.words.len() > 2) {
            let DeprecatedForm { old, new, .. } = form;
            console.note(format!("'{old}' has been deprecated. Please use '{new}' instead."));
            if form.means_watch {
                let mut words = words.to_vec();
                words[2] = "-w".to_owned();
                arguments = read(&words)?;
            }
        }
        if self.has_enough_words(&arguments) { Ok(arguments) } else { Err(self.usage_error()) }
    }

    /// Whether a command line that begins with this command is valid and has this option.
    pub fn has_option(&self, words: &[String], name: &str) -> bool {
        self.grammar.parse(words).is_ok_and(|arguments| arguments.has(name))
    }

    /// `--file` takes the place of the data, which follows the path.
    fn has_enough_words(&self, arguments: &Arguments) -> bool {
        let count = arguments.words.len();
        self.words.contains(&(count + usize::from(arguments.has(FILE.name) && count > 1)))
    }

    /// The failure that shows the syntax.
    fn usage_error(&self) -> Failure {
        let syntax = format!("{} {}", self.name, self.syntax);
        Failure::new(if self.lists_options {
            format!("{syntax}\n{}", self.options())
        } else {
            syntax
        })
    }

    /// What `--help` behind the name shows.
    pub fn usage(&self) -> String {
        let purpose = self.help.map(|help| format!("{help}\n")).unwrap_or_default();
        let name = self.name;
        let syntax = self.syntax;
        let options = self.option_table(|_| true);
        format!("{name} {syntax}\n{purpose}{options}Example: {}", example(name))
    }

    /// The table of options as the Java shell prints it.
    pub fn options(&self) -> String {
        self.option_table(|option| option.long.is_none())
    }

    fn option_table(&self, is_listed: fn(&&Opt) -> bool) -> String {
        let mut options: Vec<&Opt> = self.grammar.options.iter().filter(is_listed).collect();
        options.sort_by_key(|option| option.name.to_lowercase());
        let left = |option: &Opt| {
            let hyphens = if option.long.is_some() { "--" } else { "-" };
            let name = option.long.unwrap_or(option.name);
            format!("{hyphens}{name}{}", if option.takes_value { " <arg>" } else { "" })
        };
        let width = options.iter().map(|option| left(option).len()).max().unwrap_or(0);
        options
            .iter()
            .map(|option| format!(" {:width$}   {}\n", left(option), option.help))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_in_the_order_of_javas_strings() {
        assert!(COMMANDS.is_sorted_by_key(|command| command.name));
    }

    #[test]
    fn the_syntax_of_set_lists_its_options() {
        assert_eq!(
            find("set").unwrap().usage_error().text,
            "set path data [-s] [-v version] [-b]\n\
             \x20-b         Supply data in base64 format\n\
             \x20-s         Print znode stats additionally\n\
             \x20-v <arg>   Set with an expected version\n"
        );
    }
}
