//! Finds the process that runs a configuration.

use std::path::{Path, PathBuf};
use std::{env, fmt};

use bounded::Limit;

use crate::system::{is_same_file, path_in_process, server_processes, user_of, working_dir};

/// The running server of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerProcess {
    /// Its process id.
    pub pid: u32,
    /// Its working directory, if this user may see it.
    pub cwd: Option<PathBuf>,
}

impl ServerProcess {
    pub(super) fn current() -> Self {
        ServerProcess { pid: std::process::id(), cwd: env::current_dir().ok() }
    }

    /// The server that runs with this file, or with another one that has the same `dataDir`.
    pub(super) fn find(config: &Path) -> Option<Self> {
        let own_data = data_dir(config);
        let is_it = |(pid, argument): &(u32, String)| {
            let its_config = path_in_process(*pid, Path::new(argument));
            let its_data = || Some(path_in_process(*pid, &data_dir(&its_config)?));
            is_same_file(&its_config, config)
                || own_data.as_ref().zip(its_data()).is_some_and(|(a, b)| is_same_file(a, &b))
        };
        let servers = server_processes();
        // One that is configured by variables names no file, but has its data open.
        let by_files = || {
            let is_unnamed = |argument: &str| argument.starts_with('-');
            servers.iter().find(|(_, argument)| is_unnamed(argument))?;
            let user = user_of(own_data.as_ref()?)?;
            servers.iter().find(|(pid, argument)| *pid == user.pid && is_unnamed(argument))
        };
        let &(pid, _) = servers.iter().find(|server| is_it(server)).or_else(by_files)?;
        Some(ServerProcess { pid, cwd: working_dir(pid) })
    }
}

fn data_dir(config: &Path) -> Option<PathBuf> {
    let bytes = config.is_file().then(|| bounded::read(config, Limit::Config).ok())??;
    Some(config::parse_properties(&bytes).ok()?.find("dataDir")?.value.clone().into())
}

/// A process of this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Process {
    /// Its number; 0 where the system does not tell.
    pub pid: u32,
    /// The name of its program.
    pub name: String,
    /// How much of it is in swap, in KiB.
    pub swapped_kib: u64,
    /// How many files and connections it has open.
    pub open_files: usize,
    /// How many it may have.
    pub open_files_max: Option<usize>,
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.pid {
            0 => f.write_str(&self.name),
            pid => write!(f, "process {pid} ({})", self.name),
        }
    }
}
