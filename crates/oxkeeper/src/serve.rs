use std::io;
use std::process::ExitCode;
use std::thread;
use std::time::Duration;

use config::{Config, ExitCode as Code, Source, SystemProperties, preflight};
use server::{Failure, Server};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tracing::{error, info, warn};

use crate::logging::{self, Log};
use crate::self_check::SelfCheck;
use crate::signals::{End, Signals};
use crate::start_report;
use crate::system::{self, PerfData};
use crate::version::version;

/// Where a server without any configuration keeps its data.
const EMBEDDED_DATA_DIR: &str = "./oxkeeper-data";

const BIND_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Set for servers that are to end with the process that started them.
pub(crate) const WITH_PARENT: &str = "OXKEEPER_ENDS_WITH_PARENT";

/// Runs a server with the words of its command line until it is told to stop.
pub(crate) fn run(words: &[String]) -> ExitCode {
    if let Some(word) = words.iter().find(|word| is_unknown_option(word)) {
        eprintln!(
            "oxkeeper: there is no option {word}; oxkeeper server --help shows what there is"
        );
        return ExitCode::from(Code::InvalidInvocation.code());
    }
    if std::env::var_os(WITH_PARENT).is_some()
        && let Err(error) = system::end_with_parent()
    {
        eprintln!("oxkeeper: this server outlives the process that started it: {error}");
    }
    let log = logging::begin();
    let _visible = publish_for_jps(words);
    let code =
        Signals::register().and_then(|signals| start_and_serve(words.to_vec(), log, signals));
    let code = code.unwrap_or_else(|error| {
        tell(&format!("the system refused signals or a thread: {error}"), None, Code::Unexpected)
    });
    ExitCode::from(code.code())
}

/// Starts the server in a thread of its own: loading can take a while, and a signal is not to
/// wait for it. Nothing is acknowledged before the start is over, so it may be cut short.
fn start_and_serve(words: Vec<String>, log: Log, mut signals: Signals) -> io::Result<Code> {
    let self_check = self_check(&words);
    let explain = || self_check.iter().for_each(SelfCheck::explain_failure);
    let (report, mut failures) = unbounded_channel();
    let (started, start_result) = oneshot::channel();
    let body = move || started.send(start(&words, &log, report)).is_ok();
    let starter = thread::Builder::new().name("main".to_owned()).spawn(body)?;
    let server = match signals.wait_for(start_result) {
        End::Signal(name) => {
            info!("{name} received while starting");
            return Ok(Code::Finished);
        }
        End::Event(Ok(Ok(server))) => server,
        End::Event(Ok(Err(code))) => return Ok(code),
        // The starter panicked and has said so.
        End::Event(Err(_)) => return Ok(Code::Unexpected),
    };
    drop(starter);
    // A member exits if it cannot get its election port.
    let failure = async {
        while server.is_binding() {
            if let Ok(failure) = tokio::time::timeout(BIND_POLL_INTERVAL, failures.recv()).await {
                explain();
                return failure;
            }
        }
        start_report::started();
        self_check.clone().into_iter().for_each(SelfCheck::spawn);
        failures.recv().await
    };
    Ok(match signals.wait_for(failure) {
        End::Signal(name) => {
            info!("{name} received, stopping");
            server.stop();
            info!("Exiting normally");
            Code::Finished
        }
        End::Event(failure) => {
            let failure = failure.map_or_else(|| "unknown".to_owned(), |why| why.to_string());
            // The threads that are left may wait for the one that failed.
            tell(&failure, None, Code::Unexpected)
        }
    })
}

/// The running server, or the code to end with after the reason was told.
fn start(words: &[String], log: &Log, report: UnboundedSender<Failure>) -> Result<Server, Code> {
    let self_check = self_check(words);
    let (properties, words) = split_words(words);
    // The causes first: the last line of the output is the error itself.
    let fail = |error: &dyn std::fmt::Display, line, code| {
        self_check.iter().for_each(|check| check.explain_failure());
        tell(error, line, code)
    };
    let config = configure(&words, &properties)
        .map_err(|error| fail(&error, error.stderr_line(), error.exit_code()))?;
    log.configure(&config);
    info!("Starting oxkeeper, ZooKeeper version {}", version().full());
    // The doctor finds the data of a relative dataDir by this line.
    if let Ok(dir) = std::env::current_dir() {
        info!("Server environment:user.dir={}", dir.display());
    }
    if !config.is_distributed() {
        info!("Either no config or no quorum defined in config, running in standalone mode");
    }
    config.infos().iter().for_each(|line| info!("{line}"));
    config.warnings().iter().for_each(|line| warn!("{line}"));
    let notes = preflight::check(&config)
        .map_err(|error| fail(&error, error.stderr_line(), error.exit_code()))?;
    notes.iter().for_each(|note| warn!("{note}"));
    if waits_for_own_name(&config) {
        start_report::started();
    }
    let welcome = Welcome::new(&config);
    let is_audited = config.audit.enabled;
    let on_failure = move |failure| {
        // Nobody listens once the server is being stopped.
        let _ = report.send(failure);
    };
    let server = Server::start(config, version(), on_failure).map_err(|error| {
        if is_audited {
            server::audit_failed_start();
        }
        let code = error.exit_code();
        let line = match code {
            Code::DatadirNotAccessible => Some("Unable to access datadir, exiting abnormally"),
            Code::InvalidInvocation => Some("Invalid config, exiting abnormally"),
            _ => None,
        };
        fail(&error, line, code)
    })?;
    welcome.print(&server);
    Ok(server)
}

/// Tells why the server does not start: in the log, and to whoever reads standard error.
fn tell(error: &dyn std::fmt::Display, line: Option<&str>, code: Code) -> Code {
    error!("{error}");
    eprintln!("oxkeeper: {error}");
    start_report::problem(&error.to_string());
    if let Some(line) = line {
        eprintln!("{line}");
    }
    code
}

/// Whether the start blocks, without a limit, until the name of a client port resolves.
fn waits_for_own_name(config: &Config) -> bool {
    let mut listeners = [&config.listeners.plain, &config.listeners.secure].into_iter().flatten();
    listeners.any(|address| {
        address.host.as_ref().is_some_and(|host| preflight::is_own_host(config, host))
            && preflight::resolve(address).is_err()
    })
}

/// `None` for a server without a configuration file.
fn self_check(words: &[String]) -> Option<SelfCheck> {
    let (properties, words) = split_words(words);
    let [file] = words[..] else { return None };
    Some(SelfCheck { config: file.into(), properties })
}

/// Lets `jps` list this server, unless `oxkeeper.jps=false`.
fn publish_for_jps(words: &[String]) -> Option<PerfData> {
    const PROPERTY: &str = "oxkeeper.jps";
    let properties = split_words(words).0;
    let is_requested = properties.is_true(PROPERTY);
    if properties.value(PROPERTY).is_some() && !is_requested {
        return None;
    }
    // A read-only /tmp is common, and no problem unless jps was asked for.
    let warn = |error: &io::Error| {
        if is_requested {
            warn!("jps will not list this server: {error}");
        }
    };
    PerfData::publish().inspect_err(warn).ok()
}

/// Whether a word is neither ours nor an option of a JVM, which scripts may still pass.
fn is_unknown_option(word: &str) -> bool {
    const JVM: [&str; 12] = [
        "--add-exports",
        "--add-modules",
        "--add-opens",
        "--add-reads",
        "--class-path",
        "--enable-native-access",
        "--enable-preview",
        "--illegal-access",
        "--limit-modules",
        "--module-path",
        "--patch-module",
        "--upgrade-module-path",
    ];
    let name = word.split('=').next().unwrap_or_default();
    word.starts_with("--") && name != "--main-class" && !JVM.contains(&name)
}

/// Properties and flags, and the words that are left.
pub(crate) fn split_words(words: &[String]) -> (SystemProperties, Vec<&str>) {
    let mut flags = Vec::new();
    let mut rest = Vec::new();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        match word {
            // The Java class that zkServer.sh would start.
            "--main-class" => drop(words.next()),
            // Flags of a JVM whose next word belongs to them.
            "-cp" | "-classpath" | "--class-path" => drop(words.next()),
            flag if flag.starts_with('-') => flags.push(flag),
            word => rest.push(word),
        }
    }
    (SystemProperties::from_process(flags), rest)
}

pub(crate) fn configure(
    words: &[&str],
    properties: &SystemProperties,
) -> Result<Config, config::Error> {
    match words {
        [] => Config::default_embedded(EMBEDDED_DATA_DIR, properties),
        [file] => Config::from_file(file, properties),
        words => Config::from_args(words, properties),
    }
}

/// What is said once, to whoever started the server by hand.
struct Welcome {
    is_embedded: bool,
    /// A member serves only once it has a quorum.
    activity: &'static str,
    data_dir: String,
}

impl Welcome {
    fn new(config: &Config) -> Self {
        let data_dir = std::path::absolute(&config.data_dir).map_or_else(
            |_| config.data_dir.display().to_string(),
            |dir| dir.display().to_string(),
        );
        let activity = if config.is_distributed() { "listening for" } else { "serving" };
        Welcome { is_embedded: config.source == Source::Embedded, activity, data_dir }
    }

    fn print(&self, server: &Server) {
        if let Some(address) = server.secure_address() {
            info!("{} clients with TLS on {address}, data in {}", self.activity, self.data_dir);
        }
        let Some(address) = server.address() else { return };
        info!("{} clients on {address}, data in {}", self.activity, self.data_dir);
        if self.is_embedded {
            println!();
            println!("  oxkeeper listens on {address}");
            println!("  data is in          {}", self.data_dir);
            println!("  connect with        zkCli.sh -server {address}, or any ZooKeeper client");
            println!("  ask how it is with  oxkeeper 4lw {} {} srvr", address.ip(), address.port());
            println!("  stop it with        Ctrl-C");
            println!();
        }
    }
}
