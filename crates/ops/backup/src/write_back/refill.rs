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

/// Writes `acl`, if any, in place of the open one, and then the value, so that nobody reads that too
/// early. Returns false if another client has written or replaced the node since it had `planned`.
pub(super) async fn refill(
    client: &Client,
    node: &Node,
    planned: &Stat,
    acl: Option<AclList>,
    sets_data: bool,
) -> Result<bool, Error> {
    let seen = Seen::new(node.path.clone(), planned);
    let mut is_closed = false;
    let written = async {
        seen.compare(client).await?;
        if let Some(acl) = acl {
            is_closed = client.set_acl(&node.path, &acl, Some(0)).await?.czxid == planned.czxid;
        }
        if sets_data {
            seen.set(client, node.data.bytes(), Limits::DEFAULT_MAX_BUFFER_BYTES).await?;
        }
        Ok::<(), Error>(())
    };
    match written.await {
        Ok(()) => Ok(true),
        Err(error) if error.code() == ErrorCode::BadVersion => {
            if is_closed {
                client.set_acl(&node.path, &AclList::open(), Some(1)).await?;
            }
            Ok(false)
        }
        Err(error) => Err(error),
    }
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
        for path in ["/written", "/replaced"] {
            client.create(path, "").await.unwrap();
            let planned = client.exists(path).await.unwrap().unwrap();
            if path == "/written" {
                client.set(path, b"theirs", None).await.unwrap();
            } else {
                client.delete(path, None).await.unwrap();
                client.create(path, "theirs").await.unwrap();
            }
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
            assert!(!refill(&client, &node, &planned, Some(node.acl.clone()), true).await.unwrap());
            assert_eq!(client.get(path).await.unwrap().0.bytes(), Some(&b"theirs"[..]));
            assert!(client.acl(path).await.unwrap().0.is_open());
        }
    }
}
