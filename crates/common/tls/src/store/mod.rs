//! Key and trust stores in the formats JKS, PKCS12 and PEM.

mod jks;
mod pbe;
mod pem;
mod pkcs12;

use std::fmt;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use bounded::Limit;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};

pub(crate) use self::pem::is_truncated as is_truncated_pem;
use crate::{Error, Problem, Settings, Validator, Validity, folder};

/// The property that names the JVM's default trust store.
pub(crate) const JVM_TRUST_STORE: &str = "javax.net.ssl.trustStore";

/// The format of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreKind {
    /// Java's own, or PKCS12 under its name, as newer versions of `keytool` write it.
    Jks,
    /// Text: certificates, and in a key store a key.
    Pem,
    /// PKCS #12.
    Pkcs12,
    /// Bouncy Castle's format, which is not supported.
    Bcfks,
}

/// The password of a store.
#[derive(Clone, PartialEq, Eq)]
pub enum Password {
    /// Given in the settings.
    Text(String),
    /// Read from this file, without the final newline.
    File(PathBuf),
}

impl fmt::Debug for Password {
    /// Hides the password, because debug output ends up in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Password::Text(_) => f.write_str("(hidden)"),
            Password::File(path) => write!(f, "{}", path.display()),
        }
    }
}

/// The location, type and password of a store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreFile {
    /// The prefix of its settings, such as `zookeeper.ssl.keyStore`.
    pub name: String,
    /// The file.
    pub path: PathBuf,
    /// The private key of a PEM store, if it has a file of its own.
    pub key_path: Option<PathBuf>,
    /// The `.type` setting; without it, the file extension decides. PEM is recognized by its content.
    pub kind: Option<StoreKind>,
    /// The password of a store.
    pub password: Password,
}

/// A private key and its certificate chain.
#[derive(Debug)]
pub struct Identity {
    /// The leaf certificate, then its issuers.
    pub chain: Vec<CertificateDer<'static>>,
    /// The key.
    pub key: PrivateKeyDer<'static>,
}

/// The content of a trust store.
#[derive(Debug, Default)]
pub struct Trusted {
    /// CA certificates, or directly trusted peer certificates.
    pub certificates: Vec<CertificateDer<'static>>,
    /// Certificate revocation lists.
    pub revocations: Vec<CertificateRevocationListDer<'static>>,
}

impl StoreKind {
    /// The private keys in the content of a store, at least one.
    ///
    /// # Errors
    /// [`Problem`]
    pub fn identities(self, bytes: &[u8], password: &str) -> Result<Vec<Identity>, Problem> {
        let identities = match Content::of(self, bytes)? {
            Content::Jks => jks::identities(bytes, password)?,
            Content::Pkcs12 => pkcs12::identities(bytes, password)?,
            Content::Pem => vec![pem::identity(bytes, password)],
        };
        // As in Java, a key that cannot be decrypted is skipped if there is another.
        let (usable, unusable): (Vec<_>, Vec<_>) = identities.into_iter().partition(Result::is_ok);
        if usable.is_empty() {
            return Err(unusable.into_iter().find_map(Result::err).unwrap_or(Problem::NoKey));
        }
        usable.into_iter().collect()
    }

    /// The trusted certificates in the content of a store, at least one.
    ///
    /// # Errors
    /// [`Problem`]
    pub fn trusted(self, bytes: &[u8], password: &str) -> Result<Trusted, Problem> {
        let trusted = match Content::of(self, bytes)? {
            Content::Jks => jks::trusted(bytes, password),
            Content::Pkcs12 => pkcs12::trusted(bytes, password),
            Content::Pem => pem::trusted(bytes),
        }?;
        if trusted.certificates.is_empty() { Err(Problem::NoCertificate) } else { Ok(trusted) }
    }
}

impl StoreFile {
    /// The first private key in the store.
    ///
    /// # Errors
    /// [`Error::Store`]
    pub fn identity(&self) -> Result<Identity, Error> {
        self.identities()?.into_iter().next().ok_or_else(|| self.error(Problem::NoKey))
    }

    pub(crate) fn identities(&self) -> Result<Vec<Identity>, Error> {
        match &self.key_path {
            Some(key_path) => Ok(vec![self.identity_of_two_files(key_path)?]),
            None => self.read_with(StoreKind::identities),
        }
    }

    /// They are read as one text, so either may have the key and the chain.
    fn identity_of_two_files(&self, key_path: &Path) -> Result<Identity, Error> {
        let mut bytes =
            read_file(&self.path, Limit::Credentials).map_err(|problem| self.error(problem))?;
        bytes.push(b'\n');
        bytes.extend(
            read_file(key_path, Limit::Credentials).map_err(|problem| self.key_error(problem))?,
        );
        let key = self.password.text().and_then(|password| pem::private_key(&bytes, &password));
        let key = key.map_err(|problem| self.key_error(problem))?;
        Ok(Identity { key, chain: pem::chain(&bytes).map_err(|problem| self.error(problem))? })
    }

    /// An error about the private key, which names the file that has it.
    pub(crate) fn key_error(&self, problem: Problem) -> Error {
        let Some(path) = self.key_path.clone() else { return self.error(problem) };
        let problem = match problem {
            Problem::WrongPassword | Problem::OldEncryption | Problem::Algorithm(_) => {
                Problem::EncryptedKeyFile
            }
            Problem::NoKey => Problem::NoKeyInKeyFile,
            Problem::KeyMismatch => Problem::OtherKeyFile(self.path.display().to_string()),
            other => other,
        };
        let name = self.name.replace("--cert", "--key");
        StoreFile { name, path, ..self.clone() }.error(problem)
    }

    /// Whether one of its files is a named pipe. Only the server may read that: another reader
    /// would wait, or take what is meant for the server.
    pub fn has_pipe(&self) -> bool {
        self.files().iter().any(|file| is_pipe(file))
    }

    /// The dates of the certificates that a key store presents; none if it cannot be read.
    pub fn validity(&self) -> Vec<Validity> {
        let identities = self.identities().unwrap_or_default();
        Validity::of_store(identities.iter().map(|identity| &identity.chain[..]))
    }

    /// False also if the file cannot be read.
    pub fn is_pem(&self) -> bool {
        matches!(
            read_file(&self.path, Limit::Credentials).and_then(|bytes| self.kind(&bytes)),
            Ok(StoreKind::Pem)
        )
    }

    /// Every trusted certificate in the store.
    ///
    /// # Errors
    /// [`Error::Store`]
    pub fn trusted(&self) -> Result<Trusted, Error> {
        self.read_with(StoreKind::trusted)
    }

    /// Validates certificates against this trust store.
    ///
    /// # Errors
    /// [`Error::Store`]
    pub fn validator(&self, settings: &Settings) -> Result<Validator, Error> {
        let trusted = self.read_with(|kind, bytes, password| {
            // The unfinished section may be the list that revokes a certificate.
            if settings.revocation && kind == StoreKind::Pem && is_truncated_pem(bytes) {
                let detail = "it ends within a PEM section; write it completely".to_owned();
                return Err(Problem::Damaged { kind: "PEM", detail });
            }
            kind.trusted(bytes, password)
        })?;
        Validator::new(trusted, settings).map_err(|problem| self.error(problem))
    }

    /// The store and its password file.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        let password = match &self.password {
            Password::Text(_) => None,
            Password::File(password) => Some(password),
        };
        [&self.path].into_iter().chain(&self.key_path).chain(password).cloned().collect()
    }

    /// An error about this store.
    pub(crate) fn error(&self, problem: Problem) -> Error {
        let is_whole = [JVM_TRUST_STORE, folder::SETTING].contains(&&*self.name);
        let ending = if is_whole || self.name.starts_with("--") { "" } else { ".location" };
        let name = format!("{}{ending}", self.name);
        Error::Store { path: self.path.display().to_string(), name, problem }
    }

    fn read_with<T>(
        &self,
        read: impl Fn(StoreKind, &[u8], &str) -> Result<T, Problem>,
    ) -> Result<T, Error> {
        let result = read_file(&self.path, Limit::Credentials).and_then(|bytes| {
            let (kind, password) = (self.kind(&bytes)?, self.password.text()?);
            // An editor on Windows adds a byte order mark and a carriage return to a password file.
            let tidied = password.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
            match read(kind, &bytes, &password) {
                Err(Problem::WrongPassword) if tidied != password => read(kind, &bytes, tidied),
                result => result,
            }
        });
        result.map_err(|problem| self.error(problem))
    }

    fn kind(&self, bytes: &[u8]) -> Result<StoreKind, Problem> {
        if pem::is_pem(bytes) {
            return Ok(StoreKind::Pem);
        }
        if let Some(kind) = self.kind {
            return Ok(kind);
        }
        let ending = self.path.extension().unwrap_or_default().to_ascii_lowercase();
        match ending.to_str() {
            Some("jks") => Ok(StoreKind::Jks),
            Some("pem") => Ok(StoreKind::Pem),
            Some("p12") => Ok(StoreKind::Pkcs12),
            Some("bcfks") => Ok(StoreKind::Bcfks),
            _ => Err(Problem::UnknownType),
        }
    }
}

/// The actual format of a file, regardless of its declared type.
#[derive(Clone, Copy)]
enum Content {
    Jks,
    Pkcs12,
    Pem,
}

impl Content {
    /// Java reads each of its two formats under the name of the other, and many a `.jks` is PKCS12.
    fn of(kind: StoreKind, bytes: &[u8]) -> Result<Self, Problem> {
        match kind {
            StoreKind::Pem => Ok(Content::Pem),
            StoreKind::Jks | StoreKind::Pkcs12 if jks::is_jks(bytes) => Ok(Content::Jks),
            StoreKind::Jks | StoreKind::Pkcs12 => Ok(Content::Pkcs12),
            StoreKind::Bcfks => Err(Problem::Bcfks),
        }
    }
}

impl Password {
    fn text(&self) -> Result<String, Problem> {
        match self {
            Password::Text(text) => Ok(text.clone()),
            Password::File(path) => {
                let mut text =
                    String::from_utf8_lossy(&read_file(path, Limit::Value)?).into_owned();
                if text.ends_with('\n') {
                    text.pop();
                }
                Ok(text)
            }
        }
    }
}

#[cfg(unix)]
pub(crate) fn is_pipe(path: &Path) -> bool {
    use std::os::unix::fs::FileTypeExt;
    fs::metadata(path).is_ok_and(|file| file.file_type().is_fifo())
}

#[cfg(not(unix))]
pub(crate) fn is_pipe(_: &Path) -> bool {
    false
}

fn read_file(path: &Path, limit: Limit) -> Result<Vec<u8>, Problem> {
    let file = path.display().to_string();
    bounded::read(path, limit).map_err(|source| match source.kind() {
        ErrorKind::FileTooLarge => Problem::TooLarge { file, source },
        _ => Problem::Unreadable { file, source },
    })
}
