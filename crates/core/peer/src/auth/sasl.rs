//! SASL principals: Kerberos names with or without host and realm.

/// The user that matches every entry of the scheme.
pub(super) const SUPER_USER: &str = "super";

/// The sasl scheme's settings.
#[derive(Debug, Clone, Default)]
pub struct Sasl {
    /// `zookeeper.letAnySaslUserDoX`: an id in ACLs that matches every authenticated user.
    pub anybody: Option<String>,
}

impl Sasl {
    /// Whether a user may do what an ACL allows to `wanted`. The user super may do it always.
    pub(super) fn matches(&self, user: &str, wanted: &str) -> bool {
        user == SUPER_USER || user == wanted || self.anybody.as_deref() == Some(wanted)
    }
}

/// Whether a name may stand in an ACL: `name`, `name@REALM` or `name/host@REALM`. Without a realm
/// everything is a name.
pub fn is_valid(name: &str) -> bool {
    let Some((local, realm)) = name.split_once('@') else { return true };
    !realm.contains(['/', '@']) && local.matches('/').count() <= 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_valid_as_in_java() {
        for name in ["bob", "bob/host", "a/b/c", "", "bob@X", "bob@", "zk/host.org@X", "/@"] {
            assert!(is_valid(name), "{name}");
        }
        for name in ["a@b@c", "a/b/c@d", "a@b/c"] {
            assert!(!is_valid(name), "{name}");
        }
    }
}
