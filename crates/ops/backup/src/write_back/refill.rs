//! Gives a parent that a client has created again its old value and ACL, and loses no write of others.

use client::{Client, Error, ErrorCode};
use ops::subtree::Seen;
use proto::jute::Limits;
use proto::{AclList, Stat};

use super::Node;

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
) -> Result<Option<&'static str>, Error> {
    let path = node.path.as_str();
    let changed = || Error::new(ErrorCode::BadVersion).at(path);
    // `Some` once an ACL is replaced, with that ACL if it is known.
    let mut replaced: Option<Option<AclList>> = None;
    let written = async {
        let (synced, read) = (client.sync(path), client.acl(path));
        synced.await?;
        let (_, now) = read.await?;
        if (now.mzxid, now.aversion) != (planned.mzxid, planned.aversion) {
            return Err(changed());
        }
        if let Some(acl) = acl {
            // No guard can protect a change of the ACL, so the one that it replaces is read along.
            let (before, after) = (client.acl(path), client.set_acl(path, &acl, Some(0)));
            let (before, after) = (before.await.ok(), after.await?);
            let before = before.filter(|(_, stat)| stat.czxid == after.czxid);
            replaced = Some(before.map(|(acl, _)| acl));
            if after.mzxid != planned.mzxid {
                return Err(changed());
            }
        }
        if sets_data {
            let seen = Seen::new(path.to_owned(), planned);
            seen.set(client, node.data.bytes(), Limits::DEFAULT_MAX_BUFFER_BYTES).await?;
        }
        Ok(())
    };
    let why = match written.await {
        Ok(()) => return Ok(None),
        Err(error) => match error.code() {
            ErrorCode::BadVersion => "was kept: another client has written it meanwhile",
            ErrorCode::NoAuth => "was kept: resetting it needs WRITE and ADMIN",
            _ => return Err(error),
        },
    };
    let is_as_before = match replaced {
        None => true,
        Some(None) => false,
        Some(Some(before)) => client.set_acl(path, &before, Some(1)).await.is_ok(),
    };
    Ok(Some(if is_as_before {
        why
    } else {
        "was not reset, but its ACL may have changed; check that"
    }))
}

#[cfg(test)]
mod tests {
    use proto::{Data, EphemeralType, Zxid};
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
            let node = Node {
                path: path.to_owned(),
                data: Data::new(b"old"),
                acl: AclList::read_only(),
                kind: EphemeralType::Void,
                czxid: Zxid(1),
                counter: 1,
                children: Vec::new(),
                is_only_parent: false,
            };
            let refusal = refill(&client, &node, &planned, Some(node.acl.clone()), true).await;
            assert!(refusal.unwrap().unwrap().starts_with("was kept"), "{path}");
            assert_eq!(client.exists(path).await.unwrap(), theirs, "{path}");
        }
    }
}
