//! Who may use the admin port, which a container offers to its whole network.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha1::{Digest, Sha1};

use super::settings::Entries;
use super::{Variables, invalid};
use crate::Error;

const PASSWORD: &str = "ZOO_SUPER_PASSWORD";
const SUPER_DIGEST: &str = "DigestAuthenticationProvider.superDigest";
const SUPER_USER_ONLY: &str = "oxkeeper.admin.superUserOnly";

/// The options that make the super user the only administrator, if it has a password.
pub(super) fn options(variables: &Variables, entries: &Entries) -> Result<Vec<String>, Error> {
    let Some(password) = variables.get(PASSWORD)? else { return Ok(Vec::new()) };
    if password.is_empty() || password.contains(|c: char| !c.is_ascii_graphic()) {
        let reason = "it must be printable ASCII without blanks, to fit into an HTTP header";
        return Err(invalid(PASSWORD, reason));
    }
    let algorithm = entries.get("DigestAuthenticationProvider.digestAlg");
    if entries.get(SUPER_DIGEST).is_some() || algorithm.is_some_and(|name| name != "SHA1") {
        let reason = format!(
            "it cannot be combined with superDigest or digestAlg. Set {SUPER_DIGEST} and \
             {SUPER_USER_ONLY}=true instead"
        );
        return Err(invalid(PASSWORD, reason));
    }
    let digest = STANDARD.encode(Sha1::digest(format!("super:{password}")));
    Ok(vec![
        format!("-Dzookeeper.{SUPER_DIGEST}=super:{digest}"),
        format!("-Dzookeeper.{SUPER_USER_ONLY}=true"),
    ])
}

/// A warning, unless the variables protect the port or decide where it listens.
pub(super) fn warning(variables: &Variables, entries: &Entries) -> Option<String> {
    let is_decided = variables.has(PASSWORD)
        || entries.get("admin.enableServer") == Some("false")
        || entries.get("admin.serverAddress").or(entries.get(SUPER_USER_ONLY)).is_some();
    (!is_decided).then(|| {
        format!(
            "The admin port listens on all addresses. While / has its default ACL, anyone who \
             reaches it is an administrator and can read all data. Set {PASSWORD}"
        )
    })
}
