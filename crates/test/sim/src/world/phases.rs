//! A run: anything may fail, then a quorum must make progress, then nothing may be missing.

use std::cell::RefCell;
use std::collections::BTreeSet;

use peer::{ConnId, Input};
use proto::{ServerId, Zxid};
use tree::{DataTree, WatchListing, WatcherId};
use zab::{ServerState, member};

use super::World;
use super::event::Event;
use super::files::RETRY_MS;
use crate::Report;
use crate::history_checker::{End, check_history};
use crate::machine::{Machine, digest_without_divergence};

impl World {
    pub(super) fn run(mut self) -> Report {
        let knobs = self.knobs.clone();
        let seed = self.seed;
        self.note(format_args!("seed {seed} {knobs:?}"));
        self.begin();
        self.run_until(knobs.faults_ms, |_| false);
        self.verify_after_faults()
    }

    /// What comes after all faults.
    pub(super) fn verify_after_faults(mut self) -> Report {
        if self.invariants.violation.is_none() {
            self.liveness("L1 progress after faults");
        }
        if self.invariants.violation.is_none() {
            self.nothing_forgotten();
        }
        self.report()
    }

    fn begin(&mut self) {
        for id in self.ids() {
            let ms = self.rng.between(0, 500);
            self.schedule(ms, Event::Start(id));
        }
        for client in 0..self.clients.len() {
            self.schedule(1000, Event::Client(client));
        }
        self.schedule(1500, Event::Fault);
    }

    /// Faults stop for a quorum; a few servers may stay down.
    fn liveness(&mut self, rule: &'static str) {
        self.faulty = false;
        self.note(format_args!("faults stop"));
        self.cure_all();
        self.remove_foreign_disks();
        self.leave_some_down();
        let blocked: Vec<_> = self.network.blocked.iter().copied().collect();
        self.heal(&blocked);
        for id in self.ids() {
            self.machine(id).disk.set_free_space(None);
            self.start(id);
        }
        let wiped = !self.not_intact().is_empty() || self.has_wrong_digests;
        if self.knobs.partial_links && self.left_down.is_empty() && !wiped {
            if self.knobs.reconfig {
                // A list that a client has just asked for may need every link.
                self.run_until(self.now_ms + 30 * self.knobs.tick_ms, |_| false);
            }
            self.cut_most_of_one();
            // A leader that is now isolated steps down first.
            self.run_until(self.now_ms + 12 * self.knobs.tick_ms, |_| false);
        }
        if self.knobs.full_disks {
            // A server that found its disk full retries only now, and may have stopped leading.
            self.run_until(self.now_ms + RETRY_MS, |_| false);
        }
        self.settle_disputes();
        self.must_progress(rule);
        if self.invariants.violation.is_none() {
            self.must_be_stable();
        }
        // Every other server has to be healthy, connected, and able to accuse a leader.
        let are_others_healthy = self.left_down.is_empty() && !self.knobs.partial_links;
        let is_plain = !self.knobs.java_like && !self.knobs.reconfig;
        if self.knobs.gray && are_others_healthy && is_plain && self.invariants.violation.is_none()
        {
            self.must_commit_beside_sick_server();
        }
    }

    /// What reached a paused server waits for the end of its pause. If the pause were cut short,
    /// newer messages would each bring an older one and every answer would be late.
    pub(super) fn let_pauses_end(&mut self) {
        let awake_ms = self.machines.values().map(|machine| machine.paused_until_ms).max();
        self.run_until(awake_ms.unwrap_or(0).max(self.now_ms), |_| false);
    }

    /// One voter keeps its link to only one other: a candidate that few can follow.
    fn cut_most_of_one(&mut self) {
        let star = ServerId(self.rng.between(1, self.knobs.voters));
        if !self.can_do_without(star) {
            return;
        }
        let rest: Vec<_> = self.ids().into_iter().filter(|id| *id != star).collect();
        let kept = self.rng.one_of(&rest);
        self.note(format_args!("{star} reaches only {kept} from now on"));
        for other in rest.into_iter().filter(|other| *other != kept) {
            self.network.blocked.extend([(star, other), (other, star)]);
            // The vote of a Java server counts until its connection breaks.
            if self.is_like_java(other) {
                self.feed_later(0, star, Input::Member(member::Input::LinkDown(other)));
            }
            for link in self.network.links_of(star) {
                let ends = self.network.links[&link].ends(0);
                if ends == (star, other) || ends == (other, star) {
                    self.close_link(link);
                }
            }
        }
    }

    fn leave_some_down(&mut self) {
        let wiped = !self.not_intact().is_empty() || self.has_wrong_digests;
        // A list that a client has just asked for may need every server.
        let may_leave = !wiped && !self.waits_for_list();
        let ids = self.ids();
        let victim = self.rng.one_of(&ids);
        let is_spare =
            |world: &World| world.can_do_without(victim) || world.oracle_can_do_without(victim);
        if self.rng.chance(300) && may_leave && is_spare(self) {
            self.crash(victim, true, 0);
            self.left_down.push(victim);
        }
    }

    /// Checks that there is a leader, a new write commits, and every running server has it.
    fn must_progress(&mut self, rule: &'static str) {
        // An attempt of full length that fails, and some elections. Busy clients that use up short
        // counters go on causing others.
        let attempt_ms = 5_000 + 15 * self.knobs.tick_ms;
        let timeout_ms =
            if self.uses_up_counters() { 25_000 + 60 * self.knobs.tick_ms } else { attempt_ms };
        let before = self.invariants.committed.len();
        let until_ms = self.now_ms + timeout_ms;
        self.clients_are_idle = false;
        // Busy clients use up a short counter, and elect anew, before the last observer serves:
        // then it is enough that each does so once.
        let at_once = !self.uses_up_counters();
        let had_a_turn = RefCell::new(BTreeSet::new());
        let is_done = |world: &World| {
            let mut served = had_a_turn.borrow_mut();
            if at_once {
                served.clear();
            }
            world.invariants.committed.len() > before && world.all_serve(before, &mut served)
        };
        let mut done = self.run_until(until_ms, is_done);
        // On a slow disk every such epoch can be shorter than an observer's synchronization.
        if !done && !at_once && self.invariants.committed.len() > before {
            self.clients_are_idle = true;
            done = self.run_until(self.now_ms + attempt_ms, is_done);
            self.clients_are_idle = false;
        }
        if !done && self.invariants.violation.is_none() {
            let what = format!("nothing new for {timeout_ms} ms: {}", self.roles());
            self.violated(rule, what);
        }
    }

    fn uses_up_counters(&self) -> bool {
        self.knobs.counter_max < 1000
    }

    /// Whether there is a leader, and all fully connected servers serve or are in `served`, to
    /// which those that do are added.
    fn all_serve(&self, before: usize, served: &mut BTreeSet<ServerId>) -> bool {
        let wanted = self.invariants.committed.get(before).map_or(Zxid::ZERO, |entry| entry.zxid);
        let wanted_of = |id: &ServerId| {
            let machine = &self.machines[id];
            let has_leader =
                machine.member().is_some_and(|member| member.state() != ServerState::Looking);
            machine.is_serving()
                && has_leader
                && machine.applied() >= wanted
                && !machine.disk.record.wiped
        };
        let leads = |id: &ServerId| {
            self.machines[id].leader().is_some_and(|leader| leader.established().is_some())
        };
        // A partially connected server may not learn that a quorum follows, as in Java.
        let running = self.running();
        let linked = |id: &ServerId| {
            running.iter().all(|other| other == id || self.network.linked(*id, *other))
        };
        served.extend(running.iter().copied().filter(wanted_of));
        running.iter().any(leads) && running.iter().all(|id| !linked(id) || served.contains(id))
    }

    /// A healthy ensemble holds no elections, answers every client, and converges.
    fn must_be_stable(&mut self) {
        let timeout_ms = 30 * self.knobs.tick_ms;
        if self.knobs.reconfig {
            // What a client asked for during the faults may still change the leader.
            self.run_until(self.now_ms + timeout_ms, |world| {
                world.other_list().is_none() && world.all_serve(0, &mut BTreeSet::new())
            });
        }
        // So does a transfer that was asked for during the faults and is still running.
        let is_transferring = |world: &World| {
            world.machines.values().filter_map(|it| it.member()).any(|it| it.is_transferring())
        };
        if is_transferring(self) {
            self.run_until(self.now_ms + timeout_ms, |world| {
                !is_transferring(world) && world.all_serve(0, &mut BTreeSet::new())
            });
        }
        let epochs = self.invariants.established.len();
        let lists = self.lists.len();
        self.run_until(self.now_ms + timeout_ms, |_| false);
        self.clients_are_idle = true;
        self.run_until(self.now_ms + timeout_ms, |_| false);
        // A short counter is used up on purpose.
        let used_up = self.uses_up_counters();
        // A client may have asked for another leader before it became quiet.
        let asked_for = self.lists.len() - lists;
        let elections = (self.invariants.established.len() - epochs).saturating_sub(asked_for);
        let roles = self.roles();
        self.invariants.check(self.now_ms, used_up || elections == 0, "E5 stable leader", &|| {
            format!("{elections} elections without a fault: {roles}")
        });
        if self.invariants.violation.is_none() && !used_up && !self.knobs.partial_links {
            self.has_converged();
        }
        self.clients_are_idle = false;
    }

    /// Every client has its answers, every server the same tree.
    fn has_converged(&mut self) {
        let waits = self.clients.iter().position(|client| {
            !client.is_up || client.waiting.iter().any(|asked| asked.call.is_some())
        });
        if let Some(client) = waits {
            let what = format!("client {client} has no answer: {:?}", self.clients[client]);
            return self.violated("L4 every client is answered", what);
        }
        let Some(End { tree, sessions, event_acls }) = self.check_history() else { return };
        let alive: BTreeSet<_> = self.clients.iter().map(|client| client.session).collect();
        if let Some(session) = sessions.difference(&alive).next() {
            let what = format!("nobody has {session} any more, and it is still open");
            return self.violated("S5 not too late", what);
        }
        if let Some(session) = sessions.intersection(&self.history.gone).next() {
            let what = format!("a client was told that {session} is gone, and it is open");
            return self.violated("S1 global session", what);
        }
        for id in self.running() {
            if let Err((rule, what)) = self.is_equal(id, &tree) {
                return self.violated(rule, what);
            }
        }
        if let Some(what) = self.other_list() {
            return self.violated("R4 one server list", what);
        }
        for client in 0..self.clients.len() {
            let was_hidden =
                |path: &str| event_acls.was_ever_hidden(path, &self.clients[client].ids);
            if let Some(missed) = self.clients[client].watching.missed(&tree, was_hidden) {
                return self.violated("W5 nothing missed", format!("client {client}: {missed}"));
            }
        }
    }

    /// Whether a server has the expected tree, and no orphaned request or watch.
    fn is_equal(&self, id: ServerId, tree: &DataTree) -> Result<(), (&'static str, String)> {
        let Some(server) = &self.machines[&id].server else { return Ok(()) };
        let digest = if self.is_right_tree_only_in_files() {
            digest_without_divergence
        } else {
            DataTree::digest
        };
        let have = (server.tree.last_processed(), digest(&server.tree));
        let wanted = (tree.last_processed(), digest(tree));
        if have != wanted {
            let what = format!("server {id} ends with {have:?} instead of {wanted:?}");
            return Err(("T1 determinism", what));
        }
        if !server.leaving.is_empty() {
            let what = format!("server {id} still counts requests of {:?}", server.leaving);
            return Err(("W8 no leak", what));
        }
        let is_nobody = |watcher: &WatcherId| !server.client_conns.contains_key(&ConnId(watcher.0));
        let mut listing = WatchListing::default();
        while listing.step(&server.watches) {}
        match listing.by_watcher().iter().find(|(watcher, _)| is_nobody(watcher)) {
            Some((watcher, paths)) => {
                let what = format!("server {id} keeps watches of {watcher:?}: {paths:?}");
                Err(("W8 no leak", what))
            }
            None => Ok(()),
        }
    }

    /// Checks what clients saw against the committed history.
    fn check_history(&mut self) -> Option<End> {
        let verdict = check_history(
            &self.invariants.committed,
            &self.history,
            self.knobs.local_sessions,
            !self.has_wrong_digests,
            self.knobs.memory_limit_bytes.is_some(),
        );
        verdict.map_err(|(rule, what)| self.violated(rule, what)).ok()
    }

    /// Power is lost everywhere; what was committed is there afterwards.
    fn nothing_forgotten(&mut self) {
        self.note(format_args!("the lights go out"));
        self.left_down.clear();
        let blocked: Vec<_> = self.network.blocked.iter().copied().collect();
        self.heal(&blocked);
        for id in self.ids() {
            self.crash(id, true, 1);
            self.schedule(1, Event::Start(id));
        }
        self.must_progress("Z15 nothing forgotten");
        if self.invariants.violation.is_none() {
            self.check_history();
        }
    }

    pub(super) fn roles(&self) -> String {
        let role = |machine: &Machine| match machine.member() {
            None => format!("{} is down", machine.id),
            Some(member) => format!(
                "{} {:?}{} at {}",
                machine.id,
                member.state(),
                if machine.is_serving() { " serving" } else { "" },
                machine.applied()
            ),
        };
        self.machines.values().map(role).collect::<Vec<_>>().join(", ")
    }
}
