//! The lines of a feed, plain or as server-sent events.

use std::io::{self, Write};

use history::Position;
use history::json::Extras;
use peer::changes::Change;
use serde_json::json;

use super::options::Options;
use crate::admin::http::route_error::RouteError;

/// Writes the items of a feed in the format that the consumer has asked for.
pub(super) struct Encoder<'a> {
    options: &'a Options,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(options: &'a Options) -> Self {
        Encoder { options }
    }

    pub(super) fn content_type(&self) -> &'static str {
        if self.options.is_event_stream { "text/event-stream" } else { "application/x-ndjson" }
    }

    pub(super) fn change(
        &self,
        change: &Change,
        extras: Extras,
        out: &mut impl Write,
    ) -> io::Result<()> {
        if self.options.is_event_stream {
            write!(out, "id: {}\ndata: ", extras.initial_at.unwrap_or(Position::after(change)))?;
        }
        history::json::write(out, change, Extras { with_data: self.options.with_data, ..extras })?;
        out.write_all(if self.options.is_event_stream { b"\n\n" } else { b"\n" })
    }

    /// A plain consumer gets nothing but changes.
    pub(super) fn progress(
        &self,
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
        match (self.options.is_event_stream, self.options.with_progress) {
            (true, true) => write!(out, "id: {position}\ndata: {line}\n\n"),
            // Without data this sets the last event id and dispatches no event.
            (true, false) => write!(out, "id: {position}\n\n"),
            (false, true) => writeln!(out, "{line}"),
            (false, false) => Ok(()),
        }
    }

    /// Changes before `position` were left out.
    pub(super) fn skipped(&self, position: Position, out: &mut impl Write) -> io::Result<()> {
        let line = json!({ "type": "skipped", "position": position.to_string() });
        match self.options.is_event_stream {
            true => write!(out, "id: {position}\ndata: {line}\n\n"),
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
