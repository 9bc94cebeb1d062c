//! Lists the deletions at or below a path, and chooses the one that `undelete` undoes.
//!
//! The log has no recursive delete, only the single deletes and multis that a client made of it.
//! [`finder`] groups them. Both rules are stated in `docs/reference/backup.md`.

mod finder;
#[cfg(test)]
mod tests;

use std::ops::ControlFlow;
use std::sync::Arc;

use ops::{counted, escape_controls, time_text};
use proto::{SessionId, Writer, Zxid};
use serde_json::{Value, json};

use crate::error::Result;
use crate::observer::{Observer, Unit};
use crate::source::{Source, Span, decode};
use finder::Finder;

/// Deletes that are further apart never belong together.
const PAUSE_MAX_MS: i64 = 60_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deletion {
    /// The position just before it began.
    pub before: Zxid,
    /// Its first transaction, by which users name it.
    pub first: Zxid,
    pub last: Zxid,
    pub time_ms: i64,
    end_ms: i64,
    /// More than one if a failed attempt was repeated.
    pub sessions: Vec<SessionId>,
    /// Who began it, if that was recorded.
    writer: Option<Writer>,
    /// Without ephemerals.
    nodes: usize,
    /// The deepest path that all of them are at or below. Callers of the API may not see it.
    pub top: Option<Arc<str>>,
    /// Whether it removed the path itself.
    is_complete: bool,
    /// Whether it removed a node with its children, or several nodes in one transaction.
    is_bulk: bool,
    /// Whether it looks like a recursive delete that has not reached its top.
    is_unfinished: bool,
    /// Whether the searched history has the opening of its first session. For a local session, that is
    /// its upgrade to a global one.
    pub(crate) has_opening: bool,
    /// Whether its beginning may be older than the history.
    pub may_begin_earlier: bool,
}

/// Picks the deletion that a search is for.
pub(crate) type Wanted<'a> = &'a dyn Fn(&[Deletion]) -> Option<&Deletion>;

/// Which deletion is undone when the user names none.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Choice<'a> {
    Certain(&'a Deletion),
    /// Only if this transaction left none of the path's children.
    IfEmptied(&'a Deletion),
    Ambiguous,
}

pub(crate) fn choose(deletions: &[Deletion]) -> Choice<'_> {
    let mut notable = deletions.iter().filter(|deletion| deletion.is_complete || deletion.is_bulk);
    match (notable.next_back(), deletions) {
        (None, [only]) => Choice::Certain(only),
        (None, _) => Choice::Ambiguous,
        (Some(last), _) if last.is_complete => {
            // Others may have done a part: an interrupted run, or a session for each child.
            let before = deletions.iter().rev().skip_while(|deletion| deletion.last >= last.last);
            let mut recent = before.take_while(|deletion| {
                !deletion.is_complete && last.time_ms - deletion.end_ms <= PAUSE_MAX_MS
            });
            if recent.any(|deletion| deletion.is_unfinished || last.nodes == 1) {
                Choice::Ambiguous
            } else {
                Choice::Certain(last)
            }
        }
        (Some(last), _) if notable.next().is_none() => Choice::Certain(last),
        (Some(last), _) if last.first == last.last => Choice::IfEmptied(last),
        (Some(_), _) => Choice::Ambiguous,
    }
}

/// The deletions, oldest first. The history is read from ever older snapshots, until it has the
/// beginning of the deletion that `wanted` returns.
pub(crate) fn find(
    source: &dyn Source,
    span: &Span,
    root: &str,
    wanted: Option<Wanted<'_>>,
    observer: &dyn Observer,
) -> Result<Vec<Deletion>> {
    let mut progress = observer.progress(Unit::TransactionsSearched, None);
    let mut snapshots = if wanted.is_some() { 1 } else { span.snapshots.len() };
    loop {
        let first = span.snapshots.len().saturating_sub(snapshots);
        let mut finder = Finder::new(root, span.snapshots[first]);
        source.scan(span.snapshots[first], &mut |header, txn| {
            progress.add(1);
            finder.observe(&decode(source, header, txn)?);
            source.hold(finder.memory_bytes())?;
            Ok(ControlFlow::Continue(()))
        })?;
        let start_ms = finder.start_ms();
        let deletions = finder.finish();
        let is_whole =
            |deletion: &Deletion| start_ms.is_some_and(|ms| deletion.time_ms - ms > PAUSE_MAX_MS);
        if first == 0 || wanted.and_then(|wanted| wanted(&deletions)).is_some_and(is_whole) {
            return Ok(deletions);
        }
        snapshots *= 4;
    }
}

/// The same deletions, with all those of one session as one. It has no delete of another session.
pub(crate) fn merged(deletions: Vec<Deletion>, session: SessionId) -> Vec<Deletion> {
    let (own, mut all): (Vec<_>, Vec<_>) =
        deletions.into_iter().partition(|deletion| deletion.sessions.contains(&session));
    let whole = own.into_iter().reduce(finder::continued);
    all.extend(whole.map(|whole| Deletion { sessions: vec![session], ..whole }));
    all.sort_by_key(|deletion| deletion.last);
    all
}

/// The deletion that no older part of the history can displace.
pub(crate) fn last_of_path(deletions: &[Deletion]) -> Option<&Deletion> {
    match choose(deletions) {
        Choice::Certain(deletion) if deletion.is_complete => Some(deletion),
        _ => None,
    }
}

impl Deletion {
    pub fn text(&self) -> String {
        let nodes = counted(self.nodes, "node");
        let time = time_text(self.time_ms);
        let top = self.top.as_ref().map(|top| format!(", in {}", escape_controls(top)));
        let session = self.sessions[0];
        let top = top.unwrap_or_default();
        let writer = self.writer.as_ref().map(|writer| {
            let user =
                writer.user().map_or("anonymous".to_owned(), |user| format!("user {user:?}"));
            format!(" ({user} from {})", escape_controls(writer.address()))
        });
        format!("{nodes} deleted by session {session}{} at {time}{top}", writer.unwrap_or_default())
    }

    /// A line of a list to pick from.
    pub fn line(&self) -> String {
        format!("--deletion {}: {} (before it: --at {})", self.first, self.text(), self.before)
    }

    pub fn to_json(&self) -> Value {
        let mut json = json!({
            "id": self.first.to_string(), "last": self.last.to_string(),
            "before": self.before.to_string(),
            "time": time_text(self.time_ms), "session": self.sessions[0].to_string(),
            "nodes": self.nodes, "complete": self.is_complete, "path": self.top.as_deref(),
        });
        if let Some(writer) = &self.writer {
            json["user"] = writer.user().into();
            json["address"] = writer.address().into();
            json["identities"] = writer.identities().collect();
        }
        json
    }
}
