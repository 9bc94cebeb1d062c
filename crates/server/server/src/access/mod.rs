//! Who may administer the server, on the client port and the admin port alike
//! (`docs/reference/security.md#administrators`).
//!
//! | module | job |
//! | --- | --- |
//! | [`policy`] | decides capabilities, and whether required authentication is satisfied |
//! | [`token`] | the secret in the data directory, which makes its readers administrators |
//! | [`browsers`] | the links that sign a browser in, and their sessions |
//! | [`open_root`] | Java's rule, for sites that ask for it |
//! | [`log`] | logs and audits each use and each refusal |
//! | [`differences`] | says who was granted what |
//! | [`password_checks`] | hashes the logins of users, away from the request path |
//! | [`report`] | the status and explanations that administrators ask for |
//! | [`passwords`] | slows down an address that sends wrong passwords |
//!
//! Invariant: only [`Policy::authorize`] decides who is an administrator.

mod browsers;
mod denial;
pub(crate) mod differences;
mod log;
mod open_root;
mod password_checks;
mod passwords;
mod policy;
mod principal;
pub(crate) mod report;
mod token;

pub use browsers::Browsers;
pub use denial::Denial;
pub(crate) use log::PendingWrite;
pub use log::{AccessLog, Attempt};
pub(crate) use password_checks::PasswordChecks;
pub use password_checks::{POLL_INTERVAL as PASSWORD_POLL, Verdict};
pub(crate) use passwords::PasswordThrottle;
pub use passwords::TooManyAttempts;
pub use policy::Grant;
pub(crate) use policy::Policy;
pub use principal::{Principal, Source, super_id, token_id};
pub(crate) use rbac::Capability;
pub(crate) use token::{OwnToken, TokenFile};
