//! Walks the tree of commands, and checks that they are one program.

use std::any::TypeId;
use std::time::Duration;

use clap::{Arg, Args, Command, CommandFactory};
use command_line::{Moment, TargetArgs};

use crate::cli::Cli;

/// These reach no server. The shell has Java's syntax, and takes the shared options itself.
const OTHERS: &str = "server ensemble tls cli version purge txnlog snapshot snapshot-compare \
                      snapshot-summary accept-data-loss completions await-start write-config help";
/// Numbers that are no amounts, and `bench --timeout-ms`, which has its unit in its name.
const PLAIN_NUMBERS: &str = "id ids member epoch above_epoch pid version admin_port timeout_ms";

/// Each command that reaches a server, at any depth, with its full name.
fn commands() -> Vec<(String, Command)> {
    let mut root = crate::help::shortened(Cli::command());
    root.build();
    let mut found: Vec<_> = vec![(String::new(), root)];
    let mut at = 0;
    while let Some((name, command)) = found.get(at).cloned() {
        let reaches_server = |it: &&Command| OTHERS.split(' ').all(|other| other != it.get_name());
        let below = command.get_subcommands().filter(reaches_server);
        found.extend(below.map(|it| (format!("{name} {}", it.get_name()), it.clone())));
        at += 1;
    }
    found.split_off(1)
}

fn accepts(arg: &Arg, text: &str) -> bool {
    let alone = Arg::new("x").long("x").value_parser(arg.get_value_parser().clone());
    Command::new("").arg(alone).try_get_matches_from(["", &format!("--x={text}")]).is_ok()
}

#[test]
fn every_command_refuses_the_slips_that_cost_data() {
    // These neither change an existing node nor give access to one.
    let may_end_with_slash =
        ["get", "ls", "stat", "watch", "create", "tree", "du", "export", "diff"];
    let mut unguarded = Vec::new();
    let mut checked = 0;
    for (name, command) in commands() {
        let verb = name.split_whitespace().next().unwrap();
        for arg in command.get_arguments() {
            let slip = match arg.get_id().as_str() {
                "path" | "base_path" if !may_end_with_slash.contains(&verb) => "/tenants/",
                "value" => "-",
                // A push only reads its directory.
                "dir" | "data_dir" | "data_log_dir" if name != " config push" => "s3:/bucket",
                _ => continue,
            };
            if accepts(arg, slip) {
                unguarded.push(format!("{name}: {slip}"));
            }
            checked += 1;
        }
    }
    assert!(unguarded.is_empty() && checked > 15, "{unguarded:?} of {checked}");
}

#[test]
fn every_command_that_reaches_a_server_has_the_shared_options() {
    let shared = TargetArgs::augment_args(Command::new(""));
    assert!(commands().len() > 30);
    for (name, command) in commands() {
        for wanted in shared.get_arguments() {
            let is_same =
                |arg: &Arg| arg.get_id() == wanted.get_id() && arg.get_help() == wanted.get_help();
            assert!(command.get_arguments().any(is_same), "{name} lacks {}", wanted.get_id());
        }
    }
}

#[test]
fn short_help_has_one_line_for_the_shared_options() {
    for (name, mut command) in commands() {
        let short = command.render_help().to_string();
        let long = command.render_long_help().to_string();
        assert!(
            short.contains("Shared options") && !short.contains("--cacert <"),
            "{name}: {short}"
        );
        assert!(!short.contains("Connection:"), "{name}: {short}");
        assert!(!long.contains("Shared options") && long.contains("--cacert <"), "{name}: {long}");
        assert_eq!(short.contains("Examples:"), long.contains("Examples:"), "{name}");
    }
}

#[test]
fn values_of_one_kind_have_one_grammar() {
    let amounts = [
        TypeId::of::<Duration>(),
        TypeId::of::<Moment>(),
        TypeId::of::<usize>(),
        TypeId::of::<u64>(),
        TypeId::of::<u32>(),
        TypeId::of::<u16>(),
        TypeId::of::<i64>(),
        TypeId::of::<i32>(),
        TypeId::of::<f64>(),
    ];
    let mut checked = 0;
    for (name, command) in commands() {
        for arg in command.get_arguments() {
            let (id, parser) = (arg.get_id().as_str(), arg.get_value_parser());
            let kind = arg.get_value_names().map_or("", |names| names[0].as_str());
            let (good, bad): (&[&str], &[&str]) = match (kind, id) {
                // A bare number was mostly meant as a count of backups.
                ("DURATION", "keep") => (&["7200", "1.5h", "1m30s"], &["3", "5 parsecs"]),
                // Other tools count days here; as seconds, credentials and nodes would go almost at once.
                ("DURATION", "expires" | "keep_old" | "valid" | "older_than") => {
                    (&["90d", "1.5h", "1h30m", "7200s"], &["90", "7200", "-1", "5 parsecs"])
                }
                // The setting counts milliseconds, so a bare number would be ambiguous.
                ("DURATION", "threshold") => (&["2s", "1500ms", "0m2s"], &["20", "-1", "soon"]),
                ("TIME", _) => {
                    (&["@1772375400", "2026-03-01T14:30:00Z", "2h ago"], &["0x1a", "soon"])
                }
                ("DURATION", _) => {
                    (&["2", "1.5", "2s", "1500ms", "0m2s"], &["-1", "soon", "5 parsecs"])
                }
                ("SIZE", _) => (&["512", "1.5m", "10Mi", "1GB"], &["-1", "1x", "5%"]),
                ("COUNT", _) => (&["7", "1_0", "0.01k"], &["-1", "1.5", "many"]),
                ("MOMENT", _) => {
                    (&["0x1a", "26", "@1772375400", "2026-03-01T14:30:00Z", "2h ago"], &["soon"])
                }
                _ => {
                    let is_amount = amounts.iter().any(|it| parser.type_id() == *it);
                    let is_plain = PLAIN_NUMBERS.split(' ').any(|plain| plain == id);
                    assert!(!is_amount || is_plain, "{name}: {id} has a parser of its own");
                    continue;
                }
            };
            let accepts = |text: &&str| accepts(arg, text);
            assert!(good.iter().all(accepts) && !bad.iter().any(accepts), "{name}: {id}");
            checked += 1;
        }
    }
    assert!(checked > 50, "{checked}");
}

#[test]
fn follow_is_accepted_wherever_a_command_can_keep_running() {
    for (name, command) in commands() {
        let has = |long: &str| {
            let is_named =
                |arg: &Arg| arg.get_long_and_visible_aliases().is_some_and(|it| it.contains(&long));
            command.get_arguments().any(is_named)
        };
        assert!(has("follow") || !(has("watch") || has("observe") || name == " watch"), "{name}");
    }
}

#[test]
fn the_overview_lists_every_command() {
    let overview = crate::help::grouped(Cli::command()).render_help().to_string();
    for command in Cli::command().get_subcommands().filter(|it| !it.is_hide_set()) {
        assert!(
            overview.contains(&format!("\n  {} ", command.get_name())),
            "{}",
            command.get_name()
        );
    }
}

#[test]
fn a_jvm_option_does_not_swallow_the_configuration() {
    for line in ["--source zoo.cfg", "--add-opens zoo.cfg -Da=1", "--add-opens a/b=c zoo.cfg"] {
        let args: Vec<_> = line.split(' ').map(str::to_owned).collect();
        assert_eq!(crate::serve::split_args(&args).1, ["zoo.cfg"], "{line}");
    }
}
