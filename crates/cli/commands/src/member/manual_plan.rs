//! The steps of a change of members by rolling restarts, for an ensemble without `reconfigEnabled`.
//!
//! A rolling restart may change the voters by one server only, so that the old and the new quorums
//! overlap.

use admin_types::members::{List, Member, Roster};
use admin_types::settings::Report;
use command_line::Failure;

use super::change::{Change, join};
use super::new_server::NewServer;

const OR_DYNAMIC: &str = "(or the file of its dynamicConfigFile)";

/// Fails while an earlier change is halfway. `is_done` says that `list` has the change already.
pub(super) fn require_one_list(change: &Change, list: &List, is_done: bool) -> Result<(), Failure> {
    let voters = Vec::from_iter(list.members.iter().filter(|it| it.voter).map(|it| it.id));
    let leaving = change.leaving.and_then(|id| list.member(id));
    let takes_over =
        change.joining.as_ref().zip(leaving).is_some_and(|(new, old)| takes_id(new, old));
    let changed = change.joining.iter().map(|new| new.id).chain(change.leaving);
    let is_in_the_way = |id: i64, roster: &Roster| {
        if is_done {
            return changed.clone().any(|it| roster.has(it) != list.member(it).is_some())
                || (voters.contains(&id) && roster.voters != voters);
        }
        // The successor of a dead voter changes no quorum, but every voter has to learn its address.
        let fits = if takes_over {
            roster.voters.iter().all(|it| list.member(*it).is_some())
        } else {
            roster.voters == voters
        };
        roster.voters.contains(&id) && !fits
    };
    let others = list.other_lists.iter().filter(|(id, roster)| is_in_the_way(**id, roster));
    let others = join(others.map(|(id, _)| id));
    if others.is_empty() {
        return Ok(());
    }
    let advice = if takes_over {
        "Name a server with the longer list in --servers"
    } else {
        "Finish or undo that change, so that all run with one list"
    };
    Err(Failure::new(format!(
        "nothing was changed: an earlier change is not complete. The server list of server {others} \
         differs from this one, which has the servers {}. {advice}",
        join(list.members.iter().map(|it| &it.id))
    )))
}

/// The steps in their order. `settings` are those of a member, if it tells them. `address` has the
/// options that name the ensemble.
pub(super) fn steps(
    change: &Change,
    list: &List,
    settings: Option<&Report>,
    address: &str,
) -> Result<Vec<String>, Failure> {
    let setting = |key: &str| {
        let found = settings?.settings.iter().find(|it| it.key == key && !it.value.is_empty());
        found.map(|it| it.value.as_str())
    };
    let port = setting("clientPort").or(setting("secureClientPort"));
    let joining = change.joining.as_ref().map(|new| new.with_copied_port(port));
    let mut plan =
        Plan { list, members: list.members.clone(), leader: list.leader, steps: Vec::new() };
    let leaving = change.leaving.and_then(|id| list.member(id));
    let is_absent = |member: &&Member| !member.is_up() && Some(member.id) != change.leaving;
    for id in list.members.iter().filter(is_absent).map(|member| member.id) {
        plan.steps.push(format!(
            "Server {id} is not healthy. Start or mend it, and run `oxkeeper member wait-healthy \
             {id} {address}`. If it is lost, replace or remove it first"
        ));
    }
    // The steps below change the running list, so the files must begin with that one.
    if list.has_outdated_files {
        plan.steps.push(format!(
            "zoo.cfg still has the servers from before the recovery. Keep only the server.N lines of {} \
             in zoo.cfg {OR_DYNAMIC} on every server. Then delete version-2/oxkeeper.members in each dataDir",
            join(list.members.iter().map(|member| &member.id))
        ));
    }
    match (&joining, leaving) {
        // With a further voter, the survivors could not restart without a loss of the quorum.
        (Some(new), Some(old)) if takes_id(new, old) => {
            if old.role.has_leader() && old.version.is_none() {
                return Err(Failure::new(format!(
                    "nothing was changed: the leader hears a server {}, but none answers at its listed \
                     address. If that is the new server already, finish the restarts of the others",
                    old.id
                )));
            }
            plan.take_over(new, old, address);
        }
        (new, old)
            if !list.groups.is_empty()
                && (new.as_ref().is_some_and(|it| !it.stays_observer)
                    || old.is_some_and(|it| it.voter)) =>
        {
            return Err(Failure::new(
                "nothing was changed: reconfigEnabled is false, and the voters are in groups. Edit the \
                 lines server.N and group.N on every server, and do a rolling restart",
            ));
        }
        (new, old) => {
            let new_address = new.as_ref().map(address_of);
            if let Some(new) = new.as_ref().filter(|new| list.member(new.id).is_none()) {
                plan.add(new, old);
            }
            if let Some(old) = old {
                let (first_address, address) = (address, new_address.as_deref().unwrap_or(address));
                let preferred = setting("oxkeeper.preferredLeaders").unwrap_or_default();
                if preferred.split(',').any(|id| id.trim().parse() == Ok(old.id)) {
                    plan.steps.push(format!(
                        "Take {} out of oxkeeper.preferredLeaders on every server. Run `oxkeeper \
                         settings reload --all {address}`",
                        old.id
                    ));
                }
                let stays_member = setting("standaloneEnabled") == Some("false");
                if old.voter && plan.voters() == 2 && !stays_member {
                    plan.steps.push(
                        "Put the line standaloneEnabled=false into zoo.cfg on every server, because \
                         only one voter remains"
                            .to_owned(),
                    );
                }
                // Without a login, the user is an administrator only of the server on its own host.
                plan.hand_over(old, first_address);
                plan.remove(old, address);
            }
        }
    }
    Ok(plan.steps)
}

fn takes_id(new: &NewServer, old: &Member) -> bool {
    old.id == new.id || (old.voter && !old.is_up() && !new.stays_observer)
}

/// Only the new server has the new list from the start, so only it can ask every member.
fn address_of(new: &NewServer) -> String {
    format!("--servers {}", new.client_address())
}

struct Plan<'a> {
    list: &'a List,
    /// The server list after the steps so far.
    members: Vec<Member>,
    leader: Option<i64>,
    steps: Vec<String>,
}

impl Plan<'_> {
    fn take_over(&mut self, wanted: &NewServer, old: &Member, address: &str) {
        let (id, new) = (old.id, wanted.with_id(old.id));
        let check = format!("Run `oxkeeper member ok-to-stop {id} --wait {address}`. Then stop");
        let stop = if old.is_up() { &check } else { "Stop" };
        self.steps.push(format!("{stop} server {id}, and keep it from ever starting again"));
        if wanted.id != id {
            self.steps.push(format!(
                "Give the new server the old id {id} instead of {}. With another id, the restart of \
                 a survivor could interrupt the service",
                wanted.id
            ));
        }
        let line = new.line_in(self.list);
        self.steps.push(format!(
            "Put the line {line} into zoo.cfg {OR_DYNAMIC} on every server, in place of the old one. Restart none yet"
        ));
        self.members.retain(|member| member.id != id);
        let is_smooth = can_spare_one(self.voters() + usize::from(!new.stays_observer), 0);
        self.start(&new, is_smooth);
        self.restart(is_smooth, None, &address_of(&new));
    }

    fn add(&mut self, new: &NewServer, leaving: Option<&Member>) {
        let line = new.line_in(self.list);
        self.steps.push(format!(
            "Put the line {line} into zoo.cfg {OR_DYNAMIC} on every server. Restart none yet"
        ));
        let dead = leaving.filter(|old| !old.is_up());
        let dead_voters = usize::from(dead.is_some_and(|old| old.voter));
        let is_smooth = can_spare_one(self.voters(), dead_voters);
        if !self.list.unlisted_followers.contains(&new.id) {
            self.start(new, is_smooth);
        }
        self.restart(is_smooth, dead.map(|old| old.id), &address_of(new));
        self.members.push(Member { id: new.id, voter: !new.stays_observer, ..Member::default() });
    }

    /// A restarted server follows no leader that is missing from its list.
    fn hand_over(&mut self, old: &Member, address: &str) {
        let id = old.id;
        let successor = self.members.iter().find(|it| it.voter && it.id != id).map(|it| it.id);
        if let Some(successor) = successor.filter(|_| old.voter && old.is_up()) {
            let leader =
                *self.leader.insert(self.leader.filter(|it| *it != id).unwrap_or(successor));
            self.steps.push(format!(
                "Server {id} must not lead. Run `oxkeeper member transfer-leader {leader} {address}`"
            ));
        }
    }

    fn remove(&mut self, old: &Member, address: &str) {
        let id = old.id;
        let was_smooth = can_spare_one(self.voters(), usize::from(old.voter && !old.is_up()));
        self.members.retain(|member| member.id != id);
        self.steps.push(format!(
            "Remove the line server.{id} from zoo.cfg {OR_DYNAMIC} on every other server"
        ));
        self.restart(was_smooth && can_spare_one(self.voters(), 0), None, address);
        self.steps.push(format!("Stop server {id}, and keep it from ever starting again"));
    }

    /// Without `is_smooth`, the new server may find a quorum of its list only after the restarts.
    fn start(&mut self, new: &NewServer, is_smooth: bool) {
        let address = new.client_address();
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let host = host.trim_matches(['[', ']']);
        let wait = format!(". Wait until `oxkeeper 4lw {host} {port} srvr` shows its Mode");
        self.steps.push(format!(
            "On the new host, write {id} to myid in an empty dataDir. Start server {id} with the same \
             settings as the others: a copy of their configuration files, and their -D flags{}",
            if is_smooth { &wait } else { "" },
            id = new.id
        ));
    }

    /// Restarts each member but `skipped`. The leader is last, so that it changes only once.
    fn restart(&mut self, is_smooth: bool, skipped: Option<i64>, address: &str) {
        let mut ids = Vec::from_iter(self.members.iter().map(|member| member.id));
        ids.retain(|id| Some(*id) != skipped);
        ids.sort_by_key(|id| Some(*id) == self.leader);
        let wait = |id: &i64| format!("Run `oxkeeper member wait-healthy {id} {address}`");
        if is_smooth {
            self.steps.extend(ids.iter().map(|id| {
                let check = format!("Run `oxkeeper member ok-to-stop {id} --wait {address}`");
                format!("{check}. Restart server {id}. {}", wait(id))
            }));
            return;
        }
        // A restarted server may not find a quorum of its new list until the others have that too.
        let restarts =
            Vec::from_iter(ids.iter().map(|id| format!("Restart server {id}"))).join(". ");
        self.steps.push(format!(
            "Choose a quiet time: too few voters remain for a quorum, so the service can pause. Do \
             not wait between the restarts. {restarts}"
        ));
        self.steps.extend(ids.iter().map(wait));
    }

    fn voters(&self) -> usize {
        self.members.iter().filter(|member| member.voter).count()
    }
}

/// Whether a majority of `voters` is up during a restart, while `dead` of them are down.
fn can_spare_one(voters: usize, dead: usize) -> bool {
    2 * voters.saturating_sub(dead + 1) > voters
}
