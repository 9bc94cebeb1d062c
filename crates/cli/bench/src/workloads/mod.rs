//! What each workload makes beforehand, sends, and expects back.

mod kafka;
mod keeper;
mod large_values;
mod registry;
mod tree;
mod uniform;
mod versioned;

use std::ops::Range;

use proto::jute::Reader;
use proto::split_mix64;

use crate::outbox::{Outbox, Sent};
use crate::{Args, Workload};

/// The nodes of a workload, and the source of its scripts.
pub trait Layout: Sync {
    fn node_count(&self) -> usize;

    /// The path and data of a node. A parent has a smaller number than its children.
    fn node(&self, number: usize) -> (String, Vec<u8>);

    /// For one thread, which has these sessions.
    fn script(&self, sessions: Range<usize>) -> Box<dyn Script + '_>;
}

/// The requests of one thread. Its sessions are numbered from zero.
pub trait Script: Send {
    /// Runs once for each session.
    fn open(&mut self, _session: usize, _out: &mut Outbox) {}

    /// Begins one operation.
    fn begin(&mut self, session: usize, out: &mut Outbox);

    /// Checks a successful reply. Returns the session whose oldest operation it ends, if any.
    fn reply(&mut self, session: usize, sent: Sent, body: &mut Reader<'_>) -> Checked;

    /// Notes an error reply. Returns whether it ends the session's oldest operation.
    fn refused(&mut self, _session: usize, _sent: Sent) -> bool {
        true
    }

    fn event(&mut self, _session: usize, _path: &[u8], _out: &mut Outbox) -> Result<(), Fault> {
        Err(Fault::Wrong("an event without a watch"))
    }

    /// The persistent nodes that the operations have created.
    fn created(&self) -> Box<dyn Iterator<Item = String> + '_> {
        Box::new(std::iter::empty())
    }
}

pub type Checked = Result<Option<usize>, Fault>;

/// Why a reply does not count as a success.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// With this error code.
    Refused(i32),
    Wrong(&'static str),
}

impl From<proto::jute::Error> for Fault {
    fn from(_: proto::jute::Error) -> Self {
        Fault::Wrong("a malformed reply")
    }
}

/// The layout of a run, all below `folder`.
pub fn layout(args: &Args, folder: &str) -> Box<dyn Layout> {
    match args.workload {
        Workload::Keeper => Box::new(keeper::Keeper::new(args, folder)),
        Workload::Registry => Box::new(registry::Registry::new(args, folder)),
        Workload::Kafka => Box::new(kafka::Kafka::new(args, folder)),
        Workload::LargeValues => Box::new(large_values::LargeValues::new(args, folder)),
        Workload::Tree => Box::new(tree::Tree::new(args, folder)),
        _ => Box::new(uniform::Uniform::new(args, folder)),
    }
}

fn expect(holds: bool, otherwise: &'static str) -> Result<(), Fault> {
    if holds { Ok(()) } else { Err(Fault::Wrong(otherwise)) }
}

/// A failed multi has a successful header, and an error for each part.
fn check_multi(body: &Reader<'_>) -> Result<(), Fault> {
    let mut parts = Reader::new(body.remaining());
    let mut first = 0;
    while let (-1, false, _) = (parts.i32()?, parts.bool()?, parts.i32()?) {
        let code = parts.i32()?;
        first = if first == 0 { code } else { first };
    }
    if first == 0 { Ok(()) } else { Err(Fault::Refused(first)) }
}

/// Seeded random numbers, so that each run makes the same requests.
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn new(seed: usize) -> Self {
        Random(seed as u64)
    }

    /// `end` must fit into 32 bits.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        (((split_mix64(&mut self.0) >> 32) * end as u64) >> 32) as usize
    }
}
