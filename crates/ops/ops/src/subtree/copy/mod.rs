//! Copies and moves of subtrees that keep the kind, the ACL and the sequence counter of each node.

mod node;
mod source;
mod transaction;
mod writer;

pub use node::{Node, Nodes};
pub use source::Source;
pub use transaction::Checks;
pub use writer::Writer;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Copy,
    Move,
}
