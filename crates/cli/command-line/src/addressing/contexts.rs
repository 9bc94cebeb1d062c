//! The file of contexts: named settings, and which of them is current.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use bounded::Limit;
use ops::{Failure, FailureKind, closest_name};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::settings::Settings;
use crate::folders::config_dir;

const FILE: &str = "contexts.json";
const VERSION: u64 = 1;

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contexts {
    version: u64,
    pub current: Option<String>,
    pub contexts: BTreeMap<String, Settings>,
}

impl Contexts {
    /// Reads the user's contexts. Without a file there are none.
    pub fn load() -> Result<Self, Failure> {
        let none = Contexts { version: VERSION, current: None, contexts: BTreeMap::new() };
        let Some(path) = config_dir().map(|dir| dir.join(FILE)) else { return Ok(none) };
        // A service may have inherited the home of another user.
        if !path.exists() {
            return Ok(none);
        }
        let bytes = bounded::read(&path, Limit::Config)
            .map_err(|error| Failure::file("read", &path, &error))?;
        let text = config::text::decode(&bytes);
        let version =
            serde_json::from_str(&text).ok().and_then(|file: Value| file["version"].as_u64());
        let problem = match (version, serde_json::from_str(&text)) {
            (Some(VERSION), Ok(contexts)) => return Ok(contexts),
            (None | Some(VERSION), Err(error)) => {
                // The parser's own text may quote a password.
                format!("is damaged at line {}, column {}", error.line(), error.column())
            }
            (version, _) => format!(
                "has format version {}, and this release reads {VERSION}",
                version.unwrap_or_default()
            ),
        };
        Err(Failure::invalid(format!(
            "{} {problem}. Correct or remove it, or pass --servers",
            path.display()
        )))
    }

    pub fn get(&self, name: &str) -> Result<Settings, Failure> {
        match self.contexts.get(name) {
            Some(settings) if settings.has_address() => Ok(settings.clone()),
            Some(_) => Err(Failure::invalid(format!("the context {name} names no server"))),
            None => {
                let similar = closest_name(name, self.contexts.keys().map(String::as_str));
                let advice = similar.map_or("see `oxkeeper context list`".to_owned(), |similar| {
                    format!("did you mean {similar}?")
                });
                Err(Failure::new(format!("there is no context {name}; {advice}"))
                    .with_kind(FailureKind::NotFound))
            }
        }
    }

    pub(super) fn current(&self) -> Result<Option<Settings>, Failure> {
        self.current.as_deref().map(|name| self.get(name)).transpose()
    }

    /// Changes the file atomically, and returns its path. Only its owner may read it.
    pub fn update(
        change: impl FnOnce(&mut Self) -> Result<(), Failure>,
    ) -> Result<PathBuf, Failure> {
        let no_home =
            || Failure::new("there is no folder for contexts; set HOME or XDG_CONFIG_HOME");
        let dir = config_dir().ok_or_else(no_home)?;
        let _lock = lock(&dir).map_err(|error| Failure::file("write to", &dir, &error))?;
        let mut contexts = Contexts::load()?;
        change(&mut contexts)?;
        let path = dir.join(FILE);
        contexts.write(&path).map_err(|error| Failure::file("write", &path, &error))?;
        Ok(path)
    }

    fn write(&self, path: &Path) -> io::Result<()> {
        // Writing to the real path keeps a symbolic link to the file intact.
        let path = match fs::canonicalize(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => path.to_owned(),
            real => real?,
        };
        let text = serde_json::to_string_pretty(self)? + "\n";
        atomic_file::replace(&path, text.as_bytes(), atomic_file::Readers::Owner).map(drop)
    }
}

fn lock(dir: &Path) -> io::Result<File> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(dir)?;
    let file = if cfg!(unix) { File::open(dir) } else { File::create(dir.join("lock")) }?;
    // Some network file systems have no locks.
    let _ = file.lock();
    Ok(file)
}
