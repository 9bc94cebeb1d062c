//! Asks a server whether grants protect a subtree. That needs no administrator.

use client::{Client, Error, ErrorCode};
pub use rbac::Coverage;
use rbac::{COVERAGE_PREFIX, NODE};

use crate::subtree::path::{name, parent};

/// `None` if the ensemble may have roles, and its server does not tell. `client` must have no
/// chroot.
pub async fn ask(client: &Client, top: &str) -> Result<Option<Coverage>, Error> {
    let may_have_roles = match client.children(parent(NODE).unwrap_or("/")).await {
        Ok(names) => names.iter().any(|child| child == name(NODE)),
        Err(error) if error.code() == ErrorCode::NoNode => false,
        Err(error) if error.code() == ErrorCode::NoAuth => true,
        Err(error) => return Err(error),
    };
    if !may_have_roles {
        return Ok(Some(Coverage::None));
    }
    match client.get(&format!("{COVERAGE_PREFIX}{}", top.trim_end_matches('/'))).await {
        // Anybody may have created a real node of this name.
        Ok((_, stat)) if stat.czxid.0 != 0 => Ok(None),
        Ok((data, _)) => Ok(Coverage::from_name(data.bytes().unwrap_or_default())),
        Err(error) if error.code() == ErrorCode::NoAuth => Ok(None),
        // Apache ZooKeeper has no such node.
        Err(error) if error.code() == ErrorCode::NoNode => match client.exists(NODE).await {
            Ok(None) => Ok(Some(Coverage::None)),
            Err(error) if error.code() != ErrorCode::NoAuth => Err(error),
            _ => Ok(None),
        },
        Err(error) => Err(error),
    }
}
