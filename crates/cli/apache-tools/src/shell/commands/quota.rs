//! Quotas are nodes below `/zookeeper/quota`, kept by clients.

use std::collections::BTreeMap;

use client::{Client, CreateMode, Error, ErrorCode};
use ops::subtree::Walk;
use ops::subtree::path::join;
use serde_json::json;

use super::Context;
use crate::commons_cli::Arguments;
use crate::shell::failure::{Failure, Outcome};

const ROOT: &str = "/zookeeper/quota";
const LIMITS: &str = "zookeeper_limits";
const STATS: &str = "zookeeper_stats";

const COUNT: &str = "count";
const BYTES: &str = "bytes";
const COUNT_HARD: &str = "countHardLimit";
const BYTES_HARD: &str = "byteHardLimit";

/// The options of setquota and delquota and the limits they mean.
const LIMIT_OPTIONS: [(&str, &str); 4] =
    [("n", COUNT), ("b", BYTES), ("N", COUNT_HARD), ("B", BYTES_HARD)];

/// The text of a quota node (`StatsTrack`). What is missing is -1, no limit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct StatsTrack(BTreeMap<String, i64>);

impl StatsTrack {
    fn parse(data: &[u8]) -> Self {
        let text = String::from_utf8_lossy(data);
        let pairs = text.split([',', ';']).filter_map(|pair| {
            let mut parts = pair.split('=');
            let key = parts.next()?;
            let value = parts.next()?;
            Some((key.to_owned(), value.parse().unwrap_or(-1)))
        });
        StatsTrack(pairs.collect())
    }

    fn of(pairs: &[(&str, i64)]) -> Self {
        StatsTrack(pairs.iter().map(|(key, value)| ((*key).to_owned(), *value)).collect())
    }

    fn get(&self, key: &str) -> i64 {
        self.0.get(key).copied().unwrap_or(-1)
    }

    fn set(&mut self, key: &str, value: i64) {
        self.0.insert(key.to_owned(), value);
    }
}

impl std::fmt::Display for StatsTrack {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "count={},bytes={}", self.get(COUNT), self.get(BYTES))?;
        let mut others = self.0.iter().filter(|(key, _)| *key != COUNT && *key != BYTES).peekable();
        if others.peek().is_some() {
            // Old readers stop at the second equals sign.
            f.write_str("=")?;
        }
        others.try_for_each(|(key, value)| write!(f, ";{key}={value}"))
    }
}

pub(super) async fn list(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let folder = format!("{ROOT}{path}");
    cx.console.note(format!("absolute path is {folder}/{LIMITS}"));
    let tracks = async {
        let limits = track(cx.client, &format!("{folder}/{LIMITS}")).await?;
        Ok::<_, Error>((limits, track(cx.client, &format!("{folder}/{STATS}")).await?))
    };
    match tracks.await {
        Ok((limits, stats)) => {
            cx.console.line(format!("Output quota for {path} {limits}"));
            cx.console.line(format!("Output stat for {path} {stats}"));
            cx.console.json(|| json!({ "path": path, "quota": limits.0, "stat": stats.0 }));
        }
        Err(error) if error.code() == ErrorCode::NoNode => {
            cx.console.note(format!("quota for {path} does not exist."));
            cx.console.json(|| json!({ "path": path, "quota": null }));
        }
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

async fn track(client: &Client, path: &str) -> Result<StatsTrack, Error> {
    let (data, _) = client.get(path).await?;
    Ok(StatsTrack::parse(data.bytes().unwrap_or_default()))
}

pub(super) async fn set(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    // Later errors are printed, but the command succeeds.
    let refuse = |text: &str| {
        cx.console.stderr(text);
        cx.after_printed_error("setquota")
    };
    if path.starts_with(ROOT) {
        return refuse("cannot set a quota under the path: /zookeeper/quota");
    }
    let mut quota = StatsTrack::of(&LIMIT_OPTIONS.map(|(_, limit)| (limit, -1)));
    for (option, limit) in LIMIT_OPTIONS {
        let Some(word) = args.value(option) else { continue };
        let is_count = limit == COUNT || limit == COUNT_HARD;
        let value = if is_count { word.parse::<i32>().map(i64::from) } else { word.parse() };
        match value {
            Err(_) => {
                return refuse("NumberFormatException happens when parsing the option value");
            }
            Ok(..=0) if is_count => return refuse("the num quota must be greater than zero"),
            Ok(..0) => return refuse("the bytes quota must be greater than or equal to zero"),
            Ok(value) => quota.set(limit, value),
        }
    }
    set_checked(cx, path, &quota).await?;
    cx.console.json(|| json!({ "path": path, "quota": quota.0 }));
    Ok(())
}

async fn set_checked(cx: &Context<'_>, path: &str, quota: &StatsTrack) -> Outcome {
    if cx.client.exists(path).await?.is_none() {
        return Err(Failure::new(format!("{path} does not exist.")));
    }
    check_not_nested(cx, path).await?;
    let folder = format!("{ROOT}{path}");
    for (at, _) in folder.match_indices('/').skip(1).chain([(folder.len(), "")]) {
        create_missing(cx.client, &folder[..at]).await?;
    }
    let limits_path = join(&folder, LIMITS);
    let stats_path = join(&folder, STATS);
    if cx.client.exists(&limits_path).await?.is_none() {
        cx.client.create(&limits_path, quota.to_string().as_str()).await?;
        let stats = StatsTrack::of(&[(COUNT, 0), (BYTES, 0)]).to_string();
        cx.client.create(&stats_path, stats.as_str()).await?;
        warn(cx, quota, &track(cx.client, &stats_path).await?);
        return Ok(());
    }
    let mut limits = track(cx.client, &limits_path).await?;
    for (_, limit) in LIMIT_OPTIONS {
        if quota.get(limit) > -1 {
            limits.set(limit, quota.get(limit));
        }
    }
    warn(cx, &limits, &track(cx.client, &stats_path).await?);
    cx.client.set(&limits_path, limits.to_string().as_bytes(), None).await?;
    Ok(())
}

async fn create_missing(client: &Client, path: &str) -> Result<(), Error> {
    if client.exists(path).await?.is_some() {
        return Ok(());
    }
    match client.create(path, CreateMode::Persistent).await {
        Err(error) if error.code() != ErrorCode::NodeExists => Err(error),
        _ => Ok(()),
    }
}

/// Quotas do not nest.
async fn check_not_nested(cx: &Context<'_>, path: &str) -> Outcome {
    let folder = format!("{ROOT}{path}");
    let mut walk = Walk::names(cx.client, &folder);
    loop {
        match walk.next().await {
            Ok(Some(node)) if node.path != folder && has_limits(&node.children) => {
                let child = &node.path[ROOT.len()..];
                let text = format!("{path} has a child {child} which has a quota");
                return Err(Failure::new(text));
            }
            Ok(Some(_)) => {}
            Ok(None) => break,
            Err(error) if error.code() == ErrorCode::NoNode => break,
            Err(error) => return Err(error.into()),
        }
    }
    for (at, _) in path.match_indices('/').skip(1) {
        let parent = &path[..at];
        match cx.client.children(&format!("{ROOT}{parent}")).await {
            Ok(children) if has_limits(&children) => {
                let text = format!("{path} has a parent {parent} which has a quota");
                return Err(Failure::new(text));
            }
            Ok(_) => {}
            Err(error) if error.code() == ErrorCode::NoNode => break,
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

fn has_limits(children: &[String]) -> bool {
    children.iter().any(|name| name == LIMITS)
}

fn warn(cx: &Context<'_>, limits: &StatsTrack, stats: &StatsTrack) {
    for (what, soft, hard) in [(COUNT, COUNT, COUNT_HARD), (BYTES, BYTES, BYTES_HARD)] {
        let used = stats.get(what);
        let is_less = |limit: &str| limits.get(limit) > -1 && limits.get(limit) < used;
        if is_less(soft) || is_less(hard) {
            cx.console.line(format!(
                "[Warning]: the {what} quota you create is less than the existing {what}:{used}"
            ));
        }
    }
}

pub(super) async fn delete(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let path = &args.words[1];
    let folder = format!("{ROOT}{path}");
    let limits_path = join(&folder, LIMITS);
    if cx.client.exists(&limits_path).await?.is_none() {
        cx.console.line(format!("Quota does not exist for {path}"));
        cx.console.json(|| json!({ "path": path, "quota": null }));
        return Ok(());
    }
    let mut limits = track(cx.client, &limits_path).await?;
    match LIMIT_OPTIONS.iter().find(|(option, _)| args.has(option)) {
        Some((_, limit)) => {
            limits.set(limit, -1);
            cx.client.set(&limits_path, limits.to_string().as_bytes(), None).await?;
            cx.console.json(|| json!({ "path": path, "quota": limits.0 }));
        }
        None => {
            for child in cx.client.children(&folder).await? {
                cx.client.delete(&join(&folder, &child), None).await?;
            }
            delete_empty(cx.client, &folder).await?;
            cx.console.json(|| json!({ "path": path, "quota": null }));
        }
    }
    Ok(())
}

/// Deletes a folder of quotas and its parents as far as they are empty.
async fn delete_empty(client: &Client, folder: &str) -> Result<(), Error> {
    let mut folder = folder;
    while folder != ROOT && client.children(folder).await?.is_empty() {
        client.delete(folder, None).await?;
        folder = folder.rsplit_once('/').map_or(ROOT, |(parent, _)| parent);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quota_nodes_are_read_and_written_as_java_does() {
        let text = "count=5,bytes=-1=;byteHardLimit=30;countHardLimit=4";
        let track = StatsTrack::parse(text.as_bytes());
        assert_eq!((track.get(COUNT), track.get(BYTES), track.get(BYTES_HARD)), (5, -1, 30));
        assert_eq!(track.to_string(), text);
        assert_eq!(StatsTrack::parse(b"count=2,bytes=5").to_string(), "count=2,bytes=5");
        assert_eq!(StatsTrack::parse(b"").to_string(), "count=-1,bytes=-1");
    }
}
