//! `oxkeeper lock --status` and `--list`

use std::time::{Duration, SystemTime};

use client::{Client, ErrorCode};
use command_line::{Failure, Output, escape_controls};
use futures_util::{StreamExt, stream};
use ops::subtree::Walk;
use ops::subtree::path::is_within;
use recipes::{Contender, LockKind};
use serde_json::{Value, json};

use super::holder::Holder;

/// How many locks are read at the same time.
const LOCKS_IN_FLIGHT: usize = 256;

pub(super) async fn print(client: &Client, path: &str, output: Output) -> Result<(), Failure> {
    let contenders = recipes::contenders(client, path).await?;
    if contenders.is_empty() && !output.is_json {
        output.note(&format!("{path} is free"));
    }
    contenders.iter().try_for_each(|contender| {
        output.result(contender_text(contender), &contender_json(contender))
    })
}

/// It goes on past what it may not read, and fails at the end.
pub(super) async fn print_list(client: &Client, root: &str, output: Output) -> Result<(), Failure> {
    // Permits mean nothing without their semaphore.
    let root = root.strip_suffix("/leases").filter(|parent| !parent.is_empty()).unwrap_or(root);
    client.sync(root).await?;
    let mut walk = Walk::names(client, root);
    let mut paths = Vec::new();
    let mut refused = None;
    loop {
        let node = match walk.next().await {
            Ok(Some(node)) => node,
            // The path of a free lock is deleted.
            Err(error) if error.code() == ErrorCode::NoNode => break,
            Err(error) if error.code() == ErrorCode::NoAuth => {
                refused.get_or_insert(Failure::from(error));
                continue;
            }
            Err(error) => return Err(error.into()),
            Ok(None) => break,
        };
        if node.children.iter().any(|name| name == "leases" || LockKind::of_node(name).is_some()) {
            paths.push(node.path);
        }
    }
    let read = |path| async move { (path, recipes::contenders(client, path).await) };
    let mut locks =
        stream::iter(paths.iter().map(String::as_str)).map(read).buffered(LOCKS_IN_FLIGHT);
    let mut semaphore = None;
    while let Some((path, contenders)) = locks.next().await {
        // The two children of a semaphore are parts of it, and no locks of their own.
        if semaphore.is_some_and(|top| is_within(path, top)) {
            continue;
        }
        match contenders {
            Err(error) if error.code() == Some(ErrorCode::NoAuth) => {
                refused.get_or_insert(error.into());
            }
            contenders => {
                let mut contenders = contenders?;
                // Other sequential nodes may have such names, as `block-0000000001` does.
                contenders.retain(|contender| contender.session.0 != 0);
                if contenders.iter().any(|contender| contender.kind == LockKind::Permit) {
                    semaphore = Some(path);
                }
                print_lock(path, &contenders, output)?;
            }
        }
    }
    refused.map_or(Ok(()), |failure| {
        Err(Failure { message: format!("the list is incomplete: {}", failure.message), ..failure })
    })
}

fn print_lock(path: &str, contenders: &[Contender], output: Output) -> Result<(), Failure> {
    let Some(first) = contenders.first() else { return Ok(()) };
    let holders = contenders.iter().filter(|contender| contender.is_holder).count();
    let kind = kind(first);
    let waiters = contenders.len() - holders;
    let text = format!("{path} {kind} holders={holders} waiters={waiters} since={}", since(first));
    let all: Vec<_> = contenders.iter().map(contender_json).collect();
    let json = json!({
        "path": path, "kind": kind, "holders": holders, "waiters": waiters, "contenders": all,
    });
    output.result(escape_controls(&text), &json)
}

fn contender_text(contender: &Contender) -> String {
    let Contender { token, identity, .. } = contender;
    let role = role(contender);
    let kind = kind(contender);
    let since = since(contender);
    let session = contender.session.0;
    let line = format!("{role} {kind} since={since} session=0x{session:x} token={token}");
    if identity.is_empty() {
        line
    } else {
        format!("{line} {}={}", identity_key(contender), escape_controls(identity))
    }
}

/// The token is a string, because JSON parsers round 64-bit numbers.
pub(crate) fn contender_json(contender: &Contender) -> Value {
    let mut json = json!({
        "role": role(contender),
        "kind": kind(contender),
        "since": since(contender),
        "session": format!("0x{:x}", contender.session.0),
        "token": contender.token.to_string(),
        identity_key(contender): Some(&contender.identity).filter(|it| !it.is_empty()),
        "node": contender.path,
    });
    if let Some(holder) =
        Holder::parse(&contender.identity).filter(|_| contender.kind != LockKind::Leader)
    {
        json["host"] = holder.host.into();
        json["user"] = holder.user.into();
        json["pid"] = holder.pid.into();
        json["command"] = holder.command.into();
    }
    json
}

fn role(contender: &Contender) -> &'static str {
    if contender.is_holder { "holder" } else { "waiter" }
}

fn kind(contender: &Contender) -> &'static str {
    match contender.kind {
        LockKind::Exclusive => "exclusive",
        LockKind::Read => "shared",
        LockKind::Write => "write",
        LockKind::Leader => "leader",
        LockKind::Permit => "permit",
    }
}

fn identity_key(contender: &Contender) -> &'static str {
    if contender.kind == LockKind::Leader { "id" } else { "host" }
}

fn since(contender: &Contender) -> String {
    // RFC 3339 ends with the year 9999.
    let ms = contender.created_ms.clamp(0, 253_402_300_799_000).unsigned_abs();
    humantime::format_rfc3339_seconds(SystemTime::UNIX_EPOCH + Duration::from_millis(ms))
        .to_string()
}
