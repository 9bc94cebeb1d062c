//! The `-D` flags of a running server, which its next start will probably have too.

use std::fs;
use std::path::Path;

use config::SystemProperties;

use super::ServerProcess;

/// How the names of the flags end that name TLS files.
const PATH_ENDINGS: [&str; 3] = [".location", ".passwordPath", ".tls.dir"];

/// `None` for a server that is configured by variables, because it rewrites its flags.
pub(super) fn of(process: &ServerProcess) -> Option<SystemProperties> {
    let command = words(process.pid, "cmdline");
    let (program, args) = command.split_first()?;
    if args.last()?.starts_with('-') {
        return None;
    }
    let is_java = Path::new(program).ends_with("java");
    let variables = words(process.pid, "environ");
    let variable = |name: &str| {
        // Only Java's scripts read these, and they have put them on the command line.
        if is_java && name.ends_with("JVMFLAGS") {
            return None;
        }
        variables
            .iter()
            .find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
            .map(str::to_owned)
    };
    let directory = process.cwd.clone().unwrap_or_default();
    let written = SystemProperties::of_other_process(&directory, variable, args);
    let mut flags = written.clone();
    for (name, flag) in written.iter() {
        if !flag.value.is_empty() && PATH_ENDINGS.iter().any(|end| name.ends_with(end)) {
            flags.set(name, directory.join(&flag.value).to_string_lossy(), flag.origin.clone());
        }
    }
    Some(flags)
}

/// Empty if the system hides that file from this user.
fn words(pid: u32, file: &str) -> Vec<String> {
    let bytes = fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).split_terminator('\0').map(str::to_owned).collect()
}
