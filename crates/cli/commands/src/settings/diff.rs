//! `oxkeeper settings diff`

use std::collections::BTreeMap;

use admin_types::settings::{ROUTE, Report, differences};
use command_line::{Failure, Outcome, Output, escape_controls};
use config::keys;
use futures_util::future::join_all;
use ops::admin_port::Method;
use serde_json::json;

use super::members::Members;
use super::or_dash;
use crate::table::table;

pub(super) async fn run(members: &Members, output: Output) -> Outcome {
    let ids = members.ids();
    let answers =
        join_all(ids.iter().map(|id| members.ask::<Report>(*id, Method::GET, ROUTE))).await;
    let mut reports = Vec::new();
    let mut failures = Vec::new();
    for answer in answers {
        match answer {
            Ok(report) => reports.push(report),
            Err(failure) => failures.push(failure),
        }
    }
    if reports.is_empty() {
        return Err(failures.swap_remove(0));
    }
    let missing = Vec::from_iter(failures.into_iter().map(|failure| failure.message));
    let settings =
        || reports.iter().flat_map(|report| report.settings.iter().map(|it| (report.server, it)));
    let shared = settings().filter(|(_, setting)| !keys::is_of_host(&setting.key));
    let found =
        differences(shared.map(|(id, setting)| (id, setting.key.clone(), setting.value.clone())));
    let pending: Vec<_> = settings().filter(|(_, setting)| setting.pending.is_some()).collect();

    let mut lines = vec![describe(&found, &reports)];
    for (id, setting) in &pending {
        let value = or_dash(setting.pending.as_deref().unwrap_or_default());
        lines.push(escape_controls(&format!(
            "server {id}: {}: {}={value}",
            setting.state.name(),
            setting.key
        )));
    }
    for report in &reports {
        let error = report.file_error.as_ref();
        lines.extend(error.map(|it| {
            escape_controls(&format!("server {}: its file has an error: {it}", report.server))
        }));
    }
    lines.push(
        "Paths, addresses and ports are not compared, and secrets only as set or unset.".to_owned(),
    );
    let difference = |(key, values)| json!({ "key": key, "values": values, "harm": keys::harm_of_difference(key) });
    let change = |(id, setting): &(i64, _)| json!({ "server": id, "setting": setting });
    let file_errors = reports.iter().filter_map(|it| Some((it.server, it.file_error.as_ref()?)));
    let json = json!({
        "differences": Vec::from_iter(found.iter().map(|(key, values)| difference((key.as_str(), values)))),
        "pending": Vec::from_iter(pending.iter().map(change)),
        "file_errors": BTreeMap::from_iter(file_errors),
        "missing": missing,
    });
    let printed = output.result(lines.join("\n"), &json);

    let harmful =
        Vec::from_iter(found.keys().filter(|key| keys::harm_of_difference(key).is_some()).cloned());
    let mut problems = Vec::from_iter(missing.iter().map(|cause| format!("not compared: {cause}")));
    problems.extend(
        (!harmful.is_empty())
            .then(|| format!("the members should not differ in {}", harmful.join(", "))),
    );
    let broken = reports.iter().filter(|report| report.file_error.is_some());
    problems
        .extend(broken.map(|report| format!("the file of server {} has an error", report.server)));
    if problems.is_empty() { printed.map(|()| 0) } else { Err(Failure::new(problems.join(". "))) }
}

fn describe(found: &BTreeMap<String, BTreeMap<i64, String>>, reports: &[Report]) -> String {
    let ids = Vec::from_iter(reports.iter().map(|report| report.server));
    if found.is_empty() {
        let ids = Vec::from_iter(ids.iter().map(i64::to_string)).join(", ");
        return format!("No running value differs between the servers {ids}.");
    }
    let titles = Vec::from_iter(ids.iter().map(|id| format!("SERVER {id}")));
    let titles: Vec<&str> = ["KEY"]
        .into_iter()
        .chain(titles.iter().map(String::as_str))
        .chain(["A DIFFERENCE"])
        .collect();
    let row = |(key, values): (&String, &BTreeMap<i64, String>)| {
        let values = ids.iter().map(|id| or_dash(values.get(id).map_or("", String::as_str)));
        let harm = keys::harm_of_difference(key).unwrap_or("is harmless");
        [key.as_str()].into_iter().chain(values).chain([harm]).map(str::to_owned).collect()
    };
    table(&titles, found.iter().map(row))
}
