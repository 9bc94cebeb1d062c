//! Announces a server that has started.

use std::io::{self, IsTerminal};
use std::net::SocketAddr;
use std::time::Instant;

use config::{Config, ConsoleMode, Source};
use server::Server;
use server::control::token_id;
use tracing::info;

/// The lines that announce a started server.
pub(super) struct Banner {
    is_embedded: bool,
    /// A member serves only once it has a quorum.
    activity: &'static str,
    data_dir: String,
    console: ConsoleMode,
    /// Of the admin port.
    scheme: &'static str,
}

impl Banner {
    pub(super) fn new(config: &Config) -> Self {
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

    pub(super) fn print(&self, server: &Server) {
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
