//! Why a caller is refused, and what to do about it.

use rbac::Capability;
use thiserror::Error;

const SUPER_USER: &str = "authenticate as the super user \
                          (DigestAuthenticationProvider.superDigest or ZOO_SUPER_PASSWORD)";
const ADMINISTRATOR: &str =
    "log in as an administrator (`oxkeeper access init NAME` on a server's machine creates one)";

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
        "/ is open to all, so only a caller on the server's own machine is an administrator. Run \
         it there without a proxy, {ADMINISTRATOR}, or {SUPER_USER}"
    )]
    NotLocal,
    #[error(
        "this account of the server's machine may not do that. On Linux, run it as root or as \
         the server's user; or {ADMINISTRATOR}, or {SUPER_USER}"
    )]
    OtherAccount,
    #[error("this needs an administrator: {ADMINISTRATOR}, or {SUPER_USER}")]
    NotNamed,
    #[error(
        "this member's admin port is closed to you (admin.enableServer, admin.serverAddress), so \
         only a login counts: {ADMINISTRATOR}, or {SUPER_USER}"
    )]
    AdminPortClosed,
    #[error(
        "the ACL of / names you, but any client may have set it; {SUPER_USER}. If only \
         administrators can change that ACL, oxkeeper.admin.openRoot=true makes the server trust it"
    )]
    OnlyNamed,
    #[error(
        "access control is enabled, and this needs {}; log in as a user whose roles have that, \
         with its password or its certificate, or {SUPER_USER}",
        needed(*.0)
    )]
    NoRole(Capability),
    #[error("the password is wrong; correct it, or {SUPER_USER}")]
    WrongPassword,
    #[error("the server is loading its data, so the ACL of / is unknown; retry, or {SUPER_USER}")]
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
    /// Whether the caller lacks a login that the server requires of all clients.
    pub fn is_unauthenticated(&self) -> bool {
        matches!(self, Denial::SchemeRequired { .. } | Denial::CertificateRequired)
    }
}
