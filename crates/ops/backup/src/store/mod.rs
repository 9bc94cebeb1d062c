//! Where a backup is kept: a flat set of files, in a directory or below an S3 prefix.

mod checked;
mod directory;
mod s3;
mod s3_client;

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Component, Path};
use std::sync::Arc;

use crate::error::{Error, Result, refuse};
use crate::manifest::{self, Manifest};

pub(crate) use checked::{open_checked, read_checked};
pub(crate) use directory::create_private_dir;

/// Identifies one version of the manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Version(String);

/// Keeps other writers away while it lives.
pub(crate) type Lock = std::fs::File;

pub(crate) trait Store: Send + Sync {
    /// The directory or URL, for messages.
    fn location(&self) -> &str;

    /// Prepares the store for writing; `None` if it has no locks.
    fn lock(&self) -> Result<Option<Lock>>;

    /// Names and lengths.
    fn list(&self) -> Result<BTreeMap<String, u64>>;

    /// `None` if there is no such file.
    fn open(&self, name: &str) -> Result<Option<Box<dyn Read + Send>>>;

    /// Writes a new file, durably. `next` yields its content in chunks.
    fn create(&self, name: &str, next: &mut dyn FnMut() -> Result<Option<Vec<u8>>>) -> Result<()>;

    /// A missing file is no error.
    fn remove(&self, names: &[String]) -> Result<()>;

    /// Removes a file so that the next manifest can have its space.
    fn recycle(&self, name: &str) -> Result<()> {
        self.remove(&[name.to_owned()])
    }

    /// Refuses a store that would let [`Store::swap_manifest`] replace any version.
    fn check_swaps(&self) -> Result<()> {
        Ok(())
    }

    fn read_manifest(&self) -> Result<Option<(Vec<u8>, Version)>>;

    /// Replaces the manifest atomically; `None` if it is not the `expected` one.
    fn swap_manifest(&self, bytes: Vec<u8>, expected: Option<&Version>) -> Result<Option<Version>>;
}

impl dyn Store {
    pub fn place(&self, name: &str) -> String {
        format!("{}/{name}", self.location().trim_end_matches('/'))
    }

    /// The manifest, without what an expiry marker has dropped.
    pub fn manifest(&self) -> Result<Option<(Manifest, Version)>> {
        // The list comes first, because a marker goes once the manifest is replaced.
        let names = self.list()?;
        let Some((bytes, version)) = self.read_manifest()? else { return Ok(None) };
        let damaged = |problem| Error::damaged(self.place(manifest::NAME), problem);
        let mut manifest = Manifest::decode(&bytes).map_err(damaged)?;
        let oldest = names.keys().filter_map(|name| manifest.marked_oldest(name)).max();
        let expired = manifest.snapshots().position(|snapshot| Some(snapshot.zxid) == oldest);
        if let Some(count) = expired {
            manifest.drop_snapshots(count);
        }
        Ok(Some((manifest, version)))
    }

    /// The files without those that an empty store may have.
    pub fn contents(&self) -> Result<BTreeMap<String, u64>> {
        let mut files = self.list()?;
        files.retain(|name, _| {
            !matches!(&**name, "lost+found" | directory::STAGED | directory::LOCK)
        });
        Ok(files)
    }
}

/// A directory, or `s3://bucket/prefix`. Nothing is read or created yet.
pub(crate) fn open(location: &str) -> Result<Arc<dyn Store>> {
    match (local_path(location), location.strip_prefix("s3://")) {
        (Some(""), _) => refuse!("the location of the backup is empty"),
        (Some(path), _) => Ok(Arc::new(directory::Directory::new(path))),
        (None, Some(rest)) => Ok(Arc::new(s3::Bucket::new(location, rest)?)),
        (None, None) => refuse!("{location} is neither a directory nor s3://BUCKET/PREFIX"),
    }
}

/// Refuses to write to a local directory that was probably meant as a remote place.
pub(crate) fn check_destination(location: &str) -> Result<()> {
    let Some(path) = local_path(location).map(Path::new) else { return Ok(()) };
    if let Err(why) = ops::check_local_dir(path) {
        refuse!("{location} is neither a directory nor s3://BUCKET/PREFIX: {why}")
    }
    if location.starts_with("file://")
        && let Some(Component::Normal(host)) = path.components().next()
        && !Path::new(host).is_dir()
    {
        refuse!("{location} names a host; write file:///DIRECTORY or s3://BUCKET/PREFIX")
    }
    Ok(())
}

pub(crate) fn local_path(location: &str) -> Option<&str> {
    location.strip_prefix("file://").or((!location.contains("://")).then_some(location))
}
