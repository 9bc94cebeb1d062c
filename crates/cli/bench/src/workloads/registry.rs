//! Service discovery: 60 % list with a watch, 35 % get, and 5 % join or leave.

use std::ops::Range;

use proto::jute::Reader;
use proto::{CreateMode, OpCode, Stat};

use super::versioned::Values;
use super::{Checked, Fault, Layout, Random, Script, expect};
use crate::Args;
use crate::outbox::{Outbox, Sent, put_create, put_path_and_version};

/// Half of a service's sessions are members at a time, which makes 64 with the permanent ones.
const SESSIONS_PER_SERVICE: usize = 32;
const PERMANENT: usize = 48;
/// A session uses its own service and the next ones.
const USED_SERVICES: usize = 4;

pub struct Registry {
    services: Vec<String>,
    members: Vec<String>,
    size: usize,
}

struct Requests<'a> {
    layout: &'a Registry,
    sessions: Vec<Session>,
    values: Values,
    random: Random,
}

struct Session {
    service: usize,
    member: String,
    /// After the requests that were sent.
    wants_to_be_member: bool,
    /// After those that were answered.
    is_member: bool,
    /// The cversion of each used service, while its watch has not fired.
    watched: [Option<i32>; USED_SERVICES],
}

impl Registry {
    pub fn new(args: &Args, top: &str) -> Self {
        let count = args.connections.div_ceil(SESSIONS_PER_SERVICE).max(USED_SERVICES);
        let service = |number| format!("{top}/com.example.Service{number:05}");
        let member = |key| format!("{}/provider-{key:09}:20880", service(key / PERMANENT));
        Registry {
            services: (0..count).map(service).collect(),
            members: (0..count * PERMANENT).map(member).collect(),
            size: args.size,
        }
    }

    fn used_by(&self, session: &Session, slot: usize) -> usize {
        (session.service + slot) % self.services.len()
    }
}

impl Layout for Registry {
    fn node_count(&self) -> usize {
        self.services.len() + self.members.len()
    }

    fn node(&self, number: usize) -> (String, Vec<u8>) {
        match number.checked_sub(self.services.len()) {
            None => (self.services[number].clone(), Vec::new()),
            Some(key) => (self.members[key].clone(), Values::new(self.size).get(key, 0).to_vec()),
        }
    }

    fn script(&self, sessions: Range<usize>) -> Box<dyn Script + '_> {
        let session = |number| {
            let service = number / SESSIONS_PER_SERVICE;
            let member = format!("{}/instance-{number:09}:20880", self.services[service]);
            Session {
                service,
                member,
                wants_to_be_member: false,
                is_member: false,
                watched: [None; USED_SERVICES],
            }
        };
        Box::new(Requests {
            layout: self,
            random: Random::new(sessions.start),
            sessions: sessions.map(session).collect(),
            values: Values::new(self.size),
        })
    }
}

impl Session {
    fn join_or_leave(&mut self, key: usize, data: &[u8], out: &mut Outbox) {
        self.wants_to_be_member = !self.wants_to_be_member;
        if self.wants_to_be_member {
            out.push(Sent::new(OpCode::Create, key), |out| {
                put_create(out, &self.member, data, CreateMode::Ephemeral)
            });
        } else {
            out.push(Sent::new(OpCode::Delete, key), |out| {
                put_path_and_version(out, &self.member, -1)
            });
        }
    }

    fn check_list(&mut self, slot: usize, body: &mut Reader<'_>) -> Result<(), Fault> {
        let own = proto::path::name(&self.member).filter(|_| slot == 0).map(str::as_bytes);
        let mut permanent = 0;
        let mut is_listed = false;
        for _ in 0..body.count()?.unwrap_or(0) {
            match body.buffer()?.unwrap_or_default() {
                [b'p', ..] => permanent += 1,
                name => is_listed |= own == Some(name),
            }
        }
        let cversion = Stat::decode(body)?.cversion;
        let earlier = self.watched[slot].replace(cversion);
        expect(
            earlier.is_none_or(|earlier| earlier == cversion),
            "a list has changed without an event",
        )?;
        expect(
            permanent == PERMANENT && is_listed == (self.is_member && slot == 0),
            "a list has other children",
        )
    }
}

/// The keys of a join: before the load, and as an operation.
const INITIAL: usize = usize::MAX;
const OPERATION: usize = 0;

impl Script for Requests<'_> {
    fn open(&mut self, session: usize, out: &mut Outbox) {
        if session.is_multiple_of(2) {
            self.sessions[session].join_or_leave(INITIAL, self.values.get(session, 0), out);
        }
    }

    fn begin(&mut self, session: usize, out: &mut Outbox) {
        let layout = self.layout;
        let state = &mut self.sessions[session];
        let slot = self.random.below(USED_SERVICES);
        let service = layout.used_by(state, slot);
        match self.random.below(100) {
            0..60 => {
                out.read(Sent::new(OpCode::GetChildren2, slot), &layout.services[service], true)
            }
            60..95 => {
                let key = service * PERMANENT + self.random.below(PERMANENT);
                out.read(Sent::new(OpCode::GetData, key), &layout.members[key], false);
            }
            _ => state.join_or_leave(OPERATION, self.values.get(session, 0), out),
        }
    }

    fn reply(&mut self, session: usize, sent: Sent, body: &mut Reader<'_>) -> Checked {
        match sent.op {
            OpCode::GetChildren2 => self.sessions[session].check_list(sent.key, body)?,
            OpCode::GetData => expect(
                body.buffer()? == Some(self.values.get(sent.key, 0)),
                "a read has other data",
            )?,
            op => self.sessions[session].is_member = op == OpCode::Create,
        }
        Ok((sent.key != INITIAL).then_some(session))
    }

    fn refused(&mut self, _: usize, sent: Sent) -> bool {
        sent.key != INITIAL
    }

    fn event(&mut self, session: usize, path: &[u8], _: &mut Outbox) -> Result<(), Fault> {
        let layout = self.layout;
        let state = &mut self.sessions[session];
        let is_it = |slot: &usize| layout.services[layout.used_by(state, *slot)].as_bytes() == path;
        let watch = (0..USED_SERVICES).find(is_it).and_then(|slot| state.watched[slot].take());
        expect(watch.is_some(), "an event without a watch")
    }
}

#[cfg(test)]
mod tests {
    use proto::jute::Put;

    use super::*;
    use crate::Workload;

    fn list(script: &mut dyn Script, members: usize, cversion: i32) -> Checked {
        let mut reply = Vec::new();
        reply.put_count(Some(members));
        (0..members).for_each(|_| reply.put_string(Some("provider")));
        Stat { cversion, ..Stat::default() }.encode(&mut reply);
        script.reply(0, Sent::new(OpCode::GetChildren2, 0), &mut Reader::new(&reply))
    }

    #[test]
    fn a_lost_or_repeated_event_and_a_missing_member_are_wrong() {
        let layout = Registry::new(&Args::new(Vec::new(), Workload::Registry), "");
        let (script, path) = (&mut *layout.script(0..1), layout.services[0].as_bytes());
        assert_eq!(list(script, PERMANENT, 1), Ok(Some(0)));
        assert_eq!(
            [(); 2].map(|()| script.event(0, path, &mut Outbox::default()).is_ok()),
            [true, false]
        );
        assert_eq!(list(script, PERMANENT, 2), Ok(Some(0)));
        assert!(list(script, PERMANENT, 3).is_err() && list(script, PERMANENT - 1, 3).is_err());
    }
}
