//! The lines of a feed, plain or as server-sent events.

use std::io::{self, Write};

use history::TimedPosition;
use history::json::Extras;
use peer::changes::Change;
use serde_json::json;

use super::options::{Options, Since};
use crate::http::route_error::RouteError;

/// Writes the items of a feed in the format that the consumer has asked for.
pub(super) struct Encoder<'a> {
    options: &'a Options,
    /// The last event id that has a time, by which a server tells one history from another.
    timed_id: Option<TimedPosition>,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(options: &'a Options) -> Self {
        let timed_id = match options.since {
            Since::Position(since) if since.stamp.is_some() => Some(since),
            _ => None,
        };
        Encoder { options, timed_id }
    }

    /// Begins a server-sent event. Where there is no time, the last id stays: nothing was sent
    /// since, and it can be checked.
    fn id(&mut self, position: TimedPosition, out: &mut impl Write) -> io::Result<()> {
        if !self.options.is_event_stream {
            return Ok(());
        }
        if position.stamp.is_some() {
            self.timed_id = Some(position);
        }
        writeln!(out, "id: {}", self.timed_id.unwrap_or(position))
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
        self.id(extras.initial_at.unwrap_or(TimedPosition::after(change)), out)?;
        if self.options.is_event_stream {
            out.write_all(b"data: ")?;
        }
        history::json::write(out, change, Extras { with_data: self.options.with_data, ..extras })?;
        out.write_all(if self.options.is_event_stream { b"\n\n" } else { b"\n" })
    }

    /// Reports the feed's position. A plain consumer gets nothing but changes.
    pub(super) fn progress(
        &mut self,
        position: TimedPosition,
        warning: Option<&str>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let mut line = json!({ "type": "progress", "position": position.to_string() });
        if let Some(stamp) = position.stamp.filter(|stamp| stamp.zxid == position.position.zxid()) {
            line["time"] = stamp.time_ms.into();
        }
        if let Some(warning) = warning {
            line["warning"] = warning.into();
        }
        self.id(position, out)?;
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
        position: TimedPosition,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let line = json!({ "type": "skipped", "position": position.to_string() });
        self.timed_id = None;
        self.id(position, out)?;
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
