//! The overview of `oxkeeper --help`, the short help of `-h`, and the
//! commands that other tools' verbs stand for.

use std::fmt::Write as _;

use clap::{Arg, Args, Command};
use command_line::TargetArgs;

const GROUPS: [(&str, &str); 9] = [
    ("Nodes", "get set edit create ls rm stat acl watch txn cli"),
    ("Subtrees", "tree du find cp mv export import diff"),
    ("Coordination", "lock elect register discover config id"),
    (
        "Servers",
        "server ensemble status console member settings migrate doctor top events limit session 4lw bench",
    ),
    ("Security", "user role access"),
    ("History and backup", "changes history undelete backup restore"),
    ("Data files", "purge txnlog snapshot snapshot-compare snapshot-summary accept-data-loss"),
    ("Settings", "context tls completions"),
    ("About", "version"),
];

const EXAMPLES: &str = "\
Examples:
  oxkeeper                              a server on 127.0.0.1:2181 with its data in ./oxkeeper-data
  oxkeeper server conf/zoo.cfg          a server with an existing ZooKeeper configuration
  oxkeeper create -p /app/config v1     write a node
  oxkeeper get /app/config              read it
  oxkeeper --servers zk1:2181 status    the leader and the members of another ensemble
  oxkeeper lock /a -- ./job.sh          run a command while holding a lock
  oxkeeper backup --to /backup/zk       back up a server; `oxkeeper restore` reads it

Commands that reach a server take --servers, --admin, --auth, --tls-dir and --context,
before or after the verb. `oxkeeper COMMAND --help` has the rest.";

const SHARED_OPTIONS: &str =
    "Shared options: --servers, --auth, --tls-dir, --json and more; see --help";

/// In `-h` of every command, one line takes the place of the shared options.
pub(crate) fn shortened(command: Command) -> Command {
    shorten(command, &TargetArgs::augment_args(Command::new("")), false)
}

/// A subcommand `inherits` the shared options of its parent, but clap adds them only later.
fn shorten(mut command: Command, shared: &Command, inherits: bool) -> Command {
    let is_shared = |arg: &Arg| {
        let mut options = shared.get_arguments();
        options.any(|option| option.get_id() == arg.get_id() && option.get_help() == arg.get_help())
    };
    let has_shared =
        inherits || command.get_arguments().any(|arg| arg.get_id() == "servers" && is_shared(arg));
    if has_shared {
        let examples = command.get_after_help().cloned().unwrap_or_default();
        let long = command.get_after_long_help().unwrap_or(&examples).clone();
        command = command
            .mut_args(|arg| if is_shared(&arg) { arg.hide_short_help(true) } else { arg })
            .after_help(format!("{SHARED_OPTIONS}\n\n{examples}"))
            .after_long_help(long);
    }
    command.mut_subcommands(|below| shorten(below, shared, has_shared))
}

pub(crate) fn grouped(command: Command) -> Command {
    let mut groups = String::new();
    for (heading, names) in GROUPS {
        // Writing to a string cannot fail.
        let _ = writeln!(groups, "{heading}:");
        for name in names.split(' ') {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let _ = writeln!(
                groups,
                "  {name:<17} {}",
                about.map(ToString::to_string).unwrap_or_default()
            );
        }
        groups.push('\n');
    }
    command.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}Options:\n{{options}}\n\n{EXAMPLES}\n"
    ))
}

/// What to type instead of a verb of the shell, of etcdctl or of a Unix shell.
pub(crate) fn synonym(word: &str) -> Option<String> {
    let command = match word {
        "cat" | "read" => "get",
        "put" | "write" => "set",
        "mkdir" | "touch" => "create",
        "list" | "dir" => "ls",
        "delete" | "del" | "remove" => "rm",
        "deleteall" | "rmr" => "rm -r",
        "health" => "status",
        "members" | "reconfig" => "member",
        "start" | "serve" | "run" => "server",
        "shell" => "cli",
        "srvr" | "ruok" | "mntr" => return Some(format!("4lw {word}")),
        "getAcl" => "acl get",
        "setAcl" => "acl set",
        "multi" => "txn",
        "copy" => "cp",
        "move" | "rename" => "mv",
        "sync" | "setquota" | "listquota" | "delquota" | "whoami" => {
            return Some(format!("cli {word}"));
        }
        _ => return None,
    };
    Some(command.to_owned())
}
