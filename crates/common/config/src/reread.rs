//! Reads the file of a running server again.

use crate::{Config, Error, Note, Source, keys};

impl Config {
    /// The configuration that a restart would give, with the `-D` properties of this process.
    ///
    /// # Errors
    /// As [`Config::from_file`]. A new value that a reloadable key cannot have is an error too,
    /// although a start would use the default instead.
    pub fn read_again(&self) -> Result<Config, Error> {
        let refuse = |reason: String| Error::Rules { reason };
        let path = match &self.source {
            Source::File(path) => path,
            _ => return Err(refuse("this server was started without a configuration file".into())),
        };
        // A pipe would block, or be empty.
        if path.metadata().is_ok_and(|file| !file.is_file()) {
            return Err(refuse(format!("{} is no regular file", path.display())));
        }
        let new = Config::from_file(path, &self.process_properties)?;
        let is_known = |key: &String, value: &String| {
            self.notes.iter().filter_map(unusable_value).any(|(k, v, _)| (k, v) == (key, value))
        };
        for note in &new.notes {
            if let Some((key, value, allowed)) = unusable_value(note)
                && keys::RELOADABLE.contains(&key.trim_start_matches("zookeeper."))
                && !is_known(key, value)
            {
                let key = key.trim_start_matches("zookeeper.");
                let place = new.file_entries.get(key).map(|entry| format!("{}: ", entry.origin));
                let place = place.unwrap_or_default();
                return Err(refuse(format!("{place}{key}={value} must be {allowed}")));
            }
        }
        match &new.admin.console.warning {
            Some(warning) if self.admin.console.warning.as_ref() != Some(warning) => {
                Err(refuse(warning.replace("The console is off", "The console would be off")))
            }
            _ => Ok(new),
        }
    }
}

/// The key, its value, and what it allows.
fn unusable_value(note: &Note) -> Option<(&String, &String, &String)> {
    match note {
        Note::DefaultUsed { key, value, allowed, .. }
        | Note::Adjusted { key, value, allowed, .. } => Some((key, value, allowed)),
        _ => None,
    }
}
