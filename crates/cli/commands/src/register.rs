//! `oxkeeper register`

use std::convert::Infallible;
use std::ffi::OsString;
use std::net::Ipv6Addr;
use std::time::Duration;

use command_line::{
    Connection, Failure, Outcome, Output, TargetArgs, positive_duration, znode_path,
};
use recipes::{Instance, Registry};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::discover::DEFAULT_BASE_PATH;
use crate::process::{
    Background, Child, Exit, Progress, ShellCommand, Signals, SupervisionArgs, Supervisor,
    reap_orphans, until_terminated,
};
use crate::retry::Retry;

const EXAMPLES: &str = "\
The instance is registered again after a session expiry, and unregistered at once on SIGTERM.

Examples:
  oxkeeper register --address 10.0.0.5:8080 web -- ./web-server
  oxkeeper register --address 10.0.0.5:5432 --check 'pg_isready -q' postgres";

/// How long a termination signal is held back so that the instance is unregistered first.
const UNREGISTER_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// Where clients reach this instance
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    address: (String, u16),
    /// A shell command; the instance is registered only while it exits with 0
    #[arg(long, value_name = "COMMAND")]
    check: Option<OsString>,
    /// The pause between checks
    #[arg(long, default_value = "1s", value_name = "DURATION", value_parser = positive_duration)]
    check_interval: Duration,
    /// A check that takes longer is killed and has failed
    #[arg(long, default_value = "5s", value_name = "DURATION", value_parser = positive_duration)]
    check_timeout: Duration,
    /// The base path of the registry, as in Curator's ServiceDiscovery
    #[arg(long, default_value = DEFAULT_BASE_PATH, value_name = "PATH", value_parser = znode_path)]
    base_path: String,
    /// The name of the service
    name: String,
    /// The service's command; the instance is unregistered when it exits
    #[arg(last = true)]
    pub(crate) command: Vec<OsString>,
    #[command(flatten)]
    supervision: SupervisionArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let connection = self.target.resolve()?.open(output).await?;
        let registry = Registry::new(&connection.source, &self.base_path);
        registry.service_path(&self.name)?;
        let outcome = if self.command.is_empty() {
            until_terminated(async {
                connection.connect().await?;
                self.maintain(&connection, &registry, output).await
            })
            .await
        } else {
            self.run_service(&connection, &registry, output).await
        };
        connection.close().await;
        outcome
    }

    async fn run_service(
        &self,
        connection: &Connection,
        registry: &Registry,
        output: Output,
    ) -> Outcome {
        let supervisor = Supervisor::start(&self.command)?;
        let mut signals = Signals::register()?;
        tokio::select! {
            connected = connection.connect() => drop(connected?),
            signal = signals.termination() => return Ok(signal.exit_code()),
        }
        signals.discard_ignored();
        let policy = self.supervision.policy(Background::Terminate);
        let mut child = supervisor.spawn(None, policy, output)?;
        let mut maintain = Box::pin(self.maintain(connection, registry, output));
        let signal = loop {
            tokio::select! {
                progress = child.progress() => match progress? {
                    Progress::Exited(exit) => return Ok(exit.code),
                    Progress::CommandEnded => break None,
                },
                Err(mut failure) = &mut maintain => {
                    child.stop();
                    let result = wait(&mut child, &mut signals).await?.stop_result();
                    failure.message += &format!("; {result}");
                    return Err(failure);
                }
                signal = signals.next() => if signal.is_shutdown() {
                    break Some(signal);
                } else {
                    child.forward(signal);
                },
            }
        };
        // Clients should stop coming before the service stops listening.
        drop(maintain);
        let _ = timeout(UNREGISTER_TIMEOUT, connection.close()).await;
        signal.into_iter().for_each(|signal| child.forward(signal));
        Ok(wait(&mut child, &mut signals).await?.code)
    }

    /// Keeps the instance registered while it is healthy.
    async fn maintain(
        &self,
        connection: &Connection,
        registry: &Registry,
        output: Output,
    ) -> Result<Infallible, Failure> {
        let (health, mut is_healthy) = watch::channel(self.check.is_none());
        let follow_health = async {
            loop {
                // The sender outlives this future, so these waits cannot fail.
                drop(is_healthy.wait_for(|is_healthy| *is_healthy).await);
                tokio::select! {
                    Err(failure) = self.stay_registered(connection, registry, output) => return Err(failure),
                    _ = is_healthy.wait_for(|is_healthy| !is_healthy) => {}
                }
            }
        };
        tokio::select! {
            failed = connection.reporting_outages(follow_health) => failed,
            never = self.run_checks(&health, output) => match never {},
        }
    }

    /// Dropping the future unregisters the instance.
    async fn stay_registered(
        &self,
        connection: &Connection,
        registry: &Registry,
        output: Output,
    ) -> Result<Infallible, Failure> {
        let mut backoff = Retry::default();
        loop {
            // A new id, so that the cleanup of one attempt cannot delete the node of the next.
            let instance = Instance::new(&self.name, &self.address.0, self.address.1);
            let endpoint = instance.endpoint().unwrap_or_default();
            let Err(mut failure): Result<Infallible, Failure> =
                match registry.register(&instance).await {
                    Ok(registration) => {
                        output.note(&format!("registered {endpoint} as {}", registration.path()));
                        backoff = Retry::default();
                        let failed = async { Err(registration.failed().await.into()) };
                        connection.while_readable(registration.path(), failed).await
                    }
                    Err(error) => Err(error.into()),
                };
            failure.message.insert_str(0, "not registered: ");
            backoff.after_refusal(failure, output).await?;
        }
    }

    async fn run_checks(&self, health: &watch::Sender<bool>, output: Output) -> Infallible {
        let Some(check) = &self.check else { return std::future::pending().await };
        let mut is_reported = false;
        loop {
            let problem = match timeout(self.check_timeout, ShellCommand::run_quiet(check)).await {
                Ok(Ok(0)) => None,
                Ok(Ok(code)) => Some(format!("exit code {code}")),
                Ok(Err(failure)) => Some(failure.message),
                Err(_) => Some("--check-timeout exceeded".to_owned()),
            };
            reap_orphans();
            health.send_replace(problem.is_none());
            if let Some(problem) = problem.as_ref().filter(|_| !is_reported) {
                output.note(&format!("the check failed ({problem}); unregistered until it passes"));
            }
            is_reported = problem.is_some();
            sleep(self.check_interval).await;
        }
    }
}

async fn wait(child: &mut Child, signals: &mut Signals) -> Result<Exit, Failure> {
    loop {
        tokio::select! {
            exit = child.wait() => return exit,
            signal = signals.next() => child.forward(signal),
        }
    }
}

fn address(text: &str) -> Result<(String, u16), String> {
    let parsed = text.rsplit_once(':').and_then(|(host, port)| {
        let port = port.parse().ok().filter(|port| *port != 0)?;
        let host = match host.strip_prefix('[') {
            Some(rest) => rest.strip_suffix(']').filter(|ip| ip.parse::<Ipv6Addr>().is_ok())?,
            None => Some(host).filter(|host| !host.contains([':', ']']))?,
        };
        Instance::new("", host, port).endpoint().map(|_| (host.to_owned(), port))
    });
    parsed
        .ok_or_else(|| "expected HOST:PORT or [IPV6]:PORT, with a port from 1 to 65535".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_needs_a_host_and_a_port() {
        assert_eq!(address("web-1.example:80"), Ok(("web-1.example".to_owned(), 80)));
        assert_eq!(address("[::1]:443"), Ok(("::1".to_owned(), 443)));
        for text in ["web", ":80", "web:", "web:0", "web:65536", "::1:80", "a b:1", "http://a:1"] {
            assert!(address(text).is_err(), "{text}");
        }
    }
}
