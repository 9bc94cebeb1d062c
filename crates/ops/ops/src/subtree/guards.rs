//! Makes a transaction depend on nodes being as they were read; see [`proto::guard`].

use client::{Client, Error, ErrorCode, Op, OpResult, Stat, Zxid};
use proto::guard::{self, Guard};

use super::path::{OWN_NODES, is_within, join};

/// What a guard adds to a transaction, besides the path of its node.
pub(super) const GUARD_BYTES: usize = 20 + guard::NAME_BYTES_MAX;

/// What a request for a write has besides its path and data, and what a multi adds to that.
const WRITE_BYTES: usize = 20;
const MULTI_BYTES: usize = 20;

/// The operation for the result of [`Guard::path`].
pub(super) fn check(guard_path: &str) -> Op<'_> {
    Op::Check { path: guard_path, version: Some(guard::VERSION) }
}

/// Whether the leader knows guards, which Apache ZooKeeper's does not. `path` is any node.
pub async fn are_guards_known(client: &Client, path: &str) -> Result<bool, Error> {
    // The guard of a missing node passes, and so leaves no failure in the audit log.
    let guard = Guard::of_value(Zxid::ZERO).path(&join(path, "oxkeeper-missing"));
    match client.multi(&[check(&guard)]).await.map_err(|error| (error.code(), error)) {
        Ok(_) | Err((ErrorCode::BadVersion | ErrorCode::NoAuth, _)) => Ok(true),
        Err((ErrorCode::NoNode, _)) => Ok(false),
        Err((_, error)) => Err(error),
    }
}

/// Puts the guarded node in place of a guard's path.
pub(super) fn at_guarded_node(error: Error) -> Error {
    let Some((node, _)) = error.path().and_then(Guard::parse) else { return error };
    match error.code() {
        ErrorCode::NoNode => Error::new(ErrorCode::Unimplemented)
            .at(node)
            .because("another server has become the leader; try again"),
        code => Error::new(code).at(node),
    }
}

/// A node as a user has seen it.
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

    pub(super) fn guard_path(&self) -> String {
        Guard::of_value(self.mzxid).path(&self.path)
    }

    /// Fails with BADVERSION if the node was written or replaced.
    pub async fn compare(&self, client: &Client) -> Result<(), Error> {
        client.sync(&self.path).await?;
        // Unlike `exists`, this needs only one of READ and ADMIN, as a guard does.
        let (_, stat) = client.acl(&self.path).await?;
        let changed = || Error::new(ErrorCode::BadVersion).at(&self.path);
        (stat.mzxid == self.mzxid).then_some(()).ok_or_else(changed)
    }

    /// Sets the value, or fails with BADVERSION if the node was written or replaced.
    /// `request_max_bytes` is the server's `jute.maxbuffer`.
    pub async fn set(
        &self,
        client: &Client,
        data: Option<&[u8]>,
        request_max_bytes: usize,
    ) -> Result<Stat, Error> {
        let (path, version) = (self.path.as_str(), Some(self.version));
        let set = Op::Set { path, data: data.unwrap_or_default(), version };
        let plain_bytes = WRITE_BYTES + path.len() + data.map_or(0, <[u8]>::len);
        let guarded_bytes = plain_bytes + MULTI_BYTES + GUARD_BYTES + path.len();
        let fits_only_alone = (plain_bytes..guarded_bytes).contains(&request_max_bytes);
        if !fits_only_alone
            && let Some(OpResult::Set(stat)) = self.guarded(client, &[set], data.is_none()).await?
        {
            return Ok(stat);
        }
        self.compare(client).await?;
        match data {
            Some(data) => client.set(path, data, version).await,
            None => client.set_null(path, version).await,
        }
    }

    /// Deletes the nodes `below` and then this one, in one transaction. It fails with BADVERSION if
    /// this one was written or replaced.
    pub async fn delete(&self, client: &Client, below: &[String]) -> Result<(), Error> {
        let deletes = deletes_of(&self.path, self.version, below);
        if self.guarded(client, &deletes, false).await?.is_some() {
            return Ok(());
        }
        self.compare(client).await?;
        client.multi(&deletes).await.map(drop)
    }

    /// The result of the last write; `None` if no guard can be used, and nothing was written.
    async fn guarded(
        &self,
        client: &Client,
        writes: &[Op<'_>],
        sets_null: bool,
    ) -> Result<Option<OpResult>, Error> {
        // The limits and the users are changed only by requests that name nothing else.
        if is_within(&self.path, OWN_NODES) {
            return Ok(None);
        }
        let guard = self.guard_path();
        let reply = client.multi_with_nulls(&[&[check(&guard)], writes].concat(), |_| sets_null);
        match reply.await {
            Ok(mut results) => Ok(results.pop()),
            Err(error) if error.path() != Some(&guard) => Err(error),
            Err(error) if error.code() == ErrorCode::NoNode => Ok(None),
            Err(error) => Err(at_guarded_node(error)),
        }
    }
}

/// The deletes of the nodes `below`, and then of `top` if it has this version.
pub fn deletes_of<'a>(top: &'a str, version: i32, below: &'a [String]) -> Vec<Op<'a>> {
    let below = below.iter().map(|path| Op::Delete { path, version: None });
    below.chain([Op::Delete { path: top, version: Some(version) }]).collect()
}
