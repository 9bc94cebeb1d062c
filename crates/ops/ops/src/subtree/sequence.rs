//! Sequence counters in exports and imports.
//!
//! A sequential node is numbered by how many children its parent ever had. No request sets that
//! counter, so an import advances it by creating and deleting a child inside transactions.

use std::collections::HashSet;
use std::fmt;

use client::{Client, CreateMode, Error, ErrorCode, Op, OpResult, Pending};

use super::path::{is_within, join};
use super::pipeline::Pipeline;
use super::record::{Kind, Record};

/// The most that the counter of one node is advanced by, unless `-n` says otherwise.
pub const DEFAULT_LIMIT: u32 = 1_000_000;
/// The name of the child that advances a counter. It is created and deleted in one transaction, so
/// no client can read it.
pub const PLACEHOLDER: &str = "oxkeeper-import-sequence";
/// Well below the default of `jute.maxbuffer`.
const TRANSACTION_BYTES: usize = 128 << 10;
const IN_FLIGHT_BYTES: usize = 8 * TRANSACTION_BYTES;

/// Follows the records of an import and restores the counters of their nodes.
pub(crate) struct Counters {
    limit: u32,
    on_transaction: Box<dyn FnMut() + Send>,
    /// The last record and its ancestors: more of their children may come.
    open: Vec<Parent>,
    /// Nodes whose children are all known, and whose counter may be too low.
    due: Vec<Parent>,
    pub not_restored: Vec<NotRestored>,
    /// The paths of `not_restored`.
    given_up: HashSet<String>,
}

struct Parent {
    path: String,
    exported: Option<i32>,
    children: i64,
    ephemerals: i64,
    /// One more than the highest number that a child's name ends in.
    after_names: i64,
}

/// A counter that stays below its exported value.
pub(crate) struct NotRestored {
    path: String,
    target: i64,
    reason: String,
}

impl Counters {
    pub fn new(limit: u32, on_transaction: Box<dyn FnMut() + Send>) -> Self {
        Counters {
            limit,
            on_transaction,
            open: Vec::new(),
            due: Vec::new(),
            not_restored: Vec::new(),
            given_up: HashSet::new(),
        }
    }

    /// Takes note of the next record, which is imported at `path`.
    pub fn observe(&mut self, path: &str, record: &Record) {
        let is_below = |parent: &Parent| path != parent.path && is_within(path, &parent.path);
        while let Some(parent) = self.open.pop_if(|parent| !is_below(parent)) {
            self.close(parent);
        }
        if let Some(parent) = self.open.last_mut() {
            parent.children += 1;
            parent.ephemerals += i64::from(record.kind == Kind::Ephemeral);
            parent.after_names = parent.after_names.max(number_of(path).map_or(0, |n| n + 1));
        }
        self.open.push(Parent {
            path: path.to_owned(),
            exported: record.sequence,
            children: 0,
            ephemerals: 0,
            after_names: 0,
        });
    }

    /// Takes note that there are no more records.
    pub fn finish(&mut self) {
        while let Some(parent) = self.open.pop() {
            self.close(parent);
        }
    }

    fn close(&mut self, parent: Parent) {
        // Creating the children brings the counter that far.
        if parent.target() > parent.children - parent.ephemerals {
            self.due.push(parent);
        }
    }

    /// Advances the counters that are due. The children of these nodes must have been created.
    pub async fn restore(&mut self, client: &Client) -> Result<(), Error> {
        let due = std::mem::take(&mut self.due);
        let stats: Vec<_> = due.iter().map(|parent| client.exists(&parent.path)).collect();
        let mut pipeline = Pipeline::default().with_bytes(IN_FLIGHT_BYTES);
        for (parent, stat) in due.iter().zip(stats) {
            let stat = match stat.await {
                Ok(Some(stat)) => stat,
                // An empty container may be gone already.
                Ok(None) => continue,
                Err(error) => {
                    self.refused(parent, error)?;
                    continue;
                }
            };
            let mut missing = (parent.target() - i64::from(stat.sequence_counter())).max(0);
            if missing > i64::from(self.limit) {
                let reason = format!(
                    "that takes {missing} steps and the limit is {}. To do it anyway, import \
                     again with -n {missing}",
                    self.limit
                );
                self.give_up(parent, reason);
                continue;
            }
            while missing > 0 && !self.gave_up(parent) {
                let (answer, steps) = advance(client, &parent.path, missing);
                missing -= steps;
                pipeline.push(parent, steps as usize * step_bytes(&parent.path), answer);
                (self.on_transaction)();
                while pipeline.is_full()
                    && let Some((parent, outcome)) = pipeline.next().await
                {
                    outcome.or_else(|error| self.refused(parent, error))?;
                }
            }
        }
        while let Some((parent, outcome)) = pipeline.next().await {
            outcome.or_else(|error| self.refused(parent, error))?;
        }
        Ok(())
    }

    /// What concerns only this node is a warning; anything else ends the import.
    fn refused(&mut self, parent: &Parent, error: Error) -> Result<(), Error> {
        let reason = match error.code() {
            ErrorCode::NoNode | ErrorCode::NoChildrenForEphemerals => return Ok(()),
            ErrorCode::NoAuth => {
                "its ACL does not allow it. Import again as a user who may read it and create \
                 and delete its children"
            }
            ErrorCode::QuotaExceeded => "its quota is exceeded. Raise it and import again",
            _ => return Err(error),
        };
        self.give_up(parent, reason.to_owned());
        Ok(())
    }

    fn give_up(&mut self, parent: &Parent, reason: String) {
        if !self.gave_up(parent) {
            let path = parent.path.clone();
            let target = parent.target();
            self.given_up.insert(path.clone());
            self.not_restored.push(NotRestored { path, target, reason });
        }
    }

    fn gave_up(&self, parent: &Parent) -> bool {
        self.given_up.contains(&parent.path)
    }
}

impl Parent {
    /// How many children the node has had. Older exports have no counters: the names of the
    /// children give a lower bound.
    fn target(&self) -> i64 {
        match self.exported {
            Some(counter) => counter.cast_unsigned().into(),
            None => self.children.max(self.after_names),
        }
    }
}

impl fmt::Display for NotRestored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NotRestored { path, target, reason } = self;
        write!(
            f,
            "the sequence counter of {path} was not advanced to {target}, so new sequential \
             children may sort before or collide with imported ones: {reason}"
        )
    }
}

/// Sends one transaction that advances the counter of `parent`, and returns by how much: `missing`
/// at most.
pub fn advance(client: &Client, parent: &str, missing: i64) -> (Pending<Vec<OpResult>>, i64) {
    let path = &join(parent, PLACEHOLDER);
    let steps = missing.min((TRANSACTION_BYTES / step_bytes(parent)).max(1) as i64);
    (client.multi(&(0..steps).flat_map(|_| step(path)).collect::<Vec<_>>()), steps)
}

/// What one [`step`] below `parent` adds to a transaction.
fn step_bytes(parent: &str) -> usize {
    2 * (parent.len() + 1 + PLACEHOLDER.len()) + 80
}

/// Advances the counter of the parent of `path`, a [`PLACEHOLDER`], by one.
pub fn step(path: &str) -> [Op<'_>; 2] {
    [Op::Create { path, node: CreateMode::Persistent.into() }, Op::Delete { path, version: None }]
}

/// The sequence number that a name ends in.
fn number_of(path: &str) -> Option<i64> {
    let digits = path.get(path.len().checked_sub(10)?..)?;
    let number: i32 =
        digits.parse().ok().filter(|_| digits.starts_with(|c: char| c.is_ascii_digit()))?;
    Some(number.into())
}
