//! Merges the events and the slow requests of several servers.

use admin_types::events::{Event, Level};
use admin_types::query::{Query, Topic};
use admin_types::report::Report;
use admin_types::slow::SlowRequest;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::load::Answer;
use crate::{escape_controls, grouped, time_text};

/// Clocks that differ by less are taken to agree, so that the times are those of the servers' logs.
const CLOCK_TOLERANCE_MS: i64 = 500;

pub fn events_query() -> Query {
    Query { topic: Topic::Events, ..Query::default() }
}

/// The events of all servers, oldest first.
pub fn events(answers: &[Answer]) -> Vec<Event> {
    let reports = answers.iter().flat_map(|answer| &answer.report);
    let mut events = Vec::from_iter(reports.flat_map(|report| &report.events).flatten().cloned());
    events.sort_by_key(|event| event.time);
    events
}

pub fn events_json(answers: &[Answer], events: &[Event]) -> Value {
    json!({ "servers": servers_json(answers), "events": events })
}

pub fn event_line(event: &Event) -> String {
    let Event { time, server, kind, level, message, count } = event;
    let level = match level {
        Level::Info => "INFO",
        Level::Warning => "WARN",
        Level::Error => "ERROR",
    };
    let count =
        if *count > 1 { format!(" ({count} like it in that minute)") } else { String::new() };
    escape_controls(&format!(
        "{} server {server} {level:<5} {kind}: {message}{count}",
        time_text(*time)
    ))
}

/// The `rows` slowest requests of all servers, slowest first.
pub fn slow_requests(answers: &[Answer], rows: usize) -> Vec<SlowRequest> {
    let reports = answers.iter().flat_map(|answer| &answer.report).flat_map(|report| &report.slow);
    let mut requests = Vec::from_iter(reports.flat_map(|slow| &slow.requests).cloned());
    requests.sort_by(|one, other| other.total_ms.total_cmp(&one.total_ms));
    requests.truncate(rows);
    requests
}

pub fn slow_json(answers: &[Answer], rows: usize) -> Value {
    json!({ "servers": servers_json(answers), "requests": slow_requests(answers, rows) })
}

/// What a reader has to know about the servers: that some are missing, or their clocks differ.
pub fn remarks(answers: &[Answer]) -> Vec<String> {
    let line = |(names, remark): (String, String)| {
        if names.contains(", ") {
            format!("each of {names} {remark}")
        } else {
            format!("{names} {remark}")
        }
    };
    grouped(answers.iter().filter_map(remark)).into_iter().map(line).collect()
}

/// The server's name, and the rest of a sentence about it.
fn remark(answer: &Answer) -> Option<(String, String)> {
    let id = answer.id.map(|id| format!("server {id} at ")).unwrap_or_default();
    let remark = match answer.report.as_ref().map(|report| report.clock_ahead_ms) {
        Err(why) => format!("is not shown: {why}"),
        Ok(0) => return None,
        Ok(ms) => format!(
            "has a clock that is {:.1} s {} this machine's; its times are corrected by that",
            ms.unsigned_abs() as f64 / 1000.0,
            if ms > 0 { "ahead of" } else { "behind" }
        ),
    };
    Some((format!("{id}{}", answer.address), remark))
}

/// Completes a statement that nothing was found, if a server is missing.
pub fn scope(answers: &[Answer]) -> String {
    match answers.iter().flat_map(|answer| &answer.report).count() {
        count if count == answers.len() => String::new(),
        count => format!(" on {count} of {} servers; the rest is unknown", answers.len()),
    }
}

fn servers_json(answers: &[Answer]) -> Value {
    let server = |Answer { id, address, report }: &Answer| {
        let mut json = json!({ "id": id, "address": address });
        match report {
            Ok(report) => {
                json["clock_ahead_ms"] = report.clock_ahead_ms.into();
                if let Some(slow) = &report.slow {
                    json["threshold_ms"] = slow.threshold_ms.into();
                }
            }
            Err(why) => json["error"] = why.to_string().into(),
        }
        json
    };
    answers.iter().map(server).collect()
}

/// The wall clock, in milliseconds since 1970.
pub fn now_ms() -> i64 {
    Timestamp::now().as_millisecond()
}

/// Corrects the times of a report that has just arrived, so that those of all servers compare.
pub fn by_own_clock(mut report: Report, asked_ms: i64) -> Report {
    let ahead_ms =
        report.time.map_or(0, |time| time.saturating_sub(time.max(asked_ms).min(now_ms())));
    if ahead_ms.saturating_abs() > CLOCK_TOLERANCE_MS {
        report.clock_ahead_ms = ahead_ms;
        let of_events = report.events.iter_mut().flatten().map(|event| &mut event.time);
        let requests = report.slow.iter_mut().flat_map(|slow| &mut slow.requests);
        let times = of_events.chain(requests.map(|request| &mut request.time));
        times.for_each(|time| *time = time.saturating_sub(ahead_ms));
    }
    report
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_clock_does_not_reorder_the_timeline() {
        let answer = |(server, ahead_ms, age_ms): (i64, i64, i64)| {
            let asked_ms = now_ms();
            let (time, kind, message) =
                (asked_ms + ahead_ms - age_ms, String::new(), String::new());
            let events =
                Some(vec![Event { time, server, kind, level: Level::Info, message, count: 1 }]);
            let report = Report { events, time: Some(asked_ms + ahead_ms), ..Report::default() };
            Answer {
                id: Some(server),
                address: String::new(),
                report: Ok(by_own_clock(report, asked_ms)),
            }
        };
        let answers = [(1, -3_600_000, 0), (2, 0, 100_000), (3, 3_600_000, 200_000)].map(answer);
        assert_eq!(Vec::from_iter(events(&answers).iter().map(|it| it.server)), [3, 2, 1]);
        assert_eq!(answers.each_ref().map(|it| remark(it).is_some()), [true, false, true]);
    }
}
