//! `oxkeeper status`

use admin_types::members::{List, Member, Role};
use command_line::survey::{has_quorum, is_serving};
use command_line::{Failure, FailureKind, Outcome, Output, TargetArgs};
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
        let list = target.survey(has_quorum, output).await?;
        let named = if target.prefers_admin() { target.without_servers_variable() } else { target };
        let name = named.name();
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

/// `None` if a quorum is not a simple majority, or a voter's state is unknown.
fn may_fail(list: &List) -> Option<usize> {
    let voters = list.members.iter().filter(|member| member.voter);
    let all = voters.clone().count();
    let up = voters.clone().filter(|member| member.is_up()).count();
    // The others may still hear a member that has just frozen.
    let is_unknown = |it: &Member| it.role == Role::Unknown || it.is_up() && it.problem.is_some();
    let is_known = !voters.clone().any(is_unknown);
    (is_known && !list.has_special_quorum).then(|| up.saturating_sub(all / 2 + 1))
}
