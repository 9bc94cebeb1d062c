//! A change as a line of the feed. Consumers share its encoded fields. Its data is never held
//! encoded: escaping can make a value six times as long.

use std::io::{self, Write};

use base64::display::Base64Display;
use base64::prelude::BASE64_STANDARD;
use peer::changes::{Change, ChangeKind, DeleteCause};
use proto::CreateKind;
use serde_json::to_writer;

use crate::TimedPosition;

/// The values of `type`.
pub const TYPES: [&str; 5] = ["create", "setData", "reconfig", "setACL", "delete"];

/// The optional fields of a line.
#[derive(Debug, Clone, Copy, Default)]
pub struct Extras {
    /// The data that was written.
    pub with_data: bool,
    /// `user`, `address` and `identities`, if they were recorded.
    pub with_writer: bool,
    /// How many deletes the line stands for.
    pub nodes: Option<u64>,
    /// For the last write before a feed: where that begins.
    pub initial_at: Option<TimedPosition>,
}

/// One of [`TYPES`].
pub fn type_of(change: &Change) -> &'static str {
    TYPES[match change.kind {
        ChangeKind::Create { .. } => 0,
        ChangeKind::SetData { .. } => 1,
        ChangeKind::Reconfig { .. } => 2,
        ChangeKind::SetAcl { .. } => 3,
        ChangeKind::Delete(_) => 4,
    }]
}

/// Writes one object, without a line end.
pub fn write(out: &mut impl Write, change: &Change, extras: Extras) -> io::Result<()> {
    let shared = if extras.initial_at.is_none() { shared_fields(change) } else { None };
    match (shared, extras.initial_at) {
        (Some((fields, _)), _) => out.write_all(fields)?,
        (None, Some(start)) => put_fields(out, "initial", change, start)?,
        (None, None) => put_fields(out, type_of(change), change, TimedPosition::after(change))?,
    }
    if let Some(nodes) = extras.nodes {
        write!(out, ",\"nodes\":{nodes}")?;
    }
    match shared {
        _ if !extras.with_writer => {}
        Some((_, writer)) => out.write_all(writer)?,
        None => put_writer(out, change)?,
    }
    if let Some(data) = change.data().filter(|_| extras.with_data) {
        put_data(out, data.bytes())?;
    }
    out.write_all(b"}")
}

/// The fields that are encoded once for all consumers: those of every line, and those of the writer.
fn shared_fields(change: &Change) -> Option<(&[u8], &[u8])> {
    let capacity = change.encoded_bytes()?;
    let (bytes, writer_at) = change.encoded.get_or_init(|| {
        let mut bytes = Vec::with_capacity(capacity);
        let fields = put_fields(&mut bytes, type_of(change), change, TimedPosition::after(change));
        let writer_at = bytes.len();
        fields.and(put_writer(&mut bytes, change)).expect("a vector takes all bytes");
        (bytes.into(), writer_at)
    });
    Some(bytes.split_at(*writer_at))
}

fn put_writer(out: &mut impl Write, change: &Change) -> io::Result<()> {
    let Some(writer) = &change.writer else { return Ok(()) };
    out.write_all(b",\"user\":")?;
    to_writer(&mut *out, &writer.user())?;
    out.write_all(b",\"address\":")?;
    to_writer(&mut *out, writer.address())?;
    out.write_all(b",\"identities\":")?;
    Ok(to_writer(out, &Vec::from_iter(writer.identities()))?)
}

fn put_fields(
    out: &mut impl Write,
    name: &str,
    change: &Change,
    position: TimedPosition,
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
    write!(out, ",\"position\":\"{position}\"")?;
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
