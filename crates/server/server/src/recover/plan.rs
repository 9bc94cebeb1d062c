//! Decides whether a recovery is allowed, and which servers it keeps.

use std::time::SystemTime;

use config::Ensemble;
use membership::quorum::{self, Verifier};
use membership::{Configuration, Member, Membership, Quorum, Role};
use proto::{ServerId, Zxid};
use thiserror::Error;
use zab::election::HistoryEnd;
use zab::integrity::Integrity;
use zab::wire::Status;
use zab::{Epoch, Recovery};

use super::Survivor;
use crate::epoch_clock;

/// What a recovery does to this server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// Whose history continues.
    pub source: Source,
    /// The new epoch and ensemble id.
    pub recovery: Recovery,
    /// The new server list.
    pub list: Membership,
}

/// Whose history continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The history of this server.
    ThisServer,
    /// The history of a server which has been recovered before.
    Recovered(ServerId),
}

/// Why there is no plan.
#[derive(Debug, Error)]
pub enum Refusal {
    /// The ensemble can go on by itself.
    #[error(
        "the old quorum still answers, so there is nothing to recover. Start this server if it is \
         stopped; `oxkeeper member replace` replaces a lost one. If the others have only just \
         failed, try again"
    )]
    QuorumAnswers,
    /// A server may have more data, and cannot take part.
    #[error(
        "the history of server {0} is unknown. Restart it with this release of Oxkeeper, or stop it \
         to leave it out"
    )]
    UnknownHistory(ServerId),
    /// Less is lost on another survivor.
    #[error(
        "server {0} has a newer history. Keep this server running, and run the command on server \
         {0}; or stop server {0} to give up its writes"
    )]
    Behind(ServerId),
    /// There is nothing to continue.
    #[error("this server has no history. Run the command on another survivor, or restore a backup")]
    NoHistory,
    /// The ensemble lives on elsewhere.
    #[error(
        "server {0} has been recovered without this server. Add this one with `oxkeeper member add`; \
         without reconfigEnabled, give all servers the same server.N lines, delete \
         version-2/oxkeeper.members on the survivors, and restart them"
    )]
    LeftOut(ServerId),
    /// This server has been removed from the list, or not yet added.
    #[error("this server is not in its own server list. Run the command on a member")]
    NotListed,
    /// The epochs are used up.
    #[error("no epoch is left above {0}. Export the nodes, and import them into a new ensemble")]
    EpochOverflow(Epoch),
    /// The groups and weights are invalid.
    #[error("{0}")]
    Quorum(#[from] quorum::Error),
}

pub(super) fn choose(
    ensemble: &Ensemble,
    me: ServerId,
    survivors: &[Survivor],
    used: Epoch,
) -> Result<Option<Plan>, Refusal> {
    let old = Configuration::new(ensemble.membership.clone())?;
    let this =
        survivors.iter().find(|survivor| survivor.id == me).ok_or(Refusal::UnknownHistory(me))?;
    let own = known_status(this)?;
    if let Some(plan) = survivors.iter().find_map(|other| join(&ensemble.membership, own, other)) {
        return match plan.source {
            Source::Recovered(by) if !plan.list.members.contains_key(&me) => {
                Err(Refusal::LeftOut(by))
            }
            _ => Ok(Some(plan)),
        };
    }
    if quorum_answers(old.verifier(), survivors) {
        let is_done = Recovery::of(own.ensemble).is_some() && old.list().members.len() == 1;
        return if is_done { Ok(None) } else { Err(Refusal::QuorumAnswers) };
    }
    let mut highest = own.accepted.max(Epoch::of(own.history_end.zxid)).max(used);
    let mut id = own.ensemble;
    for other in survivors {
        let theirs = known_status(other)?;
        let is_newer = (rank(theirs) > rank(own) || own.history_end.zxid == Zxid::ZERO)
            && ![Zxid::ZERO, own.history_end.zxid].contains(&theirs.history_end.zxid);
        if is_newer && !this.disputes(other) {
            return Err(Refusal::Behind(other.id));
        }
        highest = highest.max(theirs.accepted).max(other.awaited_recovery().unwrap_or_default());
        id = id.or(theirs.ensemble);
    }
    if own.history_end.zxid == Zxid::ZERO && own.accepted == Epoch::ZERO {
        return Err(Refusal::NoHistory);
    }
    let index = old.list().members.keys().position(|id| *id == me).ok_or(Refusal::NotListed)?;
    let recovery = Recovery::after(id, highest, index).ok_or(Refusal::EpochOverflow(highest))?;
    let floor = epoch_clock::next_epoch(SystemTime::now(), index, old.list().members.len());
    let recovery = recovery.not_before(floor);
    let mut list = ensemble.membership.clone();
    let survives = |id| survivors.iter().any(|survivor| survivor.id == id);
    if !old.verifier().is_quorum(survives) || old.verifier().weight(me) == 0 {
        list.members.retain(|id, _| survives(*id));
        list.members.values_mut().for_each(|member| member.role = Role::Participant);
        list.quorum = Quorum::Majority { oracle: None };
    }
    if ensemble.reconfig_enabled {
        list.version = recovery.list_version();
    }
    Ok(Some(Plan { source: Source::ThisServer, recovery, list }))
}

/// A history that may have lost its end has not kept all of its epoch, so its last record counts.
fn rank(status: &Status) -> HistoryEnd {
    match status.integrity {
        Integrity::Intact => status.history_end,
        _ => HistoryEnd::of_record(status.history_end.zxid),
    }
}

fn known_status(survivor: &Survivor) -> Result<&Status, Refusal> {
    survivor.status.as_ref().ok_or(Refusal::UnknownHistory(survivor.id))
}

/// The plan to follow `other`, if that server has been recovered and this one has not.
fn join(own_list: &Membership, own: &Status, other: &Survivor) -> Option<Plan> {
    let recovery = Recovery::of(other.status.as_ref()?.ensemble)?;
    let is_new = own.ensemble.is_none() && own.accepted < recovery.epoch();
    if !is_new && !recovery.replaces(own.ensemble, own.accepted) {
        return None;
    }
    let mut list = other.list.clone()?;
    // Each server may have 0.0.0.0 in its own line.
    for member in list.members.values_mut() {
        if let Some(known) = own_list.members.get(&member.id) {
            *member = Member { role: member.role, ..known.clone() };
        }
    }
    Some(Plan { source: Source::Recovered(other.id), recovery, list })
}

/// Whether the ensemble may work without an operator. In a dispute that takes a quorum of witnesses
/// with the same tree.
fn quorum_answers(verifier: &Verifier, survivors: &[Survivor]) -> bool {
    let voters = || survivors.iter().filter(|survivor| verifier.is_voter(survivor.id));
    let is_disputed = voters().any(|one| voters().any(|other| one.disputes(other)));
    // That leader's quorum may be unreachable only from here.
    if !is_disputed && survivors.iter().any(|survivor| survivor.has_leader) {
        return true;
    }
    let witnesses = || voters().filter(|voter| !is_disputed || !voter.is_copy());
    witnesses().any(|one| {
        verifier.is_quorum(|id| {
            witnesses().any(|witness| witness.id == id && witness.may_agree_with(one))
        })
    })
}
