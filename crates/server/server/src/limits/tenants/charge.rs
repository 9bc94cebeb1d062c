//! What a request costs each tenant that it belongs to.

use std::sync::Arc;

use peer::ConnId;
use proto::clickhouse::Dialect;
use proto::path::is_within;
use proto::{AddWatchMode, OpCode, RequestHeader, WatcherKind};
use tree::Watches;

use super::limiter::Limiter;
use super::table::Table;
use crate::observe::load::{Part, Usage, for_each_part};

/// One tenant's part of a request.
#[derive(Debug)]
pub(super) struct Charge {
    pub(super) limiter: Arc<Limiter>,
    pub(super) usage: Usage,
    pub(super) ephemerals: u64,
    /// The tenant's share of the reply, from 0 to 1.
    pub(super) reply_share: f64,
}

/// The limiters of the connection (`own`) pay for the whole request, those of paths for their parts.
pub(super) fn charges(table: &Table, own: &[Arc<Limiter>], op: OpCode, body: &[u8]) -> Vec<Charge> {
    let mut charges: Vec<Charge> = Vec::new();
    if own.is_empty() && !table.has_paths() {
        return charges;
    }
    let mut parts = 0;
    let mut ephemerals = 0;
    for_each_part(op, body, |part| {
        let is_ephemeral = u64::from(part.creates_ephemeral());
        parts += 1;
        ephemerals += is_ephemeral;
        for limiter in table.of_path(part.path) {
            let known = charges.iter().position(|charge| Arc::ptr_eq(&charge.limiter, limiter));
            let at = known.unwrap_or_else(|| {
                let limiter = limiter.clone();
                let usage = Usage::default();
                charges.push(Charge { limiter, usage, ephemerals: 0, reply_share: 0.0 });
                charges.len() - 1
            });
            let charge = &mut charges[at];
            charge.usage += Usage { bytes_in: part.bytes(), ..Usage::of_operations(op, 1) };
            charge.ephemerals += is_ephemeral;
            charge.reply_share += 1.0;
        }
    });
    let parts: u64 = parts.max(1);
    charges.iter_mut().for_each(|charge| charge.reply_share /= parts as f64);
    let bytes_in = (4 + RequestHeader::LEN + body.len()) as u64;
    let usage = Usage { bytes_in, ..Usage::of_operations(op, parts) };
    let whole = |limiter| Charge { limiter, usage, ephemerals, reply_share: 1.0 };
    charges.extend(own.iter().cloned().map(whole));
    charges
}

/// A watch that a request sets.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct NewWatch<'a> {
    path: &'a [u8],
    kind: WatcherKind,
}

impl<'a> NewWatch<'a> {
    /// The watches that a request sets, each once. There are none for setWatches: a client that
    /// reconnects keeps all its watches.
    pub(super) fn of(dialect: Dialect, op: OpCode, body: &'a [u8]) -> Vec<Self> {
        let mut watches = Vec::new();
        // In ZooKeeper's dialect the parts of a multi set no watches.
        if op.is_read() && (op != OpCode::MultiRead || dialect == Dialect::ClickHouse) {
            for_each_part(op, body, |part| {
                watches.extend(watch_kind(&part).map(|kind| NewWatch { path: part.path, kind }));
            });
        }
        watches.sort_unstable_by_key(|watch| (watch.path, watch.kind as i32));
        watches.dedup();
        watches
    }

    /// Whether the watch is in `subtree`, where `None` stands for the whole tree.
    pub(super) fn is_within(&self, subtree: Option<&str>) -> bool {
        subtree.is_none_or(|top| is_within(&String::from_utf8_lossy(self.path), top))
    }

    /// How many watches it adds; 0 if the connection has it already.
    pub(super) fn count(&self, watches: &Watches, conn: ConnId) -> u64 {
        let path = String::from_utf8_lossy(self.path);
        match self.kind {
            kind if watches.contains(&path, kind, conn.watcher()) => 0,
            WatcherKind::Persistent => 2,
            _ => 1,
        }
    }
}

fn watch_kind(part: &Part<'_>) -> Option<WatcherKind> {
    let has_flag = part.fields.first().is_some_and(|flag| *flag != 0);
    let recursive = (AddWatchMode::PersistentRecursive as i32).to_be_bytes();
    match part.op {
        OpCode::Exists | OpCode::GetData if has_flag => Some(WatcherKind::Data),
        OpCode::GetChildren
        | OpCode::GetChildren2
        | OpCode::FilteredList
        | OpCode::ListWithData
        | OpCode::ListWithOptions
            if has_flag =>
        {
            Some(WatcherKind::Children)
        }
        // The flag follows the page size and the cursor.
        OpCode::GetChildrenPaginated if part.fields.get(16).is_some_and(|flag| *flag != 0) => {
            Some(WatcherKind::Children)
        }
        OpCode::AddWatch if part.fields.starts_with(&recursive) => {
            Some(WatcherKind::PersistentRecursive)
        }
        OpCode::AddWatch => Some(WatcherKind::Persistent),
        _ => None,
    }
}
