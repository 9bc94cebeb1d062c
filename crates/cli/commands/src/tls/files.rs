//! Reads and writes keys and certificates. A reader never sees part of a file or of a folder.

use std::fs;
use std::path::Path;

use atomic_file::{Readers, sync_parent};
use bounded::Limit;
use command_line::Failure;
use rcgen::KeyPair;
use tempfile::Builder;
use tls::StoreKind;
use tls::rustls::pki_types::pem::PemObject;
use tls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::prelude::{FromDer, X509Certificate};

pub(super) fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    bounded::read(path, Limit::Credentials).map_err(|error| Failure::file("read", path, &error))
}

pub(super) fn key(path: &Path) -> Result<KeyPair, Failure> {
    let der = PrivateKeyDer::from_pem_slice(&read(path)?).ok();
    let key = der.and_then(|der| KeyPair::try_from(&der).ok());
    key.ok_or_else(|| damaged(path, "it has no unencrypted private key in PEM"))
}

/// At least one.
pub(super) fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Failure> {
    let trusted = StoreKind::Pem.trusted(&read(path)?, "");
    trusted
        .map(|trusted| trusted.certificates)
        .map_err(|problem| damaged(path, &problem.to_string()))
}

pub(super) fn parse(der: &[u8]) -> Option<X509Certificate<'_>> {
    X509Certificate::from_der(der).ok().map(|(_, certificate)| certificate)
}

fn damaged(path: &Path, why: &str) -> Failure {
    Failure::invalid(format!("cannot use {}: {why}. Restore it from a backup", path.display()))
}

/// Fails if the file exists.
pub(super) fn create(path: &Path, content: &[u8], readers: Readers) -> Result<(), Failure> {
    atomic_file::create(path, content, readers)
        .map_err(|error| Failure::file("write", path, &error))
}

/// Replaces a file that everybody may read.
pub(super) fn replace(path: &Path, content: &[u8]) -> Result<(), Failure> {
    let written = atomic_file::replace(path, content, Readers::All);
    written.map(drop).map_err(|error| Failure::file("write", path, &error))
}

/// Creates a folder with these files.
pub(super) fn create_folder(path: &Path, files: &[(&str, &[u8], Readers)]) -> Result<(), Failure> {
    let failed = |error| Failure::file("create", path, &error);
    let staged =
        Builder::new().prefix(".new-").tempdir_in(path.parent().unwrap_or(path)).map_err(failed)?;
    for (name, content, readers) in files {
        create(&staged.path().join(name), content, *readers)?;
    }
    fs::rename(staged.path(), path).and_then(|()| sync_parent(path)).map_err(failed)
}

/// Removes what a failing command has created. If that fails too, the next `init` names the file.
pub(super) fn discard(path: &Path) {
    let _ = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
}
