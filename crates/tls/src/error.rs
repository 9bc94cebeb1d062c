use std::io;

use thiserror::Error;

use crate::settings::LEGACY_SETTING;

/// Why there is no TLS. Each sentence names the setting or the file.
#[derive(Debug, Error)]
pub enum Error {
    /// A store cannot be used.
    #[error("{path} ({name}): {problem}")]
    Store {
        /// The file.
        path: String,
        /// The setting that names it, such as `zookeeper.ssl.keyStore.location`.
        name: String,
        /// What is wrong with it.
        problem: Problem,
    },
    /// There has to be a key store.
    #[error("Keystore is required for SSL server: {0}")]
    NoKeyStore(String),
    /// There has to be a trust store.
    #[error(
        "callers have to show a certificate, and nothing says which ones to trust: set {0}, or ask \
         for none"
    )]
    NoTrustStore(String),
    /// A client has to know its servers.
    #[error("nothing says which servers to trust: set {0}")]
    NobodyToTrust(String),
    /// A setting says nothing that can be done.
    #[error("{key}={value}: {reason}")]
    Setting {
        /// Its full name.
        key: String,
        /// Its value.
        value: String,
        /// What is wrong, and what to write.
        reason: String,
    },
    /// Key, certificate and settings do not fit together.
    #[error("TLS cannot be set up with {path}: {source}")]
    Refused {
        /// The key store.
        path: String,
        /// What the TLS library says.
        source: rustls::Error,
    },
}

/// What is wrong with a store.
#[derive(Debug, Error)]
pub enum Problem {
    /// The file or that of its password cannot be read.
    #[error("{file} cannot be read ({source}); correct the path, or the file's owner and mode")]
    Unreadable {
        /// Which one.
        file: String,
        /// What the system says.
        source: io::Error,
    },
    /// Neither `.type` nor the file's name tells what it is.
    #[error(
        "Unable to auto-detect store file type from file name; end it in .jks, .pem or .p12, or set \
         the type"
    )]
    UnknownType,
    /// `BCFKS`.
    #[error(
        "BCFKS stores cannot be read; make a PKCS12 one of it with keytool -importkeystore \
         -deststoretype PKCS12"
    )]
    Bcfks,
    /// The store does not open.
    #[error("the password does not open it; correct the store's password or passwordPath")]
    WrongPassword,
    /// The key has another password than the store.
    #[error(
        "the store opens, but not the key in it; give the key the store's password with keytool \
         -keypasswd"
    )]
    KeyPassword,
    /// OpenSSL's old encryption, which Java does not read either.
    #[error("its key is encrypted in an old way; write it again with openssl pkcs8 -topk8")]
    OldEncryption,
    /// A key store without a private key.
    #[error("there is no private key in it; a key store needs one, and its certificates")]
    NoKey,
    /// They do not belong together.
    #[error("its private key is not that of its first certificate; put the own certificate first")]
    OtherKey,
    /// A short RSA key, which the settings forbid.
    #[error("its RSA key has fewer than 2048 bits; reissue it, or set {LEGACY_SETTING}=true")]
    LegacyKey,
    /// Encrypted or authenticated with an algorithm that is not implemented.
    #[error(
        "it is protected with the unsupported algorithm {0}; write it again with keytool \
         -importkeystore or openssl pkcs8 -topk8"
    )]
    Algorithm(String),
    /// Nothing to show or to trust.
    #[error("there is no certificate in it")]
    NoCertificate,
    /// `ssl.crl` without lists.
    #[error(
        "revocation is to be checked, but there is no list in it; add the authorities' lists to the \
         PEM file (BEGIN X509 CRL)"
    )]
    NoRevocationList,
    /// Anything else.
    #[error("it is damaged, or no {kind} store ({detail})")]
    Damaged {
        /// What it should be.
        kind: &'static str,
        /// What its reader says.
        detail: String,
    },
}
