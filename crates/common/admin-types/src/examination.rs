//! The answer of `GET /examination`: what each member tells `oxkeeper doctor` about itself.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::settings;

/// The route that returns an [`Examination`].
pub const ROUTE: &str = "/examination";

/// The reports of all members. Another member is told only about the one that it asks.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Examination {
    pub reports: Vec<SelfReport>,
    /// Why a member has given no report, by id.
    pub missing: BTreeMap<i64, String>,
}

/// What one server says about itself.
#[derive(Debug, Serialize, Deserialize)]
pub struct SelfReport {
    /// Its wall clock, in milliseconds since 1970.
    pub time_ms: i64,
    /// Its answers to `srvr`, `mntr`, `conf` and `hash`, whatever its whitelist allows.
    pub words: BTreeMap<String, String>,
    /// Its answer to `GET /ports`.
    pub ports: String,
    pub settings: settings::Report,
    /// `None` if it does not serve, because its tree may be outdated then.
    pub protection: Option<Protection>,
}

/// What protects the nodes of an ensemble.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Protection {
    /// Whether every client may change `/`. `None` if the caller could not find that out.
    pub is_root_open: Option<bool>,
    /// Whether users and roles are enforced.
    pub has_access_control: bool,
}
