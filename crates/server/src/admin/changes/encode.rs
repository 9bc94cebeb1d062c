//! The lines of a feed. They are written by hand, because every consumer encodes every change.

use std::io::{self, Write};

use base64::prelude::{BASE64_STANDARD, Engine};
use history::Position;
use peer::changes::{Change, ChangeKind, DeleteCause};
use proto::CreateKind;
use serde_json::{json, to_writer};

use super::options::Options;
use crate::admin::route_error::RouteError;

/// Writes the items of a feed in the format that the consumer has asked for.
pub(super) struct Encoder<'a> {
    options: &'a Options,
    line: Vec<u8>,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(options: &'a Options) -> Self {
        Encoder { options, line: Vec::new() }
    }

    pub(super) fn content_type(&self) -> &'static str {
        if self.options.is_event_stream { "text/event-stream" } else { "application/x-ndjson" }
    }

    pub(super) fn change(&mut self, change: &Change, out: &mut impl Write) -> io::Result<()> {
        let name = match change.kind {
            ChangeKind::Create { .. } => "create",
            ChangeKind::SetData { .. } => "setData",
            ChangeKind::Reconfig { .. } => "reconfig",
            ChangeKind::SetAcl { .. } => "setACL",
            ChangeKind::Delete(_) => "delete",
        };
        self.node(name, change, Position::after(change), out)
    }

    /// The last write of a node before `position`, where the feed begins.
    pub(super) fn initial(
        &mut self,
        write: &Change,
        position: Position,
        out: &mut impl Write,
    ) -> io::Result<()> {
        self.node("initial", write, position, out)
    }

    /// A plain consumer gets nothing but changes.
    pub(super) fn progress(&self, position: Position, out: &mut impl Write) -> io::Result<()> {
        let line = json!({ "type": "progress", "position": position.to_string() });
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

    fn node(
        &mut self,
        name: &str,
        change: &Change,
        position: Position,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let (line, header) = (&mut self.line, &change.header);
        line.clear();
        if self.options.is_event_stream {
            write!(line, "id: {position}\ndata: ")?;
        }
        put_hex(line, "{\"zxid\":", header.zxid.0);
        line.extend_from_slice(b",\"time\":");
        to_writer(&mut *line, &header.time_ms)?;
        line.extend_from_slice(b",\"type\":\"");
        line.extend_from_slice(name.as_bytes());
        line.extend_from_slice(b"\",\"path\":");
        to_writer(&mut *line, &*change.path)?;
        put_hex(line, ",\"session\":", header.client_id.0);
        match position == header.zxid.into() {
            true => put_hex(line, ",\"position\":", header.zxid.0),
            false => write!(line, ",\"position\":\"{position}\"")?,
        }
        put_details(line, &change.kind)?;
        if let Some(data) = change.data().filter(|_| self.options.with_data) {
            put_data(line, data.bytes())?;
        }
        line.extend_from_slice(if self.options.is_event_stream { b"}\n\n" } else { b"}\n" });
        out.write_all(line)
    }
}

fn put_details(line: &mut Vec<u8>, kind: &ChangeKind) -> io::Result<()> {
    let text = match kind {
        ChangeKind::Create { kind, .. } => match kind {
            CreateKind::Create { ephemeral: true } | CreateKind::Create2 { ephemeral: true } => {
                ",\"version\":0,\"ephemeral\":true"
            }
            CreateKind::Create { .. } | CreateKind::Create2 { .. } => ",\"version\":0",
            CreateKind::Container => ",\"version\":0,\"container\":true",
            CreateKind::Ttl { ttl_ms } => return write!(line, ",\"version\":0,\"ttl\":{ttl_ms}"),
        },
        ChangeKind::SetData { version, .. } | ChangeKind::Reconfig { version, .. } => {
            line.extend_from_slice(b",\"version\":");
            return Ok(to_writer(line, version)?);
        }
        ChangeKind::SetAcl { version } => return write!(line, ",\"aversion\":{version}"),
        ChangeKind::Delete(DeleteCause::Request) => "",
        ChangeKind::Delete(DeleteCause::SessionEnded) => ",\"cause\":\"sessionEnded\"",
        ChangeKind::Delete(DeleteCause::Cleanup) => ",\"cause\":\"cleanup\"",
    };
    line.write_all(text.as_bytes())
}

/// As in the shell's JSON: null, text, or an object with Base64.
fn put_data(line: &mut Vec<u8>, data: Option<&[u8]>) -> io::Result<()> {
    line.extend_from_slice(b",\"data\":");
    match data.map(|bytes| (bytes, str::from_utf8(bytes))) {
        None => line.write_all(b"null"),
        Some((_, Ok(text))) => Ok(to_writer(line, text)?),
        Some((bytes, Err(_))) => {
            write!(line, "{{\"base64\":\"{}\"}}", BASE64_STANDARD.encode(bytes))
        }
    }
}

fn put_hex(line: &mut Vec<u8>, key: &str, number: i64) {
    line.extend_from_slice(key.as_bytes());
    line.extend_from_slice(b"\"0x");
    let digits = (i64::BITS - number.leading_zeros()).div_ceil(4).max(1);
    let digit = |at: u32| b"0123456789abcdef"[(number >> (4 * at) & 15) as usize];
    line.extend((0..digits).rev().map(digit));
    line.push(b'"');
}
