use std::sync::Arc;

use config::Config;
use persistence::Accepted;
use storage::vfs::{OsVfs, Vfs};

use super::error::StartError;
use crate::pipeline::recovery;
use crate::settings;

/// Makes a stopped server go on with what is left of its history; `None` if nothing is wrong.
///
/// # Errors
/// When the server runs, or its files are out of reach.
pub fn accept_data_loss(config: &Config) -> Result<Option<Accepted>, StartError> {
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    let dirs = settings::data_dirs(config);
    dirs.prepare(&*vfs, config.storage.autocreate_directories)?;
    let _lock = dirs.lock(&vfs)?;
    let dirs = dirs.deduplicated(&*vfs);
    let files = recovery::files(config, vfs, dirs, 0);
    Ok(files.accept_data_loss(config.is_distributed())?)
}
