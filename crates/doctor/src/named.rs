//! The servers that the shared options, the variables or a context name.

use std::sync::Arc;
use std::time::Duration;

use command_line::{Failure, Output, TargetArgs, block_on, parse_servers};
use diagnosis::Target;
use tls::rustls::ClientConfig;
use tokio::time::timeout;

#[derive(Default)]
pub(crate) struct NamedServers {
    pub targets: Vec<Target>,
    pub admin_port: Option<u16>,
    pub tls: Option<Arc<ClientConfig>>,
}

impl NamedServers {
    /// Without `is_wanted`, only the servers that an option names count. `limit` bounds the
    /// search for the admin port.
    pub fn find(
        args: &TargetArgs,
        is_wanted: bool,
        limit: Duration,
        output: Output,
    ) -> Result<Self, Failure> {
        let target = args.resolve()?;
        let tls = match target.asks_for_tls() {
            true => target.client_port_at("", true)?.tls,
            false => None,
        };
        let is_wanted = is_wanted || args.context.is_some() || args.settings.has_address();
        if target.is_default() || !is_wanted {
            return Ok(NamedServers { tls, ..NamedServers::default() });
        }
        block_on(async {
            let servers = match target.has_servers() {
                true => parse_servers(target.name())?,
                false => parse_servers(&target.client_port(output).await?.servers)?,
            };
            let learned = timeout(limit, target.admin()).await.ok().and_then(Result::ok);
            let learned = learned.and_then(|admin| admin.urls()[0].port_or_known_default());
            // On this machine the usual port may be another server's. Nothing listens on port 0.
            let admin_port =
                learned.or(servers.iter().any(|it| net::is_loopback(&it.host)).then_some(0));
            let targets =
                servers.into_iter().map(|it| Target::Server { host: it.host, port: it.port });
            Ok(NamedServers { targets: targets.collect(), admin_port, tls })
        })
    }
}
