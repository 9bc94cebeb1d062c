//! Accepts learners and takes them through TLS and SASL.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use net::Listener;
use tracing::warn;
use zab::leader::LearnerId;

use super::context::PortContext;
use super::learner::Learner;
use super::writer::write;
use super::{LearnerEvent, reader};
use crate::accept::accept;
use crate::handshake_slots::HandshakeSlot;
use crate::inbound::{Inbound, packet_max_bytes};
use crate::sasl::SaslHandshake;
use crate::stream::{HandshakeLimit, Stream};
use crate::thread_group;

/// The last learner id, shared by all ports so that none is reused.
static LAST_LEARNER: AtomicU64 = AtomicU64::new(0);

/// Starts the thread that accepts learners on `listener`.
pub(super) fn listen(context: &Arc<PortContext>, listener: Listener) -> io::Result<()> {
    let acceptor = context.clone();
    context.threads.spawn(format!("learners {}", listener.address), move || {
        accept(&listener, &acceptor.shutdown, |socket, from| {
            if let Err(error) = receive(&acceptor, socket, from) {
                log_refusal(&acceptor, from, &error);
            }
        });
    })
}

/// Handles an accepted connection on a new thread, because handshakes block.
fn receive(context: &Arc<PortContext>, socket: TcpStream, from: SocketAddr) -> io::Result<()> {
    let slot = context.slots.take(&socket, from.ip())?;
    let server = context.clone();
    context.threads.spawn(format!("from learner {from}"), move || {
        if let Err(error) = handshake(&server, socket, from, slot) {
            log_refusal(&server, from, &error);
        }
    })
}

fn handshake(
    context: &Arc<PortContext>,
    socket: TcpStream,
    from: SocketAddr,
    slot: HandshakeSlot,
) -> io::Result<()> {
    let settings = &context.settings;
    let is_wanted = || !context.shutdown.is_triggered();
    let limit = HandshakeLimit { timeout: settings.read_timeout, is_wanted: &is_wanted };
    let (keep_alive, tls) = (settings.keep_alive, settings.tls.as_deref());
    let Stream { reading, mut writing } = Stream::accepted(socket, keep_alive, tls, &limit)?;
    let mut inbound = Inbound::new(reading, packet_max_bytes(settings.limits));
    if let Some(sasl) = &settings.sasl {
        let (inbound, writing, limit) = (&mut inbound, &mut writing, &limit);
        sasl.admit(SaslHandshake { inbound, writing, limit }).map_err(io::Error::other)?;
    }
    inbound.stream().set_read_timeout(Some(settings.read_timeout))?;
    let id = LearnerId(LAST_LEARNER.fetch_add(1, Relaxed) + 1);
    let learner = Arc::new(Learner::new(id, writing, settings));
    context.add(&learner)?;
    context.emit(LearnerEvent::Connected(id, from));
    let (writer, written) = (context.clone(), learner.clone());
    // It reads files, so `stop` does not wait for it: the next election would wait for the disk.
    let spawned =
        thread_group::spawn(&format!("to learner {}", id.0), move || write(&writer, &written));
    if let Err(error) = spawned {
        learner.close(format!("cannot start its writer thread ({error})"));
    }
    reader::serve(context, &learner, inbound, slot);
    context.remove(&learner);
    Ok(())
}

fn log_refusal(context: &PortContext, from: SocketAddr, error: &io::Error) {
    if !context.shutdown.is_triggered() && context.log_limiter.should_log("no learner", from.ip()) {
        warn!("Rejected quorum connection from {from}: {error}");
    }
}
