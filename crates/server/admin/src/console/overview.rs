//! `GET /api/ensemble`. All open consoles share one answer, so their number costs nothing.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use net::names_oxkeeper;
use serde_json::{Value, json};
use server::control::{Counters, ServerHandle, wall_ms};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

use crate::context::Admin;
use crate::http::route_error::{RouteError, json_response};
use crate::members::list::to_json;
use crate::members::survey::{Survey, survey};

const AGE_MAX: Duration = Duration::from_secs(1);

/// The last answer, and when it was complete.
#[derive(Default)]
pub(crate) struct Overview(Arc<Mutex<Option<(Instant, Value)>>>);

impl Overview {
    /// Drops the shared answer, after a change that its caller expects to see.
    pub(crate) async fn forget(&self) {
        *self.0.lock().await = None;
    }
}

pub(super) async fn get(State(admin): State<Arc<Admin>>) -> Result<Response, RouteError> {
    let mut last = admin.overview.0.clone().lock_owned().await;
    if let Some((_, answer)) = last.as_ref().filter(|(made, _)| made.elapsed() < AGE_MAX) {
        return Ok(json_response(answer));
    }
    let ask = async move {
        let time_ms = wall_ms();
        let survey = survey(&admin.server, None).await?;
        spawn_blocking(move || {
            let mut answer = describe(&admin.server, &survey);
            answer["name"] = name(&admin.server, &answer["members"]).into();
            answer["time"] = time_ms.into();
            json_response(&last.insert((Instant::now(), answer)).1)
        })
        .await
    };
    // The answer is completed for the next caller, even if this one disconnects.
    let answer = tokio::spawn(ask).await.and_then(|answer| answer);
    answer.map_err(|error| RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, error))
}

/// The list, with the implementation and the counters of each member.
fn describe(server: &ServerHandle, survey: &Survey) -> Value {
    let mut answer = to_json(server, &survey.list);
    for (index, member) in survey.list.members.iter().enumerate() {
        let counters = if member.id == survey.list.server {
            Some(Counters::read(server))
        } else {
            let state = survey.answers.get(&member.id).and_then(|answer| answer.as_ref().ok());
            state.and_then(|state| Counters::parse(&state.text))
        };
        let name = |version| if names_oxkeeper(version) { "oxkeeper" } else { "java" };
        let row = &mut answer["members"][index];
        row["implementation"] = json!(member.version.as_deref().map(name));
        row["counters"] = json!(counters);
    }
    answer
}

/// The first `ensembleAuthName`, or else the members' hosts. Behind a forwarded port, the browser's
/// address does not tell one ensemble from another.
fn name(server: &ServerHandle, members: &Value) -> String {
    let config = server.config();
    if let Some(name) = config.auth.ensemble_names.iter().flatten().find(|name| !name.is_empty()) {
        return name.clone();
    }
    let own_host = || {
        let entry = server.environment().into_iter().find(|(key, _)| *key == "host.name");
        entry.map(|(_, host)| host).unwrap_or_default()
    };
    let host = |member: &Value| {
        let listed = member["address"].as_str().and_then(first_host);
        listed.filter(|host| !net::is_wildcard(host)).map_or_else(own_host, str::to_owned)
    };
    let mut hosts: Vec<String> = members.as_array().into_iter().flatten().map(host).collect();
    hosts.dedup();
    hosts.join(", ")
}

/// The host with which the value of a `server.N` line begins.
fn first_host(line: &str) -> Option<&str> {
    let bracketed = line.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    bracketed.or(line.split_once(':')).map(|(host, _)| host)
}
