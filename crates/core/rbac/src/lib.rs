//! Users and roles (`docs/reference/access.md`): the stored [`Document`], the [`Table`] that
//! servers look up, and password hashes. `peer::auth` makes the decisions.

mod capability;
mod document;
mod encoding;
mod former_grants;
mod password;
mod table;

pub use capability::Capability;
pub use document::{Alias, Document, Invalid, Mode, Role, SessionKey, User};
pub use former_grants::FormerGrants;
pub use password::{Login, Password};
use proto::{Acl, AclList, Id, perms};
pub use table::{Coverage, ReadAccess, Table, Validity};

/// The znode that holds the document.
pub const NODE: &str = "/zookeeper/access";
/// Reading this path gives a server's mode, clock and refusals as JSON. It is no real node.
pub const STATUS_NODE: &str = "/zookeeper/access/status";
/// Followed by a user or [`ANONYMOUS`], and by a path, it gives the permissions as JSON.
pub const EXPLAIN_PREFIX: &str = "/zookeeper/access/explain/";
/// Followed by a path, it gives that path's [`Coverage`] by name. Every client may read it.
pub const COVERAGE_PREFIX: &str = "/zookeeper/access/coverage";
/// No user can have this name.
pub const ANONYMOUS: &str = "-";
/// The scheme of the identities that a server gives to the connections of a user: `NAME`, or
/// `NAME:SALT` after a login with the password that has this salt.
pub const USER_SCHEME: &str = "user";
/// The role whose users have their capabilities also while access control is not enabled.
pub const ADMIN_ROLE: &str = "oxkeeper.admin";

/// Whether `path` is [`NODE`] or lies below it.
#[inline]
pub fn is_node(path: &[u8]) -> bool {
    matches!(path.strip_prefix(NODE.as_bytes()), Some([] | [b'/', ..]))
}

/// The ACL without which the node is ignored. Java and earlier releases refuse its scheme, so a node
/// that a stranger has made there never counts.
pub fn node_acl() -> AclList {
    vec![Acl { perms: perms::ALL, id: Id::new("oxkeeper", "administrators") }].into()
}
