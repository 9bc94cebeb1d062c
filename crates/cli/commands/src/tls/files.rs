//! Reads and writes keys and certificates. A reader never sees part of a file or of a folder.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use bounded::Limit;
use command_line::Failure;
use rcgen::KeyPair;
use tempfile::{Builder, NamedTempFile};
use tls::StoreKind;
use tls::rustls::pki_types::pem::PemObject;
use tls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::prelude::{FromDer, X509Certificate};

/// Who may read a file.
#[derive(Debug, Clone, Copy)]
pub(super) enum Access {
    Owner,
    All,
}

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
pub(super) fn create(path: &Path, content: &[u8], access: Access) -> Result<(), Failure> {
    let written = staged(path, content, access).and_then(|file| Ok(file.persist_noclobber(path)?));
    written.and_then(|_| sync_parent(path)).map_err(|error| Failure::file("write", path, &error))
}

/// Replaces a file that everybody may read.
pub(super) fn replace(path: &Path, content: &[u8]) -> Result<(), Failure> {
    let written = staged(path, content, Access::All).and_then(|file| Ok(file.persist(path)?));
    written.and_then(|_| sync_parent(path)).map_err(|error| Failure::file("write", path, &error))
}

/// Creates a folder with these files.
pub(super) fn create_folder(path: &Path, files: &[(&str, &[u8], Access)]) -> Result<(), Failure> {
    let failed = |error| Failure::file("create", path, &error);
    let staged = Builder::new().prefix(".new-").tempdir_in(parent(path)).map_err(failed)?;
    for (name, content, access) in files {
        create(&staged.path().join(name), content, *access)?;
    }
    fs::rename(staged.path(), path).and_then(|()| sync_parent(path)).map_err(failed)
}

/// Removes what a failing command has created. If that fails too, the next `init` names the file.
pub(super) fn discard(path: &Path) {
    let _ = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
}

fn staged(path: &Path, content: &[u8], access: Access) -> io::Result<NamedTempFile> {
    // It begins with mode 600.
    let mut file = Builder::new().prefix(".new-").tempfile_in(parent(path))?;
    if matches!(access, Access::All) {
        #[cfg(unix)]
        file.as_file().set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o644))?;
    }
    file.write_all(content)?;
    file.as_file().sync_all().map(|()| file)
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

/// Windows cannot open a directory as a file.
fn sync_parent(path: &Path) -> io::Result<()> {
    if cfg!(unix) { File::open(parent(path))?.sync_all() } else { Ok(()) }
}
