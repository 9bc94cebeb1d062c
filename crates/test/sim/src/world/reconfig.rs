//! Server lists that clients change.

use membership::quorum::Quorums;
use membership::{ChangeRules, Configuration, View};
use proto::jute::Put;
use proto::{OpCode, ServerId};
use zab::member::Member;
use zab::wire::ConfigText;

use super::World;
use crate::client::ClientRequest;

pub(super) const RULES: ChangeRules =
    ChangeRules { several_addresses: false, standalone_enabled: false };

impl World {
    /// The list that the ensemble begins with.
    pub(super) fn founding_list(&self) -> Configuration {
        let voters = 1..=self.knobs.voters;
        first_list(self.ids().into_iter().map(|id| (id, voters.contains(&id.0))))
    }

    /// The view in a server's files when it starts.
    pub(super) fn view_of(&self, id: ServerId) -> View {
        let founding = || View::new(self.founding_list(), None);
        self.machines[&id].disk.view.clone().unwrap_or_else(founding)
    }

    pub(super) fn persist_view(&mut self, id: ServerId, view: View) {
        let machine = self.machine(id);
        machine.disk.persist_view(machine.role, view);
        self.write(id);
    }

    /// While a disk is lost no client asks for a list that may need what was on it.
    pub(super) fn may_change_list(&self) -> bool {
        self.knobs.reconfig && self.faulty && self.machines.values().all(|m| m.disk.is_whole())
    }

    /// Whether a client has asked for another list and has no reply yet.
    pub(super) fn waits_for_list(&self) -> bool {
        let waiting = self.clients.iter().flat_map(|client| &client.waiting);
        let mut calls = waiting.filter_map(|asked| asked.call);
        calls.any(|call| self.history.calls[call].op == OpCode::Reconfig)
    }

    /// A client wants other servers to vote; the rest observe, or are not in the list at all.
    pub(super) fn reconfig_for_others(&mut self) -> ClientRequest {
        if self.knobs.joiners {
            return self.reconfig_for_joiners();
        }
        let mut members = Vec::new();
        for id in self.ids() {
            match self.rng.between(0, 9) {
                0..7 => members.push((id, true)),
                7..9 => members.push((id, false)),
                _ => {}
            }
        }
        self.note(format_args!("a client wants {members:?}"));
        request_spec(members)
    }

    /// A server follows another list. One version means one list, and none comes back.
    pub(super) fn reconfigured(&mut self, id: ServerId, view: &View) {
        let committed = view.committed();
        let pending = view.pending().map_or(0, Configuration::version);
        let version = committed.version();
        self.note(format_args!("{id} has the server list {version:x}, {pending:x} is on its way"));
        if view.pending().is_some() {
            self.maybe_interrupt_reconfig();
        }
        // Each joiner has a first list of its own.
        if version == 0 && self.knobs.joiners && !self.lists.is_empty() {
            return;
        }
        let known = self.lists.entry(version).or_insert_with(|| committed.clone()).clone();
        if !known.has_same_servers(committed) {
            let (has, others) = (committed.text(), known.text());
            let what = format!("server {id} has {has:?}, others have {others:?}");
            self.violated("R1 one chain of lists", what);
        }
        if self.lists.last_key_value().is_some_and(|(newest, _)| *newest == version) {
            self.quorums = Quorums::new(committed.verifier().clone());
        }
    }

    /// Whether a server leads although it has no vote any more: it was elected by the list before.
    pub(super) fn hands_over(&self, id: ServerId) -> bool {
        self.lists.values().rev().skip(1).any(|list| list.verifier().weight(id) > 0)
            && self.knobs.reconfig
    }

    /// What each server knows of the list.
    fn views(&self) -> impl Iterator<Item = &View> {
        self.machines.values().filter_map(|machine| {
            machine.member().and_then(Member::view).or(machine.disk.view.as_ref())
        })
    }

    /// Whether any server knows of a list that is not in force yet.
    pub(super) fn awaits_list(&self) -> bool {
        self.views().any(|view| view.pending().is_some())
    }

    /// Whether every server knows the voters.
    pub(super) fn all_know_voters(&self) -> bool {
        self.views().all(|view| view.committed().verifier() == self.quorums.committed())
    }

    /// Whether the other servers are a quorum, also in proposed configurations.
    pub(super) fn can_do_without(&self, id: ServerId) -> bool {
        // Observers learn of a list only when it is in force: until then they cannot help with it.
        let is_enough = |view: &View| {
            let is_there = |server| server != id && !view.committed().is_observer(server);
            view.quorums().is_quorum(is_there)
        };
        self.views().all(is_enough) && self.quorums.is_quorum(|server| server != id)
    }

    /// What a server has that another one has not, in memory or in its files.
    pub(super) fn other_list(&self) -> Option<String> {
        let running = self.running();
        let views = running.iter().filter_map(|id| {
            let kept = self.machines[id].disk.view.as_ref();
            Some((*id, self.machines[id].member()?.view()?, kept))
        });
        let newest = self.lists.last_key_value()?.1;
        for (id, view, kept) in views {
            let has_it = view.committed() == newest && view.pending().is_none();
            if !has_it || kept != Some(view) {
                let show = |view: &View| {
                    let pending = view.pending().map(Configuration::version);
                    format!("{:?} and {pending:x?} on its way", view.committed().text())
                };
                let (has, kept) = (show(view), kept.map(show));
                let newest = newest.version();
                return Some(format!("server {id} has {has}, its files {kept:?}, not {newest:x}"));
            }
        }
        None
    }
}

/// The list in the file of a server that has never run: these servers, each with whether it votes.
pub(super) fn first_list(members: impl Iterator<Item = (ServerId, bool)>) -> Configuration {
    let lines: String = members.map(|(id, votes)| line(id, votes)).collect();
    Configuration::read(&ConfigText::new(&(lines + "version=0"))).expect("the first list is one")
}

/// Asks for a list of these servers, each with whether it votes.
pub(super) fn request_spec(members: impl IntoIterator<Item = (ServerId, bool)>) -> ClientRequest {
    let members: String = members.into_iter().map(|(id, votes)| line(id, votes)).collect();
    let mut body = Vec::new();
    body.put_string(None);
    body.put_string(None);
    body.put_string(Some(&members));
    body.put_i64(-1);
    ClientRequest::plain(OpCode::Reconfig, body)
}

fn line(id: ServerId, votes: bool) -> String {
    let role = if votes { "participant" } else { "observer" };
    format!("server.{id}=s{id}:1:2:{role};3\n")
}
