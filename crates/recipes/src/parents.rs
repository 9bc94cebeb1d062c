//! Creates missing parents, and decides their ACL.
//!
//! Whoever may create and delete the children of a node can replace them, whatever their own ACLs
//! say. So the parents of a protected node must not be open.

use oxkeeper_client::{Acl, AclList, Client, CreateMode, Error, ErrorCode, Id, NewNode, perms};

use crate::error::Tolerate;
use crate::node::parent;
use crate::retry::retry;

/// The permissions that apply to the children of a node.
const CHILDREN: i32 = perms::CREATE | perms::DELETE;

/// Persistent parents that are as protected as the node they are created for.
///
/// They get the node's ACL, in which only those who may change the node may create and delete
/// children. An authenticated creator also gets all permissions. Existing parents are not changed.
///
/// ```no_run
/// # use oxkeeper_client::{AclList, Client, Error, NewNode};
/// # async fn example(client: Client, acl: AclList) -> Result<(), Error> {
/// let parents = oxkeeper_recipes::Parents::create(&client, "/db/main/password", &acl).await?;
/// let created = client.create("/db/main/password", NewNode::from("secret").acl(acl)).await;
/// parents.finish().await?;
/// created?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
#[must_use = "the parents have their final ACL only after `finish`"]
pub struct Parents {
    client: Client,
    /// Those whose ACL is not final yet.
    unfinished: Vec<String>,
    /// The final ACL, if the creator has no identity that could stay in it.
    without_creator: Option<AclList>,
}

impl Parents {
    /// Creates the missing ancestors of a node that will have `acl`.
    ///
    /// # Errors
    /// When the server refuses a node or the ACL, or the session ends.
    pub async fn create(client: &Client, path: &str, acl: &AclList) -> Result<Self, Error> {
        let mut parents =
            Parents { client: client.clone(), unfinished: Vec::new(), without_creator: None };
        // An existing parent may be unreadable, or have one that forbids the attempt to create it.
        let Some(dir) = parent(path) else { return Ok(parents) };
        if retry(client, || client.exists(dir)).await.tolerate(ErrorCode::NoAuth)? != Some(None) {
            return Ok(parents);
        }
        if acl.is_open() {
            return create_parents(client, path, CreateMode::Persistent).await.map(|()| parents);
        }
        let acl = for_parent(acl);
        let mut result = parents.add(path, &acl, perms::ALL, Id::new("auth", "")).await;
        if result.as_ref().is_err_and(|error| error.code() == ErrorCode::InvalidAcl) {
            // An anonymous creator needs these to create the node and to give them up again.
            let needed = perms::CREATE | perms::ADMIN;
            result = parents.add(path, &acl, needed, Id::new("world", "anyone")).await;
            parents.without_creator = Some(acl);
        }
        match result {
            Ok(()) => Ok(parents),
            Err(error) => parents.finish().await.and(Err(error)),
        }
    }

    /// Gives the parents their final ACL. Call it after the attempt to create the node, whatever
    /// its result.
    ///
    /// # Errors
    /// When another client has changed the ACL of a parent meanwhile, or the session ends.
    pub async fn finish(self) -> Result<(), Error> {
        let client = &self.client;
        for path in &self.unfinished {
            let acl = match &self.without_creator {
                Some(acl) => Some(acl.clone()),
                // The ACL may have named the creator already, and servers keep both entries.
                None => without_repetition(&retry(client, || client.acl(path)).await?.0),
            };
            if let Some(acl) = acl {
                retry(client, || client.set_acl(path, &acl, Some(0))).await?;
            }
        }
        Ok(())
    }

    async fn add(&mut self, path: &str, acl: &AclList, perms: i32, id: Id) -> Result<(), Error> {
        let acl = AclList::from([acl.entries(), &[Acl { perms, id }]].concat());
        let node = NewNode::from(CreateMode::Persistent).acl(acl);
        create_missing(&self.client, path, |_| node.clone(), &mut self.unfinished).await
    }
}

/// Creates the missing ancestors of `path` with this mode and an open ACL, and the client's chroot
/// node if its parent exists. For a node that is not open, use [`Parents`].
///
/// # Errors
/// When the server refuses a node, or the session ends.
pub async fn create_parents(client: &Client, path: &str, mode: CreateMode) -> Result<(), Error> {
    create_missing(client, path, |_| mode.into(), &mut Vec::new()).await
}

/// Creates the missing ancestors of the node `path` of a contender for `lock`.
///
/// Contenders read each other's nodes, so all who may read them share the lock's own nodes. The
/// nodes above the lock are open: other locks lie there too, and they give no power over this one
/// while it has a contender.
pub(crate) async fn create_lock_parents(
    client: &Client,
    lock: &str,
    path: &str,
    mode: CreateMode,
    acl: &AclList,
) -> Result<(), Error> {
    let shared = map_perms(acl, |perms| match perms & perms::READ {
        0 => perms & !CHILDREN,
        _ => perms | CHILDREN,
    });
    let node = |dir: &str, mode: CreateMode| {
        if dir.len() < lock.len() {
            NewNode::from(mode)
        } else {
            NewNode::from(mode).acl(shared.clone())
        }
    };
    match create_missing(client, path, |dir| node(dir, mode), &mut Vec::new()).await {
        // A server at its memory limit still accepts containers.
        Err(error) if error.code() == ErrorCode::SystemError && mode != CreateMode::Container => {
            let container = |dir: &str| node(dir, CreateMode::Container);
            create_missing(client, path, container, &mut Vec::new()).await
        }
        result => result,
    }
}

/// Adds what it creates to `created`, also before an error.
async fn create_missing(
    client: &Client,
    path: &str,
    node_at: impl Fn(&str) -> NewNode<'static>,
    created: &mut Vec<String>,
) -> Result<(), Error> {
    // Going upwards first never touches an existing ancestor, whose ACL may forbid the attempt.
    let mut missing: Vec<&str> = parent(path).into_iter().collect();
    while let Some(&path) = missing.last() {
        let node = node_at(path);
        let node = if path == "/" { node.mode(CreateMode::Persistent) } else { node };
        let result = retry(client, || client.create(path, node.clone())).await;
        match result.tolerate(ErrorCode::NodeExists) {
            Ok(name) => {
                created.extend(name);
                missing.pop();
            }
            Err(error) if error.code() == ErrorCode::NoNode => {
                let error = error.because("the chroot of the connect string is missing; create it");
                missing.push(parent(path).ok_or(error)?);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Only those who may change a node may replace it.
fn for_parent(acl: &AclList) -> AclList {
    map_perms(acl, |perms| match (perms & perms::ADMIN, perms & perms::WRITE) {
        (0, 0) => perms & !CHILDREN,
        (0, _) => perms,
        _ => perms | CHILDREN,
    })
}

fn map_perms(acl: &AclList, map: impl Fn(i32) -> i32) -> AclList {
    let entry = |entry: &Acl| Acl { perms: map(entry.perms), id: entry.id.clone() };
    acl.entries().iter().map(entry).collect::<Vec<_>>().into()
}

/// `None` if the last entry repeats no other.
fn without_repetition(acl: &AclList) -> Option<AclList> {
    let (last, others) = acl.entries().split_last()?;
    others.contains(last).then(|| others.to_vec().into())
}
