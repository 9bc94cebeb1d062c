use std::io;

use thiserror::Error;

use crate::settings::LEGACY_SETTING;

/// Why TLS cannot be set up. Each message names the setting or the file.
#[derive(Debug, Error)]
pub enum Error {
    /// A store cannot be used.
    #[error("{path} ({name}): {problem}")]
    Store {
        /// The file.
        path: String,
        /// The setting that names it, such as `zookeeper.ssl.keyStore.location`.
        name: String,
        /// The cause.
        problem: Problem,
    },
    /// A server needs a key store.
    #[error("Keystore is required for SSL server: {0}")]
    NoKeyStore(String),
    /// Client authentication needs a trust store.
    #[error("client authentication needs a trust store: set {0}, or set clientAuth to none")]
    NoTrustStore(String),
    /// A client needs a trust store.
    #[error("no trust store is configured to verify servers: set {0}")]
    NoClientTrustStore(String),
    /// A setting has an invalid or unsupported value.
    #[error("{key}={}: {reason}", bounded::shorten(value))]
    Setting {
        /// Its full name.
        key: String,
        /// Its value.
        value: String,
        /// The cause and the remedy.
        reason: String,
    },
    /// rustls rejects the combination of key, certificate and settings.
    #[error("TLS cannot be set up with {path}: {source}")]
    Refused {
        /// The key store.
        path: String,
        /// The error from rustls.
        source: rustls::Error,
    },
}

/// What is wrong with a store.
#[derive(Debug, Error)]
pub enum Problem {
    /// The store or its password file cannot be read.
    #[error("{file} cannot be read ({source}); correct the path, or the file's owner and mode")]
    Unreadable {
        /// The file.
        file: String,
        /// The I/O error.
        source: io::Error,
    },
    /// The store or its password file is above its size limit.
    #[error("{file} cannot be read: {source}")]
    TooLarge {
        /// The file.
        file: String,
        /// Names the limit.
        source: io::Error,
    },
    /// It is not PEM, and neither `.type` nor the file name gives the format.
    #[error(
        "Unable to auto-detect store file type from file name, and it is not PEM; end it in .jks or \
         .p12, or set the type"
    )]
    UnknownType,
    /// `BCFKS`.
    #[error(
        "BCFKS stores are not supported; convert it with keytool -importkeystore -deststoretype \
         PKCS12"
    )]
    Bcfks,
    /// The store's password is wrong.
    #[error("wrong password; correct the store's password or passwordPath")]
    WrongPassword,
    /// The key has another password than the store.
    #[error("the key's password differs from the store's; make them equal with keytool -keypasswd")]
    KeyPassword,
    /// OpenSSL's old encryption, which Java does not read either.
    #[error("its key uses OpenSSL's legacy PEM encryption; convert it with openssl pkcs8 -topk8")]
    OldEncryption,
    /// A key store without a private key.
    #[error("there is no private key in it; a key store needs one, with its certificate chain")]
    NoKey,
    /// The key does not match the certificate.
    #[error("its private key does not match its first certificate; put the leaf certificate first")]
    KeyMismatch,
    /// A key in a file of its own has no setting for a password.
    #[error("the key is encrypted; decrypt it with openssl pkey -in FILE -out NEW_FILE")]
    EncryptedKeyFile,
    /// The key's own file is empty, binary or UTF-16, or has something else.
    #[error(
        "there is no private key in it; it must be PEM in ASCII, from BEGIN to END PRIVATE KEY"
    )]
    NoKeyInKeyFile,
    /// The key's own file does not belong to this certificate file.
    #[error(
        "the private key does not match the first certificate of {0}; use the key that it was \
         issued for, and put the leaf certificate first"
    )]
    OtherKeyFile(String),
    /// No client would accept it from a server.
    #[error(
        "it is a client's certificate, without the usage serverAuth; name this server's folder, or \
         make one with oxkeeper tls issue --hosts"
    )]
    ClientCertificate,
    /// A short RSA key, which the settings forbid.
    #[error("its RSA key has fewer than 2048 bits; reissue it, or set {LEGACY_SETTING}=true")]
    LegacyKey,
    /// Encrypted or authenticated with an algorithm that is not implemented.
    #[error(
        "it is protected with the unsupported algorithm {0}; convert it with keytool \
         -importkeystore or openssl pkcs8 -topk8"
    )]
    Algorithm(String),
    /// A store without a certificate.
    #[error("there is no certificate in it")]
    NoCertificate,
    /// `ssl.crl` without lists.
    #[error(
        "revocation checking (crl) is on, but the store has no CRL; add the CAs' lists to the PEM \
         file (BEGIN X509 CRL)"
    )]
    NoRevocationList,
    /// The file is malformed.
    #[error("it is damaged or not a {kind} store ({detail})")]
    Damaged {
        /// The expected format.
        kind: &'static str,
        /// The cause.
        detail: String,
    },
}
