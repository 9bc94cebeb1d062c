use std::sync::Arc;

use config::Config;
use persistence::Accepted;
use storage::vfs::{OsVfs, Vfs};

use super::error::StartError;
use crate::pipeline::recovery;
use crate::settings;

/// Lets a stopped server continue with its remaining history; `None` if nothing is damaged.
///
/// # Errors
/// When the server is running, or its files are inaccessible.
pub fn accept_data_loss(config: &Config) -> Result<Option<Accepted>, StartError> {
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    let dirs = settings::data_dirs(config);
    dirs.prepare(&*vfs, config.storage.autocreate_directories)?;
    let _lock = dirs.lock(&vfs)?;
    let dirs = dirs.deduplicated(&*vfs);
    let files = recovery::files(config, vfs, dirs, 0);
    Ok(files.accept_data_loss(config.is_distributed())?)
}
