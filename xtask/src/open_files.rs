//! The limit of open files, for tasks with thousands of connections.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises it as far as this process may.
pub fn raise_limit() -> rustix::io::Result<()> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })
}
