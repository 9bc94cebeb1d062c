//! The shell's commands that add, remove and follow watches.

use client::{AddWatchMode, Error, ErrorCode, Event, WatcherKind};
use serde_json::json;

use super::Context;
use crate::commons_cli::Arguments;
use crate::shell::catalog;
use crate::shell::failure::Outcome;
use crate::shell::format;

pub(super) async fn add_watch(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let mode = match args.value("m").map(str::to_uppercase).as_deref() {
        None | Some("PERSISTENT_RECURSIVE") => AddWatchMode::PersistentRecursive,
        Some("PERSISTENT") => AddWatchMode::Persistent,
        Some(_) => return Err(catalog::usage_error("addWatch")),
    };
    cx.watching.add_watch(&args.words[1], mode).await?;
    cx.console.json(|| json!({ "watched": args.words[1] }));
    Ok(())
}

pub(super) async fn remove(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let kinds = [
        ("c", WatcherKind::Children),
        ("d", WatcherKind::Data),
        ("p", WatcherKind::Persistent),
        ("r", WatcherKind::PersistentRecursive),
    ];
    let kind = kinds.iter().find(|(name, _)| args.has(name));
    let kind = kind.map_or(WatcherKind::Any, |(_, kind)| *kind);
    cx.client.remove_watches(&args.words[1], kind, args.has("l")).await?;
    cx.console.json(|| json!({ "unwatched": args.words[1] }));
    Ok(())
}

/// Prints the events of a node until interrupted.
pub(super) async fn watch(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let mode =
        if args.has("R") { AddWatchMode::PersistentRecursive } else { AddWatchMode::Persistent };
    let mut watcher = cx.client.watcher();
    cx.client.watching(&watcher).add_watch(path, mode).await?;
    while let Some(event) = watcher.next().await {
        // The shell prints session events itself.
        if let Event::Node { kind, path, .. } = &event {
            cx.console.line(format!("{kind:?} {path}"));
            cx.console.json(|| json!({ "event": format::event_json(&event) }));
        }
    }
    Err(Error::new(ErrorCode::SessionExpired).into())
}
