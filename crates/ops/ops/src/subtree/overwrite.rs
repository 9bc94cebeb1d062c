//! Compares records with the nodes that exist, and makes those nodes equal to them.

use client::{Acl, AclList, Client, Error, ErrorCode, perms};

use super::acl::{gained_permissions, is_same_acl};
use super::import::Entry;
use super::pipeline::Pipeline;

/// How a node differs from its record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Difference {
    /// Only the record exists.
    Missing,
    /// Only the node exists.
    Extra,
    Data,
    Acl,
    DataAndAcl,
}

impl Difference {
    pub fn of(has_other_data: bool, has_other_acl: bool) -> Option<Self> {
        match (has_other_data, has_other_acl) {
            (false, false) => None,
            (true, false) => Some(Difference::Data),
            (false, true) => Some(Difference::Acl),
            (true, true) => Some(Difference::DataAndAcl),
        }
    }

    /// As `diff` prints it.
    pub fn line(self, path: &str) -> String {
        match self {
            Difference::Missing => format!("+ {path}"),
            Difference::Extra => format!("- {path}"),
            _ => format!("~ {path}  {}", self.name()),
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Difference::Missing => "only there",
            Difference::Extra => "only here",
            Difference::Data => "data",
            Difference::Acl => "acl",
            Difference::DataAndAcl => "data, acl",
        }
    }
}

/// A node that exists where a record is imported.
pub(super) struct Existing {
    acl: AclList,
    aversion: i32,
    has_other_data: bool,
    has_interim_acl: bool,
}

impl Existing {
    pub fn difference(&self, entry: &Entry) -> Option<Difference> {
        Difference::of(self.has_other_data, !is_same_acl(&self.acl, &entry.acl))
    }

    /// Whether the record's ACL allows somebody more.
    pub fn is_opened_by(&self, entry: &Entry) -> bool {
        gained_permissions(&self.acl, &entry.acl) != 0
    }

    /// The ACL during the change of the data. Readers who lose their access must not see the new
    /// value, and the final ACL cannot come first, because it may forbid this session to write.
    fn interim_acl(&self, entry: &Entry) -> Option<AclList> {
        let loses_readers = gained_permissions(&entry.acl, &self.acl) & perms::READ != 0;
        (self.has_other_data && loses_readers).then(|| {
            let unreadable = |it: &Acl| Acl { perms: it.perms & !perms::READ, ..it.clone() };
            let old = self.acl.entries().iter().map(unreadable);
            AclList::from(Vec::from_iter(old.chain(entry.acl.entries().iter().cloned())))
        })
    }
}

/// The node of each entry, if there is one. Data is read only if it has the size of the entry's, so
/// the replies take no more memory than the entries.
pub(super) async fn read(
    client: &Client,
    entries: &[Entry],
) -> Result<Vec<Option<Existing>>, Error> {
    let acls = Vec::from_iter(entries.iter().map(|entry| client.acl(&entry.path)));
    let mut found = Vec::new();
    let mut values = Vec::new();
    for (entry, acl) in entries.iter().zip(acls) {
        let (acl, stat) = match acl.await {
            Err(error) if error.code() == ErrorCode::NoNode => {
                found.push(None);
                continue;
            }
            acl => acl?,
        };
        if stat.data_length.unsigned_abs() as usize == entry.data_len() {
            values.push((found.len(), client.get(&entry.path)));
        }
        found.push(Some(Existing {
            acl,
            aversion: stat.aversion,
            has_other_data: true,
            has_interim_acl: false,
        }));
    }
    for (at, value) in values {
        match (value.await, &mut found[at]) {
            (Ok((data, _)), Some(node)) => {
                node.has_other_data = data.bytes() != entries[at].record.data.as_deref();
            }
            (Err(error), node) if error.code() == ErrorCode::NoNode => *node = None,
            (Err(error), _) if error.code() != ErrorCode::NoAuth => return Err(error),
            _ => {}
        }
    }
    Ok(found)
}

/// The overwrites of one batch. They go through their steps together, and one that has failed is
/// left out of the later steps.
pub(super) struct Overwrites<'a> {
    client: &'a Client,
    nodes: Vec<(&'a Entry, Existing, Result<(), Error>)>,
}

impl<'a> Overwrites<'a> {
    pub fn new(client: &'a Client, nodes: Vec<(&'a Entry, Existing)>) -> Self {
        let nodes = nodes.into_iter().map(|(entry, node)| (entry, node, Ok(()))).collect();
        Overwrites { client, nodes }
    }

    pub async fn set_data(&mut self) {
        let mut pipeline = Pipeline::default();
        for (at, (entry, node, _)) in self.nodes.iter_mut().enumerate() {
            if let Some(acl) = node.interim_acl(entry) {
                pipeline.push(at, 0, self.client.set_acl(&entry.path, &acl, Some(node.aversion)));
                node.has_interim_acl = true;
                node.aversion = node.aversion.wrapping_add(1);
            }
        }
        self.receive(&mut pipeline).await;
        for (at, (entry, node, outcome)) in self.nodes.iter_mut().enumerate() {
            node.has_interim_acl &= outcome.is_ok();
            if outcome.is_ok() && node.has_other_data {
                let reply = match &entry.record.data {
                    Some(data) => self.client.set(&entry.path, data, None),
                    None => self.client.set_null(&entry.path, None),
                };
                pipeline.push(at, 0, reply);
            }
        }
        self.receive(&mut pipeline).await;
    }

    /// The last step. Returns the outcome for each node.
    pub async fn set_acls(mut self) -> Vec<Result<(), Error>> {
        let mut pipeline = Pipeline::default();
        for (at, (entry, node, outcome)) in self.nodes.iter().enumerate() {
            let acl = match outcome {
                Ok(()) if !is_same_acl(&node.acl, &entry.acl) => &entry.acl,
                // It keeps its old value, and so its old readers.
                Err(error) if node.has_interim_acl && is_refusal(error) => &node.acl,
                _ => continue,
            };
            pipeline.push(at, 0, self.client.set_acl(&entry.path, acl, Some(node.aversion)));
        }
        self.receive(&mut pipeline).await;
        let explained = |(_, node, outcome): (_, Existing, Result<(), Error>)| match outcome {
            Err(error) if node.has_interim_acl && !is_refusal(&error) => Err(error.because(
                "it may have its new value, so its old readers stay locked out. Check that the \
                 value fits into jute.maxbuffer, and import again",
            )),
            outcome => outcome,
        };
        self.nodes.into_iter().map(explained).collect()
    }

    async fn receive(&mut self, pipeline: &mut Pipeline<usize>) {
        while let Some((at, outcome)) = pipeline.next().await {
            let (_, _, first) = &mut self.nodes[at];
            *first = first.clone().and(outcome);
        }
    }
}

/// Whether a write has certainly not taken effect. After a lost connection it may have.
fn is_refusal(error: &Error) -> bool {
    matches!(error.code(), ErrorCode::NoAuth | ErrorCode::QuotaExceeded | ErrorCode::ThrottledOp)
}
