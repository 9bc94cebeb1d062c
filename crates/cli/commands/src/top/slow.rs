//! The slowest requests as text.

use admin_types::slow::{KEPT_MINUTES, SlowRequest};
use command_line::{Failure, escape_controls, time_text};
use ops::reports::incidents::{remarks, scope, slow_requests};
use ops::reports::load::Answer;

use super::table::{List, Row, endpoint, number, who};

const HEADINGS: [&str; 8] =
    ["TOTAL ms", "QUEUE", "LIMIT", "LEADER", "LOG SYNC", "QUORUM", "APPLY", " SEND"];

pub(super) fn lists(answers: &[Answer], rows: usize) -> [List; 2] {
    let server = |answer: &Answer| {
        let report = answer.report.as_ref().ok()?;
        let id = report.server;
        let slow = report.slow.as_ref()?;
        let threshold_ms = slow.threshold_ms;
        let since = slow.started_ms_ago.map(|ms| format!(", since its start {} s ago", ms / 1000));
        let since = since.unwrap_or_default();
        Some(format!(
            "server {id} at {} keeps requests from {threshold_ms} ms{since}",
            answer.address
        ))
    };
    let servers = answers.iter().filter_map(server).chain(remarks(answers));
    let mut requests = Vec::from_iter(slow_requests(answers, rows).iter().map(row));
    if requests.is_empty() {
        let mut reports =
            answers.iter().filter_map(|answer| answer.report.as_ref().ok()?.slow.as_ref());
        let has_started = reports.any(|slow| slow.started_ms_ago.is_some());
        let period = if has_started { ", or since a later start" } else { "" };
        requests.push(
            format!(
                "None in the last {KEPT_MINUTES} minutes{period}{}; --threshold keeps faster ones.",
                scope(answers)
            )
            .into(),
        );
    }
    [
        List {
            name: "SERVER",
            heading: "SERVER".to_owned().into(),
            rows: servers.map(|line| escape_controls(&line).into()).collect(),
        },
        List {
            name: "REQUEST",
            heading: Row {
                wide: format!("{}  REQUEST", HEADINGS.join(" ")),
                narrow: "TOTAL ms  LONGEST STAGE  CLIENT AND REQUEST".to_owned(),
            },
            rows: requests,
        },
    ]
}

fn row(request: &SlowRequest) -> Row {
    let SlowRequest { time, kind, path, client, answered, total_ms, stages } = request;
    let cell = |(ms, heading): (f64, &str)| format!("{:>1$} ", number(ms), heading.len());
    let cells: String =
        [*total_ms].into_iter().chain(stages.values()).zip(HEADINGS).map(cell).collect();
    let path = path.as_ref().map(|path| format!(" {path}")).unwrap_or_default();
    let identities: String =
        client.identities.iter().map(|identity| format!(" {identity}")).collect();
    let request = format!("{kind}{path}{}", if *answered { "" } else { " (unanswered)" });
    let session =
        format!("session {} on {} at {}", client.session, client.server, time_text(*time));
    let stages = stages.values().into_iter().zip(HEADINGS.into_iter().skip(1));
    let (stage_ms, stage) = stages.max_by(|(a, _), (b, _)| a.total_cmp(b)).unwrap_or_default();
    let longest = format!("{:>8} {:>5} {:<8}", number(*total_ms), number(stage_ms), stage.trim());
    Row {
        wide: escape_controls(&format!(
            "{cells} {request} from {}{identities} {session}",
            endpoint(client)
        )),
        narrow: escape_controls(&format!("{longest}  {} {request} {session}", who(client))),
    }
}

/// Fails unless every server that reported `before` has taken the threshold.
pub(super) fn require_confirmed(before: &[Answer], answers: &[Answer]) -> Result<(), Failure> {
    let reasons = Vec::from_iter(answers.iter().filter_map(Answer::problem));
    let all = before.iter().flat_map(|answer| &answer.report).count();
    let done = answers.len() - reasons.len();
    if done >= all {
        Ok(())
    } else {
        Err(Failure::new(format!(
            "{done} of {all} servers have confirmed the threshold. {}",
            ops::said_once(reasons)
        )))
    }
}
