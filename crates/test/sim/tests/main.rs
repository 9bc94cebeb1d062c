//! The integration tests of this crate, in one program so that they are linked once.

mod changes;
mod planted;
mod planted_schedules;
mod schedules;
mod seeds;
