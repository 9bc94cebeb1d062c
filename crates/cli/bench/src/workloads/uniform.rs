//! One kind of request on random keys. Only the replies' codes are checked.
//!
//! ```text
//! k0/0 … 99   the keys; k0, k1, … are what list lists
//! c7/123      the 123rd node created by session 7
//! ```

use std::fmt::Write;
use std::ops::Range;

use proto::jute::Reader;
use proto::{CreateMode, MultiHeader, OpCode};

use super::{Checked, Layout, Random, Script, check_multi};
use crate::outbox::{Outbox, Sent, put_create, put_part, put_set};
use crate::{Args, Workload};

const MULTI_PARTS: usize = 10;

pub struct Uniform {
    workload: Workload,
    top: String,
    folders: usize,
    keys: usize,
    children: usize,
    data: Vec<u8>,
}

struct Requests<'a> {
    layout: &'a Uniform,
    /// The keys, the listed folders, or the folder of each session.
    paths: Vec<String>,
    created: Vec<u64>,
    new_path: String,
    random: Random,
}

impl Uniform {
    pub fn new(args: &Args, top: &str) -> Self {
        let &Args { workload, children, .. } = args;
        let (folders, keys) = match workload {
            Workload::Create => (args.connections, 0),
            _ => (args.keys.div_ceil(children), args.keys),
        };
        Uniform {
            workload,
            top: top.to_owned(),
            folders,
            keys,
            children,
            data: vec![b'x'; args.size],
        }
    }

    fn path(&self, number: usize) -> String {
        match number.checked_sub(self.folders) {
            Some(key) => format!("{}/k{}/{}", self.top, key / self.children, key % self.children),
            None if self.workload == Workload::Create => format!("{}/c{number}", self.top),
            None => format!("{}/k{number}", self.top),
        }
    }
}

impl Layout for Uniform {
    fn node_count(&self) -> usize {
        self.folders + self.keys
    }

    fn node(&self, number: usize) -> (String, Vec<u8>) {
        (self.path(number), if number < self.folders { Vec::new() } else { self.data.clone() })
    }

    fn script(&self, sessions: Range<usize>) -> Box<dyn Script + '_> {
        let used = match self.workload {
            Workload::Create => sessions.clone(),
            Workload::List => 0..self.folders,
            _ => self.folders..self.node_count(),
        };
        Box::new(Requests {
            layout: self,
            paths: used.map(|number| self.path(number)).collect(),
            created: vec![0; sessions.len()],
            new_path: String::new(),
            random: Random::new(sessions.start),
        })
    }
}

impl Script for Requests<'_> {
    fn begin(&mut self, session: usize, out: &mut Outbox) {
        let op = match self.layout.workload {
            Workload::Get => OpCode::GetData,
            Workload::List => OpCode::GetChildren2,
            Workload::Create => OpCode::Create,
            Workload::Multi => OpCode::Multi,
            Workload::Mixed { read_percent } if self.random.below(100) < read_percent.into() => {
                OpCode::GetData
            }
            _ => OpCode::SetData,
        };
        let sent = Sent::new(op, 0);
        let data = &self.layout.data;
        let mut any_path = || &self.paths[self.random.below(self.paths.len())];
        match op {
            OpCode::SetData => out.push(sent, |out| put_set(out, any_path(), data, -1)),
            OpCode::Multi => out.push(sent, |out| {
                for _ in 0..MULTI_PARTS {
                    put_part(out, OpCode::SetData);
                    put_set(out, any_path(), data, -1);
                }
                MultiHeader::END.encode(out);
            }),
            OpCode::Create => {
                self.new_path.clone_from(&self.paths[session]);
                let _ = write!(self.new_path, "/{}", self.created[session]);
                self.created[session] += 1;
                out.push(sent, |out| put_create(out, &self.new_path, data, CreateMode::Persistent));
            }
            _ => out.read(sent, any_path(), false),
        }
    }

    fn reply(&mut self, session: usize, sent: Sent, body: &mut Reader<'_>) -> Checked {
        if sent.op == OpCode::Multi {
            check_multi(body)?;
        }
        Ok(Some(session))
    }

    fn created(&self) -> Box<dyn Iterator<Item = String> + '_> {
        let folders = self.paths.iter().zip(&self.created);
        Box::new(
            folders.flat_map(|(folder, count)| {
                (0..*count).map(move |index| format!("{folder}/{index}"))
            }),
        )
    }
}
