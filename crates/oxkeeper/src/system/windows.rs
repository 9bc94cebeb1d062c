use std::io;
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::thread;

use tokio::signal::windows::{self, CtrlBreak, CtrlC, CtrlClose, CtrlLogoff, CtrlShutdown};
use tokio::sync::Notify;

/// Told when the parent has closed our standard input: nobody can send a signal here.
static PARENT_GONE: OnceLock<Notify> = OnceLock::new();

/// The events of the console and the system that stop a process of ours.
pub(crate) struct Ends {
    interrupt: CtrlC,
    terminate: CtrlBreak,
    close: CtrlClose,
    log_off: CtrlLogoff,
    shut_down: CtrlShutdown,
}

impl Ends {
    /// Within a runtime.
    pub(crate) fn register() -> io::Result<Self> {
        Ok(Ends {
            interrupt: windows::ctrl_c()?,
            terminate: windows::ctrl_break()?,
            close: windows::ctrl_close()?,
            log_off: windows::ctrl_logoff()?,
            shut_down: windows::ctrl_shutdown()?,
        })
    }

    /// The name of the next one.
    pub(crate) async fn next(&mut self) -> &'static str {
        tokio::select! {
            biased;
            _ = self.interrupt.recv() => "Ctrl-C",
            _ = self.terminate.recv() => "Ctrl-Break",
            _ = self.close.recv() => "the end of the console",
            _ = self.log_off.recv() => "the end of the user's session",
            _ = self.shut_down.recv() => "the system's shutdown",
            () = PARENT_GONE.get_or_init(Notify::new).notified() => "the parent's word",
        }
    }
}

/// Stops this process when the one that started it is gone or wants it.
pub(crate) fn end_with_parent() -> io::Result<()> {
    let listen = || {
        // An error is an end too.
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        PARENT_GONE.get_or_init(Notify::new).notify_one();
    };
    thread::Builder::new().name("parent".to_owned()).spawn(listen)?;
    Ok(())
}

/// Prepares a process that [`ask_to_stop`] can reach, if it calls [`end_with_parent`].
pub(crate) fn make_stoppable(command: &mut Command) {
    command.stdin(Stdio::piped());
}

pub(crate) fn ask_to_stop(process: &mut Child) {
    drop(process.stdin.take());
}

/// Only `zkServer.sh` asks, which does not run here.
pub(crate) fn is_running(_: u32) -> bool {
    false
}

/// The file that makes a server known to `jps`.
#[derive(Debug)]
pub(crate) struct PerfData;

impl PerfData {
    pub(crate) fn publish() -> io::Result<Self> {
        Err(io::Error::other("oxkeeper.jps has an effect on Linux only"))
    }
}

/// In the place of the load generator.
pub(crate) mod load {
    /// Put load on a server and measure it: on Linux only
    #[derive(Debug, clap::Args)]
    #[command(disable_help_flag = true)]
    pub(crate) struct Args {
        #[arg(allow_hyphen_values = true, trailing_var_arg = true, hide = true)]
        _words: Vec<String>,
    }

    pub(crate) fn main(_: &Args) -> Result<(), &'static str> {
        Err("it runs on Linux only; from there it can measure a server on Windows, with --servers")
    }
}
