//! Evaluates the conditions of schedules.

use proto::OpCode;
use zab::ServerState;
use zab::member::Member;

use super::World;
use crate::schedule::{Condition, Fact};

impl World {
    pub(super) fn is(&self, condition: &Condition) -> bool {
        self.is_fact(&condition.fact) == condition.wanted
    }

    pub(super) fn is_fact(&self, fact: &Fact) -> bool {
        match fact {
            Fact::Leads(id, wanted) => {
                let epoch = self.machines[id].leader().and_then(|leader| leader.established());
                epoch.is_some_and(|epoch| wanted.is_none_or(|wanted| wanted == epoch))
            }
            Fact::Follows(id, leader) => {
                let machine = &self.machines[id];
                machine.is_serving() && machine.learner().is_some_and(|(_, whom)| whom == *leader)
            }
            Fact::Looks(id) => {
                let member = self.machines[id].member();
                member.is_some_and(|member| member.state() == ServerState::Looking)
            }
            Fact::Intact(id) => {
                let is_trusted = self.machines[id].member().is_some_and(Member::is_trusted);
                is_trusted && !self.not_intact().contains(id)
            }
            Fact::Serve(ids) => ids.iter().all(|id| self.machines[id].is_serving()),
            Fact::Have(ids, path) => ids.iter().all(|id| {
                let server = self.machines[id].server.as_ref();
                server.is_some_and(|server| server.tree.find(path).is_some())
            }),
            Fact::Held(point) => self.holds.has_reached(*point),
            Fact::Connected(client) => self.clients[*client].is_up,
            Fact::Connections(client, count) => self.clients[*client].connections == *count,
            Fact::Events(client, count) => self.clients[*client].events == *count,
            Fact::Answered(client) => self.last_err(*client) == Some(0),
            Fact::Refused(client) => self.last_err(*client).is_some_and(|err| err != 0),
        }
    }

    /// What came of the last request, if it was answered.
    fn last_err(&self, client: usize) -> Option<i32> {
        let session = self.clients[client].session;
        // Watches are set again without being asked for.
        let mut calls = self.history.calls.iter().rev().filter(|c| c.op != OpCode::SetWatches2);
        let last = calls.find(|call| call.session == session);
        last?.answer.as_ref().map(|answer| answer.err)
    }
}
