//! The integration tests of this crate, in one program so that they are linked once.

mod following;
mod roles;
mod standalone;
