//! Makes the ensemble's list equal to a given one, one server at a time.

use admin_types::members::{List, Member};
use command_line::prompt::confirm;
use command_line::{Failure, Outcome, Output};

use super::change::{Change, join, print_summary};
use super::ensemble::Ensemble;
use super::new_server::NewServer;

/// The version of a list that no leader has confirmed.
const UNCONFIRMED: u64 = 0;

#[derive(Debug, clap::Args)]
pub(super) struct Apply {
    /// All servers, each as server.ID=HOST:2888:3888;2181
    #[arg(required = true, value_name = "SERVERS")]
    lines: Vec<String>,
    /// Add none: for the time before the new servers exist, or the old ones are stopped
    #[arg(long)]
    remove_only: bool,
    /// Succeed without a change if no member of an ensemble answers for 20 seconds
    #[arg(long)]
    if_running: bool,
    /// Do not ask before removing most of the voters
    #[arg(long, short)]
    yes: bool,
}

impl Apply {
    pub async fn run(&self, ensemble: &mut Ensemble, output: Output) -> Outcome {
        let wanted = self.wanted()?;
        let mut is_changed = false;
        let mut is_agreed = self.yes || self.is_chart_hook();
        loop {
            let list = match self.confirmed_list(ensemble).await {
                Ok(list) => list,
                Err(problem) if self.if_running && !is_changed => {
                    if ensemble.retry(&problem.message).await.is_ok() {
                        continue;
                    }
                    let text = format!("Nothing was changed: {}", problem.message);
                    output.result(text, &serde_json::json!({ "changed": false }))?;
                    return Ok(0);
                }
                Err(problem) => {
                    ensemble.wait(&problem.message).await?;
                    continue;
                }
            };
            if !list.reconfig_enabled || list.standalone {
                let reason = "this needs reconfigEnabled=true and standaloneEnabled=false";
                return Err(Failure::new(format!("nothing was changed: {reason}")));
            }
            wanted.iter().try_for_each(|new| new.check_role(&list))?;
            if !is_changed && let Some((plan, is_most)) = plan(&wanted, &list, self.remove_only) {
                let plan = format!("on {}, {plan}", ensemble.name);
                if is_most && !is_agreed {
                    confirm(&format!("{plan}{}", self.quoting_hint())).await?;
                    is_agreed = true;
                    // The list may have changed meanwhile.
                    continue;
                }
                output.note(&plan);
            }
            let Some(change) = next(&wanted, &list, self.remove_only) else {
                return print_summary(&list, is_changed, None, output);
            };
            output.note(&match &change.joining {
                Some(new) => format!("adding server {}", new.id),
                None => format!("removing server {}", change.leaving.unwrap_or_default()),
            });
            is_changed |= change.take_steps(ensemble, output, false).await?.1;
        }
    }

    /// The hook with which every released Helm chart scales down, to a `replicaCount` that the user
    /// has set. A list that a shell has cut has no client port at its end.
    fn is_chart_hook(&self) -> bool {
        self.remove_only && self.if_running && self.lines.iter().all(|line| line.contains(';'))
    }

    fn quoting_hint(&self) -> &'static str {
        if self.lines.last().is_some_and(|line| line.contains(':') && !line.contains(';')) {
            " (a shell ends the command at a semicolon: put each server in quotes)"
        } else {
            ""
        }
    }

    fn wanted(&self) -> Result<Vec<NewServer>, Failure> {
        let mut wanted: Vec<NewServer> = Vec::new();
        for line in self.lines.iter().flat_map(|lines| lines.split_whitespace()) {
            if !line.contains('=') {
                return Err(Failure::new(format!("{line:?} has no id; write server.ID={line}")));
            }
            let new = NewServer::parse(&[line.to_owned()], &[])?;
            if wanted
                .iter()
                .any(|other| other.id == new.id || other.peer_address == new.peer_address)
            {
                return Err(Failure::new(format!("{line:?} repeats an id or an address")));
            }
            wanted.push(new);
        }
        if wanted.iter().any(|server| !server.stays_observer) {
            Ok(wanted)
        } else {
            Err(Failure::new("the list has no voter"))
        }
    }

    /// A new or returning server answers with its own list, which may not be the ensemble's.
    async fn confirmed_list(&self, ensemble: &mut Ensemble) -> Result<List, Failure> {
        let list = ensemble.newest_list().await?;
        let has_run = list.version() != UNCONFIRMED || !list.reconfig_enabled || list.standalone;
        // Having nothing to remove must not block the repair of an ensemble without a quorum.
        if has_run && (list.leader.is_some() || self.remove_only || list.standalone) {
            Ok(list)
        } else {
            Err(Failure::new("the servers have not elected a leader"))
        }
    }
}

/// What would be removed, if anything, and whether that is most of the voters.
fn plan(wanted: &[NewServer], list: &List, remove_only: bool) -> Option<(String, bool)> {
    let is_unwanted = |member: &&Member| wanted.iter().all(|new| new.id != member.id);
    let leaving: Vec<_> = list.members.iter().filter(is_unwanted).collect();
    let voters = list.members.iter().filter(|member| member.voter).count();
    let lost = leaving.iter().filter(|member| member.voter).count();
    let added = wanted.iter().filter(|new| !remove_only && list.member(new.id).is_none()).count();
    let plan = format!(
        "the new list removes {lost} of {voters} voters and {} observers (server {}), and adds \
         {added} servers",
        leaving.len() - lost,
        join(leaving.iter().map(|member| &member.id))
    );
    (!leaving.is_empty()).then_some((plan, 2 * lost > voters))
}

/// Servers that are down leave first, and running ones only after the new ones have joined. So each
/// step has as many running voters as possible.
fn next(wanted: &[NewServer], list: &List, remove_only: bool) -> Option<Change> {
    let is_unwanted = |member: &&Member| wanted.iter().all(|new| new.id != member.id);
    let unwanted = list.members.iter().filter(is_unwanted);
    let leaving =
        unwanted.min_by_key(|member| (member.is_up(), Some(member.id) == list.leader, -member.id));
    let is_missing = |new: &&NewServer| {
        list.member(new.id).is_none_or(|listed| {
            listed.peer_address() != new.peer_address || !listed.voter && !new.stays_observer
        })
    };
    let joining = wanted.iter().find(is_missing).filter(|_| !remove_only);
    match (joining, leaving) {
        (Some(new), _) if leaving.is_none_or(Member::is_up) => {
            Some(Change { joining: Some(new.clone()), leaving: None })
        }
        _ => leaving.map(|member| Change { joining: None, leaving: Some(member.id) }),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The next change, as a positive id that joins or a negative one that leaves.
    fn step(roles: &[&str], wanted: &[i64], remove_only: bool) -> Option<i64> {
        let member = |(id, role): (i64, &&str)| {
            let address = format!("zk{id}:2888:3888:participant;2181");
            json!({ "id": id, "address": address, "voter": *role != "observer", "role": role })
        };
        let leader = roles.iter().position(|role| *role == "leader").map(|at| at + 1);
        let list = json!({
            "server": 1, "standalone": false, "leader": leader, "reconfig_enabled": true,
            "config_version": "0x1", "tick_time": 1, "init_limit": 1, "sync_limit": 1,
            "members": (1..).zip(roles).map(member).collect::<Vec<_>>(),
        });
        let servers = wanted.iter().map(|id| format!("server.{id}=zk{id}")).collect();
        let wanted =
            Apply { lines: servers, remove_only, if_running: false, yes: false }.wanted().unwrap();
        let change = next(&wanted, &serde_json::from_value(list).unwrap(), remove_only)?;
        change.joining.map(|new| new.id).or(change.leaving.map(|id| -id))
    }

    #[test]
    fn dead_servers_leave_first_and_the_leader_last() {
        assert_eq!(step(&["follower", "unreachable", "leader"], &[1, 4], false), Some(-2));
        assert_eq!(step(&["follower", "follower", "leader"], &[1, 4], false), Some(4));
        assert_eq!(step(&["follower", "follower", "leader"], &[1, 4], true), Some(-2));
        assert_eq!(step(&["leader", "observer"], &[1, 2], false), Some(2));
        assert_eq!(step(&["leader", "unreachable"], &[1, 2], false), None);
    }

    #[test]
    fn an_ambiguous_list_is_refused() {
        for (servers, reason) in [
            ("zk1", "has no id"),
            ("server.1=a server.1=b", "repeats"),
            ("server.1=a server.2=a", "repeats"),
            ("server.1=a:1:2:observer", "no voter"),
            (" ", "no voter"),
        ] {
            let servers = vec![servers.to_owned()];
            let apply = Apply { lines: servers, remove_only: false, if_running: false, yes: false };
            assert!(apply.wanted().unwrap_err().message.contains(reason), "{apply:?}");
        }
    }
}
