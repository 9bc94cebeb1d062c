//! Creates a subtree from records.

use std::time::Duration;

use client::{AclList, Client, CreateMode, Error, ErrorCode, NewNode};
use recipes::Parents;
use serde_json::{Value, json};

use super::overwrite::{self, Difference, Existing, Overwrites};
use super::path::parent;
use super::pipeline::Pipeline;
use super::record::{Kind, Record};
use super::sequence::Counters;
use crate::counted;

/// Limits on the records that are worked on together. One node may exceed the byte limit.
const BATCH_NODES: usize = 2048;
const BATCH_BYTES: usize = 4 << 20;

/// What an import has done.
#[derive(Debug, Default)]
pub struct Imported {
    pub created: u64,
    pub overwritten: u64,
    /// Existing nodes that are equal to their records, or may not be overwritten.
    pub kept: u64,
    pub ephemerals: u64,
    /// Nodes that the records lack, if the caller has deleted those.
    pub deleted: u64,
    pub warnings: Vec<String>,
    /// How many existing nodes would get an ACL that allows more, and the first of them.
    pub opened: usize,
    pub first_opened: Option<String>,
}

impl Imported {
    /// Says what the predicted import would open.
    pub fn opening(&self) -> Option<String> {
        let first = self.first_opened.as_ref()?;
        Some(format!(
            "the ACLs of the export OPEN {} to clients that lack access now, the first being {first}",
            counted(self.opened, "node")
        ))
    }

    /// Says what the import of a [granted](Record::is_granted) export opens at a `root` that no
    /// grant covers.
    pub fn leaving_grants(root: &str) -> String {
        format!(
            "roles protected nodes of this export, but no grant covers {root}, which OPENS them to \
             every client that their ACLs admit"
        )
    }

    /// Why the import is not whole although every node is there.
    pub fn shortfall(&self) -> Option<String> {
        let count = self.warnings.len();
        (count > 0).then(|| {
            format!("The import is incomplete: {count} nodes would repeat sequence numbers")
        })
    }

    /// The counts in words.
    pub fn summary(&self, is_dry_run: bool) -> String {
        let Imported { created, overwritten, kept, ephemerals, deleted, .. } = self;
        let pruned = |text: String| if *deleted > 0 { text } else { String::new() };
        if is_dry_run {
            let deleted = pruned(format!(" delete {deleted},"));
            return format!(
                "Would create {created} nodes, overwrite {overwritten},{deleted} keep {kept} as they \
                 are, and leave out {ephemerals} ephemerals"
            );
        }
        let deleted = pruned(format!(" {deleted} deleted,"));
        format!(
            "{created} nodes created, {overwritten} overwritten,{deleted} {kept} kept as they were, \
             {ephemerals} ephemerals left out"
        )
    }

    pub fn to_json(&self) -> Value {
        let Imported { created, overwritten, kept, ephemerals, warnings, .. } = self;
        let mut answer = json!({
            "created": created, "overwritten": overwritten, "kept": kept, "ephemerals": ephemerals
        });
        if self.deleted > 0 {
            answer["deleted"] = json!(self.deleted);
        }
        if !warnings.is_empty() {
            answer["warnings"] = json!(warnings);
        }
        answer
    }
}

/// Creates the nodes of an export, and the missing parents of its root.
pub struct Import<'a> {
    client: &'a Client,
    root: &'a str,
    overwrites: bool,
    may_open: bool,
    /// Set for a dry run, which tells it what would change.
    preview: Option<Preview<'a>>,
    batch: Vec<Entry>,
    batch_nodes: usize,
    /// The size of the data in `batch`.
    bytes: usize,
    parents: Option<Parents>,
    counts: Imported,
    counters: Counters,
}

type Preview<'a> = Box<dyn FnMut(&str, Difference) + Send + 'a>;

/// A record, and the node that it becomes.
pub(super) struct Entry {
    pub path: String,
    pub acl: AclList,
    pub record: Record,
}

impl<'a> Import<'a> {
    pub fn new(client: &'a Client, root: &'a str, overwrites: bool) -> Self {
        Import {
            client,
            root,
            overwrites,
            may_open: false,
            preview: None,
            batch: Vec::new(),
            batch_nodes: BATCH_NODES,
            bytes: 0,
            parents: None,
            counts: Imported::default(),
            counters: Counters::new(super::sequence::DEFAULT_LIMIT, Box::new(|| ())),
        }
    }

    /// Advances a sequence counter by at most `limit`, and reports each transaction for that.
    #[must_use]
    pub fn advancing(self, limit: u32, on_transaction: impl FnMut() + Send + 'static) -> Self {
        Import { counters: Counters::new(limit, Box::new(on_transaction)), ..self }
    }

    /// Whether an existing node may get an ACL that allows more. Otherwise the import fails there.
    #[must_use]
    pub fn opening(self, may_open: bool) -> Self {
        Import { may_open, ..self }
    }

    /// Has at most this many requests in flight.
    #[must_use]
    pub fn with_window(self, batch_nodes: usize) -> Self {
        Import { batch_nodes, ..self }
    }

    /// Writes nothing, and only counts. `preview` is told of each node that would change.
    #[must_use]
    pub fn dry_run(self, preview: impl FnMut(&str, Difference) + Send + 'a) -> Self {
        Import { preview: Some(Box::new(preview)), ..self }
    }

    pub async fn push(&mut self, record: Record) -> Result<(), Error> {
        let path = record.path_below(self.root);
        if self.preview.is_none() {
            self.counters.observe(&path, &record);
        }
        if record.kind == Kind::Ephemeral {
            self.counts.ephemerals += 1;
            return Ok(());
        }
        let acl = record.acl_list().ok_or_else(|| {
            let text = format!("{path}: invalid ACL; expected scheme:id:perms");
            Error::new(ErrorCode::BadArguments).because(text)
        })?;
        if self.parents.is_none() && self.preview.is_none() {
            self.parents = Some(Parents::create(self.client, self.root, &acl).await?);
        }
        let entry = Entry { path, acl, record };
        self.bytes += entry.data_len();
        self.batch.push(entry);
        if self.batch.len() >= self.batch_nodes || self.bytes >= BATCH_BYTES {
            self.flush().await?;
            self.counters.restore(self.client).await?;
        }
        Ok(())
    }

    /// Ends the import, whose `outcome` so far may be an error.
    pub async fn finish<E: From<Error>>(
        mut self,
        mut outcome: Result<(), E>,
    ) -> (Imported, Result<(), E>) {
        // The records before an error are imported all the same.
        outcome = outcome.and(self.flush().await.map_err(E::from));
        // After an error the import is repeated anyway.
        if outcome.is_ok() {
            self.counters.finish();
            outcome = self.counters.restore(self.client).await.map_err(E::from);
        }
        if let Some(parents) = self.parents {
            outcome = outcome.and(parents.finish().await.map_err(E::from));
        }
        let warnings = self.counters.not_restored.iter().map(ToString::to_string).collect();
        (Imported { warnings, ..self.counts }, outcome)
    }

    async fn flush(&mut self) -> Result<(), Error> {
        let batch = std::mem::take(&mut self.batch);
        self.bytes = 0;
        match (self.overwrites, self.preview.is_some()) {
            (false, false) => self.create(Vec::from_iter(&batch)).await,
            (false, true) => self.predict_creation(&batch).await,
            (true, false) => self.overwrite(&batch).await,
            (true, true) => self.predict_overwrite(&batch).await,
        }
    }

    async fn create(&mut self, entries: Vec<&Entry>) -> Result<(), Error> {
        let mut pipeline = Pipeline::default();
        for entry in entries {
            pipeline.push(entry, 0, self.client.create(&entry.path, entry.new_node()));
        }
        let mut outcome = Ok(());
        while let Some((entry, created)) = pipeline.next().await {
            match created.map_err(|error| (error.code(), error)) {
                Ok(()) => self.counts.created += 1,
                Err((ErrorCode::NodeExists, _)) if !self.overwrites => self.counts.kept += 1,
                Err((ErrorCode::NoNode, error)) => {
                    outcome = outcome.and(Err(error.at(parent(&entry.path).unwrap_or("/"))));
                }
                Err((_, error)) => outcome = outcome.and(Err(error)),
            }
        }
        outcome
    }

    async fn overwrite(&mut self, batch: &[Entry]) -> Result<(), Error> {
        let mut missing = Vec::new();
        let mut different = Vec::new();
        let mut refusal = Ok(());
        for (entry, node) in batch.iter().zip(overwrite::read(self.client, batch).await?) {
            match node {
                None => missing.push(entry),
                Some(node) if node.difference(entry).is_none() => self.counts.kept += 1,
                Some(node) if node.is_opened_by(entry) && !self.may_open => {
                    refusal = Err(Error::new(ErrorCode::BadArguments).because(format!(
                        "{} was not overwritten: the ACL of the export would OPEN it to clients \
                         that lack access now. To do that, pass --yes",
                        entry.path
                    )));
                    break;
                }
                Some(node) => different.push((entry, node)),
            }
        }
        let mut overwrites = Overwrites::new(self.client, different);
        overwrites.set_data().await;
        // The new ACL of a parent may forbid this session to create its children.
        let mut outcome = self.create(missing).await;
        for overwritten in overwrites.set_acls().await {
            self.counts.overwritten += u64::from(overwritten.is_ok());
            outcome = outcome.and(overwritten);
        }
        outcome.and(refusal)
    }

    async fn predict_creation(&mut self, batch: &[Entry]) -> Result<(), Error> {
        let stats = Vec::from_iter(batch.iter().map(|entry| self.client.exists(&entry.path)));
        for (entry, stat) in batch.iter().zip(stats) {
            match stat.await {
                Ok(None) => self.predict(entry, None),
                Err(error) if error.code() != ErrorCode::NoAuth => return Err(error),
                _ => self.counts.kept += 1,
            }
        }
        Ok(())
    }

    async fn predict_overwrite(&mut self, batch: &[Entry]) -> Result<(), Error> {
        for (entry, node) in batch.iter().zip(overwrite::read(self.client, batch).await?) {
            self.predict(entry, node.as_ref());
        }
        Ok(())
    }

    fn predict(&mut self, entry: &Entry, node: Option<&Existing>) {
        let counts = &mut self.counts;
        let difference = node.map_or(Some(Difference::Missing), |node| node.difference(entry));
        match difference {
            None => counts.kept += 1,
            Some(Difference::Missing) => counts.created += 1,
            Some(_) => counts.overwritten += 1,
        }
        if node.is_some_and(|node| node.is_opened_by(entry)) {
            counts.opened += 1;
            counts.first_opened.get_or_insert_with(|| entry.path.clone());
        }
        if let Some((preview, difference)) = self.preview.as_mut().zip(difference) {
            preview(&entry.path, difference);
        }
    }
}

impl Entry {
    pub fn data_len(&self) -> usize {
        self.record.data.as_ref().map_or(0, Vec::len)
    }

    fn new_node(&self) -> NewNode<'_> {
        let node = match self.record.kind {
            Kind::Container => NewNode::from(CreateMode::Container),
            Kind::Ttl(ttl_ms) => {
                NewNode::from(CreateMode::Persistent).ttl(Duration::from_millis(ttl_ms))
            }
            Kind::Plain | Kind::Ephemeral => NewNode::from(CreateMode::Persistent),
        };
        let node = node.acl(self.acl.clone());
        match &self.record.data {
            Some(data) => node.data(data),
            None => node,
        }
    }
}
