//! Lines of `zoo.cfg` that Java's format reads differently than a shell would.

use config::{Entry, Error, keys, nearest_key};

use super::paths;
use super::settings::{errors, rename_command};
use crate::evidence::{ConfigFile, Evidence};
use crate::finding::{Problem, Severity};
use crate::shell::show_file;

fn each(
    evidence: &Evidence,
    judge: impl Fn(&ConfigFile, &Entry) -> Option<Problem>,
) -> Vec<Problem> {
    let of_config = |config| ConfigFile::entries(config).filter_map(|entry| judge(config, entry));
    evidence.configs.iter().flat_map(of_config).collect()
}

/// A mistyped key in a file that does not load. The notes of one that loads name them all.
pub(super) fn mistyped(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |config, entry| {
        let key = entry.key.trim();
        if config.loaded.is_ok() || keys::by_key(key).is_some() || keys::by_property(key).is_some()
        {
            return None;
        }
        // A mistyped security setting is reported as the cause of the refusal.
        if errors(config)
            .iter()
            .any(|error| matches!(error, Error::Name { key: refused, .. } if refused == key))
        {
            return None;
        }
        let nearest = nearest_key(key)?;
        let what = format!("unknown setting {key}. Did you mean {nearest}?");
        let found = Problem::new(Severity::Risk, config.place(key), what, show_file(&config.path));
        Some(found.cure(rename_command(evidence, config, key, nearest)))
    })
}

/// Quotes, comments behind a value and single backslashes.
pub(super) fn odd_value(evidence: &Evidence) -> Vec<Problem> {
    let mut found = paths::syntax(evidence);
    found.extend(each(evidence, |config, entry| {
        let key = entry.key.trim();
        // A password may contain anything, and must not be printed.
        let has_secret = config::secrets::hide_value(key, &entry.value) != entry.value;
        if config.directory(key).is_some() || crate::secrets::is_named(key) || has_secret {
            return None;
        }
        let (what, meant) = config.syntax_mistake(key)?;
        let what = format!("{key}={}: {what}", entry.value.trim());
        let cure = evidence.installation.set(config, key, &meant);
        Some(Problem::curable(Severity::Risk, config.place(key), what, cure))
    }));
    found
}
