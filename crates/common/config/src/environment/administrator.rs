//! Where the admin port listens, and who may use it.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha1::{Digest, Sha1};

use super::image::Image;
use super::restrictions::Restriction;
use super::settings::Entries;
use super::{Variables, files, invalid};
use crate::{Error, SystemProperties};

const PASSWORD: &str = "ZOO_SUPER_PASSWORD";
const ENABLED: &str = "admin.enableServer";
const ADDRESS: &str = "admin.serverAddress";
const SUPER_DIGEST: &str = "DigestAuthenticationProvider.superDigest";
const SUPER_USER_ONLY: &str = "oxkeeper.admin.superUserOnly";

/// Keeps files and other variables from lifting what the password asks for.
pub(super) fn restrict(variables: &Variables, entries: &mut Entries) -> Result<(), Error> {
    if variables.has(PASSWORD) {
        entries.restrictions.extend(Restriction::new(PASSWORD, SUPER_USER_ONLY, "true")?);
    }
    Ok(())
}

/// The options that make the super user the only administrator, if it has a password.
pub(super) fn options(variables: &Variables, entries: &Entries) -> Result<Vec<String>, Error> {
    let Some(password) = variables.get(PASSWORD)? else { return Ok(Vec::new()) };
    if password.is_empty() || password.contains(|c: char| !c.is_ascii_graphic()) {
        let reason = "it must be printable ASCII without blanks, to fit into an HTTP header";
        return Err(invalid(PASSWORD, reason));
    }
    let algorithm = entries.get("DigestAuthenticationProvider.digestAlg");
    if entries.get(SUPER_DIGEST).is_some()
        || algorithm.is_some_and(|name| !name.eq_ignore_ascii_case("SHA1"))
    {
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

/// The options for what no mounted file, variable or flag says about the port, and a warning if
/// that leaves it open to the network.
pub(super) fn defaults(
    variables: &Variables,
    entries: &Entries,
    image: Image,
    mounted: Option<&Path>,
    flags: &SystemProperties,
) -> (Vec<String>, Option<String>) {
    let value = |key: &str| {
        let given = entries.get(key).or_else(|| flags.value(&format!("zookeeper.{key}")));
        mounted.and_then(|file| files::value_in(file, key)).or(given.map(str::to_owned))
    };
    let is_decided = variables.has(PASSWORD)
        || value(ENABLED).is_some_and(|it| it.eq_ignore_ascii_case("false"))
        || value(ADDRESS).is_some();
    if is_decided {
        return (Vec::new(), None);
    }
    let names_bitnami =
        ["ALLOW_EMPTY_PASSWORD", "ZOO_ENABLE_ADMIN_SERVER"].map(|it| variables.has(it));
    if image != Image::Bitnami && !names_bitnami.contains(&true) {
        let warning = format!(
            "The admin port listens on all addresses, where anyone can read settings, metrics and \
             the paths of watches. Set {PASSWORD} to administer the server from another machine, \
             or set ZOO_ADMIN_SERVER_ADDRESS"
        );
        return (Vec::new(), Some(warning));
    }
    // Whoever chooses a port wants the server.
    let default = match value(ENABLED).or(value("admin.serverPort")) {
        Some(_) => format!("-Dzookeeper.{ADDRESS}=127.0.0.1"),
        None => format!("-Dzookeeper.{ENABLED}=false"),
    };
    (vec![default], None)
}
