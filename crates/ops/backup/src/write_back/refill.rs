//! Gives a parent that a client has created again its old value and ACL, and loses no write of others.

use client::{Client, Error, ErrorCode};
use ops::subtree::{Seen, Unguarded};
use proto::{AclList, Stat};

use super::{Node, acl};

const ACL_UNKNOWN: &str = "was not reset, but its ACL may have changed; check that";

pub(super) fn is_unwritten(stat: &Stat) -> bool {
    stat.version == 0 && stat.data_length == 0
}

/// Whether the node was created again only for the sake of children, so that it holds nothing.
pub(super) fn is_mere_parent(old: &Node, now: &Stat) -> bool {
    let is_parent = old.counter > 0 || now.cversion != 0;
    now.czxid != old.czxid && is_unwritten(now) && now.aversion == 0 && is_parent
}

/// Writes `acl`, if any, and then the value, so that nobody reads that too early. Returns why it has
/// not, if the node no longer has the stat `planned` or the caller lacks a permission.
pub(super) async fn refill(
    client: &Client,
    node: &Node,
    planned: &Stat,
    acl: Option<AclList>,
    sets_data: bool,
    unguarded: Unguarded,
) -> Result<Option<&'static str>, Error> {
    let path = node.path.as_str();
    // The ACL that was replaced, and the stat after that.
    let mut replaced: Option<(AclList, Stat)> = None;
    let written = async {
        let (synced, read) = (client.sync(path), client.acl(path));
        synced.await?;
        let (before, now) = read.await?;
        if (now.mzxid, now.aversion) != (planned.mzxid, planned.aversion) {
            return Err(Error::new(ErrorCode::BadVersion).at(path));
        }
        if let Some(acl) = acl {
            let after = acl::replace(client, path, planned, &acl, unguarded).await?;
            replaced = Some((before, after));
            if after.mzxid != planned.mzxid {
                return Err(Error::new(ErrorCode::BadVersion).at(path));
            }
        }
        if sets_data {
            Seen::new(path.to_owned(), planned).set(client, node.data.bytes(), unguarded).await?;
        }
        Ok(())
    };
    let why = match written.await {
        Ok(()) => return Ok(None),
        Err(error) => match error.code() {
            ErrorCode::BadVersion => "was kept: another client has written it meanwhile",
            ErrorCode::NoAuth => "was kept: resetting it needs WRITE and ADMIN",
            acl::CLOSED => return Ok(Some(acl::CLOSED_WARNING)),
            ErrorCode::DataInconsistency => return Ok(Some(ACL_UNKNOWN)),
            _ => return Err(error),
        },
    };
    let Some((before, after)) = replaced else { return Ok(Some(why)) };
    Ok(Some(match acl::replace(client, path, &after, &before, unguarded).await {
        Ok(_) => why,
        Err(_) => ACL_UNKNOWN,
    }))
}

#[cfg(test)]
mod tests {
    use proto::Data;
    use testkit::java::{ServerKind, ServerOptions};

    use super::*;

    #[tokio::test]
    async fn a_node_that_is_written_or_replaced_after_the_plan_stays_as_it_is() {
        let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
        let client = Client::connect(&server.connect_string()).await.unwrap();
        for path in ["/written", "/replaced", "/closed"] {
            client.create(path, "").await.unwrap();
            let planned = client.exists(path).await.unwrap().unwrap();
            match path {
                "/written" => drop(client.set(path, b"theirs", None).await.unwrap()),
                "/closed" => drop(client.set_acl(path, &AclList::read_only(), None).await.unwrap()),
                _ => {
                    client.delete(path, None).await.unwrap();
                    client.create(path, "theirs").await.unwrap();
                }
            }
            let theirs = client.exists(path).await.unwrap();
            let node = Node::read_only(path, Data::new(b"old"));
            let refusal =
                refill(&client, &node, &planned, Some(node.acl.clone()), true, Unguarded::Refused)
                    .await;
            assert!(refusal.unwrap().unwrap().starts_with("was kept"), "{path}");
            assert_eq!(client.exists(path).await.unwrap(), theirs, "{path}");
        }
    }
}
