//! `--import`, which runs `oxkeeper import`.

use std::io::{self, Read, Seek};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use command_line::Failure;

use super::servers::Servers;

const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Kills the process when a signal ends the wait for it.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        // It has usually exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// `login` is the super user's, because the ACLs in the file may admit nobody else. Where the
/// settings name a super user of their own, `OXKEEPER_AUTH` has its login.
pub(super) async fn run(
    servers: &Servers,
    login: Option<&str>,
    path: &str,
    file: &Path,
) -> Result<(), Failure> {
    let import = async {
        let mut errors = tempfile::tempfile()?;
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["import", "--overwrite", "--yes", "--", path]).arg(file);
        servers.address(&mut command);
        // They are meant for the tests' own JVM, and may have a login for another ensemble.
        for name in ["JVMFLAGS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"] {
            command.env_remove(name);
        }
        let auth = login.map(|login| format!("digest:{login}").into());
        let auth = auth.or_else(|| std::env::var_os("OXKEEPER_AUTH"));
        command.envs(auth.map(|auth| ("OXKEEPER_AUTH", auth)));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(errors.try_clone()?);
        let mut running = Running(command.spawn()?);
        let status = loop {
            match running.0.try_wait()? {
                Some(status) => break status,
                None => tokio::time::sleep(POLL_INTERVAL).await,
            }
        };
        let mut said = String::new();
        errors.rewind()?;
        errors.read_to_string(&mut said)?;
        io::Result::Ok((status, said))
    };
    let cause = match import.await {
        Ok((status, _)) if status.success() => return Ok(()),
        Ok((_, said)) => {
            let lines = said.lines().map(|line| line.trim_start_matches("oxkeeper import: "));
            Vec::from_iter(lines).join(". ")
        }
        Err(error) => error.to_string(),
    };
    Err(Failure::new(format!(
        "--import has failed: {cause}. For other options, run `oxkeeper import` in the test"
    )))
}
