//! The rules of `docs/reference/repair.md`, on the real `Member`.

mod actions;
mod disk;
mod ensemble;
mod properties;
mod scopes;
mod server;
mod traces;
mod tree;
