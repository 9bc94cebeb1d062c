//! The integration tests of this crate, in one program so that they are linked once.

mod ensemble;
mod fuzz_short;
mod standalone;
