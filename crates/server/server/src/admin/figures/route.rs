//! `GET /api/figures`: the figures of all members.

use std::sync::Arc;
use std::thread;

use axum::Extension;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use serde_json::{Value, json};

use super::record::{NAMES, Point, RESOLUTIONS, Resolution, Series};
use crate::admin::authorization::access::{Access, MemberPort};
use crate::admin::context::Admin;
use crate::admin::handle::ServerHandle;
use crate::admin::http::route_error::RouteError;
use crate::admin::members::list;
use crate::clock::wall_ms;

/// A point while the answer is built.
const POINT_BYTES: usize = 1200;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::admin) struct Parameters {
    window: Option<i64>,
}

pub(in crate::admin) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    Query(parameters): Query<Parameters>,
) -> Result<Response, RouteError> {
    let is_wanted = |it: &Resolution| parameters.window.is_none_or(|window| window == it.window_s);
    let Some(resolution) = RESOLUTIONS.iter().position(is_wanted) else {
        return Err(RouteError::new(
            StatusCode::BAD_REQUEST,
            "window must be 300, 3600 or 86400 seconds",
        ));
    };
    let (server, account) = (admin.server.clone(), access.memory());
    let answer = move || {
        let (members, Resolution { window_s, step_ms, .. }) =
            (list::ports(&server), RESOLUTIONS[resolution]);
        let _memory = account
            .reserve(members.len() * (window_s * 1000 / step_ms) as usize * POINT_BYTES)
            .map_err(history::Error::from)?;
        let servers: Value = thread::scope(|scope| {
            let asking = Vec::from_iter(
                members.iter().map(|it| scope.spawn(|| of_member(&server, it, resolution))),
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
    let (id, series) = match member.is_own {
        true => {
            let id = server.config().ensemble.my_id.map_or(0, |id| id.0);
            (id, Ok(server.figures().series(resolution, server.clock().monotonic_ms())))
        }
        false => (member.id, ask(member, RESOLUTIONS[resolution])),
    };
    let mut row = json!({ "id": id, "points": [] });
    match series {
        Ok(series) => row["points"] = dated(&series, RESOLUTIONS[resolution].step_ms),
        Err(why) => row["error"] = why.into(),
    }
    row
}

fn dated(series: &Series, step_ms: i64) -> Value {
    let start_ms = wall_ms().saturating_sub(series.uptime_ms) / step_ms * step_ms;
    let to_json = |point: &Point| {
        let mut json = Value::from_iter(NAMES.into_iter().zip(point.values));
        json["time"] = start_ms.saturating_add(i64::from(point.step) * step_ms).into();
        json
    };
    series.points.iter().map(to_json).collect()
}

fn ask(member: &MemberPort, resolution: Resolution) -> Result<Series, String> {
    let port = member.port.ok_or("its client port is not in the server list")?;
    let word = format!("srvr{}", resolution.argument.escape_ascii());
    let answer = match member.tls.clone() {
        None => net::ask_word(&member.host, port, &word, list::ASK_TIMEOUT),
        Some(tls) => net::ask_word_tls(&member.host, port, &word, list::ASK_TIMEOUT, tls),
    };
    match answer {
        Err(error) if error.is_unreachable() => Err(format!("no answer: {}", error.cause())),
        // Java may reset a connection that has unread bytes.
        answer => serde_json::from_str(&answer.unwrap_or_default())
            .map_err(|_| "it keeps no figures: Apache ZooKeeper or an older Oxkeeper".to_owned()),
    }
}
