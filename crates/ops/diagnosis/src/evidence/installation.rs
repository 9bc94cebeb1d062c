//! Where the program and its scripts are, for the commands that findings suggest.

use std::env;
use std::fmt;
use std::path::{Path, PathBuf, absolute};

use bounded::Limit;

use crate::system;

const SERVER_SCRIPT: &str = "bin/zkServer.sh";
const PACKAGE_HOME: &str = "/usr/share/zookeeper";
/// Systemd is running, and the package's unit is installed.
const SERVICE_FILES: [&str; 2] =
    ["/run/systemd/system", "/usr/lib/systemd/system/zookeeper.service"];

/// A user of this machine.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct User {
    /// The user id.
    pub uid: u32,
    /// The login name, if it is known.
    pub name: Option<String>,
}

impl User {
    pub(crate) fn new(uid: u32) -> Self {
        User { uid, name: system::user_name(uid) }
    }

    pub(crate) fn is_root(&self) -> bool {
        self.uid == 0
    }
}

/// The name, or else the number; `chown` takes both.
impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.name {
            Some(name) => f.write_str(name),
            None => write!(f, "{}", self.uid),
        }
    }
}

/// The locations of the program and the scripts, and the current user.
#[derive(Debug, Clone, Default)]
pub struct Installation {
    /// This program.
    pub program: PathBuf,
    /// Whether `oxkeeper` on the PATH is this program.
    pub is_on_path: bool,
    /// The directory with `bin/zkServer.sh`.
    pub home: Option<PathBuf>,
    /// Where `zkServer.sh` writes the `.out` file, if that is known.
    pub log_dir: Option<PathBuf>,
    /// Whether systemd runs the server.
    pub is_service: bool,
    /// The user who runs the doctor.
    pub user: User,
    /// Whether `sudo` is installed.
    pub has_sudo: bool,
}

impl Installation {
    /// The installation that `config` is part of, which may be Apache's, or else this program's.
    pub fn find(config: Option<&Path>) -> Self {
        let program = env::current_exe().unwrap_or_else(|_| "oxkeeper".into());
        let config = config.and_then(|config| config.canonicalize().ok());
        let above = |path: &Path| Some(path.parent()?.parent()?.to_owned());
        let homes = [
            config.as_deref().and_then(above),
            env::var_os("ZOOBINDIR").and_then(|bin| Some(Path::new(&bin).parent()?.to_owned())),
            above(&program),
            env::var_os("ZOOKEEPER_HOME").and_then(|home| absolute(home).ok()),
            program.starts_with("/usr/bin").then(|| PACKAGE_HOME.into()),
        ];
        let home = homes.into_iter().flatten().find(|home| home.join(SERVER_SCRIPT).is_file());
        let launcher = above(&program).map(|home| home.join("bin/oxkeeper"));
        let is_this_program = |found: PathBuf| {
            let found = found.canonicalize().ok();
            found.as_ref() == Some(&program) || (found.is_some() && found == launcher)
        };
        let is_packaged = config.as_ref().is_some_and(|file| file.starts_with("/etc/zookeeper"));
        Installation {
            is_on_path: find_on_path("oxkeeper").is_some_and(is_this_program),
            log_dir: log_dir(home.as_deref(), config.as_deref()),
            is_service: is_packaged && SERVICE_FILES.iter().all(|file| Path::new(file).exists()),
            user: User::new(system::current_uid()),
            has_sudo: find_on_path("sudo").is_some(),
            program,
            home,
        }
    }

    pub(crate) fn server_script(&self) -> Option<PathBuf> {
        Some(self.home.as_ref()?.join(SERVER_SCRIPT))
    }
}

fn find_on_path(name: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    env::split_paths(&path).map(|dir| dir.join(name)).find(|file| file.is_file())
}

/// Unknown if an environment file sets it: only the scripts can evaluate those.
fn log_dir(home: Option<&Path>, config: Option<&Path>) -> Option<PathBuf> {
    if let Some(dir) = env::var_os("ZOO_LOG_DIR").filter(|dir| !dir.is_empty()) {
        // The scripts' default is `bin/../logs`.
        let default = home.filter(|home| home.join("bin/../logs") == Path::new(&dir));
        return default.map(|home| home.join("logs")).or_else(|| absolute(dir).ok());
    }
    let sets_it = |name: &str| {
        let file = config
            .and_then(|config| bounded::read(config.with_file_name(name), Limit::Config).ok());
        file.is_some_and(|bytes| config::text::decode(&bytes).contains("ZOO_LOG_DIR"))
    };
    let is_set = sets_it("zookeeper-env.sh") || sets_it("java.env");
    Some(home.filter(|_| !is_set)?.join("logs"))
}
