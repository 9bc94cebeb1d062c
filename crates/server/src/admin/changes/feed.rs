//! Produces one feed, on its own thread.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use history::{ChangeReader, Error, Position};
use peer::changes::{Change, ChangeKind};
use proto::{Id, OpCode, SessionId, TxnHeader, Zxid};

use super::encode::Encoder;
use super::options::{Options, Since};
use crate::admin::handle::ServerHandle;
use crate::admin::route_error::RouteError;
use crate::admin::stream::StreamWriter;

/// How often a feed reports its position.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
/// How often an idle feed checks that its consumer is still there.
const IDLE_CHECK: Duration = Duration::from_millis(500);

struct Feed<'a> {
    server: &'a ServerHandle,
    ids: &'a [Id],
    options: &'a Options,
    start: Position,
    /// The last transaction to send.
    limit: Zxid,
    /// Sent before the first change.
    initial: Option<Change>,
    has_begun: bool,
    encoder: Encoder<'a>,
    out: &'a mut StreamWriter,
}

pub(super) fn run(
    server: &ServerHandle,
    ids: &[Id],
    options: &Options,
    out: &mut StreamWriter,
) -> Result<(), RouteError> {
    let history = server.history();
    let start = start(server, options.since)?;
    let mut reader = history.changes(start.start(), &options.path)?;
    let limit = if options.follows { Zxid(i64::MAX) } else { history.applied()? };
    let initial = match options.with_initial {
        true => initial(server, &options.path, start.start())?,
        false => None,
    };
    let encoder = Encoder::new(options);
    let mut feed =
        Feed { server, ids, options, start, limit, initial, has_begun: false, encoder, out };
    match feed.send_all(&mut reader) {
        Err(error) if feed.has_begun => {
            feed.encoder.error(&error, feed.out)?;
            feed.out.flush()?;
            // A feed that follows has no regular end, so its consumer cannot mistake this for one.
            if options.follows { Ok(()) } else { Err(error) }
        }
        result => result,
    }
}

fn start(server: &ServerHandle, since: Since) -> Result<Position, RouteError> {
    let history = server.history();
    history.record();
    let zxid = match since {
        Since::Position(position) => return Ok(position),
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

/// The last write of a node before the oldest position. A snapshot does not know its session.
fn initial(server: &ServerHandle, path: &str, oldest: Zxid) -> Result<Option<Change>, Error> {
    let node = server.history().files().initial_version(path, oldest)?;
    Ok(node.filter(|node| node.stat.mzxid > Zxid::ZERO).map(|node| Change {
        header: TxnHeader {
            client_id: SessionId(0),
            cxid: 0,
            zxid: node.stat.mzxid,
            time_ms: node.stat.mtime_ms,
            op: OpCode::SetData.code(),
        },
        index: 0,
        is_last: true,
        kind: ChangeKind::SetData { data: node.data, version: node.stat.version },
        path: path.into(),
        restrictions: node.restriction.into_iter().collect(),
    }))
}

impl Feed<'_> {
    fn send_all(&mut self, reader: &mut ChangeReader) -> Result<(), RouteError> {
        let mut reported = Instant::now();
        loop {
            let mut sent = Ok(());
            let has_read = reader.read(self.limit, &mut |changes| sent = self.send(changes))?;
            sent?;
            self.begin()?;
            let is_done = reader.position() >= self.limit;
            if is_done || reported.elapsed() >= PROGRESS_INTERVAL {
                self.encoder.progress(self.start.max(reader.position()), self.out)?;
                self.out.flush()?;
                reported = Instant::now();
            }
            if is_done || self.out.is_closed() || self.server.status().is_stopping() {
                return if is_done { Ok(()) } else { Err(Error::NotServing.into()) };
            }
            if !has_read || reader.has_caught_up() {
                self.out.flush()?;
                reader.wait(IDLE_CHECK);
            }
        }
    }

    /// The response begins after the first read, so that a bad position is an error status.
    fn begin(&mut self) -> io::Result<()> {
        if std::mem::replace(&mut self.has_begun, true) {
            return Ok(());
        }
        let mut headers = vec![("oxkeeper-since", self.start.to_string())];
        if !self.options.follows {
            headers.push(("oxkeeper-until", self.start.max(self.limit).to_string()));
        }
        if self.is_path_forbidden() {
            let text = "the node's ACL does not let this caller read it, so its changes are hidden";
            headers.push(("oxkeeper-warning", text.to_owned()));
        }
        // Keeps nginx from buffering the stream.
        headers.push(("x-accel-buffering", "no".to_owned()));
        self.out.begin(self.encoder.content_type(), &headers);
        if let Some(write) = self.initial.take().filter(|it| self.may_read(it, Zxid(i64::MAX))) {
            self.encoder.initial(&write, self.start, self.out)?;
        }
        self.encoder.progress(self.start, self.out)
    }

    fn send(&mut self, changes: &mut dyn Iterator<Item = &Change>) -> io::Result<()> {
        self.begin()?;
        let acls_stable_after = self.server.history().acls_stable_after();
        for change in changes {
            if (self.options.is_recursive || *change.path == self.options.path)
                && self.start.precedes(change)
                && self.may_read(change, acls_stable_after)
            {
                self.encoder.change(change, self.out)?;
            }
        }
        Ok(())
    }

    /// The tree is locked only for a change that an ACL was set after.
    fn may_read(&self, change: &Change, acls_stable_after: Zxid) -> bool {
        let (top, rules) = (&self.options.path, self.server.rules());
        change.was_readable(top, rules, self.ids)
            && (change.header.zxid > acls_stable_after
                || change.is_still_readable(top, &self.server.tree(), rules, self.ids))
    }

    fn is_path_forbidden(&self) -> bool {
        let tree = self.server.tree();
        let node = tree.find(&self.options.path).map(|id| tree.node(id));
        node.is_some_and(|node| !self.server.rules().may_read(node.acl(), self.ids))
    }
}
