//! What an undelete restores.

use ops::Moment;
use proto::{SessionId, Zxid};
use serde_json::Value;

use crate::deletion::{self, Choice, Deletion};
use crate::error::{Result, refuse};
use crate::observer::Observer;
use crate::replay::{State, rebuild};
use crate::restore::{extract, origin};
use crate::source::{ServerHistory, Source, Span, resolve};
use crate::write_back::{self, Deleted, Origin, Recovered, Subtree};

/// How many other deletions a plan shows as text.
const OTHERS_SHOWN: usize = 10;
const JSON_DELETIONS_MAX: usize = 1000;

/// What the user wants undone.
#[derive(Debug, Clone, Copy)]
pub enum Undo {
    ByRule,
    Deletion(Zxid),
    /// All that one session has deleted.
    Session(SessionId),
    At(Moment),
}

pub enum Selection {
    One(Recovered),
    /// The user has to pick.
    Several(Vec<Deletion>),
}

/// Looks for the deletions at or below a path.
pub struct Search<'a> {
    pub(super) source: &'a dyn Source,
    pub(super) path: &'a str,
    /// Whether the user may learn where each deletion was.
    pub(super) shows_paths: bool,
    pub(super) observer: &'a dyn Observer,
}

pub fn deletion_id(text: &str) -> Result<Zxid, &'static str> {
    // A small decimal number would be a position in the list.
    let id = Zxid::parse(text).filter(|_| text.starts_with("0x"));
    id.ok_or("expected the id of a deletion as the list shows it, such as 0x1a2b")
}

pub(super) fn newest_as_json(deletions: &[Deletion]) -> Value {
    let newest = &deletions[deletions.len().saturating_sub(JSON_DELETIONS_MAX)..];
    newest.iter().map(Deletion::to_json).collect()
}

impl<'a> Search<'a> {
    /// A search for a user who may download the whole history, and so may see every path.
    pub fn new(source: &'a ServerHistory, path: &'a str, observer: &'a dyn Observer) -> Self {
        Search { source, path, shows_paths: true, observer }
    }

    /// Every deletion in the history, oldest first.
    pub fn all(&self) -> Result<Vec<Deletion>> {
        let (_, span) = resolve(self.source, None, self.observer)?;
        self.find(&span, None)
    }

    pub fn select(&self, undo: Undo) -> Result<Selection> {
        let Search { source, path, .. } = *self;
        let at = if let Undo::At(at) = undo { Some(at) } else { None };
        let (zxid, span) = resolve(source, at, self.observer)?;
        let deletions = match undo {
            Undo::At(_) => {
                let state = self.state_at(&span, zxid)?;
                source
                    .hold(state.tree.memory_bytes() + Subtree::memory_bytes(&state.tree, path))?;
                let Recovered { subtree, origin } = extract(state, path)?;
                return Ok(Selection::One(Recovered { subtree: subtree.of_own_history(), origin }));
            }
            Undo::Deletion(id) => self.find(&span, Some(&|all| with_id(all, id)))?,
            Undo::Session(id) => {
                let whole: deletion::Wanted<'_> =
                    &|all| first_of_session(all, id).filter(|first| first.has_opening);
                deletion::merged(self.find(&span, Some(whole))?, id)
            }
            Undo::ByRule => self.find(&span, Some(&deletion::last_of_path))?,
        };
        let choice = match undo {
            Undo::Deletion(id) => match with_id(&deletions, id) {
                Some(deletion) => Choice::Certain(deletion),
                None => refuse!("no deletion in {path} begins at {id}; --list shows them"),
            },
            Undo::Session(id) => match first_of_session(&deletions, id) {
                Some(deletion) => Choice::Certain(deletion),
                None => refuse!(
                    "session {id} has deleted nothing in {path} in the history of {}, which is {}",
                    source.name(),
                    span.text()
                ),
            },
            _ if deletions.is_empty() => refuse!(
                "nothing in {path} was deleted in the history of {}, which is {}. Check the path; \
                 for an older deletion use `oxkeeper restore` with a backup",
                source.name(),
                span.text()
            ),
            _ => deletion::choose(&deletions),
        };
        let (Choice::Certain(chosen) | Choice::IfEmptied(chosen)) = choice else {
            return Ok(Selection::Several(deletions));
        };
        let state = self.state_at(&span, chosen.before)?;
        let mut origin = describe(origin(&state, path), chosen, &deletions);
        if let Undo::Session(id) = undo {
            describe_session(&mut origin, chosen, state.sessions.contains_key(&id));
        }
        let Deleted { subtree, has_emptied } =
            write_back::collect_deleted(source, state, chosen, path)?;
        if matches!(choice, Choice::IfEmptied(_)) && !has_emptied {
            return Ok(Selection::Several(deletions));
        }
        let Some(subtree) = subtree else {
            refuse!("deletion {} removed only ephemeral nodes, which never come back", chosen.first)
        };
        // Such a node would come back with older data than it had last.
        let newest = deletions.last().map_or(chosen.last, |deletion| deletion.last);
        if matches!(undo, Undo::ByRule) && subtree.is_deleted_again(source, chosen.last, newest)? {
            return Ok(Selection::Several(deletions));
        }
        Ok(Selection::One(Recovered { subtree, origin }))
    }

    fn find(&self, span: &Span, wanted: Option<deletion::Wanted<'_>>) -> Result<Vec<Deletion>> {
        let mut deletions = deletion::find(self.source, span, self.path, wanted, self.observer)?;
        if !self.shows_paths {
            deletions.iter_mut().for_each(|deletion| deletion.top = None);
        }
        Ok(deletions)
    }

    fn state_at(&self, span: &Span, zxid: Zxid) -> Result<State> {
        rebuild(self.source, span, zxid, Some(self.path), self.observer)
    }
}

fn with_id(deletions: &[Deletion], id: Zxid) -> Option<&Deletion> {
    deletions.iter().find(|deletion| deletion.first == id)
}

fn first_of_session(deletions: &[Deletion], id: SessionId) -> Option<&Deletion> {
    deletions.iter().find(|deletion| deletion.sessions.contains(&id))
}

/// Only a session that was opened within the history is known to have deleted nothing before it.
fn describe_session(origin: &mut Origin, chosen: &Deletion, is_global: bool) {
    const UNKNOWN: &str = "the session may have deleted more before this server's oldest snapshot";
    if chosen.has_opening {
        origin.shortfall = None;
    } else if is_global {
        origin.shortfall =
            Some(format!("{UNKNOWN}; another server or a backup may have all of it"));
    } else {
        let remark = format!("The opening of a local session is not logged, so {UNKNOWN}.\n");
        origin.text.insert_str(0, &remark);
    }
}

fn describe(mut origin: Origin, chosen: &Deletion, all: &[Deletion]) -> Origin {
    let newest = &all[all.len().saturating_sub(JSON_DELETIONS_MAX)..];
    let others: Vec<_> =
        newest.iter().filter(|deletion| deletion.first != chosen.first).cloned().collect();
    let mut lines = vec![format!("Found: {}.", chosen.text())];
    if !others.is_empty() {
        lines.push("Other deletions (--list shows all):".to_owned());
        let shown = &others[others.len().saturating_sub(OTHERS_SHOWN)..];
        lines.extend(shown.iter().map(|deletion| format!("  {}", deletion.line())));
    }
    origin.text = format!("{}\n{}", lines.join("\n"), origin.text);
    origin.json["deletion"] = chosen.to_json();
    origin.json["other_deletions"] = newest_as_json(&others);
    origin.shortfall = chosen.may_begin_earlier.then(|| {
        "the deletion may have begun before this server's oldest snapshot; another server or a \
         backup may have all of it"
            .to_owned()
    });
    origin
}
