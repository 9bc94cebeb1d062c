//! Keys and certificates for tests of TLS, made anew with `openssl` and Java's `keytool`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

use crate::java::{has_program, skip};
use crate::process::Error;

/// Opens every store that is made here.
pub const PASSWORD: &str = "changeit";

/// A folder with a CA and the certificates that it signed. Each name has a file `name.pem` with its
/// private key and certificate; `ca.pem` is the authority's certificate alone.
#[derive(Debug)]
pub struct Keys {
    folder: TempDir,
}

impl Keys {
    /// Makes an authority, a `server` at 127.0.0.1 and localhost, and a `client`.
    ///
    /// # Errors
    /// [`Error::PeerMissing`] when there is no `openssl`.
    pub fn make() -> Result<Self, Error> {
        let folder = tempfile::Builder::new()
            .prefix("keys-")
            .tempdir()
            .map_err(|source| Error::File { path: std::env::temp_dir(), source })?;
        let keys = Keys { folder };
        let ca = ["-keyout", "ca.key", "-out", "ca.pem", "-subj", "/O=Oxkeeper/CN=Test CA"];
        keys.openssl(&[NEW_KEY, &ca].concat())?;
        keys.issue(
            "server",
            "/O=Oxkeeper/CN=server",
            &["subjectAltName=DNS:localhost,IP:127.0.0.1"],
        )?;
        keys.issue("client", "/O=Oxkeeper/CN=client", &[])?;
        Ok(keys)
    }

    /// The same for a test, which is skipped by name where there is no `openssl`.
    ///
    /// # Panics
    /// As [`skip`], and when keys cannot be made.
    pub fn for_test(test: &str) -> Option<Self> {
        match Keys::make() {
            Err(error @ Error::PeerMissing { .. }) => {
                skip(test, &error);
                None
            }
            keys => Some(keys.expect("keys for a test")),
        }
    }

    /// As [`Keys::for_test`], for a test that also runs `keytool` or `java`.
    ///
    /// # Panics
    /// As [`Keys::for_test`].
    pub fn for_test_with_java(test: &str) -> Option<Self> {
        if has_program("keytool") { Keys::for_test(test) } else { None }
    }

    /// Issues a certificate for a new key. `extensions` are OpenSSL's, such as
    /// `extendedKeyUsage=clientAuth`.
    ///
    /// # Errors
    /// As [`Keys::openssl`].
    pub fn issue(&self, name: &str, subject: &str, extensions: &[&str]) -> Result<(), Error> {
        let (key, cert) = (format!("{name}.key"), format!("{name}.crt"));
        let mut args = [NEW_KEY, &["-CA", "ca.pem", "-CAkey", "ca.key", "-subj", subject]].concat();
        args.extend(["-addext", "basicConstraints=critical,CA:FALSE"]);
        args.extend(extensions.iter().flat_map(|extension| ["-addext", extension]));
        self.openssl(&[&args[..], &["-keyout", &key, "-out", &cert]].concat())?;
        let read = |name: &str| {
            let path = self.path(name);
            fs::read_to_string(&path).map_err(|source| Error::File { path, source })
        };
        self.write(&format!("{name}.pem"), &(read(&key)? + &read(&cert)?))
    }

    /// Makes `name.p12` of `name.pem`, with the authority's certificate behind its own.
    ///
    /// # Errors
    /// As [`Keys::openssl`].
    pub fn pkcs12(&self, name: &str, options: &[&str]) -> Result<(), Error> {
        let (pem, store) = (format!("{name}.pem"), format!("{name}.p12"));
        let password = format!("pass:{PASSWORD}");
        let args = ["pkcs12", "-export", "-in", &pem, "-certfile", "ca.pem", "-out", &store];
        self.openssl(&[&args, &["-name", name, "-passout", &password][..], options].concat())
    }

    /// Makes `trust.<ending>` with the authority in it, of a type such as `JKS`.
    ///
    /// # Errors
    /// As [`Keys::keytool`].
    pub fn trust_store(&self, ending: &str, store_type: &str) -> Result<(), Error> {
        let store = format!("trust.{ending}");
        let args = ["-importcert", "-noprompt", "-alias", "ca", "-file", "ca.pem", "-keystore"];
        self.keytool(&[&args, &[&store, "-storetype", store_type][..]].concat())
    }

    /// Where a file of this folder is.
    pub fn path(&self, file: &str) -> PathBuf {
        self.folder.path().join(file)
    }

    /// The same as text, for settings.
    pub fn text(&self, file: &str) -> String {
        self.path(file).display().to_string()
    }

    /// Puts a text into a file of this folder.
    ///
    /// # Errors
    /// [`Error::File`]
    pub fn write(&self, file: &str, text: &str) -> Result<(), Error> {
        let path = self.path(file);
        fs::write(&path, text).map_err(|source| Error::File { path, source })
    }

    /// Runs `openssl` in the folder.
    ///
    /// # Errors
    /// [`Error::PeerMissing`] when it is not there, [`Error::Exited`] when it fails.
    pub fn openssl(&self, args: &[&str]) -> Result<(), Error> {
        self.run("openssl", args)
    }

    /// Runs Java's `keytool` in the folder, with [`PASSWORD`] for the store.
    ///
    /// # Errors
    /// [`Error::PeerMissing`] when it is not there, [`Error::Exited`] when it fails.
    pub fn keytool(&self, args: &[&str]) -> Result<(), Error> {
        self.run("keytool", &[args, &["-storepass", PASSWORD]].concat())
    }

    fn run(&self, program: &str, args: &[&str]) -> Result<(), Error> {
        let output = Command::new(program).args(args).current_dir(self.folder.path()).output();
        let output = output.map_err(|_| Error::PeerMissing {
            what: program.to_owned(),
            remedy: format!("install the package that has {program}"),
        })?;
        if output.status.success() {
            return Ok(());
        }
        let said = [output.stdout, output.stderr].concat();
        Err(Error::Exited {
            program: program.to_owned(),
            status: output.status,
            output: String::from_utf8_lossy(&said).into_owned(),
        })
    }
}

/// Of a new key and a certificate for 30 days.
const NEW_KEY: &[&str] = &[
    "req",
    "-x509",
    "-newkey",
    "ec",
    "-pkeyopt",
    "ec_paramgen_curve:P-256",
    "-nodes",
    "-days",
    "30",
];
