//! A transaction as a line of text (`TxnLogToolkit.printTxn`).

use std::borrow::Cow;

use proto::jute::Reader;
use proto::{Acl, OpCode, TxnHeader, Zxid};

use super::frames::Damage;
use crate::toolkit::java_date::DateFormatter;

/// A transaction that could be read.
#[derive(Debug)]
pub(super) struct TxnText {
    pub(super) zxid: Zxid,
    /// May hold line ends of its own: they are in what clients sent, or Java puts them there.
    pub(super) text: String,
}

/// Decodes and formats a record.
pub(super) fn describe(payload: &[u8], dates: &DateFormatter) -> Result<TxnText, Damage> {
    let mut r = Reader::new(payload);
    let header = TxnHeader::decode(&mut r)?;
    let details = details(header.op, &mut r)?;
    let text = format!(
        "{} session 0x{:x} cxid 0x{:x} zxid 0x{:x} {} {details}",
        dates.short(header.time_ms),
        header.client_id.0,
        i64::from(header.cxid),
        header.zxid.0,
        op_name(header.op)
    );
    Ok(TxnText { zxid: header.zxid, text })
}

fn details(op: i32, r: &mut Reader<'_>) -> Result<String, Damage> {
    let start = r.clone();
    let details = match OpCode::from_code(op) {
        Some(OpCode::CreateSession | OpCode::Error) => format!("{}\n", r.i32()?),
        // Old logs have no list of paths there, or another record.
        Some(OpCode::CloseSession) => closed_paths(r).unwrap_or_default(),
        Some(OpCode::Create | OpCode::Create2) => match created(r) {
            // Releases before 3.4.0 wrote no parentCVersion.
            Err(proto::jute::Error::UnexpectedEnd { .. }) if op == OpCode::Create.code() => {
                *r = start;
                format!("{},{},-1", node(r)?, r.bool()?)
            }
            created => created?,
        },
        Some(OpCode::CreateTtl) => format!("{},{},{}", node(r)?, r.i32()?, r.i64()?),
        Some(OpCode::CreateContainer) => format!("{},{}", node(r)?, r.i32()?),
        Some(OpCode::Delete | OpCode::DeleteContainer) => format!("{}\n", quoted(r.string()?)),
        Some(OpCode::SetData | OpCode::Reconfig) => {
            format!("{},{},{}", path(r)?, r.string()?.unwrap_or_default(), r.i32()?)
        }
        Some(OpCode::SetAcl) => {
            let path = quoted(r.string()?);
            let acl = r.vector(Acl::decode)?.unwrap_or_default();
            let entries: Vec<String> =
                acl.iter().map(|acl| format!("s{{{}}}", entry(acl))).collect();
            format!("{path},v{{{}}},{}\n", entries.join(","), r.i32()?)
        }
        Some(OpCode::Multi) => r.vector(part)?.unwrap_or_default().join(";"),
        _ => return Err(Damage::Type(op)),
    };
    Ok(details)
}

fn created(r: &mut Reader<'_>) -> Result<String, proto::jute::Error> {
    Ok(format!("{},{},{}", node(r)?, r.bool()?, r.i32()?))
}

/// Path, data and ACL of a new node.
fn node(r: &mut Reader<'_>) -> Result<String, proto::jute::Error> {
    let path = path(r)?;
    let data = r.string()?.unwrap_or_default();
    let acl = match r.vector(Acl::decode)? {
        Some(acl) => {
            let entries: Vec<String> = acl.iter().map(|acl| entry(acl) + "\n").collect();
            format!("[{}]", entries.join(", "))
        }
        None => "null".to_owned(),
    };
    Ok(format!("{path},{data},{acl}"))
}

fn path<'a>(r: &mut Reader<'a>) -> Result<Cow<'a, str>, proto::jute::Error> {
    Ok(r.string()?.unwrap_or(Cow::Borrowed("null")))
}

fn closed_paths(r: &mut Reader<'_>) -> Result<String, proto::jute::Error> {
    let paths = r.vector(|r| r.string().map(quoted))?.unwrap_or_default();
    Ok(format!("v{{{}}}\n", paths.join(",")))
}

/// A part of a multi: its transaction stands there raw.
fn part(r: &mut Reader<'_>) -> Result<String, proto::jute::Error> {
    Ok(format!("{}:{}", op_name(r.i32()?), r.string()?.unwrap_or_default()))
}

fn entry(acl: &Acl) -> String {
    let text = |text: &Option<Box<str>>| quoted(text.as_deref().map(Cow::Borrowed));
    format!("{},s{{{},{}}}", acl.perms, text(&acl.id.scheme), text(&acl.id.id))
}

/// A string in the text form of a record (`ToStringOutputArchive`).
fn quoted(text: Option<Cow<'_, str>>) -> String {
    let Some(text) = text else { return String::new() };
    let mut quoted = String::with_capacity(text.len() + 1);
    quoted.push('\'');
    for letter in text.chars() {
        match letter {
            '\0' | '\n' | '\r' | ',' | '}' | '%' => {
                quoted.push_str(&format!("%{:02X}", letter as u32));
            }
            _ => quoted.push(letter),
        }
    }
    quoted
}

/// `Request.op2String`.
pub(crate) fn op_name(op: i32) -> Cow<'static, str> {
    let Some(known) = OpCode::from_code(op) else { return format!("unknown {op}").into() };
    Cow::Borrowed(match known {
        OpCode::Notification => "notification",
        OpCode::Create => "create",
        OpCode::Delete => "delete",
        OpCode::Exists => "exists",
        OpCode::GetData => "getData",
        OpCode::SetData => "setData",
        OpCode::GetAcl => "getACL",
        OpCode::SetAcl => "setACL",
        OpCode::GetChildren => "getChildren",
        OpCode::Sync => "sync",
        OpCode::Ping => "ping",
        OpCode::GetChildren2 => "getChildren2",
        OpCode::GetChildrenPaginated => "getChildrenPaginated",
        OpCode::Check => "check",
        OpCode::Multi => "multi",
        OpCode::Create2 => "create2",
        OpCode::Reconfig => "reconfig",
        OpCode::CheckWatches => "checkWatches",
        OpCode::RemoveWatches => "removeWatches",
        OpCode::CreateContainer => "createContainer",
        OpCode::DeleteContainer => "deleteContainer",
        OpCode::CreateTtl => "createTTL",
        OpCode::MultiRead => "multiRead",
        OpCode::Auth => "auth",
        OpCode::SetWatches => "setWatches",
        OpCode::Sasl => "sasl",
        OpCode::GetEphemerals => "getEphemerals",
        OpCode::GetAllChildrenNumber => "getAllChildrenNumber",
        OpCode::SetWatches2 => "setWatches2",
        OpCode::AddWatch => "addWatch",
        OpCode::WhoAmI => "whoAmI",
        OpCode::CreateSession => "createSession",
        OpCode::CloseSession => "closeSession",
        OpCode::Error => "error",
        _ => return format!("unknown {op}").into(),
    })
}
