//! Who may administer the server, on the client port and the admin port alike
//! (`docs/security.md#administrators`).
//!
//! | module | job |
//! | --- | --- |
//! | [`policy`] | decides capabilities, and whether required authentication is satisfied |
//! | [`log`] | logs and audits each use and each refusal |
//! | [`passwords`] | slows down an address that sends wrong passwords |
//!
//! Invariant: only [`Policy::authorize`] decides who is an administrator.

mod denial;
mod log;
mod passwords;
mod policy;
mod principal;
mod root_acl;

pub(crate) use denial::Denial;
pub(crate) use log::{AccessLog, Attempt};
pub(crate) use passwords::{PasswordThrottle, TooManyAttempts};
pub use policy::Capability;
pub(crate) use policy::{Grant, Policy};
pub(crate) use principal::{Origin, Principal, Source, super_id};
