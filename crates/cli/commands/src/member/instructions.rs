//! The steps of a change of members that are left to the operator.

use admin_types::members::List;
use command_line::{Failure, Output, escape_controls};

use super::change::{Change, join};
use super::new_server::NewServer;

/// Prints the configuration of a server that is listed as an observer and does not run yet.
pub(super) fn print_start(new: &NewServer, list: &List, output: Output) -> Result<(), Failure> {
    let line = |id, address: &str| escape_controls(&format!("server.{id}={address}"));
    let servers =
        list.members.iter().filter_map(|member| Some(line(member.id, member.address.as_ref()?)));
    let servers: Vec<String> = servers.collect();
    let settings = [
        format!("tickTime={}", list.tick_time),
        format!("initLimit={}", list.init_limit),
        format!("syncLimit={}", list.sync_limit),
        "reconfigEnabled=true".to_owned(),
        "standaloneEnabled=false".to_owned(),
    ];
    let id = new.id;
    let text = format!(
        "Server {id} is listed as an observer. Start it with {id} in <dataDir>/myid, \
         the security\nsettings of the others, and this zoo.cfg:\n\n  dataDir=/var/lib/zookeeper\n  \
         {}\n  {}\n\nor, in a container:\n\n  ZOO_MY_ID={id} ZOO_SERVERS='{}' ZOO_CFG_EXTRA='{}' \
         oxkeeper server --from-env\n",
        settings.join("\n  "),
        servers.join("\n  "),
        servers.join(" "),
        settings.join(" "),
    );
    // Standard output is one JSON document.
    if output.is_json {
        output.note(&text);
    } else {
        output.result(text, &serde_json::Value::Null)?;
    }
    Ok(())
}

/// A rolling restart may change the voters by one server only, so that the old and the new quorums
/// overlap.
pub(super) fn manual_steps(change: &Change, list: &List) -> Vec<String> {
    let restart = |gone: Option<i64>, new: Option<i64>| {
        let mut ids: Vec<i64> = list.members.iter().map(|member| member.id).chain(new).collect();
        ids.retain(|id| Some(*id) != gone);
        ids.sort_by_key(|id| Some(*id) == list.leader);
        format!(
            "Restart the servers {} in this order. After each, wait until `oxkeeper member list` \
             shows it in sync",
            join(ids.iter())
        )
    };
    let is_down = |id: &i64| list.member(*id).is_some_and(|member| !member.is_up());
    let stop = |id| format!("Stop server {id}, and keep it from starting again");
    let new_id = change.joining.as_ref().map(|new| new.id);
    let reused_id = change.leaving.filter(|id| Some(*id) == new_id);
    let mut steps = Vec::from_iter(reused_id.map(stop));
    if let Some(new) = &change.joining {
        let id = new.id;
        let line = new.line(!new.stays_observer);
        steps.push(format!("Put the line {line} into zoo.cfg on every server"));
        steps.push(format!(
            "On the new host, write {id} to myid in an empty dataDir, start the server with the same \
             zoo.cfg, and wait until `oxkeeper 4lw HOST PORT srvr` shows its Mode"
        ));
        steps.push(restart(reused_id.or(change.leaving.filter(is_down)), None));
    }
    if let Some(id) = change.leaving.filter(|id| reused_id.is_none() && list.member(*id).is_some())
    {
        steps.push(format!("Remove the line server.{id} from zoo.cfg on every other server"));
        steps.push(restart(Some(id), new_id));
        steps.push(stop(id));
    }
    steps
}
