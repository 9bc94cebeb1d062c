//! Two subtrees side by side: both come sorted, so only the heads are in memory.

use std::cmp::Ordering;
use std::fs::File;
use std::path::Path;

use client::{Client, Options};
use ops::subtree::path::walk_order;
use ops::subtree::{Record, Walk};
use serde_json::json;

use super::Context;
use crate::commons_cli::Arguments;
use crate::shell::failure::{Failure, Outcome};
use crate::shell::records::Records;

/// Compares a subtree with an export or with a subtree elsewhere. Fails when they differ.
pub(super) async fn diff(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = args.words[1].as_str();
    let other = args.words[2].as_str();
    let here = Side::Server(Walk::contents(cx.client, cx.client.reading(), root), root);
    if Path::new(other).is_file() {
        let file = File::open(other).map_err(|error| Failure::new(format!("{other}: {error}")))?;
        return compare(cx, here, Side::File(Records::read(file, other.to_owned()), None)).await;
    }
    let (servers, path) = client::split_chroot(other);
    if !servers.contains(':') {
        let text =
            format!("no such file: {other}; to compare with a server, write host:port[/path]");
        return Err(Failure::new(text));
    }
    let path = if path.is_empty() { root } else { path };
    let mut options = Options::new();
    if let Some(tls) = cx.port.tls.clone() {
        options = options.tls(tls);
    }
    if let Some(login) = cx.login.cloned() {
        options = options.login(login);
    }

    let connected = options.connect(servers).await;
    let client: Client = connected.map_err(|error| Failure::new(error.to_string()))?;
    let there = Side::Server(Walk::contents(&client, client.reading(), path), path);
    let outcome = compare(cx, here, there).await;
    // The second session served only this comparison.
    let _ = client.close().await;
    outcome
}

async fn compare(cx: &Context<'_>, mut here: Side<'_>, mut there: Side<'_>) -> Outcome {
    let mut differences = 0_u64;
    let mut report = |sign: &str, path: &str, what: &str| {
        differences += 1;
        let path = if path.is_empty() { "/" } else { path };
        cx.console.line(format!("{sign} {path}{what}"));
        let change = match sign {
            "-" => "only here",
            "+" => "only there",
            _ => what.trim(),
        };
        cx.console.json(|| json!({ "path": path, "difference": change }));
    };
    let mut left = here.next().await?;
    let mut right = there.next().await?;
    loop {
        let order = match (&left, &right) {
            (None, None) => break,
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some(left), Some(right)) => walk_order(&left.path, &right.path),
        };
        match (order, &left, &right) {
            (Ordering::Less, Some(left), _) => report("-", &left.path, ""),
            (Ordering::Greater, _, Some(right)) => report("+", &right.path, ""),
            (_, Some(left), Some(right)) => {
                match (left.data == right.data, left.acl == right.acl) {
                    (true, true) => {}
                    (false, true) => report("~", &left.path, "  data"),
                    (true, false) => report("~", &left.path, "  acl"),
                    (false, false) => report("~", &left.path, "  data, acl"),
                }
            }
            _ => {}
        }
        if order.is_le() {
            left = here.next().await?;
        }
        if order.is_ge() {
            right = there.next().await?;
        }
    }
    match differences {
        0 => Ok(()),
        1 => Err(Failure::new("1 node differs")),
        count => Err(Failure::new(format!("{count} nodes differ"))),
    }
}

enum Side<'a> {
    /// A walk and where it began.
    Server(Walk<'a>, &'a str),
    /// An export, and the last path of it.
    File(Records, Option<String>),
}

impl Side<'_> {
    async fn next(&mut self) -> Result<Option<Record>, Failure> {
        match self {
            Side::Server(walk, root) => loop {
                let Some(node) = walk.next().await? else { return Ok(None) };
                // As in exports.
                if node.path == "/zookeeper" && *root == "/" {
                    walk.skip_children();
                    continue;
                }
                return Ok(Some(Record::of(node, root)));
            },
            Side::File(records, last) => {
                let Some(record) = records.next().await? else { return Ok(None) };
                if last.as_ref().is_some_and(|last| walk_order(last, &record.path).is_ge()) {
                    let text =
                        format!("{} is out of order in the file; export it again", record.path);
                    return Err(Failure::new(text));
                }
                *last = Some(record.path.clone());
                Ok(Some(record))
            }
        }
    }
}
