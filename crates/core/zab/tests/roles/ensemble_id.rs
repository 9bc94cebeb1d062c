//! Which ensemble id a server keeps, assigns and passes on beside servers that have none.

use proto::{ServerId, Zxid};
use zab::ServerState::{self, Following, Leading, Looking};
use zab::disk::{DiskCommand, Durable};
use zab::election::HistoryEnd;
use zab::integrity::{EnsembleId, Integrity};
use zab::leader::{self, Item, LearnerId};
use zab::member::{Input, Member, Output, Recovered, Settings};
use zab::observer_master::ObserverMaster;
use zab::wire::{
    ConfigText, Extension, FromLeader, FromLearner, LearnerInfo, Notification, PROTOCOL_VERSION,
    Status, Upstream,
};
use zab::{Epoch, Limits, learner};

use super::{Upto, info, position, three_voters};

const OLD: EnsembleId = EnsembleId { value: 7, is_confirmed: true };
const NEW: u64 = 9;
const LEARNER: LearnerId = LearnerId(1);
/// Far enough from epoch 1 for a restore between them.
const LATE: u32 = 1 << 20;

pub(super) struct Script {
    member: Member,
    last: Zxid,
}

impl Script {
    /// Server 1 of 3, whose history ends in `epoch`.
    pub(super) fn new(epoch: u32, integrity: Integrity, ensemble: Option<EnsembleId>) -> Self {
        let settings = Settings { new_ensemble_id: NEW, ..Settings::default() };
        let member =
            Member::new(ServerId(1), settings, three_voters(), ConfigText::new("version=0"));
        let mut script = Script { member, last: Zxid::new(epoch, 5) };
        let position = position(epoch, epoch, script.last);
        script.feed(
            0,
            Input::Drained(Recovered { position, integrity, ensemble, ..Recovered::default() }),
        );
        script
    }

    pub(super) fn feed(&mut self, now_ms: i64, input: Input) -> Vec<Output> {
        self.member.handle(now_ms, input, &Upto(self.last));
        std::iter::from_fn(|| self.member.poll_output()).collect()
    }

    pub(super) fn notify(
        &mut self,
        from: i64,
        state: ServerState,
        leader: i64,
        epoch: u32,
        status: Option<Status>,
    ) -> Vec<Output> {
        let notification = Notification {
            state,
            leader: ServerId(leader),
            zxid: Zxid::new(epoch, 5),
            round: 1,
            peer_epoch: epoch.into(),
            version: Notification::VERSION,
            config: None,
            proposed: None,
            status: status.map(Box::new),
        };
        self.feed(0, Input::Notification { from: ServerId(from), notification })
    }
}

fn introduction(server: i64, ensemble: Option<EnsembleId>) -> LearnerInfo {
    let extension = Extension {
        heartbeat_timeout_ms: 0,
        ensemble,
        supports_transfer: false,
        upstream: Upstream::default(),
        history: None,
    };
    LearnerInfo { extension: Some(extension), ..info(server) }
}

/// The id that server 1 announces as a leader without one. It has `integrity` and its history ends in
/// `epoch`. Server 2 has `theirs` from epoch 1, and server 3 is absent.
fn announced(epoch: u32, integrity: Integrity, theirs: Option<EnsembleId>) -> Option<EnsembleId> {
    let mut script = Script::new(epoch, integrity, None);
    let accepted_epoch = Epoch(epoch.min(1));
    let history_end = HistoryEnd { peer_epoch: accepted_epoch.0.into(), zxid: Zxid(1) };
    script.notify(
        2,
        Looking,
        1,
        epoch,
        Some(Status { ensemble: theirs, history_end, ..Status::default() }),
    );
    assert!(script.feed(500, Input::Timeout).contains(&Output::Lead));
    let hello = FromLearner::FollowerInfo { accepted_epoch, info: introduction(2, theirs) };
    script.feed(500, Input::Leader(leader::Input::Connected(LEARNER)));
    script.feed(500, Input::Leader(leader::Input::Packets(LEARNER, vec![hello])));
    script.feed(500, Input::Durable(Durable::AcceptedEpoch(Epoch(epoch + 1))));
    script.member.leader().unwrap().ensemble()
}

#[test]
fn a_leader_takes_a_learners_id_only_if_no_restore_can_lie_between_them() {
    for integrity in [Integrity::Intact, Integrity::New] {
        assert_eq!(announced(2, integrity, Some(OLD)), Some(OLD));
        assert_eq!(announced(LATE, integrity, Some(OLD)), None);
    }
}

#[test]
fn only_a_history_that_has_had_no_leader_gets_an_id_while_a_voter_is_absent() {
    assert_eq!(announced(0, Integrity::New, None).map(|id| id.value), Some(NEW));
    assert_eq!(announced(2, Integrity::New, None), None);
}

#[test]
fn a_follower_of_java_gives_up_its_id_before_it_promises_an_epoch_beyond_a_restore() {
    let give_up = Output::Disk(DiskCommand::PersistEnsembleId(None));
    for (epoch, first) in [(2, None), (LATE, Some(give_up))] {
        let mut script = Script::new(1, Integrity::Intact, Some(OLD));
        script.notify(3, Leading, 3, epoch, None);
        script.notify(2, Following, 3, epoch, None);
        script.feed(0, Input::Learner(learner::Input::Connected));
        let epoch = Epoch(epoch);
        let info =
            FromLeader::LeaderInfo { epoch, protocol_version: PROTOCOL_VERSION, extension: None };
        let mut writes = script.feed(0, Input::Learner(learner::Input::Packet(info)));
        writes.retain(|output| matches!(output, Output::Disk(_)));
        let promise = Output::Disk(DiskCommand::PersistAcceptedEpoch(epoch));
        assert_eq!(writes, Vec::from_iter(first.into_iter().chain([promise])));
    }
}

#[test]
fn an_observer_master_passes_on_its_leaders_id() {
    let mut master =
        ObserverMaster::new(ServerId(1), Limits::default(), ConfigText::new("version=0"));
    master.open(0, Epoch(2), Some(OLD), Upstream::default());
    let hello = FromLearner::ObserverInfo { accepted_epoch: Epoch(1), info: introduction(4, None) };
    master.handle(leader::Input::Connected(LEARNER), &Upto(Zxid::ZERO));
    master.handle(leader::Input::Packets(LEARNER, vec![hello]), &Upto(Zxid::ZERO));
    let Some(leader::Output::ToLearner(_, Item::Packet(FromLeader::LeaderInfo { extension, .. }))) =
        master.poll_output()
    else {
        panic!("the observer gets no LEADERINFO");
    };
    assert_eq!(extension.unwrap().ensemble, Some(OLD));
}
