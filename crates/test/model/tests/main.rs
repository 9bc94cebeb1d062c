//! Exhaustive models of the protocol core; `docs/development/model.md` says what they explore.

mod early_commit;
mod health;
mod network;
mod repair;
mod search;
mod session;
