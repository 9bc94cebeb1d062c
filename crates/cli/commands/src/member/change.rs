//! Adds, removes and replaces servers. Each step is derived from the present list, so that an
//! interrupted change can be continued.

use admin_types::members::{List, Member, Role};
use command_line::{Failure, Outcome, Output};
use serde_json::json;

use super::ensemble::Ensemble;
use super::new_server::NewServer;
use super::{instructions, manual_plan};

/// A server that is at most this many transactions behind has caught up.
const LAG_MAX: u64 = 1000;

pub(super) struct Change {
    pub joining: Option<NewServer>,
    pub leaving: Option<i64>,
}

#[derive(Debug, PartialEq, Eq)]
enum Step {
    Done,
    AddObserver,
    Wait(String),
    /// The leader does not count an observer towards the new quorum, but it counts an unlisted
    /// follower. So an observer that this quorum needs leaves the list for a moment.
    Unlist(i64),
    TransferLeader,
    Finish,
}

impl Change {
    pub async fn run(&self, ensemble: &mut Ensemble, output: Output) -> Outcome {
        let list = ensemble.list().await?;
        if list.standalone {
            let advice = "restart it with standaloneEnabled=false, reconfigEnabled=true and a \
                          server.N line for itself";
            return Err(Failure::new(format!("this server is standalone; {advice}")));
        }
        if let Some(new) = self.joining.as_ref().filter(|new| self.leaving != Some(new.id)) {
            new.check_role(&list)?;
        }
        if let Some(holder) = self.holder_of_new_address(&list) {
            return Err(Failure::new(format!(
                "nothing was changed: server {holder} has that address already. If it is the new \
                 server, which has taken over that id, restart the servers that still have its old \
                 line. Otherwise give the new server another address"
            )));
        }
        if !list.reconfig_enabled {
            manual_plan::require_one_list(self, &list, self.next(&list, false)? == Step::Done)?;
        }
        if !list.reconfig_enabled && self.next(&list, false)? != Step::Done {
            let settings = ensemble.settings().await;
            let steps = manual_plan::steps(self, &list, settings.as_ref(), &ensemble.address)?;
            let numbered: Vec<_> =
                (1..).zip(&steps).map(|(at, step)| format!("{at}. {step}")).collect();
            // The failure must be reported even if nobody reads the steps.
            let _ =
                output.result(numbered.join("\n"), &json!({ "changed": false, "steps": steps }));
            return Err(Failure::new("nothing was changed, because reconfigEnabled is false"));
        }
        if self.next(&list, false)? != Step::Done {
            let joining = self.joining.iter().map(|new| format!("adding server {}", new.id));
            let steps: Vec<_> =
                joining.chain(self.leaving.map(|id| format!("removing server {id}"))).collect();
            output.note(&format!("on {}: {}", ensemble.name, steps.join(", ")));
        }
        let (list, is_changed) = self.take_steps(ensemble, output, true).await?;
        print_summary(&list, is_changed, self.leaving, output)
    }

    /// The final list, and whether it took a step to get there. With `explains_start` it prints
    /// how to start a new server.
    pub async fn take_steps(
        &self,
        ensemble: &mut Ensemble,
        output: Output,
        mut explains_start: bool,
    ) -> Result<(List, bool), Failure> {
        let mut is_changed = false;
        let mut is_unlisted = false;
        let mut has_tried_transfer = false;
        loop {
            let list = ensemble.list().await?;
            if list.leader.is_none() {
                ensemble.retry("there is no leader; start the voters that are down").await?;
                continue;
            }
            let step = match self.next(&list, is_unlisted) {
                // Servers rejoin for a moment after a step.
                Err(refusal) if is_changed => {
                    ensemble.retry(&refusal.message).await?;
                    continue;
                }
                step => step?,
            };
            let new = self.joining.as_ref();
            let is_absent = |new: &NewServer| {
                list.member(new.id).is_some_and(|member| {
                    member.version.is_none() && !member.voter && member.role != Role::Looking
                })
            };
            match step {
                Step::Done => return Ok((list, is_changed)),
                Step::AddObserver => {
                    ensemble.reconfig(&list, new.map(|new| new.line(false)), None).await?;
                }
                Step::Wait(progress) => {
                    if let Some(new) =
                        new.filter(|new| is_absent(new) && std::mem::take(&mut explains_start))
                    {
                        let settings = ensemble.settings().await;
                        // A closed pipe must not end the change halfway.
                        let _ = instructions::print_start(new, &list, settings, output);
                    }
                    ensemble.wait(&progress).await?;
                }
                Step::Unlist(id) => {
                    is_unlisted = true;
                    ensemble.reconfig(&list, None, Some(id)).await?;
                }
                Step::TransferLeader if !std::mem::replace(&mut has_tried_transfer, true) => {
                    output.note(&match ensemble.transfer_leader(None).await {
                        Ok((_, leader)) => format!("server {leader} has taken over as the leader"),
                        Err(failure) => format!("no leader transfer: {}", failure.message),
                    });
                }
                Step::TransferLeader | Step::Finish => {
                    let joining = new.map(|new| new.line(!new.stays_observer));
                    ensemble.reconfig(&list, joining, self.other_leaving(&list)).await?;
                }
            }
            is_changed = true;
        }
    }

    /// The member with another id that runs at the new server's address. A plan gives the id of a dead
    /// voter to its successor.
    fn holder_of_new_address(&self, list: &List) -> Option<i64> {
        let new = self.joining.as_ref()?;
        let holds = |it: &&Member| it.id != new.id && it.peer_address() == new.peer_address;
        let holder = list.members.iter().find(holds)?;
        // A dead server may be replaced on its own host.
        (Some(holder.id) != self.leaving || holder.role != Role::Unreachable).then_some(holder.id)
    }

    /// The server that goes, if it is listed and does not just move to another address.
    fn other_leaving(&self, list: &List) -> Option<i64> {
        let is_other = |id: &i64| self.joining.as_ref().is_none_or(|new| new.id != *id);
        self.leaving.filter(|id| is_other(id) && list.member(*id).is_some())
    }

    fn next(&self, list: &List, is_unlisted: bool) -> Result<Step, Failure> {
        let leaving = self.other_leaving(list);
        let stay: Vec<&Member> = list
            .members
            .iter()
            .filter(|member| member.voter && Some(member.id) != self.leaving)
            .collect();
        let finish = if leaving.is_some() && leaving == list.leader {
            Step::TransferLeader
        } else {
            Step::Finish
        };
        let Some(new) = &self.joining else {
            return leaving.map_or(Ok(Step::Done), |_| check_quorum(&stay, 0).map(|()| finish));
        };
        let votes = usize::from(!new.stays_observer);
        let listed = match list.member(new.id) {
            None if self.leaving.is_some() && leaving.is_none() && self.leaving != Some(new.id) => {
                return Err(Failure::new("the server to replace is not listed; use `member add`"));
            }
            None if is_unlisted => return Ok(finish),
            None => return check_quorum(&stay, votes).map(|()| Step::AddObserver),
            Some(listed) => listed,
        };
        if listed.peer_address() != new.peer_address {
            let id = new.id;
            let address = listed.peer_address();
            if self.leaving != Some(id) {
                return Err(Failure::new(format!(
                    "server {id} exists at {address}; choose another id, or use `member replace`"
                )));
            }
            if listed.role.has_leader() {
                return Err(Failure::new(format!(
                    "server {id} still runs, and is listed at {address}; stop it, or give the new one \
                     another id. If it is the new one already, finish the restarts of the others"
                )));
            }
            return check_quorum(&stay, 0).map(|()| Step::AddObserver);
        }
        let id = new.id;
        if listed.voter {
            match &listed.role {
                // It has lost its data, and comes back at the same address.
                Role::Unreachable if self.leaving == Some(id) => {
                    return check_quorum(&stay, 0).map(|()| Step::AddObserver);
                }
                Role::Looking => return Ok(Step::Wait(format!("server {id} is synchronizing"))),
                _ => {}
            }
            return leaving.map_or(Ok(Step::Done), |_| check_quorum(&stay, 0).map(|()| finish));
        }
        Ok(match (&listed.role, listed.lag) {
            (Role::Observer, Some(lag)) if lag > LAG_MAX => {
                Step::Wait(format!("server {id} is {lag} transactions behind"))
            }
            (Role::Observer, _) if new.stays_observer && leaving.is_none() => Step::Done,
            (Role::Observer, _) => {
                check_quorum(&stay, votes)?;
                let up = stay.iter().filter(|member| member.is_up()).count();
                if 2 * up > stay.len() + votes { finish } else { Step::Unlist(id) }
            }
            (Role::Looking | Role::Follower, _) => {
                Step::Wait(format!("server {id} is synchronizing"))
            }
            _ => Step::Wait(format!("waiting for server {id} to start")),
        })
    }
}

pub(super) fn print_summary(
    list: &List,
    is_changed: bool,
    left: Option<i64>,
    output: Output,
) -> Outcome {
    let voters: Vec<i64> =
        list.members.iter().filter(|member| member.voter).map(|member| member.id).collect();
    let summary = if is_changed { "Done" } else { "Nothing to do" };
    let mut text = format!("{summary}. The voters are {}", join(voters.iter()));
    if let Some(id) = left.filter(|id| is_changed && list.member(*id).is_none()) {
        text += &format!(". Server {id} can be stopped");
    }
    let result = json!({ "changed": is_changed, "voters": voters, "members": list.members });
    output.result(text, &result)?;
    Ok(0)
}

/// Whether these voters and `new` running ones have a quorum.
fn check_quorum(voters: &[&Member], new: usize) -> Result<(), Failure> {
    let down: Vec<i64> =
        voters.iter().filter(|member| !member.is_up()).map(|member| member.id).collect();
    let count = voters.len() + new;
    let up = voters.len() + new - down.len();
    match count {
        0 => Err(Failure::new("refused: no voter would remain, so there would be no quorum")),
        _ if 2 * up > count => Ok(()),
        _ => Err(Failure::new(format!(
            "refused: the quorum would be lost. It needs {} of {count} voters, and only {up} would \
             be up. First start or remove server {}",
            count / 2 + 1,
            join(down.iter())
        ))),
    }
}

pub(super) fn join<'a>(ids: impl Iterator<Item = &'a i64>) -> String {
    ids.map(i64::to_string).collect::<Vec<_>>().join(", ")
}
