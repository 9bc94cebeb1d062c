//! `oxkeeper status`

mod client_ports;

use admin_types::members::{List, Member, Role};
use command_line::{Failure, FailureKind, Outcome, Output, Target, TargetArgs};
use serde_json::json;

use crate::member::list;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Exit code: 0 if the ensemble has a quorum, otherwise 1.

Examples:
  oxkeeper status
  oxkeeper status --servers zk1:2181,zk2:2181 --json")]
pub struct Args {
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let target = if target.prefers_admin() {
            target.by_admin_port().await?
        } else {
            target.by_servers().await?
        };
        let name = target.name();
        let list = list_of(&target, output).await?;
        let has_quorum = has_quorum(&list);
        let may_fail = may_fail(&list);
        let voters = list.members.iter().filter(|member| member.voter);
        let all = voters.clone().count();
        let up = voters.filter(|member| is_serving(member)).count();
        let state = match (has_quorum, list.leader) {
            // Without a quorum, a client port does not tell the server list.
            (false, _) if list.tick_time == 0 && up == 0 => {
                "No quorum: none of the named servers is serving".to_owned()
            }
            (false, _) if list.tick_time == 0 => {
                format!("No quorum: {up} of {all} voters are serving")
            }
            (false, _) => format!(
                "No quorum: {up} of {all} voters are serving, as far as server {} can see",
                list.server
            ),
            (true, None) if list.standalone => "Standalone server".to_owned(),
            (true, None) => format!("Leader: unknown. {up} of {all} voters are known to serve"),
            (true, Some(leader)) => {
                format!("Leader: server {leader}. {up} of {all} voters are serving")
            }
        };
        let reserve =
            may_fail.filter(|_| has_quorum).map(|count| format!("; {count} more may fail"));
        let text = format!("{state}{}.\n{}", reserve.unwrap_or_default(), list::table(&list));
        let json = json!({
            "servers": name, "quorum": has_quorum, "standalone": list.standalone,
            "leader": list.leader.filter(|_| has_quorum), "may_fail": may_fail, "members": list.members,
        });
        let printed = output.result(text, &json);
        list::note_problems(&list, output);
        if !has_quorum {
            let text = format!("{name} has no quorum; `oxkeeper doctor` looks for the cause");
            return Err(Failure::new(text).with_kind(FailureKind::NoQuorum));
        }
        printed.map(|()| 0)
    }
}

/// A server sees members that this machine may not reach. Java servers, and those without an admin
/// port, are asked one by one.
async fn list_of(target: &Target, output: Output) -> Result<List, Failure> {
    let from_admin = async {
        let admin = target.admin().await?;
        let mut list: List = admin.get_json("/members", &[]).await?;
        for member in &mut list.members {
            if member.is_silent && member.role == Role::Unknown {
                member.role = Role::Unreachable;
            }
        }
        Ok::<List, Failure>(list)
    };
    // By default, another program may have the admin port.
    let asked = if target.is_default() { Err(Failure::new("")) } else { from_admin.await };
    match asked {
        Ok(list) if has_quorum(&list) || target.prefers_admin() => Ok(list),
        Err(failure) if target.prefers_admin() => Err(failure),
        asked => {
            // The server that has answered may be the one that is cut off.
            let port = target.client_port(output).await?;
            let seen = client_ports::list(&port, asked.as_ref().ok(), output).await;
            match (asked, seen) {
                (Ok(_), Ok(seen)) if has_quorum(&seen) => Ok(seen),
                (asked, seen) => asked.or(seen),
            }
        }
    }
}

fn is_serving(member: &Member) -> bool {
    matches!(member.role, Role::Leader | Role::Follower | Role::Standalone)
}

/// A leader that has just lost its followers still calls itself one.
fn has_quorum(list: &List) -> bool {
    let voters = list.members.iter().filter(|member| member.voter);
    let all = voters.clone().count();
    let up = voters.filter(|member| member.is_up()).count();
    if list.standalone {
        list.members.iter().any(is_serving)
    } else {
        (list.leader.is_some() || list.members.iter().any(is_serving))
            && (2 * up > all || list.has_special_quorum)
    }
}

/// `None` if a quorum is not a simple majority, or a voter's state is unknown.
fn may_fail(list: &List) -> Option<usize> {
    let voters = list.members.iter().filter(|member| member.voter);
    let all = voters.clone().count();
    let up = voters.filter(|member| is_serving(member)).count();
    let is_known = list.members.iter().all(|member| !member.voter || member.role != Role::Unknown);
    (is_known && !list.has_special_quorum).then(|| up.saturating_sub(all / 2 + 1))
}
