//! `GET /api/clients`: the load of all members, as `oxkeeper top` has it.

use std::collections::BTreeMap;
use std::sync::Arc;

use admin_types::query::{Query, ROWS_MAX};
use axum::Extension;
use axum::extract::{self, State};
use ops::reports::load;

use crate::api::Api;
use crate::api::error::{Error, Result};
use crate::api::reports::Reports;
use crate::{Access, json_response};

pub(crate) async fn list(
    State(api): State<Arc<Api>>,
    Extension(access): Extension<Access>,
    extract::Query(parameters): extract::Query<BTreeMap<String, String>>,
) -> Result {
    if parameters.contains_key("owner") || parameters.contains_key("report") {
        return Err(Error::bad_request("the parameters are window, rows, sort and search"));
    }
    let wanted = Query::parse(parameters.iter().map(|(name, value)| (&**name, &**value)));
    let wanted = wanted.map_err(Error::bad_request)?;
    if !access.is_serving() {
        return Err(Error::no_quorum());
    }
    // The sum of low rows may be a high one.
    let query = Query { rows: ROWS_MAX, ..wanted.clone() };
    let answers =
        Reports { api: &api, access: &access, query, threshold_ms: None }.gather().await?;
    Ok(json_response(&load::summary(&answers, wanted.sort, wanted.rows).1))
}
