//! Reads an export.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;

use config::text::LineReader;
use ops::Failure;
use ops::subtree::Record;
use tokio::sync::mpsc::{Receiver, channel};

/// How many records are read ahead.
const PREFETCH: usize = 256;

/// The records of an export, read on a separate thread: a slow producer must not stall the
/// session.
pub struct Records {
    records: Receiver<Result<Record, Failure>>,
    peeked: Option<Result<Record, Failure>>,
}

impl Records {
    pub fn open(file: &Path) -> Result<Self, Failure> {
        let name = file.display().to_string();
        let input = File::open(file).map_err(|error| Failure::new(format!("{name}: {error}")))?;
        Ok(Records::read(input, name))
    }

    /// `name` is for error messages.
    pub fn read(input: impl Read + Send + 'static, name: String) -> Self {
        let (sender, records) = channel(PREFETCH);
        std::thread::spawn(move || {
            let mut is_empty = true;
            for (number, line) in LineReader::new(BufReader::new(input)).enumerate() {
                if line.as_ref().is_ok_and(|line| line.trim_ascii().is_empty()) {
                    continue;
                }
                let record = line.map_err(|error| Failure::new(format!("{name}: {error}")));
                let record = record.and_then(|line| {
                    Record::parse(&line).ok_or_else(|| {
                        let at = number + 1;
                        Failure::new(format!("{name}, line {at}: not a valid export record"))
                    })
                });
                is_empty = false;
                let is_bad = record.is_err();
                if sender.blocking_send(record).is_err() || is_bad {
                    return;
                }
            }
            // Every export has its root.
            if is_empty {
                let text = format!("{name} has no records; the export has probably failed");
                let _ = sender.blocking_send(Err(Failure::new(text)));
            }
        });
        Records { records, peeked: None }
    }

    pub async fn next(&mut self) -> Result<Option<Record>, Failure> {
        self.peek().await;
        self.peeked.take().transpose()
    }

    /// The record that [`next`](Self::next) will return, if it is valid.
    pub async fn peek(&mut self) -> Option<&Record> {
        if self.peeked.is_none() {
            self.peeked = self.records.recv().await;
        }
        self.peeked.as_ref()?.as_ref().ok()
    }
}

#[cfg(test)]
mod tests {
    use ops::subtree::Kind;

    use super::*;

    #[tokio::test]
    async fn records_round_trip() {
        let records = [
            Record {
                path: String::new(),
                data: None,
                acl: vec!["world:anyone:cdrwa".into()],
                kind: Kind::Ttl(5000),
                sequence: Some(-7),
                is_granted: true,
            },
            Record {
                path: "/a\"b".into(),
                data: Some(vec![0, 0xff]),
                acl: vec!["digest:a:b=:r".into(), "ip:::1:cd".into()],
                kind: Kind::Ephemeral,
                sequence: None,
                is_granted: false,
            },
        ];
        let lines: String =
            records.iter().map(|record| format!("{}\n", record.to_json())).collect();
        let mut read = Records::read(std::io::Cursor::new(lines + "{}\n"), "x".into());
        for record in &records {
            assert_eq!(read.next().await.unwrap().as_ref(), Some(record));
        }
        let error = read.next().await.unwrap_err();
        assert_eq!(error.message, "x, line 3: not a valid export record");
        let acl = records[1].acl_list().unwrap();
        assert_eq!((acl.entries()[0].id.text(), acl.entries()[1].id.text()), ("a:b=", "::1"));
    }
}
