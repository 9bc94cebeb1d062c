//! A process that runs for a tenth of each second, as on an overcommitted host.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

const STOPPED: Duration = Duration::from_millis(900);
const RUNNING: Duration = Duration::from_millis(100);

/// Starves a process until it is dropped. Drop it before the process is killed, because another one
/// may get the pid then.
#[derive(Debug)]
pub struct Starvation {
    end: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Starvation {
    pub(super) fn begin(pid: Pid) -> Self {
        let (end, ended) = channel();
        let thread = thread::spawn(move || {
            let lasts = |time| ended.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
            // A signal fails only for a process that is gone.
            while kill_process(pid, Signal::STOP).is_ok() {
                let goes_on = lasts(STOPPED);
                if kill_process(pid, Signal::CONT).is_err() || !goes_on || !lasts(RUNNING) {
                    return;
                }
            }
        });
        Starvation { end, thread: Some(thread) }
    }
}

impl Drop for Starvation {
    fn drop(&mut self) {
        // The thread has ended already if the process has.
        let _ = self.end.send(());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
