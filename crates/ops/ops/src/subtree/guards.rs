//! Makes a transaction depend on nodes being as they were read; see [`proto::guard`].

use client::{Client, Error, ErrorCode, Op, OpResult, Stat, Zxid};
use proto::guard::{self, Guard};

use super::path::{OWN_NODES, is_within};

/// What a guard adds to a transaction, besides the path of its node.
pub(super) const GUARD_BYTES: usize = 20 + guard::NAME_BYTES_MAX;

/// The operation for the result of [`Guard::path`].
pub(super) fn check(guard_path: &str) -> Op<'_> {
    Op::Check { path: guard_path, version: Some(guard::VERSION) }
}

/// Whether the leader knows guards, which Apache ZooKeeper's does not. `path` is any node.
pub async fn are_guards_known(client: &Client, path: &str) -> Result<bool, Error> {
    let guard = Guard::of_value(Zxid::ZERO).path(path);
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
    pub async fn compare(&self, client: &Client) -> Result<Stat, Error> {
        client.sync(&self.path).await?;
        match client.exists(&self.path).await? {
            Some(stat) if stat.mzxid == self.mzxid => Ok(stat),
            Some(_) => Err(Error::new(ErrorCode::BadVersion).at(&self.path)),
            None => Err(Error::new(ErrorCode::NoNode).at(&self.path)),
        }
    }

    /// Sets the value, or fails with BADVERSION if the node was written or replaced.
    pub async fn set(&self, client: &Client, data: Option<&[u8]>) -> Result<Stat, Error> {
        let (path, version) = (self.path.as_str(), Some(self.version));
        let set = Op::Set { path, data: data.unwrap_or_default(), version };
        if let Some(OpResult::Set(stat)) = self.guarded(client, set, data.is_none()).await? {
            return Ok(stat);
        }
        self.compare(client).await?;
        match data {
            Some(data) => client.set(path, data, version).await,
            None => client.set_null(path, version).await,
        }
    }

    /// Deletes the node, or fails with BADVERSION if it was written or replaced.
    pub async fn delete(&self, client: &Client) -> Result<(), Error> {
        let (path, version) = (self.path.as_str(), Some(self.version));
        if self.guarded(client, Op::Delete { path, version }, false).await?.is_some() {
            return Ok(());
        }
        self.compare(client).await?;
        client.delete(path, version).await
    }

    /// `None` if no guard can be used, and nothing was written.
    async fn guarded(
        &self,
        client: &Client,
        write: Op<'_>,
        sets_null: bool,
    ) -> Result<Option<OpResult>, Error> {
        // The limits and the users are changed only by requests that name nothing else.
        if is_within(&self.path, OWN_NODES) {
            return Ok(None);
        }
        let guard = self.guard_path();
        match client.multi_with_nulls(&[check(&guard), write], |_| sets_null).await {
            Ok(mut results) => Ok(results.pop()),
            Err(error) if error.code() == ErrorCode::NoNode && error.path() == Some(&guard) => {
                Ok(None)
            }
            Err(error) => Err(at_guarded_node(error)),
        }
    }
}
