//! `oxkeeper server`: startup, the banner, and shutdown on a signal or a failure.

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};
use std::{io, thread};

use admin::AdminServer;
use command_line::Output;
use commands::shutdown::{EXIT_WITH_PARENT, Outcome, Signals, exit_with_parent};
use config::environment::{self, Variables};
use config::{
    Config, ConsoleMode, ExitCode as Code, JavaCommand, Source, SystemProperties, preflight,
};
use logging::Log;
use server::control::token_id;
use server::{Failure, Server};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tracing::{error, info, warn};

use crate::self_check::SelfCheck;
use crate::system::PerfData;
use crate::version::version;
use crate::{server_options, start_report, systemd};

pub(crate) const FROM_ENV: &str = "--from-env";

const BIND_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Runs a server with these command-line arguments until it is stopped.
pub(crate) fn run(args: &[String]) -> ExitCode {
    let args = &match server_options::normalize(args) {
        Ok(args) => args,
        Err(problem) => return refuse_arguments(args, problem),
    };
    if let Some(arg) =
        args.iter().find(|arg| is_unknown_option(arg) && !server_options::is_option(arg))
    {
        return refuse_arguments(args, format!("unknown option {arg}; see oxkeeper server --help"));
    }
    let log = logging::init();
    if std::env::var_os(EXIT_WITH_PARENT).is_some()
        && let Err(error) = exit_with_parent()
    {
        logging::print_error(&format!(
            "oxkeeper: cannot make this server exit with its parent process: {error}"
        ));
    }
    let (args, warnings) = match apply_environment(args) {
        Ok(applied) => applied,
        Err(error) => {
            let code = report_fatal(&error, error.stderr_line(), error.exit_code());
            logging::flush();
            return code.code().into();
        }
    };
    let _perf_data = publish_for_jps(&args);
    let code = log.and_then(|log| start_and_serve(args, warnings, log, Signals::register()?));
    let code = code.unwrap_or_else(|error| {
        report_fatal(
            &format!("cannot install signal handlers or start a thread: {error}"),
            None,
            Code::Unexpected,
        )
    });
    logging::flush();
    ExitCode::from(code.code())
}

/// The arguments with `--from-env` replaced by a file and properties, and warnings for the log.
pub(crate) fn apply_environment(
    args: &[String],
) -> Result<(Vec<String>, Vec<String>), config::Error> {
    let variables = Variables::of_process();
    let (flags, given): (Vec<String>, _) = args.iter().cloned().partition(|arg| arg == FROM_ENV);
    if flags.is_empty() {
        let mut names = variables.unread();
        names.retain(|name| {
            let confluent = ["_SERVER_ID", "_SERVERS", "_CLIENT_PORT", "_TICK_TIME"];
            name.starts_with("ZOO_") || confluent.iter().any(|end| name.ends_with(end))
        });
        let warning = format!(
            "These variables have no effect without `oxkeeper server {FROM_ENV}`: {}",
            names.join(", ")
        );
        return Ok((given, Vec::from_iter((!names.is_empty()).then_some(warning))));
    }
    let (properties, positional) = split_args(&given);
    if let Some(word) = positional.first() {
        let reason = format!("it takes no argument such as {word:?}. Set ZOO_CONF_DIR instead");
        return Err(config::Error::Variable { name: FROM_ENV.to_owned(), reason });
    }
    let prepared = environment::prepare(&variables, &host_name(), Path::new("/"))?;
    let mut args = Vec::new();
    // The images publish the admin port, and a container's loopback address cannot be published.
    if properties.value("zookeeper.admin.serverAddress").is_none() {
        args.push("-Dzookeeper.admin.serverAddress=0.0.0.0".to_owned());
    }
    // Options of Confluent's launcher, such as `-name zookeeper`, are no positional arguments.
    let stands_alone =
        |option: &String| option.starts_with(['-', '@']) && !JavaCommand::takes_value(option);
    args.extend(prepared.options.into_iter().filter(stands_alone));
    args.extend(given);
    args.push(prepared.file.display().to_string());
    Ok((args, prepared.warnings))
}

/// `oxkeeper write-config`, which the entry point of the image runs before another command.
pub(crate) fn write_config() -> ExitCode {
    match environment::write_public_file(&Variables::of_process(), &host_name(), Path::new("/")) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("oxkeeper: {error}");
            ExitCode::from(error.exit_code().code())
        }
    }
}

fn host_name() -> String {
    std::env::var("HOSTNAME")
        .unwrap_or_else(|_| gethostname::gethostname().to_string_lossy().into_owned())
}

/// Starts the server on a separate thread, so that a signal need not wait for the data to load.
/// No write is acknowledged during startup, so it is safe to abort.
fn start_and_serve(
    args: Vec<String>,
    warnings: Vec<String>,
    log: Log,
    mut signals: Signals,
) -> io::Result<Code> {
    let self_check = self_check(&args);
    let explain = || self_check.iter().for_each(SelfCheck::explain_failure);
    let (report, mut failures) = unbounded_channel();
    let (started, start_result) = oneshot::channel();
    let body = move || started.send(start(&args, &warnings, &log, report)).is_ok();
    let starter = thread::Builder::new().name("main".to_owned()).spawn(body)?;
    let server = match signals.wait_for(start_result) {
        Outcome::Signal(name) => {
            info!("{name} received while starting");
            return Ok(Code::Finished);
        }
        Outcome::Event(Ok(Ok(server))) => server,
        Outcome::Event(Ok(Err(code))) => return Ok(code),
        // The startup thread panicked and has printed the reason.
        Outcome::Event(Err(_)) => return Ok(Code::Unexpected),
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
        systemd::spawn_reports(server.handle());
        self_check.clone().into_iter().for_each(SelfCheck::spawn);
        failures.recv().await
    };
    Ok(match signals.wait_for(failure) {
        Outcome::Signal(name) => {
            info!("{name} received, stopping");
            systemd::stopping();
            server.prepare_stop();
            server.stop();
            info!("Exiting normally");
            Code::Finished
        }
        Outcome::Event(failure) => {
            let code = match failure {
                Some(Failure::ElectionPort(_)) => Code::ElectionPortNotBound,
                _ => Code::Unexpected,
            };
            let failure = failure.map_or_else(|| "unknown".to_owned(), |why| why.to_string());
            // The threads that are left may wait for the one that failed.
            report_fatal(&failure, None, code)
        }
    })
}

fn refuse_arguments(args: &[String], problem: String) -> ExitCode {
    if args.iter().any(|arg| arg == "--json") {
        Output { name: "server", is_json: true, is_quiet: false }
            .failure(&command_line::Failure::invalid(problem))
    } else {
        eprintln!("oxkeeper: {problem}")
    }
    ExitCode::from(Code::InvalidInvocation.code())
}

/// The running server, or the exit code after the error was reported.
fn start(
    args: &[String],
    warnings: &[String],
    log: &Log,
    report: UnboundedSender<Failure>,
) -> Result<Server, Code> {
    let self_check = self_check(args);
    let defaults = server_options::port_and_data_dir(args);
    let (properties, args) = split_args(args);
    // Likely causes come first, so that the error itself is the last line of the output.
    let fail = |error: &dyn std::fmt::Display, line, code| {
        self_check.iter().for_each(|check| check.explain_failure());
        report_fatal(error, line, code)
    };
    let config = configure(&args, &properties, defaults).inspect(|config| log.configure(config));
    warnings.iter().for_each(|line| warn!("{line}"));
    let config = config.map_err(|error| fail(&error, error.stderr_line(), error.exit_code()))?;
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
        systemd::ready("Waiting until the server's own host name resolves");
    } else {
        systemd::status("Loading the data");
    }
    let banner = Banner::new(&config);
    let is_audited = config.audit.enabled;
    let on_failure = move |failure| {
        // The receiver is gone during shutdown.
        let _ = report.send(failure);
    };
    let server =
        Server::start(config, version(), AdminServer::start, on_failure).map_err(|error| {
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
    banner.print(&server);
    Ok(server)
}

/// Reports a fatal error to the log, to standard error, to the start script and to systemd.
fn report_fatal(error: &dyn std::fmt::Display, line: Option<&str>, code: Code) -> Code {
    error!("{error}");
    logging::print_error(&format!("oxkeeper: {error}"));
    start_report::problem(&error.to_string());
    systemd::status(&error.to_string());
    if let Some(line) = line {
        logging::print_error(line);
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
fn self_check(args: &[String]) -> Option<SelfCheck> {
    let (properties, args) = split_args(args);
    let [file] = args[..] else { return None };
    Some(SelfCheck { config: file.into(), properties })
}

/// Lets `jps` list this server, unless `oxkeeper.jps=false`.
fn publish_for_jps(args: &[String]) -> Option<PerfData> {
    const PROPERTY: &str = "oxkeeper.jps";
    let properties = split_args(args).0;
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

/// Whether a long option is neither Oxkeeper's nor a JVM's, which scripts may still pass.
fn is_unknown_option(arg: &str) -> bool {
    let name = arg.split('=').next().unwrap_or_default();
    let is_for_jvm =
        JavaCommand::takes_value(name) || ["--enable-preview", "--illegal-access"].contains(&name);
    arg.starts_with("--") && name != "--main-class" && arg != FROM_ENV && !is_for_jvm
}

/// Separates properties and flags from positional arguments.
pub(crate) fn split_args(args: &[String]) -> (SystemProperties, Vec<&str>) {
    let mut flags = Vec::new();
    let mut rest = Vec::new();
    let mut values = Vec::new();
    let mut args = args.iter().map(String::as_str).peekable();
    while let Some(arg) = args.next() {
        match arg {
            // The Java class that zkServer.sh would start.
            "--main-class" => drop(args.next()),
            // Here `-p` is more likely meant as a port, which must not be skipped in silence.
            flag if flag != "-p" && JavaCommand::takes_value(flag) => {
                let value = args.next_if(|value| !value.starts_with(['-', '@']));
                if !JavaCommand::takes_class_path(flag) {
                    values.extend(value);
                }
            }
            // Argument files precede the configuration.
            file if file.starts_with('@') && rest.is_empty() && args.peek().is_some() => {
                flags.push(file)
            }
            option if server_options::is_option(option) => {}
            flag if flag.starts_with('-') => flags.push(flag),
            arg => rest.push(arg),
        }
    }
    // An option that lacks its value must not swallow the configuration: a default server would start.
    if rest.is_empty() {
        rest = values;
    }
    (SystemProperties::from_process(flags), rest)
}

pub(crate) fn configure(
    args: &[&str],
    properties: &SystemProperties,
    (port, data_dir): (u16, &str),
) -> Result<Config, config::Error> {
    match args {
        [] => Config::embedded(port, data_dir, properties),
        [file] => Config::from_file(file, properties),
        args => Config::from_args(args, properties),
    }
}

/// The lines that announce a started server.
struct Banner {
    is_embedded: bool,
    /// A member serves only once it has a quorum.
    activity: &'static str,
    data_dir: String,
    console: ConsoleMode,
    /// Of the admin port.
    scheme: &'static str,
}

impl Banner {
    fn new(config: &Config) -> Self {
        let data_dir = std::path::absolute(&config.data_dir).map_or_else(
            |_| config.data_dir.display().to_string(),
            |dir| dir.display().to_string(),
        );
        let activity = if config.is_distributed() { "listening for" } else { "serving" };
        Banner {
            is_embedded: config.source == Source::Embedded,
            activity,
            data_dir,
            console: config.admin.console.mode,
            scheme: if config.admin.force_https { "https" } else { "http" },
        }
    }

    /// Only a terminal gets a link that signs in: any other output may be kept as a log.
    fn console_lines(&self, server: &Server, admin: SocketAddr) -> String {
        let origin = self.origin(admin);
        if io::stdout().is_terminal()
            && let Ok(link) = server.handle().browsers().link(&[token_id()], Instant::now())
        {
            return format!(
                "  Console         {origin}{}\n  Sign in         oxkeeper console --admin {admin}\n",
                link.target
            );
        }
        format!(
            "  Console         {origin}/console/\n  Sign in         oxkeeper console --admin {admin}\n"
        )
    }

    fn origin(&self, admin: SocketAddr) -> String {
        let host = if admin.ip().is_unspecified() {
            format!("localhost:{}", admin.port())
        } else {
            admin.to_string()
        };
        format!("{}://{host}", self.scheme)
    }

    fn print(&self, server: &Server) {
        let admin = server.admin_address().filter(|_| self.console != ConsoleMode::Off);
        if let Some(admin) = admin {
            info!("The console is at {}/console/ ({})", self.origin(admin), self.console.name());
        }
        // Test containers wait for Java's line, and connect at once.
        for address in server.address().into_iter().chain(server.secure_address()) {
            if address.ip().is_unspecified() {
                info!("binding to port 0.0.0.0/0.0.0.0:{}", address.port());
            } else {
                info!("binding to port {}", net::java_address(address));
            }
        }
        if let Some(address) = server.secure_address() {
            info!("{} clients with TLS on {address}, data in {}", self.activity, self.data_dir);
        }
        let Some(address) = server.address() else { return };
        info!("{} clients on {address}, data in {}", self.activity, self.data_dir);
        if self.is_embedded {
            let (ip, port, data_dir) = (address.ip(), address.port(), &self.data_dir);
            let console = admin.map(|admin| self.console_lines(server, admin)).unwrap_or_default();
            logging::print(&format!(
                "
  Listening on    {address}
  Data directory  {data_dir}
  Connect         oxkeeper cli -server {address}, or any ZooKeeper client
{console}  Check status    oxkeeper 4lw {ip} {port} srvr
  Stop            Ctrl-C

"
            ));
        }
    }
}
