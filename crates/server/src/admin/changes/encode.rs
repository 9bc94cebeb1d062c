//! The lines of a feed. Consumers share the encoded fields of a change. Its data is never held
//! encoded: escaping can make a value six times as long.

use std::io::{self, Write};

use base64::display::Base64Display;
use base64::prelude::BASE64_STANDARD;
use history::Position;
use peer::changes::{Change, ChangeKind, DeleteCause};
use proto::CreateKind;
use serde_json::{json, to_writer};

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

    pub(super) fn change(&self, change: &Change, out: &mut impl Write) -> io::Result<()> {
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
        &self,
        write: &Change,
        position: Position,
        out: &mut impl Write,
    ) -> io::Result<()> {
        self.node("initial", write, position, out)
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

    fn node(
        &self,
        name: &str,
        change: &Change,
        position: Position,
        out: &mut impl Write,
    ) -> io::Result<()> {
        if self.options.is_event_stream {
            write!(out, "id: {position}\ndata: ")?;
        }
        match change.encoded_bytes() {
            None => put_fields(out, name, change, position)?,
            Some(capacity) => out.write_all(change.encoded.get_or_init(|| {
                let mut fields = Vec::with_capacity(capacity);
                put_fields(&mut fields, name, change, position).expect("a vector takes all bytes");
                fields.into()
            }))?,
        }
        if let Some(data) = change.data().filter(|_| self.options.with_data) {
            put_data(out, data.bytes())?;
        }
        out.write_all(if self.options.is_event_stream { b"}\n\n" } else { b"}\n" })
    }
}

fn put_fields(
    out: &mut impl Write,
    name: &str,
    change: &Change,
    position: Position,
) -> io::Result<()> {
    let header = &change.header;
    put_hex(out, "{\"zxid\":", header.zxid.0)?;
    out.write_all(b",\"time\":")?;
    to_writer(&mut *out, &header.time_ms)?;
    out.write_all(b",\"type\":\"")?;
    out.write_all(name.as_bytes())?;
    out.write_all(b"\",\"path\":")?;
    to_writer(&mut *out, &*change.path)?;
    put_hex(out, ",\"session\":", header.client_id.0)?;
    match position == header.zxid.into() {
        true => put_hex(out, ",\"position\":", header.zxid.0)?,
        false => write!(out, ",\"position\":\"{position}\"")?,
    }
    put_details(out, &change.kind)
}

fn put_details(out: &mut impl Write, kind: &ChangeKind) -> io::Result<()> {
    let text = match kind {
        ChangeKind::Create { kind, .. } => match kind {
            CreateKind::Create { ephemeral: true } | CreateKind::Create2 { ephemeral: true } => {
                ",\"version\":0,\"ephemeral\":true"
            }
            CreateKind::Create { .. } | CreateKind::Create2 { .. } => ",\"version\":0",
            CreateKind::Container => ",\"version\":0,\"container\":true",
            CreateKind::Ttl { ttl_ms } => return write!(out, ",\"version\":0,\"ttl\":{ttl_ms}"),
        },
        ChangeKind::SetData { version, .. } | ChangeKind::Reconfig { version, .. } => {
            out.write_all(b",\"version\":")?;
            return Ok(to_writer(out, version)?);
        }
        ChangeKind::SetAcl { version } => return write!(out, ",\"aversion\":{version}"),
        ChangeKind::Delete(DeleteCause::Request) => "",
        ChangeKind::Delete(DeleteCause::SessionEnded) => ",\"cause\":\"sessionEnded\"",
        ChangeKind::Delete(DeleteCause::Cleanup) => ",\"cause\":\"cleanup\"",
    };
    out.write_all(text.as_bytes())
}

/// As in the shell's JSON: null, text, or an object with Base64.
fn put_data(out: &mut impl Write, data: Option<&[u8]>) -> io::Result<()> {
    out.write_all(b",\"data\":")?;
    match data.map(|bytes| (bytes, str::from_utf8(bytes))) {
        None => out.write_all(b"null"),
        Some((_, Ok(text))) => Ok(to_writer(out, text)?),
        Some((bytes, Err(_))) => {
            write!(out, "{{\"base64\":\"{}\"}}", Base64Display::new(bytes, &BASE64_STANDARD))
        }
    }
}

fn put_hex(out: &mut impl Write, key: &str, number: i64) -> io::Result<()> {
    let mut text = *b"\"0x0000000000000000\"";
    let digits = (i64::BITS - number.leading_zeros()).div_ceil(4).max(1) as usize;
    for at in 0..digits {
        text[2 + digits - at] = b"0123456789abcdef"[(number >> (4 * at) & 15) as usize];
    }
    text[3 + digits] = b'"';
    out.write_all(key.as_bytes())?;
    out.write_all(&text[..4 + digits])
}
