//! The certificates of a local ensemble, made by `oxkeeper tls`.

use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};

pub(super) const SETTING: &str = "oxkeeper.tls.dir";
/// The client's certificate administers, so that a browser or another host needs no password.
pub(super) const SUPER_USER: (&str, &str) = ("X509AuthenticationProvider.superUser", "CN=client");

/// The directory with the authority.
pub(super) struct Certificates(pub PathBuf);

impl Certificates {
    /// All servers are on one host, so they share a certificate.
    pub fn server(&self) -> PathBuf {
        self.0.join("localhost")
    }

    pub fn client(&self) -> PathBuf {
        self.0.join("client")
    }

    /// The command's errors are shown.
    pub fn create_or_renew(&self) -> io::Result<()> {
        let (verb, options): (_, &[&str]) = if self.0.exists() {
            ("renew", &["--yes", "localhost", "client"])
        } else {
            ("init", &["--hosts=localhost"])
        };
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["tls", verb]).arg(&self.0).args(options);
        if command.stdin(Stdio::null()).stdout(Stdio::null()).status()?.success() {
            Ok(())
        } else {
            Err(io::Error::other(format!(
                "`oxkeeper tls {verb}` has failed; remove {} to get new certificates",
                self.0.display()
            )))
        }
    }
}
