//! Early commit on the real `Member`: every order of the packets and disk writes of a few transactions,
//! with one fault of a follower among them.

use std::collections::BTreeSet;

use zab::integrity::Integrity;
use zab::member::Input;
use zab::wire::FromLeader;
use zab::{ServerState, leader, learner};

use crate::network::{Id, Message};
use crate::repair::{Disk, Ensemble, Entry, FIRST, Tree, VOTERS, Values, World, first_view};
use crate::search::{Summary, System, is_full_scope, require};

const LEADER: Id = 2;
/// The follower that has the fault. The two followers are alike otherwise.
const FAULTY: Id = 1;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Action {
    Write,
    /// The oldest packet of one direction of a connection arrives.
    Deliver {
        from: Id,
        to: Id,
    },
    DiskJob(Id),
    Inject(Fault),
    /// The leader loses power, if it is named, and then all runs until it comes to rest.
    Finish(Option<Id>),
}

/// Each loses the packets that are on their way between the follower and its leader.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    Disconnect,
    PowerLoss,
    Wipe,
}

#[derive(Clone)]
struct State {
    ensemble: Ensemble,
    writes_left: u8,
    fault: Option<Fault>,
    is_wiped: bool,
    is_finished: bool,
    written: Values,
    /// The planted bug: the leader sends LOGGED with each proposal.
    announces_unlogged: bool,
}

impl State {
    fn new(writes: u8, fault: Option<Fault>) -> State {
        State {
            ensemble: World::established(&VOTERS, None).ensemble,
            writes_left: writes,
            fault,
            is_wiped: false,
            is_finished: false,
            written: FIRST,
            announces_unlogged: false,
        }
    }

    fn write(&mut self) {
        self.writes_left -= 1;
        let value = self.written + 1;
        let before = Tree { digest: self.written, ..Tree::default() };
        self.written |= value;
        let zxid = self.ensemble.running[&LEADER].member.leader().unwrap().next_zxid().unwrap();
        let record = Entry::new(LEADER, zxid, value, &before, None).txn.record;
        self.feed(LEADER, Input::Leader(leader::Input::Propose { zxid, record }));
        if self.announces_unlogged {
            let logged = learner::Input::Packet(FromLeader::Logged { zxid });
            self.ensemble.env.network.send(LEADER, FAULTY, Input::Learner(logged));
        }
    }

    fn inject(&mut self, fault: Fault) {
        self.fault = None;
        let network = &mut self.ensemble.env.network;
        network.queue.retain(|message| message.from != FAULTY && message.to != FAULTY);
        if fault == Fault::Disconnect {
            return network.close_links_of(FAULTY);
        }
        self.ensemble.crash(FAULTY);
        if fault == Fault::Wipe {
            self.is_wiped = true;
            self.ensemble.stopped.insert(FAULTY, Disk::empty(first_view()));
            self.ensemble.env.observed.healthy.remove(&FAULTY);
        }
        self.ensemble.start(FAULTY);
    }

    fn feed(&mut self, id: Id, input: Input) {
        let Ensemble { running, env, .. } = &mut self.ensemble;
        running.get_mut(&id).unwrap().handle(input, env);
    }

    /// Delivers the oldest message that is wanted, and returns whether there was one.
    fn deliver(&mut self, is_wanted: impl Fn(&Message) -> bool) -> bool {
        let queue = &mut self.ensemble.env.network.queue;
        let Some(at) = queue.iter().position(is_wanted) else { return false };
        let Message { to, input, .. } = queue.remove(at).unwrap();
        self.feed(to, input);
        true
    }

    /// The follower finds its leader again without delay.
    fn run_election(&mut self) {
        let is_vote =
            |message: &Message| !matches!(message.input, Input::Leader(_) | Input::Learner(_));
        loop {
            while self.deliver(is_vote) {}
            let Ensemble { running, env, .. } = &mut self.ensemble;
            env.network.connect(env.now_ms);
            let member = &running[&FAULTY].member;
            let is_looking = member.state() == ServerState::Looking;
            let due_ms = member.poll_timeout().filter(|_| is_looking);
            let Some(due_ms) = due_ms.or(env.network.next_attempt_ms()) else { return };
            env.now_ms = env.now_ms.max(due_ms);
            self.feed(FAULTY, Input::Timeout);
        }
    }

    fn check(&mut self) -> Result<(), &'static str> {
        let shown = self.ensemble.serving().fold(0, |all, (_, server)| all | server.tree.values);
        let observed = &mut self.ensemble.env.observed;
        observed.acknowledged |= shown;
        let acknowledged = observed.acknowledged;
        require(self.is_wiped || observed.repairs.is_empty(), "no intact server is repaired")?;
        let intact: Vec<&Disk> = self
            .ensemble
            .disks()
            .filter(|disk| disk.state.integrity == Integrity::Intact)
            .collect();
        for (at, one) in intact.iter().enumerate() {
            for other in &intact[at + 1..] {
                let rank = |disk: &&&Disk| (disk.state.position.current, disk.files.last());
                let best = [one, other].into_iter().max_by_key(rank).unwrap();
                let has_all = acknowledged & !best.files.values() == 0;
                require(has_all, "every quorum would elect a server with all that was answered")?;
            }
        }
        Ok(())
    }
}

impl System for State {
    type Action = Action;

    fn actions(&self) -> Vec<Action> {
        if self.is_finished {
            return Vec::new();
        }
        let Ensemble { running, env, .. } = &self.ensemble;
        let mut actions = vec![Action::Finish(None), Action::Finish(Some(LEADER))];
        actions.extend((self.writes_left > 0).then_some(Action::Write));
        actions.extend(self.fault.map(Action::Inject));
        let ways: BTreeSet<(Id, Id)> =
            env.network.queue.iter().map(|it| (it.from, it.to)).collect();
        actions.extend(ways.into_iter().map(|(from, to)| Action::Deliver { from, to }));
        let busy = running.iter().filter(|(_, server)| server.has_disk_job());
        actions.extend(busy.map(|(id, _)| Action::DiskJob(*id)));
        actions
    }

    fn apply(&mut self, action: Action) -> Result<(), &'static str> {
        match action {
            Action::Write => self.write(),
            Action::Deliver { from, to } => _ = self.deliver(|it| (it.from, it.to) == (from, to)),
            Action::DiskJob(id) => {
                let Ensemble { running, env, .. } = &mut self.ensemble;
                running.get_mut(&id).unwrap().run_disk_job(env);
            }
            Action::Inject(fault) => self.inject(fault),
            Action::Finish(crashed) => {
                self.is_finished = true;
                if let Some(id) = crashed {
                    self.ensemble.env.network.queue.retain(|message| message.from != id);
                    self.ensemble.crash(id);
                }
                return self.ensemble.settle(Ensemble::check_at_rest);
            }
        }
        self.run_election();
        self.check()
    }

    fn describe(&self) -> String {
        if self.is_finished {
            return "finished".to_owned();
        }
        let Ensemble { running, env, .. } = &self.ensemble;
        let mut text =
            format!("{} {:?} {:b}\n", self.writes_left, self.fault, env.observed.acknowledged);
        for (id, server) in running {
            text += &format!("  {id}: {server:?}\n     {:?}\n", server.member.leader());
            text += &format!("     {:?} {}\n", server.member.learner(), server.disk_job_count());
        }
        let mut queue = Vec::from_iter(&env.network.queue);
        queue.sort_by_key(|message| (message.from, message.to));
        text + &format!("  {queue:?}")
    }
}

#[test]
fn no_answered_write_is_lost() {
    let mut summary = Summary::default();
    let writes = if is_full_scope() { 2 } else { 1 };
    for fault in [Fault::Disconnect, Fault::PowerLoss, Fault::Wipe] {
        summary.explore(&format!("{fault:?}"), State::new(writes, Some(fault)));
    }
    summary.finish("early commit");
}

#[test]
#[should_panic(expected = "properties are violated")]
fn the_search_finds_an_answer_before_the_log_of_the_leader_is_durable() {
    let mut summary = Summary::default();
    summary.explore("planted", State { announces_unlogged: true, ..State::new(1, None) });
    summary.finish("planted");
}
