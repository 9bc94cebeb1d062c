//! Subtrees to files and back. Memory does not grow with the subtree.

use std::fs::{self, File};
use std::io::{BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use command_line::Progress;
use ops::subtree::{Export, Import, Imported, Record, sequence};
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
    let mut file = path.map(ExportFile::create).transpose().map_err(failed)?;
    let mut stdout = BufWriter::new(std::io::stdout());
    let out = file.as_mut().map_or(&mut stdout as &mut dyn Write, ExportFile::writer);
    let mut progress = Progress::on_terminal("nodes exported");
    let mut put = |record: Record| {
        progress.add(1);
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
        while let Some(record) = export.next().await? {
            put(record)?;
        }
    }
    file.map_or_else(|| stdout.flush(), ExportFile::finish).map_err(failed)?;
    let count = progress.count();
    drop(progress);
    if let Some(file) = file_name(args) {
        cx.console.note(format!("{count} nodes exported to {file}"));
        cx.console.json(|| json!({ "exported": count, "file": file }));
    }
    Ok(())
}

/// Creates the nodes of an export.
pub(super) async fn import(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = &args.words[1];
    client::path::check(root)?;
    let mut records = match file_name(args) {
        Some(file) => {
            let open = || {
                let input =
                    File::open(file).map_err(|error| Failure::new(format!("{file}: {error}")))?;
                Ok::<_, Failure>(Records::read(input, file.clone()))
            };
            // A pipe can be read only once.
            if Path::new(file).is_file() {
                check(open()?, root).await.map_err(|failure| Failure {
                    text: format!("{}. Nothing was imported", failure.text),
                    ..failure
                })?;
            }
            open()?
        }
        None if cx.stdin_is_script || std::io::stdin().is_terminal() => {
            return Err(Failure::new("import needs a file, or an export on standard input"));
        }
        None => Records::read(std::io::stdin(), "standard input".to_owned()),
    };
    let limit = match args.value("n") {
        Some(text) => text.parse().map_err(|_| Failure::not_a_number(text))?,
        None => sequence::DEFAULT_LIMIT,
    };
    if args.has("dry-run") {
        return predict(cx, records, root, args.has("f")).await;
    }
    let mut transactions = Progress::on_terminal("transactions to restore sequence counters");
    let import = Import::new(cx.client, root, args.has("f"));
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
    let Imported { created, overwritten, kept, ephemerals, warnings } = &imported;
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

async fn predict(cx: &Context<'_>, mut records: Records, root: &str, overwrites: bool) -> Outcome {
    const BATCH: usize = 64;
    let mut counts = Imported::default();
    let mut batch = Vec::new();
    while let Some(record) = records.next().await? {
        record.check(root)?;
        batch.push(Record { data: None, ..record });
        if batch.len() == BATCH {
            counts.predict(cx.client, root, overwrites, batch.drain(..)).await?;
        }
    }
    counts.predict(cx.client, root, overwrites, batch).await?;
    let Imported { created, overwritten, kept, ephemerals, .. } = &counts;
    cx.console.note(format!(
        "Would create {created} nodes, overwrite {overwritten}, keep {kept} as they are, and leave \
         out {ephemerals} ephemerals"
    ));
    cx.console.json(|| counts.to_json());
    Ok(())
}
