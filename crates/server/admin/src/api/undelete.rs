//! `POST /api/undelete`

use axum::extract::Query;
use backup::Undelete;
use serde::Deserialize;

use crate::api::error::Result;
use crate::api::jobs::on_thread;
use crate::api::request::{Caller, NodePath};
use crate::api::sessions;
use crate::{Action, json_response};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    path: NodePath,
    at: Option<String>,
    deletion: Option<String>,
    plan: Option<String>,
    #[serde(default)]
    list: bool,
    #[serde(default)]
    partial: bool,
    #[serde(default)]
    dry_run: bool,
    #[serde(default)]
    overwrite: bool,
    #[serde(default)]
    confirm: bool,
}

pub(crate) async fn undelete(caller: Caller, Query(query): Query<Parameters>) -> Result {
    let slot = caller.api.jobs.undeletes.acquire(&caller.access).await;
    // The deletion may have been made through another server a moment ago.
    caller.client.sync("/").await?;
    // A restore may add a login, which must not count for the caller's other requests.
    let client =
        if query.list { caller.client.clone() } else { sessions::unshared(&caller.access).await? };
    let secret = caller.access.server().secret_for(caller.access.ids());
    on_thread(move || {
        let caller = caller;
        let _slot = slot;
        let (history, snap_dir) = caller.access.history()?;
        let undelete = Undelete {
            path: &query.path,
            at: query.at.as_deref(),
            deletion: query.deletion.as_deref(),
            list: query.list,
            partial: query.partial,
            dry_run: query.dry_run,
            overwrite: query.overwrite,
            confirm: query.confirm,
            plan: query.plan.as_deref(),
            secret: &secret,
            may_read: &|path, acl| caller.access.may_read(path, acl),
            memory: &caller.memory,
            reply_bytes: caller.access.request_max_bytes(),
        };
        let mut response = json_response(&undelete.run(history, snap_dir, &client)?);
        let is_change = !query.list && !query.dry_run;
        response.extensions_mut().insert(if is_change {
            Action::Done(query.path.to_string())
        } else {
            Action::None
        });
        Ok(response)
    })
    .await
}
