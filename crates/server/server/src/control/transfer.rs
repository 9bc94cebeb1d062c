//! Leader transfers, on request and before a stop. The timeline says why one has failed.

use std::time::Duration;

use peer::{Input, Peer};
use proto::ServerId;
use zab::{Epoch, TransferError, ZabState, member};

use crate::control::ServerHandle;
use crate::observe::events::log_event;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a stop waits for the leader transfer: a little more than the leader's own limits.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Why the wanted server does not lead.
#[derive(Debug, thiserror::Error)]
pub enum TransferFailure {
    /// The leader has refused, or has given up.
    #[error("{} cannot take over: {why}", name_of(*target))]
    Refused {
        /// `None` if the leader was to choose.
        target: Option<ServerId>,
        /// The leader's reason.
        why: TransferError,
    },
    /// The transfer has ended in an election, which this server has won.
    #[error("the transfer has failed, and server {0} was elected; see the logs")]
    Elected(ServerId),
}

impl ServerHandle {
    /// Lets `target`, or a voter of the leader's choice, take over. It blocks, and returns the previous
    /// leader and the present one.
    ///
    /// # Errors
    /// If that server does not lead afterwards.
    pub fn transfer_leader(
        &self,
        target: Option<ServerId>,
    ) -> Result<(ServerId, ServerId), TransferFailure> {
        self.try_transfer(target).inspect_err(|failure| {
            log_event!(self.events(), Election, Warning, "No leader transfer: {failure}");
        })
    }

    fn try_transfer(
        &self,
        target: Option<ServerId>,
    ) -> Result<(ServerId, ServerId), TransferFailure> {
        let me = ServerId(self.id());
        let refused = |why| TransferFailure::Refused { target, why };
        let before = self.query_core(move |peer| leader_of(peer, me)).flatten();
        let (previous, epoch) = before.ok_or_else(|| refused(TransferError::NoLeader))?;
        if target == Some(previous) {
            return Ok((previous, previous));
        }
        self.post(Input::Member(member::Input::Transfer { target, is_leaving: false }));
        let outcome = self.poll_core(REQUEST_TIMEOUT, move |peer| {
            let next = leader_of(peer, me).filter(|(_, now)| *now > epoch);
            next.map(|(leader, _)| Ok(leader))
                .or_else(|| peer.member()?.transfer_failure().map(Err))
        });
        let leader = outcome.unwrap_or(Err(TransferError::NoLeader)).map_err(refused)?;
        if leader == previous || target.is_some_and(|target| target != leader) {
            return Err(TransferFailure::Elected(leader));
        }
        Ok((previous, leader))
    }

    /// Lets a follower take over if this server leads. It takes no other role afterwards.
    pub(crate) fn hand_over_before_stop(&self) {
        if self.member().is_none_or(|member| member.leading.is_none()) {
            return;
        }
        self.post(Input::Member(member::Input::Transfer { target: None, is_leaving: true }));
        let failure = self.poll_core(STOP_TIMEOUT, |peer| {
            let member = peer.member()?;
            (!member.is_transferring()).then(|| member.leader().and(member.transfer_failure()))
        });
        if let Some(Some(why)) = failure {
            log_event!(self.events(), Election, Info, "Stopping without a leader transfer: {why}");
        }
    }
}

/// The established leader and its epoch.
fn leader_of(peer: &Peer, me: ServerId) -> Option<(ServerId, Epoch)> {
    let member = peer.member().filter(|member| member.zab_state() == ZabState::Broadcast)?;
    Some((member.learner().map_or(me, |(_, leader)| leader), member.current_epoch()))
}

fn name_of(target: Option<ServerId>) -> String {
    target.map_or("the successor".to_owned(), |id| format!("server {id}"))
}
