//! Makes a backup: a snapshot, then the log as the server commits it.

mod compaction;
mod destination;
mod retention;
mod shipper;
mod snapshot;

use std::thread;
use std::time::Duration;

use admin_client::{Error as AdminError, StatusCode};
use commands::Output;

use crate::admin::{Admin, LogStream, Status};
use crate::error::{Error, Result};
use crate::manifest::Range;
use crate::runtime::is_stopping;
pub(crate) use destination::Destination;
use shipper::Shipper;

const RETRY_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug, Clone, Copy)]
pub(crate) struct Options {
    pub follows: bool,
    pub keep: Option<Duration>,
    pub output: Output,
}

/// Why a server does not continue the backup.
enum Obstacle {
    /// It no longer has the transactions after the backup's last one.
    Gap,
    /// Another attempt, or another server, may succeed.
    Temporary(Error),
    Fatal(Error),
}

impl From<Error> for Obstacle {
    fn from(error: Error) -> Self {
        match &error {
            Error::Admin(cause) if cause.is_transient() => Obstacle::Temporary(error),
            // A member that cannot read its log may be repaired, and others can read theirs.
            Error::Admin(AdminError::Refused { status, .. }) if status.is_server_error() => {
                Obstacle::Temporary(error)
            }
            Error::Io { .. } => Obstacle::Temporary(error),
            _ => Obstacle::Fatal(error),
        }
    }
}

/// Returns when the backup is up to date or, if it follows, after a signal.
pub(crate) fn run(
    servers: &[Admin],
    destination: &mut Destination,
    options: Options,
) -> Result<()> {
    let mut writer = Writer { destination, options, reported: None };
    while !is_stopping() {
        match writer.try_servers(servers) {
            Ok(()) => break,
            Err(Obstacle::Temporary(error)) if options.follows => writer.report(&error),
            Err(Obstacle::Temporary(error) | Obstacle::Fatal(error)) => return Err(error),
            Err(Obstacle::Gap) => {}
        }
        thread::sleep(RETRY_INTERVAL);
    }
    Ok(())
}

struct Writer<'a> {
    destination: &'a mut Destination,
    options: Options,
    /// The last problem that was reported, while it lasts.
    reported: Option<String>,
}

impl Writer<'_> {
    /// A new range begins only if no server can continue the last one.
    fn try_servers(&mut self, servers: &[Admin]) -> Result<(), Obstacle> {
        let (mut with_gap, mut obstacle) = (None, None);
        for server in servers.iter().take_while(|_| !is_stopping()) {
            let revision = self.destination.manifest().revision;
            match self.back_up(server, false) {
                Err(Obstacle::Gap) => with_gap = with_gap.or(Some(server)),
                Err(temporary @ Obstacle::Temporary(_)) => obstacle = Some(temporary),
                Err(other @ Obstacle::Fatal(Error::Unsupported(_))) => {
                    obstacle = obstacle.or(Some(other))
                }
                result => return result,
            }
            // What another server lacked may have come from this one.
            if self.destination.manifest().revision != revision {
                with_gap = None;
            }
        }
        match with_gap {
            Some(server) => self.back_up(server, true),
            None => Err(obstacle.unwrap_or(Obstacle::Gap)),
        }
    }

    fn back_up(&mut self, server: &Admin, begins_range: bool) -> Result<(), Obstacle> {
        let status = server.status(&[])?;
        if begins_range || self.destination.manifest().ranges.is_empty() {
            self.begin_range(server, &status)?;
        }
        let stream = self.resume(server, &status)?;
        self.destination.claim(status.ensemble)?;
        if self.options.follows {
            let (last, name) = (self.destination.range().last, server.name());
            self.options.output.note(&format!("following {name} from {last}"));
            self.reported = None;
        }
        Ok(Shipper::new(server, self.destination, self.options).run(stream)?)
    }

    fn begin_range(&mut self, server: &Admin, status: &Status) -> Result<()> {
        self.destination.claim(status.ensemble.clone())?;
        let mut manifest = self.destination.manifest().clone();
        let taken =
            snapshot::take(server, self.destination.store(), &manifest, self.options.output)?;
        let (last, until_ms) = (taken.snapshot.zxid, taken.snapshot.taken_ms);
        let gap_after = manifest.ranges.last().map(|range| range.last);
        if gap_after >= Some(last) {
            self.destination.store().remove(&[taken.snapshot.file.name])?;
            return Err(self.foreign(server, "its snapshot is not newer than the backup"));
        }
        let (snapshots, last_header) = (vec![taken.snapshot], taken.txn_header);
        manifest.ranges.push(Range {
            snapshots,
            segments: Vec::new(),
            last,
            last_header,
            until_ms,
        });
        self.destination.commit(manifest)?;
        if let Some(after) = gap_after {
            self.options.output.note(&format!(
                "warning: gap in the backup: {} no longer has the transactions after {after}. A \
                 new range begins at {last}; points in between cannot be restored",
                server.name()
            ));
        }
        Ok(())
    }

    /// Opens the log after the backup's last transaction, if it is of the same history.
    fn resume(&self, server: &Admin, status: &Status) -> Result<LogStream, Obstacle> {
        let Range { last, last_header, .. } = self.destination.range();
        let foreign = |evidence: String| Obstacle::Fatal(self.foreign(server, &evidence));
        let opened = server.log(*last, self.options.follows);
        let headers = opened.as_ref().ok().and_then(|it| it.last_header.as_ref());
        match headers.zip(last_header.as_ref()) {
            Some((theirs, ours)) if theirs != ours => {
                return Err(foreign(format!("its transaction {last} is a different one")));
            }
            None if status.ensemble != self.destination.manifest().ensemble => {
                return Err(foreign("it has another ensemble id".to_owned()));
            }
            _ => {}
        }
        opened.map_err(|error| match &error {
            AdminError::Refused { status: StatusCode::GONE, .. } => Obstacle::Gap,
            AdminError::Refused { status: StatusCode::CONFLICT, body, .. } => {
                let may_lag = body["applied"].is_string() && !status.is_standalone;
                match may_lag {
                    true => Obstacle::Temporary(error.into()),
                    false => foreign(format!("it has no transaction {last}")),
                }
            }
            _ => Error::from(error).into(),
        })
    }

    fn foreign(&self, server: &Admin, evidence: &str) -> Error {
        Error::Refused(format!(
            "{} is a backup of another history than that of {}: {evidence}. The server belongs to \
             another ensemble, or was restored; back it up to a new --to",
            self.destination.store().place(crate::manifest::NAME),
            server.name()
        ))
    }

    fn report(&mut self, error: &Error) {
        // Only its start is compared: the rest may name a new file or a duration.
        let kind: String = error.to_string().chars().take_while(|c| *c != '-').take(80).collect();
        if self.reported.replace(kind.clone()) != Some(kind) {
            self.options.output.note(&format!("{error}. Retrying"));
        }
    }
}
