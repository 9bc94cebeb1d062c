//! Reads random nodes of a tree of [real shape](crate::real_shape).

use std::ops::Range;

use proto::OpCode;
use proto::jute::Reader;

use super::{Checked, Layout, Random, Script, expect};
use crate::outbox::{Outbox, Sent};
use crate::{Args, real_shape};

pub struct Tree {
    top: String,
    nodes: usize,
}

struct Requests<'a> {
    layout: &'a Tree,
    path: String,
    random: Random,
}

impl Tree {
    pub fn new(args: &Args, top: &str) -> Self {
        Tree { top: top.to_owned(), nodes: args.keys }
    }
}

impl Layout for Tree {
    fn node_count(&self) -> usize {
        self.nodes
    }

    fn node(&self, number: usize) -> (String, Vec<u8>) {
        let mut path = self.top.clone();
        real_shape::push_path(number, &mut path);
        (path, real_shape::data(number).to_vec())
    }

    fn script(&self, sessions: Range<usize>) -> Box<dyn Script + '_> {
        Box::new(Requests {
            layout: self,
            path: self.top.clone(),
            random: Random::new(sessions.start),
        })
    }
}

impl Script for Requests<'_> {
    fn begin(&mut self, _: usize, out: &mut Outbox) {
        let number = self.random.below(self.layout.nodes);
        self.path.truncate(self.layout.top.len());
        real_shape::push_path(number, &mut self.path);
        out.read(Sent::new(OpCode::GetData, number), &self.path, false);
    }

    fn reply(&mut self, session: usize, sent: Sent, body: &mut Reader<'_>) -> Checked {
        expect(body.buffer()? == Some(real_shape::data(sent.key)), "a read has other data")?;
        Ok(Some(session))
    }
}
