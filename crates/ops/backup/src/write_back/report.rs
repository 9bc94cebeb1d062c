//! Describes a plan and its result, as text and as JSON.

use ops::{counted, escape_controls};
use serde_json::{Value, json};

use super::Origin;
use super::apply::Applied;
use super::plan::{Action, Plan};

/// How many paths of each kind are shown, except in a dry run.
const PATHS_SHOWN: usize = 10;
/// What the create and the delete of one step of a counter add to the log, without the parent's path.
const STEP_LOG_BYTES: u64 = 110;
/// A smaller amount of log is not mentioned.
const LOG_BYTES_SHOWN_MIN: u64 = 1_000_000;

pub struct Report<'a> {
    plan: &'a Plan<'a>,
    origin: &'a Origin,
    groups: [Group<'a>; 7],
    counters: usize,
    counter_log_bytes: u64,
}

/// The nodes with one kind of action.
struct Group<'a> {
    /// Its field in JSON.
    key: &'static str,
    heading: &'static str,
    paths: Vec<&'a str>,
}

impl<'a> Report<'a> {
    pub fn new(plan: &'a Plan<'a>, origin: &'a Origin) -> Self {
        let group = |key, heading, is_in: fn(Action) -> bool| {
            let nodes = plan.nodes().filter(|(index, _, action)| {
                is_in(*action) && (*index >= plan.subtree.top || *action != Action::Unreadable)
            });
            Group { key, heading, paths: nodes.map(|(_, node, _)| &*node.path).collect() }
        };
        let extras = plan.extras.iter().map(|extra| extra.path.as_str()).collect();
        let groups = [
            group("created", "to create", |action| action == Action::Create),
            group("finished", "to finish, from an interrupted run", |action| {
                matches!(action, Action::Finish { .. })
            }),
            group("overwritten", "to overwrite", |action| {
                matches!(action, Action::Overwrite { .. })
            }),
            Group { key: "deleted", heading: "to delete", paths: extras },
            group("kept", "with other data or ACLs, kept unless you pass --overwrite", |action| {
                action == Action::Keep
            }),
            group("unreadable", "kept, because these credentials cannot read them", |action| {
                action == Action::Unreadable
            }),
            group("blocked", "left out, because an ephemeral node is in the way", |action| {
                action == Action::Blocked
            }),
        ];
        let advanced = || plan.nodes().filter(|(index, _, _)| plan.advances(*index));
        let log_bytes = |(index, node, _): (usize, &super::Node, _)| {
            u64::from(plan.steps[index]) * (STEP_LOG_BYTES + 2 * node.path.len() as u64)
        };
        let counters = advanced().count();
        let counter_log_bytes = advanced().map(log_bytes).sum();
        Report { plan, origin, groups, counters, counter_log_bytes }
    }

    /// What is known to be left undone.
    pub fn shortfalls(&self) -> Vec<String> {
        self.origin.shortfall.iter().cloned().chain(self.plan.shortfalls()).collect()
    }

    /// `applied` is `None` if the plan was not carried out.
    pub fn to_json(&self, applied: Option<&Applied>, paths_max: usize) -> Value {
        let warnings = self.warnings(applied);
        let mut json = self.origin.json.clone();
        json["applied"] = applied.is_some().into();
        json["dry_run"] = self.plan.args.dry_run.into();
        json["ephemerals"] = self.plan.subtree.ephemerals.into();
        json["sequence_counters"] = self.counters.into();
        json["sequence_log_bytes"] = self.counter_log_bytes.into();
        json["complete"] = warnings.is_empty().into();
        json["warnings"] = json!(warnings);
        json["opens"] = json!(self.plan.openings());
        for Group { key, paths, .. } in &self.groups {
            let is_done = |path: &&&str| applied.is_none_or(|it| !it.undeleted.contains(**path));
            let paths: Vec<_> = paths.iter().filter(is_done).collect();
            json[key] = paths.len().into();
            json["paths"][key] = json!(paths[..paths.len().min(paths_max)]);
        }
        json
    }

    /// `applied` is `None` if the plan was not carried out.
    pub fn result_text(&self, applied: Option<&Applied>) -> String {
        let [created, finished, overwritten, deleted, ..] =
            self.groups.each_ref().map(|group| group.paths.len());
        if let Some(Applied { warnings, undeleted }) = applied {
            let deleted = deleted - undeleted.len();
            let created = created + finished;
            let except = if warnings.is_empty() { "" } else { ", except as the warnings say" };
            format!(
                "Restored: {created} created, {overwritten} overwritten, {deleted} deleted{except}."
            )
        } else if self.plan.is_empty() && self.shortfalls().is_empty() {
            "Nothing to do.".to_owned()
        } else {
            "Nothing was changed.".to_owned()
        }
    }

    pub fn plan_text(&self) -> String {
        let mut lines = vec![self.origin.text.clone()];
        for Group { heading, paths, .. } in
            self.groups.iter().filter(|group| !group.paths.is_empty())
        {
            lines.push(format!("{} {heading}:", counted(paths.len(), "node")));
            let shown = &paths[..paths.len().min(self.paths_shown())];
            lines.extend(shown.iter().map(|path| format!("  {}", escape_controls(path))));
            if shown.len() < paths.len() {
                lines.push(format!("  and {} more (see --dry-run)", paths.len() - shown.len()));
            }
        }
        if self.counters > 0 {
            lines.push(format!("{} to advance", counted(self.counters, "sequence counter")));
        }
        if self.counter_log_bytes >= LOG_BYTES_SHOWN_MIN {
            lines.push(format!(
                "  This writes about {} MB of transaction log on every server; --max-sequence-steps \
                 leaves large counters out",
                self.counter_log_bytes / 1_000_000
            ));
        }
        if self.plan.subtree.ephemerals > 0 {
            lines.push(format!(
                "{} left out",
                counted(self.plan.subtree.ephemerals, "ephemeral node")
            ));
        }
        lines.extend(self.plan.openings().iter().map(|opening| format!("Warning: {opening}")));
        lines.join("\n")
    }

    /// How many paths of each kind a user is shown.
    pub fn paths_shown(&self) -> usize {
        if self.plan.args.dry_run { usize::MAX } else { PATHS_SHOWN }
    }

    /// The shortfalls, the counters that the user has chosen to leave, and the warnings of applying
    /// the plan.
    pub fn warnings(&self, applied: Option<&Applied>) -> Vec<String> {
        let is_chosen = self.plan.args.max_sequence_steps.is_some();
        self.shortfalls()
            .into_iter()
            .chain(self.plan.counters_left().filter(|_| is_chosen))
            .chain(self.plan.marks.warnings.iter().cloned())
            .chain(self.plan.kinds_left())
            .chain(applied.into_iter().flat_map(|applied| applied.warnings.iter().cloned()))
            .collect()
    }
}
