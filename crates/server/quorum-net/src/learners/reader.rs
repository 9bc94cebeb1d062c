//! Reads a learner's packets.

use std::convert::Infallible;
use std::io::ErrorKind;
use std::sync::Arc;

use zab::wire::{Error, FromLearner};

use super::LearnerEvent;
use super::context::PortContext;
use super::learner::Learner;
use crate::handshake_slots::{EVICTED, HandshakeSlot};
use crate::inbound::Inbound;
use crate::reactor::{Reactor, register};
use crate::stream::Reader;

const CLOSED: &str = "it closed the connection";

/// Reads from a learner until it disconnects. `slot` is held until its first packet.
pub(super) fn serve(
    context: &Arc<PortContext>,
    learner: &Arc<Learner>,
    inbound: Inbound<Reader>,
    slot: HandshakeSlot,
) {
    let mut slot = Some(slot);
    let Err(end) = read(context, learner, inbound, &mut slot);
    let is_evicted = slot.is_some_and(|slot| slot.is_evicted());
    learner.close(if is_evicted { EVICTED.to_owned() } else { end });
    learner.tracker.log(&format!("learner {}", learner.id.0));
}

fn read(
    context: &Arc<PortContext>,
    learner: &Arc<Learner>,
    mut inbound: Inbound<Reader>,
    slot: &mut Option<HandshakeSlot>,
) -> Result<Infallible, String> {
    let mut reactor = context.settings.reactor.as_deref();
    loop {
        deliver(context, learner, &mut inbound, slot)?;
        if let Some(reactor) = reactor.take_if(|_| slot.is_none()) {
            inbound = read_in_reactor(context, learner, reactor, inbound)?;
        }
        match inbound.fill() {
            Ok(0) => return Err(CLOSED.to_owned()),
            Ok(_) => {}
            Err(error) if is_timeout(error.kind()) => check_read_timeout(context, learner)?,
            Err(error) => return Err(error.to_string()),
        }
    }
}

/// Lets `reactor` read until it drops the connection.
fn read_in_reactor(
    context: &Arc<PortContext>,
    learner: &Arc<Learner>,
    reactor: &dyn Reactor,
    inbound: Inbound<Reader>,
) -> Result<Inbound<Reader>, String> {
    let (reactor_context, reactor_learner) = (context.clone(), learner.clone());
    let emit =
        move |inbound: &mut _| deliver(&reactor_context, &reactor_learner, inbound, &mut None);
    register(reactor, inbound, CLOSED, emit).wait_with_timeout(
        context.settings.read_timeout,
        || {
            if let Err(why) = check_read_timeout(context, learner) {
                learner.close(why);
            }
        },
    )
}

/// Handles a read timeout, which is an error unless a bulk transfer was in progress.
fn check_read_timeout(context: &PortContext, learner: &Learner) -> Result<(), String> {
    let read_timeout = context.settings.read_timeout;
    if learner.was_transferred_to_within(read_timeout) {
        Ok(())
    } else {
        Err(format!("read timed out after {} ms", read_timeout.as_millis()))
    }
}

/// Emits the buffered packets; the first one releases `slot`.
fn deliver(
    context: &PortContext,
    learner: &Learner,
    inbound: &mut Inbound<Reader>,
    slot: &mut Option<HandshakeSlot>,
) -> Result<(), String> {
    let mut packets = Vec::with_capacity(inbound.packets_guess());
    let result = take_packets(context, learner, inbound, &mut packets);
    if !packets.is_empty() {
        *slot = None;
        context.emit(LearnerEvent::Packets(learner.id, packets));
    } else if slot.is_none() && inbound.is_progress_due() {
        context.emit(LearnerEvent::Progress(learner.id));
    }
    result.map_err(|error| format!("invalid packet from the learner: {error}"))
}

fn take_packets(
    context: &PortContext,
    learner: &Learner,
    inbound: &mut Inbound<Reader>,
    packets: &mut Vec<FromLearner>,
) -> Result<(), Error> {
    while let Some(packet) = inbound.next_packet(context.settings.limits)? {
        learner.tracker.received(packet.kind);
        packets.push(FromLearner::from_packet(packet)?);
    }
    Ok(())
}

fn is_timeout(error: ErrorKind) -> bool {
    matches!(error, ErrorKind::WouldBlock | ErrorKind::TimedOut)
}
