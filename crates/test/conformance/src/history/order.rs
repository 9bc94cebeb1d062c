//! The order of all writes, from the logs of the servers.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use proto::jute::Reader;
use proto::{Data, SessionId, Txn, TxnRecord, Zxid};

use super::{Node, Timeline, node, number};
use crate::{Error, files};

/// A transaction that answers a request of the test's clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Entry {
    /// Its place.
    pub zxid: Zxid,
    /// The code it refuses the request with, or 0.
    pub err: i32,
}

/// Everything that servers have logged and agreed on, in the order of its zxids.
#[derive(Debug, Default)]
pub struct Order {
    records: BTreeMap<Zxid, TxnRecord>,
    /// By session and xid. Clients other than the test's reuse xids.
    entries: BTreeMap<(SessionId, i32), Vec<Entry>>,
    timelines: BTreeMap<Node, Timeline>,
}

/// What is known while logs are read.
struct Reading<'a> {
    records: BTreeMap<Zxid, TxnRecord>,
    /// The last transaction of every epoch that another one followed in some log. What a log has
    /// after it was never committed.
    ends: BTreeMap<u32, Zxid>,
    /// Logs that were read, by inode, with their first and last transaction: kept logs are links.
    known: BTreeMap<u64, Option<(Zxid, Zxid)>>,
    findings: &'a mut Vec<String>,
}

impl Order {
    /// Merges the logs of dataDirs. All servers must have agreed before they were stopped.
    ///
    /// Every contradiction is a line in `findings`.
    ///
    /// # Errors
    /// When a file cannot be read.
    pub fn read(data_dirs: &[PathBuf], findings: &mut Vec<String>) -> Result<Self, Error> {
        let (records, ends, known) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut reading = Reading { records, ends, known, findings };
        for dir in data_dirs {
            let mut last = None;
            for log in files::logs(dir)? {
                if let Some((first, end)) = reading.log(&log.path)? {
                    reading.step(last, first, &log.path);
                    last = Some(end);
                }
            }
        }
        let Reading { mut records, ends, .. } = reading;
        records.retain(|zxid, _| ends.get(&zxid.epoch()).is_none_or(|end| zxid <= end));
        let mut order = Order { records, ..Order::default() };
        order.index(findings);
        Ok(order)
    }

    /// The zxid of every write of the test's clients, and what every node held when.
    fn index(&mut self, findings: &mut Vec<String>) {
        let mut last = Zxid::ZERO;
        for (zxid, record) in &self.records {
            let zxid = *zxid;
            let follows =
                zxid == last.next() || (zxid.epoch() > last.epoch() && zxid.counter() == 1);
            if !follows {
                findings.push(format!("{zxid} follows {last} in the logs"));
            }
            last = zxid;
            let (changed, err) = match &record.txn {
                Txn::Create(create) => (change(&create.path, value(&create.data)), 0),
                Txn::SetData { path, data, .. } => (change(path, value(data)), 0),
                Txn::Delete { path } => (change(path, None), 0),
                Txn::Error { code } => (None, *code),
                _ => continue,
            };
            if let Some((node, value)) = changed {
                self.timelines.entry(node).or_default().insert(zxid, value);
            }
            let id = (record.header.client_id, record.header.cxid);
            self.entries.entry(id).or_default().push(Entry { zxid, err });
        }
    }

    /// How many transactions there are.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// All of them, in order.
    pub fn records(&self) -> impl Iterator<Item = &TxnRecord> {
        self.records.values()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// What became of a request.
    pub(super) fn entries(&self, session: SessionId, cxid: i32) -> &[Entry] {
        self.entries.get(&(session, cxid)).map_or(&[], Vec::as_slice)
    }

    /// Whether some transaction has this zxid, or it is the beginning of an epoch.
    pub(super) fn holds(&self, zxid: Zxid) -> bool {
        zxid.counter() == 0 || self.records.contains_key(&zxid)
    }

    pub(super) fn timeline(&self, node: Node) -> &Timeline {
        static NEVER: Timeline = Timeline::new();
        self.timelines.get(&node).unwrap_or(&NEVER)
    }

    #[cfg(test)]
    pub(super) fn of(records: &[(SessionId, i32, Zxid, Txn)]) -> Self {
        let mut order = Order::default();
        for (client_id, cxid, zxid, txn) in records {
            let (cxid, zxid, op) = (*cxid, *zxid, txn.op().code());
            let header = proto::TxnHeader { client_id: *client_id, cxid, zxid, time_ms: 0, op };
            order
                .records
                .insert(zxid, TxnRecord { header, txn: txn.clone(), digest: None, writer: None });
        }
        let mut findings = Vec::new();
        order.index(&mut findings);
        assert_eq!(findings, [""; 0]);
        order
    }
}

/// Oxkeeper puts four bytes after a transaction, to distinguish torn batches from damage.
fn decode(payload: &[u8]) -> Option<TxnRecord> {
    let whole = |bytes| {
        let mut reader = Reader::new(bytes);
        TxnRecord::decode(&mut reader).ok().filter(|_| reader.remaining().is_empty())
    };
    whole(payload).or_else(|| whole(payload.split_last_chunk::<4>()?.0))
}

/// Whether two servers have logged the same. Java overwrites the parts of a multi that failed while
/// it applies it, and may write them down or send them afterwards; they mean nothing.
fn are_equal(one: &TxnRecord, other: &TxnRecord) -> bool {
    let parts_if_failed = |record: &TxnRecord| match &record.txn {
        Txn::Multi(parts) => {
            parts.iter().any(|part| matches!(part, Txn::Error { .. })).then_some(parts.len())
        }
        _ => None,
    };
    let both_failed =
        parts_if_failed(one).is_some() && parts_if_failed(one) == parts_if_failed(other);
    // Java does not keep the writer.
    let writers = one.writer.as_ref().zip(other.writer.as_ref());
    (one.header, one.digest) == (other.header, other.digest)
        && (both_failed || one.txn == other.txn)
        && writers.is_none_or(|(one, other)| one == other)
}

fn value(data: &Data) -> Option<u64> {
    number(data.bytes().unwrap_or_default())
}

impl Reading<'_> {
    /// Adds a log, and returns its first and last transaction.
    fn log(&mut self, path: &Path) -> Result<Option<(Zxid, Zxid)>, Error> {
        let inode = fs::metadata(path).map_err(Error::file(path))?.ino();
        if let Some(known) = self.known.get(&inode) {
            return Ok(*known);
        }
        let bytes = fs::read(path).map_err(Error::file(path))?;
        let found = files::records(path)?;
        let mut last = None;
        for place in &found {
            let zxid = place.zxid;
            self.step(last, zxid, path);
            last = Some(zxid);
            let Some(record) = decode(&bytes[place.payload()]) else {
                self.finds(path, format!("transaction {zxid} cannot be read"));
                break;
            };
            match self.records.get(&zxid) {
                Some(known) if !are_equal(known, &record) => {
                    let finding = format!("{record:?} is elsewhere {known:?}");
                    self.finds(path, finding);
                    break;
                }
                Some(_) => {}
                None => drop(self.records.insert(zxid, record)),
            }
        }
        let ends = found.first().zip(last).map(|(first, last)| (first.zxid, last));
        self.known.insert(inode, ends);
        Ok(ends)
    }

    /// One transaction follows another in a log.
    fn step(&mut self, last: Option<Zxid>, next: Zxid, path: &Path) {
        let Some(last) = last.filter(|last| last.epoch() < next.epoch() && next.counter() == 1)
        else {
            return;
        };
        let end = *self.ends.entry(last.epoch()).or_insert(last);
        if end != last {
            self.finds(path, format!("{next} follows {last}, but elsewhere it follows {end}"));
        }
    }

    fn finds(&mut self, path: &Path, finding: String) {
        self.findings.push(format!("{}: {finding}", path.display()));
    }
}

fn change(path: &str, value: Option<u64>) -> Option<(Node, Option<u64>)> {
    Some((node(path)?, value))
}
