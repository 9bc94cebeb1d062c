//! `oxkeeper.events`: keeps the timeline across restarts.
//!
//! Each line is a JSON object: first a [`Header`], then [`Numbered`] events. Lines are appended
//! without a sync, so that they do not compete with the transaction log. The file is replaced by
//! the events in memory at each start, at its size limit, and after a failed write.
//!
//! Invariant: only one thread writes the file, and it holds no lock meanwhile.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use admin_types::events::Event;
use serde::{Deserialize, Serialize};
use storage::vfs::{OsVfs, Vfs};
use tracing::warn;

use super::events::{EventType, Events, Level, Numbered};
use crate::clock::Clock;

const FILE_NAME: &str = "oxkeeper.events";
const VERSION: u32 = 1;
/// Twice the size of the longest timeline, so that the file is seldom replaced.
const FILE_MAX_BYTES: usize = 2 << 20;
/// Counted events reach the file within this time.
const COUNT_INTERVAL: Duration = Duration::from_millis(200);
/// Limits the rate of writes during a flood of events.
const WRITE_PAUSE: Duration = Duration::from_millis(10);
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// How long a server that exits waits for a disk that may hang.
const CLOSE_WAIT_MAX: Duration = Duration::from_millis(500);
/// The last events of a run, unless it crashes.
const STOPPED: &str = "Stopped on request";
const FAILED: &str = "Stopped by a fatal error: ";
const COPY_MARK: &str = "Before this data directory was copied: ";

#[derive(Serialize, Deserialize)]
struct Header {
    version: u32,
    /// The identity of the directory in its file system, which a copy does not share.
    #[serde(default)]
    directory: u64,
}

/// The file of one server's events.
pub(crate) struct EventFile {
    path: PathBuf,
    directory: u64,
    server: i64,
    events: Arc<Events>,
    writer: Mutex<Writer>,
    writer_changed: Condvar,
}

/// The state of the thread in [`EventFile::run`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum Writer {
    Running,
    Closing,
    Ended,
}

/// A file that ends with a whole line, so that more can be appended.
struct Appendable {
    file: File,
    bytes: usize,
    /// The revision of the events that it has.
    revision: u64,
}

impl EventFile {
    /// Adds the events of earlier runs to `events`. It changes nothing in `dir`.
    pub(crate) fn load(dir: &Path, server: i64, events: Arc<Events>) -> Self {
        let file = EventFile {
            path: dir.join(FILE_NAME),
            directory: OsVfs.file_id(dir).unwrap_or_default().identity,
            server,
            events,
            writer: Mutex::new(Writer::Running),
            writer_changed: Condvar::new(),
        };
        if let Err(error) = file.restore()
            && error.kind() != ErrorKind::NotFound
        {
            warn!(
                "Earlier events are lost: cannot read {}: {error}. It is begun anew",
                file.path.display()
            );
        }
        file
    }

    /// Adds an event to the file of a stopped server.
    pub(crate) fn record_offline(dir: &Path, server: i64, message: &str) {
        let file = EventFile::load(dir, server, Arc::new(Events::new(Clock::start())));
        file.events.record(EventType::Repair, Level::Warning, message);
        if let Err(error) = file.save(None) {
            warn!("Cannot write {}: {error}. The timeline lacks this change", file.path.display());
        }
    }

    /// Records the start of a run, and before that the crash of the previous one.
    pub(crate) fn record_start(&self, version: &str) {
        let earlier = self.events.list(self.server);
        let is_start = |event: &Event| event.kind == EventType::Start.name();
        let is_end = |event: &Event| event.message == STOPPED || event.message.starts_with(FAILED);
        let last = earlier.iter().rev().find(|event| is_start(event) || is_end(event));
        // The original of a copied directory may still run.
        if last.is_some_and(|last| is_start(last) && !last.message.starts_with(COPY_MARK)) {
            let message = "The previous run has recorded no stop: it has crashed, was killed, or has lost its host";
            self.events.record(EventType::Start, Level::Warning, message);
        }
        self.events.record(
            EventType::Start,
            Level::Info,
            format_args!("Started version {version}"),
        );
    }

    /// Records how this run ends, and saves the file.
    pub(crate) fn close(&self, failure: Option<&dyn Display>) {
        match failure {
            Some(why) => {
                self.events.record(EventType::Role, Level::Error, format_args!("{FAILED}{why}"))
            }
            None => self.events.record(EventType::Role, Level::Info, STOPPED),
        }
        self.flush();
    }

    fn restore(&self) -> io::Result<()> {
        // Opening a named pipe would block the start.
        if !fs::metadata(&self.path)?.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        let mut bytes = Vec::new();
        File::open(&self.path)?.take(FILE_MAX_BYTES as u64).read_to_end(&mut bytes)?;
        let mut lines = bytes.split(|byte| *byte == b'\n');
        let header: Header = serde_json::from_slice(lines.next().unwrap_or_default())?;
        if header.version != VERSION {
            return Err(io::Error::other(format!(
                "its format version {} is unknown",
                header.version
            )));
        }
        let mut latest = BTreeMap::new();
        let mut damaged = 0;
        for line in lines.filter(|line| !line.is_empty()) {
            match serde_json::from_slice(line) {
                Ok(Numbered { number, event }) => _ = latest.insert(number, event),
                Err(_) => damaged += 1,
            }
        }
        if damaged > 0 {
            warn!(
                "Some earlier events are lost: {damaged} lines of {} are damaged",
                self.path.display()
            );
        }
        for mut event in latest.into_values().filter(|event| event.server == self.server) {
            // The copy may be this server's on a new disk, or come from another ensemble.
            if header.directory != self.directory && !event.message.starts_with(COPY_MARK) {
                event.message.insert_str(0, COPY_MARK);
            }
            self.events.restore(&event);
        }
        Ok(())
    }

    /// The body of the thread that writes the file, until [`EventFile::close`].
    pub(crate) fn run(&self) {
        let mut open = None;
        let mut is_failing = false;
        loop {
            let is_last = *self.writer() == Writer::Closing;
            match self.save(open.take()) {
                Ok(saved) => open = Some(saved),
                Err(error) if !is_failing => warn!(
                    "Cannot write {}: {error}. Events are kept in memory until that is possible again",
                    self.path.display()
                ),
                Err(_) => {}
            }
            is_failing = open.is_none();
            if is_last {
                break;
            }
            self.wait_while(Writer::Running, if is_failing { RETRY_PAUSE } else { WRITE_PAUSE });
            if let Some(open) = &open {
                self.events.wait_beyond(open.revision, COUNT_INTERVAL);
            }
        }
        *self.writer() = Writer::Ended;
        self.writer_changed.notify_all();
    }

    /// Has the last events written, and waits briefly for that.
    fn flush(&self) {
        let mut writer = self.writer();
        if *writer == Writer::Running {
            *writer = Writer::Closing;
        }
        drop(writer);
        self.writer_changed.notify_all();
        self.events.wake();
        self.wait_while(Writer::Closing, CLOSE_WAIT_MAX);
    }

    /// Brings the file up to date.
    fn save(&self, open: Option<Appendable>) -> io::Result<Appendable> {
        let revision = self.events.revision();
        if let Some(mut open) = open {
            if open.revision == revision {
                return Ok(open);
            }
            let lines = self.lines_since(open.revision)?;
            let bytes = open.bytes + lines.len();
            if bytes <= FILE_MAX_BYTES {
                open.file.write_all(lines.as_bytes())?;
                return Ok(Appendable { file: open.file, bytes, revision });
            }
        }
        let header =
            serde_json::to_string(&Header { version: VERSION, directory: self.directory })?;
        let text = format!("{header}\n{}", self.lines_since(0)?);
        let file = atomic_file::replace(&self.path, text.as_bytes(), atomic_file::Readers::Usual)?;
        Ok(Appendable { file, bytes: text.len(), revision })
    }

    fn lines_since(&self, revision: u64) -> serde_json::Result<String> {
        let events = self.events.changed_since(revision, self.server);
        events.iter().map(|event| Ok(serde_json::to_string(event)? + "\n")).collect()
    }

    fn wait_while(&self, state: Writer, limit: Duration) {
        drop(
            self.writer_changed.wait_timeout_while(self.writer(), limit, |writer| *writer == state),
        );
    }

    fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORMAT_1: &str = include_str!("../../tests/fixtures/oxkeeper.events.1");

    fn load(dir: &Path, server: i64) -> EventFile {
        EventFile::load(dir, server, Arc::new(Events::new(Clock::start())))
    }

    fn stored(dir: &Path, server: i64) -> Vec<String> {
        let events = load(dir, server).events.list(server);
        events.iter().map(|event| format!("{} x{}", event.message, event.count)).collect()
    }

    #[test]
    fn format_1_is_read_despite_a_torn_line_and_a_copy_says_so_once() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(FILE_NAME), format!("{FORMAT_1}{{\"numb")).unwrap();
        for _ in 0..2 {
            let expected = ["Started x1", "Slow x5"].map(|text| format!("{COPY_MARK}{text}"));
            assert_eq!(stored(dir.path(), 2), expected);
            assert!(stored(dir.path(), 3).is_empty());
            let file = load(dir.path(), 2);
            assert_eq!(file.events.list(2)[0].time, 1_772_357_398_031);
            file.save(None).unwrap();
        }
    }

    #[test]
    fn a_flood_is_bounded_and_leaves_the_rare_event_with_its_count() {
        let dir = tempfile::tempdir().unwrap();
        let file = load(dir.path(), 1);
        file.events.count(EventType::SlowSync, 0, "rare");
        let first = file.save(None).unwrap();
        file.events.count(EventType::SlowSync, 0, "rare");
        let mut open = file.save(Some(first)).unwrap();
        assert_eq!(stored(dir.path(), 1), ["rare x2"]);
        for _ in 0..10 {
            (0..500)
                .for_each(|_| file.events.record(EventType::Role, Level::Info, "\"".repeat(500)));
            open = file.save(Some(open)).unwrap();
            assert!(fs::metadata(&file.path).unwrap().len() <= FILE_MAX_BYTES as u64);
        }
        assert_eq!(stored(dir.path(), 1)[0], "rare x2");
    }

    #[test]
    fn a_failed_write_leaves_nothing_behind_and_is_made_up_for() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join(FILE_NAME)).unwrap();
        let file = load(dir.path(), 1);
        file.events.record(EventType::Disk, Level::Error, "full");
        assert!(file.save(None).is_err());
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
        fs::remove_dir(&file.path).unwrap();
        file.save(None).unwrap();
        assert_eq!(stored(dir.path(), 1), ["full x1"]);
    }
}
