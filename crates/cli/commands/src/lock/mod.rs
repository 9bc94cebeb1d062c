//! `oxkeeper lock`

mod holder;
pub(crate) mod status;

use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use client::Client;
use command_line::{
    Connection, Failure, Outcome, Output, TargetArgs, duration, exit_code, positive_count,
    znode_path,
};
use recipes::{Guard, Mutex, RwLock, Semaphore};

use self::holder::Holder;
use crate::compat::CompatArg;
use crate::guarded;
use crate::process::{Background, SupervisionArgs};
use crate::retry::{Retry, refusal_cause};

const EXAMPLES: &str = "\
The command gets the lock's fencing token in OXKEEPER_FENCING_TOKEN. The lock is held until the
command and its descendants have exited. If it is in doubt, they are terminated, then killed,
before the session can expire.

Exit code: the command's; 123 if the lock was lost, 124 on --timeout, 125 on other failures.

Examples:
  oxkeeper lock /locks/backup -- ./backup.sh
  oxkeeper lock --skip-if-held /locks/cron -- ./job.sh   skip the job if it runs elsewhere
  oxkeeper lock --permits 2 --leave-background /locks/restart -- ./restart.sh
  oxkeeper lock --status /locks/backup   each holder and waiter, with host, user, pid and command
  oxkeeper lock --list /locks            the locks in use at or below a path";

/// The time that requests get beyond `--timeout`, so that `--timeout 0` can make one attempt.
const REQUEST_GRACE: Duration = Duration::from_secs(2);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// Share the lock with other --shared holders (a read lock)
    #[arg(long, group = "mode")]
    shared: bool,
    /// Take the lock exclusively, as the write lock of Curator's InterProcessReadWriteLock
    #[arg(long, group = "mode")]
    write: bool,
    /// Allow so many holders at a time (a semaphore); all must pass the same number
    #[arg(long, group = "mode", value_name = "COUNT", value_parser = positive_count::<usize>)]
    permits: Option<usize>,
    /// Give up if the lock is not acquired within this time; 0 tries once
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    timeout: Option<Duration>,
    /// If the lock is held, exit with 0 in silence, without running the command; for cron
    #[arg(long)]
    skip_if_held: bool,
    /// Whose node names to use
    #[arg(long, value_enum, default_value = "curator")]
    compat: CompatArg,
    /// Print the holders and waiters
    #[arg(long, conflicts_with_all = ["mode", "timeout", "skip_if_held", "command"])]
    status: bool,
    /// Print the locks, semaphores and elections that are in use at or below the path
    #[arg(long, conflicts_with_all = ["mode", "timeout", "skip_if_held", "command", "status"])]
    list: bool,
    /// The znode of the lock; missing parents are created
    #[arg(value_parser = znode_path, required_unless_present = "list")]
    path: Option<String>,
    /// The command and its arguments
    #[arg(last = true, required_unless_present_any = ["status", "list"])]
    command: Vec<OsString>,
    #[command(flatten)]
    supervision: SupervisionArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) fn runs_command(&self) -> bool {
        !self.command.is_empty()
    }

    fn path(&self) -> &str {
        self.path.as_deref().unwrap_or("/")
    }

    pub(crate) async fn run(&self, output: Output) -> Outcome {
        if self.permits.is_some() && self.compat == CompatArg::Kazoo {
            return Err(Failure::new(
                "--permits cannot be shared with kazoo's Semaphore; omit --compat kazoo",
            ));
        }
        let connection = self.target.resolve()?.open(output).await?;
        if !self.runs_command() {
            let print = connection.run_once(async |client| {
                if self.list {
                    status::print_list(client, self.path(), output).await
                } else {
                    status::print(client, self.path(), output).await
                }
            });
            return print.await.map(|()| 0);
        }
        let subject = format!("the lock {}", self.path());
        let policy = self.supervision.policy(Background::Await);
        let acquire = self.acquire_in_time(&connection, output);
        guarded::run(&connection, &self.command, policy, &subject, output, acquire).await
    }

    async fn acquire_in_time(
        &self,
        connection: &Connection,
        output: Output,
    ) -> Result<Guard, Failure> {
        let limit =
            self.timeout.unwrap_or(if self.skip_if_held { Duration::ZERO } else { Duration::MAX });
        if self.skip_if_held {
            // A slow connection is no held lock.
            connection.connect().await?;
        }
        let acquire = self.acquire(connection, limit, output);
        match tokio::time::timeout(limit.saturating_add(REQUEST_GRACE), acquire).await {
            Ok(Ok(Some(guard))) => Ok(guard),
            Ok(Err(failure)) => Err(failure),
            Err(_) if !connection.source.client().state().is_connected() => {
                Err(connection.unreachable())
            }
            Ok(Ok(None)) if self.skip_if_held => Err(Failure::new("").with_exit_code(0)),
            Ok(Ok(None)) | Err(_) => {
                let path = self.path();
                let limit = humantime::format_duration(limit);
                let message = format!(
                    "timed out after {limit} waiting for {path}; `oxkeeper lock --status` shows \
                     the holder"
                );
                Err(Failure::new(message).with_exit_code(exit_code::TIMED_OUT))
            }
        }
    }

    /// A waiter whose session expires, or whose node is refused, queues again.
    async fn acquire(
        &self,
        connection: &Connection,
        limit: Duration,
        output: Output,
    ) -> Result<Option<Guard>, Failure> {
        let started = Instant::now();
        let mut backoff = Retry::default();
        connection.connect().await?;
        loop {
            let client = connection.source.client();
            let attempt = self.attempt(&client, limit.saturating_sub(started.elapsed()));
            let error = match connection.reporting_outages(attempt).await {
                Ok(guard) => return Ok(guard),
                Err(error) => error,
            };
            let Err(error) = connection.source.recover(&client, error).await else { continue };
            let mut failure = Failure::from(error);
            let left = limit.saturating_sub(started.elapsed());
            if left.is_zero() {
                // Not the exit code of a timeout, which says that another holder does the job.
                failure.message.extend(refusal_cause(&failure).map(|cause| format!(" ({cause})")));
                return Err(failure);
            }
            tokio::time::timeout(left, backoff.after_refusal(failure, output))
                .await
                .unwrap_or(Ok(()))?;
        }
    }

    async fn attempt(
        &self,
        client: &Client,
        limit: Duration,
    ) -> Result<Option<Guard>, recipes::Error> {
        let path = self.path();
        let compat = self.compat.into();
        let holder = Holder::this_process(&self.command).to_string();
        if let Some(permits) = self.permits.and_then(NonZeroUsize::new) {
            Semaphore::new(client, path, permits).identity(holder).try_acquire(limit).await
        } else if self.shared {
            RwLock::new(client, path).compat(compat).identity(holder).try_read(limit).await
        } else if self.write {
            RwLock::new(client, path).compat(compat).identity(holder).try_write(limit).await
        } else {
            Mutex::new(client, path).compat(compat).identity(holder).try_acquire(limit).await
        }
    }
}
