//! `oxkeeper settings diff`

use admin_types::settings::{Comparison, Difference, Pending};
use command_line::{Failure, Outcome, Output, escape_controls};
use serde_json::json;

use super::or_dash;
use crate::table::table;

pub(super) fn show(found: &Comparison, output: Output) -> Outcome {
    let mut lines = vec![describe(found)];
    for Pending { server, setting } in &found.pending {
        let (state, key) = (setting.state.name(), &setting.key);
        let value = or_dash(setting.pending.as_deref().unwrap_or_default());
        lines.push(escape_controls(&format!("server {server}: {state}: {key}={value}")));
    }
    for (id, error) in &found.file_errors {
        lines.push(escape_controls(&format!("server {id}: its file has an error: {error}")));
    }
    lines.push(
        "Paths, addresses and ports are not compared, and secrets only as set or unset.".to_owned(),
    );
    let printed = output.result(lines.join("\n"), &json!(found));

    let mut problems = Vec::from_iter(found.missing.iter().map(|it| format!("not compared: {it}")));
    let harmful = found.differences.iter().filter(|difference| difference.harm.is_some());
    let harmful = Vec::from_iter(harmful.map(|difference| &*difference.key));
    if !harmful.is_empty() {
        problems.push(format!("the members should not differ in {}", harmful.join(", ")));
    }
    let broken = found.file_errors.keys();
    problems.extend(broken.map(|id| format!("the file of server {id} has an error")));
    if problems.is_empty() { printed.map(|()| 0) } else { Err(Failure::new(problems.join(". "))) }
}

fn describe(found: &Comparison) -> String {
    let ids = &found.servers;
    if found.differences.is_empty() {
        let ids = Vec::from_iter(ids.iter().map(i64::to_string)).join(", ");
        return format!("No running value differs between the servers {ids}.");
    }
    let titles = Vec::from_iter(ids.iter().map(|id| format!("SERVER {id}")));
    let titles: Vec<&str> = ["KEY"]
        .into_iter()
        .chain(titles.iter().map(String::as_str))
        .chain(["A DIFFERENCE"])
        .collect();
    let row = |Difference { key, values, harm }: &Difference| {
        let values = ids.iter().map(|id| or_dash(values.get(id).map_or("", String::as_str)));
        let harm = harm.as_deref().unwrap_or("is harmless");
        [key.as_str()].into_iter().chain(values).chain([harm]).map(str::to_owned).collect()
    };
    table(&titles, found.differences.iter().map(row))
}
