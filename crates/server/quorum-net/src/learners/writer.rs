//! Writes packets, log entries and snapshots to a learner.

use std::io;
use std::time::Duration;

use proto::Zxid;
use zab::leader::Item;
use zab::wire::{FromLeader, PacketKind, put_packet};

use super::LearnerEvent;
use super::context::PortContext;
use super::learner::Learner;
use crate::out_buffer::OutBuffer;
use crate::sender::Batch;
use crate::sender::Encoder;
use crate::stream::Writer;
use crate::transfer::Transfer;

/// Sends items in order, and disconnects a learner whose queue is full.
pub(super) fn send(context: &PortContext, learner: &Learner, items: Vec<Item>) {
    let bytes = items.iter().map(Item::size_bytes).sum();
    if let Err(waiting) = learner.sender.send(items, bytes, &ToLearner { context, learner }) {
        let why = format!("the learner reads too slowly: {waiting} bytes are queued");
        learner.close(why);
    }
}

/// The thread that writes to a learner, until the connection is closed.
pub(super) fn write(context: &PortContext, learner: &Learner) {
    let written = learner.sender.run(learner.writing.clone(), &ToLearner { context, learner });
    if let Err(error) = written {
        learner.close(error);
    }
}

struct ToLearner<'a> {
    context: &'a PortContext,
    learner: &'a Learner,
}

impl Encoder<Item> for ToLearner<'_> {
    fn dequeued(&self, batches: &[Batch<Item>]) {
        self.context.emit(LearnerEvent::Leaving {
            learner: self.learner.id,
            items: batches.iter().map(|batch| batch.items.len()).sum(),
            bytes: batches.iter().map(|batch| batch.bytes).sum(),
            waited: batches.first().map_or(Duration::ZERO, |batch| batch.since.elapsed()),
        });
    }

    fn encode(&self, item: Item, out: &mut Vec<u8>) -> Result<(), Item> {
        let Item::Packet(packet) = item else { return Err(item) };
        let packet = packet.into_packet();
        self.learner.tracker.sent(packet.kind);
        packet.encode(out);
        Ok(())
    }

    fn transfer(&self, item: Item, out: &mut OutBuffer<Writer>) -> Result<(), String> {
        let ToLearner { context, learner } = self;
        match item {
            // `encode` handles packets.
            Item::Packet(_) => Ok(()),
            Item::Entries { after, ends, recent } => {
                transfer(context, learner, out, |out| {
                    let mut put = |zxid, record: &[u8]| put_entry(out, zxid, record);
                    if !ends.is_empty() {
                        context.history.entries(learner.id, after, &ends, &mut put)?;
                    }
                    let sent = recent.iter().try_for_each(|txn| put(txn.zxid, &txn.record));
                    sent.map_err(|error| error.to_string())
                })?;
                context.emit(LearnerEvent::EntriesSent(learner.id));
                Ok(())
            }
            Item::Snapshot { zxid } => {
                put_snap(learner, zxid, out);
                transfer(context, learner, out, |out| {
                    context.history.snapshot(learner.id, zxid, out)
                })
            }
            Item::Tree(snapshot) => {
                put_snap(learner, snapshot.plan.zxid, out);
                transfer(context, learner, out, |out| context.history.tree(&snapshot, out))
            }
        }
    }
}

/// Runs a bulk transfer and reports its progress.
fn transfer(
    context: &PortContext,
    learner: &Learner,
    out: &mut OutBuffer<Writer>,
    send: impl FnOnce(&mut Transfer<'_, &mut OutBuffer<Writer>>) -> Result<(), String>,
) -> Result<(), String> {
    let on_progress = || {
        learner.note_transfer();
        context.emit(LearnerEvent::Progress(learner.id));
    };
    learner.note_transfer();
    let result = send(&mut Transfer::new(out, &on_progress));
    // The read timeout starts again now.
    learner.note_transfer();
    result
}

fn put_snap(learner: &Learner, zxid: Zxid, out: &mut OutBuffer<Writer>) {
    learner.tracker.sent(PacketKind::Snap);
    FromLeader::Snap { zxid }.to_packet().encode(out.bytes());
}

/// Writes a committed entry as PROPOSAL and COMMIT.
fn put_entry(
    out: &mut Transfer<'_, &mut OutBuffer<Writer>>,
    zxid: Zxid,
    record: &[u8],
) -> io::Result<()> {
    let bytes = out.stream().bytes();
    put_packet(bytes, PacketKind::Proposal, zxid, Some(record));
    put_packet(bytes, PacketKind::Commit, zxid, None);
    out.stream().flush_if_large()?;
    out.moved(record.len());
    Ok(())
}
