//! Carries the unanswered requests of a leader's own clients over to its next role.
//!
//! They are queued as if the server had forwarded them. So synchronization answers those that were
//! committed, and the others are submitted again, as on any learner.

use proto::{Txn, TxnRecord, Zxid};
use zab::wire::ForwardedRequest;

use super::Peer;
use crate::NotKept;
use crate::ensemble::session_queues::{Asked, Waiting};
use crate::write::pending::{Origin, Pending};

impl Peer {
    /// Moves the requests from the pipeline to the session queues. The transactions stay.
    pub(super) fn queue_own_requests(&mut self) {
        for pending in self.pipeline.take_all() {
            match pending {
                Pending::Txn { record, origin, request } => {
                    let before = Zxid(record.header.zxid.0 - 1);
                    match origin.zip(request) {
                        Some((origin, request)) => {
                            self.queue_as_forwarded(origin, *request, before)
                        }
                        None => self.carry_over_session_change(&record),
                    }
                    self.pipeline.push(Pending::txn(record));
                }
                Pending::Sync { origin, body } => {
                    self.queue_as_forwarded(origin, origin.for_leader(&body, None), Zxid::ZERO);
                }
                Pending::Read { origin, .. }
                | Pending::Refusal { origin, .. }
                | Pending::CloseLocal { origin } => {
                    self.ensemble_mut().queues.push_local(origin.session, pending);
                }
            }
        }
    }

    fn queue_as_forwarded(&mut self, origin: Origin, request: ForwardedRequest, behind: Zxid) {
        let asked = Asked { origin, request, behind };
        self.ensemble_mut().queues.push_forwarded(origin.session, Waiting::Leader(asked));
    }

    /// Handles a transaction that no client of this server waits for.
    fn carry_over_session_change(&mut self, record: &TxnRecord) {
        let session = record.header.client_id;
        match record.txn {
            Txn::CreateSession { .. } if self.sessions.is_connected(session) => {
                self.ensemble_mut().queues.push_forwarded(session, Waiting::Upgrade);
            }
            // The session's later requests were refused as expired. That is wrong if the close is lost.
            Txn::CloseSession { .. } => self.close_kept_session(session, NotKept::OwnRole),
            _ => {}
        }
    }
}
