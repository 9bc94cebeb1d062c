//! `--temp`: servers on free ports for an application's tests, which leave nothing behind.
//!
//! Each server is a child process, so that a test can kill it and start it again on the same port.

mod control;
mod folder;
mod import;
mod servers;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use command_line::{Failure, Outcome, Output, exit_code, znode_path};

use self::servers::Servers;
use crate::process::{Background, Exit, Policy, Signals, Supervisor, exit_as_interrupted};

/// The options of `--temp`.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "For tests")]
pub struct Temporary {
    /// Use free ports and a directory that is removed. With `-- COMMAND`, run it with
    /// OXKEEPER_SERVERS set; otherwise print a JSON line and run until standard input closes. It also
    /// takes --tls and -D
    #[arg(long)]
    pub temp: bool,
    /// With --temp: first load this file of `oxkeeper export`
    #[arg(long, requires = "temp", value_name = "FILE", value_parser = export_file)]
    import: Option<PathBuf>,
    /// Where --import puts the top of the export [default: /]
    #[arg(long, requires = "import", value_name = "PATH", value_parser = znode_path)]
    import_at: Option<String>,
    /// With --temp: a line of zoo.cfg, such as tickTime=200; may be repeated
    #[arg(long, requires = "temp", value_name = "KEY=VALUE", value_parser = setting)]
    setting: Vec<(String, String)>,
}

/// What a temporary ensemble consists of, and what runs beside it.
#[derive(Debug)]
pub struct Shape<'a> {
    /// Zero for a standalone server.
    pub voters: u16,
    pub observers: u16,
    pub tls: bool,
    /// The texts behind `-D`.
    pub properties: &'a [String],
    pub command: &'a [OsString],
}

impl Temporary {
    pub fn run(&self, shape: &Shape<'_>) -> ExitCode {
        let name = if shape.voters == 0 { "server" } else { "ensemble" };
        let has_command = !shape.command.is_empty();
        let own_failure = if has_command { exit_code::WRAPPER_FAILURE } else { exit_code::FAILURE };
        crate::execute(name, false, own_failure, async |output| {
            let servers = Servers::prepare(shape, &self.setting)?;
            if has_command {
                self.run_command(servers, shape, output).await
            } else {
                self.run_until_input_ends(servers, shape, output).await
            }
        })
    }

    async fn run_command(
        &self,
        mut servers: Servers,
        shape: &Shape<'_>,
        output: Output,
    ) -> Outcome {
        let supervisor = Supervisor::start_with(shape.command, |command| servers.address(command))?;
        let mut signals = Signals::register()?;
        tokio::select! {
            biased;
            signal = signals.termination() => return Ok(signal.exit_code()),
            started = self.start(&mut servers, shape, output) => started?,
        }
        signals.discard_ignored();
        // Build tools leave daemons behind on purpose.
        let mut child = supervisor.spawn(None, Policy::of(Background::Leave), output)?;
        let Exit { code, was_interrupted, .. } = loop {
            tokio::select! {
                exit = child.wait() => break exit?,
                signal = signals.next() => child.forward(signal),
            }
        };
        drop(servers);
        if was_interrupted {
            exit_as_interrupted();
        }
        Ok(code)
    }

    async fn run_until_input_ends(
        &self,
        mut servers: Servers,
        shape: &Shape<'_>,
        output: Output,
    ) -> Outcome {
        let mut signals = Signals::register_termination()?;
        let serve = async {
            self.start(&mut servers, shape, output).await?;
            control::serve(&mut servers).await
        };
        tokio::select! {
            biased;
            _ = signals.termination() => Ok(0),
            served = serve => served.map(|()| 0),
        }
    }

    async fn start(
        &self,
        servers: &mut Servers,
        shape: &Shape<'_>,
        output: Output,
    ) -> Result<(), Failure> {
        let config = servers.load_config(shape.properties)?;
        // The servers' logs have them too, but nobody reads those before they are removed.
        config.warnings().iter().for_each(|warning| output.note(warning));
        let Some(file) = &self.import else { return servers.start().await };
        let login = servers.add_super_user(&config)?;
        servers.start().await?;
        import::run(servers, login.as_deref(), self.import_at.as_deref().unwrap_or("/"), file).await
    }
}

fn export_file(text: &str) -> Result<PathBuf, &'static str> {
    if text == "-" {
        Err("standard input has another use here; name a file")
    } else {
        Ok(text.into())
    }
}

fn setting(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, such as tickTime=200")?;
    if servers::is_own_setting(key.trim()) {
        return Err("a temporary server chooses its own ports and directories");
    }
    Ok((key.trim().to_owned(), value.trim().to_owned()))
}
