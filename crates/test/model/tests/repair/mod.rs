//! The rules of `docs/reference/repair.md`, on the real `Member`.

mod actions;
mod disk;
mod ensemble;
mod properties;
mod scopes;
mod server;
mod traces;
mod tree;

pub use actions::World;
pub use disk::Disk;
pub use ensemble::{Ensemble, VOTERS, first_view};
pub use tree::{Entry, FIRST, Tree, Values};
