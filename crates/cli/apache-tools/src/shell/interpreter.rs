//! Runs the shell's lines in a session.

use std::io::IsTerminal;
use std::pin::pin;
use std::time::Duration;

use client::{Client, ErrorCode, Identity, Options, State, Watcher};
use command_line::{ClientPort, Output, outage};
use serde_json::json;

use crate::shell::catalog::{self, COMMANDS, HELP};
use crate::shell::commands::{self, Context};
use crate::shell::connect_notice::ConnectNotice;
use crate::shell::console::{Console, event_text};
use crate::shell::failure::{Failure, Outcome};
use crate::shell::input::{Input, ReadResult};
use crate::shell::startup::Startup;
use crate::shell::tokenize;

/// How long the first prompt waits, so that it can show CONNECTED.
const FIRST_PROMPT_DELAY: Duration = Duration::from_millis(200);
/// A command waits at least this long for a connection, however short the session timeout.
const OUTAGE_MIN: Duration = Duration::from_secs(20);
/// How many earlier lines `history` prints.
const HISTORY_LINES_SHOWN: usize = 10;

/// A session, and what was typed so far.
pub(crate) struct Shell<'a> {
    startup: Startup,
    version: &'a str,
    console: Console,
    client: Client,
    watcher: Watcher,
    notice: ConnectNotice,
    port: ClientPort,
    login: Option<Identity>,
    history: Vec<String>,
    prints_watches: bool,
    /// The exit code of the last command.
    exit_code: u8,
    /// Whether the shell is interactive.
    is_terminal: bool,
}

/// Whether to read another line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Flow {
    Continue,
    Exit,
}

impl<'a> Shell<'a> {
    /// Begins to connect, and waits for the session with `-waitforconnection`.
    pub async fn start(
        startup: Startup,
        version: &'a str,
        console: Console,
    ) -> Result<Self, Failure> {
        let target = startup.target.resolve()?;
        // Java goes on with localhost, but a variable or a context may name any ensemble.
        if startup.lacks_server && !target.is_default() && !startup.target.settings.has_address() {
            return Err(Failure::new("-server names no server; give host:port[,host:port...]"));
        }
        if !startup.prints_result_only() {
            console.line(format!("Connecting to {}", target.name()));
        }
        // As in the Java shell, settings that cannot be read are a usage error.
        target.java_settings().map_err(|failure| Failure { exit_code: 2, ..failure.into() })?;
        let output = Output { name: "cli", is_json: console.is_json(), is_quiet: false };
        let port = target.client_port(output).await?;
        let login = port.settings.login().map_err(|failure| Failure::new(failure.message))?;
        let (client, watcher) = open(&startup, &port, login.clone())?;
        let is_terminal = startup.command.is_empty()
            && std::io::stdin().is_terminal()
            && std::io::stdout().is_terminal();
        let mut shell = Shell {
            prints_watches: !startup.prints_result_only(),
            notice: ConnectNotice::new(&client, &port),
            startup,
            version,
            console,
            client,
            watcher,
            port,
            login,
            history: Vec::new(),
            exit_code: 0,
            is_terminal,
        };
        shell.wait_for_connection().await?;
        Ok(shell)
    }

    /// Runs the command of the command line, or lines until there are no more. The exit code.
    ///
    /// The session is left to its timeout unless `quit` or `close` ends it, so that ephemerals
    /// outlive a program that made them and went.
    pub async fn run(mut self) -> u8 {
        if !self.startup.command.is_empty() {
            let words = std::mem::take(&mut self.startup.command);
            self.process(words).await;
            return self.exit_code;
        }
        self.console.line("Welcome to ZooKeeper!");
        let support = if self.is_terminal { "enabled" } else { "disabled" };
        self.console.line(format!("JLine support is {support}"));
        let mut input = Input::start(self.is_terminal);
        if self.is_terminal {
            let connected = tokio::time::timeout(FIRST_PROMPT_DELAY, self.client.connected());
            let _ = with_events(&mut self.watcher, Some(self.console), connected).await;
        }
        while let Some(line) = self.next_line(&mut input).await {
            if line.is_empty() {
                continue;
            }
            let words = tokenize::split(&line);
            self.history.push(line);
            if !words.is_empty() && self.process(words).await == Flow::Exit {
                break;
            }
        }
        self.exit_code
    }

    /// Waits for a line and shows events meanwhile.
    async fn next_line(&mut self, input: &mut Input) -> Option<String> {
        loop {
            input.request(self.prompt(), &self.client);
            loop {
                tokio::select! {
                    biased;
                    Some(event) = self.watcher.next() => {
                        if !self.prints_watches {
                            continue;
                        }
                        if self.console.is_json() || !input.print(event_text(&event) + "\n") {
                            self.console.event(&event);
                        }
                    }
                    notice = self.notice.wait() => {
                        if self.console.is_json() || !input.print(format!("{notice}\n")) {
                            self.console.warning(&notice);
                        }
                    }
                    line = input.next() => match line {
                        ReadResult::Text(line) => return Some(line),
                        ReadResult::Interrupted => break,
                        ReadResult::Refused(text) => {
                            let failure = Failure::new(text);
                            self.exit_code = failure.exit_code;
                            self.console.failure(&failure);
                            return None;
                        }
                        ReadResult::End => return None,
                    },
                }
            }
        }
    }

    fn prompt(&self) -> String {
        let state = match self.client.state() {
            State::Connecting => "CONNECTING",
            State::Connected => "CONNECTED",
            State::ConnectedReadOnly => "CONNECTEDREADONLY",
            State::AuthFailed => "AUTH_FAILED",
            State::Expired | State::Closed => "CLOSED",
        };
        format!("[zk: {}({state}) {}] ", self.port.servers, self.history.len())
    }

    async fn process(&mut self, words: Vec<String>) -> Flow {
        match self.command(&words).await {
            Ok(Flow::Exit) => Flow::Exit,
            Ok(Flow::Continue) => {
                self.exit_code = 0;
                Flow::Continue
            }
            Err(failure) => {
                self.exit_code = failure.exit_code;
                self.console.failure(&failure);
                let is_fatal = failure.is_fatal || self.startup.fails_fast;
                if is_fatal && !self.is_terminal { Flow::Exit } else { Flow::Continue }
            }
        }
    }

    /// Runs a command. As in the Java shell, the session is checked after built-in commands too.
    async fn command(&mut self, words: &[String]) -> Result<Flow, Failure> {
        let name = words[0].as_str();
        if let ([_, option], Some(command)) = (words, catalog::find(name))
            && option == HELP
        {
            self.console.line(command.usage());
            self.console.json(|| json!({ "name": name, "usage": command.usage() }));
            return Ok(Flow::Continue);
        }
        if self.builtin(name, words.get(1).map(String::as_str)).await? == Flow::Exit {
            return Ok(Flow::Exit);
        }
        // The Java shell reports neither a lost session nor lost output in its exit code.
        let is_strict = self.startup.fails_fast
            || catalog::find(name).is_some_and(|command| command.help.is_some() && name != "help");
        if !self.client.state().is_alive() {
            if is_strict {
                return Err(Failure::new("Not connected"));
            }
            self.console.line("Not connected");
            self.console.json(|| json!({ "connected": false }));
            return Ok(Flow::Continue);
        }
        if name == "close" {
            self.close().await;
            self.console.json(|| json!({ "connected": false }));
            return Ok(Flow::Continue);
        }
        let is_endless = matches!(name, "watch" | "top");
        let is_listing = matches!(name, "ls" | "find" | "tree") && self.history.is_empty();
        self.console.exit_on_closed_pipe(is_endless || is_listing);
        let outcome = self.run_command(words).await;
        self.console.exit_on_closed_pipe(false);
        let written = self.console.take_write_error();
        outcome?;
        if is_strict || self.console.is_json() {
            written?;
        }
        Ok(Flow::Continue)
    }

    /// Runs the command if it is a built-in, which needs no session.
    async fn builtin(&mut self, name: &str, word: Option<&str>) -> Result<Flow, Failure> {
        match (name, word) {
            ("quit" | "exit", _) => {
                self.close().await;
                return Ok(Flow::Exit);
            }
            ("redo", Some(number)) => return self.redo(number).await,
            ("connect", servers) => self.connect(servers).await?,
            ("help", _) => self.show_help(),
            ("history", _) => self.show_history(),
            ("printwatches", None) => {
                let state = if self.prints_watches { "on" } else { "off" };
                self.console.line(format!("printwatches is {state}"));
                self.console.json(|| json!({ "printwatches": self.prints_watches }));
            }
            ("printwatches", Some(word)) => self.prints_watches = word == "on",
            (name, _) if catalog::find(name).is_none() => {
                let is_terminal = self.is_terminal || std::io::stderr().is_terminal();
                self.console.note(catalog::unknown_command_hint(name, is_terminal));
                return Err(Failure::unknown_command(name));
            }
            _ => {}
        }
        Ok(Flow::Continue)
    }

    /// Runs a command that needs the session, and shows events meanwhile.
    async fn run_command(&mut self, words: &[String]) -> Outcome {
        let context = Context {
            port: &self.port,
            login: self.login.as_ref(),
            client: &self.client,
            watching: self.client.watching(&self.watcher),
            console: self.console,
            // The command of a command line is not in the history.
            stdin_is_script: !self.history.is_empty(),
            version: self.version,
            fails_fast: self.startup.fails_fast,
            invocation: self.startup.invocation,
        };
        let is_terminal = self.is_terminal;
        let is_endless = matches!(&*words[0], "watch" | "top");
        let changes_many = matches!(&*words[0], "deleteall" | "import");
        // The handler stays, so it would keep Ctrl-C from ending a script.
        let catches_ctrl_c = is_terminal || changes_many && !context.stdin_is_script;
        let patience = self.startup.timeout()?.max(OUTAGE_MIN);
        let client = &self.client;
        let command = async {
            tokio::select! {
                // Behind a firewall that drops packets, no attempt to connect fails.
                () = outage(client, patience), if !is_endless && !is_terminal => {
                    let error = client::Error::new(ErrorCode::ConnectionLoss);
                    // The request must not be sent later, after it was reported as failed.
                    Err(Failure { is_fatal: true, ..error.into() })
                }
                outcome = commands::run(&context, words) => outcome,
                // Only the command ends, not the shell.
                _ = tokio::signal::ctrl_c(), if catches_ctrl_c => {
                    let text = "Interrupted: a part of the nodes may be changed already";
                    let failure = Failure { exit_code: 130, ..Failure::new(text) };
                    if changes_many { Err(failure) } else { Ok(()) }
                }
            }
        };
        let console = self.prints_watches.then_some(self.console);
        let command = with_notice(&mut self.notice, self.console, command);
        let outcome = with_events(&mut self.watcher, console, command).await;
        match (outcome.as_ref().err().and_then(|failure| failure.code), self.client.trouble()) {
            (Some(ErrorCode::ConnectionLoss), Some(_)) => {
                self.console.note(self.notice.text().await)
            }
            (Some(ErrorCode::AuthFailed), Some(trouble)) => self.console.note(trouble),
            _ => {}
        }
        outcome
    }

    async fn redo(&mut self, number: &str) -> Result<Flow, Failure> {
        let number = decode(number).ok_or_else(|| Failure::not_a_number(number))?;
        // The last line is this very redo.
        let earlier = self.history.len().saturating_sub(1);
        let at = usize::try_from(number).ok().filter(|at| *at < earlier);
        let line = at.map(|at| self.history[at].clone());
        let line = line.ok_or_else(|| Failure::new("Command index out of range"))?;
        let words = tokenize::split(&line);
        if words.first().is_some_and(|name| name == "redo") {
            return Err(Failure::new("No redoing redos"));
        }
        self.history[earlier] = line;
        if words.is_empty() { Ok(Flow::Continue) } else { Ok(Box::pin(self.process(words)).await) }
    }

    fn show_history(&self) {
        let first = self.history.len().saturating_sub(HISTORY_LINES_SHOWN + 1);
        for (number, line) in self.history.iter().enumerate().skip(first) {
            self.console.line(format!("{number} - {line}"));
            self.console.json(|| json!({ "number": number, "line": line }));
        }
    }

    fn show_help(&self) {
        for command in COMMANDS {
            let help = command.help.map(|help| format!("\n\t\t{help}")).unwrap_or_default();
            self.console.line(format!("\t{} {}{help}", command.name, command.syntax));
            self.console.json(|| json!({ "name": command.name, "syntax": command.syntax }));
        }
    }

    async fn connect(&mut self, servers: Option<&str>) -> Outcome {
        self.close().await;
        if let Some(servers) = servers.filter(|servers| *servers != self.port.servers) {
            // The login of one ensemble is not sent to another.
            self.port = ClientPort { logins: Vec::new(), ..self.port.at(servers) };
        }
        (self.client, self.watcher) = open(&self.startup, &self.port, self.login.clone())?;
        self.notice = ConnectNotice::new(&self.client, &self.port);
        self.wait_for_connection().await
    }

    async fn close(&mut self) {
        if self.client.state().is_alive() {
            let console = self.prints_watches.then_some(self.console);
            // Without a connection the session expires by itself.
            let _ = with_events(&mut self.watcher, console, self.client.close()).await;
        }
    }

    async fn wait_for_connection(&mut self) -> Outcome {
        if !self.startup.waits_for_connection {
            return Ok(());
        }
        let client = &self.client;
        let connected = async {
            // A read-only connection does not count.
            while client.state() != State::Connected {
                client.connected().await?;
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            Ok::<_, client::Error>(())
        };
        let waiting = tokio::time::timeout(self.startup.timeout()?, connected);
        let waiting = with_notice(&mut self.notice, self.console, waiting);
        let console = self.prints_watches.then_some(self.console);
        match with_events(&mut self.watcher, console, waiting).await {
            Ok(Ok(())) => Ok(()),
            _ => Err(Failure::new(format!(
                "Exception in thread \"main\" java.io.IOException: org.apache.zookeeper.\
                 KeeperException$ConnectionLossException: KeeperErrorCode = ConnectionLoss\n{}",
                self.client.trouble().unwrap_or_default()
            ))),
        }
    }
}

fn open(
    startup: &Startup,
    port: &ClientPort,
    login: Option<Identity>,
) -> Result<(Client, Watcher), Failure> {
    let mut options =
        Options::new().session_timeout(startup.timeout()?).read_only(startup.read_only);
    if let Some(tls) = port.tls.clone() {
        options = options.tls(tls);
    }
    if let Some(login) = login {
        options = options.login(login);
    }

    let (client, watcher) = options.open(&port.servers)?;
    for (scheme, credentials) in &port.logins {
        drop(client.add_auth(scheme, credentials.as_bytes()));
    }
    Ok((client, watcher))
}

/// Awaits `work`, and warns meanwhile if there is no connection.
async fn with_notice<T>(
    notice: &mut ConnectNotice,
    console: Console,
    work: impl Future<Output = T>,
) -> T {
    let mut work = pin!(work);
    loop {
        tokio::select! {
            biased;
            result = &mut work => return result,
            text = notice.wait() => console.warning(&text),
        }
    }
}

/// Awaits `work` and prints events meanwhile. An event that arrives before a reply is printed
/// before it.
async fn with_events<T>(
    watcher: &mut Watcher,
    console: Option<Console>,
    work: impl Future<Output = T>,
) -> T {
    let show = |event| {
        if let Some(console) = console {
            console.event(&event);
        }
    };
    let mut work = pin!(work);
    let result = loop {
        tokio::select! {
            biased;
            Some(event) = watcher.next() => show(event),
            result = &mut work => break result,
        }
    };
    while let Some(event) = watcher.try_next() {
        show(event);
    }
    result
}

/// A number as `Integer.decode` reads it: decimal, 0x and # for hexadecimal, 0 for octal.
fn decode(word: &str) -> Option<i32> {
    let (sign, digits) = match word.strip_prefix('-') {
        Some(digits) => (-1, digits),
        None => (1, word.strip_prefix('+').unwrap_or(word)),
    };
    let hexadecimal = ["0x", "0X", "#"].iter().find_map(|prefix| digits.strip_prefix(prefix));
    let number = match (hexadecimal, digits.strip_prefix('0')) {
        (Some(digits), _) => i32::from_str_radix(digits, 16),
        (None, Some(octal)) if !octal.is_empty() => i32::from_str_radix(octal, 8),
        _ => digits.parse(),
    };
    number.ok().map(|number| sign * number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_read_as_java_decodes_them() {
        for (word, number) in [
            ("10", Some(10)),
            ("0x1f", Some(31)),
            ("#f", Some(15)),
            ("010", Some(8)),
            ("0", Some(0)),
            ("-3", Some(-3)),
            ("x", None),
            ("", None),
        ] {
            assert_eq!(decode(word), number, "{word}");
        }
    }
}
