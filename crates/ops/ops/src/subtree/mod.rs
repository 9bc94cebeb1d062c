//! Work on whole subtrees through a client, for the shell, the commands and the console's API: the
//! walk, recursive delete, export and import, and the text and JSON forms of a node's parts.

mod acl;
mod deletion;
mod export;
mod glob;
mod import;
mod json;
pub mod path;
mod record;
pub mod sequence;
pub mod traversal;
mod walk;

pub use acl::{
    acl_json, acl_word, gained_permissions, is_same_acl, is_world_readable, parse_acl, permission,
    permissions,
};
pub use deletion::Deletion;
pub use export::Export;
pub use glob::matches_glob;
pub use import::{Import, Imported};
pub use json::{data_json, parse_data, stat_json};
pub use record::{InvalidRecord, Kind, Record};
pub use walk::{Content, Visited, Walk};
