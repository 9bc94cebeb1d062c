//! Runs a command under a lock or a leadership.

use std::ffi::OsString;

use command_line::{CLEANUP_TIMEOUT, Connection, Failure, Outcome, Output, exit_code};
use recipes::{Guard, Lease};
use tokio::time::timeout;

use crate::process::{Child, Exit, Policy, Signals, Supervisor, exit_as_interrupted};

/// Waits for `acquire`, runs the command until it and its descendants have exited or the guard is
/// lost, and closes the session. `subject` names what is held, for messages.
pub(crate) async fn run(
    connection: &Connection,
    command: &[OsString],
    policy: Policy,
    subject: &str,
    output: Output,
    acquire: impl Future<Output = Result<Guard, Failure>>,
) -> Outcome {
    // The supervisor is started first, so that its start overlaps with the connection setup.
    let supervisor = Supervisor::start(command)?;
    let mut signals = Signals::register()?;
    let acquired = tokio::select! {
        biased;
        signal = signals.termination() => Err(Failure::new("").with_exit_code(signal.exit_code())),
        acquired = acquire => acquired,
    };
    let guard = match acquired {
        Ok(guard) => guard,
        Err(failure) => {
            connection.close().await;
            return Err(failure);
        }
    };
    signals.discard_ignored();
    let lease = guard.lease();
    let exit = match supervisor.spawn(Some((guard.token(), lease)), policy, output) {
        Ok(child) => hold(&guard, lease, child, &mut signals, subject).await,
        Err(failure) => Err(failure),
    };
    // Unlike closing the session, the release is repeated after a connection loss.
    if timeout(CLEANUP_TIMEOUT, guard.release()).await.is_ok() {
        connection.close().await;
    }
    let exit = exit?;
    if exit.was_interrupted {
        exit_as_interrupted();
    }
    Ok(exit.code)
}

async fn hold(
    guard: &Guard,
    mut lease: Lease,
    mut child: Child,
    signals: &mut Signals,
    subject: &str,
) -> Result<Exit, Failure> {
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
        return Ok(exit);
    }
    let reason = match guard.refusal() {
        Some(error) => Failure::from(error).message,
        None => loss.unwrap_or(recipes::Loss::InDoubt).to_string(),
    };
    let message = format!("lost {subject}: {reason}; {}", exit.stop_result());
    Err(Failure::new(message).with_exit_code(exit_code::LOCK_LOST))
}
