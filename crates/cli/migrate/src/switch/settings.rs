//! The settings that one server hands on to the next. A lost one could be a demand to log in.

use std::collections::BTreeMap;
use std::path::Path;

use admin::jmx_exporter::Agent;
use bounded::Limit;
use config::keys;

use crate::launch::Launch;
use crate::site::names_file;

/// By the names of their properties.
#[derive(Default)]
pub(super) struct Settings(BTreeMap<String, String>);

impl Settings {
    pub fn of(config_file: &Path, launch: &Launch) -> Self {
        let flags = launch.properties();
        let text = bounded::read(config_file, Limit::Config).unwrap_or_default();
        let lines = config::parse_properties(&text).unwrap_or_default();
        let of_file = lines.iter().filter_map(|line| {
            let spec = keys::by_key(&line.key)?;
            Some((spec.property.or(spec.key)?, spec, line.value.as_str()))
        });
        let of_flags = flags
            .iter()
            .filter_map(|(name, flag)| Some((name, keys::by_property(name)?, flag.value.as_str())));
        let settings = of_flags.chain(of_file).filter(|(name, spec, _)| {
            matches!(spec.status, keys::Status::Standalone | keys::Status::Member) && counts(name)
        });
        // The next server may have copies of the files.
        let settings = settings.map(|(name, _, value)| {
            let value = if names_file(name) { "" } else { value.trim().trim_end_matches('/') };
            (name.to_owned(), value.to_owned())
        });
        let agents = flags.agents().iter().filter_map(|option| Agent::parse(option)?.ok());
        let agents =
            agents.map(|agent| (format!("-javaagent for port {}", agent.port), String::new()));
        Settings(settings.chain(agents).collect())
    }

    /// The names of those that `next` lacks or has with another value.
    pub fn lost_in(&self, next: &Settings) -> Option<String> {
        let lost = self.0.iter().filter(|(name, value)| next.0.get(*name) != Some(value));
        let names: Vec<_> = lost.map(|(name, _)| name.as_str()).collect();
        (!names.is_empty()).then(|| names.join(", "))
    }
}

/// Not the log's, Oxkeeper's own, or those that a change of members rewrites.
fn counts(name: &str) -> bool {
    !["log.", "logger", "console.", "oxkeeper."].iter().any(|part| name.contains(part))
        && !["server.", "group.", "weight.", "dynamicConfigFile"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
}
