//! The TLS configuration from a folder that `oxkeeper tls` has written, or from a Kubernetes secret.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use tracing::warn;

use crate::Error;

/// A folder, and the last configuration that it has given.
pub(crate) struct TlsDir {
    dir: PathBuf,
    last: Mutex<Arc<ClientConfig>>,
}

impl TlsDir {
    pub fn open(dir: &Path) -> Result<Self, Error> {
        Ok(TlsDir { dir: dir.to_owned(), last: Mutex::new(read(dir)?) })
    }

    /// Reads the files again. In the middle of a renewal they may not fit together.
    pub fn config(&self) -> Arc<ClientConfig> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        match read(&self.dir) {
            Ok(config) => *last = config,
            Err(error) => warn!(%error, "keeping the earlier TLS files"),
        }
        last.clone()
    }
}

fn read(dir: &Path) -> Result<Arc<ClientConfig>, Error> {
    let [authority, certificate, key] = ["ca.crt", "tls.crt", "tls.key"].map(|name| dir.join(name));
    let mut roots = RootCertStore::empty();
    for trusted in certificates(&authority)? {
        roots.add(trusted).map_err(unusable(&authority))?;
    }
    // A program with two providers has no default one.
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let builder = builder.map_err(unusable(dir))?.with_root_certificates(roots);
    if !certificate.exists() && !key.exists() {
        return Ok(Arc::new(builder.with_no_client_auth()));
    }
    let private_key = PrivateKeyDer::from_pem_file(&key).map_err(unusable(&key))?;
    let config = builder.with_client_auth_cert(certificates(&certificate)?, private_key);
    config.map(Arc::new).map_err(unusable(&key))
}

fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let found =
        CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let found = found.map_err(unusable(file))?;
    if found.is_empty() { Err(unusable(file)("it has no PEM certificate")) } else { Ok(found) }
}

fn unusable<E: Display>(file: &Path) -> impl FnOnce(E) -> Error {
    move |cause| {
        Error::bad_argument(format!(
            "cannot use {}: {cause}. A TLS folder has ca.crt, and for a client certificate also \
             tls.crt and tls.key",
            file.display()
        ))
    }
}
