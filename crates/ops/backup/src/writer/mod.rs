//! Makes a backup: a snapshot, then the log as the server commits it.

mod backup;
mod clock;
mod compaction;
mod consent;
mod destination;
mod retention;
mod shipper;
mod snapshot;

use std::time::Duration;

use ops::Backoff;
use ops::admin_port::{Error as AdminError, StatusCode};
use proto::Zxid;

use crate::admin::{Admin, LogStream, Position, Status};
use crate::error::{Error, Result, refuse};
use crate::manifest::{Range, Snapshot};
use crate::stop::{self, is_stopping};
pub use backup::{BackedUp, Backup, Location};
pub use consent::Consent;
use destination::Destination;
pub use destination::Removed;
use shipper::Shipper;
use snapshot::Attempts;

/// Short, so that an election delays the backup little.
const SERVER_BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(2));
/// Each attempt may download a snapshot.
const DESTINATION_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub follows: bool,
    pub keep: Option<Duration>,
}

/// Why a server does not continue the backup.
enum Obstacle {
    /// It no longer has the transactions after the backup's last one.
    Gap,
    /// Another attempt, or another server, may succeed.
    Temporary(Error),
    /// The destination cannot be written; a later attempt may succeed.
    Destination(Error),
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
            Error::Io { .. } | Error::Full { .. } => Obstacle::Destination(error),
            _ => Obstacle::Fatal(error),
        }
    }
}

/// Returns when the backup is up to date or, if it follows, after a signal. A gap is an error,
/// although the backup has gone on behind it.
fn run(
    servers: &[Admin],
    destination: &mut Destination,
    options: Options,
    agree: &dyn Fn(&str) -> Consent,
) -> Result<()> {
    let attempts = Attempts::new();
    let mut writer = Writer { destination, options, agree, attempts, reported: None, gap: None };
    let result = writer.retry(servers);
    let gap = writer.gap.map(Error::Refused);
    if let Some(gap) = &gap
        && result.is_err()
        && !options.follows
    {
        destination.observer().note(&gap.to_string());
    }
    result.and(gap.or(destination.removal_failure.take()).map_or(Ok(()), Err))
}

struct Writer<'a> {
    destination: &'a mut Destination,
    options: Options,
    agree: &'a dyn Fn(&str) -> Consent,
    attempts: Attempts,
    /// The last problem of a server that was reported, while it lasts.
    reported: Option<String>,
    /// The message about the last gap that this run has met.
    gap: Option<String>,
}

impl Writer<'_> {
    fn retry(&mut self, servers: &[Admin]) -> Result<()> {
        let mut server_backoff = SERVER_BACKOFF;
        let mut destination_backoff = DESTINATION_BACKOFF;
        let follows = self.options.follows;
        let mut cause = String::new();
        while !is_stopping() {
            let before = self.end();
            let Err(obstacle) = self.try_servers(servers) else { return Ok(()) };
            if self.end() != before {
                server_backoff.reset();
                destination_backoff.reset();
            }
            let pause = match obstacle {
                Obstacle::Destination(error) if follows => {
                    let pause = destination_backoff.next_pause();
                    self.destination
                        .observer()
                        .note(&format!("{error}. Retrying in {} s", pause.as_secs()));
                    cause = format!(": {error}");
                    pause
                }
                // An aborted stream does not say why, but the next request does.
                Obstacle::Temporary(error)
                    if follows || self.end().map(|end| end.0) != before.map(|end| end.0) =>
                {
                    self.report(&error);
                    cause = format!(": {error}");
                    server_backoff.next_pause()
                }
                Obstacle::Gap => server_backoff.next_pause(),
                Obstacle::Temporary(error)
                | Obstacle::Destination(error)
                | Obstacle::Fatal(error) => return Err(error),
            };
            stop::sleep(pause);
        }
        refuse!("stopped while the backup was not up to date{cause}")
    }

    fn end(&self) -> Option<(Zxid, i64)> {
        self.destination.manifest().ranges.last().map(|range| (range.last, range.until_ms))
    }

    /// A new range begins only if no server can continue the last one.
    fn try_servers(&mut self, servers: &[Admin]) -> Result<(), Obstacle> {
        let mut with_gap = None;
        let mut obstacle = None;
        for server in servers.iter().take_while(|_| !is_stopping()) {
            let revision = self.destination.manifest().revision;
            match self.back_up(server, false) {
                Err(Obstacle::Gap) => with_gap = with_gap.or(Some(server)),
                Err(temporary @ Obstacle::Temporary(_)) => obstacle = Some(temporary),
                Err(other @ Obstacle::Fatal(Error::Unsupported(_))) => {
                    obstacle = obstacle.or(Some(other))
                }
                // This machine's server may admit the caller by its token.
                Err(
                    other @ Obstacle::Fatal(Error::Admin(AdminError::Refused {
                        status: StatusCode::UNAUTHORIZED,
                        ..
                    })),
                ) if !server.has_login() => obstacle = obstacle.or(Some(other)),
                Err(Obstacle::Destination(Error::Full { .. }))
                    if self.destination.is_all_expired() && self.skip_log(server) =>
                {
                    return self.back_up(server, false);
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
        self.destination.prepare(&status, self.options, self.agree)?;
        if begins_range || self.destination.manifest().ranges.is_empty() {
            let cause = (
                format!("{} no longer has", server.name()),
                "Back up more often, or let the servers keep more logs",
            );
            self.begin_range(server, &status, cause)?;
        }
        let stream = self.resume(server, &status)?;
        self.destination.claim()?;
        if self.options.follows {
            let last = self.destination.range().last;
            let name = server.name();
            self.destination.observer().note(&format!("following {name} from {last}"));
            self.reported = None;
        }
        let Writer { destination, attempts, options, .. } = self;
        Ok(Shipper::new(server, &status, destination, attempts, *options).run(stream)?)
    }

    /// Nothing expires without a newer snapshot, which may fit where the log up to it does not.
    /// Returns whether a new range has begun.
    fn skip_log(&mut self, server: &Admin) -> bool {
        let location = self.destination.store().location();
        let cause = (format!("{location} has no room for"), "Give the backup more space");
        server.status(&[]).is_ok_and(|status| {
            status.applied > self.destination.range().last
                && self.begin_range(server, &status, cause).is_ok()
        })
    }

    /// `cause` and `advice` are for the message about a gap.
    fn begin_range(
        &mut self,
        server: &Admin,
        status: &Status,
        (cause, advice): (String, &str),
    ) -> Result<()> {
        let gap_after = self.end().map(|(last, _)| last);
        if let Some(evidence) = gap_after.and_then(|_| self.other_id(status)) {
            return Err(self.foreign(server, evidence));
        }
        self.destination.claim()?;
        let mut manifest = self.destination.manifest().clone();
        let taken = snapshot::take(
            server,
            self.destination.store(),
            &manifest,
            self.destination.observer().as_ref(),
        )?;
        let taken = match taken {
            Some(taken) if gap_after < Some(taken.snapshot.zxid) => taken,
            older => {
                let name = older.map(|taken| taken.snapshot.file.name);
                self.destination.store().remove(name.as_slice())?;
                return Err(self.foreign(server, "its snapshot is not newer than the backup"));
            }
        };
        let last = taken.snapshot.zxid;
        let until_ms = taken.snapshot.time_ms;
        let elapsed_ms = self.destination.retention().clock.now_ms();
        manifest.ranges.push(Range {
            snapshots: vec![Snapshot { elapsed_ms, ..taken.snapshot }],
            segments: Vec::new(),
            last,
            last_header: taken.txn_header,
            last_digest: taken.tree_digest,
            until_ms,
        });
        manifest.ensemble = status.ensemble.clone();
        manifest.history = status.history.clone();
        self.destination.commit(manifest)?;
        if let Some(after) = gap_after {
            let message = format!(
                "gap in the backup: {cause} the transactions after {after}. A new range begins at \
                 {last}; points in between cannot be restored. {advice}"
            );
            if self.options.follows {
                self.destination.observer().note(&message);
            }
            self.gap = Some(message);
        }
        Ok(())
    }

    /// Ids decide where no transaction can be compared.
    fn other_id(&self, status: &Status) -> Option<&'static str> {
        let manifest = self.destination.manifest();
        let histories = status.history.as_ref().zip(manifest.history.as_ref());
        match histories {
            _ if status.ensemble != manifest.ensemble => Some("it has another ensemble id"),
            Some((theirs, ours)) if theirs != ours => Some("its data was replaced"),
            _ => None,
        }
    }

    /// Opens the log after the backup's last transaction, if it is of the same history.
    fn resume(&self, server: &Admin, status: &Status) -> Result<LogStream, Obstacle> {
        let Range { last, last_header, snapshots, .. } = self.destination.range();
        let foreign = |evidence: String| Obstacle::Fatal(self.foreign(server, &evidence));
        if history::skips_to_restored_epoch(*last, status.applied) {
            return Err(foreign(format!("it is at {}, far beyond {last}", status.applied)));
        }
        // A standalone server replays its old logs onto a snapshot that was copied from elsewhere.
        // A mismatch from before the backup's snapshot is in both trees.
        if let Some(Position(mismatch)) = status.digest_mismatch.filter(|_| status.is_standalone)
            && (self.other_id(status).is_some()
                || snapshots.iter().all(|snapshot| snapshot.zxid < mismatch))
        {
            return Err(foreign(format!("its tree has a digest mismatch at {mismatch}")));
        }
        let opened = server.log(*last, self.options.follows);
        match &opened {
            Ok(stream) if stream.contradicts(self.destination.range()) => {
                return Err(foreign(format!(
                    "its transaction {last}, or the tree after it, is a different one"
                )));
            }
            Ok(stream) if stream.last_header.is_some() && last_header.is_some() => {}
            // A server that did not answer may have that transaction.
            Err(error) if error.is_transient() => {}
            _ => self
                .other_id(status)
                .map_or(Ok(()), |evidence| Err(foreign(evidence.to_owned())))?,
        }
        opened.map_err(|error| match &error {
            AdminError::Refused { status: StatusCode::GONE, .. } => Obstacle::Gap,
            AdminError::Refused { status: StatusCode::CONFLICT, body, .. } => {
                let may_lag = body["applied"].is_string() && !status.is_standalone;
                if may_lag {
                    Obstacle::Temporary(error.into())
                } else {
                    foreign(format!("it has no transaction {last}"))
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
            self.destination.observer().note(&format!("{error}. Retrying"));
        }
    }
}
