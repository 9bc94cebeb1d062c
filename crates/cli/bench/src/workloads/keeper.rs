//! ClickHouse's mix: 40 % get, 35 % set, 20 % create and 5 % list.

use std::fmt::Write;
use std::ops::Range;

use proto::jute::Reader;
use proto::{CreateMode, OpCode};

use super::versioned::{Keys, Values};
use super::{Checked, Layout, Random, Script, expect};
use crate::Args;
use crate::outbox::{Outbox, Sent, put_create, put_set};

const CREATED: [u8; 128] = [b'c'; 128];

/// Each session has a folder to create in, and an equal share of the keys.
pub struct Keeper {
    logs: Vec<String>,
    tables: Vec<String>,
    keys: Vec<String>,
    children: usize,
    size: usize,
}

struct Requests<'a> {
    layout: &'a Keeper,
    first_session: usize,
    keys: Keys,
    created: Vec<usize>,
    new_path: String,
    random: Random,
}

impl Keeper {
    pub fn new(args: &Args, top: &str) -> Self {
        let &Args { children, size, connections, .. } = args;
        let count = args.keys.next_multiple_of(connections);
        let table = |number| format!("{top}/replicated_table_{number:07}");
        let key = |key| format!("{}/202601_{key:07}_{key:07}_0", table(key / children));
        Keeper {
            logs: (0..connections)
                .map(|index| format!("{top}/replication_log_{index:08}"))
                .collect(),
            tables: (0..count.div_ceil(children)).map(table).collect(),
            keys: (0..count).map(key).collect(),
            children,
            size,
        }
    }

    fn set_entry_path(&self, path: &mut String, session: usize, number: usize) {
        path.clone_from(&self.logs[session]);
        let _ = write!(path, "/log-entry-no-{}", 10_000_000_000 + number as u64);
    }
}

impl Layout for Keeper {
    fn node_count(&self) -> usize {
        self.logs.len() + self.tables.len() + self.keys.len()
    }

    fn node(&self, number: usize) -> (String, Vec<u8>) {
        match self.logs.iter().chain(&self.tables).nth(number) {
            Some(folder) => (folder.clone(), Vec::new()),
            None => {
                let key = number - self.logs.len() - self.tables.len();
                (self.keys[key].clone(), Values::new(self.size).get(key, 0).to_vec())
            }
        }
    }

    fn script(&self, sessions: Range<usize>) -> Box<dyn Script + '_> {
        Box::new(Requests {
            layout: self,
            first_session: sessions.start,
            keys: Keys::new(self.keys.len(), self.size),
            created: vec![0; sessions.len()],
            new_path: String::new(),
            random: Random::new(sessions.start),
        })
    }
}

impl Script for Requests<'_> {
    fn begin(&mut self, session: usize, out: &mut Outbox) {
        let layout = self.layout;
        let own = self.first_session + session;
        let share = layout.keys.len() / layout.logs.len();
        let key = own * share + self.random.below(share);
        match self.random.below(100) {
            0..40 => out.read(self.keys.get(key), &layout.keys[key], false),
            40..75 => {
                let (sent, data) = self.keys.set(OpCode::SetData, key);
                out.push(sent, |out| put_set(out, &layout.keys[key], data, -1));
            }
            75..95 => {
                let sent = Sent::new(OpCode::Create, self.created[session]);
                self.created[session] += 1;
                layout.set_entry_path(&mut self.new_path, own, sent.key);
                out.push(sent, |out| {
                    put_create(out, &self.new_path, &CREATED, CreateMode::Persistent)
                });
            }
            _ => {
                let table = key / layout.children;
                out.read(Sent::new(OpCode::GetChildren2, table), &layout.tables[table], false);
            }
        }
    }

    fn reply(&mut self, session: usize, sent: Sent, body: &mut Reader<'_>) -> Checked {
        let layout = self.layout;
        match sent.op {
            OpCode::GetData => self.keys.check_get(sent, body)?,
            OpCode::SetData => self.keys.check_set(sent, body)?,
            OpCode::Create => {
                layout.set_entry_path(&mut self.new_path, self.first_session + session, sent.key);
                expect(
                    body.buffer()? == Some(self.new_path.as_bytes()),
                    "a create names another node",
                )?;
            }
            _ => {
                let children = layout.children.min(layout.keys.len() - sent.key * layout.children);
                expect(body.count()? == Some(children), "a list has other children")?;
            }
        }
        Ok(Some(session))
    }

    fn refused(&mut self, _: usize, sent: Sent) -> bool {
        if sent.op == OpCode::SetData {
            self.keys.forget(sent.key);
        }
        true
    }

    fn created(&self) -> Box<dyn Iterator<Item = String> + '_> {
        let sessions = (self.first_session..).zip(&self.created);
        Box::new(sessions.flat_map(move |(session, count)| {
            (0..*count).map(move |number| {
                let mut path = String::new();
                self.layout.set_entry_path(&mut path, session, number);
                path
            })
        }))
    }
}
