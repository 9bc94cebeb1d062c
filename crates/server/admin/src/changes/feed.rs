//! Produces one change feed, on its own thread.

use std::io::Write;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use history::json::Extras;
use history::{
    ChangeReader, DeleteRole, Error, Position, Recording, RecursiveDeletes, Reservation, Stamp,
    TimedPosition,
};
use peer::changes::Change;
use proto::Zxid;
use rbac::{Capability, Table};
use server::control::{ServerHandle, super_id};

use super::encode::Encoder;
use super::filter::{Consumer, Filter};
use super::last::{Page, Search};
use super::options::{Options, Since};
use super::rate::{self, Rate};
use crate::authorization::access::Access;
use crate::http::route_error::RouteError;
use crate::http::stream::StreamWriter;

/// How often a feed reports its position.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
/// How often an idle feed checks that its consumer is still there.
const IDLE_CHECK: Duration = Duration::from_millis(500);

struct Feed<'a> {
    access: &'a Access,
    consumer: Consumer<'a>,
    deletes: &'a RecursiveDeletes,
    filter: Filter<'a>,
    options: &'a Options,
    /// Keeps the core recording changes; `None` if the options let the recording go on for minutes.
    recording: Option<Recording>,
    start: Position,
    /// The last transaction to read.
    limit: Zxid,
    /// The position after the last change to send. It need not be that of a transaction.
    end: Position,
    /// The node's initial version, which is sent before the first change.
    initial: Option<Initial>,
    has_begun: bool,
    /// The users and roles that [`Feed::follow_rights`] has last seen.
    table: Arc<Table>,
    has_lost_reads: bool,
    /// The position of the last progress line, and what identifies it.
    reported: Option<(Zxid, Stamp)>,
    rate: Option<Rate>,
    encoder: Encoder<'a>,
    out: &'a mut StreamWriter,
}

/// The last write of a node before the oldest position.
struct Initial {
    write: Change,
    /// The ACLs after this position are not in `write`.
    snapshot: Zxid,
    _memory: Reservation,
}

pub(super) fn run(
    access: &Access,
    options: &Options,
    out: &mut StreamWriter,
) -> Result<(), RouteError> {
    let server = &**access.server();
    let account = &access.memory();
    admit_to_values(access, options)?;
    shows_writers(access, options)?;
    let history = server.history();
    let recording = options.records_briefly.then(|| history.record_briefly());
    if recording.is_none() {
        history.record();
    }
    let until = options.until.map(|until| start(server, until)).transpose()?;
    let consumer = Consumer { server, ids: access.ids(), options, account, until };
    let since = start(server, options.since)?;
    let mut limit = Zxid(i64::MAX);
    let mut reader = match &recording {
        Some(recording) => recording.changes(since.start(), &options.path)?,
        None => history.changes(since.start(), &options.path)?,
    };
    if !options.follows {
        limit = history.applied()?;
    }
    let end = until.filter(|until| until.zxid() <= limit).unwrap_or(limit.into());
    let mut page = Page::after(since, consumer);
    if let Some((count, recording)) = options.last.zip(recording.as_ref()) {
        page =
            Search { consumer, recording, applied: limit, out }.page(since, end.zxid(), count)?;
        reader = recording.changes(page.start.start(), &options.path)?;
    }
    let start = page.start;
    let initial = if options.with_initial && start == since {
        initial(consumer, start.start())?
    } else {
        None
    };
    let filter =
        consumer.filter(initial.as_ref().map_or(start.start(), |initial| initial.snapshot))?;
    let mut feed = Feed {
        access,
        consumer,
        deletes: &page.deletes,
        filter,
        options,
        recording,
        start,
        limit,
        end,
        initial,
        has_begun: false,
        table: server.rules().access.table(),
        has_lost_reads: false,
        reported: None,
        rate: options.rate.map(Rate::new),
        encoder: Encoder::new(options),
        out,
    };
    match feed.send_all(reader.counted_in(account)) {
        Err(error) if feed.has_begun => {
            feed.encoder.error(&error, feed.out)?;
            feed.out.flush()?;
            // A feed that follows has no regular end, so its consumer cannot mistake this for one.
            if options.follows { Ok(()) } else { Err(error) }
        }
        result => result,
    }
}

/// A feed shows values that were replaced or deleted since, which only an administrator may read.
fn admit_to_values(access: &Access, options: &Options) -> Result<(), RouteError> {
    if !options.with_data {
        return Ok(());
    }
    access.require_administrator().map_err(|refusal| refusal.into_error(true))
}

/// Whether the feed names the writer of each change. A caller who may not see the writers may not
/// search for one either.
fn shows_writers(access: &Access, options: &Options) -> Result<bool, RouteError> {
    match options.user {
        Some(_) => access.require(Capability::Observe).map(|()| true),
        None => Ok(access.authorize(Capability::Observe).is_ok()),
    }
}

fn start(server: &ServerHandle, since: Since) -> Result<Position, RouteError> {
    let history = server.history();
    let zxid = match since {
        Since::Position(TimedPosition { position, stamp }) => {
            stamp.map(|stamp| history.check_stamp(position.zxid(), stamp)).transpose()?;
            return Ok(position);
        }
        Since::Oldest => history.oldest(),
        Since::Now => {
            // Waits for a batch that is being applied unrecorded, which would cost a snapshot read.
            drop(server.tree());
            history.applied()
        }
        Since::Time(time_ms) => history.zxid_before(time_ms),
    };
    match (zxid, since) {
        (Err(Error::Purged { oldest, .. }), Since::Time(_)) => {
            let text = format!(
                "the history of that time was purged from this server; the oldest position left is \
                 {oldest}. Ask another server, or start from there"
            );
            Err(RouteError::new(StatusCode::GONE, text).with("oldest", oldest.to_string()))
        }
        (zxid, _) => Ok(zxid?.into()),
    }
}

fn initial(consumer: Consumer<'_>, oldest: Zxid) -> Result<Option<Initial>, Error> {
    let path = &*consumer.options.path;
    let node = consumer.server.history().initial_version(path, oldest, consumer.account)?;
    let Some(node) = node.filter(|node| node.stat.mzxid > Zxid::ZERO) else { return Ok(None) };
    let write = Change {
        restrictions: node.restriction.into_iter().collect(),
        ..Change::last_write(path, &node.stat, node.data)
    };
    Ok(Some(Initial { write, snapshot: node.snapshot, _memory: node.memory }))
}

impl Feed<'_> {
    fn send_all(&mut self, mut reader: ChangeReader) -> Result<(), RouteError> {
        let mut reported = Instant::now();
        loop {
            let mut sent = Ok(());
            let has_read = reader.read(self.limit, &mut |changes| sent = self.send(changes))?;
            sent?;
            self.check_login()?;
            self.begin()?;
            if self.rate.as_mut().is_some_and(Rate::is_exceeded) {
                reader = self.skip()?;
            }
            let is_done = reader.position() >= self.end.zxid();
            let is_reduced = self.follow_rights();
            if is_done || is_reduced || reported.elapsed() >= PROGRESS_INTERVAL {
                self.progress(self.sent_upto(reader.position()))?;
                self.out.flush()?;
                reported = Instant::now();
            }
            if is_done || self.out.is_closed() || self.consumer.server.status().is_stopping() {
                return if is_done { Ok(()) } else { Err(Error::NotServing.into()) };
            }
            if !has_read || reader.has_caught_up() {
                self.out.flush()?;
                reader.wait(IDLE_CHECK);
            }
        }
    }

    /// The consumer's position once the transaction `read` has been read.
    fn sent_upto(&self, read: Zxid) -> Position {
        if read >= self.end.zxid() && self.end.zxid() >= self.start.zxid() {
            self.end
        } else {
            self.start.max(read.min(self.end.zxid()))
        }
    }

    /// Ends the feed if its login is outdated. Going on would move the consumer's position past
    /// changes that a new login shows.
    fn check_login(&self) -> Result<(), RouteError> {
        let text = "the user's password has changed or expired; resume with the present one";
        if self.consumer.server.rules().has_outdated_login(self.consumer.ids) {
            Err(RouteError::new(StatusCode::UNAUTHORIZED, text))
        } else {
            Ok(())
        }
    }

    /// Returns whether the caller may have lost READ in the subtree since the last call. That depends
    /// on no hidden change, so any caller may be told.
    fn follow_rights(&mut self) -> bool {
        let Consumer { server, ids, options, .. } = self.consumer;
        let earlier = std::mem::replace(&mut self.table, server.rules().access.table());
        let is_reduced = !Arc::ptr_eq(&earlier, &self.table)
            && options.is_recursive
            && !ids.contains(&super_id())
            && self.table.ends_reads_of(&earlier, &options.path, ids);
        self.has_lost_reads |= is_reduced;
        is_reduced
    }

    /// Pauses, during which the core need not record, and goes on from the present.
    fn skip(&mut self) -> Result<ChangeReader, RouteError> {
        let server = self.consumer.server;
        self.out.flush()?;
        self.recording = None;
        thread::sleep(rate::WINDOW);
        let recording = self.recording.insert(server.history().record_briefly());
        self.start = start(server, Since::Now)?;
        self.rate = self.options.rate.map(Rate::new);
        let reader = recording.changes(self.start.start(), &self.options.path)?;
        let start = self.timed(self.start);
        self.encoder.skipped(start, self.out)?;
        self.out.flush()?;
        Ok(reader.counted_in(self.consumer.account))
    }

    /// The response begins after the first read, so that a bad position is an error status.
    fn begin(&mut self) -> Result<(), RouteError> {
        if std::mem::replace(&mut self.has_begun, true) {
            return Ok(());
        }
        let mut headers = vec![("oxkeeper-since", self.start.to_string())];
        if !self.options.follows {
            headers.push(("oxkeeper-until", self.sent_upto(self.limit).to_string()));
        }
        headers.extend(
            self.consumer
                .warning(self.start.start())
                .map(|text| ("oxkeeper-warning", text.to_owned())),
        );
        // Keeps nginx from buffering the stream.
        headers.push(("x-accel-buffering", "no".to_owned()));
        self.out.begin(self.encoder.content_type(), &headers);
        if let Some(initial) = self.initial.take()
            && self.filter.shows_initial(&initial.write)?
        {
            let extras = Extras { initial_at: Some(self.timed(self.start)), ..Extras::default() };
            self.encoder.change(&initial.write, extras, self.out)?;
        }
        self.progress(self.start)
    }

    fn progress(&mut self, position: Position) -> Result<(), RouteError> {
        let zxid = position.zxid();
        if !self.options.with_progress && !self.options.is_event_stream {
            return Ok(());
        }
        let position = self.timed(position);
        // Other callers may not even learn that such a node has changed.
        let is_told =
            self.filter.has_hidden() && self.access.authorize(Capability::Observe).is_ok();
        let text = "this caller may not read part of the subtree, so some changes are hidden";
        let lost = self.has_lost_reads.then_some(
            "this caller's rights have changed, so part of the subtree may be hidden since then",
        );
        let warning = self.consumer.warning(zxid).or(is_told.then_some(text)).or(lost);
        Ok(self.encoder.progress(position, warning, self.out)?)
    }

    /// Adds what identifies the history up to there, if the consumer may resume with it.
    fn timed(&mut self, position: Position) -> TimedPosition {
        let zxid = position.zxid();
        // The console's feeds are not resumed later, and must be cheap to open.
        let is_wanted = self.options.is_event_stream || !self.options.records_briefly;
        if is_wanted && self.reported.is_none_or(|(reported, _)| reported != zxid) {
            let history = self.consumer.server.history();
            let mut stamp = history.header(zxid).map(Stamp::of);
            if !self.options.records_briefly {
                stamp = stamp.or_else(|| history.stamp_upto(zxid));
            }
            self.reported = stamp.map(|stamp| (zxid, stamp));
        }
        TimedPosition { position, stamp: self.reported.map(|(_, stamp)| stamp) }
    }

    fn send(&mut self, changes: &mut dyn Iterator<Item = &Change>) -> Result<(), RouteError> {
        self.begin()?;
        admit_to_values(self.access, self.options)?;
        let with_writer = shows_writers(self.access, self.options)?;
        for change in changes {
            let nodes = match self.deletes.role_of(change) {
                DeleteRole::Unrelated => None,
                DeleteRole::Below => continue,
                DeleteRole::Top { nodes, .. } => Some(nodes),
            };
            if !self.filter.shows(self.start, change)? {
                self.check_login()?;
                continue;
            }
            if self.rate.as_mut().is_some_and(|rate| !rate.admits()) {
                break;
            }
            self.encoder.change(
                change,
                Extras { with_writer, nodes, ..Extras::default() },
                self.out,
            )?;
        }
        Ok(())
    }
}
