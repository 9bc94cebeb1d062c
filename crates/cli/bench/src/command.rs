//! `oxkeeper bench`: the load, on the target that all commands share.

use command_line::{ClientPort, Failure, FailureKind, Output, TargetArgs, parse_servers};

use crate::args::{Args, Logins};

/// Puts load on any ZooKeeper-compatible server and measures it.
#[derive(Debug, clap::Args)]
pub struct Command {
    #[command(flatten)]
    load: Args,
    #[command(flatten)]
    target: TargetArgs,
}

impl Command {
    /// Runs the benchmark, prints its result, and returns the exit code.
    pub fn run(self) -> u8 {
        let output = Output { name: "bench", is_json: self.target.json, is_quiet: false };
        let measure = |args| crate::main(&args).map_err(|error| Failure::new(error.to_string()));
        u8::from(
            self.into_args(output)
                .and_then(measure)
                .inspect_err(|failure| output.failure(failure))
                .is_err(),
        )
    }

    fn into_args(mut self, output: Output) -> Result<Args, Failure> {
        // Here --servers may be repeated.
        let servers = &mut self.target.settings.servers;
        *servers = Vec::from_iter((!servers.is_empty()).then(|| servers.join(",")));
        if !self.load.root.starts_with('/') {
            return Err(Failure::invalid("--root must begin with /"));
        }
        let target = self.target.resolve()?;
        let port = command_line::block_on(target.client_port(output))?;
        let identity = port.settings.login()?;
        // Java's settings alone have never turned TLS on here.
        let tls = port.tls.clone().filter(|_| target.asks_for_tls());
        let port = ClientPort { tls, ..port };
        if let Some(cause) = command_line::block_on(async { Ok(port.tls_mismatch().await) })? {
            return Err(Failure::new(format!("cannot connect to {}: {cause}", port.servers))
                .with_kind(FailureKind::Unreachable));
        }
        let timeout_ms = target
            .session_timeout
            .map(|timeout| timeout.as_millis().try_into().unwrap_or(i32::MAX));
        Ok(Args {
            servers: parse_servers(&port.servers)?.iter().map(ToString::to_string).collect(),
            logins: Logins { schemes: port.logins, identity },
            tls: port.tls,
            root: format!("{}{}", target.chroot(), self.load.root),
            timeout_ms: timeout_ms.unwrap_or(self.load.timeout_ms),
            json: output.is_json,
            ..self.load
        })
    }
}
