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
    let of = |family| {
        let config = file.loaded.as_ref().ok()?;
        let settings = Settings::read(family, |name| config.properties.value(name)).ok()?;
        let store =
            settings.trust_store.filter(|store| settings.revocation && !store.has_pipe())?;
        let flaws = store.trusted().ok()?.stale_revocation_lists();
        Some(flaws.into_iter().map(move |flaw| StaleList { store: store.path.clone(), flaw }))
    };
    let mut lists: Vec<_> =
        [Family::Clients, Family::Servers].into_iter().filter_map(of).flatten().collect();
    lists.dedup();
    lists
}
