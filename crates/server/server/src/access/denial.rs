//! Why a caller is refused, and what to do about it.

use rbac::Capability;
use thiserror::Error;

const SUPER_USER: &str = "authenticate as the super user \
                          (DigestAuthenticationProvider.superDigest or ZOO_SUPER_PASSWORD)";
const ADMINISTRATOR: &str = "on a server's host, run `oxkeeper` as root or as the server's account; \
    elsewhere, log in as an administrator (`oxkeeper access init NAME` on such a host creates one)";

/// A refusal. Its text says how to become an administrator.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Denial {
    #[error("this server requires authentication by {schemes}; on the admin port, {SUPER_USER}")]
    SchemeRequired { schemes: String },
    #[error("clients of this server need a certificate; present one over HTTPS, or {SUPER_USER}")]
    CertificateRequired,
    #[error("oxkeeper.admin.superUserOnly is set; {SUPER_USER}")]
    SuperUserOnly,
    #[error(
        "this needs a login that the server can verify: {ADMINISTRATOR}. A browser takes the link of \
         `oxkeeper console`, and oxkeeper.admin.openData=true serves nodes without a login"
    )]
    LoginRequired,
    #[error("this needs an administrator: {ADMINISTRATOR}, or {SUPER_USER}")]
    NotAdministrator,
    #[error(
        "this member's admin port is closed to you (admin.enableServer, admin.serverAddress), so \
         only a login counts: {ADMINISTRATOR}, or {SUPER_USER}"
    )]
    AdminPortClosed,
    #[error(
        "access control is enabled, and this needs {}; log in as a user whose roles have that, \
         with its password or its certificate, or {SUPER_USER}",
        needed(*.0)
    )]
    NoRole(Capability),
    #[error("the password is wrong; correct it, or {SUPER_USER}")]
    WrongPassword,
    #[error("the server is loading its data, so its users are unknown; retry, or {SUPER_USER}")]
    Loading,
    #[error("it is disabled on this server; set {setting}=true")]
    Disabled { setting: &'static str },
}

fn needed(capability: Capability) -> String {
    match capability {
        Capability::Administer => "all four capabilities".to_owned(),
        one => format!("the capability {one}"),
    }
}

impl Denial {
    /// Whether the caller lacks a login, and not a right.
    pub fn is_unauthenticated(&self) -> bool {
        matches!(
            self,
            Denial::SchemeRequired { .. } | Denial::CertificateRequired | Denial::LoginRequired
        )
    }
}
