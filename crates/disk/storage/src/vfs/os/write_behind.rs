use std::io;
use std::ops::Range;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;

use crate::vfs::{Blocks, VfsFile};

/// One write is in progress and one is queued.
const WRITES_IN_FLIGHT_MAX: usize = 2;

/// A file written by a background thread, so that the disk works while the next bytes are buffered.
///
/// Everything but a write waits for the writes before it. When one of them fails, so does all that
/// follows: no sync succeeds for a file with a hole.
#[derive(Debug)]
pub(super) struct WriteBehind {
    target: Arc<Target>,
    jobs: Sender<Job>,
    /// Free buffers. Waiting for one applies backpressure to the caller.
    spare: Receiver<Blocks>,
}

#[derive(Debug)]
struct Target {
    file: Mutex<Box<dyn VfsFile>>,
    failure: OnceLock<io::Error>,
}

#[derive(Debug)]
enum Job {
    Write { blocks: Blocks, offset: u64 },
    Barrier(Sender<()>),
}

impl WriteBehind {
    /// Fails when the system has no thread left.
    pub(super) fn new(file: Box<dyn VfsFile>) -> io::Result<Self> {
        let target = Arc::new(Target { file: Mutex::new(file), failure: OnceLock::new() });
        let ((jobs, waiting), (done, spare)) = (channel(), channel());
        for _ in 0..WRITES_IN_FLIGHT_MAX {
            done.send(Blocks::new(0)).map_err(ended)?;
        }
        let written = Arc::clone(&target);
        let thread = thread::Builder::new().name("write behind".to_owned());
        thread.spawn(move || written.work(waiting, &done))?;
        Ok(WriteBehind { target, jobs, spare })
    }

    /// The file, when it has everything that was written.
    fn settled(&self) -> io::Result<MutexGuard<'_, Box<dyn VfsFile>>> {
        let (say, is_done) = channel();
        self.jobs.send(Job::Barrier(say)).map_err(ended)?;
        is_done.recv().map_err(ended)?;
        self.target.check()?;
        Ok(self.target.file())
    }
}

impl Drop for WriteBehind {
    /// Nothing is written later: the name may be another file's by then.
    fn drop(&mut self) {
        drop(self.settled());
    }
}

impl VfsFile for WriteBehind {
    fn write_all_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.target.check()?;
        let mut blocks = self.spare.recv().map_err(ended)?;
        blocks.clear();
        blocks.more(bytes.len()).copy_from_slice(bytes);
        self.jobs.send(Job::Write { blocks, offset }).map_err(ended)
    }

    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        self.settled()?.read_at(buf, offset)
    }

    fn sync_data(&mut self) -> io::Result<()> {
        self.settled()?.sync_data()
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.settled()?.set_len(len)
    }

    fn allocate(&mut self, offset: u64, len: u64) -> io::Result<()> {
        self.settled()?.allocate(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.settled()?.len()
    }

    fn data_ranges(&self, offset: u64) -> io::Result<Vec<Range<u64>>> {
        self.settled()?.data_ranges(offset)
    }
}

impl Target {
    /// The thread. Its answers are lost only when the file was dropped.
    fn work(&self, jobs: Receiver<Job>, done: &Sender<Blocks>) {
        for job in jobs {
            match job {
                Job::Write { blocks, offset } => {
                    self.write(blocks.bytes(), offset);
                    let _ = done.send(blocks);
                }
                Job::Barrier(say) => {
                    let _ = say.send(());
                }
            }
        }
    }

    fn write(&self, bytes: &[u8], offset: u64) {
        if let Err(error) = self.check().and_then(|()| self.file().write_all_at(bytes, offset)) {
            self.failure.get_or_init(|| error);
        }
    }

    fn check(&self) -> io::Result<()> {
        match self.failure.get() {
            Some(error) => Err(io::Error::new(error.kind(), error.to_string())),
            None => Ok(()),
        }
    }

    fn file(&self) -> MutexGuard<'_, Box<dyn VfsFile>> {
        self.file.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn ended(_: impl std::error::Error) -> io::Error {
    io::Error::other("the thread that writes the file has ended")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::vfs::{Crash, Fault, MemVfs, OpenMode, Vfs};

    const PATH: &str = "/data/file";

    fn open() -> (MemVfs, WriteBehind) {
        let disk = MemVfs::new();
        disk.put(PATH, &[]);
        let file = disk.open(Path::new(PATH), OpenMode::Write).unwrap();
        (disk, WriteBehind::new(file).unwrap())
    }

    fn write_digits(file: &mut WriteBehind) -> io::Result<()> {
        (0..10).try_for_each(|digit| file.write_all_at(&[b'0' + digit], digit.into()))
    }

    #[test]
    fn a_sync_counts_for_every_write_before_it() {
        let (disk, mut file) = open();
        write_digits(&mut file).unwrap();
        file.sync_data().unwrap();
        assert_eq!(disk.crash(Crash::LoseUnsynced).read(PATH).unwrap(), b"0123456789");
    }

    #[test]
    fn behind_a_failed_write_nothing_is_written_or_synced() {
        for failing in 0..10 {
            let (disk, mut file) = open();
            disk.fail_at(failing, Fault::NoSpace);
            let error = write_digits(&mut file).and_then(|()| file.sync_data()).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::StorageFull);
            assert!(file.sync_data().is_err());
            assert_eq!(disk.calls(), failing + 1);
        }
    }

    #[test]
    fn nothing_is_left_to_write_when_it_is_dropped() {
        let (disk, mut file) = open();
        write_digits(&mut file).unwrap();
        drop(file);
        assert_eq!(disk.calls(), 10);
    }
}
