//! The host and the process, as `envi` lists them.

use std::path::PathBuf;

use crate::control::ServerHandle;
use crate::system;

/// What Java prints for a missing property.
pub const ABSENT: &str = "<NA>";

impl ServerHandle {
    /// The entries of `envi`. Tools expect Java's keys, though most do not apply to a native server.
    pub fn environment(&self) -> Vec<(&'static str, String)> {
        let absent = || ABSENT.to_owned();
        let folder =
            |path: Option<PathBuf>| path.map_or(absent(), |path| path.display().to_string());
        let memory = system::memory();
        let mb = |kib: u64| format!("{}MB", kib / 1024);
        vec![
            ("zookeeper.version", self.version().full()),
            ("host.name", system::host_name().unwrap_or_else(absent)),
            ("java.version", absent()),
            ("java.vendor", absent()),
            ("java.home", absent()),
            ("java.class.path", absent()),
            ("java.library.path", absent()),
            ("java.io.tmpdir", std::env::temp_dir().display().to_string()),
            ("java.compiler", absent()),
            ("os.name", system::os_name().unwrap_or_else(absent)),
            ("os.arch", java_arch(std::env::consts::ARCH).to_owned()),
            ("os.version", system::os_version().unwrap_or_else(absent)),
            ("user.name", system::user_name().unwrap_or_else(absent)),
            ("user.home", folder(std::env::home_dir())),
            ("user.dir", folder(std::env::current_dir().ok())),
            // Java shows its heap here; these are the host's memory and the resident set size.
            ("os.memory.free", mb(memory.available_kib)),
            ("os.memory.max", mb(memory.machine_kib)),
            ("os.memory.total", mb(memory.resident_kib)),
        ]
    }
}

fn java_arch(arch: &str) -> &str {
    match arch {
        "x86_64" => "amd64",
        other => other,
    }
}
