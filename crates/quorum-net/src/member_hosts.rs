use std::sync::{PoisonError, RwLock};

use credentials::canonical_host;

/// The hosts of an ensemble's servers: only they may log in with Kerberos, for others have tickets,
/// too.
#[derive(Debug, Default)]
pub struct MemberHosts {
    names: RwLock<Vec<String>>,
    /// `zookeeper.kerberos.canonicalizeHostNames`: tickets have the names that addresses go by.
    is_canonical: bool,
}

impl MemberHosts {
    /// Nobody yet.
    pub fn new(is_canonical: bool) -> Self {
        MemberHosts { names: RwLock::default(), is_canonical }
    }

    /// The server list has changed, or is about to.
    pub fn replace(&self, names: Vec<String>) {
        *self.names.write().unwrap_or_else(PoisonError::into_inner) = names;
    }

    /// Whether a server of the ensemble is there. May ask for the names of addresses.
    pub(super) fn contains(&self, host: &str) -> bool {
        let names = self.names.read().unwrap_or_else(PoisonError::into_inner).clone();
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
    fn an_address_may_go_by_its_name() {
        let name = canonical_host("127.0.0.1");
        for is_canonical in [false, true] {
            let hosts = MemberHosts::new(is_canonical);
            hosts.replace(vec!["127.0.0.1".into()]);
            assert_eq!(hosts.contains(&name), is_canonical || name == "127.0.0.1");
        }
    }
}
