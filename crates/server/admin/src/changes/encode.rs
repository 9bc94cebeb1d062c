//! The lines of a feed, plain or as server-sent events.

use std::io::{self, Write};

use history::json::Extras;
use history::{Position, Stamp};
use peer::changes::Change;
use serde_json::json;

use super::options::{Options, Since};
use crate::http::route_error::RouteError;

/// Writes the items of a feed in the format that the consumer has asked for.
pub(super) struct Encoder<'a> {
    options: &'a Options,
    /// The last event id that has a time, by which a server tells one history from another.
    timed_id: Option<(Position, Stamp)>,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(options: &'a Options) -> Self {
        let timed_id = match options.since {
            Since::Position(position, Some(stamp)) => Some((position, stamp)),
            _ => None,
        };
        Encoder { options, timed_id }
    }

    /// Begins a server-sent event. Where there is no time, the last id stays: nothing was sent
    /// since, and it can be checked.
    fn id(
        &mut self,
        position: Position,
        stamp: Option<Stamp>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        if !self.options.is_event_stream {
            return Ok(());
        }
        if let Some(stamp) = stamp {
            self.timed_id = Some((position, stamp));
        }
        match self.timed_id {
            Some((position, stamp)) if stamp.zxid == position.zxid() => {
                writeln!(out, "id: {position}@{}", stamp.time_ms)
            }
            Some((position, stamp)) => writeln!(out, "id: {position}@{stamp}"),
            None => writeln!(out, "id: {position}"),
        }
    }

    pub(super) fn content_type(&self) -> &'static str {
        if self.options.is_event_stream { "text/event-stream" } else { "application/x-ndjson" }
    }

    pub(super) fn change(
        &mut self,
        change: &Change,
        extras: Extras,
        out: &mut impl Write,
    ) -> io::Result<()> {
        match extras.initial_at {
            Some(start) => self.id(start, None, out)?,
            None => self.id(Position::after(change), Some(Stamp::of(change.header)), out)?,
        }
        if self.options.is_event_stream {
            out.write_all(b"data: ")?;
        }
        history::json::write(out, change, Extras { with_data: self.options.with_data, ..extras })?;
        out.write_all(if self.options.is_event_stream { b"\n\n" } else { b"\n" })
    }

    /// Reports the feed's position. A plain consumer gets nothing but changes.
    pub(super) fn progress(
        &mut self,
        position: Position,
        stamp: Option<Stamp>,
        warning: Option<&str>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let mut line = json!({ "type": "progress", "position": position.to_string() });
        if let Some(stamp) = stamp.filter(|stamp| stamp.zxid == position.zxid()) {
            line["time"] = stamp.time_ms.into();
        }
        if let Some(warning) = warning {
            line["warning"] = warning.into();
        }
        self.id(position, stamp, out)?;
        match (self.options.is_event_stream, self.options.with_progress) {
            (true, true) => write!(out, "data: {line}\n\n"),
            // Without data this sets the last event id and dispatches no event.
            (true, false) => writeln!(out),
            (false, true) => writeln!(out, "{line}"),
            (false, false) => Ok(()),
        }
    }

    /// Tells the consumer that changes before `position` were left out.
    pub(super) fn skipped(
        &mut self,
        position: Position,
        stamp: Option<Stamp>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let line = json!({ "type": "skipped", "position": position.to_string() });
        self.timed_id = None;
        self.id(position, stamp, out)?;
        if self.options.is_event_stream {
            write!(out, "data: {line}\n\n")
        } else {
            writeln!(out, "{line}")
        }
    }

    /// Tells a consumer that expects more than changes why the feed ends.
    pub(super) fn error(&self, error: &RouteError, out: &mut impl Write) -> io::Result<()> {
        let mut line = error.body.clone();
        line["type"] = json!("error");
        match (self.options.is_event_stream, self.options.with_progress) {
            (true, true) => write!(out, "data: {line}\n\n"),
            (true, false) => write!(out, ": {line}\n\n"),
            (false, true) => writeln!(out, "{line}"),
            (false, false) => Ok(()),
        }
    }
}
