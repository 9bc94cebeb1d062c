//! Loads the JAAS file that `java.security.auth.login.config` names.

use std::io;
use std::path::PathBuf;

use bounded::{Limit, shorten};
use percent_encoding::percent_decode_str;
use sasl::{JaasError, KerberosLogin, LoginConfig, LoginError, Users};
use thiserror::Error;

use crate::{SystemProperties, text};

const NAME: &str = "java.security.auth.login.config";
pub(crate) const SUPER_PASSWORD: &str = "zookeeper.SASLAuthenticationProvider.superPassword";

/// Why the login configuration cannot be used.
#[derive(Debug, Error)]
pub enum LoginFileError {
    /// The file cannot be read.
    #[error("{path} ({NAME}) cannot be read: {source}", path = .path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The file has a syntax error.
    #[error("{path} ({NAME}), {}", shorten(&source.to_string()), path = .path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The error, with its line.
        source: JaasError,
    },
}

/// Why a section of the JAAS file gives no users with passwords.
#[derive(Debug, Error)]
pub enum JaasUsersError {
    /// No file is named.
    #[error("no JAAS file is named")]
    NoFile,
    /// The file cannot be read or parsed.
    #[error(transparent)]
    File(#[from] LoginFileError),
    /// The section has a Kerberos login instead.
    #[error("{path}: section {section} now uses Kerberos, which needs a restart", path = .path.display())]
    Kerberos {
        /// The file.
        path: PathBuf,
        /// The name of the section.
        section: String,
    },
    /// The section is missing or unusable.
    #[error("{path}: {reason}", path = .path.display())]
    Section {
        /// The file.
        path: PathBuf,
        /// What is wrong with the section.
        reason: LoginError,
    },
}

/// Reads the users of a section as the file has them now. A file that is cut off has a syntax error
/// or lacks the section, so it never gives fewer users.
///
/// # Errors
/// [`JaasUsersError`]
pub fn jaas_users(properties: &SystemProperties, section: &str) -> Result<Users, JaasUsersError> {
    let (path, sections) = login_config(properties)?.ok_or(JaasUsersError::NoFile)?;
    if KerberosLogin::of_section(&sections, section).is_some() {
        return Err(JaasUsersError::Kerberos { path, section: section.to_owned() });
    }
    let mut users = Users::of_section(&sections, section)
        .map_err(|reason| JaasUsersError::Section { path, reason })?;
    if let Some(password) = properties.value(SUPER_PASSWORD) {
        users.change_password("super", password);
    }
    Ok(users)
}

/// Whether the JAAS file is a pipe or the like, which can be read only once.
pub fn is_jaas_pipe(properties: &SystemProperties) -> bool {
    properties.value(NAME).map(path_of_url).is_some_and(|path| path.exists() && !path.is_file())
}

/// Reads the login configuration; `None` when no file is named.
///
/// # Errors
/// [`LoginFileError`]
pub fn login_config(
    properties: &SystemProperties,
) -> Result<Option<(PathBuf, LoginConfig)>, LoginFileError> {
    let Some(named) = properties.value(NAME).filter(|path| !path.is_empty()) else {
        return Ok(None);
    };
    let path = path_of_url(named);
    let text = match bounded::read(&path, Limit::Credentials) {
        Ok(bytes) => text::decode(&bytes),
        Err(source) => return Err(LoginFileError::Unreadable { path, source }),
    };
    match LoginConfig::parse(&text, |name| properties.lookup(name)) {
        Ok(config) => Ok(Some((path, config))),
        Err(source) => Err(LoginFileError::Malformed { path, source }),
    }
}

/// The file that a property names. Java takes a `file:` URL, too, and a `=` before either, which
/// says that no other file counts.
pub fn path_of_url(named: &str) -> PathBuf {
    let named = named.strip_prefix('=').unwrap_or(named);
    let Some(url) = named.strip_prefix("file:") else { return named.into() };
    let path = url.strip_prefix("//").unwrap_or(url);
    percent_decode_str(path).decode_utf8_lossy().into_owned().into()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn files_are_named_as_for_java() {
        for name in ["/a/jaas", "=/a/jaas", "file:/a/jaas", "=file:///a/jaas"] {
            assert_eq!(path_of_url(name), PathBuf::from("/a/jaas"), "{name}");
        }
        assert_eq!(path_of_url("file:/a%20b/%E6%95%B0"), PathBuf::from("/a b/数"));
        assert_eq!(path_of_url("/a%20b"), PathBuf::from("/a%20b"));
    }

    #[test]
    fn errors_name_the_file_and_line() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("jaas.conf");
        let name = format!("-D{NAME}={}", file.display());
        let properties = SystemProperties::new(None, None, [name.as_str()]);
        let error = || login_config(&properties).unwrap_err().to_string();
        assert!(error().contains("cannot be read"), "{}", error());
        fs::write(&file, "Server {\n\n}").unwrap();
        assert!(error().contains("jaas.conf") && error().contains("line 3: "), "{}", error());
        assert!(login_config(&SystemProperties::default()).unwrap().is_none());
    }
}
