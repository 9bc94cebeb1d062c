//! Stops a serving process by console events, or by closing its standard input.

use std::io;
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::thread;

use tokio::signal::windows::{self, CtrlBreak, CtrlC, CtrlClose, CtrlLogoff, CtrlShutdown};
use tokio::sync::Notify;

/// Notified when the parent closes standard input, which replaces SIGTERM on Windows.
static PARENT_GONE: OnceLock<Notify> = OnceLock::new();

/// The console and system events that stop this process.
pub(crate) struct StopSignals {
    interrupt: CtrlC,
    terminate: CtrlBreak,
    close: CtrlClose,
    log_off: CtrlLogoff,
    shut_down: CtrlShutdown,
}

impl StopSignals {
    /// Must be called inside a tokio runtime.
    pub(crate) fn register() -> io::Result<Self> {
        Ok(StopSignals {
            interrupt: windows::ctrl_c()?,
            terminate: windows::ctrl_break()?,
            close: windows::ctrl_close()?,
            log_off: windows::ctrl_logoff()?,
            shut_down: windows::ctrl_shutdown()?,
        })
    }

    /// Waits for the next stop event and returns its name.
    pub(crate) async fn next(&mut self) -> &'static str {
        tokio::select! {
            biased;
            _ = self.interrupt.recv() => "Ctrl-C",
            _ = self.terminate.recv() => "Ctrl-Break",
            _ = self.close.recv() => "Console close event",
            _ = self.log_off.recv() => "Logoff event",
            _ = self.shut_down.recv() => "Shutdown event",
            () = PARENT_GONE.get_or_init(Notify::new).notified() => "Stop request from the parent process",
        }
    }
}

/// Stops this process when its parent exits or requests it.
pub fn exit_with_parent() -> io::Result<()> {
    let listen = || {
        // A read error counts as end of input.
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        PARENT_GONE.get_or_init(Notify::new).notify_one();
    };
    thread::Builder::new().name("parent".to_owned()).spawn(listen)?;
    Ok(())
}

/// Prepares a server that [`request_stop`] can reach, and that exits with this process.
pub(crate) fn make_stoppable(command: &mut Command) {
    command.stdin(Stdio::piped()).env(super::EXIT_WITH_PARENT, std::process::id().to_string());
}

pub(crate) fn request_stop(process: &mut Child) {
    drop(process.stdin.take());
}
