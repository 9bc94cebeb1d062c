//! Work on whole subtrees through a client, for the shell, the commands and the console's API.
//!
//! [`Walk`] reads and [`Pipeline`] writes, each with many requests in flight, so that a distant server
//! costs few round trips. Everything else here is built on these two.

mod acl;
mod acl_change;
pub mod copy;
mod deletion;
mod drawing;
mod export;
mod filter;
mod guards;
mod import;
mod json;
pub mod kind;
mod listing;
mod overwrite;
pub mod path;
mod pipeline;
mod record;
mod removable;
pub mod sequence;
mod usage;
mod walk;

pub use acl::{
    acl_json, acl_word, gained_permissions, is_login, is_masked, is_same_acl, is_world_readable,
    parse_acl, parse_typed_acl, permission, permissions,
};
pub use acl_change::AclChange;
pub use deletion::{Deletion, PART_BYTES};
pub use drawing::Drawing;
pub use export::Export;
pub use filter::Filter;
pub use guards::{
    NEEDS_GUARDS, Seen, UNGUARDED_RISK, Unguarded, are_guards_known, delete_together, replace_acl,
    require_guards, set_value,
};
pub use import::{Import, Imported};
pub use json::{data_json, parse_data, stat_json};
pub use overwrite::Difference;
pub use pipeline::Pipeline;
pub use record::{InvalidRecord, Kind, Record};
pub use removable::Removable;
pub use usage::{Share, Usage};
pub use walk::{Content, Visited, Walk};
pub use wildmatch::WildMatch;
