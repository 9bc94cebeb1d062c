//! Makes a write depend on a node being as it was read; see [`proto::guard`].

use client::{AclList, Client, Error, ErrorCode, Op, Pending, Stat, Zxid};
use proto::guard;

/// What a user has to accept before a write under a leader without guards.
pub const UNGUARDED_RISK: &str = "the leader checks only versions, so this can also hit a node that \
                                  another client deletes and creates again at the last moment";

/// The error of a write that needs [`Unguarded::Accepted`]. That write was not made. No server sends
/// this code.
pub const NEEDS_GUARDS: ErrorCode = ErrorCode::ApiError;

/// What a write does if the leader knows no guards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unguarded {
    /// It fails with [`NEEDS_GUARDS`].
    Refused,
    /// The user has accepted [`UNGUARDED_RISK`].
    Accepted,
}

impl Unguarded {
    /// What a plan has to ask for: `Accepted` if the leader knows no guards.
    pub async fn needed(client: &Client) -> Result<Self, Error> {
        Ok(Unguarded::accepted_if(!are_guards_known(client).await?))
    }

    pub fn accepted_if(is_accepted: bool) -> Self {
        if is_accepted { Unguarded::Accepted } else { Unguarded::Refused }
    }
}

/// Whether the leader knows guards, which Apache ZooKeeper's does not.
pub async fn are_guards_known(client: &Client) -> Result<bool, Error> {
    use ErrorCode::{BadVersion, NoAuth, NoNode};
    match client.multi(&[Op::Check { path: "/", version: Some(guard::PROBE) }]).await {
        Ok(_) => Ok(true),
        Err(error) if matches!(error.code(), BadVersion | NoAuth | NoNode) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Fails if the leader no longer knows guards, and so refuses them although no node has changed.
pub async fn require_guards(client: &Client) -> Result<(), Error> {
    let why = "another server has become the leader; try again";
    let is_known = are_guards_known(client).await?;
    is_known.then_some(()).ok_or_else(|| Error::new(NEEDS_GUARDS).because(why))
}

/// A node's value as a user has seen it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Seen {
    pub path: String,
    pub version: i32,
    /// Unlike the version, this also tells a node from an earlier one of the same name.
    pub mzxid: Zxid,
}

impl Seen {
    pub fn new(path: String, stat: &Stat) -> Self {
        Seen { path, version: stat.version, mzxid: stat.mzxid }
    }

    /// Sets the value, or fails with BADVERSION if the node was written or replaced.
    pub async fn set(
        &self,
        client: &Client,
        data: Option<&[u8]>,
        unguarded: Unguarded,
    ) -> Result<Stat, Error> {
        match set_value(client, &self.path, data, Some(guard::of_value(self.mzxid))).await {
            Err(error) if error.code() == ErrorCode::BadVersion => {
                set_unguarded(client, &self.path, &self.compare(client, unguarded).await?, data)
                    .await
            }
            result => result,
        }
    }

    /// Deletes the nodes `below` and then this one, in one transaction. It fails with BADVERSION if
    /// this one was written or replaced.
    pub async fn delete(
        &self,
        client: &Client,
        below: &[String],
        unguarded: Unguarded,
    ) -> Result<(), Error> {
        match delete_together(client, &self.path, guard::of_value(self.mzxid), below).await {
            Err(error) if error.code() == ErrorCode::BadVersion => {
                let compared = self.compare(client, unguarded).await?;
                delete_together(client, &self.path, compared.version, below).await
            }
            result => result,
        }
    }

    async fn compare(&self, client: &Client, unguarded: Unguarded) -> Result<Stat, Error> {
        compare(client, &self.path, guard::of_value(self.mzxid), unguarded).await
    }
}

/// Sets a value, which may be null.
pub fn set_value(
    client: &Client,
    path: &str,
    data: Option<&[u8]>,
    version: Option<i32>,
) -> Pending<Stat> {
    match data {
        Some(data) => client.set(path, data, version),
        None => client.set_null(path, version),
    }
}

/// The value that the write replaces is read along, and is put back if it was that of a later node.
async fn set_unguarded(
    client: &Client,
    path: &str,
    seen: &Stat,
    data: Option<&[u8]>,
) -> Result<Stat, Error> {
    let (before, written) = (client.get(path), set_value(client, path, data, Some(seen.version)));
    let (before, written) = (before.await, written.await?);
    if let Ok((theirs, stat)) = before
        && stat.czxid == written.czxid
        && stat.czxid != seen.czxid
        && stat.version == seen.version
        && set_value(client, path, theirs.bytes(), Some(written.version)).await.is_ok()
    {
        return Err(Error::new(ErrorCode::BadVersion).at(path));
    }
    require_same_node(path, seen.czxid, written)
}

/// Sets the ACL of the node whose stat was `seen`, or fails with BADVERSION if that node has got
/// another ACL or was replaced.
pub async fn replace_acl(
    client: &Client,
    path: &str,
    seen: &Stat,
    acl: &AclList,
    unguarded: Unguarded,
) -> Result<Stat, Error> {
    let guard = guard::of_acl(seen.czxid, seen.aversion);
    match client.set_acl(path, acl, Some(guard)).await {
        Err(error) if error.code() == ErrorCode::BadVersion => {
            compare(client, path, guard, unguarded).await?;
            // The ACL that the write replaces is read along, in case it is that of a later node.
            let (before, written) =
                (client.acl(path), client.set_acl(path, acl, Some(seen.aversion)));
            let (before, written) = (before.await, written.await?);
            if let Ok((theirs, stat)) = before
                && stat.czxid == written.czxid
                && stat.czxid != seen.czxid
                && client.set_acl(path, &theirs, Some(written.aversion)).await.is_ok()
            {
                return Err(error);
            }
            require_same_node(path, seen.czxid, written)
        }
        result => result,
    }
}

/// Deletes the nodes `below`, and then `top` if it has this version, in one transaction.
pub async fn delete_together(
    client: &Client,
    top: &str,
    version: i32,
    below: &[String],
) -> Result<(), Error> {
    if below.is_empty() {
        return client.delete(top, Some(version)).await;
    }
    let below = below.iter().map(|path| Op::Delete { path, version: None });
    let top = Op::Delete { path: top, version: Some(version) };
    client.multi(&Vec::from_iter(below.chain([top]))).await.map(drop)
}

/// Judges a guard that the leader has refused. Zxids and versions only grow, so a node that passes
/// here has not changed, and the leader knows no guards.
async fn compare(
    client: &Client,
    path: &str,
    guard: i32,
    unguarded: Unguarded,
) -> Result<Stat, Error> {
    // Unlike `exists`, this needs only one of READ and ADMIN.
    let (synced, read) = (client.sync(path), client.acl(path));
    synced.await?;
    let (_, stat) = read.await?;
    if !guard::admits(guard, &stat) {
        return Err(Error::new(ErrorCode::BadVersion).at(path));
    }
    match unguarded {
        Unguarded::Accepted => Ok(stat),
        Unguarded::Refused => Err(Error::new(NEEDS_GUARDS).at(path).because(UNGUARDED_RISK)),
    }
}

/// Reports a write without a guard that has hit a later node of the same name.
fn require_same_node(path: &str, czxid: Zxid, written: Stat) -> Result<Stat, Error> {
    if written.czxid == czxid {
        return Ok(written);
    }
    Err(Error::new(ErrorCode::DataInconsistency).at(path).because(
        "another client has replaced the node at the last moment, which this leader cannot notice, \
         so the write has changed the new node; check it",
    ))
}

#[cfg(test)]
mod tests {
    use testkit::java::{ServerKind, ServerOptions};

    use super::*;

    #[tokio::test]
    async fn a_later_node_gets_its_value_back_from_a_write_without_a_guard() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        client.create("/a", "old").await.unwrap();
        let seen = client.exists("/a").await.unwrap().unwrap();
        client.delete("/a", None).await.unwrap();
        client.create("/a", "theirs").await.unwrap();
        let refusal = set_unguarded(&client, "/a", &seen, Some(b"mine")).await.unwrap_err();
        assert_eq!(refusal.code(), ErrorCode::BadVersion);
        assert_eq!(client.get("/a").await.unwrap().0.bytes(), Some(&b"theirs"[..]));
    }
}
