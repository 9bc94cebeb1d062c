//! The first session rewrites one value, and all others watch it. An operation ends when each of
//! them has read the new value.

use std::ops::Range;

use proto::jute::Reader;
use proto::{OpCode, Stat};

use super::versioned::Values;
use super::{Checked, Fault, Layout, Script, expect};
use crate::Args;
use crate::outbox::{Outbox, Sent, put_set};

const WRITER: usize = 0;

pub struct LargeValues {
    path: String,
    size: usize,
}

struct Requests<'a> {
    path: &'a str,
    sessions: usize,
    values: Values,
    /// The last write, and how many sessions have not seen it yet.
    version: i32,
    value: Vec<u8>,
    behind: usize,
}

impl LargeValues {
    pub fn new(args: &Args, top: &str) -> Self {
        LargeValues { path: format!("{top}/clusterstate.json"), size: args.size }
    }
}

impl Layout for LargeValues {
    fn node_count(&self) -> usize {
        1
    }

    fn node(&self, _: usize) -> (String, Vec<u8>) {
        (self.path.clone(), Vec::new())
    }

    fn script(&self, sessions: Range<usize>) -> Box<dyn Script + '_> {
        let path = &self.path;
        let sessions = sessions.len();
        let values = Values::new(self.size);
        Box::new(Requests { path, sessions, values, version: 0, value: Vec::new(), behind: 0 })
    }
}

impl Script for Requests<'_> {
    fn open(&mut self, session: usize, out: &mut Outbox) {
        if session != WRITER {
            out.read(Sent::new(OpCode::GetData, 0), self.path, true);
        }
    }

    fn begin(&mut self, _: usize, out: &mut Outbox) {
        self.version += 1;
        self.behind = self.sessions;
        self.values.get(0, self.version).clone_into(&mut self.value);
        out.push(Sent::new(OpCode::SetData, 0), |out| put_set(out, self.path, &self.value, -1));
    }

    fn reply(&mut self, session: usize, sent: Sent, body: &mut Reader<'_>) -> Checked {
        let data = if session == WRITER { None } else { body.buffer()? };
        let version = Stat::decode(body)?.version;
        // A watcher's first read may come before the first write.
        if session != WRITER && (sent.version, version) == (0, 0) {
            return Ok(None);
        }
        expect(version == self.version, "a read has not the version last written")?;
        expect(session == WRITER || data == Some(&self.value), "a read has other data")?;
        self.behind =
            self.behind.checked_sub(1).ok_or(Fault::Wrong("an event without a change"))?;
        Ok((self.behind == 0).then_some(WRITER))
    }

    fn refused(&mut self, session: usize, _: Sent) -> bool {
        self.version -= i32::from(session == WRITER);
        session == WRITER
    }

    fn event(&mut self, session: usize, path: &[u8], out: &mut Outbox) -> Result<(), Fault> {
        expect(session != WRITER && path == self.path.as_bytes(), "an event without a watch")?;
        out.read(Sent { op: OpCode::GetData, key: 0, version: self.version }, self.path, true);
        Ok(())
    }
}
