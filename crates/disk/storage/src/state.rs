//! `oxkeeper.state`: a record of what a server has had on disk, to distinguish damage from a crash.
//!
//! Invariant: a history that ends before the durable zxid in this file is damage, not a torn tail.
//! That zxid is raised twice a second, never with a write, and lowered before any truncation. A
//! member goes on without the lost end, as an unsure voter. A standalone server goes on only in a
//! copy of a running one (`binding.rs`).
//!
//! The file lies beside the snapshots; Java ignores it. It has two slots that are overwritten in
//! turn, each with a sequence number and a CRC-32: a write needs no free space, and a torn one
//! leaves the other slot.
//!
//! ```text
//! "OXST" version:i32 sequence:i64 flags:i32 condition:u8 accepted:i64 current:i64 ensemble:i64
//! durable:i64 committed:i64 lost_epoch:i64 lost_zxid:i64 repairs:i64 epoch_ends:i64[16] crc32:i32
//! copy_of:i64 binding:i64[9] crc32:i32
//! ```
//!
//! Releases up to 0.2.0 neither read nor keep the last line: they write zeros there.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError};

use proto::jute::{Put, Reader};
use proto::{ServerId, Zxid, planted};

use crate::binding::{Binding, Provenance};
use crate::epoch::{EpochFiles, Epochs};
use crate::vfs::{OpenMode, Vfs, VfsFile, read_full};
use crate::{DataDirs, Error, Result};

/// The name of the file.
pub const STATE_FILE: &str = "oxkeeper.state";
const MAGIC: i32 = i32::from_be_bytes(*b"OXST");
const VERSION: i32 = 1;
/// Each slot has a sector of its own.
const SLOT_BYTES: usize = 512;

const HAS_EPOCHS: i32 = 1;
const IS_CONFIRMED: i32 = 2;
const IS_CLOSED: i32 = 4;
const HAS_LOST: i32 = 8;
// Only 0.2.0 uses 16 and 32.
const IS_UNSYNCHRONIZED: i32 = 64;
const WAS_OPPOSED: i32 = 128;
const IS_DISPUTED: i32 = 256;

/// Whether the history of a member could be relied on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Condition {
    /// It could.
    Intact,
    /// The server has promised nothing since its files were made.
    #[default]
    New,
    /// It may have forgotten an acknowledgement.
    Unsure,
    /// It waits for a leader's history.
    Damaged,
}

/// The last transactions of the 16 latest epochs that another one has followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct EpochEnds([Zxid; Self::COUNT]);

impl EpochEnds {
    /// How many are kept.
    pub const COUNT: usize = 16;

    /// A transaction of a later epoch follows `end`.
    pub fn push(&mut self, end: Zxid) {
        if end.counter() > 0 {
            self.0.rotate_right(1);
            self.0[0] = end;
        }
    }

    /// Adds transactions of the history whose epoch has ended. The latest of each epoch is kept.
    pub fn merge(&mut self, ends: impl IntoIterator<Item = Zxid>) {
        let mut all: Vec<Zxid> = self.0.into_iter().chain(ends).collect();
        all.sort_unstable();
        *self = EpochEnds::default();
        for epoch in all.chunk_by(|one, other| one.epoch() == other.epoch()) {
            self.push(epoch[epoch.len() - 1]);
        }
    }

    /// Those up to `last`.
    pub fn upto(self, last: Zxid) -> Self {
        let mut kept = EpochEnds::default();
        self.0.into_iter().rev().filter(|end| *end <= last).for_each(|end| kept.push(end));
        kept
    }
}

/// The content of the state file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct State {
    /// Whether the history could be relied on.
    pub condition: Condition,
    /// A copy of the epoch files, written before them. A standalone server has none.
    pub epochs: Option<Epochs>,
    /// The id of the ensemble; 0 for none.
    pub ensemble: u64,
    /// Whether a leader was established with that id.
    pub is_confirmed: bool,
    /// Whether the history may have transactions from outside the ensemble: those of a standalone
    /// server, or of restored files.
    pub is_unsynchronized: bool,
    /// Whether restored data has met a voter with other data.
    pub was_opposed: bool,
    /// Whether the tree has differed from another server's, and no quorum has decided.
    pub is_disputed: bool,
    /// The history reaches at least this zxid.
    pub durable: Zxid,
    /// The last zxid known to be committed.
    pub committed: Zxid,
    /// Whether the server shut down cleanly, so that `durable` is the exact end.
    pub is_closed: bool,
    /// Of a damaged history: its epoch and how far it can be read, if that is known.
    pub lost: Option<(i64, Zxid)>,
    /// The leader whose snapshot the tree comes from, until other servers have confirmed it.
    pub copy_of: Option<ServerId>,
    /// How often a damaged history was replaced by a leader's.
    pub repairs: u64,
    /// Where the latest epochs of the history end. Logs do not record it.
    pub epoch_ends: EpochEnds,
}

impl State {
    /// Whether a program that does not keep this file has completed a later epoch since.
    pub fn is_outdated_by(&self, files: &EpochFiles) -> bool {
        self.epochs.is_some_and(|copy| files.have_passed(copy))
    }

    /// Whether the history is known to have a transaction between these two.
    pub fn has_txn_between(&self, before: Zxid, after: Zxid) -> bool {
        let mut known = self.epoch_ends.0.into_iter().chain([self.durable]);
        known.any(|zxid| zxid.counter() > 0 && before < zxid && zxid < after)
    }
}

/// Reads and writes the state file of one snapshot directory.
#[derive(Debug)]
pub struct StateFile {
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
    /// That of the newest slot that is known to be durable; `None` while there is no usable file.
    sequence: Option<i64>,
    /// The binding in the file.
    stored: Binding,
    /// The binding of the next write. A tool that prepares a directory leaves it unbound.
    binding: Option<Binding>,
    flush: Option<Flush>,
}

/// A flush of the spare slot, which is the one beside the newest durable slot.
#[derive(Debug)]
struct Flush {
    result: Receiver<io::Result<()>>,
    /// Whether the slot was written again since the flush began.
    is_outdated: bool,
}

#[derive(Debug, Clone, Copy)]
struct Slot {
    sequence: i64,
    state: State,
    binding: Binding,
}

impl StateFile {
    /// The file in `snap_dir`, and its content; `None` if it is missing or both slots are damaged.
    pub fn open(vfs: Arc<dyn Vfs>, snap_dir: &Path) -> Result<(Self, Option<State>)> {
        let newest = read(&*vfs, &snap_dir.join(STATE_FILE))?;
        let sequence = newest.map(|slot| slot.sequence);
        let stored = newest.map(|slot| slot.binding).unwrap_or_default();
        let file = StateFile {
            vfs,
            dir: snap_dir.to_path_buf(),
            sequence,
            stored,
            binding: None,
            flush: None,
        };
        Ok((file, newest.map(|slot| slot.state)))
    }

    /// Whether `state`, the content of this file, is about the files in `dirs`.
    pub fn provenance(
        &self,
        dirs: &DataDirs,
        state: &State,
        epochs: &EpochFiles,
    ) -> Result<Provenance> {
        self.stored.provenance(&*self.vfs, dirs, state, epochs)
    }

    /// From the next write on, the file describes the files that are in `dirs` now.
    pub fn bind(&mut self, dirs: &DataDirs) {
        self.binding = Some(Binding::of(&*self.vfs, dirs));
    }

    /// The server itself is about to replace logs and snapshots.
    pub fn unbind_history(&mut self) {
        self.binding = self.binding.map(Binding::without_history);
    }

    /// Replaces the file by a new one, so that a backup is recognized even if it is copied over it.
    pub fn renew(&mut self, state: &State) -> Result<()> {
        self.create(&self.dir.join(STATE_FILE), state)
    }

    /// Whether a write is needed although the state is unchanged.
    pub fn has_new_binding(&self) -> bool {
        self.binding.is_some_and(|binding| binding != self.stored)
    }

    /// Whether there is a file of which nothing can be read.
    pub fn is_damaged(&self) -> bool {
        self.sequence.is_none() && self.vfs.metadata(&self.dir.join(STATE_FILE)).is_ok()
    }

    /// Writes both slots, so that damage to one cannot bring an older state back. It waits for one
    /// flush, after which the first is durable.
    pub fn write(&mut self, state: &State) -> Result<()> {
        self.write_once(state)?;
        // The lower number makes the next write go to this slot, and leave the durable one alone.
        let sequence = self.sequence.expect("the file has been written").wrapping_sub(1);
        let path = self.dir.join(STATE_FILE);
        self.write_slot(&path, sequence, state)?;
        planted!(RenameNotSynced => return Ok(()));
        self.vfs.sync_later(&path).map_err(Error::io("sync", &path))
    }

    /// Writes a state that only knows more of the same history, and does not wait for its flush: on a
    /// slow disk that would double the wait of a transaction. A later call reports a failed flush.
    pub fn advance(&mut self, state: &State) -> Result<()> {
        let path = self.dir.join(STATE_FILE);
        self.collect_flush().map_err(Error::io("sync", &path))?;
        let is_usable = !self.has_new_binding() && self.vfs.metadata(&path).is_ok();
        let (Some(durable), true) = (self.sequence, is_usable) else {
            return self.write_once(state);
        };
        let file = self.write_slot(&path, durable.wrapping_add(1), state)?;
        if let Some(running) = &mut self.flush {
            running.is_outdated = true;
        } else {
            let result = self.vfs.start_sync(file).map_err(Error::io("sync", &path))?;
            self.flush = Some(Flush { result, is_outdated: false });
        }
        Ok(())
    }

    /// Makes the spare slot the durable one, if its flush has ended.
    fn collect_flush(&mut self) -> io::Result<()> {
        let Some(flush) = self.flush.take() else { return Ok(()) };
        match flush.result.try_recv() {
            Ok(Ok(())) if !flush.is_outdated => {
                self.sequence = self.sequence.map(|durable| durable.wrapping_add(1));
            }
            Ok(result) => return result,
            Err(TryRecvError::Empty) => self.flush = Some(flush),
            Err(TryRecvError::Disconnected) => {}
        }
        Ok(())
    }

    fn write_slot(&self, path: &Path, sequence: i64, state: &State) -> Result<Box<dyn VfsFile>> {
        let mut file = self.vfs.open(path, OpenMode::Write).map_err(Error::io("open", path))?;
        file.write_all_at(&encode(sequence, state, self.stored), slot_offset(sequence))
            .map_err(Error::io("write", path))?;
        Ok(file)
    }

    /// Writes one slot, for a change that may be lost with it. Durable on return.
    pub fn write_once(&mut self, state: &State) -> Result<()> {
        let path = self.dir.join(STATE_FILE);
        // This write replaces the spare slot, so its flush no longer matters.
        self.flush = None;
        let Some(sequence) = self.sequence.map(|last| last.wrapping_add(1)) else {
            return self.create(&path, state);
        };
        let mut file = match self.vfs.open(&path, OpenMode::Write) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return self.create(&path, state);
            }
            file => file.map_err(Error::io("open", &path))?,
        };
        let binding = self.binding.unwrap_or_default();
        file.write_all_at(&encode(sequence, state, binding), slot_offset(sequence))
            .map_err(Error::io("write", &path))?;
        planted!(RenameNotSynced => {
            self.sequence = Some(sequence);
            return Ok(());
        });
        file.sync_data().map_err(Error::io("sync", &path))?;
        (self.sequence, self.stored) = (Some(sequence), binding);
        Ok(())
    }

    fn create(&mut self, path: &Path, state: &State) -> Result<()> {
        self.flush = None;
        let staged = self.dir.join(format!("{}{STATE_FILE}", crate::names::STAGED_PREFIX));
        let mut file =
            self.vfs.open(&staged, OpenMode::Create).map_err(Error::io("create", &staged))?;
        if let Some(binding) = &mut self.binding {
            binding.state_file = self.vfs.file_id(&staged).unwrap_or_default().identity;
        }
        let binding = self.binding.unwrap_or_default();
        let slots = [encode(0, state, binding), encode(1, state, binding)].concat();
        file.write_all_at(&slots, 0).map_err(Error::io("write", &staged))?;
        file.sync_data().map_err(Error::io("sync", &staged))?;
        drop(file);
        self.vfs.rename(&staged, path).map_err(Error::io("rename", &staged))?;
        self.vfs.sync_dir(&self.dir).map_err(Error::io("sync", &self.dir))?;
        (self.sequence, self.stored) = (Some(1), binding);
        Ok(())
    }
}

/// Makes durable what a killed process has written to the file, before anything depends on it.
pub(crate) fn sync(vfs: &dyn Vfs, snap_dir: &Path) -> Result<()> {
    let path = snap_dir.join(STATE_FILE);
    match vfs.open(&path, OpenMode::Write) {
        Ok(mut file) => file.sync_data().map_err(Error::io("sync", &path)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(Error::io("open", &path)(error)),
    }
}

fn slot_offset(sequence: i64) -> u64 {
    (sequence as u64 % 2) * SLOT_BYTES as u64
}

fn read(vfs: &dyn Vfs, path: &Path) -> Result<Option<Slot>> {
    let file = match vfs.open(path, OpenMode::Read) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(Error::io("open", path))?,
    };
    let slot = |number: usize| {
        let mut bytes = [0; SLOT_BYTES];
        read_full(&*file, &mut bytes, (number * SLOT_BYTES) as u64).ok()?;
        decode(&bytes)
    };
    Ok((0..2).filter_map(slot).max_by_key(|slot| slot.sequence))
}

fn encode(sequence: i64, state: &State, binding: Binding) -> Vec<u8> {
    let flag = |is_set: bool, flag: i32| if is_set { flag } else { 0 };
    let epochs = state.epochs.unwrap_or(Epochs { accepted: 0, current: 0 });
    let (lost_epoch, lost_zxid) = state.lost.unwrap_or_default();
    let mut out = Vec::with_capacity(SLOT_BYTES);
    out.put_i32(MAGIC);
    out.put_i32(VERSION);
    out.put_i64(sequence);
    out.put_i32(
        flag(state.epochs.is_some(), HAS_EPOCHS)
            | flag(state.is_confirmed, IS_CONFIRMED)
            | flag(state.is_unsynchronized, IS_UNSYNCHRONIZED)
            | flag(state.was_opposed, WAS_OPPOSED)
            | flag(state.is_disputed, IS_DISPUTED)
            | flag(state.is_closed, IS_CLOSED)
            | flag(state.lost.is_some(), HAS_LOST),
    );
    out.put_u8(state.condition as u8);
    let (ensemble, repairs) = (state.ensemble as i64, state.repairs as i64);
    let Epochs { accepted, current } = epochs;
    let (durable, committed) = (state.durable.0, state.committed.0);
    for number in
        [accepted, current, ensemble, durable, committed, lost_epoch, lost_zxid.0, repairs]
    {
        out.put_i64(number);
    }
    state.epoch_ends.0.iter().for_each(|end| out.put_i64(end.0));
    out.put_i32(crc32(&out));
    out.put_i64(state.copy_of.map_or(-1, |server| server.0));
    binding.encode(&mut out);
    out.put_i32(crc32(&out));
    out.resize(SLOT_BYTES, 0);
    out
}

fn decode(slot: &[u8]) -> Option<Slot> {
    use Condition::{Damaged, Intact, New, Unsure};
    let mut r = Reader::new(slot);
    let (magic, version, sequence) = (r.i32().ok()?, r.i32().ok()?, r.i64().ok()?);
    let (flags, condition) = (r.i32().ok()?, r.u8().ok()?);
    let mut numbers = [0; 8];
    for number in &mut numbers {
        *number = r.i64().ok()?;
    }
    let mut epoch_ends = EpochEnds::default();
    for end in &mut epoch_ends.0 {
        *end = Zxid(r.i64().ok()?);
    }
    let checksum = crc32(&slot[..r.position()]);
    if (magic, version, r.i32().ok()?) != (MAGIC, VERSION, checksum) {
        return None;
    }
    let (mut copy_of, mut binding) = (None, Binding::default());
    if slot[r.position()..].iter().any(|byte| *byte != 0) {
        copy_of = Some(ServerId(r.i64().ok()?)).filter(|server| server.0 >= 0);
        binding = Binding::decode(&mut r)?;
        if crc32(&slot[..r.position()]) != r.i32().ok()? {
            return None;
        }
    }
    let [accepted, current, ensemble, durable, committed, lost_epoch, lost_zxid, repairs] = numbers;
    let state = State {
        condition: *[Intact, New, Unsure, Damaged].get(usize::from(condition))?,
        epochs: (flags & HAS_EPOCHS != 0).then_some(Epochs { accepted, current }),
        ensemble: ensemble as u64,
        is_confirmed: flags & IS_CONFIRMED != 0,
        is_unsynchronized: flags & IS_UNSYNCHRONIZED != 0,
        was_opposed: flags & WAS_OPPOSED != 0,
        is_disputed: flags & IS_DISPUTED != 0,
        copy_of,
        durable: Zxid(durable),
        committed: Zxid(committed),
        is_closed: flags & IS_CLOSED != 0,
        lost: (flags & HAS_LOST != 0).then_some((lost_epoch, Zxid(lost_zxid))),
        repairs: repairs as u64,
        epoch_ends,
    };
    Some(Slot { sequence, state, binding })
}

fn crc32(bytes: &[u8]) -> i32 {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum() as i32
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::vfs::{Crash, MemVfs};

    const DIR: &str = "/data/version-2";

    fn state(counter: u32) -> State {
        State {
            condition: Condition::Damaged,
            epochs: Some(Epochs { accepted: 4, current: 3 }),
            ensemble: u64::MAX - 7,
            is_confirmed: true,
            is_unsynchronized: true,
            was_opposed: true,
            is_disputed: true,
            copy_of: Some(ServerId(0)),
            durable: Zxid::new(3, counter),
            committed: Zxid::new(3, 1),
            is_closed: true,
            lost: Some((2, Zxid::new(2, 9))),
            repairs: 5,
            epoch_ends: EpochEnds([Zxid::new(2, 9); 16]),
        }
    }

    fn open(mem: &MemVfs) -> (StateFile, Option<State>) {
        mem.create_dir_all(Path::new(DIR)).unwrap();
        StateFile::open(Arc::new(mem.clone()), Path::new(DIR)).unwrap()
    }

    #[test]
    fn no_flipped_bit_changes_what_is_read() {
        let mem = MemVfs::new();
        let (mut file, _) = open(&mem);
        file.write(&state(1)).unwrap();
        file.write(&state(2)).unwrap();
        let path = Path::new(DIR).join(STATE_FILE);
        let intact = mem.read(&path).unwrap();
        for bit in 0..intact.len() * 8 {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            mem.put(&path, &bytes);
            assert_eq!(open(&mem).1, Some(state(2)), "bit {bit}");
        }
        mem.put(&path, b"something else");
        let (file, found) = open(&mem);
        assert_eq!((file.is_damaged(), found), (true, None));
    }

    #[test]
    fn a_checkpoint_overwrites_the_durable_slot_only_after_the_other_is_flushed() {
        let mem = MemVfs::new();
        let (mut file, _) = open(&mem);
        file.write(&state(1)).unwrap();
        let slots = || {
            let bytes = mem.read(Path::new(DIR).join(STATE_FILE)).unwrap();
            let zxid = |slot| decode(slot).unwrap().state.durable.counter();
            std::collections::BTreeSet::from_iter(bytes.chunks(SLOT_BYTES).map(zxid))
        };
        let (slow_flush, result) = std::sync::mpsc::channel();
        file.flush = Some(Flush { result, is_outdated: false });
        for counter in 2..=3 {
            file.advance(&state(counter)).unwrap();
            assert_eq!(slots(), [1, counter].into());
        }
        // That flush began before the last write, so it proves nothing.
        slow_flush.send(Ok(())).unwrap();
        for (counter, durable) in [(4, 1), (5, 4), (6, 5)] {
            file.advance(&state(counter)).unwrap();
            assert_eq!(slots(), [durable, counter].into());
        }
        let (failed_flush, result) = std::sync::mpsc::channel();
        file.flush = Some(Flush { result, is_outdated: false });
        failed_flush.send(Err(io::ErrorKind::Other.into())).unwrap();
        file.advance(&state(7)).unwrap_err();
    }

    #[test]
    fn a_write_is_old_or_new_at_every_crash() {
        for (stop, seed) in (0..8).flat_map(|stop| (0..8).map(move |seed| (stop, seed))) {
            let mem = MemVfs::new();
            let (mut file, _) = open(&mem);
            file.write(&state(1)).unwrap();
            mem.stop_at(mem.calls() + stop);
            let is_done = file.write(&state(2)).is_ok();
            let found = open(&mem.crash(Crash::Torn(seed))).1.unwrap();
            assert!(found == state(2) || (found == state(1) && !is_done), "{stop} {found:?}");
        }
    }
}
