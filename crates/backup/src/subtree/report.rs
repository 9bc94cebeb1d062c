//! Shows a plan and its result. With `--json`, both are one object at the end.

use std::io::{self, Write};

use commands::{Output, escape_controls};
use serde_json::{Value, json};

use super::Origin;
use super::plan::{Action, Plan};
use crate::error::Result;

/// How many paths of each kind are shown, except in a dry run.
const PATHS_SHOWN: usize = 10;

pub(super) struct Report<'a> {
    plan: &'a Plan<'a>,
    origin: &'a Origin,
    output: Output,
    groups: [Group<'a>; 7],
    counters: usize,
}

/// The nodes with one kind of action.
struct Group<'a> {
    /// Its field in JSON.
    key: &'static str,
    heading: &'static str,
    paths: Vec<&'a str>,
}

impl<'a> Report<'a> {
    pub fn new(plan: &'a Plan<'a>, origin: &'a Origin, output: Output) -> Self {
        let group = |key, heading, is_in: fn(Action) -> bool| {
            let nodes = plan.nodes().filter(|(index, _, action)| {
                is_in(*action) && (*index >= plan.subtree.top || *action != Action::Unreadable)
            });
            Group { key, heading, paths: nodes.map(|(_, node, _)| &*node.path).collect() }
        };
        let extras = plan.extras.iter().map(String::as_str).collect();
        let groups = [
            group("created", "to create", |it| it == Action::Create),
            group("finished", "to finish, from an interrupted run", |it| {
                matches!(it, Action::Finish { .. })
            }),
            group("overwritten", "to overwrite", |it| matches!(it, Action::Overwrite { .. })),
            Group { key: "deleted", heading: "to delete", paths: extras },
            group("kept", "with other data or ACLs, kept unless you pass --overwrite", |it| {
                it == Action::Keep
            }),
            group("unreadable", "kept, because these credentials cannot read them", |it| {
                it == Action::Unreadable
            }),
            group("blocked", "left out, because an ephemeral node is in the way", |it| {
                it == Action::Blocked
            }),
        ];
        let counters = (0..plan.steps.len()).filter(|index| plan.advances(*index)).count();
        Report { plan, origin, output, groups, counters }
    }

    pub fn print_plan(&self) -> Result<()> {
        if !self.output.is_json {
            self.output.result(self.plan_text(), &Value::Null)?;
        }
        Ok(())
    }

    pub fn ask(&self) {
        let plan = if self.output.is_json { self.plan_text() + "\n" } else { String::new() };
        // Without a prompt, the answer is still read.
        let _ = write!(io::stderr(), "{plan}Proceed? [y/N] ");
    }

    /// `warnings` is `None` if the plan was not carried out.
    pub fn to_json(&self, warnings: Option<&[String]>, paths_max: usize) -> Value {
        let is_applied = warnings.is_some();
        let warnings = [&self.counter_warnings(), warnings.unwrap_or_default()].concat();
        let mut json = self.origin.json.clone();
        json["applied"] = is_applied.into();
        json["dry_run"] = self.plan.args.dry_run.into();
        json["ephemerals"] = self.plan.subtree.ephemerals.into();
        json["sequence_counters"] = self.counters.into();
        json["warnings"] = json!(warnings);
        for Group { key, paths, .. } in &self.groups {
            json[key] = paths.len().into();
            json["paths"][key] = json!(paths[..paths.len().min(paths_max)]);
        }
        json
    }

    /// `warnings` is `None` if the plan was not carried out.
    pub fn print_end(&self, warnings: Option<&[String]>) -> Result<()> {
        let json = self.to_json(warnings, self.paths_shown());
        let [created, finished, overwritten, deleted, ..] =
            self.groups.each_ref().map(|it| it.paths.len());
        let text = if warnings.is_some() {
            let created = created + finished;
            format!("Restored: {created} created, {overwritten} overwritten, {deleted} deleted.")
        } else if self.plan.is_empty() {
            "Nothing to do.".to_owned()
        } else {
            "Nothing was changed.".to_owned()
        };
        if !self.output.is_json {
            let warnings = [&self.counter_warnings(), warnings.unwrap_or_default()].concat();
            warnings.iter().for_each(|warning| self.output.note(&format!("warning: {warning}")));
        }
        Ok(self.output.result(text, &json)?)
    }

    fn plan_text(&self) -> String {
        let mut lines = vec![self.origin.text.clone()];
        for Group { heading, paths, .. } in self.groups.iter().filter(|it| !it.paths.is_empty()) {
            lines.push(format!("{} {heading}:", count(paths.len(), "node")));
            let shown = &paths[..paths.len().min(self.paths_shown())];
            lines.extend(shown.iter().map(|path| format!("  {}", escape_controls(path))));
            if shown.len() < paths.len() {
                lines.push(format!("  and {} more (see --dry-run)", paths.len() - shown.len()));
            }
        }
        if self.counters > 0 {
            lines.push(format!("{} to advance", count(self.counters, "sequence counter")));
        }
        if self.plan.subtree.ephemerals > 0 {
            lines.push(format!(
                "{} left out",
                count(self.plan.subtree.ephemerals, "ephemeral node")
            ));
        }
        lines.join("\n")
    }

    fn paths_shown(&self) -> usize {
        if self.plan.args.dry_run { usize::MAX } else { PATHS_SHOWN }
    }

    fn counter_warnings(&self) -> Vec<String> {
        let steps = self.plan.subtree.nodes.iter().zip(&self.plan.steps);
        let too_far = steps.filter(|(_, steps)| **steps > self.plan.args.max_sequence_steps);
        let warning = |(node, steps): (&super::Node, &u32)| {
            let path = &node.path;
            format!(
                "the sequence counter of {path} is not restored without --max-sequence-steps {steps}"
            )
        };
        too_far.map(warning).collect()
    }
}

pub(crate) fn count(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
