//! The running servers of this host, as `/proc` shows them.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use config::{JavaCommand, is_main_class};
use procfs_core::process::Stat;
use procfs_core::{FromRead as _, Uptime};
use rustix::fs::RawMode;

use crate::launch::{Launch, User};

/// Besides systemd, the parents that start a server again when it exits.
const SUPERVISORS: [&str; 5] =
    ["supervisord", "runsv", "s6-supervise", "supervise", "supervise-daemo"];
/// The unit of times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Java,
    Oxkeeper,
}

impl Kind {
    pub fn name(self) -> &'static str {
        if self == Kind::Java { "Java" } else { "Oxkeeper" }
    }

    pub fn other(self) -> Self {
        if self == Kind::Java { Kind::Oxkeeper } else { Kind::Java }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Process {
    pub pid: u32,
    pub kind: Kind,
    pub arguments: Vec<OsString>,
    /// Java may have it from an argument file. `None` if that file has lost the main class.
    last_argument: Option<OsString>,
    /// Tells it from a later process with the same pid.
    started: u64,
}

impl Process {
    pub fn all() -> Vec<Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        entries.filter_map(|entry| Self::of(entry.file_name().to_str()?.parse().ok()?)).collect()
    }

    fn of(pid: u32) -> Option<Self> {
        let arguments = words(&fs::read(format!("/proc/{pid}/cmdline")).ok()?);
        let program = Path::new(arguments.first()?).file_name()?;
        let second = arguments.get(1)?.to_string_lossy();
        let (kind, last_argument) = match program.to_str()? {
            "java" => {
                let directory = PathBuf::from(format!("/proc/{pid}/cwd"));
                let command = JavaCommand::parse(&arguments[1..], &directory);
                if command.application.iter().any(is_main_class) {
                    (Kind::Java, command.application.last().cloned())
                } else if lacks_main_class(&command, &directory)
                    && argument_files(&arguments).next().is_some()
                {
                    (Kind::Java, None)
                } else {
                    return None;
                }
            }
            name if diagnosis::runs_oxkeeper_server(name, &second) => {
                (Kind::Oxkeeper, arguments.last().cloned())
            }
            _ => return None,
        };
        let started = stat(pid)?.starttime;
        let process = Process { pid, kind, arguments, last_argument, started };
        let is_server = process.last_argument.is_some()
            || process.open_files().iter().any(|file| is_server_jar(file));
        is_server.then_some(process)
    }

    /// Java's argument files, if they no longer say what it runs.
    pub fn lost_argument_files(&self) -> Option<String> {
        let files: Vec<_> = argument_files(&self.arguments).collect();
        self.last_argument.is_none().then(|| files.join(", "))
    }

    /// Until its last thread has ended, it may still write.
    pub fn is_running(&self) -> bool {
        let has_threads = || fs::read_dir(self.file("task")).is_ok_and(|tasks| tasks.count() > 1);
        stat(self.pid).is_some_and(|stat| {
            stat.starttime == self.started && (stat.state != 'Z' || has_threads())
        })
    }

    fn file(&self, name: &str) -> PathBuf {
        Path::new("/proc").join(self.pid.to_string()).join(name)
    }

    /// A path as this process means it.
    pub fn resolve(&self, path: impl AsRef<Path>) -> PathBuf {
        fs::read_link(self.file("cwd")).unwrap_or_default().join(path)
    }

    /// Its last argument, if it is the same file for this command, as it is not in a container.
    pub fn config(&self) -> Option<PathBuf> {
        let path = self.resolve(self.last_argument.as_ref()?);
        let own_view = self.file("root").join(path.strip_prefix("/").ok()?);
        (path.is_file() && same_file::is_same_file(&path, own_view).unwrap_or(true)).then_some(path)
    }

    /// Whether loopback addresses mean the same to it as to this command.
    pub fn shares_network(&self) -> bool {
        fs::read_link(self.file("ns/net")).map_or(true, |own| {
            fs::read_link("/proc/self/ns/net").is_ok_and(|namespace| namespace == own)
        })
    }

    pub fn open_files(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.file("fd")).into_iter().flatten().flatten();
        entries.filter_map(|entry| fs::read_link(entry.path()).ok()).collect()
    }

    /// How long it has run at least.
    pub fn age(&self) -> Option<Duration> {
        let uptime = Uptime::from_file("/proc/uptime").ok()?.uptime;
        let started = self.started as f64 / TICKS_PER_SECOND;
        Duration::try_from_secs_f64(uptime - started - 1.0).ok()
    }

    /// The pid of a shell that waits for it.
    pub fn parent_shell(&self) -> Option<String> {
        let (pid, name) = self.parent()?;
        (pid != "1" && ["sh", "bash", "dash", "zsh", "ksh"].contains(&&*name)
            || name.ends_with(".sh"))
        .then_some(pid)
    }

    /// Its pid and name.
    fn parent(&self) -> Option<(String, String)> {
        let pid = stat(self.pid)?.ppid.to_string();
        let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
        Some((pid, name.trim().to_owned()))
    }

    /// What starts the same server again.
    pub fn launch(&self) -> io::Result<Launch> {
        let status = fs::read_to_string(self.file("status"))?;
        let field = |text: &str, name: &str| -> Vec<String> {
            let line = text.lines().find_map(|line| line.strip_prefix(name));
            line.unwrap_or_default().split_whitespace().map(str::to_owned).collect()
        };
        let ids = |name| {
            field(&status, name).iter().filter_map(|id| id.parse().ok()).collect::<Vec<u32>>()
        };
        let id = |name| {
            ids(name).first().copied().ok_or_else(|| io::Error::other("its user is unknown"))
        };
        let files = field(&fs::read_to_string(self.file("limits"))?, "Max open files");
        // After an upgrade of the JDK the program of a running server is gone.
        let named = || which(&self.arguments[0]).map(|path| self.resolve(path));
        let program =
            Some(fs::read_link(self.file("exe"))?).filter(|path| path.exists()).or_else(named);
        Ok(Launch {
            program: program.ok_or_else(|| io::Error::other("its program no longer exists"))?,
            arguments: self.arguments.clone(),
            variables: words(&fs::read(self.file("environ"))?),
            directory: fs::read_link(self.file("cwd"))?,
            user: User { uid: id("Uid:")?, gid: id("Gid:")?, groups: ids("Groups:") },
            umask: field(&status, "Umask:")
                .first()
                .and_then(|mask| RawMode::from_str_radix(mask, 8).ok()),
            open_files_max: files.first().and_then(|limit| limit.parse().ok()),
            output: fs::read_link(self.file("fd/1")).ok().filter(|path| path.is_file()),
            pid_file: None,
        })
    }

    /// What would start it again, or take its end for a failure.
    pub fn supervisor(&self) -> Option<String> {
        let groups = fs::read_to_string(self.file("cgroup")).unwrap_or_default();
        let unit = groups
            .lines()
            .filter_map(|line| line.rsplit('/').next())
            .find(|unit| unit.ends_with(".service"));
        let (_, parent) = self.parent()?;
        let variables = words(&fs::read(self.file("environ")).unwrap_or_default());
        let is_main_process =
            variables.iter().any(|variable| *variable == *format!("SYSTEMD_EXEC_PID={}", self.pid));
        // A daemon that a script has started is systemd's child too, in the unit of cron or sshd.
        let is_own = |unit: &&str| {
            is_main_process || ["zoo", "zk", "kafka"].iter().any(|word| unit.contains(word))
        };
        let other = SUPERVISORS.iter().find(|name| parent == **name).map(|name| (*name).to_owned());
        let container = (self.pid == 1).then(|| "a container engine".to_owned());
        unit.filter(is_own).map(|unit| format!("systemd ({unit})")).or(other).or(container)
    }
}

fn stat(pid: u32) -> Option<Stat> {
    Stat::from_file(format!("/proc/{pid}/stat")).ok()
}

pub(crate) fn is_server_jar(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("zookeeper") && name.contains(".jar") && !name.contains("jute")
}

fn argument_files(arguments: &[OsString]) -> impl Iterator<Item = &str> {
    arguments
        .iter()
        .filter_map(|argument| argument.to_str())
        .filter(|argument| argument.starts_with('@'))
}

/// Whether nothing, or a file such as `zoo.cfg`, stands where the class belongs.
fn lacks_main_class(command: &JavaCommand, directory: &Path) -> bool {
    !command.options.iter().any(|option| option == "-jar")
        && command.application.first().is_none_or(|word| directory.join(word).is_file())
}

fn words(bytes: &[u8]) -> Vec<OsString> {
    let Some(bytes) = bytes.strip_suffix(b"\0") else { return Vec::new() };
    bytes.split(|byte| *byte == 0).map(|word| OsString::from_vec(word.to_vec())).collect()
}

fn which(program: &OsString) -> Option<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH")?)
        .map(|dir| dir.join(program))
        .find(|path| path.is_file())
}
