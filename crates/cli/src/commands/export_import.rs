//! Subtrees to files and back. Memory does not grow with the subtree.

use std::fs::File;
use std::io::{BufWriter, IsTerminal, Write};
use std::path::PathBuf;

use commons_cli::Arguments;
use serde_json::json;
use tokio::task::spawn_blocking;

use super::Context;
use crate::failure::{Failure, Outcome};
use crate::progress::Progress;
use crate::record::{Record, Records};
use crate::sequence;
use crate::snapshot_export;
use crate::transfer::{Export, Import, Imported};

/// Writes a subtree of the server, or with `-s` of a snapshot. ZooKeeper's own nodes stay out of an export of the root.
pub(super) async fn export(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = &args.words[1];
    let failed = |error: std::io::Error| {
        let file = args.words.get(2).map_or("standard output", String::as_str);
        Failure::new(format!("{file}: {error}"))
    };
    let mut out: Box<dyn Write> = match args.words.get(2) {
        Some(file) => Box::new(BufWriter::new(File::create(file).map_err(failed)?)),
        None => Box::new(BufWriter::new(std::io::stdout())),
    };
    let mut progress = Progress::new("nodes exported");
    let mut put = |record: Record| {
        progress.step();
        writeln!(out, "{}", record.to_json()).map_err(failed)
    };
    if let Some(snapshot) = args.value("s") {
        let (snapshot, root) = (PathBuf::from(snapshot), root.clone());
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
    out.flush().map_err(failed)?;
    let count = progress.count();
    drop(progress);
    if let Some(file) = args.words.get(2) {
        cx.console.note(format!("{count} nodes exported to {file}"));
        cx.console.json(|| json!({ "exported": count, "file": file }));
    }
    Ok(())
}

/// Creates the nodes of an export.
pub(super) async fn import(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let mut records = match args.words.get(2) {
        Some(file) => {
            let input = File::open(file);
            let input = input.map_err(|error| Failure::new(format!("{file}: {error}")))?;
            Records::read(input, file.clone())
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
    let mut import = Import::new(cx.client, &args.words[1], args.has("f")).in_shell(limit);
    let pushed: Outcome = async {
        while let Some(record) = records.next().await? {
            import.push(record).await?;
        }
        Ok(())
    }
    .await;
    let (imported, outcome) = import.finish(pushed).await;
    let Imported { created, overwritten, kept, ephemerals, warnings } = &imported;
    warnings.iter().for_each(|warning| cx.console.note(format!("Warning: {warning}")));
    cx.console.note(format!(
        "{created} nodes created, {overwritten} overwritten, {kept} kept as they were, \
         {ephemerals} ephemerals left out"
    ));
    cx.console.json(|| imported.to_json());
    outcome
}
