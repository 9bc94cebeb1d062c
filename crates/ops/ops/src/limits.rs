//! Reads and changes the znode of the limits.

use admin_types::Tenant;
use admin_types::limits::{Document, Limits, NODE, Resource, TENANTS_MAX};
use client::{Acl, AclList, Client, Error, ErrorCode, Id, NewNode, Op, perms};

use crate::{Failure, values};

/// How often a change is tried while others change the node too.
const ATTEMPTS: usize = 100;

/// Parses a limit as people type it, such as `10k` or `5m/s`. `off` is `None`.
pub fn parse_maximum(resource: Resource, text: &str) -> Result<Option<u64>, String> {
    let text = if resource.is_rate() { text.trim_end_matches("/s") } else { text };
    let max = match resource {
        _ if text == "off" => return Ok(None),
        Resource::Bytes => values::size(text),
        _ => values::count(text),
    };
    match max.map_err(|why| format!("{why}, or off"))? {
        0 if resource.is_rate() => {
            Err("a rate must be at least 1; use off for no limit".to_owned())
        }
        max => Ok(Some(max)),
    }
}

/// Refuses an identity that no client is meant to have. Its stored limits can still be removed.
fn check_matchable(tenant: &Tenant) -> Result<(), Failure> {
    let Tenant::Identity(identity) = tenant else { return Ok(()) };
    let name = identity.split_once(':').map_or(identity.as_str(), |(_, name)| name);
    let why = if identity.trim().eq_ignore_ascii_case("anonymous") {
        "a client without a login has no identity; limit its address or a path. For a user of that \
         name, write digest:anonymous"
    } else if name != name.trim() {
        "the identity begins or ends with a blank; remove that"
    } else {
        return Ok(());
    };
    Err(Failure { code: Some(ErrorCode::BadArguments), ..Failure::new(why) })
}

/// The document, and the node's version if it exists.
pub async fn read(client: &Client) -> Result<(Document, Option<i32>), Failure> {
    client.sync(NODE).await.map_err(explain)?;
    let (data, stat) = match client.get(NODE).await {
        Err(error) if error.code() == ErrorCode::NoNode => return Ok((Document::default(), None)),
        result => result.map_err(explain)?,
    };
    let document = Document::parse(data.bytes().unwrap_or_default()).map_err(|why| {
        Failure::new(format!(
            "cannot use {NODE}: {why}. Correct it, or start afresh with: oxkeeper cli delete {NODE}"
        ))
    })?;
    Ok((document, Some(stat.version)))
}

/// Replaces the limits of one tenant, and returns the new ones.
pub async fn replace(
    client: &Client,
    tenant: &Tenant,
    change: impl Fn(Limits) -> Limits,
) -> Result<Limits, Failure> {
    let change = |document: &mut Document| {
        let limits = change(document.tenants.remove(tenant).unwrap_or_default());
        if limits != Limits::default() {
            check_matchable(tenant)?;
            document.tenants.insert(tenant.clone(), limits);
        }
        if document.tenants.len() <= TENANTS_MAX {
            Ok(limits)
        } else {
            Err(Failure::new(format!(
                "at most {TENANTS_MAX} tenants can have limits; remove one, or limit a common \
                 parent or network instead"
            )))
        }
    };
    update(client, change).await
}

/// Changes the document atomically.
pub async fn update<T>(
    client: &Client,
    change: impl Fn(&mut Document) -> Result<T, Failure>,
) -> Result<T, Failure> {
    for _ in 0..ATTEMPTS {
        let (mut document, version) = read(client).await?;
        let result = change(&mut document)?;
        match write(client, &document, version).await {
            Ok(()) => return Ok(result),
            Err(error) if is_conflict(&error) => {}
            Err(error) => return Err(explain(error)),
        }
    }
    Err(Failure::new(format!("{NODE} keeps changing; try again")))
}

async fn write(client: &Client, document: &Document, version: Option<i32>) -> Result<(), Error> {
    if *document == Document::default() {
        return if version.is_some() { client.delete(NODE, version).await } else { Ok(()) };
    }
    let text = document.to_text();
    if version.is_some() {
        match client.set(NODE, text.as_bytes(), version).await {
            // A Java or older server goes by the node's ACL, and may still let it be replaced.
            Err(error) if error.code() == ErrorCode::NoAuth => {}
            Err(error) => return Err(error),
            Ok(_) => return protect(client).await,
        }
    }
    let node = NewNode::from(text.as_bytes()).acl(node_acl());
    let delete = version.map(|_| Op::Delete { path: NODE, version });
    let ops: Vec<_> = delete.into_iter().chain([Op::Create { path: NODE, node }]).collect();
    client.multi(&ops).await.map(drop)
}

/// Makes the node read-only. An earlier release may have created it open to all.
async fn protect(client: &Client) -> Result<(), Error> {
    if client.acl(NODE).await?.0 == node_acl() {
        return Ok(());
    }
    match client.set_acl(NODE, &node_acl(), None).await {
        // On a Java server: an operator has restricted the node already.
        Err(error) if error.code() == ErrorCode::NoAuth => Ok(()),
        result => result.map(drop),
    }
}

/// An ACL that lets nobody write. Oxkeeper lets administrators pass, and Java servers know no other
/// protection.
fn node_acl() -> AclList {
    vec![Acl { perms: perms::READ, id: Id::new("world", "anyone") }].into()
}

fn is_conflict(error: &Error) -> bool {
    matches!(error.code(), ErrorCode::BadVersion | ErrorCode::NodeExists | ErrorCode::NoNode)
}

fn explain(error: Error) -> Failure {
    let message = match error.code() {
        ErrorCode::NoAuth => {
            "only an administrator may change limits, or read protected ones; pass --auth for the \
             super user or for a user with the capability operate. Without either, run it on the \
             server's machine as root or as the server's user. The server's log has the exact reason"
        }
        ErrorCode::SystemError => {
            "the server refuses this client, probably for a limit of connections; pass --auth \
             with the credentials of an administrator"
        }
        _ => return error.into(),
    };
    Failure { code: Some(error.code()), ..Failure::new(message) }
}
