//! A backup that is open for writing. It has one writer at a time.

use std::collections::HashSet;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use crate::error::{Error, Result, refuse};
use crate::manifest::{self, File, Manifest, Range, random_id};
use crate::source::Archive;
use crate::store::{Lock, Store, Version};

/// A live writer replaces the manifest several times within this time.
const LIVENESS_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct Destination {
    store: Arc<dyn Store>,
    /// As it is stored.
    manifest: Manifest,
    version: Option<Version>,
    writer: String,
    lock: Option<Lock>,
}

impl Destination {
    /// Refuses anything but an empty store or a complete backup that nobody writes.
    pub fn open(store: Arc<dyn Store>) -> Result<Self> {
        let lock = store.lock()?;
        let (manifest, version) = match store.manifest()? {
            Some((manifest, version)) => (manifest, Some(version)),
            None => {
                if let Some(name) = store.contents()?.keys().next() {
                    refuse!(
                        "{} is missing, but there is {}: this is an incomplete backup or none. \
                         Name a new or empty place with --to",
                        store.place(manifest::NAME),
                        store.place(name)
                    );
                }
                (Manifest { id: random_id(), ..Manifest::default() }, None)
            }
        };
        if lock.is_none() && manifest.writer.is_some() {
            thread::sleep(LIVENESS_TIMEOUT);
            if store.read_manifest()?.map(|(_, version)| version) != version {
                return Err(has_other_writer(&*store));
            }
        }
        if version.is_some() {
            Archive::open(store.clone())?.check_listing()?;
        }
        Ok(Destination { store, manifest, version, writer: random_id(), lock })
    }

    pub fn store(&self) -> &Arc<dyn Store> {
        &self.store
    }

    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// The newest range. There must be one.
    pub fn range(&self) -> &Range {
        self.manifest.ranges.last().expect("a range begins before its log is read")
    }

    /// Whether a write costs a request to another service.
    pub fn is_remote(&self) -> bool {
        self.lock.is_none()
    }

    /// Shuts out any earlier writer, then removes the files that an interruption has left.
    pub fn claim(&mut self, ensemble: Option<String>) -> Result<()> {
        let writer = Some(self.writer.clone());
        self.commit(Manifest { ensemble, writer, ..self.manifest.clone() })?;
        let listed: HashSet<_> = self.manifest.files().map(|file| &file.name).collect();
        let is_own = |name: &String| manifest::owner(name) == Some(&self.manifest.id);
        let files = self.store.list()?.into_keys();
        let unlisted: Vec<_> = files.filter(|it| is_own(it) && !listed.contains(it)).collect();
        // A later writer's files are in that list if it has taken over meanwhile.
        if !unlisted.is_empty() {
            self.commit(self.manifest.clone())?;
        }
        self.store.remove(&unlisted)
    }

    /// Lets the next writer begin at once.
    pub fn release(&mut self) -> Result<()> {
        match self.manifest.writer.as_ref() == Some(&self.writer) {
            true => self.commit(Manifest { writer: None, ..self.manifest.clone() }),
            false => Ok(()),
        }
    }

    /// Writes a file, which counts once a manifest lists it.
    pub fn create(&self, name: String, content: Vec<u8>) -> Result<File> {
        let file = File { name, bytes: content.len() as u64, crc32: crc32fast::hash(&content) };
        let mut content = Some(content);
        self.store.create(&file.name, &mut || Ok(content.take()))?;
        Ok(file)
    }

    /// Replaces the manifest, then removes the files that it no longer lists.
    pub fn commit(&mut self, mut next: Manifest) -> Result<()> {
        next.revision = self.manifest.revision + 1;
        let mut version = self.store.swap_manifest(next.encode(), self.version.as_ref())?;
        // An earlier write of this process may have taken effect although it reported a failure.
        if version.is_none()
            && let Some((stored, current)) = self.store.manifest()?
            && (stored.writer.as_ref() == Some(&self.writer) || stored == next)
        {
            version = self.store.swap_manifest(next.encode(), Some(&current))?;
        }
        self.version = Some(version.ok_or_else(|| has_other_writer(&*self.store))?);
        let before = std::mem::replace(&mut self.manifest, next);
        let listed: HashSet<_> = self.manifest.files().map(|file| &file.name).collect();
        let dropped = before.files().filter(|file| !listed.contains(&file.name));
        self.store.remove(&dropped.map(|file| file.name.clone()).collect::<Vec<_>>())
    }
}

fn has_other_writer(store: &dyn Store) -> Error {
    let location = store.location();
    Error::Refused(format!(
        "another backup is writing to {location}, or its manifest was changed; stop that backup, \
         or choose another --to"
    ))
}
