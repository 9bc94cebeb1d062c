//! `GET` and `PUT /api/limits`, as `oxkeeper limit`.

use admin_types::Tenant;
use admin_types::limits::{Limits, Resource, parse_entry};
use axum::body::Bytes;
use axum::extract::Query;
use ops::limits as store;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::api::error::{Error, Result};
use crate::api::request::{Caller, parse_body};
use crate::json_response;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    /// Keep the limits that the body does not name.
    #[serde(default)]
    merge: bool,
}

/// With a `path`, `identity` or `address`, only the limits of that tenant, however it is spelled.
pub(crate) async fn list(caller: Caller, Query(query): Query<Map<String, Value>>) -> Result {
    let wanted = (!query.is_empty()).then(|| parse_entry(&query)).transpose();
    respond(&caller, wanted.map_err(Error::bad_request)?.map(|(tenant, _)| tenant)).await
}

pub(crate) async fn replace(
    caller: Caller,
    Query(query): Query<Parameters>,
    body: Bytes,
) -> Result {
    caller.check_size(admin_types::limits::NODE, Some(&body), &[])?;
    let mut fields: Map<String, Value> = parse_body(&body)?;
    let typed = take_typed(&mut fields).map_err(Error::bad_request)?;
    let (tenant, numbers) = parse_entry(&fields).map_err(Error::bad_request)?;
    let change = |old| {
        let mut limits = if query.merge { old } else { Limits::default() };
        numbers.iter().for_each(|(resource, max)| limits[resource] = Some(max));
        typed.iter().for_each(|&(resource, max)| limits[resource] = max);
        limits
    };
    store::replace(&caller.client, &tenant, change).await?;
    respond(&caller, None).await
}

/// Removes the limits that are given as text, and parses them as the command does.
fn take_typed(fields: &mut Map<String, Value>) -> Result<Vec<(Resource, Option<u64>)>, String> {
    let mut typed = Vec::new();
    for resource in Resource::ALL {
        let name = resource.name();
        if let Some(text) = fields.get(name).and_then(Value::as_str) {
            let max = store::parse_maximum(resource, text.trim());
            typed.push((resource, max.map_err(|why| format!("{name}: {why}"))?));
            fields.remove(name);
        }
    }
    Ok(typed)
}

async fn respond(caller: &Caller, only: Option<Tenant>) -> Result {
    let (mut document, _) = store::read(&caller.client).await?;
    document.tenants.retain(|tenant, _| only.as_ref().is_none_or(|only| only == tenant));
    let limits: Vec<_> =
        document.tenants.iter().map(|(tenant, limits)| limits.to_json(tenant)).collect();
    let ignored: Vec<_> = document.ignored.iter().map(ToString::to_string).collect();
    Ok(json_response(&json!({ "limits": limits, "ignored": ignored })))
}
