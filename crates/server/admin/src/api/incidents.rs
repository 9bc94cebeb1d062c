//! `/api/events` and `/api/slow`, as `oxkeeper events` and `oxkeeper top --slow`.

use std::sync::Arc;

use admin_types::query::{Query, ROWS_MAX, Topic};
use admin_types::slow::parse_threshold_ms;
use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::extract::{self, State};
use ops::reports::incidents;
use serde::Deserialize;
use serde_json::Value;

use crate::api::Api;
use crate::api::error::{Error, Result};
use crate::api::reports::Reports;
use crate::{Access, json_response};

const BODY_MAX_BYTES: usize = 1024;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct EventParameters {
    since: Option<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SlowParameters {
    rows: Option<usize>,
}

pub(crate) async fn events(
    State(api): State<Arc<Api>>,
    Extension(access): Extension<Access>,
    extract::Query(parameters): extract::Query<EventParameters>,
) -> Result {
    let query = incidents::events_query();
    let answers =
        Reports { api: &api, access: &access, query, threshold_ms: None }.gather().await?;
    let mut events = incidents::events(&answers);
    events.retain(|event| parameters.since.is_none_or(|since| event.time >= since));
    Ok(json_response(&incidents::events_json(&answers, &events)))
}

pub(crate) async fn slow(
    State(api): State<Arc<Api>>,
    Extension(access): Extension<Access>,
    extract::Query(parameters): extract::Query<SlowParameters>,
) -> Result {
    let rows = parameters.rows.unwrap_or(Query::default().rows);
    if !(1..=ROWS_MAX).contains(&rows) {
        return Err(Error::bad_request(format!("rows must be a number from 1 to {ROWS_MAX}")));
    }
    slow_response(&api, &access, rows, None).await
}

pub(crate) async fn set_threshold(
    State(api): State<Arc<Api>>,
    Extension(access): Extension<Access>,
    body: Body,
) -> Result {
    let body = to_bytes(body, BODY_MAX_BYTES).await.unwrap_or_default();
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    let threshold_ms = match body["threshold"].as_str() {
        Some(typed) => ops::values::threshold_ms(typed.trim()),
        None => parse_threshold_ms(body["threshold_ms"].to_string().as_bytes())
            .map_err(|why| format!("{why}, as in {{\"threshold_ms\":50}}")),
    };
    let threshold_ms = threshold_ms.map_err(Error::bad_request)?;
    // A caller who may not read the answer changes nothing.
    access.load_report(&Query { topic: Topic::Slow, rows: 1, ..Query::default() })?;
    let action = access.set_slow_threshold(threshold_ms)?;
    let mut response =
        slow_response(&api, &access, Query::default().rows, Some(threshold_ms)).await?;
    response.extensions_mut().insert(action);
    Ok(response)
}

async fn slow_response(
    api: &Api,
    access: &Access,
    rows: usize,
    threshold_ms: Option<u32>,
) -> Result {
    let query = Query { topic: Topic::Slow, rows, ..Query::default() };
    let answers = Reports { api, access, query, threshold_ms }.gather().await?;
    Ok(json_response(&incidents::slow_json(&answers, rows)))
}
