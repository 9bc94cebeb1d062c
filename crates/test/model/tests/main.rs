//! Exhaustive models of the protocol core; `docs/model.md` says what they explore.

mod network;
mod repair;
mod search;
mod session;
