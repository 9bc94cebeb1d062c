//! Marks the protected nodes whose sequence counters are not restored yet.
//!
//! A later run may be unable to read such a node, and could then not tell it from a finished one. So the mark
//! is an empty node of its own below `/zookeeper`, which shows nothing but a hash of the path.

use client::{Client, Error, ErrorCode};
use futures_util::future::join_all;
use ops::access::coverage::{self, Coverage};
use ops::escape_controls;

use super::acl::admits_children;
use super::plan::WINDOW;

const PARENT: &str = "/zookeeper";

fn mark_of(path: &str) -> String {
    format!("{PARENT}/unfinished-{:08x}", crc32fast::hash(path.as_bytes()))
}

/// What a plan knows of the counter of a protected node that exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Counter {
    Restored,
    /// The caller cannot read the node.
    Hidden,
    /// The same, and `--max-sequence-steps` leaves the counter out.
    HiddenAndLeftOut,
}

/// What is known of the counters that the caller cannot read.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// About those that have to be restored, and that an earlier run may have left behind.
    pub(super) shortfalls: Vec<String>,
    /// About the others. A missing mark shows only that no run was interrupted: another client may have
    /// created the node.
    pub(super) warnings: Vec<String>,
    /// Whether a restored counter still has its mark.
    pub(super) has_stale_mark: bool,
}

impl Findings {
    /// `paths_with` gives the nodes of each kind.
    pub(super) async fn read<'a>(
        client: &Client,
        paths_with: impl Fn(Counter) -> Vec<&'a str>,
    ) -> Result<Self, Error> {
        let (hidden, left_out) =
            (paths_with(Counter::Hidden), paths_with(Counter::HiddenAndLeftOut));
        let marked = find(client, &hidden).await?;
        let mut shortfalls = Vec::from_iter(marked.iter().map(|path| unfinished(path)));
        let mut warnings =
            Vec::from_iter(find(client, &left_out).await?.into_iter().map(unfinished));
        if let Some(path) = hidden.first().filter(|_| marked.is_empty()) {
            let list = if are_reliable(client).await? { &mut warnings } else { &mut shortfalls };
            list.push(unchecked(path));
        } else if let Some(path) = left_out.first().filter(|_| warnings.is_empty()) {
            warnings.push(unchecked(path));
        }
        let has_stale_mark = !find(client, &paths_with(Counter::Restored)).await?.is_empty();
        Ok(Findings { shortfalls, warnings, has_stale_mark })
    }
}

fn unfinished(path: &str) -> String {
    format!(
        "an earlier run has not finished {}, as {} shows; to restore its sequence counter and its ACL, \
         log in as its owner or as the super user",
        escape_controls(path),
        mark_of(path)
    )
}

fn unchecked(path: &str) -> String {
    format!(
        "these credentials cannot read {}, and so cannot tell whether an earlier run has restored \
         its sequence counter; log in as its owner or as the super user",
        escape_controls(path)
    )
}

pub(super) async fn set(client: &Client, paths: &[&str]) -> Result<(), Error> {
    ask(paths, |mark| client.create(mark, "")).await.map(drop)
}

pub(super) async fn remove(client: &Client, paths: &[&str]) -> Result<(), Error> {
    ask(paths, |mark| client.delete(mark, None)).await.map(drop)
}

/// Those of `paths` that have a mark.
async fn find<'a>(client: &Client, paths: &[&'a str]) -> Result<Vec<&'a str>, Error> {
    let stats = ask(paths, |mark| client.exists(mark)).await?;
    let marked = paths.iter().zip(stats).filter(|(_, stat)| stat.flatten().is_some());
    Ok(marked.map(|(path, _)| *path).collect())
}

/// Whether every caller could set marks. Otherwise a missing one proves nothing. An ACL that was changed
/// may have refused an earlier run.
async fn are_reliable(client: &Client) -> Result<bool, Error> {
    let is_open = match client.acl(PARENT).await {
        Err(error) if matches!(error.code(), ErrorCode::NoAuth | ErrorCode::NoNode) => false,
        Err(error) => return Err(error),
        Ok((acl, stat)) => admits_children(&acl) && stat.aversion == 0,
    };
    Ok(is_open && coverage::ask(client, PARENT).await?.is_some_and(|it| it != Coverage::Whole))
}

/// Sends a request for the mark of each path. A caller without rights in `/zookeeper` restores without marks.
async fn ask<T, Reply: Future<Output = Result<T, Error>>>(
    paths: &[&str],
    request: impl Fn(&str) -> Reply,
) -> Result<Vec<Option<T>>, Error> {
    use ErrorCode::{NoAuth, NoNode, NodeExists};
    let mut replies = Vec::new();
    for some in paths.chunks(WINDOW) {
        for reply in join_all(some.iter().map(|path| request(&mark_of(path)))).await {
            replies.push(match reply {
                Err(error) if matches!(error.code(), NoAuth | NoNode | NodeExists) => None,
                reply => Some(reply?),
            });
        }
    }
    Ok(replies)
}
