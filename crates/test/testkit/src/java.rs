//! Servers of both kinds, started from one description: the Java server that `interop/setup.sh`
//! brought, and Oxkeeper. A test that takes a [`ServerKind`] runs against either.
//!
//! ```no_run
//! # use testkit::java::{ServerKind, ServerOptions};
//! let options = ServerOptions::new().config("tickTime", 500).property("zookeeper.skipACL", "yes");
//! let mut server = options.start(ServerKind::Java)?;
//! println!("{} {:?}", server.connect_string(), server.usage()?);
//! server.kill();
//! server.start_again()?;
//! # Ok::<(), testkit::process::Error>(())
//! ```

use std::ffi::OsString;
use std::fmt::{self, Display, Write as _};
use std::fs;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::str::FromStr;
use std::sync::{LazyLock, OnceLock};
use std::time::Duration;

use crate::io_threads;
use crate::process::{Error, Launch, Readiness, ServerProcess, free_port, loopback};

/// The server implementation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ServerKind {
    /// Apache ZooKeeper's own.
    Java,
    /// Oxkeeper.
    Ox,
}

/// A string that names no kind of server.
#[derive(Debug, thiserror::Error)]
#[error("unknown server '{0}'; known are java and ox")]
pub struct UnknownKind(String);

impl FromStr for ServerKind {
    type Err = UnknownKind;

    fn from_str(word: &str) -> Result<Self, UnknownKind> {
        match word {
            "java" => Ok(Self::Java),
            "ox" => Ok(Self::Ox),
            _ => Err(UnknownKind(word.to_owned())),
        }
    }
}

impl Display for ServerKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Java => "java",
            Self::Ox => "ox",
        })
    }
}

/// How a standalone server is started. The default: an own folder, a free port of 127.0.0.1,
/// every four-letter word allowed, no admin server.
#[derive(Debug, Clone)]
pub struct ServerOptions {
    config: Vec<(String, String)>,
    properties: Vec<(String, String)>,
    is_full_speed: bool,
    is_output_unread: bool,
    io_threads: Option<u16>,
    program: Option<PathBuf>,
    java_release: Option<String>,
    env: Vec<(String, String)>,
    heap_mb: u32,
    data_dir: Option<PathBuf>,
    config_dir: Option<PathBuf>,
    client_port: Option<u16>,
    readiness: Readiness,
    start_timeout: Duration,
}

impl Default for ServerOptions {
    fn default() -> Self {
        Self::new()
    }
}

impl ServerOptions {
    /// The default described above.
    pub fn new() -> Self {
        Self {
            config: Vec::new(),
            properties: vec![("zookeeper.admin.enableServer".into(), "false".into())],
            is_full_speed: false,
            is_output_unread: false,
            io_threads: None,
            program: None,
            java_release: None,
            env: Vec::new(),
            // What zkServer.sh gives the Java server.
            heap_mb: 1000,
            data_dir: None,
            config_dir: None,
            client_port: None,
            readiness: Readiness::Serving,
            start_timeout: Duration::from_secs(60),
        }
    }

    /// A line `key=value` of `zoo.cfg`; the last one of a key counts.
    #[must_use]
    pub fn config(mut self, key: &str, value: impl Display) -> Self {
        set(&mut self.config, key, value);
        self
    }

    /// A `-Dname=value` of the command line; the last one of a name counts.
    #[must_use]
    pub fn property(mut self, name: &str, value: impl Display) -> Self {
        set(&mut self.properties, name, value);
        self
    }

    /// Runs the Java virtual machine as operators do: it starts more slowly, and is faster then.
    #[must_use]
    pub fn full_speed(mut self) -> Self {
        self.is_full_speed = true;
        self
    }

    /// Connects standard output and error to one pipe that nobody reads, until a test calls
    /// [`ServerProcess::take_output_pipe`].
    #[must_use]
    pub fn unread_output(mut self) -> Self {
        self.is_output_unread = true;
        self
    }

    /// The I/O threads of an Oxkeeper server, unless [`io_threads::VARIABLE`] is set. Default: the
    /// server's own choice.
    #[must_use]
    pub fn io_threads(mut self, count: u16) -> Self {
        self.io_threads = Some(count);
        self
    }

    /// Another Oxkeeper program than [`ox_binary`].
    #[must_use]
    pub fn program(mut self, program: impl Into<PathBuf>) -> Self {
        self.program = Some(program.into());
        self
    }

    /// Another release of the Java server, see [`release_class_path`].
    #[must_use]
    pub fn java_release(mut self, release: &str) -> Self {
        self.java_release = Some(release.to_owned());
        self
    }

    /// An environment variable of the server.
    #[must_use]
    pub fn env(mut self, name: &str, value: impl Display) -> Self {
        set(&mut self.env, name, value);
        self
    }

    /// Heap limit of the Java server, in mebibytes.
    #[must_use]
    pub fn heap_mb(mut self, heap_mb: u32) -> Self {
        self.heap_mb = heap_mb;
        self
    }

    /// An existing or new dataDir that outlives the server. Default: `data` in its own folder.
    #[must_use]
    pub fn data_dir(mut self, data_dir: impl Into<PathBuf>) -> Self {
        self.data_dir = Some(data_dir.into());
        self
    }

    /// An existing or new folder whose `zoo.cfg` outlives the server, which may change it: it is
    /// only written when there is none.
    #[must_use]
    pub fn config_dir(mut self, config_dir: impl Into<PathBuf>) -> Self {
        self.config_dir = Some(config_dir.into());
        self
    }

    /// The client port. Default: a free one.
    #[must_use]
    pub fn client_port(mut self, port: u16) -> Self {
        self.client_port = Some(port);
        self
    }

    /// What counts as serving. Default: an answer to `srvr`.
    #[must_use]
    pub fn readiness(mut self, readiness: Readiness) -> Self {
        self.readiness = readiness;
        self
    }

    /// How long the server may take until it serves. Default: 60 s.
    #[must_use]
    pub fn start_timeout(mut self, start_timeout: Duration) -> Self {
        self.start_timeout = start_timeout;
        self
    }

    /// Starts a server of the given kind and returns when it serves.
    ///
    /// # Errors
    /// [`Error::PeerMissing`] when the program is not on this machine, else as
    /// [`ServerProcess::start`].
    pub fn start(&self, kind: ServerKind) -> Result<ServerProcess, Error> {
        let folder = tempfile::Builder::new()
            .prefix(&format!("{kind}-server-"))
            .tempdir()
            .map_err(|source| Error::File { path: std::env::temp_dir(), source })?;
        let client_addr = loopback(match self.client_port {
            Some(port) => port,
            None => free_port()?,
        });
        let config_path = self.write_config(folder.path(), client_addr)?;
        let launch = match kind {
            ServerKind::Java => self.java_launch(&config_path, client_addr)?,
            ServerKind::Ox => self.ox_launch(&config_path, client_addr)?,
        };
        ServerProcess::start(launch, folder)
    }

    /// Writes `zoo.cfg` and the dataDir and returns the path of the former.
    fn write_config(&self, folder: &Path, client_addr: SocketAddr) -> Result<PathBuf, Error> {
        let data_dir = self.data_dir.clone().unwrap_or_else(|| folder.join("data"));
        fs::create_dir_all(&data_dir)
            .map_err(|source| Error::File { path: data_dir.clone(), source })?;
        let mut lines = vec![
            ("dataDir".to_owned(), data_dir.display().to_string()),
            ("clientPort".to_owned(), client_addr.port().to_string()),
            ("clientPortAddress".to_owned(), client_addr.ip().to_string()),
            ("4lw.commands.whitelist".to_owned(), "*".to_owned()),
        ];
        for (key, value) in &self.config {
            set(&mut lines, key, value);
        }
        let mut text = String::new();
        for (key, value) in &lines {
            let _ = writeln!(text, "{key}={value}");
        }
        let config_dir = self.config_dir.as_deref().unwrap_or(folder);
        fs::create_dir_all(config_dir)
            .map_err(|source| Error::File { path: config_dir.to_owned(), source })?;
        let path = config_dir.join("zoo.cfg");
        if path.exists() {
            return Ok(path);
        }
        fs::write(&path, text).map_err(|source| Error::File { path: path.clone(), source })?;
        Ok(path)
    }

    fn java_launch(&self, config: &Path, client_addr: SocketAddr) -> Result<Launch, Error> {
        let mut args: Vec<OsString> = vec![
            format!("-Xmx{}m", self.heap_mb).into(),
            "-Dfile.encoding=UTF-8".into(),
            "-cp".into(),
            self.java_release.as_deref().map_or_else(java_class_path, release_class_path)?.into(),
        ];
        if !self.is_full_speed {
            args.extend(JVM_STARTS_QUICKLY.map(OsString::from));
        }
        args.extend(self.property_flags().map(OsString::from));
        args.push(JAVA_MAIN.into());
        args.push(config.into());
        Ok(self.launch("java".into(), args, Vec::new(), client_addr))
    }

    fn ox_launch(&self, config: &Path, client_addr: SocketAddr) -> Result<Launch, Error> {
        let args = vec!["server".into(), config.into()];
        let mut flags = Vec::new();
        if let Some(count) = io_threads::forced().or(self.io_threads) {
            // The test harness shows this line when the test fails.
            eprintln!("ox server at {client_addr}: {count} I/O threads");
            // It comes first, so that a test's own setting wins.
            flags.push(format!("-D{}={count}", io_threads::PROPERTY));
        }
        flags.extend(crate::extensions::flags().iter().map(ToString::to_string));
        flags.extend(self.property_flags());
        let env = vec![("JVMFLAGS".into(), flags.join(" ").into())];
        let program = self.program.clone().map_or_else(ox_binary, Ok)?;
        Ok(self.launch(program.into(), args, env, client_addr))
    }

    fn launch(
        &self,
        program: OsString,
        args: Vec<OsString>,
        mut env: Vec<(OsString, OsString)>,
        client_addr: SocketAddr,
    ) -> Launch {
        env.extend(self.env.iter().map(|(name, value)| (name.into(), value.into())));
        Launch {
            program,
            args,
            env,
            env_removed: vec!["SERVER_JVMFLAGS".into(), "JVMFLAGS".into()],
            is_output_unread: self.is_output_unread,
            client_addr,
            readiness: self.readiness,
            start_timeout: self.start_timeout,
        }
    }

    fn property_flags(&self) -> impl Iterator<Item = String> + '_ {
        self.properties.iter().map(|(name, value)| format!("-D{name}={value}"))
    }
}

/// Sets the value of a key, in place when it is there already.
fn set(pairs: &mut Vec<(String, String)>, key: &str, value: impl Display) {
    let value = value.to_string();
    match pairs.iter_mut().find(|(known, _)| known == key) {
        Some(pair) => pair.1 = value,
        None => pairs.push((key.to_owned(), value)),
    }
}

/// Several virtual machines start on a small machine, and few live for long.
const JVM_STARTS_QUICKLY: [&str; 2] = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/// Entry point of the Java server, as in `zkServer.sh`.
const JAVA_MAIN: &str = "org.apache.zookeeper.server.quorum.QuorumPeerMain";

/// The folder that `interop/setup.sh` fills: `OXKEEPER_INTEROP_DIR`, or `target/interop` of the
/// checkout.
pub fn interop_dir() -> PathBuf {
    match std::env::var_os("OXKEEPER_INTEROP_DIR") {
        Some(dir) => dir.into(),
        None => workspace_root().join("target").join("interop"),
    }
}

/// The class path of the Java peer: its libraries and its quiet log settings. Any of its classes
/// can be run with it, such as the command line.
///
/// # Errors
/// [`Error::PeerMissing`] when there is no Java runtime or `interop/setup.sh` has not been run.
pub fn java_class_path() -> Result<String, Error> {
    let java = interop_dir().join("java");
    let missing = |what: String| Error::PeerMissing { what, remedy: SETUP_JAVA.to_owned() };
    if !java.join("stamp").is_file() {
        return Err(missing(format!("the Java server in {}", java.display())));
    }
    if !*HAS_JAVA {
        return Err(missing("the java command".to_owned()));
    }
    Ok(format!("{}:{}/*", java.join("conf").display(), java.join("lib").display()))
}

/// As [`java_class_path`], with the jars of another release, such as `3.10.0`, in front.
///
/// # Errors
/// [`Error::PeerMissing`] also when `interop/setup.sh` has not brought that release.
pub fn release_class_path(release: &str) -> Result<String, Error> {
    let jar = |name| interop_dir().join("migration").join(format!("{name}-{release}.jar"));
    let (server, jute) = (jar("zookeeper"), jar("zookeeper-jute"));
    if !server.is_file() || !jute.is_file() {
        let remedy = "run interop/setup.sh migration".to_owned();
        return Err(Error::PeerMissing { what: format!("ZooKeeper {release}"), remedy });
    }
    Ok(format!("{}:{}:{}", server.display(), jute.display(), java_class_path()?))
}

/// Asked once: it starts a virtual machine.
static HAS_JAVA: LazyLock<bool> =
    LazyLock::new(|| Command::new("java").arg("-version").output().is_ok());

const SETUP_JAVA: &str = "run interop/setup.sh java";

/// Set by `cargo xtask test` to the program that it has just built.
pub const BUILT_BINARY_VARIABLE: &str = "OXKEEPER_TEST_BUILT_BIN";

/// The program that `OXKEEPER_BIN` or [`BUILT_BINARY_VARIABLE`] names.
pub fn named_binary() -> Option<PathBuf> {
    ["OXKEEPER_BIN", BUILT_BINARY_VARIABLE].into_iter().find_map(std::env::var_os).map(Into::into)
}

/// The Oxkeeper program under test: [`named_binary`], or else the debug build.
///
/// # Errors
/// [`Error::File`] when a variable names no file, and when the debug build is missing or outdated:
/// Cargo does not build it for the tests of other packages.
pub fn ox_binary() -> Result<PathBuf, Error> {
    if let Some(path) = named_binary() {
        let found = fs::metadata(&path).and_then(|_| std::path::absolute(&path));
        return found.map_err(|source| Error::File { path, source });
    }
    // Checked once, so that editing a source does not break a running test.
    static IS_CURRENT: OnceLock<bool> = OnceLock::new();
    let path = target_dir().join("debug").join("oxkeeper");
    if *IS_CURRENT.get_or_init(|| is_current(&path)) {
        return Ok(path);
    }
    let source = io::Error::other(
        "the program is missing or older than its sources; \
         run `cargo build --workspace`, or name a program in OXKEEPER_BIN",
    );
    Err(Error::File { path, source })
}

/// Whether `program` exists, and no Rust source that Cargo lists in `program.d` is newer.
fn is_current(program: &Path) -> bool {
    let modified = |path: &Path| fs::metadata(path).and_then(|meta| meta.modified()).ok();
    let built = modified(program);
    let listed = fs::read_to_string(program.with_extension("d")).unwrap_or_default();
    // Spaces separate the paths. One within a path has a backslash before it.
    let listed = listed.replace("\\ ", "\0");
    let mut sources = listed.split_whitespace().filter(|path| path.ends_with(".rs"));
    built.is_some() && sources.all(|path| modified(path.replace('\0', " ").as_ref()) <= built)
}

/// Where Cargo puts what it builds.
pub fn target_dir() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        // Cargo takes a relative one from where it was called; for us that is the checkout.
        Some(dir) => workspace_root().join(dir),
        None => workspace_root().join("target"),
    }
}

/// Reports on standard error that a test is skipped because a peer is missing. Panics instead when
/// `OXKEEPER_REQUIRE_PEERS` is set, as in CI, where a skipped test is a failed one.
///
/// # Panics
/// See above.
pub fn skip(test: &str, why: &dyn Display) {
    assert!(std::env::var_os("OXKEEPER_REQUIRE_PEERS").is_none(), "{test} cannot run: {why}");
    // The test harness would hide `eprintln!` of a test that passes.
    let _ = io::Write::write_all(&mut io::stderr(), format!("{SKIPPED}{test}: {why}\n").as_bytes());
    if let Some(list) = std::env::var_os(SKIPPED_LIST_VARIABLE) {
        let from_nextest = |name| std::env::var(name).expect("cargo-nextest runs this test");
        let program = from_nextest("NEXTEST_BINARY_ID");
        let line = format!("{program} {}\n", from_nextest("NEXTEST_TEST_NAME"));
        let file = fs::File::options().append(true).open(list);
        file.and_then(|mut file| io::Write::write_all(&mut file, line.as_bytes()))
            .expect("the list of skipped tests can be written");
    }
}

/// Names a file to which [`skip`] adds the current test, so that a run with peers can select it.
pub const SKIPPED_LIST_VARIABLE: &str = "OXKEEPER_TEST_SKIPPED_LIST";

/// Whether `program` is on the `PATH`. If it is not, the test is reported as skipped.
///
/// # Panics
/// As [`skip`].
pub fn has_program(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_found = std::env::split_paths(&path).any(|folder| folder.join(program).is_file());
    if !is_found {
        skip(std::thread::current().name().unwrap_or("a test"), &format!("it needs {program}"));
    }
    is_found
}

/// Begins the line of a test that did not run.
pub const SKIPPED: &str = "SKIPPED ";

/// The program in a test of its own package: the one in `OXKEEPER_BIN`, or Cargo's build.
#[macro_export]
macro_rules! program {
    () => {
        &*std::env::var("OXKEEPER_BIN").unwrap_or(env!("CARGO_BIN_EXE_oxkeeper").to_owned())
    };
}

/// The checkout this crate was built in.
pub fn workspace_root() -> PathBuf {
    let crate_dir = Path::new(env!("CARGO_MANIFEST_DIR"));
    crate_dir.ancestors().nth(3).unwrap_or(crate_dir).to_path_buf()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_value_of_a_key_counts() {
        let folder = tempfile::tempdir().unwrap();
        let options = ServerOptions::new()
            .config("tickTime", 500)
            .config("4lw.commands.whitelist", "srvr")
            .config("tickTime", 600);
        let path = options.write_config(folder.path(), loopback(2181)).unwrap();
        let data_dir = folder.path().join("data");
        assert_eq!(
            fs::read_to_string(path).unwrap(),
            format!(
                "dataDir={}\nclientPort=2181\nclientPortAddress=127.0.0.1\n\
                 4lw.commands.whitelist=srvr\ntickTime=600\n",
                data_dir.display()
            )
        );
        assert!(data_dir.is_dir());
    }

    #[test]
    fn a_tests_own_io_thread_setting_comes_last() {
        let options = ServerOptions::new()
            .program("/bin/true")
            .property(io_threads::PROPERTY, 7)
            .io_threads(4);
        let launch = options.ox_launch(Path::new("zoo.cfg"), loopback(2181)).unwrap();
        let flags = launch.env[0].1.to_str().unwrap();
        let count = io_threads::forced().unwrap_or(4);
        assert!(flags.starts_with(&format!("-D{}={count} ", io_threads::PROPERTY)), "{flags}");
        assert!(flags.ends_with(&format!(" -D{}=7", io_threads::PROPERTY)), "{flags}");
    }

    #[test]
    fn a_program_is_current_until_a_source_changes() {
        let folder = tempfile::tempdir().unwrap();
        let touch = |name: &str, seconds: u64| {
            let file = fs::File::create(folder.path().join(name)).unwrap();
            file.set_modified(std::time::UNIX_EPOCH + Duration::from_secs(seconds)).unwrap();
        };
        let program = folder.path().join("program");
        let rule = format!("program: {}/a\\ b.rs\n", folder.path().display());
        fs::write(program.with_extension("d"), rule).unwrap();
        touch("a b.rs", 10);
        assert!(!is_current(&program));
        touch("program", 20);
        assert!(is_current(&program));
        touch("a b.rs", 30);
        assert!(!is_current(&program));
    }

    #[test]
    fn kinds_are_words() {
        for kind in [ServerKind::Java, ServerKind::Ox] {
            assert_eq!(kind.to_string().parse::<ServerKind>().unwrap(), kind);
        }
        assert!("etcd".parse::<ServerKind>().is_err());
    }
}
