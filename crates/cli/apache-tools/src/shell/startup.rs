//! Parses the options with which the shell is started.

use std::time::Duration;

use clap::error::ErrorKind;
use command_line::TargetArgs;

use crate::shell::failure::Failure;
use crate::shell::{catalog, kafka_tls};

const SESSION_TIMEOUT: Duration = Duration::from_secs(30);

/// What `--help` says about the options.
pub const OPTIONS_HELP: &str = "\
Examples:
  oxkeeper cli                                  a shell on localhost:2181; start with help
  oxkeeper cli -server zk1:2181,zk2:2181 ls /   one command
  oxkeeper cli --json get -s /a                 JSON output
  oxkeeper cli get --raw /a                     only the data, for $(...)
  oxkeeper cli --fail-fast < script.txt         stop at the first command that fails

Options and commands are those of Apache's zkCli.sh:
  -server host:port[,host:port...][/chroot]   -timeout ms   -r (allow read-only servers)
  -waitforconnection   -client-configuration file

It also takes the options and variables of the other commands; see `oxkeeper get --help`:
  --servers --admin --auth --password-file --tls-dir --cacert --cert --key --tls --context";

/// Under which name the shell was started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Invocation {
    /// `oxkeeper cli`
    Oxkeeper,
    /// `zkCli.sh` or Java's main class. Scripts that were written for Apache ZooKeeper know nothing
    /// of contexts.
    Apache,
}

/// The words of the program's command line.
#[derive(Debug)]
pub(crate) struct Startup {
    pub invocation: Invocation,
    pub target: TargetArgs,
    /// Whether `-server` has no value, as after a script's variable that is not set.
    pub lacks_server: bool,
    pub read_only: bool,
    pub waits_for_connection: bool,
    pub is_json: bool,
    /// Whether a script ends at its first failure.
    pub fails_fast: bool,
    /// A command to run instead of reading some.
    pub command: Vec<String>,
    timeout: Option<String>,
}

impl Startup {
    /// Reads options up to the first operand. A missing value is reported and ends parsing, as in
    /// the Java shell.
    /// The options that all commands share may stand anywhere before `--`.
    pub fn parse(
        invocation: Invocation,
        words: impl IntoIterator<Item = String>,
    ) -> Result<Self, clap::Error> {
        let (shared, mut words) = take_shared_options(words.into_iter().collect());
        let mut startup = Startup {
            invocation,
            target: TargetArgs::parse("oxkeeper cli", shared)?,
            lacks_server: false,
            read_only: false,
            waits_for_connection: false,
            is_json: false,
            fails_fast: false,
            command: Vec::new(),
            timeout: None,
        };
        startup.target.ignores_implied_context = invocation == Invocation::Apache;
        startup.target.settings.properties.extend(kafka_tls::take_option(&mut words)?);
        let mut words = words.into_iter();
        while let Some(word) = words.next() {
            if !word.starts_with('-') {
                startup.command = std::iter::once(word).chain(words).collect();
                break;
            }
            let settings = &mut startup.target.settings;
            let mut value = || {
                let value = words.next();
                value.is_none().then(|| eprintln!("Error: no argument found for option {word}"));
                value
            };
            match word.as_str() {
                "-server" => match value() {
                    Some(servers) => settings.servers = vec![servers],
                    None => startup.lacks_server = true,
                },
                "-timeout" => startup.timeout = value().or(startup.timeout),
                "-client-configuration" => settings.client_configuration = value(),
                option => startup.set_flag(option)?,
            }
        }
        Ok(startup)
    }

    fn set_flag(&mut self, option: &str) -> Result<(), clap::Error> {
        match option {
            "-r" => self.read_only = true,
            "-waitforconnection" => self.waits_for_connection = true,
            "--json" => self.is_json = true,
            "--fail-fast" => self.fails_fast = true,
            option if option.starts_with("-D") => {
                self.target.settings.properties.push(option[2..].to_owned())
            }
            "--help" | "-help" | "-h" => {
                let command = clap::Command::new("oxkeeper cli").override_help(OPTIONS_HELP);
                command.no_binary_name(true).try_get_matches_from(["--help"])?;
            }
            // Java ignores all unknown options, and its scripts may have some. But behind one of
            // ours, or a mistyped address, the command would do what its user has not meant.
            option if self.invocation == Invocation::Apache && !resembles_our_option(option) => {}
            option => {
                let name = option.trim_start_matches('-').split('=').next().unwrap_or_default();
                let advice = match TargetArgs::similar_option(name) {
                    Some(meant) => format!("did you mean --{meant}?"),
                    None => "the options of a command follow its name; see --help".to_owned(),
                };
                let text = format!("unknown option '{name}'; {advice}\n");
                return Err(clap::Error::raw(ErrorKind::UnknownArgument, text));
            }
        }
        Ok(())
    }

    /// Whether the output is to hold nothing but the answer of one command. The Java shell also
    /// prints connection messages, which scripts written for it expect.
    pub fn prints_result_only(&self) -> bool {
        let command = self.command.first().and_then(|name| catalog::find(name));
        let wants_help = self.command.get(1).is_some_and(|word| word == catalog::HELP);
        let is_ours = command.is_some_and(|command| wants_help || command.help.is_some());
        let is_raw = command.is_some_and(|command| command.has_option(&self.command, "raw"));
        is_ours || is_raw || (self.is_json && !self.command.is_empty())
    }

    /// The session timeout.
    pub fn timeout(&self) -> Result<Duration, Failure> {
        let Some(text) = &self.timeout else {
            return Ok(self.target.session_timeout.unwrap_or(SESSION_TIMEOUT));
        };
        let timeout_ms: i32 = text.parse().map_err(|_| Failure::not_a_number(text))?;
        Ok(Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0)))
    }
}

fn resembles_our_option(option: &str) -> bool {
    option.starts_with("--") || option.starts_with("-dry") || option.contains('=')
}

/// The shared options, and the other words. The shell has a `--json` of its own.
fn take_shared_options(words: Vec<String>) -> (Vec<String>, Vec<String>) {
    let mut shared = Vec::new();
    let mut others = Vec::new();
    let mut rest = &words[..];
    while let Some(word) = rest.first() {
        let (to, len) = match (word.as_str(), TargetArgs::option_len(rest)) {
            ("--", _) => (&mut others, rest.len()),
            ("--json", _) | (_, None) => (&mut others, 1),
            (_, Some(len)) => (&mut shared, len),
        };
        to.extend_from_slice(&rest[..len]);
        rest = &rest[len..];
    }
    (shared, others)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Startup {
        Startup::parse(Invocation::Apache, line.split_whitespace().map(str::to_owned)).unwrap()
    }

    #[test]
    fn options_end_at_the_command() {
        let startup = parse("-server a:1/x -timeout 500 -r -unknown get -s /a");
        assert_eq!(
            (startup.target.settings.connect_string(), startup.read_only),
            (Some("a:1/x"), true)
        );
        assert_eq!(startup.timeout().unwrap(), Duration::from_millis(500));
        assert_eq!(startup.command, ["get", "-s", "/a"]);
        assert!(parse("--json").is_json);
        assert!(
            parse("--json get /a").prints_result_only() && parse("export /a").prints_result_only()
        );
        assert!(!parse("--json").prints_result_only() && !parse("get /a").prints_result_only());
    }

    #[test]
    fn shared_options_stand_before_or_after_the_command() {
        let startup = parse("--auth=ip set /a --servers a:1 --tls -- --key");
        assert_eq!(startup.command, ["set", "/a", "--", "--key"]);
        let settings = startup.target.settings;
        assert_eq!((settings.connect_string(), settings.tls), (Some("a:1"), Some(true)));
        assert_eq!(settings.auth, ["ip"]);
    }

    #[test]
    fn no_command_runs_behind_help_or_an_unknown_option() {
        let error = |invocation, option: &str| {
            let words = ["-server", "a:1", option, "deleteall", "/a"].map(str::to_owned);
            Startup::parse(invocation, words).unwrap_err().kind()
        };
        for invocation in [Invocation::Oxkeeper, Invocation::Apache] {
            for option in ["--dry-run", "-dry-run", "--bogus", "-server=b:1"] {
                assert_eq!(error(invocation, option), ErrorKind::UnknownArgument, "{option}");
            }
            for option in ["--help", "-help", "-h"] {
                assert_eq!(error(invocation, option), ErrorKind::DisplayHelp, "{option}");
            }
        }
        assert_eq!(error(Invocation::Oxkeeper, "-n"), ErrorKind::UnknownArgument);
    }

    #[test]
    fn a_missing_value_leaves_the_default() {
        assert!(!parse("-r -server").target.settings.has_address());
        assert!(parse("-timeout soon").timeout().is_err());
    }
}
