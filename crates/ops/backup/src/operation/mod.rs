//! The steps of each operation, with what it prints and asks.

mod backup;
mod changes;
mod history_port;
mod restore;
mod undelete;

use command_line::{ClientPort, Connection, Output, Target};
use ops::runtime::wait_for;

pub use self::backup::{back_up, list, verify};
pub use self::changes::StoredChanges;
pub use self::restore::Restore;
pub(crate) use self::restore::{extract, origin};
pub use self::undelete::RemoteUndelete;
use crate::error::Result;
use crate::replay::State;
use command_line::time_text;

/// Histories have full paths, and the chroot itself may be among the nodes to restore.
fn full_path(target: &Target, path: &str) -> Result<String> {
    let path = target.full_path(path)?;
    crate::write_back::check_path(&path)?;
    Ok(path)
}

/// Runs `work` with a session without a chroot, which is closed afterwards.
fn with_session<T>(
    port: &ClientPort,
    output: Output,
    work: impl FnOnce(&Connection) -> Result<T>,
) -> Result<T> {
    let connection = wait_for(async { port.without_chroot().open(output) })?;
    let result = work(&connection);
    wait_for(connection.close());
    result
}

/// The zxid of a state, with its time if that is known.
fn moment(state: &State) -> String {
    let time = state.time_ms.map(|time_ms| format!(" ({})", time_text(time_ms)));
    format!("{}{}", state.zxid, time.unwrap_or_default())
}
