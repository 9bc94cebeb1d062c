//! The certificates that a command writes. All are checked before the first is written.

use std::fs;
use std::path::PathBuf;

use atomic_file::Readers;
use command_line::{Failure, FailureKind, Output, time_text};
use rcgen::KeyPair;
use serde_json::json;
use tls::folder::{AUTHORITY, CERTIFICATE, KEY, SETTING};

use super::authority::{Authority, cannot_sign, has_key};
use super::files;
use super::holder::Holder;

pub(super) struct Step {
    pub holder: Holder,
    path: PathBuf,
    /// The key of the certificate that is replaced. Keeping it makes the change one rename, so a
    /// running server never finds a key and a certificate that do not match.
    pub kept_key: Option<KeyPair>,
}

impl Step {
    /// A new certificate, or one with other names.
    pub fn issue(authority: &Authority, holder: Holder) -> Result<Self, Failure> {
        let path = authority.dir.join(&holder.folder);
        if fs::symlink_metadata(&path).is_err() {
            return Ok(Step { holder, path, kept_key: None });
        }
        let old = Step::renew(authority, &holder.folder)?;
        if old.holder.is_server() != holder.is_server() {
            let kind = if old.holder.is_server() { "server" } else { "client" };
            let text = format!("{} belongs to a {kind}; choose another name", path.display());
            return Err(Failure::new(text).with_kind(FailureKind::Conflict));
        }
        Ok(Step { holder, ..old })
    }

    /// The certificate in a folder once more, with the same subject and names.
    pub fn renew(authority: &Authority, folder: &str) -> Result<Self, Failure> {
        let path = authority.dir.join(folder);
        let refused = |why: &str| {
            Failure::invalid(format!(
                "cannot replace the certificate in {}: {why}. Move that folder away, and run \
                 `oxkeeper tls issue`",
                path.display()
            ))
        };
        let chain = files::certificates(&path.join(CERTIFICATE))?;
        let key = files::key(&path.join(KEY))?;
        let old = chain.first().and_then(|der| files::parse(der));
        let old = old.ok_or_else(|| refused("it is damaged"))?;
        if !authority.is_issuer_of(&old) {
            return Err(refused("another authority has issued it"));
        }
        if !has_key(&old, &key) {
            return Err(refused("tls.key does not match it"));
        }
        let holder = Holder::of(folder, &old).ok_or_else(|| refused("another tool wrote it"))?;
        Ok(Step { holder, path: path.clone(), kept_key: Some(key) })
    }

    pub fn apply(&self, authority: &Authority, expiry_s: i64) -> Result<(), Failure> {
        if let Some(key) = &self.kept_key {
            let certificate = authority.sign(&self.holder, key, expiry_s)?;
            return files::replace(&self.path.join(CERTIFICATE), certificate.as_bytes());
        }
        let key = KeyPair::generate().map_err(cannot_sign)?;
        let certificate = authority.sign(&self.holder, &key, expiry_s)?;
        let key = key.serialize_pem();
        let content = [
            (KEY, key.as_bytes(), Readers::Owner),
            (CERTIFICATE, certificate.as_bytes(), Readers::All),
            (AUTHORITY, &authority.trusted[..], Readers::All),
        ];
        files::create_folder(&self.path, &content)
    }

    pub fn report(&self, expiry_s: i64, is_dry_run: bool, output: Output) -> Result<(), Failure> {
        let holder = &self.holder;
        let dir = self.path.display().to_string();
        let hosts: Vec<&str> = holder.hosts.iter().map(|host| &*host.0).collect();
        let subject = format!("CN={}", holder.common_name);
        let expires = time_text(expiry_s * 1000);
        let value = config::escape_non_ascii(&dir.replace('\\', "\\\\"));
        let line = holder.is_server().then(|| format!("{SETTING}={value}"));
        let is_replaced = self.kept_key.is_some();
        let verb = match (is_dry_run, is_replaced) {
            (false, false) => "Issued",
            (false, true) => "Replaced",
            (true, false) => "Would issue",
            (true, true) => "Would replace",
        };
        let (whom, usage) = match &line {
            Some(line) => (format!("server {}", hosts.join(" ")), format!("in zoo.cfg: {line}")),
            None => (
                format!("client {subject}"),
                format!(
                    "for commands: --tls-dir {dir}\n  in zoo.cfg, only if it is to be the super user: \
                     X509AuthenticationProvider.superUser={subject}\n  for Java, besides its stores: \
                     -Dzookeeper.client.secure=true \
                     -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty"
                ),
            ),
        };
        let text = format!("{verb} {whom}, valid until {}\n  {usage}", &expires[..10]);
        let json = json!({
            "kind": if holder.is_server() { "server" } else { "client" },
            "dir": dir,
            "subject": subject,
            "hosts": hosts,
            "expires": expires,
            "config": line,
            "replaced": is_replaced,
            "dry_run": is_dry_run,
        });
        output.result(text, &json)
    }
}
