//! Subtrees to files and back. Memory does not grow with the subtree.

use std::fs::{self, File};
use std::io::{BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use command_line::prompt::confirm;
use command_line::{Grants, Output, Progress};
use ops::subtree::{Export, Import, Imported, Record, is_world_readable, sequence};
use rbac::Coverage;
use serde_json::json;
use tokio::task::spawn_blocking;

use super::Context;
use crate::commons_cli::Arguments;
use crate::shell::export_file::ExportFile;
use crate::shell::failure::{Failure, Outcome};
use crate::shell::records::Records;
use crate::shell::snapshot_export;

/// Writes a subtree of the server, or with `-s` of a snapshot. ZooKeeper's own nodes stay out of an export of the root.
pub(super) async fn export(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = &args.words[1];
    let failed = |error: std::io::Error| {
        let file = file_name(args).map_or("standard output", String::as_str);
        Failure::new(format!("{file}: {error}"))
    };
    let path = file_name(args).map(Path::new);
    let real = |path: &Path| fs::canonicalize(path).ok();
    if path
        .and_then(real)
        .is_some_and(|path| Some(path) == args.value("s").map(Path::new).and_then(real))
    {
        return Err(Failure::new("The export would overwrite the snapshot; name another file"));
    }
    if let Some(path) = path
        && !args.has("y")
        && is_other_file(path).await
    {
        confirm(&format!("{} is no export, and would be replaced", path.display())).await?;
    }
    let mut file = path.map(ExportFile::create).transpose().map_err(failed)?;
    let mut stdout = BufWriter::new(std::io::stdout());
    let out = file.as_mut().map_or(&mut stdout as &mut dyn Write, ExportFile::writer);
    let mut progress = Progress::on_terminal("nodes exported");
    let mut is_private = false;
    let mut put = |record: Record| {
        progress.add(1);
        is_private |=
            record.is_granted || !record.acl_list().is_some_and(|it| is_world_readable(&it));
        writeln!(out, "{}", record.to_json()).map_err(failed)
    };
    if let Some(snapshot) = args.value("s") {
        let snapshot = PathBuf::from(snapshot);
        let root = root.clone();
        // The session lives on meanwhile.
        let records = spawn_blocking(move || snapshot_export::records(&snapshot, &root)).await;
        let records = records.map_err(|error| Failure::new(error.to_string()))??;
        records.into_iter().try_for_each(put)?;
    } else {
        let mut export = Export::new(cx.client, root);
        let mut coverage = None;
        if let Some(top) = export.next().await? {
            coverage = self::coverage(cx, root).await?;
            let is_granted = matches!(coverage, Some(Coverage::Part | Coverage::Whole));
            put(Record { is_granted, ..top })?;
        }
        while let Some(record) = export.next().await? {
            put(record)?;
        }
        is_private |= coverage.is_none();
    }
    file.map_or_else(|| stdout.flush(), |file| file.finish(is_private)).map_err(failed)?;
    let count = progress.count();
    drop(progress);
    if let Some(file) = file_name(args) {
        cx.console.note(format!("{count} nodes exported to {file}"));
        cx.console.json(|| json!({ "exported": count, "file": file }));
    }
    Ok(())
}

/// Whether a file has content that does not begin like an export.
async fn is_other_file(path: &Path) -> bool {
    let has_content = fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() > 0);
    if !has_content || ExportFile::is_stream(path) {
        return false;
    }
    let Ok(file) = File::open(path) else { return true };
    Records::read(file, String::new()).next().await.is_err()
}

/// `None` if the server does not tell.
async fn coverage(cx: &Context<'_>, root: &str) -> Result<Option<Coverage>, Failure> {
    let output = Output { name: "cli", is_json: cx.console.is_json(), is_quiet: false };
    let grants = Grants::open(cx.port, output)?;
    let coverage = grants.coverage(cx.client, root).await;
    grants.close().await;
    Ok(coverage?)
}

/// Creates the nodes of an export.
pub(super) async fn import(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = &args.words[1];
    client::path::check(root)?;
    let overwrites = args.has("f");
    let open = || match file_name(args) {
        Some(file) => match File::open(file) {
            Ok(input) => Ok(Records::read(input, file.clone())),
            Err(error) => Err(Failure::new(format!("{file}: {error}"))),
        },
        None if cx.stdin_is_script || std::io::stdin().is_terminal() => {
            Err(Failure::new("import needs a file, or an export on standard input"))
        }
        None => Ok(Records::read(std::io::stdin(), "standard input".to_owned())),
    };
    let limit = match args.value("n") {
        Some(text) => text.parse().map_err(|_| Failure::not_a_number(text))?,
        None => sequence::DEFAULT_LIMIT,
    };
    if args.has("dry-run") {
        return dry_run(cx, open()?, root, overwrites).await;
    }
    let mut openings = Vec::new();
    // A pipe can be read only once. Its import stops at a bad line, or before it opens a node.
    if file_name(args).is_some_and(|file| Path::new(file).is_file()) {
        let checked = if overwrites {
            predict(cx, open()?, root, overwrites).await.map(|counts| counts.opening())
        } else {
            check(open()?, root).await.map(|()| None)
        };
        openings.extend(checked.map_err(|failure| Failure {
            text: format!("{}. Nothing was imported", failure.text),
            ..failure
        })?);
    }
    let may_open = args.has("y") || !openings.is_empty();
    let mut records = open()?;
    openings.extend(leaving_grants(cx, &mut records, root).await?);
    if root == "/" {
        openings.insert(0, "this import can change every node below /".to_owned());
    }
    if !openings.is_empty() {
        let plan = format!("On {}, {}", cx.port.servers, openings.join("; "));
        if args.has("y") {
            cx.console.note(plan);
        } else {
            confirm(&plan).await?;
        }
    }
    let mut transactions = Progress::on_terminal("transactions to restore sequence counters");
    let import = Import::new(cx.client, root, overwrites).opening(may_open);
    let mut import = import.advancing(limit, move || transactions.add(1));
    let pushed: Outcome = async {
        let mut progress = Progress::on_terminal("nodes imported");
        while let Some(record) = records.next().await? {
            record.check(root)?;
            import.push(record).await?;
            progress.add(1);
        }
        Ok(())
    }
    .await;
    let (imported, outcome) = import.finish(pushed).await;
    let Imported { created, overwritten, kept, ephemerals, warnings, .. } = &imported;
    warnings.iter().for_each(|warning| cx.console.note(warning));
    cx.console.note(format!(
        "{created} nodes created, {overwritten} overwritten, {kept} kept as they were, \
         {ephemerals} ephemerals left out"
    ));
    cx.console.json(|| imported.to_json());
    outcome?;
    // With `-n 0` the user has asked to leave the counters as they are.
    imported.shortfall().filter(|_| limit > 0).map_or(Ok(()), |text| Err(Failure::new(text)))
}

/// `None` for standard input or output, which `-` stands for too.
fn file_name(args: &Arguments) -> Option<&String> {
    args.words.get(2).filter(|name| *name != "-")
}

async fn check(mut records: Records, root: &str) -> Outcome {
    while let Some(record) = records.next().await? {
        record.check(root)?;
    }
    Ok(())
}

/// Says so if roles protected the exported nodes, and would not protect the imported ones.
async fn leaving_grants(
    cx: &Context<'_>,
    records: &mut Records,
    root: &str,
) -> Result<Option<String>, Failure> {
    let is_granted = records.peek().await.is_some_and(|top| top.is_granted);
    let leaves = is_granted && coverage(cx, root).await? != Some(Coverage::Whole);
    Ok(leaves.then(|| Imported::leaving_grants(root)))
}

async fn predict(
    cx: &Context<'_>,
    mut records: Records,
    root: &str,
    overwrites: bool,
) -> Result<Imported, Failure> {
    const BATCH: usize = 64;
    let mut counts = Imported::default();
    let mut batch = Vec::new();
    while let Some(record) = records.next().await? {
        record.check(root)?;
        batch.push(Record { data: None, ..record });
        if batch.len() == BATCH {
            counts.predict(cx.client, root, overwrites, BATCH, batch.drain(..)).await?;
        }
    }
    counts.predict(cx.client, root, overwrites, BATCH, batch).await?;
    Ok(counts)
}

async fn dry_run(cx: &Context<'_>, mut records: Records, root: &str, overwrites: bool) -> Outcome {
    let leaving = leaving_grants(cx, &mut records, root).await?;
    let mut counts = predict(cx, records, root, overwrites).await?;
    counts.warnings = counts.opening().into_iter().chain(leaving).collect();
    counts.warnings.iter().for_each(|warning| cx.console.note(format!("Warning: {warning}")));
    let Imported { created, overwritten, kept, ephemerals, .. } = &counts;
    cx.console.note(format!(
        "Would create {created} nodes, overwrite {overwritten}, keep {kept} as they are, and leave \
         out {ephemerals} ephemerals"
    ));
    cx.console.json(|| counts.to_json());
    Ok(())
}
