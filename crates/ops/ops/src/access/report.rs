//! What one server reports: its refusals, and the permissions of a user.

use client::{Acl, Client, ErrorCode, Id};
use rbac::{ANONYMOUS, Document, EXPLAIN_PREFIX, Mode, STATUS_NODE};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::change::missing;
use super::store::explain as explain_error;
use super::view::letters;
use crate::subtree::{self, acl_word};
use crate::{Failure, FailureKind};

#[derive(Debug, Deserialize)]
pub struct Status {
    /// The server's wall clock.
    pub time_ms: i64,
    pub has_super_user: bool,
    /// The password of a user with [`rbac::ADMIN_ROLE`] makes a caller an administrator there.
    #[serde(default)]
    pub accepts_admin_role: bool,
    #[serde(default)]
    pub skips_acls: bool,
    /// A password alone gets no session there.
    #[serde(default)]
    pub requires_sasl: bool,
    /// Whoever reaches the quorum ports can join as a server.
    pub is_quorum_open: bool,
    pub refusals: Vec<Refusal>,
    pub unlisted_refusals: u64,
}

impl Status {
    /// Refuses an administrator whom the server, which is called `name`, would not let in.
    pub fn require_admin_role(&self, name: &str) -> Result<(), Failure> {
        if self.accepts_admin_role {
            return Ok(());
        }
        let cause = if self.skips_acls {
            "It sets skipACL, under which stored users count only while access control is enabled"
        } else {
            "It sets oxkeeper.admin.superUserOnly, or has digest logins disabled"
        };
        let text = format!(
            "nothing was changed: {name} would not accept this administrator. {cause}; \
             change that, or use the super user"
        );
        Err(Failure::new(text).with_kind(FailureKind::Unsupported))
    }
}

/// What a server has refused since the mode last changed, or would have in a dry run.
#[derive(Debug, Clone, Deserialize, Serialize)]
pub struct Refusal {
    pub address: String,
    pub identities: Vec<String>,
    /// A permission, a capability, or `login`.
    pub action: String,
    pub path: Option<String>,
    pub count: u64,
}

/// The refusals of one member, or why it has not reported.
#[derive(Debug, Serialize)]
pub struct ServerRefusals {
    pub id: Option<i64>,
    pub address: String,
    pub refusals: Vec<Refusal>,
    pub unlisted_refusals: u64,
    pub error: Option<String>,
}

impl ServerRefusals {
    pub fn new(id: Option<i64>, address: String, status: Result<Status, String>) -> Self {
        let (refusals, unlisted_refusals, error) = match status {
            Ok(status) => (status.refusals, status.unlisted_refusals, None),
            Err(why) => (Vec::new(), 0, Some(why)),
        };
        ServerRefusals { id, address, refusals, unlisted_refusals, error }
    }
}

/// The permissions of a user on a node while access control is enabled, and where they come from.
#[derive(Debug, Serialize)]
pub struct Explanation {
    pub user: Option<String>,
    pub path: String,
    pub is_enabled: bool,
    pub can_log_in: bool,
    /// The highest granted path at or above `path`.
    pub protected_by: Option<String>,
    pub grants: Vec<Grant>,
    /// `None` if the node does not exist.
    pub acl: Option<Vec<String>>,
    pub permissions: String,
}

#[derive(Debug, Serialize)]
pub struct Grant {
    pub role: String,
    pub path: String,
    pub permissions: String,
}

#[derive(Deserialize)]
struct Decision {
    protected_by: Option<String>,
    can_log_in: bool,
    acl: Option<Vec<Entry>>,
    permissions: i32,
}

#[derive(Deserialize)]
struct Entry {
    scheme: String,
    id: String,
    permissions: i32,
}

pub async fn status(client: &Client) -> Result<Status, Failure> {
    ask(client, STATUS_NODE).await
}

/// Explains the permissions of `user` on `path`, or with `None` those of an anonymous client.
pub async fn explain(
    client: &Client,
    document: &Document,
    user: Option<&str>,
    path: &str,
) -> Result<Explanation, Failure> {
    let find =
        |name| document.users.get(name).ok_or_else(|| missing(&document.users, "user", name));
    let roles = user.map(find).transpose()?.into_iter().flat_map(|user| document.roles_of(user));
    let mut grants = Vec::new();
    for (role, granted) in roles {
        let above = granted.grants.iter().filter(|(top, _)| subtree::path::is_within(path, top));
        grants.extend(above.map(|(top, bits)| Grant {
            role: role.to_owned(),
            path: top.clone(),
            permissions: letters(*bits),
        }));
    }
    let node =
        format!("{EXPLAIN_PREFIX}{}{}", user.unwrap_or(ANONYMOUS), path.trim_end_matches('/'));
    let Decision { protected_by, can_log_in, acl, permissions } = ask(client, &node).await?;
    let word = |entry: Entry| {
        acl_word(&Acl { perms: entry.permissions, id: Id::new(&entry.scheme, &entry.id) })
    };
    Ok(Explanation {
        user: user.map(str::to_owned),
        path: path.to_owned(),
        is_enabled: document.mode == Mode::Enabled,
        can_log_in,
        protected_by,
        grants,
        acl: acl.map(|entries| entries.into_iter().map(word).collect()),
        permissions: letters(permissions),
    })
}

async fn ask<T: DeserializeOwned>(client: &Client, node: &str) -> Result<T, Failure> {
    let unsupported = || {
        let text = "this server has no users and roles: it is Apache ZooKeeper";
        Failure::new(text).with_kind(FailureKind::Unsupported)
    };
    match client.get(node).await {
        // Anybody may have created a real node of this name.
        Ok((_, stat)) if stat.czxid.0 != 0 => Err(unsupported()),
        Ok((data, _)) => serde_json::from_slice(data.bytes().unwrap_or_default())
            .map_err(|why| Failure::new(format!("the server's report cannot be read: {why}"))),
        Err(error) if error.code() == ErrorCode::NoNode => Err(unsupported()),
        Err(error) => Err(explain_error(error)),
    }
}
