//! `GET` and `PUT /api/limits`, as `oxkeeper limit`.

use admin_types::limits::parse_entry;
use axum::body::Bytes;
use ops::limits as store;
use serde_json::json;

use crate::api::error::{Error, Result};
use crate::api::request::{Caller, parse_body};
use crate::json_response;

pub(crate) async fn list(caller: Caller) -> Result {
    let (document, _) = store::read(&caller.client).await?;
    let limits: Vec<_> =
        document.tenants.iter().map(|(tenant, limits)| limits.to_json(tenant)).collect();
    let ignored: Vec<_> = document.ignored.iter().map(ToString::to_string).collect();
    Ok(json_response(&json!({ "limits": limits, "ignored": ignored })))
}

pub(crate) async fn replace(caller: Caller, body: Bytes) -> Result {
    caller.check_size(admin_types::limits::NODE, Some(&body), &[])?;
    let (tenant, limits) = parse_entry(&parse_body(&body)?).map_err(Error::bad_request)?;
    store::replace(&caller.client, &tenant, |_| limits).await?;
    list(caller).await
}
