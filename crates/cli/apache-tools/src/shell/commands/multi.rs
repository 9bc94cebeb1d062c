//! `multi`: the lines of a file as one transaction.

use client::{Op, OpResult};
use ops::subtree;
use serde_json::json;

use super::writes::{Create, set_data};
use super::{Context, version, write_failure};
use crate::commons_cli::{Arguments, Grammar, value};
use crate::shell::failure::{Failure, Outcome};
use crate::shell::{catalog, tokenize};

const CHECK: Grammar = Grammar::new(&[value("v", "version")]);

/// One line of the file.
struct Step {
    line: usize,
    path: String,
    action: Action,
}

enum Action {
    Create(Create),
    Set(Vec<u8>, Option<i32>),
    Delete(Option<i32>),
    Check(Option<i32>),
}

pub(super) async fn multi(cx: &Context<'_>, args: &Arguments) -> Outcome {
    commit_script(cx, args.words.get(1).map_or("-", String::as_str)).await
}

/// `file` is `-` for standard input.
pub(crate) async fn commit_script(cx: &Context<'_>, file: &str) -> Outcome {
    let name = if file == "-" { "standard input" } else { file };
    let at_line = |line: usize, failure: Failure| Failure {
        text: format!("{name}, line {line}: {}", failure.text.trim_end()),
        is_fatal: false,
        ..failure
    };
    let mut steps = Vec::new();
    for (line, bytes) in (1..).zip(config::text::lines(&cx.read_input(file).await?)) {
        let step = parse(cx, line, &bytes).await.map_err(|failure| at_line(line, failure))?;
        steps.extend(step);
    }
    if steps.is_empty() {
        return Err(Failure::new(format!("{name} has no create, set, delete or check line")));
    }
    let ops: Vec<_> = steps.iter().map(Step::op).collect();
    let results = cx.client.multi(&ops).await.map_err(|error| {
        // The error names a path, which identifies the line unless several have it.
        let mut matching = steps.iter().filter(|step| Some(step.path.as_str()) == error.path());
        let only = matching.next().filter(|_| matching.next().is_none());
        let failure = write_failure(error, steps.iter().map(Step::size).sum());
        match only {
            Some(step) => at_line(step.line, failure),
            None => failure,
        }
    })?;
    let results = steps.iter().zip(results).map(|(step, result)| match result {
        OpResult::Created(path) => {
            cx.console.note(format!("Created {path}"));
            json!({ "created": path })
        }
        OpResult::Set(stat) => json!({ "path": step.path, "stat": subtree::stat_json(&stat) }),
        OpResult::Deleted => json!({ "deleted": step.path }),
        OpResult::Checked => json!({ "checked": step.path }),
    });
    let results: Vec<_> = results.collect();
    cx.console.note(format!("Committed {} operations", results.len()));
    cx.console.json(|| json!({ "results": results }));
    Ok(())
}

/// `None` for a blank line or a comment.
async fn parse(cx: &Context<'_>, line: usize, bytes: &[u8]) -> Result<Option<Step>, Failure> {
    let text = str::from_utf8(bytes).map_err(|_| Failure::new("not UTF-8; use --file for data"))?;
    let text = config::text::trim(text);
    let words = if text.starts_with('#') { Vec::new() } else { tokenize::split(text) };
    let Some(name) = words.first().map(String::as_str) else { return Ok(None) };
    let (args, words_max) = match (name, catalog::find(name)) {
        ("check", _) => (CHECK.parse(&words).map_err(|error| Failure::new(error.to_string()))?, 2),
        ("create", Some(command)) => (command.parse(&words, cx.console)?, 4),
        ("set", Some(command)) => (command.parse(&words, cx.console)?, 3),
        ("delete", Some(command)) => (command.parse(&words, cx.console)?, 2),
        _ => return Err(Failure::new(format!("'{name}' is not create, set, delete or check"))),
    };
    // The shell ignores surplus words. Here that could drop a version check or cut the data.
    if !(2..=words_max).contains(&args.words.len()) {
        let text = "wrong number of arguments; quote data with spaces, and pass a version with -v";
        return Err(Failure::new(text));
    }
    let action = match name {
        "create" if args.has("p") => {
            return Err(Failure::new("-p is not possible in a transaction; create each parent"));
        }
        "create" => Action::Create(Create::parse(cx, &args).await?),
        "set" => Action::Set(set_data(cx, &args).await?, version(&args)?),
        "delete" => Action::Delete(version(&args)?),
        _ => Action::Check(version(&args)?),
    };
    Ok(Some(Step { line, path: args.words[1].clone(), action }))
}

impl Step {
    fn op(&self) -> Op<'_> {
        let path = self.path.as_str();
        match self.action {
            Action::Create(ref create) => Op::Create { path, node: create.node() },
            Action::Set(ref data, version) => Op::Set { path, data, version },
            Action::Delete(version) => Op::Delete { path, version },
            Action::Check(version) => Op::Check { path, version },
        }
    }

    fn size(&self) -> usize {
        match &self.action {
            Action::Create(Create { data: Some(data), .. }) | Action::Set(data, _) => data.len(),
            _ => self.path.len(),
        }
    }
}
