//! `oxkeeper doctor`: the options and the output around the crate `diagnosis`.

mod named;
mod reported;
mod timeline;

use std::fmt::Display;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bounded::Limit;
use command_line::{Failure, Output, Settings, TargetArgs};
use config::SystemProperties;
use diagnosis::edit::{self, Change};
use diagnosis::evidence::{Evidence, Request, Scope, has_keys_in_flags};
use diagnosis::{CHECKS, Diagnosis, EXIT_CANNOT_DIAGNOSE, Report, Target, bundle, relocate};

use crate::doctor::named::NamedServers;

const ADMIN_PORT: u16 = 8080;

const EDITS_EXCLUDE: [&str; 5] = ["json", "fix", "bundle", "only", "brief"];

const EXAMPLES: &str = "\
Examples:
  oxkeeper doctor conf/zoo.cfg                 a configuration, its data, and all servers it names
  oxkeeper doctor zk1:2181,zk2:2181,zk3:2181   running servers, Java's too
  oxkeeper doctor /var/lib/zookeeper           the files of a server, running or not
  oxkeeper doctor --fix conf/zoo.cfg           also repair what is safe, asking before each
  oxkeeper doctor --set syncLimit=5 conf/zoo.cfg
  oxkeeper doctor --bundle help.tar.gz conf/zoo.cfg

Exit code: 0 healthy, 1 something is broken or at risk, 2 the diagnosis could not run.";

/// Diagnose a server or an ensemble, and suggest fixes.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// host:port[,host:port...], a zoo.cfg or a dataDir; several to compare them
    ///
    /// The default is --servers, or else conf/zoo.cfg, or else the server on localhost:2181.
    #[arg(value_name = "WHAT")]
    words: Vec<String>,
    /// Offer to apply the safe repairs; every changed file is backed up
    #[arg(long)]
    fix: bool,
    /// Repair without asking
    #[arg(long, short, requires = "fix")]
    yes: bool,
    /// Report, and with --fix repair, only the findings of this check
    #[arg(long, value_name = "CHECK")]
    only: Option<String>,
    /// Print the setup and network problems of one server, one per line; data files are not read
    #[arg(long, conflicts_with_all = ["json", "fix", "bundle", "only"])]
    brief: bool,
    /// With --brief: the server serves, so look up no name and ask no other member
    #[arg(long, requires = "brief")]
    serving: bool,
    /// Set a key in the configuration, after a backup
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment, conflicts_with_all = EDITS_EXCLUDE)]
    set: Vec<(String, String)>,
    /// Comment out a key in the configuration, after a backup
    #[arg(long, value_name = "KEY", conflicts_with_all = EDITS_EXCLUDE)]
    unset: Vec<String>,
    /// Set dataDir or dataLogDir and move the data there; the server must be stopped
    #[arg(
        long = "move",
        value_name = "KEY=DIR",
        value_parser = assignment,
        conflicts_with_all = EDITS_EXCLUDE,
        conflicts_with_all = ["set", "unset"]
    )]
    move_to: Option<(String, String)>,
    /// With --move: where the data is now, if the configured path is relative
    #[arg(long, value_name = "DIR", requires = "move_to")]
    from: Option<PathBuf>,
    /// Write a support bundle, without node data and with secrets redacted
    #[arg(long, value_name = "FILE.tar.gz")]
    bundle: Option<PathBuf>,
    /// Port of the admin servers, which are queried for metrics and clock skew [default: 8080]
    #[arg(long, value_name = "PORT")]
    admin_port: Option<u16>,
    /// Time limit of the diagnosis
    #[arg(long, visible_alias = "timeout", default_value = "8s", value_name = "DURATION")]
    #[arg(value_parser = command_line::duration)]
    seconds: Duration,
    /// List all checks and exit
    #[arg(long)]
    checks: bool,
    #[command(flatten)]
    target: TargetArgs,
}

impl Args {
    fn output(&self) -> Output {
        Output { name: "doctor", is_json: self.target.json, is_quiet: false }
    }

    fn is_edit(&self) -> bool {
        !self.set.is_empty() || !self.unset.is_empty() || self.move_to.is_some()
    }

    /// Whether the options add servers or keys.
    fn has_connection_options(&self) -> bool {
        let TargetArgs { context, settings, .. } = &self.target;
        // These two read no keys.
        let is_local = self.brief || self.is_edit();
        context.is_some()
            || if is_local { settings.has_address() } else { *settings != Settings::default() }
    }
}

/// Runs the `doctor` command and returns its exit code.
pub fn main(args: &Args) -> u8 {
    if args.checks {
        for check in CHECKS {
            print_line(format_args!("{:<20} {}", check.name, check.why));
        }
        return 0;
    }
    match examine(args) {
        Ok(code) => code,
        Err(error) => {
            args.output().failure(&Failure::new(error.to_string()));
            EXIT_CANNOT_DIAGNOSE
        }
    }
}

fn assignment(word: &str) -> Result<(String, String), &'static str> {
    let (key, value) =
        word.split_once('=').filter(|(key, _)| !key.is_empty()).ok_or("expected KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

fn only_config(targets: &[Target]) -> io::Result<&Path> {
    match targets {
        [Target::Config(path)] => Ok(path),
        _ => Err(io::Error::other("this option needs exactly one configuration file")),
    }
}

/// Carries out `--set`, `--unset` and `--move`.
fn change(args: &Args, config: &Path) -> io::Result<u8> {
    let unset = args.unset.iter().map(|key| (key.clone(), None));
    let set = args.set.iter().map(|(key, value)| (key.clone(), Some(value.clone())));
    let changes: Vec<Change> = unset.chain(set).collect();
    let backup = match &args.move_to {
        Some((key, to)) => relocate::apply(config, key, Path::new(to), args.from.as_deref()),
        None => edit::apply(config, &changes),
    };
    let config = config.display();
    let backup =
        backup.map_err(|why| io::Error::other(format!("cannot change {config}: {why}")))?;
    print_line(format_args!("Changed {config}; the previous version is {}.", backup.display()));
    print_line("The change takes effect when the server is started again.");
    Ok(0)
}

fn brief(config: &Path, scope: Scope) -> u8 {
    let problems = Diagnosis::new(config, &SystemProperties::from_process([]), scope).problems;
    problems.iter().for_each(|problem| print_line(format_args!("oxkeeper: {}", problem.summary())));
    u8::from(!problems.is_empty())
}

/// The stores of the flags and of a configuration come before those of the variables.
fn needs_tls_variables(targets: &[Target]) -> bool {
    let is_server = |target: &Target| matches!(target, Target::Server { .. });
    let has_only_servers = !targets.is_empty() && targets.iter().all(is_server);
    has_only_servers && !has_keys_in_flags() && TargetArgs::has_tls_variable()
}

fn servers_among(targets: &[Target]) -> Vec<client::Server> {
    let server = |target: &Target| match target {
        Target::Server { host, port } => Some(client::Server { host: host.clone(), port: *port }),
        Target::Config(_) | Target::Data(_) => None,
    };
    targets.iter().filter_map(server).collect()
}

fn examine(args: &Args) -> io::Result<u8> {
    let mut targets = Vec::new();
    for word in &args.words {
        targets.extend(Target::parse(word).map_err(io::Error::other)?);
    }
    let mut named = NamedServers::default();
    let has_files =
        args.brief || args.is_edit() || args.fix && matches!(Target::usual(), Target::Config(_));
    let may_add = targets.is_empty() && !has_files;
    let named_servers = servers_among(&targets);
    let has_config = has_files || targets.iter().any(|target| matches!(target, Target::Config(_)));
    let resolve = |found: &[client::Server]| {
        if may_add {
            return args.target.resolve();
        }
        args.target.resolve_beside_servers(&[&named_servers, found].concat())
    };
    // Before a file is read, its server must not pass for one that the variables name.
    let unread =
        Vec::from_iter(has_config.then(|| client::Server { host: String::new(), port: 0 }));
    let time = args.seconds.max(Duration::from_secs(1));
    let find = || NamedServers::find(resolve(&unread)?, time / 2, args.output());
    if may_add || args.has_connection_options() {
        named = find().map_err(|failure| io::Error::other(failure.message))?;
        targets.append(&mut named.targets);
    } else if needs_tls_variables(&targets) {
        // The ports may be plain, so this is no reason to stop.
        match find() {
            Ok(found) => named = found,
            Err(failure) => args.output().note(&format!(
                "the TLS files of the OXKEEPER_ variables are not used: {}",
                failure.message
            )),
        }
    }
    if targets.is_empty() {
        targets.push(Target::usual());
    }
    if args.brief {
        let scope = if args.serving { Scope::Serving } else { Scope::Script };
        return Ok(brief(only_config(&targets)?, scope));
    }
    if args.is_edit() {
        return change(args, only_config(&targets)?);
    }
    if let Some(name) =
        args.only.as_ref().filter(|name| CHECKS.iter().all(|check| check.name != *name))
    {
        return Err(io::Error::other(format!("unknown check {name}; --checks lists them")));
    }
    let admin_port = args.admin_port.or(named.admin_port).unwrap_or(ADMIN_PORT);
    let request = Request { targets, admin_port, time, system: "/".into() };
    let mut until = Instant::now() + time;
    let mut evidence = Evidence::gather_with(&request, named.tls)?;
    let recipients = reported::found_recipients(&evidence.servers, args.bundle.is_some());
    let mut login = named.login.map_or_else(|| resolve(&recipients), Ok);
    if let Some(dir) = own_tls_dir(&evidence) {
        login = login.map(|login| login.or_keys_of(dir));
    }
    if let Ok(login) = &login {
        let asked = Instant::now();
        evidence.add_reported(reported::ask(login, &evidence.servers, time / 2));
        until += asked.elapsed();
    }
    evidence.ask_protection(&request, until);
    let mut report = match &args.only {
        Some(name) => Report::of_check(&evidence, name),
        None => Report::new(&evidence),
    };
    let text = if args.target.json { report.to_json() } else { report.to_string() };
    if let Err(error) = writeln!(io::stdout(), "{text}")
        && error.kind() != io::ErrorKind::BrokenPipe
    {
        return Err(io::Error::other(format!("cannot write to standard output: {error}")));
    }
    if let Some(path) = &args.bundle {
        let events = timeline::text(login, &evidence.servers, args.output());
        bundle::write(path, &evidence, &report, &events)?;
        // The bundle is written, also if nobody reads this.
        let _ =
            writeln!(io::stderr(), "{} is written; review it before you share it", path.display());
    }
    let has_failed = args.fix && !repair(&mut report, args.yes);
    Ok(report.exit_code().max(has_failed.into()))
}

/// The TLS folder of an examined configuration, whose keys the probes use too.
fn own_tls_dir(evidence: &Evidence) -> Option<&Path> {
    if has_keys_in_flags() || evidence.servers.iter().all(|server| server.tls.is_none()) {
        return None;
    }
    let mut loaded = evidence.configs.iter().filter_map(|config| config.loaded.as_ref().ok());
    loaded.find_map(|config| config.properties.value(tls::folder::PROPERTY)).map(Path::new)
}

/// Prints a line and ignores a closed pipe.
fn print_line(line: impl Display) {
    let _ = writeln!(io::stdout(), "{line}");
}

/// Applies the repairs and removes their findings from the report. Returns false if one failed.
fn repair(report: &mut Report, is_agreed: bool) -> bool {
    let mut has_succeeded = true;
    report.findings.retain(|finding| {
        let Some(repair) = &finding.repair else { return true };
        if !is_agreed && !is_wanted(&format!("{}: {repair}?", finding.check)) {
            return true;
        }
        match repair.apply() {
            Ok(copy) => {
                let copy = copy.map(|copy| format!("; the backup is {}", copy.display()));
                eprintln!("done: {repair}{}", copy.unwrap_or_default());
                false
            }
            Err(error) => {
                eprintln!("cannot {repair}: {error}");
                has_succeeded = false;
                true
            }
        }
    });
    has_succeeded
}

fn is_wanted(question: &str) -> bool {
    eprint!("{question} [y/N] ");
    // If the prompt cannot be shown, the answer is no.
    let _ = io::stderr().flush();
    let answer = bounded::read_line(io::stdin().lock(), Limit::Value).ok().flatten();
    matches!(answer.unwrap_or_default().trim(), "y" | "Y" | "yes")
}
