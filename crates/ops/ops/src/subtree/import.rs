//! Creates a subtree from records.

use std::collections::VecDeque;
use std::time::Duration;

use client::{Acl, AclList, Client, CreateMode, Error, ErrorCode, NewNode, Pending, perms};
use serde_json::{Value, json};

use super::acl::{gained_permissions, is_same_acl};
use super::record::{Kind, Record};
use super::sequence::Counters;
use crate::counted;

/// Limits on what an import has in flight. One node may exceed the byte limit.
const NODES_MAX: usize = 256;
const BYTES_MAX: usize = 4 << 20;

/// What an import has done.
#[derive(Debug, Default)]
pub struct Imported {
    pub created: u64,
    pub overwritten: u64,
    pub kept: u64,
    pub ephemerals: u64,
    pub warnings: Vec<String>,
    /// How many existing nodes would get an ACL that allows more, and the first of them.
    pub opened: usize,
    pub first_opened: Option<String>,
}

impl Imported {
    /// Counts what an import of these records would do. Their stats are requested at once, and
    /// their ACLs, which may be large, `acls_in_flight` at a time.
    pub async fn predict(
        &mut self,
        client: &Client,
        root: &str,
        overwrites: bool,
        acls_in_flight: usize,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), Error> {
        let mut stats = Vec::new();
        for record in records {
            match record.kind {
                Kind::Ephemeral => self.ephemerals += 1,
                _ => stats.push((client.exists(&record.path_below(root)), record)),
            }
        }
        let mut overwritten = Vec::new();
        for (stat, record) in stats {
            match stat.await {
                Ok(None) => self.created += 1,
                Err(error) if error.code() != ErrorCode::NoAuth => return Err(error),
                _ if overwrites => overwritten.push(record),
                _ => self.kept += 1,
            }
        }
        self.overwritten += overwritten.len() as u64;
        for records in overwritten.chunks(acls_in_flight) {
            let acls = Vec::from_iter(records.iter().map(|it| client.acl(&it.path_below(root))));
            for (record, acl) in records.iter().zip(acls) {
                let old = match acl.await {
                    Ok((old, _)) => old,
                    // Who may not read an ACL may not replace it either.
                    Err(error) if matches!(error.code(), ErrorCode::NoAuth | ErrorCode::NoNode) => {
                        continue;
                    }
                    Err(error) => return Err(error),
                };
                if record.acl_list().is_some_and(|new| gained_permissions(&old, &new) != 0) {
                    self.opened += 1;
                    self.first_opened.get_or_insert_with(|| record.path_below(root));
                }
            }
        }
        Ok(())
    }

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

    pub fn to_json(&self) -> Value {
        let Imported { created, overwritten, kept, ephemerals, warnings, .. } = self;
        let mut answer = json!({
            "created": created, "overwritten": overwritten, "kept": kept, "ephemerals": ephemerals
        });
        if !warnings.is_empty() {
            answer["warnings"] = json!(warnings);
        }
        answer
    }
}

/// Creates the nodes of an export.
pub struct Import<'a> {
    client: &'a Client,
    root: &'a str,
    overwrites: bool,
    may_open: bool,
    in_flight: VecDeque<Sent>,
    /// The size of the data in flight.
    bytes: usize,
    counts: Imported,
    counters: Counters,
}

struct Sent {
    path: String,
    record: Record,
    answer: Pending<String>,
}

impl<'a> Import<'a> {
    pub fn new(client: &'a Client, root: &'a str, overwrites: bool) -> Self {
        Import {
            client,
            root,
            overwrites,
            may_open: false,
            in_flight: VecDeque::new(),
            bytes: 0,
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

    pub async fn push(&mut self, record: Record) -> Result<(), Error> {
        let path = record.path_below(self.root);
        self.counters.observe(&path, &record);
        self.send(path, record).await?;
        if self.counters.due() >= NODES_MAX {
            while let Some(sent) = self.in_flight.pop_front() {
                self.complete(sent).await?;
            }
            self.counters.restore(self.client).await?;
        }
        Ok(())
    }

    /// Ends the import, whose `outcome` so far may be an error.
    pub async fn finish<E: From<Error>>(
        mut self,
        mut outcome: Result<(), E>,
    ) -> (Imported, Result<(), E>) {
        // What was begun before an error is waited for all the same.
        while let Some(sent) = self.in_flight.pop_front() {
            let completed = self.complete(sent).await;
            outcome = outcome.and(completed.map_err(E::from));
        }
        // After an error the import is repeated anyway.
        if outcome.is_ok() {
            self.counters.finish();
            outcome = self.counters.restore(self.client).await.map_err(E::from);
        }
        let warnings = self.counters.not_restored.iter().map(ToString::to_string).collect();
        (Imported { warnings, ..self.counts }, outcome)
    }

    /// Sends a create behind that of its parent, without waiting for its reply.
    async fn send(&mut self, path: String, record: Record) -> Result<(), Error> {
        let kind = match record.kind {
            Kind::Plain => NewNode::from(CreateMode::Persistent),
            Kind::Container => NewNode::from(CreateMode::Container),
            Kind::Ttl(ttl_ms) => {
                NewNode::from(CreateMode::Persistent).ttl(Duration::from_millis(ttl_ms))
            }
            Kind::Ephemeral => {
                self.counts.ephemerals += 1;
                return Ok(());
            }
        };
        while self.in_flight.len() >= NODES_MAX || self.bytes >= BYTES_MAX {
            let Some(oldest) = self.in_flight.pop_front() else { break };
            self.complete(oldest).await?;
        }
        let acl = record.acl_list();
        let acl = acl.ok_or_else(|| {
            let text = format!("{path}: invalid ACL; expected scheme:id:perms");
            Error::new(ErrorCode::BadArguments).because(text)
        })?;
        let mut node = kind.acl(acl);
        if let Some(data) = &record.data {
            self.bytes += data.len();
            node = node.data(data);
        }
        let answer = self.client.create(&path, node);
        self.in_flight.push_back(Sent { path, record, answer });
        Ok(())
    }

    async fn complete(&mut self, sent: Sent) -> Result<(), Error> {
        let Sent { path, record, answer } = sent;
        self.bytes -= record.data.as_ref().map_or(0, Vec::len);
        match answer.await {
            Ok(_) => self.counts.created += 1,
            Err(error) if error.code() != ErrorCode::NodeExists => return Err(error),
            Err(_) if self.overwrites => {
                overwrite(self.client, &path, &record, self.may_open).await?;
                self.counts.overwritten += 1;
            }
            Err(_) => self.counts.kept += 1,
        }
        Ok(())
    }
}

async fn overwrite(
    client: &Client,
    path: &str,
    record: &Record,
    may_open: bool,
) -> Result<(), Error> {
    let (old, stat) = client.acl(path).await?;
    let new = record.acl_list().unwrap_or_else(|| old.clone());
    if gained_permissions(&old, &new) != 0 && !may_open {
        return Err(Error::new(ErrorCode::BadArguments).because(format!(
            "{path} was not overwritten: the ACL of the export would OPEN it to clients that \
                 lack access now. To do that, pass --yes"
        )));
    }
    let mut version = stat.aversion;
    // Readers who lose their access must not see the new value. The final ACL cannot come
    // first, because it may forbid this session to write.
    if gained_permissions(&new, &old) & perms::READ != 0 {
        let unreadable = |entry: &Acl| Acl { perms: entry.perms & !perms::READ, ..entry.clone() };
        let entries = old.entries().iter().map(unreadable).chain(new.entries().iter().cloned());
        let interim = AclList::from(Vec::from_iter(entries));
        version = client.set_acl(path, &interim, Some(version)).await?.aversion;
    }
    match &record.data {
        Some(data) => client.set(path, data, None).await?,
        None => client.set_null(path, None).await?,
    };
    if !is_same_acl(&old, &new) {
        client.set_acl(path, &new, Some(version)).await?;
    }
    Ok(())
}
