//! Starts, stops and queries one server process of the local ensemble.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;
use std::{env, io};

use super::certificates::SETTING;
use super::layout::{Layout, Prepared};
use crate::shutdown;

/// How long to wait for the reply to `srvr`.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// One server of the ensemble, and its process while it runs.
pub(super) struct Member {
    id: u16,
    port: u16,
    admin_port: Option<u16>,
    is_https: bool,
    /// A client's certificate, if the client port requires TLS.
    tls_dir: Option<PathBuf>,
    command: Command,
    process: Option<Child>,
}

/// One row of the status table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Status {
    pub(super) id: u16,
    pub(super) port: u16,
    pub(super) role: String,
    pub(super) zxid: String,
}

/// How a server is run.
pub(super) struct Launch {
    pub id: u16,
    pub client_port: u16,
    pub admin_port: Option<u16>,
    pub is_https: bool,
    /// A client's certificate, if the client port requires TLS.
    pub tls_dir: Option<PathBuf>,
    pub flags: Vec<String>,
    pub config: PathBuf,
    pub log: PathBuf,
    /// Whether the caller's variables and the signals of its terminal are kept from the server.
    pub is_isolated: bool,
}

impl Member {
    pub(super) fn start(layout: &Layout<'_>, prepared: Prepared) -> io::Result<Self> {
        let Prepared { id, client_port, admin_port, is_https, is_secure, .. } = prepared;
        // Its ports become free.
        drop(prepared);
        let mut member = Member::new(Launch {
            id,
            client_port,
            admin_port,
            is_https,
            tls_dir: is_secure.then(|| layout.certificates().client()).filter(|dir| dir.exists()),
            flags: Vec::new(),
            config: layout.config(id),
            log: layout.log(id),
            is_isolated: false,
        })?;
        member.start_again()?;
        Ok(member)
    }

    /// A server that does not run yet.
    pub(super) fn new(launch: Launch) -> io::Result<Self> {
        let Launch { id, client_port: port, admin_port, is_https, tls_dir, .. } = launch;
        let log = File::create(launch.log)?;
        let mut command = Command::new(env::current_exe()?);
        if launch.is_isolated {
            // Sockets on Windows need that variable.
            command.env_clear().envs(env::var_os("SystemRoot").map(|root| ("SystemRoot", root)));
            #[cfg(unix)]
            std::os::unix::process::CommandExt::process_group(&mut command, 0);
        }
        command
            .arg("server")
            .args(launch.flags)
            .args(admin_port.map(|port| format!("-Dzookeeper.admin.serverPort={port}")))
            .arg(launch.config)
            .stdout(log.try_clone()?)
            .stderr(log);
        shutdown::make_stoppable(&mut command);
        Ok(Member { id, port, admin_port, is_https, tls_dir, command, process: None })
    }

    pub(super) fn id(&self) -> u16 {
        self.id
    }

    pub(super) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    pub(super) fn admin_url(&self) -> Option<String> {
        let scheme = if self.is_https { "https" } else { "http" };
        self.admin_port.map(|port| format!("{scheme}://127.0.0.1:{port}"))
    }

    /// False if it is already running.
    pub(super) fn start_again(&mut self) -> io::Result<bool> {
        if self.is_running() {
            return Ok(false);
        }
        self.process = Some(self.command.spawn()?);
        Ok(true)
    }

    /// False if it was not running.
    pub(super) fn kill(&mut self) -> bool {
        let was_running = self.is_running();
        if let Some(process) = &mut self.process {
            // The process may have exited already.
            let _ = process.kill();
        }
        self.wait();
        was_running
    }

    /// False if it was not running.
    pub(super) fn stop(&mut self) -> bool {
        let was_running = self.is_running();
        self.request_stop();
        self.wait();
        was_running
    }

    /// Requests a clean shutdown without waiting for it.
    pub(super) fn request_stop(&mut self) {
        if let Some(process) = &mut self.process {
            shutdown::request_stop(process);
        }
    }

    /// Waits for the process to exit.
    pub(super) fn wait(&mut self) {
        if let Some(mut process) = self.process.take()
            && let Err(error) = process.wait()
        {
            logging::print_error(&format!("cannot wait for server {}: {error}", self.id));
        }
    }

    /// Whether it was started and not stopped since. It may have exited by itself.
    pub(super) fn was_started(&self) -> bool {
        self.process.is_some()
    }

    fn is_running(&mut self) -> bool {
        let is_running = |process: &mut Child| matches!(process.try_wait(), Ok(None));
        self.process.as_mut().is_some_and(is_running)
    }

    /// Queries the server with `srvr`.
    pub(super) fn status(&mut self) -> Status {
        let id = self.id;
        let port = self.port;
        let with_role =
            |role: &str| Status { id, port, role: role.to_owned(), zxid: String::new() };
        if !self.is_running() {
            return with_role("down");
        }
        let Some(answer) = self.ask_srvr() else {
            return with_role("starting");
        };
        let srvr = net::Srvr(&answer);
        match srvr.mode() {
            Some(role) => Status {
                zxid: srvr.field("Zxid:").unwrap_or_default().to_owned(),
                ..with_role(role)
            },
            None => with_role("looking"),
        }
    }

    /// Whether it serves, and has a connection besides the one that asks.
    pub(super) fn has_clients(&self) -> bool {
        let count = |answer: String| net::Srvr(&answer).number::<usize>("Connections:");
        self.ask_srvr().and_then(count).is_some_and(|count| count > 1)
    }

    fn ask_srvr(&self) -> Option<String> {
        let tls = match &self.tls_dir {
            Some(dir) => {
                let flag = format!("-Dzookeeper.{SETTING}={}", dir.display());
                Some(command_line::tls_for_words(&[flag]).ok()?)
            }
            None => None,
        };
        net::ask_word_with("127.0.0.1", self.port, "srvr", STATUS_TIMEOUT, tls).ok()
    }
}

/// What a client of these servers passes as `--tls-dir`.
pub(super) fn tls_dir(members: &[Member]) -> Option<&Path> {
    members.iter().find_map(|member| member.tls_dir.as_deref())
}

pub(super) fn connect_string(members: &[Member]) -> String {
    members.iter().map(Member::address).collect::<Vec<_>>().join(",")
}
