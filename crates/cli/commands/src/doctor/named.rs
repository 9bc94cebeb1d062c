//! The servers that the shared options, the variables or a context name.

use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use command_line::{Failure, Output, block_on, parse_servers};
use diagnosis::Target;
use tls::rustls::ClientConfig;
use tokio::time::timeout;

#[derive(Default)]
pub(crate) struct NamedServers {
    pub targets: Vec<Target>,
    pub admin_port: Option<u16>,
    pub tls: Option<Arc<ClientConfig>>,
    /// Kept for later questions: its password file may be a pipe.
    pub login: Option<command_line::Target>,
}

impl NamedServers {
    /// `limit` bounds the wait for a named pipe, and the search for the admin port.
    pub fn find(
        mut target: command_line::Target,
        limit: Duration,
        output: Output,
    ) -> Result<Self, Failure> {
        if target.names_java_tls() {
            let own = target.clone();
            let java = read_within(limit, "the client configuration", move || own.java_settings())?;
            if java.is_secure() {
                target = target.with_tls();
            }
        }
        let has_pipe = target.reads_tls_pipe();
        let is_wanted = !target.is_default();
        if has_pipe && target.asks_for_tls() && is_wanted && !target.has_servers() {
            let advice = "name them with --servers, or use regular files";
            let text = format!(
                "the servers cannot be learned with TLS files that are named pipes; {advice}"
            );
            return Err(Failure::invalid(text));
        }
        let tls = if target.asks_for_tls() { load_tls(&target, limit)? } else { None };
        let keys = NamedServers { tls, login: Some(target.clone()), ..NamedServers::default() };
        if !is_wanted {
            return Ok(keys);
        }
        block_on(async {
            let servers = if target.has_servers() {
                parse_servers(target.name())?
            } else {
                parse_servers(&target.client_port(output).await?.servers)?
            };
            let learned = if has_pipe {
                None
            } else {
                timeout(limit, target.admin_port()).await.ok().and_then(Result::ok)
            };
            let learned = learned.and_then(|admin| admin.urls()[0].port_or_known_default());
            // On this machine the usual port may be another server's. Nothing listens on port 0.
            let admin_port = learned
                .or(servers.iter().any(|server| net::is_loopback(&server.host)).then_some(0));
            let targets = servers
                .into_iter()
                .map(|server| Target::Server { host: server.host, port: server.port });
            Ok(NamedServers { targets: targets.collect(), admin_port, ..keys })
        })
    }
}

fn load_tls(
    target: &command_line::Target,
    limit: Duration,
) -> Result<Option<Arc<ClientConfig>>, Failure> {
    let own = target.clone();
    let load = move || Ok(own.client_port_at("", true)?.tls);
    if target.reads_tls_pipe() { read_within(limit, "a TLS file", load) } else { load() }
}

fn read_within<T: Send + 'static>(
    limit: Duration,
    what: &str,
    read: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let (sender, content) = mpsc::channel();
    // Without a writer, the thread ends with the process.
    thread::spawn(move || sender.send(read()).ok());
    content.recv_timeout(limit).unwrap_or_else(|_| {
        Err(Failure::new(format!(
            "{what} was not written or read in {limit:?}; write a named pipe once for each option \
             that names it, and raise --seconds if its writer is slow"
        )))
    })
}
