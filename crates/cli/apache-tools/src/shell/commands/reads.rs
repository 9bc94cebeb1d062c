//! The shell's commands that read nodes.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use client::{Error, ErrorCode};
use ops::subtree::path::join;
use ops::subtree::{self, Walk};
use serde_json::json;

use super::Context;
use crate::commons_cli::Arguments;
use crate::shell::catalog::{self, Command};
use crate::shell::failure::{Failure, Outcome};
use crate::shell::format;

const SYNC_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn get(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    if args.has("raw") && ["s", "b", "x"].iter().any(|option| args.has(option)) {
        return Err(Failure::new("--raw cannot be combined with -s, -b or -x"));
    }
    let answer = if args.has("w") { cx.watching.get(path) } else { cx.client.get(path) };
    let (data, stat) = answer.await?;
    if args.has("raw") && !cx.console.is_json() {
        return cx.console.raw(data.bytes().unwrap_or_default());
    }
    let bytes = data.bytes().unwrap_or(b"null");
    if args.has("x") {
        cx.console.line(format::hex_dump(bytes));
    } else if args.has("b") {
        cx.console.line(BASE64_STANDARD.encode(bytes));
    } else {
        cx.console.line(String::from_utf8_lossy(bytes));
    }
    if args.has("s") {
        cx.console.line(format::stat(&stat));
    }
    cx.console.json(|| {
        json!({
            "path": path,
            "data": subtree::data_json(data.bytes()),
            "stat": subtree::stat_json(&stat),
        })
    });
    Ok(())
}

pub(super) async fn stat(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let answer = if args.has("w") { cx.watching.exists(path) } else { cx.client.exists(path) };
    let stat = answer.await?.ok_or_else(|| Error::new(ErrorCode::NoNode).at(path))?;
    cx.console.line(format::stat(&stat));
    cx.console.json(|| json!({ "path": path, "stat": subtree::stat_json(&stat) }));
    Ok(())
}

pub(super) async fn ls(cx: &Context<'_>, args: &Arguments) -> Outcome {
    if args.has("?") {
        let options = catalog::find("ls").map(Command::options).unwrap_or_default();
        cx.console.part(format!("usage: ls [options] path\n{options}"));
    }
    let path = args.words.get(1).ok_or_else(|| catalog::usage_error("ls"))?;
    let page_size = args.value("page-size").map(page_size).transpose()?;
    if args.has("R") {
        if page_size.is_some() {
            return Err(Failure::new("--page-size cannot be combined with -R"));
        }
        return ls_recursively(cx, path, args.has("w")).await;
    }
    let reads = if args.has("w") { cx.watching } else { cx.client.reading() };
    let (mut children, stat) = match page_size {
        Some(page_size) => reads.children_paged(path, page_size).await?,
        None => reads.children2(path).await?,
    };
    children.sort_unstable();
    cx.console.line(format!("[{}]", children.join(", ")));
    if args.has("s") {
        cx.console.line(format::stat(&stat));
    }
    cx.console
        .json(|| json!({ "path": path, "children": children, "stat": subtree::stat_json(&stat) }));
    Ok(())
}

fn page_size(word: &str) -> Result<u32, Failure> {
    let size = word.parse().ok().filter(|size| *size > 0);
    size.ok_or_else(|| {
        Failure::new(format!("--page-size must be a number from 1 up, not {word:?}"))
    })
}

/// Children are listed before the first of them is entered.
async fn ls_recursively(cx: &Context<'_>, root: &str, watches: bool) -> Outcome {
    let get = if watches { cx.watching.get(root) } else { cx.client.get(root) };
    get.await?;
    let reads = if watches { cx.watching } else { cx.client.reading() };
    let show = |path: &str| {
        cx.console.line(path);
        cx.console.json(|| json!({ "path": path }));
    };
    show(root);
    let mut walk = Walk::watching(cx.client, reads, root);
    while let Some(node) = walk.next().await? {
        node.children.iter().for_each(|name| show(&join(&node.path, name)));
    }
    Ok(())
}

pub(super) async fn all_children_number(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let number = cx.client.all_children_number(path).await?;
    cx.console.line(number);
    cx.console.json(|| json!({ "path": path, "number": number }));
    Ok(())
}

pub(super) async fn ephemerals(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let prefix = args.words.get(1).map_or("/", String::as_str);
    let mut paths = cx.client.ephemerals(prefix).await?;
    paths.sort_unstable();
    cx.console.line(format!("[{}]", paths.join(", ")));
    cx.console.json(|| json!({ "ephemerals": paths }));
    Ok(())
}

pub(super) async fn sync(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let answer = tokio::time::timeout(SYNC_TIMEOUT, cx.client.sync(path)).await;
    match answer.map_err(|_| Failure::new("java.util.concurrent.TimeoutException"))? {
        Ok(()) => cx.console.line("Sync is OK"),
        // An invalid path is rejected before it is sent.
        Err(error) if error.path().is_none() => return Err(error.into()),
        Err(error) => {
            cx.console.line(format!("Sync has failed. rc={}", error.code().code()));
            if cx.console.is_json() || cx.fails_fast {
                return Err(error.into());
            }
        }
    }
    cx.console.json(|| json!({ "synced": path }));
    Ok(())
}
