//! An established election connection: attaching it to its peer, and reading votes from it.

use std::time::Duration;

use tracing::{info, warn};
use zab::wire::{ELECTION_MESSAGE_MAX_BYTES, ElectionFrames, Notification};

use super::ElectionEvent;
use super::context::ElectionContext;
use super::peer::{Link, Offered, Peer};
use crate::inbound::Inbound;
use crate::stream::Reader;

/// A message with its length.
pub(super) const MESSAGE_MAX_BYTES: usize = ELECTION_MESSAGE_MAX_BYTES + 4;

/// A vote that the other machine has not confirmed after this time is lost: after a cut in the
/// network a new connection is up sooner than the system repeats itself on the old one.
pub(super) const TCP_USER_TIMEOUT: Duration = Duration::from_secs(10);

/// Makes a connection the one to its peer, if it is wanted.
pub(super) fn attach(context: &ElectionContext, peer: &Peer, link: Link) -> Offered {
    let offered = peer.offer(link);
    if offered == Offered::Taken {
        info!("Election connection to server {} established", peer.id.0);
        // It may have called from a new address, and be needed there as a leader.
        peer.configured().iter().for_each(|address| net::refresh_host(&address.host));
        context.emit_changes(peer);
    }
    offered
}

/// Reads from the connection as long as it lives.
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

/// Reads votes until the connection ends; gives why it has.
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
                // Java goes on with the next one, too.
                Ok(Err(error)) => {
                    if context.log_limiter.is_news("vote", peer.id.0) {
                        let (server, from) = (peer.id.0, inbound.stream().remote_address());
                        warn!(
                            "a vote of server {server} at {from} is passed over: {error}; check \
                             which version runs there"
                        );
                    }
                }
                Err(error) => {
                    if context.log_limiter.is_news("frame", peer.id.0) {
                        let (server, from) = (peer.id.0, inbound.stream().remote_address());
                        warn!(
                            "the election connection to server {server} at {from} is closed: \
                             {error}; check what runs there"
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
