//! The certificate authorities of this machine, for a client that is given none.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use tls::{Settings, folder};

/// The PEM file with this machine's authorities.
pub fn system_bundle() -> Option<PathBuf> {
    let usual = [
        "/etc/ssl/certs/ca-certificates.crt",
        "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/ssl/cert.pem",
    ];
    let named = std::env::var_os("SSL_CERT_FILE").map(PathBuf::from);
    named.or_else(|| usual.into_iter().map(PathBuf::from).find(|path| path.is_file()))
}

/// Trusts this machine's authorities if the `ca.crt` of a TLS folder is missing or empty, as it is
/// with a public issuer. This is for probes, which send no password.
pub fn fall_back_to_system(settings: &mut Settings) {
    let Some(store) = &mut settings.trust_store else { return };
    let has_none = match fs::metadata(&store.path) {
        Ok(file) => file.is_file() && file.len() == 0,
        Err(error) => error.kind() == ErrorKind::NotFound,
    };
    if store.name == folder::SETTING
        && has_none
        && let Some(bundle) = system_bundle()
    {
        store.path = bundle;
    }
}
