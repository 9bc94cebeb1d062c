//! Who may administer the server, on the client port and the admin port alike
//! (`docs/security.md#administrators`).
//!
//! | module | job |
//! | --- | --- |
//! | [`policy`] | decides capabilities, and whether required authentication is satisfied |
//! | [`log`] | logs and audits each use and each refusal |
//! | [`password_checks`] | hashes the logins of users, away from the request path |
//! | [`report`] | the status and explanations that administrators ask for |
//! | [`passwords`] | slows down an address that sends wrong passwords |
//!
//! Invariant: only [`Policy::authorize`] decides who is an administrator.

mod denial;
mod log;
mod password_checks;
mod passwords;
mod policy;
mod principal;
pub(crate) mod report;
mod root_acl;

pub(crate) use denial::Denial;
pub(crate) use log::{AccessLog, Attempt};
pub(crate) use password_checks::{POLL_INTERVAL as PASSWORD_POLL, PasswordChecks, Verdict};
pub(crate) use passwords::{PasswordThrottle, TooManyAttempts};
pub(crate) use policy::{Grant, Interface, Policy};
pub(crate) use principal::{Origin, Principal, Source, super_id};
pub(crate) use rbac::Capability;
