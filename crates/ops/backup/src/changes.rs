//! Reads the lines of the change feed from a backup or a data directory.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use history::TimedPosition;
use history::json::{self, Extras};
use ops::{Failure, Moment};
use peer::changes::{Change, Nodes, Restriction, resolve};
use proto::path::is_within;
use proto::{SessionId, StatPersisted, Zxid};

use crate::error::{Result, refuse};
use crate::observer::Observer;
use crate::replay::State;
use crate::restore::as_data_dir;
use crate::source::{Archive, Files, Source, decode};
use crate::store;

/// The fields are the options of `oxkeeper changes --from`.
#[derive(Debug)]
pub struct StoredChanges<'a> {
    pub from: &'a str,
    pub from_log_dir: Option<&'a Path>,
    pub path: &'a str,
    /// Otherwise the node as the oldest snapshot has it comes first.
    pub is_recursive: bool,
    /// A position or a time.
    pub since: Option<&'a str>,
    pub user: Option<&'a str>,
    pub with_data: bool,
}

/// Who has the files may read everything, so no ACL is needed.
struct WithoutTree;

impl Nodes for WithoutTree {
    fn restrictions(&self, _: &str) -> Vec<Restriction> {
        Vec::new()
    }

    fn owned_by(&self, _: SessionId) -> Vec<Arc<str>> {
        Vec::new()
    }
}

impl StoredChanges<'_> {
    /// Gives `each` the JSON of each change, oldest first.
    pub fn read(
        &self,
        observer: &dyn Observer,
        each: &mut dyn FnMut(&str) -> Result<(), Failure>,
    ) -> Result<()> {
        let (TimedPosition { position: after, stamp }, since_ms) = self.start()?;
        let source: Box<dyn Source> = match as_data_dir(self.from, self.from_log_dir) {
            Some(dir) => Box::new(Files::open(dir, self.from_log_dir, observer)?),
            None => Box::new(Archive::open(store::open(self.from)?)?),
        };
        let spans = source.spans();
        if spans.is_empty() {
            refuse!("{} has no snapshot yet, and so no history", source.name());
        }
        let extras = Extras { with_data: self.with_data, with_writer: true, ..Extras::default() };
        let mut put = |change: &Change, initial_at| {
            let mut line = Vec::new();
            json::write(&mut line, change, Extras { initial_at, ..extras })
                .expect("a vector takes all bytes");
            each(&String::from_utf8_lossy(&line))
        };
        for span in spans {
            observer.note(&format!("reading the changes from {}", span.text()));
            let oldest = span.snapshots[0];
            if !self.is_recursive {
                let tree = State::load(&*source, oldest, Some(self.path), observer)?.tree;
                // Java's snapshot may have a later version, which the log has too.
                let is_older =
                    |stat: StatPersisted| Zxid::ZERO < stat.mzxid && stat.mzxid <= oldest;
                let node = tree.find(self.path).map(|id| tree.node(id));
                if let Some(node) = node.filter(|node| is_older(node.persisted())) {
                    put(
                        &Change::last_write(self.path, &node.persisted(), node.data().to_data()),
                        Some(TimedPosition { position: oldest.into(), stamp: None }),
                    )?;
                }
            }
            source.scan(oldest, &mut |header, txn| {
                if stamp.is_some_and(|it| it.zxid == header.zxid && it.time_ms != header.time_ms) {
                    refuse!(
                        "position {after} is not in {}. It comes from another ensemble, or from \
                         before a restore",
                        source.name()
                    );
                }
                let mut changes = Vec::new();
                if header.time_ms >= since_ms {
                    resolve(&decode(&*source, header, txn)?, &WithoutTree, &mut changes);
                }
                for change in
                    changes.iter().filter(|change| after.precedes(change) && self.wants(change))
                {
                    put(change, None)?;
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(())
    }

    fn start(&self) -> Result<(TimedPosition, i64)> {
        let since = self.since.filter(|since| *since != "oldest").unwrap_or("0");
        let time_ms = |text: &str| match text.parse() {
            Ok(Moment::Time(time_ms)) => Some(time_ms),
            _ => None,
        };
        match (TimedPosition::parse(since, time_ms), time_ms(since)) {
            (Some(position), _) => Ok((position, i64::MIN)),
            (None, Some(time_ms)) => {
                Ok((TimedPosition { position: Zxid::ZERO.into(), stamp: None }, time_ms))
            }
            _ => refuse!("with --from, --since is a position, a time or an age, and not {since}"),
        }
    }

    fn wants(&self, change: &Change) -> bool {
        let is_by = |user| change.writer.as_ref().is_some_and(|writer| writer.is_named(user));
        (*change.path == *self.path || self.is_recursive && is_within(&change.path, self.path))
            && self.user.is_none_or(is_by)
    }
}
