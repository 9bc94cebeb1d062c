//! The implementations of the commands.

mod acl;
mod diff;
mod ensemble;
mod export_import;
pub(super) mod multi;
mod quota;
mod reads;
mod search;
mod top;
mod watches;
mod writes;

use std::io;
use std::path::PathBuf;

use client::{Client, ErrorCode, Identity, Watching};
use command_line::exports::Server;
use command_line::prompt::confirm;
use command_line::{ClientPort, Output};

use crate::commons_cli::Arguments;
use crate::shell::console::Console;
use crate::shell::failure::{Failure, Outcome};
use crate::shell::{Invocation, catalog};

/// What a command works with.
pub(crate) struct Context<'a> {
    pub client: &'a Client,
    /// The address and the settings for additional connections.
    pub port: &'a ClientPort,
    /// The SASL identity for additional connections.
    pub login: Option<&'a Identity>,
    /// Reads whose watches are the shell's.
    pub watching: Watching<'a>,
    pub console: Console,
    /// Whether standard input holds the lines of the shell, so that no command may read it.
    pub stdin_is_script: bool,
    /// The output of `version`.
    pub version: &'a str,
    /// Whether errors that the Java shell only prints are failures.
    pub fails_fast: bool,
    pub invocation: Invocation,
}

impl Context<'_> {
    fn server(&self) -> Server<'_> {
        let output = Output { name: "cli", is_json: self.console.is_json(), is_quiet: false };
        Server { client: self.client, port: self.port, output }
    }

    /// The outcome of a command that has printed an error but succeeds in the Java shell.
    fn after_printed_error(&self, command: &str) -> Outcome {
        if self.fails_fast { Err(Failure::new(format!("{command} failed"))) } else { Ok(()) }
    }

    /// Asks before a change whose path is `/`, which is what `/$NAME` becomes with an empty variable.
    /// Scripts for Apache's shell cannot know the option that agrees, so they are not asked.
    async fn confirm_root(&self, args: &Arguments, effect: &str) -> Outcome {
        if args.words[1] == "/" && self.invocation == Invocation::Oxkeeper && !args.has("yes") {
            confirm(&format!("{effect} on {}", self.port.servers)).await?;
        }
        Ok(())
    }

    /// Reads a file, or standard input for `-`, without stalling the session.
    async fn read_input(&self, file: &str) -> Result<Vec<u8>, Failure> {
        if file == "-" && self.stdin_is_script {
            return Err(Failure::new("Standard input holds the shell's commands; name a file"));
        }
        let path = PathBuf::from(file);
        let read = tokio::task::spawn_blocking(move || command_line::read_value(&path));
        let bytes = read.await.map_err(io::Error::other).and_then(|bytes| bytes);
        bytes.map_err(|error| Failure::new(format!("Cannot read {file}: {error}")))
    }
}

/// Explains a connection loss that the size of the request has probably caused.
fn write_failure(error: client::Error, bytes: usize) -> Failure {
    let hint =
        command_line::oversize_hint(bytes).filter(|_| error.code() == ErrorCode::ConnectionLoss);
    let mut failure = Failure::from(error);
    failure.text.extend(hint.map(|hint| format!(": {hint}")));
    failure
}

/// Runs a command that needs a session.
pub(crate) async fn run(context: &Context<'_>, words: &[String]) -> Outcome {
    let name = words.first().map_or("", String::as_str);
    let command = catalog::find(name).ok_or_else(|| Failure::unknown_command(name))?;
    let arguments = command.parse(words, context.console)?;
    let cx = context;
    let args = &arguments;
    match name {
        "addWatch" => watches::add_watch(cx, args).await,
        "addauth" => acl::add_auth(cx, args),
        "config" => ensemble::config(cx, args).await,
        "create" => writes::create(cx, args).await,
        "delete" => writes::delete(cx, args).await,
        "deleteall" => writes::delete_all(cx, args).await,
        "delquota" => quota::delete(cx, args).await,
        "diff" => diff::diff(cx, args).await,
        "export" => export_import::export(cx, args).await,
        "find" => search::find(cx, args).await,
        "get" => reads::get(cx, args).await,
        "getAcl" => acl::get_acl(cx, args).await,
        "getAllChildrenNumber" => reads::all_children_number(cx, args).await,
        "getEphemerals" => reads::ephemerals(cx, args).await,
        "import" => export_import::import(cx, args).await,
        "listquota" => quota::list(cx, args).await,
        "ls" => reads::ls(cx, args).await,
        "multi" => multi::multi(cx, args).await,
        "reconfig" => ensemble::reconfig(cx, args).await,
        "removewatches" => watches::remove(cx, args).await,
        "set" => writes::set(cx, args).await,
        "setAcl" => acl::set_acl(cx, args).await,
        "setquota" => quota::set(cx, args).await,
        "stat" => reads::stat(cx, args).await,
        "sync" => reads::sync(cx, args).await,
        "top" => top::top(cx, args).await,
        "tree" => search::tree(cx, args).await,
        "version" => ensemble::version(cx),
        "watch" => watches::watch(cx, args).await,
        "whoami" => acl::who_am_i(cx).await,
        // Built-in commands have already run.
        _ => Ok(()),
    }
}

/// The value of an option that is a number.
fn number<T: std::str::FromStr>(arguments: &Arguments, name: &str) -> Result<Option<T>, Failure> {
    let parse = |word: &str| word.parse().map_err(|_| Failure::not_a_number(word));
    arguments.value(name).map(parse).transpose()
}

/// `-v`; -1 is any, as without it.
fn version(arguments: &Arguments) -> Result<Option<i32>, Failure> {
    number(arguments, "v")
}
