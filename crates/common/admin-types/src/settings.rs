//! The settings of a running server, and how they differ between members.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The route that returns a [`Report`].
pub const ROUTE: &str = "/settings";
/// The route that applies the server's file, and returns [`Reloaded`].
pub const RELOAD_ROUTE: &str = "/settings/reload";

/// The route that returns a [`Comparison`].
pub const DIFF_ROUTE: &str = "/settings/diff";

/// What one server runs with.
#[derive(Debug, Serialize, Deserialize)]
pub struct Report {
    /// 0 if it is standalone.
    pub server: i64,
    /// Why its file cannot be used as it is now. Pending changes are unknown then.
    pub file_error: Option<String>,
    pub settings: Vec<Setting>,
}

/// One setting. A secret has only the values `set` and `unset`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Setting {
    pub key: String,
    pub value: String,
    /// Where the running value comes from.
    pub origin: String,
    pub state: State,
    /// The value in the file, if a change is pending.
    pub pending: Option<String>,
}

/// Whether the running value is that of the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    #[serde(rename = "applied")]
    Applied,
    #[serde(rename = "reload pending")]
    ReloadPending,
    #[serde(rename = "restart pending")]
    RestartPending,
}

impl State {
    /// As JSON spells it.
    pub fn name(self) -> &'static str {
        match self {
            State::Applied => "applied",
            State::ReloadPending => "reload pending",
            State::RestartPending => "restart pending",
        }
    }
}

/// What a reload has done. Each setting has its value from before the reload, and the new one as `pending`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Reloaded {
    pub server: i64,
    pub applied: Vec<Setting>,
    pub needs_restart: Vec<Setting>,
    /// What a start with this file would warn of, and the last start did not.
    pub warnings: Vec<String>,
}

/// How the members differ from each other and from their files.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Comparison {
    /// The members that were compared.
    pub servers: Vec<i64>,
    pub differences: Vec<Difference>,
    pub pending: Vec<Pending>,
    pub file_errors: BTreeMap<i64, String>,
    /// The other members, each with the cause.
    pub missing: Vec<String>,
}

/// A setting with its running value on each member.
#[derive(Debug, Serialize, Deserialize)]
pub struct Difference {
    pub key: String,
    pub values: BTreeMap<i64, String>,
    /// What the difference does, unless it is harmless.
    pub harm: Option<String>,
}

/// A change in the file of a member that is not in force yet.
#[derive(Debug, Serialize, Deserialize)]
pub struct Pending {
    pub server: i64,
    pub setting: Setting,
}

/// The settings that differ, each with its value on each server. `values` has server, key and value.
/// A key that a server lacks is not compared there, because its release may not have it.
pub fn differences<S: Ord>(
    values: impl IntoIterator<Item = (S, String, String)>,
) -> BTreeMap<String, BTreeMap<S, String>> {
    let mut by_key: BTreeMap<String, BTreeMap<S, String>> = BTreeMap::new();
    for (server, key, value) in values {
        by_key.entry(key).or_default().insert(server, value);
    }
    by_key.retain(|_, values| values.values().min() != values.values().max());
    by_key
}
