//! A realm of Kerberos for tests: `interop/kerberos/kdc.py`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::java::{interop_dir, skip, workspace_root};
use crate::process::Error;

/// A running KDC, and the folder with its `krb5.conf` and keytabs.
#[derive(Debug)]
pub struct Realm {
    kdc: Child,
    folder: TempDir,
}

impl Realm {
    /// Starts a KDC for a test, which is skipped by name where there is none.
    ///
    /// # Panics
    /// As [`skip`], and when the centre does not start.
    pub fn for_test(test: &str) -> Option<Self> {
        Realm::with_options(test, &[])
    }

    /// As [`Realm::for_test`], with options of `kdc.py`.
    ///
    /// # Panics
    /// As [`Realm::for_test`].
    pub fn with_options(test: &str, options: &[&str]) -> Option<Self> {
        if !interop_dir().join("kerberos/bin").is_dir() {
            let (what, remedy) = ("a Kerberos server", "run interop/setup.sh kerberos");
            skip(test, &Error::PeerMissing { what: what.to_owned(), remedy: remedy.to_owned() });
            return None;
        }
        let folder = tempfile::Builder::new().prefix("realm-").tempdir().expect("a folder");
        let mut kdc = Command::new("python3")
            .arg(workspace_root().join("interop/kerberos/kdc.py"))
            .arg(folder.path())
            .args(options)
            .stdout(Stdio::piped())
            .spawn()
            .expect("python3 runs");
        let mut line = String::new();
        let output = kdc.stdout.take().expect("it was asked for");
        // It prints a line when it is ready.
        BufReader::new(output).read_line(&mut line).expect("a line");
        let realm = Realm { kdc, folder };
        assert!(line.contains("the realm"), "no Kerberos server: {line}");
        Some(realm)
    }

    /// Runs a command of `kadmin.local` in the realm's folder.
    ///
    /// # Panics
    /// When it fails.
    pub fn admin(&self, command: &str) {
        let output = Command::new(interop_dir().join("kerberos/bin/kadmin.local"))
            .args(command.split_whitespace())
            .env("KRB5_CONFIG", self.path("krb5.conf"))
            .env("KRB5_KDC_PROFILE", self.path("kdc/kdc.conf"))
            .current_dir(self.folder.path())
            .output()
            .expect("kadmin.local runs");
        assert!(output.status.success(), "{command}: {output:?}");
    }

    /// A file of the realm.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// A JAAS login module for a principal with a keytab.
    pub fn login(&self, principal: &str, keytab: &str) -> String {
        format!(
            "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"{}\"\n\
             storeKey=true useTicketCache=false principal=\"{principal}\";",
            self.path(keytab).display()
        )
    }

    /// Writes a login configuration, and returns its path.
    pub fn write_logins(&self, text: &str) -> PathBuf {
        let path = self.path("jaas.conf");
        fs::write(&path, text).expect("the folder takes a file");
        path
    }
}

impl Drop for Realm {
    fn drop(&mut self) {
        // On SIGTERM the script stops the KDC.
        if let Some(pid) = i32::try_from(self.kdc.id()).ok().and_then(Pid::from_raw) {
            let _ = kill_process(pid, Signal::TERM);
        }
        let _ = self.kdc.wait();
    }
}
