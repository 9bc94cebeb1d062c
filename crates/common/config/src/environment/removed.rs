//! A server that is not in the list that it has stored starts again as an empty one.
//!
//! With their old history and the list of the variables, removed servers could elect a leader among
//! themselves. The stored list is no help either: the ensemble may have been replaced since.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use super::settings::Entries;
use crate::Error;

/// Holds the history of the latest removal.
const FOLDER: &str = "removed";

/// Returns lines for the log. It can be repeated after a crash, as long as `config_file` names the
/// stored list.
pub(super) fn set_aside(config_file: &Path, entries: &Entries) -> Result<Vec<String>, Error> {
    let failed = |path: &Path, error| Error::Datadir {
        reason: format!(
            "This server was removed from its ensemble, and cannot set {} aside: {error}. Give this \
             user write permission for the volume, or empty it",
            path.display()
        ),
    };
    let mut warnings = Vec::new();
    for dir in ["dataDir", "dataLogDir"].iter().filter_map(|key| entries.get(key)).map(Path::new) {
        let history = dir.join("version-2");
        if history.exists() {
            move_into(&history, dir).map_err(|error| failed(&history, error))?;
            warnings.push(format!(
                "This server is not in the ensemble's list, so it starts empty. Its old files are \
                 in {}, which can be deleted",
                dir.join(FOLDER).display()
            ));
        }
    }
    let pending = config_file.with_extension("cfg.dynamic.next");
    unless_missing(fs::remove_file(&pending)).map_err(|error| failed(&pending, error))?;
    Ok(warnings)
}

fn move_into(history: &Path, dir: &Path) -> io::Result<()> {
    let folder = dir.join(FOLDER);
    let target = folder.join("version-2");
    unless_missing(fs::remove_dir_all(&target))?;
    fs::create_dir_all(folder)?;
    fs::rename(history, target)?;
    // The history must be gone before the stored list is. Windows cannot open a directory.
    if cfg!(unix) { fs::File::open(dir)?.sync_all() } else { Ok(()) }
}

fn unless_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
