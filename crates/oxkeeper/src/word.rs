use std::io::{self, Write};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;

/// As long as Java's tool waits.
const PATIENCE: Duration = Duration::from_secs(5);

/// Asks a server with a four-letter word (`FourLetterWordMain`).
#[derive(Debug, Args)]
pub(crate) struct Word {
    /// Where the server is
    host: String,
    /// Its client port
    port: u16,
    /// What to ask, such as srvr, mntr or ruok
    word: String,
    /// Whether the port speaks TLS; the keys are those of CLIENT_JVMFLAGS
    #[arg(default_value = "false")]
    secure: String,
}

impl Word {
    /// `None` unless there are as many words as Java's tool takes.
    pub(crate) fn from_words(words: &[String]) -> Option<Result<Self, String>> {
        let ([host, port, word], secure) = (words.first_chunk()?, words.get(3..)?);
        let secure = match secure {
            [] => "false".to_owned(),
            [secure] => secure.clone(),
            _ => return None,
        };
        let number = port.parse().map_err(|_| format!("{port:?} is no port"));
        let (host, word) = (host.clone(), word.clone());
        Some(number.map(|port| Word { host, port, word, secure }))
    }

    /// `flags` are settings for TLS beside those of the environment.
    pub(crate) fn run(&self, flags: &[String]) -> ExitCode {
        match self.ask(flags) {
            Ok(answer) => {
                // Java ends every line and then the whole.
                let end = if answer.is_empty() || answer.ends_with('\n') { "" } else { "\n" };
                // Who reads it may have seen enough.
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
        let (host, port, word) = (&self.host, self.port, &self.word);
        let answer = if self.secure.eq_ignore_ascii_case("true") {
            let tls = cli::tls_for_words(flags).map_err(|error| format!("no TLS: {error}"))?;
            net::ask_word_tls(host, port, word, PATIENCE, tls)
        } else {
            net::ask_word(host, port, word, PATIENCE)
        };
        answer.map_err(|error| error.to_string())
    }
}
