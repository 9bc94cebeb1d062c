//! A backup that is open for writing. It has one writer at a time.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use super::Options;
use super::consent::{self, Consent};
use super::retention::{Removal, Retention};
use crate::admin::Status;
use crate::error::{Error, Result, refuse};
use crate::manifest::{self, File, Manifest, Range, random_id};
use crate::observer::Observer;
use crate::source::Archive;
use crate::store::{Lock, Store, Version};

/// A live writer replaces the manifest twice within this time.
const LIVENESS_TIMEOUT: Duration = Duration::from_secs(5);
const LIVENESS_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The least that a file takes on usual file systems.
const BLOCK_BYTES: u64 = 4096;

pub(crate) struct Destination {
    store: Arc<dyn Store>,
    /// As it is stored.
    manifest: Manifest,
    version: Option<Version>,
    writer: String,
    lock: Option<Lock>,
    observer: Arc<dyn Observer>,
    /// `None` until a server has answered.
    retention: Option<Retention>,
    /// What retention has removed in this run.
    pub removed: Removed,
    /// Files that cannot be removed do not stop the backup, but make the run fail.
    pub removal_failure: Option<Error>,
}

/// What retention has removed from a backup.
#[derive(Debug, Default, serde::Serialize)]
pub struct Removed {
    snapshots: usize,
    files: usize,
    bytes: u64,
}

impl Destination {
    /// Refuses anything but an empty store or a backup that nobody writes.
    pub fn open(store: Arc<dyn Store>, observer: Arc<dyn Observer>) -> Result<Self> {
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
        let began = Instant::now();
        while lock.is_none() && manifest.writer.is_some() && began.elapsed() < LIVENESS_TIMEOUT {
            thread::sleep(LIVENESS_CHECK_INTERVAL);
            if store.read_manifest()?.map(|(_, version)| version) != version {
                return Err(has_other_writer(&*store));
            }
        }
        Ok(Destination {
            store,
            manifest,
            version,
            writer: random_id(),
            lock,
            observer,
            retention: None,
            removed: Removed::default(),
            removal_failure: None,
        })
    }

    /// Reads a server's clocks. The first time, it also checks the files and the plan of `--keep`.
    pub(super) fn prepare(
        &mut self,
        status: &Status,
        options: Options,
        agree: &dyn Fn(&str) -> Consent,
    ) -> Result<()> {
        if self.retention.is_none() {
            let mut manifest = self.manifest.clone();
            let retention = Retention::start(&mut manifest, options.keep, status.clock.as_ref());
            let mut pruned = manifest.clone();
            let removal = retention.apply(&mut pruned);
            if self.version.is_some() {
                // An interrupted run may have removed expired files that are still listed.
                let mut archive = Archive::open(self.store.clone())?;
                archive.manifest = pruned.clone();
                archive.check_listing()?;
            }
            if retention.drops_most {
                consent::obtain(&*self.store, &removal, &pruned, agree, &*self.observer)?;
            }
            self.store.check_swaps()?;
            self.manifest = manifest;
            self.retention = Some(retention);
        }
        if let Some(retention) = &mut self.retention {
            retention.clock.observe(status.clock.as_ref());
        }
        Ok(())
    }

    pub(super) fn retention(&self) -> &Retention {
        self.retention.as_ref().expect("nothing is written before a server has answered")
    }

    /// Whether even the newest snapshot is older than `--keep`.
    pub(super) fn is_all_expired(&self) -> bool {
        let newest = self.manifest.ranges.last().and_then(|range| range.snapshots.last());
        self.retention
            .as_ref()
            .zip(newest)
            .is_some_and(|(retention, newest)| retention.is_expired(newest))
    }

    pub fn observer(&self) -> &Arc<dyn Observer> {
        &self.observer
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

    /// Shuts out any earlier writer and prunes, also in a full store. Then it removes the files
    /// that an interruption has left.
    pub fn claim(&mut self) -> Result<()> {
        let claimed = Manifest { writer: Some(self.writer.clone()), ..self.manifest.clone() };
        match self.commit(claimed.clone()) {
            Err(Error::Full { .. }) => self.commit_in_freed_space(claimed)?,
            result => result?,
        }
        let unlisted = self.unlisted()?;
        // A later writer's files are in that list if it has taken over meanwhile.
        if !unlisted.is_empty() {
            self.commit(self.manifest.clone())?;
        }
        self.remove(&unlisted);
        Ok(())
    }

    fn unlisted(&self) -> Result<Vec<String>> {
        let listed: HashSet<_> = self.manifest.files().map(|file| &file.name).collect();
        let is_own = |name: &String| manifest::owner(name) == Some(&self.manifest.id);
        Ok(self
            .store
            .list()?
            .into_keys()
            .filter(|name| is_own(name) && !listed.contains(name))
            .collect())
    }

    /// Expired files have to go before the manifest that drops them can be written.
    fn commit_in_freed_space(&mut self, next: Manifest) -> Result<()> {
        let mut unlisted = self.unlisted()?;
        unlisted.retain(|name| self.manifest.marked_oldest(name).is_none());
        // Without a lock, newer ones may be those of a writer that is only paused.
        unlisted.retain(|name| self.lock.is_some() || self.manifest.has_outlived(name));
        if self.store.read_manifest()?.map(|(_, version)| version) != self.version {
            // The ordinary write tells an own manifest from another writer's.
            return self.commit(next);
        }
        let mut pruned = next.clone();
        let mut expired = self.retention().apply(&mut pruned).files;
        // They stay if the manifest would not fit even then, because the stored one lists them.
        let freed: u64 = expired.iter().map(|file| file.bytes.next_multiple_of(BLOCK_BYTES)).sum();
        if freed < pruned.encode().len() as u64 {
            expired.clear();
        }
        self.store.remove(&unlisted)?;
        if let Some(largest) = expired.iter().max_by_key(|file| file.bytes) {
            match self.store.create(&pruned.expiry_marker(), &mut || Ok(None)) {
                // A store that refuses even an empty file can still be pruned.
                Ok(()) | Err(Error::Full { .. }) => self.store.recycle(&largest.name)?,
                Err(error) => return Err(error),
            }
        }
        match self.commit(next.clone()) {
            Err(Error::Full { .. }) if !expired.is_empty() => {
                self.store.remove(&Vec::from_iter(expired.into_iter().map(|file| file.name)))?;
                self.commit(next)
            }
            result => result,
        }
    }

    /// Lets the next writer begin at once.
    pub fn release(&mut self) -> Result<()> {
        if self.manifest.writer.as_ref() == Some(&self.writer) {
            self.commit(Manifest { writer: None, ..self.manifest.clone() })
        } else {
            Ok(())
        }
    }

    /// Writes a file, which counts once a manifest lists it.
    pub fn create(&self, name: String, content: Vec<u8>) -> Result<File> {
        let file = File { name, bytes: content.len() as u64, crc32: crc32fast::hash(&content) };
        let mut content = Some(content);
        self.store.create(&file.name, &mut || Ok(content.take()))?;
        Ok(file)
    }

    /// Prunes and replaces the manifest, then removes the files that it no longer lists.
    pub fn commit(&mut self, mut next: Manifest) -> Result<()> {
        let mut known: Vec<_> = next.files().map(|file| file.name.clone()).collect();
        let removal = self.retention().apply(&mut next);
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
        self.note_removal(&removal);
        known.extend(before.files().map(|file| file.name.clone()));
        let listed: HashSet<_> = self.manifest.files().map(|file| &file.name).collect();
        let dropped: BTreeSet<_> =
            known.into_iter().filter(|name| !listed.contains(name)).collect();
        self.remove(&Vec::from_iter(dropped));
        Ok(())
    }

    fn note_removal(&mut self, removal: &Removal) {
        if !removal.files.is_empty() {
            self.observer.note(&format!("--keep removes {}", removal.text(&self.manifest)));
            self.removed.snapshots += removal.snapshots;
            self.removed.files += removal.files.len();
            self.removed.bytes += removal.bytes();
        }
    }

    fn remove(&mut self, names: &[String]) {
        if let Err(error) = self.store.remove(names)
            && self.removal_failure.is_none()
        {
            self.observer.note(&format!("{error}. The backup goes on, and leaves unused files"));
            self.removal_failure = Some(error);
        }
    }
}

fn has_other_writer(store: &dyn Store) -> Error {
    let location = store.location();
    Error::Refused(format!(
        "another backup is writing to {location}, or its manifest was changed; stop that backup, \
         or choose another --to"
    ))
}
