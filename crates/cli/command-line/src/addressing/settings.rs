//! Where an ensemble is and how to log in: the same fields as options, as variables and in a context.

use std::path::{Path, PathBuf};
use std::{env, fmt};

use bounded::Limit;
use clap::builder::BoolishValueParser;
use ops::{Failure, admin_port};
use serde::{Deserialize, Serialize};
use tls::folder;

use super::Target;

pub(crate) const TLS_DIR_VARIABLE: &str = "OXKEEPER_TLS_DIR";

#[derive(Clone, Default, PartialEq, Eq, clap::Args, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    /// host:port[,host:port...][/chroot] [env: OXKEEPER_SERVERS] [default: localhost:2181]
    #[arg(long, global = true, value_name = "SERVERS")]
    pub servers: Vec<String>,
    /// Admin ports, separated by commas; by default the servers are asked [env: OXKEEPER_ADMIN]
    #[arg(long, global = true, value_name = "URL")]
    pub admin: Option<String>,
    /// Credentials, such as digest:user:password, or digest:user to be asked; may be repeated, but HTTP requests get only the first [env: OXKEEPER_AUTH]
    #[arg(long, global = true, value_name = "SCHEME:CREDENTIALS")]
    pub auth: Vec<String>,
    /// A file with the password for --auth digest:USER [env: OXKEEPER_PASSWORD_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    pub password_file: Option<PathBuf>,
    /// Use TLS with this folder's ca.crt, and its tls.crt and tls.key [env: OXKEEPER_TLS_DIR]
    #[arg(long, global = true, value_name = "DIR")]
    // Earlier releases refuse a context with this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_dir: Option<PathBuf>,
    /// Use TLS, and trust these PEM certificates [env: OXKEEPER_CACERT]
    #[arg(long, global = true, value_name = "FILE")]
    pub cacert: Option<PathBuf>,
    /// A PEM client certificate, with its key unless --key is given [env: OXKEEPER_CERT]
    #[arg(long, global = true, value_name = "FILE")]
    pub cert: Option<PathBuf>,
    /// The PEM private key of --cert [env: OXKEEPER_KEY]
    #[arg(long, global = true, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// Whether the client port uses TLS [env: OXKEEPER_TLS] [default: with TLS files]
    #[arg(long, global = true, value_name = "BOOL", value_parser = BoolishValueParser::new())]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub tls: Option<bool>,
    /// A properties file with the TLS and SASL settings of Java's client
    #[arg(long, global = true, value_name = "FILE")]
    pub client_configuration: Option<String>,
    /// One such setting, such as -Dzookeeper.sasl.client=false
    #[arg(short = 'D', global = true, value_name = "NAME=VALUE")]
    pub properties: Vec<String>,
}

/// Omits the credentials.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut settings = f.debug_struct("Settings");
        settings.field("servers", &self.servers).field("admin", &self.admin).finish_non_exhaustive()
    }
}

/// Reads an environment variable. An empty one counts as unset.
pub(super) fn variable(name: &str) -> Result<Option<String>, Failure> {
    match env::var(name) {
        Err(env::VarError::NotUnicode(_)) => Err(Failure::invalid(format!("{name} is not UTF-8"))),
        value => Ok(value.ok().filter(|value| !value.trim().is_empty())),
    }
}

impl Settings {
    /// The variables that name an ensemble, or a login for it.
    pub const VARIABLES: [&str; 11] = [
        "OXKEEPER_SERVERS",
        "OXKEEPER_ADMIN",
        "OXKEEPER_CONTEXT",
        "OXKEEPER_AUTH",
        "OXKEEPER_PASSWORD_FILE",
        TLS_DIR_VARIABLE,
        "OXKEEPER_CACERT",
        "OXKEEPER_CERT",
        "OXKEEPER_KEY",
        "OXKEEPER_TLS",
        "CLIENT_JVMFLAGS",
    ];

    pub(super) fn from_variables() -> Result<Self, Failure> {
        let file = |name| env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
        let tls = match variable("OXKEEPER_TLS")?.map(|text| text.trim().to_lowercase()).as_deref()
        {
            None => None,
            Some("true" | "yes" | "on" | "1") => Some(true),
            Some("false" | "no" | "off" | "0") => Some(false),
            Some(_) => return Err(Failure::invalid("OXKEEPER_TLS must be true or false")),
        };
        Ok(Settings {
            servers: Vec::from_iter(variable("OXKEEPER_SERVERS")?),
            admin: variable("OXKEEPER_ADMIN")?,
            auth: Vec::from_iter(variable("OXKEEPER_AUTH")?),
            password_file: file("OXKEEPER_PASSWORD_FILE"),
            tls_dir: file(TLS_DIR_VARIABLE),
            cacert: file("OXKEEPER_CACERT"),
            cert: file("OXKEEPER_CERT"),
            key: file("OXKEEPER_KEY"),
            tls,
            ..Settings::default()
        })
    }

    /// The connect string. An empty one counts as none.
    pub fn connect_string(&self) -> Option<&str> {
        self.servers.first().map(|servers| servers.trim()).filter(|servers| !servers.is_empty())
    }

    pub(super) fn admin_list(&self) -> Option<&str> {
        self.admin.as_deref().map(str::trim).filter(|list| !list.is_empty())
    }

    pub fn has_address(&self) -> bool {
        self.connect_string().or(self.admin_list()).is_some()
    }

    /// The user of a digest login.
    pub fn user(&self) -> Option<&str> {
        let credentials = self.auth.iter().find_map(|auth| auth.strip_prefix("digest:"))?;
        // Without a colon or a password file, it may be a password.
        let user = credentials.split_once(':').map(|(user, _)| user);
        user.or(self.password_file.as_ref().map(|_| credentials))
    }

    /// Checks that these settings are usable by themselves, as those of a context must be.
    pub fn check(&self) -> Result<(), Failure> {
        if !self.has_address() || self.servers.len() > 1 {
            return Err(Failure::invalid("a context needs one --servers or --admin, or both"));
        }
        if let Some(servers) = self.connect_string() {
            super::parse_servers(servers)?;
        }
        for url in self.admin_list().into_iter().flat_map(|list| list.split(',')) {
            admin_port::parse_url(url)?;
        }
        Target::of(self.clone())?.full_path("/").map(drop)
    }

    /// These settings, with the missing TLS files taken from `tls_dir`. A server may ask for no
    /// certificate, so `ca.crt` is enough.
    pub(super) fn with_files_of_tls_dir(&self) -> Result<Settings, Failure> {
        let mut settings = self.clone();
        let Some(dir) = &self.tls_dir else { return Ok(settings) };
        let file =
            |name| Some(dir.join(name)).filter(|path| !matches!(path.try_exists(), Ok(false)));
        settings.cacert = settings.cacert.or_else(|| file(folder::AUTHORITY));
        if settings.cacert.is_none() {
            return Err(Failure::invalid(format!(
                "there is no {}; --tls-dir and {TLS_DIR_VARIABLE} name a folder with ca.crt, \
                 tls.crt and tls.key. With a public issuer, add --cacert {}",
                dir.join(folder::AUTHORITY).display(),
                ops::trust::system_bundle().unwrap_or("FILE".into()).display()
            )));
        }
        if settings.cert.is_none() && file(folder::CERTIFICATE).or(file(folder::KEY)).is_some() {
            settings.cert = Some(dir.join(folder::CERTIFICATE));
            settings.key = settings.key.or_else(|| Some(dir.join(folder::KEY)));
        }
        Ok(settings)
    }

    /// Fills in the missing login and TLS options from `other`, but no address.
    pub(super) fn complete(&mut self, other: &Settings) {
        // A password belongs to its user, and a key to its certificate.
        let lacks_password = self.auth.iter().any(|auth| user_without_password(auth));
        let is_same_user = other.auth.is_empty() || other.auth == self.auth;
        if self.password_file.is_none() && (self.auth.is_empty() || lacks_password && is_same_user)
        {
            self.password_file.clone_from(&other.password_file);
        }
        if self.auth.is_empty() {
            self.auth.clone_from(&other.auth);
        }
        if self.cert.is_none() {
            self.cert.clone_from(&other.cert);
            self.key = self.key.take().or_else(|| other.key.clone());
        }
        self.cacert = self.cacert.take().or_else(|| other.cacert.clone());
        self.tls = self.tls.or(other.tls);
        if self.client_configuration.is_none() {
            self.client_configuration.clone_from(&other.client_configuration);
        }
        self.properties.splice(..0, other.properties.iter().cloned());
    }

    /// Each login as `SCHEME:CREDENTIALS` or as a scheme alone. No error repeats one.
    pub(super) fn logins(&self) -> Result<Vec<String>, Failure> {
        // A secret that was made from a file ends in a newline, which the server drops too.
        let logins = self.auth.iter().map(|auth| auth.trim_end_matches(['\r', '\n']));
        let mut logins: Vec<String> = logins
            .filter(|auth| !auth.is_empty())
            .map(|auth| {
                auth.strip_prefix("digest ")
                    .map_or(auth.into(), |credentials| format!("digest:{credentials}"))
            })
            .collect();
        if logins.iter().any(|auth| !auth.contains(':') && !matches!(&**auth, "ip" | "x509")) {
            let text = "--auth must be SCHEME:CREDENTIALS, such as digest:user:password";
            return Err(Failure::invalid(text));
        }
        // An empty password comes from a script's unset variable, and would protect nothing.
        if logins.iter().any(|auth| auth.strip_suffix(':').is_some_and(user_without_password)) {
            return Err(Failure::invalid("the password in --auth or OXKEEPER_AUTH is empty"));
        }
        let Some(file) = &self.password_file else { return Ok(logins) };
        let Some(user) = logins.iter_mut().find(|auth| user_without_password(auth)) else {
            return Err(Failure::invalid(
                "--password-file needs --auth digest:USER, without a password",
            ));
        };
        let password = read_password(file)?;
        *user += &format!(":{password}");
        Ok(logins)
    }
}

fn read_password(file: &Path) -> Result<String, Failure> {
    let bytes =
        bounded::read(file, Limit::Value).map_err(|error| Failure::file("read", file, &error))?;
    let text = config::text::decode(&bytes);
    let password = text.trim_end_matches(['\r', '\n']);
    if password.is_empty() || password.contains('\n') {
        let text = format!("{} must hold the password as its only line", file.display());
        return Err(Failure::invalid(text));
    }
    Ok(password.to_owned())
}

pub(super) fn user_without_password(auth: &str) -> bool {
    auth.strip_prefix("digest:").is_some_and(|user| !user.contains(':'))
}
