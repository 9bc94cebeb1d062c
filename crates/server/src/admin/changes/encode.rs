//! The lines of a feed, plain or as server-sent events.

use std::io::{self, Write};

use history::Position;
use history::json::Extras;
use peer::changes::Change;
use serde_json::json;

use super::options::{Options, Since};
use crate::admin::http::route_error::RouteError;

/// Writes the items of a feed in the format that the consumer has asked for.
pub(super) struct Encoder<'a> {
    options: &'a Options,
    /// The last event id that has a time, by which a server tells one history from another.
    timed_id: Option<(Position, i64)>,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(options: &'a Options) -> Self {
        let timed_id = match options.since {
            Since::Position(position, Some(time_ms)) => Some((position, time_ms)),
            _ => None,
        };
        Encoder { options, timed_id }
    }

    /// Begins a server-sent event. Where there is no time, as at the start of an epoch, the last id
    /// stays: nothing was sent since, and it can be checked.
    fn id(
        &mut self,
        position: Position,
        time_ms: Option<i64>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        if !self.options.is_event_stream {
            return Ok(());
        }
        if let Some(time_ms) = time_ms {
            self.timed_id = Some((position, time_ms));
        }
        match self.timed_id {
            Some((position, time_ms)) => writeln!(out, "id: {position}@{time_ms}"),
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
            None => self.id(Position::after(change), Some(change.header.time_ms), out)?,
        }
        if self.options.is_event_stream {
            out.write_all(b"data: ")?;
        }
        history::json::write(out, change, Extras { with_data: self.options.with_data, ..extras })?;
        out.write_all(if self.options.is_event_stream { b"\n\n" } else { b"\n" })
    }

    /// A plain consumer gets nothing but changes.
    pub(super) fn progress(
        &mut self,
        position: Position,
        time_ms: Option<i64>,
        warning: Option<&str>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let mut line = json!({ "type": "progress", "position": position.to_string() });
        if let Some(time_ms) = time_ms {
            line["time"] = time_ms.into();
        }
        if let Some(warning) = warning {
            line["warning"] = warning.into();
        }
        self.id(position, time_ms, out)?;
        match (self.options.is_event_stream, self.options.with_progress) {
            (true, true) => write!(out, "data: {line}\n\n"),
            // Without data this sets the last event id and dispatches no event.
            (true, false) => writeln!(out),
            (false, true) => writeln!(out, "{line}"),
            (false, false) => Ok(()),
        }
    }

    /// Changes before `position` were left out.
    pub(super) fn skipped(
        &mut self,
        position: Position,
        time_ms: Option<i64>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let line = json!({ "type": "skipped", "position": position.to_string() });
        self.timed_id = None;
        self.id(position, time_ms, out)?;
        match self.options.is_event_stream {
            true => write!(out, "data: {line}\n\n"),
            false => writeln!(out, "{line}"),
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
