//! Subtrees to files and back. Memory does not grow with the subtree.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{BufWriter, IsTerminal, Write};
use std::path::PathBuf;
use std::time::Duration;

use client::{CreateMode, Error, ErrorCode, NewNode, Pending};
use commons_cli::Arguments;
use serde_json::json;
use tokio::task::spawn_blocking;

use super::Context;
use crate::failure::{Failure, Outcome};
use crate::progress::Progress;
use crate::record::{Kind, Record, Records};
use crate::sequence::{self, Counters};
use crate::snapshot_export;
use crate::walk::Walk;

/// Limits on what an import has in flight. One node may exceed the byte limit.
const NODES_MAX: usize = 256;
const BYTES_MAX: usize = 4 << 20;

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
        let mut walk = Walk::contents(cx.client, cx.client.reading(), root);
        while let Some(node) = walk.next().await? {
            if node.path == "/zookeeper" && root == "/" {
                walk.skip_children();
                continue;
            }
            put(Record::of(node, root))?;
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
    let root = args.words[1].trim_end_matches('/').to_owned();
    let limit = match args.value("n") {
        Some(text) => text.parse().map_err(|_| Failure::not_a_number(text))?,
        None => sequence::DEFAULT_LIMIT,
    };
    let mut import = Import {
        cx,
        overwrites: args.has("f"),
        in_flight: VecDeque::new(),
        bytes: 0,
        progress: Progress::new("nodes imported"),
        counts: Counts::default(),
        counters: Counters::new(limit),
    };
    let mut outcome = import.send_all(&mut records, &root).await;
    // What was begun before an error is waited for all the same.
    while let Some(sent) = import.in_flight.pop_front() {
        outcome = outcome.and(import.complete(sent).await);
    }
    // After an error the import is repeated anyway.
    if outcome.is_ok() {
        import.counters.finish();
        outcome = import.counters.restore(cx.client).await;
    }
    let Counts { created, overwritten, kept, ephemeral } = import.counts;
    drop(import.progress);
    let not_restored = &import.counters.not_restored;
    not_restored.iter().for_each(|counter| cx.console.note(format!("Warning: {counter}")));
    cx.console.note(format!(
        "{created} nodes created, {overwritten} overwritten, {kept} kept as they were, {ephemeral} \
         ephemerals left out"
    ));
    cx.console.json(|| {
        let mut answer = json!({
            "created": created, "overwritten": overwritten, "kept": kept, "ephemerals": ephemeral
        });
        if !not_restored.is_empty() {
            answer["warnings"] = not_restored.iter().map(ToString::to_string).collect();
        }
        answer
    });
    outcome
}

#[derive(Default)]
struct Counts {
    created: u64,
    overwritten: u64,
    kept: u64,
    ephemeral: u64,
}

struct Import<'a> {
    cx: &'a Context<'a>,
    overwrites: bool,
    in_flight: VecDeque<Sent>,
    /// The size of the data in flight.
    bytes: usize,
    progress: Progress,
    counts: Counts,
    counters: Counters,
}

struct Sent {
    path: String,
    record: Record,
    answer: Pending<String>,
}

impl Import<'_> {
    async fn send_all(&mut self, records: &mut Records, root: &str) -> Outcome {
        while let Some(record) = records.next().await? {
            let path = format!("{root}{}", record.path);
            let path = if path.is_empty() { "/".to_owned() } else { path };
            self.counters.observe(&path, &record);
            self.send(path, record).await?;
            if self.counters.due() >= NODES_MAX {
                while let Some(sent) = self.in_flight.pop_front() {
                    self.complete(sent).await?;
                }
                self.counters.restore(self.cx.client).await?;
            }
        }
        Ok(())
    }

    /// Sends a create behind that of its parent, without waiting for its reply.
    async fn send(&mut self, path: String, record: Record) -> Outcome {
        let kind = match record.kind {
            Kind::Plain => NewNode::from(CreateMode::Persistent),
            Kind::Container => NewNode::from(CreateMode::Container),
            Kind::Ttl(ttl_ms) => {
                NewNode::from(CreateMode::Persistent).ttl(Duration::from_millis(ttl_ms))
            }
            Kind::Ephemeral => {
                self.counts.ephemeral += 1;
                return Ok(());
            }
        };
        while self.in_flight.len() >= NODES_MAX || self.bytes >= BYTES_MAX {
            let Some(oldest) = self.in_flight.pop_front() else { break };
            self.complete(oldest).await?;
        }
        let acl = record.acl_list();
        let acl = acl.ok_or_else(|| {
            Failure::new(format!("{path}: invalid ACL; expected scheme:id:perms"))
        })?;
        let mut node = kind.acl(acl);
        if let Some(data) = &record.data {
            self.bytes += data.len();
            node = node.data(data);
        }
        let answer = self.cx.client.create(&path, node);
        self.in_flight.push_back(Sent { path, record, answer });
        Ok(())
    }

    async fn complete(&mut self, sent: Sent) -> Outcome {
        let Sent { path, record, answer } = sent;
        self.bytes -= record.data.as_ref().map_or(0, Vec::len);
        self.progress.step();
        match answer.await {
            Ok(_) => self.counts.created += 1,
            Err(error) if error.code() != ErrorCode::NodeExists => return Err(error.into()),
            Err(_) if self.overwrites => {
                self.overwrite(&path, &record).await?;
                self.counts.overwritten += 1;
            }
            Err(_) => self.counts.kept += 1,
        }
        Ok(())
    }

    async fn overwrite(&self, path: &str, record: &Record) -> Result<(), Error> {
        let set = match &record.data {
            Some(data) => self.cx.client.set(path, data, None),
            None => self.cx.client.set_null(path, None),
        };
        if let Some(acl) = record.acl_list() {
            self.cx.client.set_acl(path, &acl, None).await?;
        }
        set.await.map(drop)
    }
}
