//! Asks the listed address of a server whether it has been recovered. Any host can open an election
//! connection with a member's id, but only that member answers at its address.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use peer::Input;
use proto::ServerId;
use quorum_net::{ElectionSettings, query_vote};
use tracing::warn;
use zab::member;

use crate::pipeline::CoreHandle;

/// Runs one query at a time. A request that is dropped comes again with the next notification.
#[derive(Default)]
pub(super) struct Confirmations {
    is_busy: Arc<AtomicBool>,
}

impl Confirmations {
    pub(super) fn ask(&self, election: ElectionSettings, from: ServerId, core: CoreHandle) {
        if self.is_busy.swap(true, Ordering::Relaxed) {
            return;
        }
        let is_busy = self.is_busy.clone();
        let query = move || {
            let answer = election.members.get(&from).map(|at| query_vote(&election, at));
            if let Some(Ok(Some(notification))) = answer {
                core.post(Input::Member(member::Input::Confirmed { from, notification }));
            }
            is_busy.store(false, Ordering::Relaxed);
        };
        if let Err(error) = thread::Builder::new().name("confirm".to_owned()).spawn(query) {
            warn!("Cannot ask server {from} whether it has been recovered: {error}");
            self.is_busy.store(false, Ordering::Relaxed);
        }
    }
}
