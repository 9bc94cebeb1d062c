//! Prints the members of an ensemble as a table.

use admin_types::members::List;
use command_line::{Outcome, Output, escape_controls};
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
        if let Some(problem) = &member.problem {
            output.note(&format!("server {}: {problem}", member.id));
        }
    }
}

pub(crate) fn table(list: &List) -> String {
    let cell = |text: Option<&str>| escape_controls(text.unwrap_or("-"));
    let mut rows =
        vec![["ID", "ROLE", "VOTER", "ZXID", "LAG", "VERSION", "ADDRESS"].map(String::from)];
    rows.extend(list.members.iter().map(|member| {
        [
            member.id.to_string(),
            cell(Some(member.role.name())),
            cell(Some(if member.voter { "yes" } else { "no" })),
            cell(member.zxid.map(|zxid| zxid.to_string()).as_deref()),
            cell(member.lag.map(|lag| lag.to_string()).as_deref()),
            cell(member.version.as_deref()),
            cell(member.address.as_deref()),
        ]
    }));
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let line = |row: &[String; 7]| {
        let cells = row.iter().enumerate().map(|(at, cell)| format!("{cell:0$}  ", width(at)));
        cells.collect::<String>().trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}
