//! Runs a command that changes a server's files under the server's account.

use command_line::Failure;
use config::Config;

/// Root runs the command again as the owner of the data, who could not write root's files. It returns
/// only if that is not needed, or fails.
#[cfg(unix)]
pub(crate) fn run_as_owner(config: &Config) -> Result<(), Failure> {
    use std::os::unix::fs::MetadataExt;
    use std::os::unix::process::CommandExt;
    use std::{env, process};

    let dir = config.data_dir.join("version-2");
    let Ok(owner) = dir.metadata() else { return Ok(()) };
    if !rustix::process::geteuid().is_root() || owner.uid() == 0 {
        return Ok(());
    }
    let error = match env::current_exe() {
        Ok(program) => {
            let mut command = process::Command::new(program);
            command.args(env::args_os().skip(1)).uid(owner.uid()).gid(owner.gid()).exec()
        }
        Err(error) => error,
    };
    Err(Failure::new(format!(
        "cannot run as the owner of {}: {error}. Run the command as the server's user",
        dir.display()
    )))
}

#[cfg(not(unix))]
pub(crate) fn run_as_owner(_: &Config) -> Result<(), Failure> {
    Ok(())
}
