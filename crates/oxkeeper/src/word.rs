use std::io::{self, Write};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use command_line::{Failure, Output, Settings, TargetArgs, block_on, exit_code, parse_servers};
use serde_json::json;

/// The timeout of Java's tool.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The first byte of the record with which a TLS port refuses plain text.
const TLS_ALERT: char = '\u{15}';

#[derive(Debug, Args)]
pub(crate) struct Command {
    /// WORD, such as srvr, mntr or ruok. Or as for Java's tool: HOST PORT WORD [true], where true
    /// means TLS with the key stores named in CLIENT_JVMFLAGS
    #[arg(required = true, num_args = 1..=4, value_name = "ARG")]
    args: Vec<String>,
    #[command(flatten)]
    target: TargetArgs,
}

impl Command {
    pub(crate) fn run(mut self) -> ExitCode {
        let output = Output { name: "4lw", is_json: self.target.json, is_quiet: false };
        let has_options =
            self.target.settings != Settings::default() || self.target.context.is_some();
        let (word, is_secure) = match (&self.args[..], Word::from_args(&self.args)) {
            ([word], _) => (word.clone(), false),
            (_, Some(Ok(word))) if !has_options && !output.is_json => return word.run(&[]),
            (_, Some(Ok(word))) => {
                self.target.settings.servers.push(word.address());
                (word.word, word.secure.eq_ignore_ascii_case("true"))
            }
            (_, problem) => {
                let usage = || "give WORD, or HOST PORT WORD".to_owned();
                output.failure(&Failure::invalid(
                    problem.and_then(Result::err).unwrap_or_else(usage),
                ));
                return exit_code::USAGE.into();
            }
        };
        self.target.settings.tls = self.target.settings.tls.or(is_secure.then_some(true));
        let asked = block_on(self.ask_all(&word, output));
        asked.map_or_else(
            |failure| {
                output.failure(&failure);
                failure.exit_code.unwrap_or(exit_code::FAILURE).into()
            },
            |()| ExitCode::SUCCESS,
        )
    }

    async fn ask_all(&self, word: &str, output: Output) -> Result<(), Failure> {
        let port = self.target.resolve()?.client_port(output).await?;
        let (servers, mut problems) = (parse_servers(&port.servers)?, Vec::new());
        for server in &servers {
            match port.ask(server, word).await {
                Ok(answer) if answer.is_empty() => {
                    problems.push(format!("{server} does not know {word}"))
                }
                Ok(answer) if answer.trim_end().ends_with("not in the whitelist.") => {
                    problems.push(format!("{server} lacks {word} in 4lw.commands.whitelist"));
                }
                Ok(answer) => {
                    let heading =
                        if servers.len() > 1 { format!("== {server}\n") } else { String::new() };
                    let json = json!({ "server": server.to_string(), "answer": answer });
                    output.result(heading + answer.trim_end(), &json)?;
                }
                Err(why) => problems.push(format!("{server} {why}")),
            }
        }
        if problems.is_empty() { Ok(()) } else { Err(Failure::new(problems.join("; "))) }
    }
}

/// The arguments of Java's `FourLetterWordMain`.
#[derive(Debug)]
pub(crate) struct Word {
    host: String,
    port: u16,
    word: String,
    secure: String,
}

impl Word {
    /// `None` unless the number of arguments is one that Java's tool accepts.
    pub(crate) fn from_args(args: &[String]) -> Option<Result<Self, String>> {
        let ([host, port, word], secure) = (args.first_chunk()?, args.get(3..)?);
        let secure = match secure {
            [] => "false".to_owned(),
            [secure] => secure.clone(),
            _ => return None,
        };
        let number = port.parse().map_err(|_| format!("{port:?} is not a valid port"));
        let (host, word) = (host.clone(), word.clone());
        Some(number.map(|port| Word { host, port, word, secure }))
    }

    /// `flags` are TLS properties in addition to those of the environment.
    pub(crate) fn run(&self, flags: &[String]) -> ExitCode {
        match self.ask(flags) {
            Ok(answer) => {
                // Java terminates each line, then prints one more newline.
                let end = if answer.is_empty() || answer.ends_with('\n') { "" } else { "\n" };
                // The reader may have closed the pipe.
                let _ = writeln!(io::stdout(), "{answer}{end}");
                ExitCode::SUCCESS
            }
            Err(error) => {
                eprintln!("oxkeeper 4lw: {error}");
                ExitCode::FAILURE
            }
        }
    }

    fn ask(&self, flags: &[String]) -> Result<String, String> {
        let is_secure = self.secure.eq_ignore_ascii_case("true");
        let tls = is_secure.then(|| command_line::tls_for_words(flags)).transpose();
        let tls = tls.map_err(|error| format!("cannot set up TLS: {error}"))?;
        let answer = net::ask_word_with(&self.host, self.port, &self.word, TIMEOUT, tls);
        let has_alert = answer.as_ref().is_ok_and(|text| text.starts_with(TLS_ALERT));
        let was_closed =
            answer.as_ref().map_or_else(|error| !error.is_unreachable(), String::is_empty);
        if !is_secure && (has_alert || was_closed && self.speaks_tls()) {
            return Err(format!(
                "{} uses TLS; pass --tls-dir or --cacert, or add the argument true for the key \
                 stores in CLIENT_JVMFLAGS",
                self.address()
            ));
        }
        answer.map_err(|error| error.to_string())
    }

    fn speaks_tls(&self) -> bool {
        let Ok(servers) = parse_servers(&self.address()) else { return false };
        let Some(server) = servers.first() else { return false };
        matches!(block_on(async { Ok(command_line::speaks_tls(server).await) }), Ok(Some(true)))
    }

    fn address(&self) -> String {
        let Word { host, port, .. } = self;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }
}
