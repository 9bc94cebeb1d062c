//! The admin command `shed_connections` (`ShedConnectionsCommand`).

use axum::http::StatusCode;
use serde_json::Value;
use server::control::ServerHandle;
use tracing::info;

use super::json::{Fields, fields};

/// Why the body has no usable percentage, in Java's words.
#[derive(Debug, thiserror::Error)]
enum BodyError {
    #[error("Invalid JSON or failed to read request body: {0}")]
    Json(#[from] serde_json::Error),
    #[error("Missing required field: percentage")]
    Missing,
    #[error("Percentage must be between 0 and 100")]
    OutOfRange,
}

/// Closes a share of the client connections. Their sessions stay valid.
pub(super) fn run(server: &ServerHandle, body: &[u8]) -> (StatusCode, Fields) {
    let percentage = match percentage(body) {
        Ok(percentage) => percentage,
        Err(error) => {
            return (StatusCode::BAD_REQUEST, fields([("error", error.to_string().into())]));
        }
    };
    let connections = server.connections();
    // Spread evenly over old and new connections, and over the I/O threads.
    let share = |count: usize| (count * percentage + 50) / 100;
    let chosen = connections.iter().enumerate().filter(|(at, _)| share(at + 1) > share(*at));
    chosen.for_each(|(_, info)| server.close_connection(info.id));
    let shed = share(connections.len());
    info!("Shed {shed} connections ({percentage}%)");
    let answer = [("connections_shed", shed.into()), ("percentage_requested", percentage.into())];
    (StatusCode::OK, fields(answer))
}

fn percentage(body: &[u8]) -> Result<usize, BodyError> {
    let request = match body.trim_ascii() {
        [] => Value::Null,
        text => serde_json::from_slice(text)?,
    };
    let given = request.get("percentage").ok_or(BodyError::Missing)?;
    // Jackson's `asInt` also takes fractions and numbers in strings.
    let number = given.as_f64().or_else(|| given.as_str()?.trim().parse().ok());
    let number = number.map(f64::trunc).filter(|number| (0.0..=100.0).contains(number));
    Ok(number.ok_or(BodyError::OutOfRange)? as usize)
}
