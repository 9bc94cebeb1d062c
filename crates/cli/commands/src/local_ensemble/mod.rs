//! `oxkeeper ensemble`: an interactive local ensemble for experiments.

mod certificates;
mod changes;
mod config_file;
mod console;
mod layout;
mod member;
mod temporary;

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use clap::Args;
use console::Console;
use layout::Layout;
use member::{Member, connect_string, tls_dir};
pub use temporary::{Shape, Temporary};

/// How often the status table is refreshed.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

const HELP: &str = "Commands:
  kill N     kill server N, like kill -9
  stop N     stop server N cleanly
  start N    start server N again
  add        add a server to the ensemble
  remove N   remove server N from the ensemble, and stop it
  status     show all servers
  quit       stop all servers and exit; data, settings and members are kept";

const EXAMPLES: &str = "\
Examples:
  oxkeeper ensemble                          three servers on ports 2181 to 2183
  oxkeeper ensemble --servers 5 --observers 1
  oxkeeper ensemble --tls --dir secure       with certificates, and TLS on all ports
  oxkeeper ensemble --temp -- pytest         on free ports, for as long as the tests run

While it runs, type kill 2 and watch the others elect a leader, then start 2.
Edits of DIR/zooN.cfg and changes of members are kept. Another --servers or --observers than at
the last start adds or removes members.";

/// Run several servers on this machine as one ensemble and watch them
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct Ensemble {
    /// Number of voting servers
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=99))]
    pub(super) servers: u16,
    /// Number of observers
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u16).range(0..=99))]
    pub(super) observers: u16,
    /// Directory for configurations, data and logs
    #[arg(
        long,
        default_value = "./oxkeeper-ensemble",
        value_name = "DIR",
        conflicts_with = "temp"
    )]
    pub(super) dir: PathBuf,
    /// Client port of server 1; the others use the next ports
    #[arg(long, default_value_t = 2181, value_name = "PORT", conflicts_with = "temp")]
    pub(super) client_port: u16,
    /// Quorum port of server 1; the others use the next ports
    #[arg(long, default_value_t = 2888, value_name = "PORT", conflicts_with = "temp")]
    pub(super) quorum_port: u16,
    /// Election port of server 1; the others use the next ports
    #[arg(long, default_value_t = 3888, value_name = "PORT", conflicts_with = "temp")]
    pub(super) election_port: u16,
    /// Admin port of server 1, with its console; the others use the next ports. With 0, or if one
    /// is taken, a free port is chosen
    #[arg(long, default_value_t = 8080, value_name = "PORT", conflicts_with = "temp")]
    pub(super) admin_port: u16,
    /// Create certificates in DIR/tls, and require TLS on all ports. Later starts keep it
    #[arg(long)]
    pub(super) tls: bool,
    #[command(flatten)]
    temporary: Temporary,
    /// With --temp: a property of the servers, such as -Djute.maxbuffer=4194304
    #[arg(short = 'D', requires = "temp", value_name = "NAME=VALUE")]
    properties: Vec<String>,
    /// With --temp: the command to run, and its arguments
    #[arg(last = true, requires = "temp")]
    command: Vec<OsString>,
}

impl Ensemble {
    pub fn run(&self) -> ExitCode {
        if self.temporary.temp {
            let Ensemble { servers: voters, observers, tls, .. } = *self;
            let (properties, command) = (&self.properties, &self.command);
            return self.temporary.run(&Shape { voters, observers, tls, properties, command });
        }
        let code = match logging::init().and_then(|_| self.run_servers()) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                logging::print_error(&format!("oxkeeper ensemble: {error}"));
                ExitCode::FAILURE
            }
        };
        logging::flush();
        code
    }

    fn run_servers(&self) -> io::Result<()> {
        let layout = Layout::open(self)?;
        let prepared = layout.prepare_all()?;
        let start = |server| Member::start(&layout, server);
        let mut members = prepared.into_iter().map(start).collect::<io::Result<Vec<_>>>()?;
        if let Err(error) = changes::adjust(self, &layout, &mut members) {
            logging::print_error(&format!("cannot change the number of servers: {error}"));
        }
        let urls = members.iter().filter_map(Member::admin_url);
        let consoles = Vec::from_iter(urls.map(|url| url + "/console/"));
        let tls = tls_dir(&members).map(|dir| format!(" --tls-dir {}", dir.display()));
        let tls = tls.unwrap_or_default();
        logging::print(&format!(
            "Started {} servers; configurations, data and logs are in {}\n\
             Connect with: oxkeeper cli -server {}{tls}\nConsole: {}\n\
             Sign in with: oxkeeper console --servers {}{tls}\n{HELP}\n\n",
            members.len(),
            self.dir.display(),
            connect_string(&members),
            consoles.join(" "),
            connect_string(&members),
        ));
        let result = watch(&layout, &mut members, &events()?);
        // Signal all of them first, so that they shut down in parallel.
        members.iter_mut().for_each(Member::request_stop);
        members.iter_mut().for_each(Member::wait);
        result
    }
}

/// What happens while the servers run.
enum Event {
    Line(String),
    Signal,
}

/// Input lines and stop signals. At the end of the input the ensemble runs until a signal arrives.
fn events() -> io::Result<Receiver<Event>> {
    let (sender, events) = channel();
    let mut signals = crate::shutdown::Signals::register()?;
    let lines = sender.clone();
    thread::Builder::new().name("signals".to_owned()).spawn(move || {
        signals.wait_for(std::future::pending::<()>());
        // The receiver may be gone already.
        let _ = sender.send(Event::Signal);
    })?;
    thread::Builder::new().name("input".to_owned()).spawn(move || {
        while let Ok(Some(line)) = bounded::read_line(io::stdin().lock(), bounded::Limit::Value) {
            if lines.send(Event::Line(line)).is_err() {
                return;
            }
        }
    })?;
    Ok(events)
}

fn watch(
    layout: &Layout<'_>,
    members: &mut Vec<Member>,
    events: &Receiver<Event>,
) -> io::Result<()> {
    let mut console = Console::new(io::stdout().is_terminal());
    while !logging::is_stdout_failing() {
        console.show(members);
        match events.recv_timeout(POLL_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) | Ok(Event::Signal) => return Ok(()),
            Ok(Event::Line(line)) => {
                console.line_was_typed();
                if !execute(line.trim(), layout, members, &mut console)? {
                    return Ok(());
                }
            }
        }
    }
    Ok(())
}

/// Executes an input line; false to quit.
fn execute(
    line: &str,
    layout: &Layout<'_>,
    members: &mut Vec<Member>,
    console: &mut Console,
) -> io::Result<bool> {
    let (command, number) = line.split_once(' ').unwrap_or((line, ""));
    match command {
        "" | "status" => {}
        "quit" | "exit" => return Ok(false),
        "add" if number.is_empty() => {
            if let Err(error) = changes::add(layout, members, false) {
                console.print(&format!("cannot add a server: {error}"));
            }
        }
        "kill" | "stop" | "start" | "remove" => {
            let id = number.trim().parse::<u16>().ok();
            let Some(at) = members.iter().position(|member| Some(member.id()) == id) else {
                let ids: Vec<_> = members.iter().map(|member| member.id().to_string()).collect();
                console.print(&format!("{command} needs a server number: {}", ids.join(", ")));
                return Ok(true);
            };
            let member = &mut members[at];
            let changed = match command {
                "kill" => member.kill(),
                "stop" => member.stop(),
                "start" => member.start_again()?,
                _ => {
                    if let Err(error) = changes::remove(members, at) {
                        console.print(&format!("cannot remove the server: {error}"));
                    }
                    true
                }
            };
            if !changed {
                let state =
                    if command == "start" { "is already running" } else { "is not running" };
                console.print(&format!("server {} {state}", members[at].id()));
            }
        }
        _ => console.print(HELP),
    }
    console.invalidate();
    Ok(true)
}
