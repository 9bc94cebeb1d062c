//! A folder with a key, its certificate and the authorities, named as in a Kubernetes TLS secret.

use std::path::Path;

use crate::{Password, StoreFile, StoreKind};

/// The certificate, followed by its intermediates.
pub const CERTIFICATE: &str = "tls.crt";
/// The private key.
pub const KEY: &str = "tls.key";
/// The certificates to trust.
pub const AUTHORITY: &str = "ca.crt";
/// The property that names the folder.
pub const PROPERTY: &str = "zookeeper.oxkeeper.tls.dir";
/// Its name in `zoo.cfg`.
pub const SETTING: &str = "oxkeeper.tls.dir";

/// The key and the certificate in `dir`.
pub(crate) fn key_store(dir: &Path) -> StoreFile {
    StoreFile { key_path: Some(dir.join(KEY)), ..store(dir, CERTIFICATE) }
}

/// The authorities in `dir`.
pub(crate) fn trust_store(dir: &Path) -> StoreFile {
    store(dir, AUTHORITY)
}

/// Links are followed at each read, since Kubernetes renews a secret by replacing one.
fn store(dir: &Path, file: &str) -> StoreFile {
    StoreFile {
        name: SETTING.to_owned(),
        path: dir.join(file),
        key_path: None,
        kind: Some(StoreKind::Pem),
        password: Password::Text(String::new()),
    }
}
