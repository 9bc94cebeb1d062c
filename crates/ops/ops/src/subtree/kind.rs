//! Asks a server whether a node is a container or has a TTL, which no stat shows.

use client::{Client, Error, ErrorCode};
use proto::EphemeralType;
use proto::path::KIND_PREFIX;

/// What a server says about the kind of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ToldKind {
    Known(EphemeralType),
    Missing,
    /// The server does not tell, as Apache ZooKeeper does not.
    Unknown,
}

/// `client` must have no chroot.
pub async fn read_kind(client: &Client, path: &str) -> Result<ToldKind, Error> {
    match client.get(format!("{KIND_PREFIX}{path}").trim_end_matches('/')).await {
        // Anybody may have created a real node of this name.
        Ok((_, stat)) if stat.czxid.0 != 0 => Ok(ToldKind::Unknown),
        Ok((data, _)) => Ok(parse(data.bytes().unwrap_or_default()).unwrap_or(ToldKind::Unknown)),
        Err(error) if matches!(error.code(), ErrorCode::NoNode | ErrorCode::NoAuth) => {
            Ok(ToldKind::Unknown)
        }
        Err(error) => Err(error),
    }
}

fn parse(text: &[u8]) -> Option<ToldKind> {
    Some(ToldKind::Known(match str::from_utf8(text).ok()? {
        "missing" => return Some(ToldKind::Missing),
        "persistent" => EphemeralType::Void,
        "ephemeral" => EphemeralType::Session,
        "container" => EphemeralType::Container,
        other => EphemeralType::Ttl(other.strip_prefix("ttl ")?.parse().ok()?),
    }))
}
