use std::sync::{PoisonError, RwLock};

use credentials::canonical_host;

/// The hosts of the ensemble's members. Kerberos authentication and hostname verification are
/// restricted to them, because other hosts have tickets and certificates, too.
#[derive(Debug, Default)]
pub struct MemberHosts {
    names: RwLock<Vec<String>>,
    /// `zookeeper.kerberos.canonicalizeHostNames`: principals contain canonical host names.
    is_canonical: bool,
}

impl MemberHosts {
    /// Creates an empty set.
    pub fn new(is_canonical: bool) -> Self {
        MemberHosts { names: RwLock::default(), is_canonical }
    }

    /// Replaces the hosts after a committed or pending membership change.
    pub fn replace(&self, names: Vec<String>) {
        *self.names.write().unwrap_or_else(PoisonError::into_inner) = names;
    }

    /// The hosts as the server list spells them.
    pub fn names(&self) -> Vec<String> {
        self.names.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether `host` belongs to a member. May block on a reverse DNS lookup.
    pub(super) fn contains(&self, host: &str) -> bool {
        let names = self.names();
        names.iter().any(|name| name == host)
            || self.is_canonical && names.iter().any(|name| canonical_host(name) == host)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hosts_of_the_last_list_count() {
        let hosts = MemberHosts::new(false);
        assert!(!hosts.contains("a"));
        hosts.replace(vec!["a".into(), "127.0.0.1".into()]);
        assert!(hosts.contains("a") && !hosts.contains("b"));
        hosts.replace(vec!["b".into()]);
        assert!(hosts.contains("b") && !hosts.contains("a"));
    }

    #[test]
    fn an_address_matches_its_canonical_name() {
        let name = canonical_host("127.0.0.1");
        for is_canonical in [false, true] {
            let hosts = MemberHosts::new(is_canonical);
            hosts.replace(vec!["127.0.0.1".into()]);
            assert_eq!(hosts.contains(&name), is_canonical || name == "127.0.0.1");
        }
    }
}
