//! Finds the revocation lists that make a server refuse all certificates of their CA.

use std::path::PathBuf;

use tls::{Family, Settings};

use super::ConfigFile;

/// A CA whose revocation lists are all out of date.
#[derive(Debug, PartialEq, Eq)]
pub struct StaleList {
    /// The trust store that holds them.
    pub store: PathBuf,
    /// The CA, and what is wrong with its list.
    pub flaw: String,
}

/// An unreadable trust store stops the server, which says why.
pub(super) fn stale(file: &ConfigFile) -> Vec<StaleList> {
    let Ok(config) = &file.loaded else { return Vec::new() };
    let mut lists = Vec::new();
    for family in [Family::Clients, Family::Servers] {
        let Ok(settings) = Settings::read(family, |name| config.properties.value(name)) else {
            continue;
        };
        let mut stores =
            Vec::from_iter(settings.trust_store.iter().chain(&settings.server_trust_store));
        stores.dedup();
        for store in stores.into_iter().filter(|store| settings.revocation && !store.has_pipe()) {
            let Ok(trusted) = store.trusted() else { continue };
            let flaws = trusted.stale_revocation_lists().into_iter();
            lists.extend(flaws.map(|flaw| StaleList { store: store.path.clone(), flaw }));
        }
    }
    lists.dedup();
    lists
}
