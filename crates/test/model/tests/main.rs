//! Exhaustive models of the protocol core; `docs/development/model.md` says what they explore.

mod health;
mod network;
mod repair;
mod search;
mod session;
