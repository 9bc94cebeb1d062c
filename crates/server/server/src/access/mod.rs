//! Who may administer the server, on the client port and the admin port alike
//! (`docs/reference/security.md#administrators`).
//!
//! | module | job |
//! | --- | --- |
//! | [`policy`] | decides capabilities, and whether required authentication is satisfied |
//! | [`log`] | logs and audits each use and each refusal |
//! | [`differences`] | says who was granted what |
//! | [`password_checks`] | hashes the logins of users, away from the request path |
//! | [`report`] | the status and explanations that administrators ask for |
//! | [`passwords`] | slows down an address that sends wrong passwords |
//!
//! Invariant: only [`Policy::authorize`] decides who is an administrator.

mod denial;
pub(crate) mod differences;
mod log;
mod password_checks;
mod passwords;
mod policy;
mod principal;
pub(crate) mod report;
mod root_acl;

pub use denial::Denial;
pub(crate) use log::PendingWrite;
pub use log::{AccessLog, Attempt};
pub(crate) use password_checks::PasswordChecks;
pub use password_checks::{POLL_INTERVAL as PASSWORD_POLL, Verdict};
pub(crate) use passwords::PasswordThrottle;
pub use passwords::TooManyAttempts;
pub(crate) use policy::Policy;
pub use policy::{Grant, Interface};
pub use principal::{Origin, Principal, Source, super_id};
pub(crate) use rbac::Capability;
