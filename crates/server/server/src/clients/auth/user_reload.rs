//! Keeps the users of the JAAS file up to date with it.

use std::path::Path;
use std::sync::Arc;

use config::{JaasUsersError, SystemProperties, jaas_users};
use sasl::Users;
use tls::Reloadable;
use tracing::{error, info, warn};

/// The `user_*` entries of one section.
#[derive(Debug)]
pub(crate) struct ReloadedUsers(Reloadable<Users>);

impl ReloadedUsers {
    /// Starts following the file; `None` for a pipe, which can be read only once.
    pub(super) fn follow(
        path: &Path,
        section: &str,
        properties: &SystemProperties,
    ) -> Option<Self> {
        if !path.is_file() {
            return None;
        }
        let section = section.to_owned();
        let properties = properties.clone();
        let users =
            Reloadable::new(vec![path.to_owned()], move || jaas_users(&properties, &section));
        let report =
            |why: &JaasUsersError| error!("The JAAS users are not reloaded until a restart: {why}");
        users.inspect_err(report).ok().map(ReloadedUsers)
    }

    pub(super) fn current(&self) -> Arc<Users> {
        self.0.current()
    }

    /// Checks the file once, and logs a change.
    pub(crate) fn refresh(&self) {
        match self.0.refresh() {
            Ok(true) if self.current().count() == 0 => warn!(
                "Reloaded the JAAS file: 0 users, so no DIGEST-MD5 login works. A user is written \
                 as user_NAME=\"PASSWORD\""
            ),
            Ok(true) => info!("Reloaded the JAAS file: {} users", self.current().count()),
            Ok(false) => {}
            Err(error) => error!(
                "Cannot reload the JAAS file; keeping the old users until it is corrected: {}",
                error.cause()
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_file_that_is_cut_off_anywhere_or_gone_keeps_the_old_users() {
        let text = |users| {
            format!(
                "Server {{ org.apache.zookeeper.server.auth.DigestLoginModule required {users}; }};"
            )
        };
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("jaas.conf");
        fs::write(&path, text(r#"user_a="old""#)).unwrap();
        let flag = format!("-Djava.security.auth.login.config={}", path.display());
        let properties = SystemProperties::new(None, None, [&*flag]);
        let users = ReloadedUsers::follow(&path, "Server", &properties).unwrap();
        let new = text(r#"user_b="new" user_a="new""#);
        let kerberos = "Server { com.sun.security.auth.module.Krb5LoginModule required; };";
        for broken in (0..new.len() - 1).map(|end| &new[..end]).chain([kerberos]) {
            fs::write(&path, broken).unwrap();
            let error = users.0.refresh().expect_err(broken);
            assert!(error.cause().contains("jaas.conf"), "{error}");
        }
        fs::remove_file(&path).unwrap();
        assert!(users.0.refresh().is_err());
        assert_eq!(users.current().password("a"), Some("old"));
        fs::write(&path, new).unwrap();
        users.refresh();
        assert_eq!(users.current().password("a"), Some("new"));
    }
}
