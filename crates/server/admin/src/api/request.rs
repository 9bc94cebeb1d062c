//! What handlers take from a request.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{FromRequestParts, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use client::{Client, Zxid};
use history::{Account, Reservation};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::api::Api;
use crate::api::error::{Error, Result};
use crate::api::memory;
use crate::{Access, Slot};

/// How many paths a preview lists.
pub(crate) const PATHS_SHOWN: usize = 100;
const TIMEOUT: Duration = Duration::from_secs(60);
/// What a request has besides its path, data and ACL.
const REQUEST_OVERHEAD_BYTES: usize = 64;
/// Every request may wait for two replies of the default `jute.maxbuffer`. Under a higher setting,
/// a larger reply is counted when it has arrived.
const REPLIES_BYTES: usize = 2 << 20;

/// The caller, with its session.
pub(crate) struct Caller {
    pub api: Arc<Api>,
    pub access: Access,
    pub client: Client,
    pub memory: Account,
    _replies: Reservation,
    _write: Option<Slot>,
}

impl FromRequestParts<Arc<Api>> for Caller {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, api: &Arc<Api>) -> Result<Self> {
        let access = parts.extensions.get::<Access>().cloned();
        let access = access.ok_or_else(|| Error::internal("the request has passed no guard"))?;
        let write = if parts.method.is_safe() {
            None
        } else {
            Some(api.jobs.writes.acquire(&access).await)
        };
        let client = api.sessions.local(&access).await?;
        let memory = access.memory();
        let replies = memory::admit(&memory, REPLIES_BYTES).await?;
        Ok(Caller { api: api.clone(), access, client, memory, _replies: replies, _write: write })
    }
}

impl Caller {
    /// The most that a node's data, its ACL or a page of its children can take.
    pub fn reply_max_bytes(&self) -> usize {
        self.access.request_max_bytes()
    }

    /// The server would close the connection on a larger request.
    pub fn check_size(&self, path: &str, data: Option<&[u8]>, acl: &[String]) -> Result<()> {
        let acl_bytes: usize = acl.iter().map(|entry| entry.len() + 12).sum();
        let bytes = REQUEST_OVERHEAD_BYTES + path.len() + data.map_or(0, <[u8]>::len) + acl_bytes;
        let max = self.access.request_max_bytes();
        if bytes <= max {
            return Ok(());
        }
        let text = format!("the request would have {bytes} bytes, and jute.maxbuffer is {max}");
        Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, text).with("path", path))
    }
}

/// A valid path of a node; by default the root.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct NodePath(String);

impl TryFrom<String> for NodePath {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        ops::znode_path(&text).map(NodePath)
    }
}

impl Default for NodePath {
    fn default() -> Self {
        NodePath("/".to_owned())
    }
}

impl Deref for NodePath {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

/// A zxid that an earlier answer has shown.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct ShownZxid(pub Zxid);

impl TryFrom<String> for ShownZxid {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, &'static str> {
        Zxid::parse(&text).map(ShownZxid).ok_or("expected a zxid, such as 0x1a")
    }
}

/// The query of a route that takes nothing else.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PathQuery {
    pub path: NodePath,
}

/// Parses a JSON body; none is an empty object.
pub(crate) fn parse_body<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    let body = if body.trim_ascii().is_empty() { b"{}" } else { body };
    serde_json::from_slice(body)
        .map_err(|error| Error::bad_request(format!("invalid body: {error}")))
}

/// The parameter `limit`.
pub(crate) fn limit(given: Option<u32>, default: u32, max: u32) -> Result<u32> {
    let limit = Some(given.unwrap_or(default)).filter(|limit| (1..=max).contains(limit));
    limit.ok_or_else(|| Error::bad_request(format!("limit must be from 1 to {max}")))
}

pub(crate) fn encode_cursor(cursor: &impl Serialize) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(serde_json::to_vec(cursor).unwrap_or_default())
}

/// An empty cursor is none.
pub(crate) fn decode_cursor<T: DeserializeOwned>(text: Option<&str>) -> Result<Option<T>> {
    let Some(text) = text.filter(|text| !text.is_empty()) else { return Ok(None) };
    let json = BASE64_URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
    let invalid = |_| Error::bad_request("cursor must be the `next` of an earlier answer");
    serde_json::from_slice(&json).map(Some).map_err(invalid)
}

/// Ends a request that waits for long, as behind a tenant's rate. A job goes on without it.
pub(crate) async fn limit_time(request: Request, next: Next) -> Response {
    timeout(TIMEOUT, next.run(request)).await.unwrap_or_else(|_| {
        let text = "no result within a minute; a change that has begun is still carried out";
        Error::new(StatusCode::GATEWAY_TIMEOUT, text).into_response()
    })
}
