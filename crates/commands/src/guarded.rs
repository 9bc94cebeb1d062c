//! Runs a command under a lock or a leadership.

use std::ffi::OsString;

use recipes::Guard;
use tokio::time::timeout;

use crate::connection::{CLEANUP_TIMEOUT, Connection};
use crate::failure::{Failure, Outcome, exit_code};
use crate::process::{Signals, Supervisor};

/// Waits for `acquire`, runs the command until it exits or the guard is lost, and closes the
/// session. `subject` names what is held, for messages.
pub(crate) async fn run(
    connection: &Connection,
    command: &[OsString],
    subject: &str,
    acquire: impl Future<Output = Result<Guard, Failure>>,
) -> Outcome {
    let mut signals = Signals::register()?;
    // Its start overlaps with the connection setup.
    let supervisor = Supervisor::start(command)?;
    let acquired = tokio::select! {
        biased;
        signal = signals.termination() => Err(Failure::new("").with_exit_code(signal.exit_code())),
        acquired = acquire => acquired,
    };
    let outcome = match acquired {
        Ok(guard) => {
            let outcome = hold(&guard, supervisor, &mut signals, subject).await;
            // Unlike closing the session, the release is repeated after a connection loss.
            if timeout(CLEANUP_TIMEOUT, guard.release()).await.is_err() {
                return outcome;
            }
            outcome
        }
        Err(failure) => Err(failure),
    };
    connection.close().await;
    outcome
}

async fn hold(
    guard: &Guard,
    supervisor: Supervisor,
    signals: &mut Signals,
    subject: &str,
) -> Outcome {
    let mut lease = guard.lease();
    let mut child = supervisor.spawn(Some((guard.token(), lease)))?;
    let mut loss = None;
    let exit = loop {
        tokio::select! {
            exit = child.wait() => break exit?,
            signal = signals.next() => child.forward(signal),
            extended = guard.extended(lease), if loss.is_none() => match extended {
                Ok(extended) => {
                    lease = extended;
                    child.extend(lease);
                }
                Err(reason) => {
                    loss = Some(reason);
                    child.stop();
                }
            },
        }
    };
    if !exit.was_stopped {
        return Ok(exit.code);
    }
    let reason = loss.unwrap_or(recipes::Loss::InDoubt);
    let message = format!("lost {subject}: {reason}; the command was stopped");
    Err(Failure::new(message).with_exit_code(exit_code::LOCK_LOST))
}
