//! The parameters of a feed.

use axum::extract::Query;
use axum::http::header::ACCEPT;
use axum::http::{HeaderMap, StatusCode, Uri};
use history::TimedPosition;
use history::json::TYPES;
use jiff::Timestamp;

use crate::http::route_error::RouteError;

const COUNT_MAX: usize = 1000;

/// What a consumer has asked for.
#[derive(Debug)]
pub(super) struct Options {
    pub(super) path: String,
    pub(super) since: Since,
    /// The last change to send.
    pub(super) until: Option<Since>,
    /// The types of change to send; empty for all.
    pub(super) types: Vec<&'static str>,
    /// A name, identity or address of the writer.
    pub(super) user: Option<String>,
    /// A recursive delete is one line.
    pub(super) groups_deletes: bool,
    pub(super) follows: bool,
    pub(super) is_recursive: bool,
    pub(super) with_data: bool,
    pub(super) with_progress: bool,
    /// Begin with the node as the oldest history has it.
    pub(super) with_initial: bool,
    pub(super) is_event_stream: bool,
    /// Send only this many of the newest changes.
    pub(super) last: Option<usize>,
    /// Above this many changes a second, skip to the present.
    pub(super) rate: Option<usize>,
    /// The consumer is not expected to come back for what follows.
    pub(super) records_briefly: bool,
}

/// Where a feed begins or ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Since {
    Oldest,
    Now,
    /// A position, with the time of its transaction or an earlier one, if the consumer knows it.
    Position(TimedPosition),
    /// A time in ms since 1970.
    Time(i64),
}

impl Options {
    pub(super) fn parse(uri: &Uri, headers: &HeaderMap) -> Result<Self, RouteError> {
        let pairs = Query::<Vec<(String, String)>>::try_from_uri(uri);
        let Query(pairs) = pairs.map_err(|error| invalid(error.body_text()))?;
        let accept = headers.get(ACCEPT).and_then(|value| value.to_str().ok());
        let mut options = Options {
            path: "/".to_owned(),
            since: Since::Oldest,
            until: None,
            types: Vec::new(),
            user: None,
            groups_deletes: false,
            follows: false,
            is_recursive: true,
            with_data: false,
            with_progress: false,
            with_initial: false,
            is_event_stream: accept.is_some_and(|types| types.contains("text/event-stream")),
            last: None,
            rate: None,
            records_briefly: false,
        };
        let mut since = None;
        for (name, value) in &pairs {
            match name.as_str() {
                "path" => options.path = path(value)?,
                "since" => since = Some(Since::parse(name, value)?),
                "until" => options.until = Some(Since::parse(name, value)?),
                "type" => {
                    options.types = value.split(',').map(change_type).collect::<Result<_, _>>()?
                }
                "user" => options.user = Some(value.clone()),
                "group" => options.groups_deletes = flag(name, value)?,
                "follow" => options.follows = flag(name, value)?,
                "recursive" => options.is_recursive = flag(name, value)?,
                "data" => options.with_data = flag(name, value)?,
                "progress" => options.with_progress = flag(name, value)?,
                "initial" => options.with_initial = flag(name, value)?,
                "last" => options.last = Some(count(name, value)?),
                "rate" => options.rate = Some(count(name, value)?),
                _ => {
                    return Err(invalid(format!(
                        "unknown parameter {name:?}; there are path, since, until, follow, type, \
                         user, data, recursive, progress, initial, last, group and rate"
                    )));
                }
            }
        }
        // A browser reconnects with its first URL, and with this header.
        if let Some(id) = headers.get("last-event-id").filter(|id| !id.is_empty()) {
            since = Some(Since::parse("Last-Event-ID", id.to_str().unwrap_or_default())?);
        }
        options.since = since.unwrap_or(if options.follows { Since::Now } else { Since::Oldest });
        options.with_initial &= options.since == Since::Oldest;
        if options.follows && options.until.is_some() {
            return Err(invalid("until cannot be used with follow".to_owned()));
        }
        if matches!((options.since, options.until), (Since::Time(since), Some(Since::Time(until))) if until < since)
        {
            return Err(invalid("until is before since; swap them".to_owned()));
        }
        if options.user.as_deref() == Some("") {
            return Err(invalid(
                "user is empty; give a name, an identity or an address".to_owned(),
            ));
        }
        if options.groups_deletes && options.last.is_none() {
            return Err(invalid("group needs last".to_owned()));
        }
        match (options.follows, options.last, options.rate) {
            (true, Some(_), _) => {
                return Err(invalid("last cannot be used with follow".to_owned()));
            }
            (false, _, Some(_)) => return Err(invalid("rate needs follow=true".to_owned())),
            (_, last, rate) => options.records_briefly = last.or(rate).is_some(),
        }
        Ok(options)
    }
}

impl Since {
    fn parse(name: &str, text: &str) -> Result<Self, RouteError> {
        let since = match text {
            "oldest" => Some(Since::Oldest),
            "now" => Some(Since::Now),
            _ => TimedPosition::parse(text, time_ms).map(Since::Position),
        };
        since.or_else(|| time_ms(text).or_else(|| ago_ms(text)).map(Since::Time)).ok_or_else(|| {
            invalid(format!(
                "{name} is {text:?}, but must be a position (0x1a:2@1772357467455), a zxid (0x1a or \
                 26), a time (2026-03-01T09:30:00Z), an age (5m), oldest or now"
            ))
        })
    }
}

fn time_ms(text: &str) -> Option<i64> {
    // An unescaped `+` of a time zone arrives as a space.
    let time = text.replace(' ', "+").parse().or_else(|_| text.parse::<Timestamp>());
    time.ok().map(Timestamp::as_millisecond)
}

fn ago_ms(text: &str) -> Option<i64> {
    let age_ms = ops::values::duration_with_unit(text).ok()?.as_millis();
    Some(server::control::wall_ms() - i64::try_from(age_ms).ok()?)
}

fn path(text: &str) -> Result<String, RouteError> {
    let path = text.strip_suffix('/').filter(|rest| rest.len() > 1).unwrap_or(text);
    if proto::path::is_valid(path) {
        Ok(path.to_owned())
    } else {
        Err(invalid(format!("path is {text:?}, but must be a znode path such as /app")))
    }
}

fn change_type(text: &str) -> Result<&'static str, RouteError> {
    let known = TYPES.into_iter().find(|name| name.eq_ignore_ascii_case(text.trim()));
    known.ok_or_else(|| invalid(format!("type is {text:?}, but must be of {}", TYPES.join(", "))))
}

fn count(name: &str, value: &str) -> Result<usize, RouteError> {
    let count = value.parse().ok().filter(|count| (1..=COUNT_MAX).contains(count));
    count.ok_or_else(|| invalid(format!("{name} is {value:?}, but must be from 1 to {COUNT_MAX}")))
}

fn flag(name: &str, value: &str) -> Result<bool, RouteError> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "1" | "" => Ok(true),
        "false" | "0" => Ok(false),
        _ => Err(invalid(format!("{name} is {value:?}, but must be true or false"))),
    }
}

fn invalid(message: String) -> RouteError {
    RouteError::new(StatusCode::BAD_REQUEST, message)
}
