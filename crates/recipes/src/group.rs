//! The group membership recipe.

use std::collections::BTreeMap;

use crate::cache::child_data;
use crate::node::checked_join;
use crate::{ClientSource, Error, Presence, TreeCache};

/// The payload of each member, by id.
pub type Members = BTreeMap<String, Vec<u8>>;

/// A set of live members, shared with Curator's `GroupMember`.
///
/// ```no_run
/// # async fn example(client: oxkeeper_client::Client) -> Result<(), oxkeeper_recipes::Error> {
/// let group = oxkeeper_recipes::Group::new(&client, "/workers");
/// let membership = group.join("worker-1", "rack=7").await?;
/// println!("{:?}", group.members().await?.keys());
/// membership.remove().await
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Group {
    source: ClientSource,
    path: String,
}

impl Group {
    /// The group at `path`. Nothing is sent yet.
    pub fn new(source: impl Into<ClientSource>, path: &str) -> Self {
        Group { source: source.into(), path: path.to_owned() }
    }

    /// Joins the group. If another session uses the id, such as that of a crashed predecessor,
    /// this waits until the id is free.
    ///
    /// # Errors
    /// When the id is not a node name, an ACL forbids joining, or the session ends.
    pub async fn join(&self, id: &str, payload: impl Into<Vec<u8>>) -> Result<Presence, Error> {
        let path = checked_join(&self.path, id, "member id")?;
        Presence::create(&self.source, path, payload.into()).await
    }

    /// The current members.
    ///
    /// # Errors
    /// As [`TreeCache::start`].
    pub async fn members(&self) -> Result<Members, Error> {
        self.watch().await?.next().await
    }

    /// Follows the membership.
    ///
    /// # Errors
    /// As [`TreeCache::start`].
    pub async fn watch(&self) -> Result<GroupWatch, Error> {
        let cache = TreeCache::with_depth(&self.source, &self.path, 1).await?;
        Ok(GroupWatch { cache, path: self.path.clone(), reported: None })
    }
}

/// Reports changes of membership; see [`Group::watch`].
#[derive(Debug)]
pub struct GroupWatch {
    cache: TreeCache,
    path: String,
    reported: Option<Members>,
}

impl GroupWatch {
    /// The members on the first call; later calls wait for a change. Cancel safe.
    ///
    /// # Errors
    /// As [`TreeCache::next`].
    pub async fn next(&mut self) -> Result<Members, Error> {
        loop {
            let tree = self.cache.next().await?;
            let members: Members =
                child_data(&tree, &self.path).map(|(id, data)| (id.into(), data.into())).collect();
            if self.reported.as_ref() != Some(&members) {
                return Ok(self.reported.insert(members).clone());
            }
        }
    }
}
