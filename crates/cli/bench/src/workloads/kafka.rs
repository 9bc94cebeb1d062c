//! Kafka's controller moving leaders: it reads the states of a burst of partitions, and then writes
//! each in a multi that checks its epoch.

use std::ops::Range;

use proto::jute::Reader;
use proto::{MultiHeader, OpCode};

use super::versioned::{Keys, Values};
use super::{Checked, Layout, Script, check_multi, expect};
use crate::Args;
use crate::outbox::{Outbox, Sent, put_part, put_path_and_version, put_set};

const BURST_PARTITIONS: usize = 1000;

/// Each session has an equal share of the partitions.
pub struct Kafka {
    epoch: String,
    topics: Vec<String>,
    states: Vec<String>,
    share: usize,
    size: usize,
}

struct Requests<'a> {
    layout: &'a Kafka,
    first_session: usize,
    keys: Keys,
    /// How many requests each session has made in its present pass over its partitions.
    positions: Vec<usize>,
}

impl Kafka {
    pub fn new(args: &Args, top: &str) -> Self {
        let &Args { children, size, connections, .. } = args;
        let count = args.keys.next_multiple_of(connections);
        let topic = |number| format!("{top}/orders.events.v1.{number:07}");
        let state = |key| format!("{}/partitions/{}/state", topic(key / children), key % children);
        let topics = (0..count.div_ceil(children)).map(topic);
        Kafka {
            epoch: format!("{top}/controller_epoch"),
            topics: topics.flat_map(|topic| [topic.clone(), topic + "/partitions"]).collect(),
            states: (0..count).map(state).collect(),
            share: count / connections,
            size,
        }
    }
}

impl Layout for Kafka {
    fn node_count(&self) -> usize {
        1 + self.topics.len() + 2 * self.states.len()
    }

    fn node(&self, number: usize) -> (String, Vec<u8>) {
        let Some(at) = number.checked_sub(1 + self.topics.len()) else {
            return (self.topics.get(number).unwrap_or(&self.epoch).clone(), Vec::new());
        };
        let state = &self.states[at / 2];
        match at % 2 {
            0 => (state.trim_end_matches("/state").to_owned(), Vec::new()),
            _ => (state.clone(), Values::new(self.size).get(at / 2, 0).to_vec()),
        }
    }

    fn script(&self, sessions: Range<usize>) -> Box<dyn Script + '_> {
        Box::new(Requests {
            layout: self,
            first_session: sessions.start,
            keys: Keys::new(self.states.len(), self.size),
            positions: vec![0; sessions.len()],
        })
    }
}

impl Script for Requests<'_> {
    fn begin(&mut self, session: usize, out: &mut Outbox) {
        let layout = self.layout;
        let position = self.positions[session];
        self.positions[session] = (position + 1) % (2 * layout.share);
        let done = position / (2 * BURST_PARTITIONS) * BURST_PARTITIONS;
        let burst = BURST_PARTITIONS.min(layout.share - done);
        let step = position - 2 * done;
        let key = (self.first_session + session) * layout.share + done + step % burst;
        if step < burst {
            return out.read(self.keys.get(key), &layout.states[key], false);
        }
        let (sent, data) = self.keys.set(OpCode::Multi, key);
        out.push(sent, |out| {
            put_part(out, OpCode::Check);
            put_path_and_version(out, &layout.epoch, 0);
            put_part(out, OpCode::SetData);
            put_set(out, &layout.states[key], data, sent.version);
            MultiHeader::END.encode(out);
        });
    }

    fn reply(&mut self, session: usize, sent: Sent, body: &mut Reader<'_>) -> Checked {
        if sent.op == OpCode::GetData {
            return self.keys.check_get(sent, body).map(|()| Some(session));
        }
        check_multi(body)?;
        for op in [OpCode::Check, OpCode::SetData] {
            expect(MultiHeader::decode(body)?.op == op.code(), "a multi has other parts")?;
        }
        self.keys.check_set(sent, body).map(|()| Some(session))
    }

    fn refused(&mut self, _: usize, sent: Sent) -> bool {
        self.keys.forget(sent.key);
        true
    }
}
