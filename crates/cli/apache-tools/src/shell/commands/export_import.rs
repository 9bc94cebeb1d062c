//! `export` and `import`

use std::fs;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use command_line::exports::{ExportWriter, ImportJob};
use ops::subtree::sequence;
use serde_json::json;
use tokio::task::spawn_blocking;

use super::{Context, number};
use crate::commons_cli::Arguments;
use crate::shell::failure::{Failure, Outcome};
use crate::shell::snapshot_export;

/// Writes a subtree of the server, or with `-s` of a snapshot.
pub(super) async fn export(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = &args.words[1];
    let file = file_of(args);
    let snapshot = args.value("s").map(PathBuf::from);
    let real = |path: &Path| fs::canonicalize(path).ok();
    if file.and_then(real).is_some_and(|file| Some(file) == snapshot.as_deref().and_then(real)) {
        return Err(Failure::new("The export would overwrite the snapshot; name another file"));
    }
    let mut writer = ExportWriter::create(file, args.has("y")).await?;
    if let Some(snapshot) = snapshot {
        let root = root.clone();
        // The session lives on meanwhile.
        let records = spawn_blocking(move || snapshot_export::records(&snapshot, &root)).await;
        let records = records.map_err(|error| Failure::new(error.to_string()))??;
        records.iter().try_for_each(|record| writer.add(record))?;
    } else {
        writer.add_subtree::<Failure>(cx.server(), root).await?;
    }
    let count = writer.finish()?;
    if let Some(file) = file {
        cx.console.note(format!("{count} nodes exported to {}", file.display()));
        cx.console.json(|| json!({ "exported": count, "file": file }));
    }
    Ok(())
}

/// Creates the nodes of an export.
pub(super) async fn import(cx: &Context<'_>, args: &Arguments) -> Outcome {
    let root = &args.words[1];
    client::path::check(root)?;
    let file = file_of(args);
    if file.is_none() && (cx.stdin_is_script || std::io::stdin().is_terminal()) {
        return Err(Failure::new("import needs a file, or an export on standard input"));
    }
    let job = ImportJob {
        server: cx.server(),
        root,
        file,
        overwrites: args.has("f"),
        prunes: args.has("prune"),
        is_agreed: args.has("y"),
        steps_max: number(args, "n")?.unwrap_or(sequence::DEFAULT_LIMIT),
    };
    let console = cx.console;
    let is_dry_run = args.has("dry-run");
    let (imported, outcome) = if is_dry_run {
        (
            job.dry_run::<Failure>(|path, difference| console.line(difference.line(path))).await?,
            Ok(()),
        )
    } else {
        job.run::<Failure>(|plan| console.note(plan)).await?
    };
    let label = if is_dry_run { "Warning: " } else { "" };
    imported.warnings.iter().for_each(|warning| console.note(format!("{label}{warning}")));
    console.note(imported.summary(is_dry_run));
    console.json(|| imported.to_json());
    outcome
}

/// `None` for standard input or output, which `-` stands for too.
fn file_of(args: &Arguments) -> Option<&Path> {
    args.words.get(2).filter(|name| *name != "-").map(Path::new)
}
