//! An established election connection: attaching it to its peer, and reading votes from it.

use std::time::Duration;

use tracing::{info, warn};
use zab::wire::{ELECTION_MESSAGE_MAX_BYTES, ElectionFrames, Notification};

use super::ElectionEvent;
use super::context::ElectionContext;
use super::peer::{Link, Offered, Peer};
use crate::inbound::Inbound;
use crate::stream::Reader;

/// The largest message, including its length prefix.
pub(super) const MESSAGE_MAX_BYTES: usize = ELECTION_MESSAGE_MAX_BYTES + 4;

/// Closes a connection whose data stays unacknowledged this long: after a partition, reconnecting
/// is faster than TCP's retransmission backoff.
pub(super) const TCP_USER_TIMEOUT: Duration = Duration::from_secs(10);

/// Offers a connection to its peer, and emits `LinkUp` if the peer takes it.
pub(super) fn attach(context: &ElectionContext, peer: &Peer, link: Link) -> Offered {
    let offered = peer.offer(link);
    if offered == Offered::Taken {
        info!("Election connection to server {} established", peer.id.0);
        // The peer may have a new IP address, which is needed if it becomes the leader.
        peer.configured().iter().for_each(|address| net::refresh_host(&address.host));
        context.emit_changes(peer);
    }
    offered
}

/// Reads from the connection until it closes.
pub(super) fn serve_link(
    context: &ElectionContext,
    peer: &Peer,
    link: &Link,
    inbound: Inbound<Reader>,
) {
    let end = read_notifications(context, peer, inbound);
    detach(context, peer, link, &end);
}

pub(super) fn detach(context: &ElectionContext, peer: &Peer, link: &Link, why: &str) {
    link.writing.disconnect();
    if peer.lost(link.number, context.settings.me) {
        info!("Election connection to server {} closed: {why}", peer.id.0);
        context.emit_changes(peer);
    }
}

/// Reads notifications until the connection ends; returns the reason.
fn read_notifications(
    context: &ElectionContext,
    peer: &Peer,
    mut inbound: Inbound<Reader>,
) -> String {
    loop {
        let mut frames = ElectionFrames::new(inbound.received());
        for message in &mut frames {
            match message.map(Notification::decode) {
                Ok(Ok(notification)) => {
                    context.emit(ElectionEvent::Notification { from: peer.id, notification });
                }
                // Java also skips an undecodable notification.
                Ok(Err(error)) => {
                    if context.log_limiter.should_log("vote", peer.id.0) {
                        let (server, from) = (peer.id.0, inbound.stream().remote_address());
                        warn!(
                            "Ignoring a notification from server {server} at {from}: {error}; \
                             check which version runs there"
                        );
                    }
                }
                Err(error) => {
                    if context.log_limiter.should_log("frame", peer.id.0) {
                        let (server, from) = (peer.id.0, inbound.stream().remote_address());
                        warn!(
                            "Closing election connection to server {server} at {from}: {error}; \
                             check what runs there"
                        );
                    }
                    return error.to_string();
                }
            }
        }
        let consumed = frames.consumed_bytes();
        inbound.consume(consumed);
        match inbound.fill() {
            Ok(0) => return "the other side closed it".to_owned(),
            Ok(_) => {}
            Err(error) => return error.to_string(),
        }
    }
}
