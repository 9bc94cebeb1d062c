//! The election's state machine: it begins searches, answers notifications and runs the timers.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proto::ServerId;

use super::looking::{Looking, NOTHING_LOADED, Step};
use super::vote::{Ballot, HistoryEnd, Vote};
use super::{Input, Output, Settings};
use crate::ServerState;
use crate::oracle::Oracle;
use crate::wire::{ConfigText, Notification};
use membership::Configuration;
use membership::quorum::Quorums;

/// One server's election state, kept across all rounds. See the [module](super).
#[derive(Debug, Clone)]
pub struct Election {
    me: ServerId,
    settings: Settings,
    quorums: Quorums,
    config: ConfigText,
    /// The proposed configuration.
    proposed: Option<ConfigText>,
    /// Whether this server follows as an observer.
    observes: bool,
    phase: Phase,
    /// The last round taken part in (`logicalclock`); rounds never fall while looking.
    round: i64,
    /// How the present search was begun.
    part: Part,
    /// The servers heard from since the last role ended.
    heard: BTreeSet<ServerId>,
    /// The voters that have said that they stand last. Their votes are not waited for.
    given_way: BTreeSet<ServerId>,
    /// The servers that were reached, or sent a vote, at least once.
    seen: BTreeSet<ServerId>,
    /// The servers in `seen` that are unreachable now. One that was never seen may be about to
    /// start, as in an ensemble whose servers start together, and is worth the usual wait.
    down: BTreeSet<ServerId>,
    oracle: Oracle,
    outputs: VecDeque<Output>,
}

#[derive(Debug, Clone)]
enum Phase {
    /// Between roles. The latest notification of each server is kept for the next search.
    Idle(Buffered),
    Looking(Box<Looking>),
    Settled {
        state: ServerState,
        vote: Vote,
        /// Other servers may detect the loss of the leader first. Their votes are not resent soon,
        /// so they are buffered until this server detects it too.
        looking: BTreeMap<ServerId, Received>,
    },
}

/// See the inputs that begin a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part {
    Own(Option<HistoryEnd>),
    Support(ServerId, HistoryEnd),
    StandBack,
}

type Buffered = BTreeMap<ServerId, Notification>;

#[derive(Debug, Clone)]
struct Received {
    at_ms: i64,
    notification: Notification,
}

impl Election {
    /// An election of server `me`, which takes part as a voter if `quorums` has it as one.
    pub fn new(me: ServerId, settings: Settings, quorums: Quorums, config: ConfigText) -> Self {
        Election {
            me,
            settings,
            observes: !quorums.committed().is_voter(me),
            quorums,
            config,
            proposed: None,
            phase: Phase::Idle(BTreeMap::new()),
            round: 0,
            part: Part::Own(None),
            heard: BTreeSet::new(),
            given_way: BTreeSet::new(),
            seen: BTreeSet::new(),
            down: BTreeSet::new(),
            oracle: Oracle::default(),
            outputs: VecDeque::new(),
        }
    }

    /// Feeds one input. Afterwards drain [`Election::poll_output`].
    pub fn handle(&mut self, now_ms: i64, input: Input) {
        match input {
            Input::Start { history_end } => self.start(now_ms, Part::Own(history_end)),
            Input::Support { candidate, history_end } => {
                self.start(now_ms, Part::Support(candidate, history_end));
            }
            Input::StandBack => self.start(now_ms, Part::StandBack),
            Input::Stop => {
                self.heard.clear();
                self.phase = Phase::Idle(self.buffered(now_ms));
            }
            Input::Appointed { leader, history_end } => {
                let round = self.round;
                self.settle(Vote { leader, history_end, round });
            }
            Input::Established { epoch } => self.established(epoch),
            Input::Notification { from, notification } => self.receive(now_ms, from, notification),
            Input::Oracle { until_ms } => {
                self.oracle.set_grant(until_ms);
                self.decide_if_final(now_ms);
            }
            Input::LinkUp(server) => self.link_up(server),
            Input::LinkDown(server) => {
                self.heard.remove(&server);
                if self.seen.contains(&server) {
                    self.down.insert(server);
                    self.decide_if_final(now_ms);
                }
            }
            Input::Configured { quorums, config, proposed, observes } => {
                self.quorums = *quorums;
                self.config = config;
                self.proposed = proposed;
                self.observes = observes;
                self.restart(now_ms);
            }
            Input::Timeout => self.timeout(now_ms),
        }
    }

    /// The next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Input::Timeout`] is due.
    pub fn poll_timeout(&self) -> Option<i64> {
        match &self.phase {
            Phase::Looking(looking) => {
                let timers = [Some(looking.notify_at_ms), looking.ask_at_ms, looking.final_at_ms];
                timers.into_iter().flatten().min()
            }
            _ => None,
        }
    }

    /// The state that this server reports to others.
    pub fn state(&self) -> ServerState {
        match &self.phase {
            Phase::Settled { state, .. } => *state,
            _ => ServerState::Looking,
        }
    }

    /// The last round taken part in.
    pub fn round(&self) -> i64 {
        self.round
    }

    /// Whether a leader is chosen, or a quorum has been heard from since the last role ended.
    pub fn reaches_quorum(&self) -> bool {
        matches!(self.phase, Phase::Settled { .. })
            || self.quorums.is_quorum(|server| server == self.me || self.heard.contains(&server))
    }

    /// Whether nothing answers any more at the address of this server.
    pub(crate) fn is_down(&self, server: ServerId) -> bool {
        self.down.contains(&server)
    }

    /// Whether nothing answers any more at the address of the leader decided on, or it has begun
    /// another search.
    pub(crate) fn is_leader_gone(&self) -> bool {
        let Phase::Settled { vote, .. } = &self.phase else { return false };
        self.down.contains(&vote.leader) || self.search_of(vote.leader).is_some_and(Ordering::is_gt)
    }

    /// Whether `server` has been reached, and not been lost since.
    pub(crate) fn is_up(&self, server: ServerId) -> bool {
        server == self.me || self.seen.contains(&server) && !self.down.contains(&server)
    }

    /// Whether `voter` is in another search than the one that this server has decided. After a restart
    /// its round may be a lower one.
    pub(crate) fn looks_again(&self, voter: ServerId) -> bool {
        self.search_of(voter).is_some_and(Ordering::is_ne)
    }

    /// The round in which `voter` looks for a leader, compared with the one that this server has decided.
    fn search_of(&self, voter: ServerId) -> Option<Ordering> {
        let Phase::Settled { vote, looking, .. } = &self.phase else { return None };
        Some(looking.get(&voter)?.notification.round.cmp(&vote.round))
    }

    /// Whether a voter joins `leader` on that leader's word, without hearing of a quorum of followers.
    /// That leader has the voter's earlier vote, or the oracle's grant.
    pub(crate) fn joins_without_quorum(&self, leader: ServerId) -> bool {
        self.oracle.is_configured() && self.quorums.committed().is_one_of_two(leader)
    }

    /// The oracle of a two-voter ensemble.
    pub(crate) fn oracle(&self) -> &Oracle {
        &self.oracle
    }

    /// Whether the oracle lets this server decide without the other voter.
    pub(crate) fn decides_alone(&self) -> bool {
        self.quorums.alone().is_some()
    }

    /// The notifications since the last election that are still recent.
    fn buffered(&mut self, now_ms: i64) -> Buffered {
        match &mut self.phase {
            Phase::Idle(buffered) => std::mem::take(buffered),
            Phase::Looking(..) => Buffered::new(),
            Phase::Settled { looking, .. } => {
                let since_ms = now_ms.saturating_sub(self.settings.finalize_wait_ms);
                let looking = std::mem::take(looking).into_iter();
                let recent = looking.filter(|(_, heard)| heard.at_ms >= since_ms);
                recent.map(|(from, heard)| (from, heard.notification)).collect()
            }
        }
    }

    fn start(&mut self, now_ms: i64, part: Part) {
        let buffered = self.buffered(now_ms);
        self.part = part;
        // A peer may have sent the highest possible round. Java's counter wraps, too.
        self.round = self.round.wrapping_add(1);
        self.oracle.saw_other_voter(now_ms);
        self.ask_oracle(now_ms);
        let history_end = match part {
            Part::Own(history_end) => history_end,
            Part::Support(_, history_end) => Some(history_end),
            Part::StandBack => None,
        };
        let mut looking = Looking::new(self.me, history_end, &self.quorums, self.round);
        if let Part::Support(candidate, _) = part {
            looking.support(candidate);
        }
        looking.interval_ms = self.settings.notification_interval_min_ms;
        looking.notify_at_ms = now_ms + looking.interval_ms;
        self.phase = Phase::Looking(Box::new(looking));
        self.broadcast();
        for (from, notification) in buffered {
            self.process(now_ms, from, notification);
        }
        // A voter alone has its quorum already.
        self.decide_if_final(now_ms);
    }

    /// After an establishment all members report the same peer epoch to looking servers
    /// (`QuorumPeer.updateElectionVote`).
    fn established(&mut self, epoch: crate::Epoch) {
        if let Phase::Settled { vote, .. } = &mut self.phase {
            vote.history_end.peer_epoch = epoch.0.into();
        }
    }

    /// Begins the present search anew.
    fn restart(&mut self, now_ms: i64) {
        if let Phase::Looking(_) = self.phase {
            self.start(now_ms, self.part);
        }
    }

    fn receive(&mut self, now_ms: i64, from: ServerId, notification: Notification) {
        self.mark_seen(from);
        if from != self.me && self.quorums.is_voter(from) {
            self.heard.insert(from);
            let health = notification.status.as_ref().and_then(|status| status.health);
            if health.is_some_and(|health| health.has_given_way) {
                self.given_way.insert(from);
            } else {
                self.given_way.remove(&from);
            }
        }
        self.process(now_ms, from, notification);
    }

    fn process(&mut self, now_ms: i64, from: ServerId, notification: Notification) {
        if self.settings.takes_configs && self.brings_newer_config(&notification) {
            return self.outputs.push_back(Output::NewerConfig { from, notification });
        }
        let voter = self.quorums.is_voter(from);
        match &mut self.phase {
            Phase::Idle(buffered) => {
                buffered.insert(from, notification);
            }
            // Observers and servers that want to join get an immediate reply and never counted.
            // Their later notifications are replies and get none: two such servers would reply to
            // each other endlessly.
            Phase::Looking(looking) if !voter => {
                if notification.state == ServerState::Looking && looking.may_send_round_to(from) {
                    self.answer(from);
                }
            }
            Phase::Settled { .. } if !voter => {
                if notification.state == ServerState::Looking {
                    self.answer(from);
                }
            }
            Phase::Settled { state, looking, .. } => {
                if notification.state == ServerState::Looking {
                    if *state == ServerState::Leading {
                        let peer_epoch = notification.peer_epoch;
                        self.outputs.push_back(Output::VoterLooking { voter: from, peer_epoch });
                    }
                    looking.insert(from, Received { at_ms: now_ms, notification });
                    self.answer(from);
                }
            }
            Phase::Looking(looking) => {
                let lags = notification.round < looking.round();
                let may_answer = lags && looking.may_send_round_to(from);
                if notification.state == ServerState::Looking && may_answer {
                    self.answer(from);
                }
                self.count(now_ms, from, &notification);
            }
        }
    }

    fn brings_newer_config(&self, notification: &Notification) -> bool {
        let version = |text: Option<&ConfigText>| text.and_then(ConfigText::version);
        let committed = version(Some(&self.config));
        let newest = committed.max(version(self.proposed.as_ref()));
        matches!(self.phase, Phase::Looking(..))
            && (version(notification.config.as_ref()) > committed
                || version(notification.proposed.as_ref()) > newest)
    }

    fn count(&mut self, now_ms: i64, from: ServerId, notification: &Notification) {
        let takes_configs = self.settings.takes_configs;
        let leads = notification.state == ServerState::Leading && notification.leader == from;
        let trusts_leader = leads && self.joins_without_quorum(from);
        let Phase::Looking(looking) = &mut self.phase else { return };
        if from == self.me {
            return;
        }
        if notification.zxid != NOTHING_LOADED {
            self.oracle.saw_other_voter(now_ms);
        }
        if leads
            && !takes_configs
            && let Some(Ok(list)) = notification.config.as_ref().map(Configuration::read)
        {
            looking.lists_of_leaders.insert(from, list.verifier().clone());
        }
        let step = if self.quorums.is_voter(notification.leader) {
            if trusts_leader {
                Step::Join(ballot(notification).vote)
            } else {
                looking.take(&self.quorums, from, ballot(notification))
            }
        } else if takes_configs && notification.state == ServerState::Looking {
            looking.catch_up(notification.round)
        } else {
            return;
        };
        self.round = looking.round();
        match step {
            Step::Quiet => {}
            Step::Broadcast => {
                looking.final_at_ms = None;
                self.broadcast();
            }
            Step::Join(vote) => {
                // Java falls back to an older round of those it joins, and then uses the later
                // rounds twice.
                self.round = self.round.max(vote.round);
                return self.settle(vote);
            }
        }
        self.decide_if_final(now_ms);
    }

    /// Updates the quorum rule: with the oracle's grant, one of two voters is a quorum.
    fn ask_oracle(&mut self, now_ms: i64) {
        let is_one_of_two = self.quorums.committed().is_one_of_two(self.me);
        let is_alone = is_one_of_two && self.oracle.grants_failover(now_ms);
        self.quorums.set_alone(is_alone.then_some(self.me));
    }

    /// Decides if the present proposal has a quorum and nothing better is to be expected.
    fn decide_if_final(&mut self, now_ms: i64) {
        self.ask_oracle(now_ms);
        let Phase::Looking(looking) = &mut self.phase else { return };
        if !looking.has_quorum(&self.quorums) {
            looking.final_at_ms = None;
            return;
        }
        let wait_ms = self.settings.finalize_wait_ms;
        let final_at_ms = *looking.final_at_ms.get_or_insert_with(|| {
            // A voter may have found another leader meanwhile, and reports that only when asked.
            looking.ask_at_ms = Some(now_ms + wait_ms / 2);
            now_ms + wait_ms
        });
        let away =
            |server: &ServerId| self.down.contains(server) || self.given_way.contains(server);
        if now_ms >= final_at_ms || looking.is_unanimous(&self.quorums, away) {
            let vote = looking.proposal;
            self.settle(vote);
        }
    }

    fn settle(&mut self, vote: Vote) {
        // A server that may not vote must not be counted as a follower of any leader.
        let abstains = matches!(self.phase, Phase::Looking(_)) && self.part == Part::Own(None);
        let state = if vote.leader == self.me {
            ServerState::Leading
        } else if self.observes || abstains {
            ServerState::Observing
        } else {
            ServerState::Following
        };
        self.phase = Phase::Settled { state, vote, looking: BTreeMap::new() };
        self.outputs.push_back(Output::Decided { state, vote });
    }

    fn timeout(&mut self, now_ms: i64) {
        self.decide_if_final(now_ms);
        let Phase::Looking(looking) = &mut self.phase else { return };
        if looking.ask_at_ms.take_if(|at_ms| *at_ms <= now_ms).is_some() {
            return self.broadcast();
        }
        if now_ms < looking.notify_at_ms {
            return;
        }
        let Settings { notification_interval_min_ms: shortest, .. } = self.settings;
        let longest = if looking.may_vote() {
            self.settings.notification_interval_max_ms
        } else {
            // No voter announces a leader to a server that abstains, so that server has to poll.
            self.settings.notification_interval_max_ms.min(shortest.saturating_mul(10))
        };
        looking.interval_ms = looking.interval_ms.saturating_mul(2).min(longest);
        looking.notify_at_ms = now_ms + looking.interval_ms;
        self.outputs.push_back(Output::Reconnect);
        self.broadcast();
    }

    fn mark_seen(&mut self, server: ServerId) {
        self.seen.insert(server);
        self.down.remove(&server);
    }

    fn link_up(&mut self, server: ServerId) {
        self.mark_seen(server);
        if matches!(self.phase, Phase::Looking(..)) && self.quorums.is_voter(server) {
            self.answer(server);
        }
    }

    /// Sends this server's vote to every other voter.
    fn broadcast(&mut self) {
        for voter in self.quorums.voters() {
            if voter != self.me {
                self.answer(voter);
            }
        }
    }

    /// Sends this server's vote to `to`.
    fn answer(&mut self, to: ServerId) {
        if let Some(notification) = self.notification() {
            self.outputs.push_back(Output::Send { to, notification });
        }
    }

    /// This server's present vote; `None` between two roles.
    pub(crate) fn notification(&self) -> Option<Notification> {
        let (state, vote) = match &self.phase {
            Phase::Idle(_) => return None,
            Phase::Looking(looking) => (ServerState::Looking, looking.proposal),
            Phase::Settled { state, vote, .. } => (*state, *vote),
        };
        let round = match &self.phase {
            Phase::Looking(looking) => looking.round(),
            _ => vote.round,
        };
        Some(Notification {
            state,
            leader: vote.leader,
            zxid: vote.history_end.zxid,
            round,
            peer_epoch: vote.history_end.peer_epoch,
            version: Notification::VERSION,
            config: Some(self.config.clone()),
            proposed: self.proposed.clone(),
            status: None,
        })
    }
}

fn ballot(notification: &Notification) -> Ballot {
    let Notification { state, leader, zxid, round, peer_epoch, version, .. } = *notification;
    let history_end = HistoryEnd { peer_epoch, zxid };
    Ballot { vote: Vote { leader, history_end, round }, state, version }
}
