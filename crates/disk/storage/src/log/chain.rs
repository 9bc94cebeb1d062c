use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use proto::Zxid;

use super::reader::{LogReader, LogRecord, Tail};
use super::repeats::Repeats;
use super::selection::{Selection, select_logs};
use crate::names::{self, NamedFile};
use crate::vfs::Vfs;
use crate::{Error, Result};

/// The never acknowledged end of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornTail {
    /// The log.
    pub path: PathBuf,
    /// Where its last good record ends.
    pub offset: u64,
}

/// The records of all logs of a directory, in the order of the files. Of a transaction that
/// Java has logged twice, only the first copy comes.
///
/// The chain is read-only. What a crash left at the very end is reported ([`LogChain::torn`],
/// [`LogChain::unfinished`]); the same anywhere else is [`Error::DamagedLog`], unless Java has
/// restarted after it ([`Tail::Resumed`]).
#[derive(Debug)]
pub struct LogChain<'a> {
    vfs: &'a dyn Vfs,
    files: VecDeque<NamedFile>,
    strays: Vec<NamedFile>,
    abandoned: BTreeSet<Zxid>,
    reader: Option<LogReader>,
    repeats: Repeats<'a>,
    skipped_repeats: u64,
    unfinished: Vec<PathBuf>,
    torn: Option<TornTail>,
    resumed: Vec<TornTail>,
    is_copy: bool,
}

impl<'a> LogChain<'a> {
    /// Starts with the log that may hold the record after `after`. Records up to `after` come as
    /// well.
    pub fn open(vfs: &'a dyn Vfs, dir: &Path, after: Zxid) -> Result<Self> {
        let mut files: VecDeque<_> = names::logs(vfs, dir)?.into();
        let mut unfinished = Vec::new();
        while let Some(last) = files.back() {
            match LogReader::open(vfs, &last.path) {
                Err(Error::ShortHeader { path }) => unfinished.push(path),
                Err(error) => return Err(error),
                Ok(_) => break,
            }
            files.pop_back();
        }
        let Selection { logs, strays, abandoned, .. } =
            select_logs(vfs, files.make_contiguous(), after);
        let repeats = Repeats::new(vfs, after);
        Ok(LogChain {
            vfs,
            files: logs.into(),
            strays,
            abandoned,
            reader: None,
            repeats,
            skipped_repeats: 0,
            unfinished,
            torn: None,
            resumed: Vec::new(),
            is_copy: false,
        })
    }

    /// A server can overtake the program that copies its log. The copy then has zeros before later
    /// records, and its history ends at those zeros.
    pub(crate) fn set_is_copy(&mut self, is_copy: bool) {
        self.is_copy = is_copy;
    }

    /// The next record and its file; `None` at the end of the history.
    #[expect(clippy::should_implement_trait, reason = "the record borrows the reader")]
    pub fn next(&mut self) -> Result<Option<(&Path, LogRecord<'_>)>> {
        while !self.has_record()? {
            if let Some(reader) = self.reader.take() {
                self.close(&reader)?;
            }
            let Some(file) = self.files.pop_front() else { return Ok(None) };
            let mut reader = self.open_file(&file)?;
            reader.is_copy = self.is_copy;
            reader.set_next_log(self.vfs, self.files.front());
            self.reader = Some(reader);
        }
        // Just seen to be there.
        match &mut self.reader {
            Some(reader) => reader.take(),
            None => Ok(None),
        }
    }

    /// What was cut short at the end, once [`LogChain::next`] has returned `None`.
    pub fn torn(&self) -> Option<&TornTail> {
        self.torn.as_ref()
    }

    /// The torn ends so far of logs after which Java has resumed, and last that of the history.
    pub(crate) fn torn_tails(&self) -> Vec<TornTail> {
        self.resumed.iter().chain(&self.torn).cloned().collect()
    }

    /// Whether a log is left out only because a later epoch has begun without its records.
    pub(crate) fn has_abandoned_records(&self) -> bool {
        !self.abandoned.is_empty()
    }

    /// Logs at the end that have no header yet and so never held a record.
    pub fn unfinished(&self) -> &[PathBuf] {
        &self.unfinished
    }

    /// Logs with later zxids that are left out, because they belong to another history.
    pub fn strays(&self) -> &[NamedFile] {
        &self.strays
    }

    /// How many records so far were second copies.
    pub fn skipped_repeats(&self) -> u64 {
        self.skipped_repeats
    }

    fn has_record(&mut self) -> Result<bool> {
        let Some(reader) = &mut self.reader else { return Ok(false) };
        while let Some((path, record)) = reader.peek()? {
            if self.abandoned.contains(&record.zxid) {
                let reason =
                    format!("a later epoch has begun without its transaction {}", record.zxid);
                return Err(Error::DamagedLog {
                    path: path.to_path_buf(),
                    offset: record.offset,
                    reason,
                });
            }
            if !self.repeats.is_repeat(path, record)? {
                return Ok(true);
            }
            reader.take()?;
            self.skipped_repeats += 1;
        }
        Ok(false)
    }

    fn open_file(&self, file: &NamedFile) -> Result<LogReader> {
        LogReader::open(self.vfs, &file.path).map_err(|error| match error {
            Error::ShortHeader { path } => {
                let reason = "it ends inside its header, but later logs exist".to_owned();
                Error::DamagedLog { path, offset: 0, reason }
            }
            error => error,
        })
    }

    fn close(&mut self, reader: &LogReader) -> Result<()> {
        self.repeats.finish_log(reader);
        if let Some(Tail::Resumed { offset }) = reader.tail() {
            self.resumed.push(TornTail { path: reader.path().to_path_buf(), offset });
        }
        let Some(Tail::Torn { offset }) = reader.tail() else { return Ok(()) };
        let path = reader.path().to_path_buf();
        if !self.files.is_empty() {
            let reason = "the record is incomplete, but later logs exist".to_owned();
            return Err(Error::DamagedLog { path, offset, reason });
        }
        self.torn = Some(TornTail { path, offset });
        Ok(())
    }
}
