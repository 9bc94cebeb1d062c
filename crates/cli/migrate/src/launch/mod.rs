//! Starts a server as another one ran: with its user, directory, variables and limits.
//!
//! Files are opened by a child that has changed its user, so root writes nothing that the server's
//! user could have redirected.

use std::ffi::{OsStr, OsString};
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use command_line::{Failure, Outcome, write_stdout};
use config::{JavaCommand, SystemProperties, is_main_class};
use nix::unistd::{self, Gid, Uid};
use rustix::fs::{Access, Mode, RawMode, access};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit, umask};
use serde::{Deserialize, Serialize};

/// Java does not read these. Its scripts have put their contents on the command line already.
const SCRIPT_VARIABLES: [&str; 2] = ["JVMFLAGS=", "SERVER_JVMFLAGS="];

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Launch {
    pub program: PathBuf,
    /// With the name of the program.
    pub arguments: Vec<OsString>,
    /// Each is `NAME=VALUE`.
    pub variables: Vec<OsString>,
    pub directory: PathBuf,
    pub user: User,
    pub umask: Option<RawMode>,
    pub open_files_max: Option<u64>,
    pub output: Option<PathBuf>,
    pub pid_file: Option<PathBuf>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct User {
    pub uid: u32,
    pub gid: u32,
    pub groups: Vec<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Need {
    Read,
    Write,
    Run,
}

/// What the child is to do.
#[derive(Serialize, Deserialize)]
enum Job {
    Start(Launch),
    /// Prints the needs that the user's permissions do not meet.
    Probe(User, Vec<(PathBuf, Need)>),
}

impl Launch {
    pub fn java_command(&self) -> JavaCommand {
        JavaCommand::parse(self.arguments.iter().skip(1), &self.directory)
    }

    /// A launch that runs this server's configuration with Oxkeeper.
    pub fn for_oxkeeper(&self) -> io::Result<Launch> {
        let flags = self.arguments.iter().skip(1).take_while(|word| !is_main_class(word));
        let (files, flags): (Vec<_>, Vec<_>) =
            flags.partition(|flag| flag.as_bytes().starts_with(b"@"));
        let JavaCommand { options, application, .. } = self.java_command();
        // A file that cannot be read stays an argument, so that the server reports it.
        let (unread, options): (Vec<_>, Vec<_>) =
            options.into_iter().partition(|option| option.starts_with('@'));
        let mut server = application.into_iter();
        let class = server.find(|word| is_main_class(word)).ok_or_else(|| {
            io::Error::other("Java's argument files no longer name its main class; restore them")
        })?;
        let program = std::env::current_exe()?;
        // Supervisors look for the class in the process list.
        let mut arguments =
            vec![program.clone().into(), "server".into(), "--main-class".into(), class];
        arguments.extend(flags.into_iter().filter(|flag| has_effect(flag)).cloned());
        arguments.extend(unread.into_iter().map(OsString::from).chain(server));
        let mut variables = self.without_script_variables();
        if !files.is_empty() {
            variables.retain(|variable| !variable.as_bytes().starts_with(b"_JAVA_OPTIONS="));
            variables.push(self.flags_as_variable(&options).into());
        }
        Ok(Launch { program, arguments, variables, ..self.clone() })
    }

    /// All flags, with those of argument files, in the variable that overrides the command line.
    /// There they outlast the files, and their secrets stay out of the process list.
    fn flags_as_variable(&self, options: &[String]) -> String {
        let flags = options.iter().filter(|option| has_effect(option.as_ref()));
        let quoted = flags.map(|flag| format!("'{}'", flag.replace('\'', r#"'"'"'"#)));
        let words: Vec<_> = quoted.chain(self.variable("_JAVA_OPTIONS")).collect();
        format!("_JAVA_OPTIONS={}", words.join(" "))
    }

    fn without_script_variables(&self) -> Vec<OsString> {
        let is_kept = |variable: &&OsString| {
            !SCRIPT_VARIABLES.iter().any(|name| variable.as_bytes().starts_with(name.as_bytes()))
        };
        self.variables.iter().filter(is_kept).cloned().collect()
    }

    pub fn variable(&self, name: &str) -> Option<String> {
        let value = |variable: &OsString| {
            Some(variable.to_string_lossy().strip_prefix(name)?.strip_prefix('=')?.to_owned())
        };
        self.variables.iter().find_map(value)
    }

    /// The properties of the server that is started so.
    pub fn properties(&self) -> SystemProperties {
        let mut launch = self.clone();
        if self.arguments.first().is_some_and(|program| Path::new(program).ends_with("java")) {
            launch.variables = self.without_script_variables();
        }
        let args: Vec<_> =
            self.arguments.iter().skip(1).map(|arg| arg.to_string_lossy().into_owned()).collect();
        SystemProperties::of_other_process(&self.directory, |name| launch.variable(name), &args)
    }

    /// The child outlives this command.
    pub fn start(&self) -> io::Result<Child> {
        spawn(&Job::Start(self.clone()))
    }

    pub fn denied(&self, needs: Vec<(PathBuf, Need)>) -> io::Result<Vec<(PathBuf, Need)>> {
        let done = spawn(&Job::Probe(self.user.clone(), needs))?.wait_with_output()?;
        serde_json::from_slice(&done.stdout)
            .map_err(|_| io::Error::other(String::from_utf8_lossy(&done.stderr).trim().to_owned()))
    }

    fn exec(&self) -> io::Result<()> {
        // The JVM has raised its soft limit to the hard one.
        let current = getrlimit(Resource::Nofile);
        if let Some(limit) = self.open_files_max {
            let wanted = Rlimit {
                current: Some(limit),
                maximum: current.maximum.map(|maximum| maximum.max(limit)),
            };
            // Without the right to raise it, the server gets that of this command.
            let _ = setrlimit(Resource::Nofile, wanted);
        }
        self.user.assume()?;
        unistd::setsid()?;
        self.umask.into_iter().for_each(|mask| _ = umask(Mode::from_bits_truncate(mask)));
        let mut command = Command::new(&self.program);
        command
            .arg0(&self.arguments[0])
            .args(&self.arguments[1..])
            .current_dir(&self.directory)
            .env_clear();
        for variable in &self.variables {
            let mut parts =
                variable.as_bytes().splitn(2, |byte| *byte == b'=').map(OsStr::from_bytes);
            command.envs(parts.next().zip(parts.next()));
        }
        // A full disk must not keep a server from starting again.
        let append = |path| OpenOptions::new().create(true).append(true).open(path).ok();
        let output = || self.output.as_ref().and_then(append).map_or(Stdio::null(), Stdio::from);
        let _ = self.pid_file.as_ref().map(|path| fs::write(path, std::process::id().to_string()));
        Err(command.stdin(Stdio::null()).stdout(output()).stderr(output()).exec())
    }
}

impl User {
    fn assume(&self) -> io::Result<()> {
        if unistd::geteuid().is_root() {
            // Root may lack the right to set them, as in a user namespace.
            #[cfg(target_os = "linux")]
            {
                let groups: Vec<_> = self.groups.iter().copied().map(Gid::from_raw).collect();
                if unistd::getgroups()? != groups {
                    unistd::setgroups(&groups)?;
                }
            }
            unistd::setgid(Gid::from_raw(self.gid))?;
        }
        Ok(unistd::setuid(Uid::from_raw(self.uid))?)
    }
}

fn has_effect(flag: &OsStr) -> bool {
    let starts = ["-D", "-javaagent:", "-XX:VMOptionsFile=", "-XX:+IgnoreUnrecognizedVMOptions"];
    starts.iter().any(|start| flag.as_bytes().starts_with(start.as_bytes()))
}

fn spawn(job: &Job) -> io::Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(["migrate", "launch"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn()?;
    // Secrets stay out of the process list.
    child.stdin.take().map_or(Ok(()), |mut input| input.write_all(&serde_json::to_vec(job)?))?;
    Ok(child)
}

pub(crate) fn run_child() -> Outcome {
    let failed = |error: io::Error| Failure::new(error.to_string());
    match serde_json::from_reader(io::stdin().lock()).map_err(|error| failed(error.into()))? {
        Job::Start(launch) => launch.exec().map_err(failed)?,
        Job::Probe(user, mut needs) => {
            user.assume().map_err(failed)?;
            needs.retain(|(path, need)| {
                let mode = match need {
                    Need::Read => Access::READ_OK,
                    Need::Write => Access::READ_OK | Access::WRITE_OK,
                    Need::Run => Access::EXEC_OK,
                };
                // A file may have been purged meanwhile.
                access(path, mode).is_err_and(|error| error != rustix::io::Errno::NOENT)
            });
            write_stdout(serde_json::to_vec(&needs).map_err(|error| failed(error.into()))?)?;
        }
    }
    Ok(0)
}

#[cfg(test)]
mod tests;
