//! The consent that is needed before a shorter `--keep` gives up most of a backup.

use super::retention::Removal;
use crate::error::{Error, Result, refuse};
use crate::manifest::Manifest;
use crate::observer::Observer;
use crate::store::Store;

const CHUNK_BYTES: u64 = 1 << 20;

/// The caller's answer to a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consent {
    Given,
    Refused,
    NobodyToAsk,
}

/// With nobody to ask, only a full store is reason enough. `rest` is the manifest after `removal`.
pub(super) fn obtain(
    store: &dyn Store,
    removal: &Removal,
    rest: &Manifest,
    agree: &dyn Fn(&str) -> Consent,
    observer: &dyn Observer,
) -> Result<()> {
    let plan = format!(
        "this --keep is less than half of the period that {} can restore, and older points will be \
         lost as soon as a newer snapshot replaces them. It begins with {}",
        store.location(),
        removal.text(rest)
    );
    match agree(&plan) {
        Consent::Given => {}
        Consent::Refused => refuse!("nothing was changed"),
        Consent::NobodyToAsk if !removal.files.is_empty() && is_full(store, rest)? => {
            observer.note(&format!("{} is full, so the shorter --keep applies", store.location()));
        }
        Consent::NobodyToAsk => {
            refuse!("{plan}. Nothing was changed: pass --yes to proceed, or a longer --keep");
        }
    }
    Ok(())
}

/// Whether another snapshot and manifest would not fit.
fn is_full(store: &dyn Store, manifest: &Manifest) -> Result<bool> {
    let Some(newest) = manifest.ranges.last().and_then(|range| range.snapshots.last()) else {
        return Ok(false);
    };
    let name = manifest.file_name("snapshot", newest.zxid);
    let mut left = newest.file.bytes + manifest.encode().len() as u64;
    let written = store.create(&name, &mut || {
        let mut chunk = vec![0; left.min(CHUNK_BYTES) as usize];
        left -= chunk.len() as u64;
        // Zeros would take no room on a file system that compresses.
        let _ = getrandom::fill(&mut chunk);
        Ok(Some(chunk).filter(|chunk| !chunk.is_empty()))
    });
    match written {
        Err(Error::Full { .. }) => Ok(true),
        written => written.and_then(|()| store.remove(&[name])).map(|()| false),
    }
}
