//! The formats that servers share with commands: the stored [`limits`]; the [`report`] of a server's
//! load, [`slow`] requests or [`events`], with its [`query`]; the [`members`] of an ensemble and their [`settings`]; what they
//! tell for an [`examination`]; the [`txn_header`] of a backup; and the [`token`] that makes an administrator.

pub mod events;
pub mod examination;
pub mod limits;
pub mod members;
pub mod query;
pub mod report;
pub mod routes;
pub mod sessions;
pub mod settings;
pub mod slow;
mod tenant;
pub mod token;
pub mod txn_header;

pub use tenant::Tenant;

/// Sent as the password of a new session, where the field is otherwise unused. Such a connection is
/// accepted above a limit of connections, so that an administrator can still lift that limit. It
/// gains no permission, and its ordinary requests are refused like any others above the limit.
pub const ADMINISTRATION_PASSWORD: [u8; 16] = *b"oxkeeper-admin-1";
