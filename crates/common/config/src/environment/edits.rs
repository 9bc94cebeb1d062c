//! What the operator has changed in a generated `zoo.cfg`. A second file beside it holds what the
//! last start generated, so that the edits outlast a change of the variables.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use bounded::Limit;

use super::settings::Entries;
use crate::static_file::is_member_key;
use crate::{Error, parse_properties, text};

type Settings = BTreeMap<String, String>;

#[derive(Default)]
pub(super) struct Edits {
    /// By key: what was generated, and what stands there now.
    changed: BTreeMap<String, (Option<String>, Option<String>)>,
    pub comments: Vec<String>,
}

/// The file with what was generated for `config`.
pub(super) fn record_of(config: &Path) -> PathBuf {
    config.with_extension("cfg.generated")
}

/// The server itself rewrites these when the members change.
pub(super) fn is_about_members(key: &str) -> bool {
    is_member_key(key)
        || ["dynamicConfigFile", "peerType", "clientPort", "clientPortAddress"].contains(&key)
}

pub(super) fn settings_of(path: &Path) -> Result<Option<Settings>, Error> {
    let bytes = match bounded::read(path, Limit::Config) {
        Ok(bytes) => bytes,
        // Otherwise it would be replaced, and the operator's edits with it.
        Err(error) if error.kind() == ErrorKind::FileTooLarge => {
            return Err(Error::of_file(path, error));
        }
        Err(_) => return Ok(None),
    };
    let entries = parse_properties(&bytes)
        .map_err(|source| Error::Syntax { path: path.display().to_string(), source })?;
    Ok(Some(entries.iter().map(|entry| (entry.key.clone(), entry.value.clone())).collect()))
}

impl Edits {
    pub fn read(config: &Path) -> Result<Self, Error> {
        let (Some(generated), Some(now)) = (settings_of(&record_of(config))?, settings_of(config)?)
        else {
            return Ok(Edits::default());
        };
        let is_dynamic = now.contains_key("dynamicConfigFile");
        let keys =
            generated.keys().chain(now.keys()).filter(|key| !(is_dynamic && is_about_members(key)));
        // A file without it is a fragment, whose missing lines say nothing.
        let is_whole = now.contains_key("dataDir");
        let keys = keys.filter(|key| is_whole || now.contains_key(*key));
        let pairs =
            keys.map(|key| (key.clone(), (generated.get(key).cloned(), now.get(key).cloned())));
        let text = text::decode(&bounded::read(config, Limit::Config).unwrap_or_default());
        let is_comment = |line: &&str| line.starts_with('#') && !line.starts_with(super::GENERATED);
        Ok(Edits {
            changed: pairs.filter(|(_, (before, after))| before != after).collect(),
            comments: text.lines().filter(is_comment).map(str::to_owned).collect(),
        })
    }

    pub fn apply(&self, entries: &mut Entries) {
        self.changed.iter().for_each(|(key, (_, now))| entries.set_or_remove(key, now.as_deref()));
    }

    /// The inverse of [`Edits::apply`], for the next record.
    pub fn undo(&self, entries: &mut Entries) {
        self.changed
            .iter()
            .for_each(|(key, (before, _))| entries.set_or_remove(key, before.as_deref()));
    }

    /// A variable that the edits override may have been changed in vain.
    pub fn warning(&self, config: &Path, variables: &Entries) -> Option<String> {
        let is_overridden =
            |(key, (before, now)): &(&String, &(Option<String>, Option<String>))| {
                variables.get(key).is_some_and(|value| {
                    ![before, now].iter().any(|it| it.as_deref() == Some(value))
                })
            };
        let keys: Vec<_> =
            self.changed.iter().filter(is_overridden).map(|(key, _)| key.as_str()).collect();
        (!keys.is_empty()).then(|| {
            format!(
                "The edits of {} win over the variables for {}",
                config.display(),
                keys.join(", ")
            )
        })
    }
}
