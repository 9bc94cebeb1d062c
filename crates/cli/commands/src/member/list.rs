//! Prints the members of an ensemble as a table.

use admin_types::members::{Health, List, Member};
use command_line::{Outcome, Output};
use serde_json::json;

pub(super) fn print(list: &List, output: Output) -> Outcome {
    output.result(table(list), &json!(list))?;
    note_problems(list, output);
    Ok(0)
}

pub(crate) fn note_problems(list: &List, output: Output) {
    if output.is_json {
        return;
    }
    for member in &list.members {
        if let Some(problem) = member.problem.as_ref().or(member.wait_reason.as_ref()) {
            output.note(&format!("server {}: {problem}", member.id));
        } else if let Some(reason) = &member.reason
            && member.role.has_leader()
            && member.health == Health::Unhealthy
        {
            output.note(&format!("server {} is not healthy: {reason}", member.id));
        }
    }
}

pub(crate) fn table(list: &List) -> String {
    let cell = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let row = |member: &Member| {
        vec![
            member.id.to_string(),
            member.role.name().to_owned(),
            if member.voter { "yes" } else { "no" }.to_owned(),
            cell(member.zxid.map(|zxid| zxid.to_string())),
            cell(member.lag.map(|lag| lag.to_string())),
            cell(member.version.clone()),
            cell(member.address.clone()),
        ]
    };
    let titles = ["ID", "ROLE", "VOTER", "ZXID", "LAG", "VERSION", "ADDRESS"];
    crate::table::table(&titles, list.members.iter().map(row))
}
