//! `GET /api/figures`: the figures of all members.

use std::sync::Arc;
use std::thread;

use axum::Extension;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use serde_json::{Value, json};
use server::control::{
    FIGURE_NAMES, MemberPort, Point, RESOLUTIONS, Resolution, Series, ServerHandle, wall_ms,
};

use crate::authorization::access::Access;
use crate::context::Admin;
use crate::http::route_error::RouteError;

/// The memory of a point while the answer is built.
const POINT_BYTES: usize = 1200;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    window: Option<i64>,
}

pub(crate) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    Query(parameters): Query<Parameters>,
) -> Result<Response, RouteError> {
    let is_wanted = |resolution: &Resolution| {
        parameters.window.is_none_or(|window| window == resolution.window_s)
    };
    let Some(resolution) = RESOLUTIONS.iter().position(is_wanted) else {
        return Err(RouteError::new(
            StatusCode::BAD_REQUEST,
            "window must be 300, 3600 or 86400 seconds",
        ));
    };
    let server = admin.server.clone();
    let account = access.memory();
    let answer = move || {
        let members = server.member_ports();
        let Resolution { window_s, step_ms, .. } = RESOLUTIONS[resolution];
        let _memory = account
            .reserve(members.len() * (window_s * 1000 / step_ms) as usize * POINT_BYTES)
            .map_err(history::Error::from)?;
        let servers: Value = thread::scope(|scope| {
            let asking = Vec::from_iter(
                members.iter().map(|member| scope.spawn(|| of_member(&server, member, resolution))),
            );
            asking.into_iter().filter_map(|thread| thread.join().ok()).collect()
        });
        let mut answer = json!({ "time": wall_ms(), "step_ms": step_ms });
        answer["servers"] = servers;
        Ok(answer)
    };
    Ok(admin.member_lists.answer(&access, answer).await)
}

fn of_member(server: &ServerHandle, member: &MemberPort, resolution: usize) -> Value {
    let id =
        if member.is_own { server.config().ensemble.my_id.map_or(0, |id| id.0) } else { member.id };
    let mut row = json!({ "id": id, "points": [] });
    match server.figures_of(member, resolution) {
        Ok(series) => row["points"] = dated(&series, RESOLUTIONS[resolution].step_ms),
        Err(why) => row["error"] = why.to_string().into(),
    }
    row
}

fn dated(series: &Series, step_ms: i64) -> Value {
    let start_ms = wall_ms().saturating_sub(series.uptime_ms) / step_ms * step_ms;
    let to_json = |point: &Point| {
        let mut json = Value::from_iter(FIGURE_NAMES.into_iter().zip(point.values));
        json["time"] = start_ms.saturating_add(i64::from(point.step) * step_ms).into();
        json
    };
    series.points.iter().map(to_json).collect()
}
