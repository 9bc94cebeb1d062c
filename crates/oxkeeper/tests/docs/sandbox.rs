//! Simulated hosts: each is a directory with its own installation, ports and shell.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};
use std::{fs, thread};

use tempfile::TempDir;
use testkit::process::free_port;

use super::page::{Setup, Step};
use super::pattern;

/// Marks a step whose remaining lines are typed into `zkCli.sh`.
pub const SHELL: &str = "[zk]";

/// What `cargo xtask dist` makes.
const INSTALLED: &str = concat!("oxkeeper-", env!("CARGO_PKG_VERSION"), "-bin");
/// Absolute paths in the pages that are redirected into the sandbox.
const FOLDERS: [&str; 5] = ["/opt", "/var", "/backup", "/srv", "/tmp"];
/// Ports of the pages, for each host.
const PORTS: [u16; 15] =
    [2181, 2182, 2183, 2184, 2281, 2888, 2889, 2890, 2891, 3888, 3889, 3890, 3891, 7000, 8080];
const HOSTS: [&str; 4] = ["localhost", "zk1", "zk2", "zk3"];
/// Generous: the machine may be busy.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Printed after the output of a command.
const END: &str = "== end of the output ==";
/// Read-only commands, which are retried until their output matches.
const READ_ONLY: [&str; 7] = ["status", " 4lw ", "grep ", "tail ", "curl http", " get /", "ls "];

pub struct Sandbox {
    folder: TempDir,
    ports: BTreeMap<(&'static str, u16), u16>,
    shells: BTreeMap<String, Shell>,
    /// After the first mismatch, later commands are not retried.
    has_failed: bool,
}

impl Sandbox {
    pub fn new() -> Self {
        let mut ports = BTreeMap::new();
        for host in HOSTS {
            for port in PORTS {
                ports.insert((host, port), free_port().expect("a free port"));
            }
        }
        let folder = tempfile::Builder::new().prefix("oxkeeper-docs-").tempdir().expect("a folder");
        Sandbox { folder, ports, shells: BTreeMap::new(), has_failed: false }
    }

    /// Installs a host when it is seen first.
    pub fn prepare(&mut self, host: &str, setup: &Setup) {
        if self.shells.contains_key(host) {
            return;
        }
        let root = self.folder.path().join(host);
        install(&root);
        let own = "dataDir=/var/lib/zookeeper\ntickTime=2000\nclientPort=2181";
        let lines = format!("{own}\n{}\n", setup.settings.join("\n"));
        let config = self.translate(host, &lines);
        fs::write(root.join("opt").join(INSTALLED).join("conf/zoo.cfg"), config)
            .expect("a zoo.cfg");
        let admin = self.ports[&(name(host), 8080)];
        self.shells.insert(host.to_owned(), Shell::start(&root, admin));
        if let Some(first) = &setup.first {
            let first = self.translate(host, first);
            self.shells.get_mut(host).expect("it was made").run(&first);
        }
    }

    /// Runs a command. The error is its output, if that differs from the page.
    pub fn run(&mut self, host: &str, step: &Step) -> Result<(), String> {
        let command = match step.command.strip_prefix(SHELL) {
            Some(lines) => self.translate(
                host,
                &format!("bin/zkCli.sh -server localhost:2181 <<'END'{lines}\nEND"),
            ),
            None => self.translate(host, &step.command),
        };
        let is_read_only = READ_ONLY.iter().any(|word| command.contains(word));
        let root = self.folder.path().join(host).display().to_string();
        let shell = self.shells.get_mut(host).expect("the host was prepared");
        let start = Instant::now();
        loop {
            let (code, mut found) = shell.run(&command);
            found
                .iter_mut()
                .for_each(|line| *line = with_page_ports(&self.ports, &line.replace(&root, "")));
            if step.command.starts_with(SHELL) {
                let greeting = found.iter().position(|line| line.starts_with("WatchedEvent"));
                found.drain(..greeting.map_or(0, |at| at + 1));
            }
            // On a busy machine the scripts may find that an election is not over yet.
            found.retain(|line| !line.starts_with("oxkeeper: ") || !is_transient_warning(line));
            let fits = match &step.output {
                Some(expected) => pattern::matches(expected, &found),
                None => code == "0",
            };
            if fits {
                return Ok(());
            }
            if !is_read_only || self.has_failed || start.elapsed() > TIMEOUT {
                self.has_failed = true;
                return Err(format!("{}\n(exit code {code})", found.join("\n")));
            }
            thread::sleep(Duration::from_millis(200));
        }
    }

    /// The same text with folders and ports of the sandbox.
    fn translate(&self, host: &str, text: &str) -> String {
        let text = with_root(&self.folder.path().join(host).display().to_string(), text);
        let text = self.translate_ports(name(host), &text);
        // On a busy machine, the default time limit of the diagnosis would decide what it finds.
        let text = text.replace("oxkeeper doctor ", "oxkeeper doctor --seconds 60 ");
        // Test servers listen on loopback only.
        let port = self.ports[&(name(host), 2181)];
        let line = format!("clientPort={port}");
        text.replace(&line, &format!("{line}\nclientPortAddress=127.0.0.1"))
    }

    /// In `zk2:2888:3888` both ports are those of zk2, all others are those of `host`.
    fn translate_ports(&self, host: &'static str, text: &str) -> String {
        let mut translated = String::new();
        let mut owner = host;
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == ':';
        for part in text.split_inclusive(|c| !is_word(c)) {
            let word = part.trim_end_matches(|c| !is_word(c));
            for (at, piece) in word.split(':').enumerate() {
                let port = piece.parse().ok().and_then(|port| self.ports.get(&(owner, port)));
                translated += if at == 0 { "" } else { ":" };
                match HOSTS[1..].iter().find(|name| **name == piece) {
                    Some(name) if word.len() > piece.len() => {
                        owner = name;
                        translated += "127.0.0.1";
                    }
                    _ => translated += &port.map_or_else(|| piece.to_owned(), u16::to_string),
                }
            }
            owner = host;
            translated += &part[word.len()..];
        }
        translated
    }
}

/// The reverse of [`Sandbox::translate_ports`].
fn with_page_ports(ports: &BTreeMap<(&str, u16), u16>, line: &str) -> String {
    let is_border = |c: char| !c.is_ascii_alphanumeric();
    let restore = |part: &str| {
        let word = part.trim_end_matches(is_border);
        let found = ports.iter().find(|(_, port)| word.parse() == Ok(**port));
        found.map_or(part.to_owned(), |((_, port), _)| part.replace(word, &port.to_string()))
    };
    line.split_inclusive(is_border).map(restore).collect()
}

fn is_transient_warning(line: &str) -> bool {
    line.contains("If that lasts") || line.contains("have not formed a quorum")
}

/// Puts `root` before every path that begins with one of [`FOLDERS`].
fn with_root(root: &str, text: &str) -> String {
    let mut translated = String::new();
    let mut before = ' ';
    for (at, next) in text.char_indices() {
        let follows_path = before.is_ascii_alphanumeric() || "._-/$}*~".contains(before);
        let is_folder = |folder: &&str| {
            let rest = text[at..].strip_prefix(*folder);
            rest.is_some_and(|rest| !rest.starts_with(|c: char| c.is_ascii_alphanumeric()))
        };
        if next == '/' && !follows_path && FOLDERS.iter().any(is_folder) {
            translated += root;
        }
        translated.push(next);
        before = next;
    }
    translated
}

fn name(host: &str) -> &'static str {
    HOSTS
        .into_iter()
        .find(|one| *one == host)
        .unwrap_or_else(|| panic!("{host} is none of {HOSTS:?}"))
}

/// Makes the folder that operators unpack, and the archive.
fn install(root: &Path) {
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let installed = root.join("opt").join(INSTALLED);
    for name in ["bin", "conf"] {
        fs::create_dir_all(installed.join(name)).expect("a folder");
        for entry in fs::read_dir(checkout.join(name)).expect("the checkout") {
            let path = entry.expect("an entry").path();
            let to = installed.join(name).join(path.file_name().expect("a name"));
            fs::copy(&path, to).expect("a copy");
        }
    }
    for name in ["opt", "var/lib", "srv", "tmp"] {
        fs::create_dir_all(root.join(name)).expect("a folder");
    }
    fs::create_dir_all(installed.join("lib")).expect("a folder");
    symlink(testkit::program!(), installed.join("lib/oxkeeper")).expect("a link");
    let archive = root.join("tmp").join(format!("{INSTALLED}.tar.gz"));
    let packed = Command::new("tar")
        .arg("-czf")
        .arg(archive)
        .arg("-C")
        .arg(root.join("opt"))
        .arg(INSTALLED)
        .status();
    assert!(packed.expect("tar runs").success());
}

impl Drop for Sandbox {
    /// Kills the processes that were started here, recognized by the sandbox path.
    fn drop(&mut self) {
        self.shells.clear();
        let folder = self.folder.path().as_os_str().as_encoded_bytes().to_vec();
        for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
            let name = entry.file_name();
            let Some(pid) = name.to_str().filter(|name| name.parse::<u32>().is_ok()) else {
                continue;
            };
            let line = fs::read(entry.path().join("cmdline")).unwrap_or_default();
            if line.windows(folder.len()).any(|part| part == folder) {
                let _ = Command::new("kill").args(["-9", pid]).status();
            }
        }
    }
}

/// A shell that keeps its folder and variables from one command to the next.
struct Shell {
    process: Child,
    input: ChildStdin,
    lines: Receiver<String>,
}

impl Shell {
    fn start(root: &Path, admin_port: u16) -> Self {
        let home: PathBuf = root.join("opt").join(INSTALLED);
        let mut process = Command::new("bash")
            .args(["--noprofile", "--norc"])
            .current_dir(home)
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .env("HOME", root)
            .env("USER", "zookeeper")
            .env("TZ", "UTC")
            .env("SERVER_JVMFLAGS", format!("-Dzookeeper.admin.serverPort={admin_port}"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("bash runs");
        let mut input = process.stdin.take().expect("its input is a pipe");
        writeln!(input, "exec 2>&1").expect("bash reads");
        let output = process.stdout.take().expect("its output is a pipe");
        let (sender, lines) = channel();
        thread::spawn(move || {
            for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
                if sender.send(String::from_utf8_lossy(&line).into_owned()).is_err() {
                    return;
                }
            }
        });
        Shell { process, input, lines }
    }

    /// The exit code and what was printed, without the two lines that every script prints first.
    fn run(&mut self, command: &str) -> (String, Vec<String>) {
        writeln!(self.input, "{{\n{command}\n}} < /dev/null\nprintf '\\n{END}%s\\n' $?")
            .expect("bash reads");
        let mut found = Vec::new();
        loop {
            let line = match self.lines.recv_timeout(2 * TIMEOUT) {
                Ok(line) => line,
                Err(RecvTimeoutError::Timeout) => panic!("no end of {command}: {found:?}"),
                Err(RecvTimeoutError::Disconnected) => {
                    panic!("{command} ended the shell: {found:?}")
                }
            };
            if let Some(code) = line.strip_prefix(END) {
                return (code.to_owned(), found);
            }
            if !line.starts_with("ZooKeeper JMX enabled") && !line.starts_with("Using config: ") {
                found.push(line);
            }
        }
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
