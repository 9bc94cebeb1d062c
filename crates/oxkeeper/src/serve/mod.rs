//! `oxkeeper server`: startup, and shutdown on a signal or a failure.

mod arguments;
mod banner;
mod environment;
mod jps;

use std::process::ExitCode;
use std::time::Duration;
use std::{io, thread};

use admin::AdminServer;
use command_line::Output;
use commands::shutdown::{EXIT_WITH_PARENT, Outcome, Signals, exit_with_parent};
use config::{Config, ExitCode as Code, preflight};
use logging::Log;
use server::{Failure, Server};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tracing::{error, info, warn};

pub(crate) use arguments::{configure, split_args};
pub(crate) use environment::{FROM_ENV, apply_environment, write_config};

use crate::self_check::SelfCheck;
use crate::version::version;
use crate::{server_options, start_report, systemd};
use arguments::is_unknown_option;
use banner::Banner;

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
    let _perf_data = jps::publish(&args);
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
