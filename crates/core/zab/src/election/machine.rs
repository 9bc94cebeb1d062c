//! The election's state machine: it begins searches, answers notifications and runs the timers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proto::ServerId;

use super::candidates::Candidates;
use super::connectivity::Connectivity;
use super::looking::{Looking, NOTHING_LOADED, Step};
use super::vote::{Ballot, HistoryEnd, Vote};
use super::{Input, Output, Settings};
use crate::ServerState;
use crate::oracle::Oracle;
use crate::wire::{ConfigText, Notification};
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
    candidates: Candidates,
    connectivity: Connectivity,
    /// See [`Input::LastChoices`].
    last_choices: BTreeSet<ServerId>,
    /// The last choices without which the present search finds no leader.
    needed: BTreeSet<ServerId>,
    /// When this server calls itself isolated, unless it has heard from a quorum.
    isolated_at_ms: Option<i64>,
    /// See [`Input::Support`].
    supported: Option<ServerId>,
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
    Looking(Box<Looking>, Option<HistoryEnd>),
    Settled {
        state: ServerState,
        vote: Vote,
        /// Other servers may detect the loss of the leader first. Their votes are not resent soon,
        /// so they are buffered until this server detects it too.
        looking: BTreeMap<ServerId, Received>,
    },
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
            candidates: Candidates::default(),
            connectivity: Connectivity::default(),
            last_choices: BTreeSet::new(),
            needed: BTreeSet::new(),
            isolated_at_ms: None,
            supported: None,
            seen: BTreeSet::new(),
            down: BTreeSet::new(),
            oracle: Oracle::default(),
            outputs: VecDeque::new(),
        }
    }

    /// Feeds one input. Afterwards drain [`Election::poll_output`].
    pub fn handle(&mut self, now_ms: i64, input: Input) {
        match input {
            Input::Start { history_end } => {
                self.supported = None;
                self.isolated_at_ms = Some(now_ms + 2 * self.settings.finalize_wait_ms);
                self.start(now_ms, history_end);
            }
            Input::Support { candidate, history_end } => {
                self.supported = Some(candidate);
                self.isolated_at_ms = None;
                self.start(now_ms, Some(history_end));
            }
            Input::Stop => {
                self.connectivity.role_ended();
                self.needed.clear();
                self.phase = Phase::Idle(self.buffered(now_ms));
            }
            Input::LostContact => _ = self.connectivity.set_isolated(self.me, true),
            Input::LastChoices(servers) => self.set_last_choices(now_ms, servers),
            Input::AttemptFailed { leader } => self.candidates.failed(now_ms, leader, 1),
            Input::AttemptTimedOut { leader } => {
                self.candidates.failed(now_ms, leader, self.settings.failed_attempts_max);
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
                self.connectivity.lost(server);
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
        self.readmit_indispensable(now_ms);
    }

    /// The next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Input::Timeout`] is due.
    pub fn poll_timeout(&self) -> Option<i64> {
        match &self.phase {
            Phase::Looking(looking, _) => {
                let timers = [
                    Some(looking.notify_at_ms),
                    looking.ask_at_ms,
                    looking.final_at_ms,
                    self.isolated_at_ms,
                ];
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

    /// Whether `candidate` could not be followed too often to be voted for in this search.
    pub fn is_excluded(&self, candidate: ServerId) -> bool {
        matches!(&self.phase, Phase::Looking(looking, _) if looking.excluded().contains(&candidate))
    }

    /// Whether a leader is chosen, or a quorum has been heard from since the last role ended.
    pub fn reaches_quorum(&self) -> bool {
        matches!(self.phase, Phase::Settled { .. })
            || self.connectivity.reaches_quorum(self.me, &self.quorums)
    }

    /// The voters that have reported reaching no quorum, including this server.
    pub(crate) fn isolated(&self) -> &BTreeSet<ServerId> {
        self.connectivity.isolated()
    }

    /// Whether nothing answers any more at the address of this server.
    pub(crate) fn is_down(&self, server: ServerId) -> bool {
        self.down.contains(&server)
    }

    /// Whether nothing answers any more at the address of the leader decided on, or it has begun
    /// another search.
    pub(crate) fn is_leader_gone(&self) -> bool {
        let Phase::Settled { vote, .. } = &self.phase else { return false };
        self.down.contains(&vote.leader) || self.looks_again(vote.leader)
    }

    /// Whether `server` has been reached, and not been lost since.
    pub(crate) fn is_up(&self, server: ServerId) -> bool {
        server == self.me || self.seen.contains(&server) && !self.down.contains(&server)
    }

    /// Whether `voter` has begun a later search than the one that this server has decided.
    pub(crate) fn looks_again(&self, voter: ServerId) -> bool {
        let Phase::Settled { vote, looking, .. } = &self.phase else { return false };
        looking.get(&voter).is_some_and(|heard| heard.notification.round > vote.round)
    }

    /// Whether `voter` joins `leader` on that leader's word, without hearing of a quorum of followers.
    pub(crate) fn joins_without_quorum(&self, voter: ServerId, leader: ServerId) -> bool {
        // That leader has the voter's earlier vote, or the oracle's grant.
        let is_one_of_two =
            self.oracle.is_configured() && self.quorums.committed().is_one_of_two(leader);
        // An isolated server would never hear from a quorum which server to follow.
        is_one_of_two || self.isolated().contains(&voter)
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

    fn start(&mut self, now_ms: i64, history_end: Option<HistoryEnd>) {
        let buffered = self.buffered(now_ms);
        // With votes of a quorum at hand, an isolated server would choose a voter that is about to
        // choose it. They may be older than the fault, so the later check for isolation ignores them.
        let has_voted = |voter| buffered.contains_key(&voter) && self.is_up(voter);
        if self.quorums.is_quorum(|voter| voter == self.me || has_voted(voter)) {
            self.connectivity.set_isolated(self.me, false);
        }
        let excluded = self.excluded(now_ms);
        // A peer may have sent the highest possible round. Java's counter wraps, too.
        self.round = self.round.wrapping_add(1);
        self.oracle.saw_other_voter(now_ms);
        self.ask_oracle(now_ms);
        let mut looking = Looking::new(self.me, history_end, &self.quorums, self.round, excluded);
        if let Some(candidate) = self.supported {
            looking.support(candidate);
        } else if self.last_choices.contains(&self.me) {
            looking.keep_own_history();
        }
        looking.interval_ms = self.settings.notification_interval_min_ms;
        looking.notify_at_ms = now_ms + looking.interval_ms;
        self.phase = Phase::Looking(Box::new(looking), history_end);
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
        self.candidates.reset();
        self.connectivity.established();
        if let Phase::Settled { vote, .. } = &mut self.phase {
            vote.history_end.peer_epoch = epoch.0.into();
        }
    }

    /// Begins the present search anew.
    fn restart(&mut self, now_ms: i64) {
        if let Phase::Looking(_, history_end) = &self.phase {
            let history_end = *history_end;
            self.start(now_ms, history_end);
        }
    }

    fn excluded(&mut self, now_ms: i64) -> BTreeSet<ServerId> {
        let Settings { failed_attempts_max, excluded_ms, .. } = self.settings;
        let mut excluded = self.candidates.excluded(now_ms, failed_attempts_max, excluded_ms);
        excluded.extend(self.connectivity.isolated());
        excluded.extend(self.last_choices.difference(&self.needed));
        excluded
    }

    fn set_last_choices(&mut self, now_ms: i64, servers: BTreeSet<ServerId>) {
        if servers == self.last_choices {
            return;
        }
        self.last_choices = servers;
        self.apply_exclusions(now_ms);
    }

    /// Ranks the candidates anew. That takes a new round only if it can reorder the votes.
    fn apply_exclusions(&mut self, now_ms: i64) {
        let excluded = self.excluded(now_ms);
        if let Phase::Looking(looking, _) = &mut self.phase
            && !looking.try_exclude(excluded)
        {
            self.restart(now_ms);
        }
    }

    /// Readmits the excluded candidates that others vote for. Excluding a candidate helps only if
    /// enough voters do the same. By the second resend of votes they have had time to show it.
    fn readmit_disputed(&mut self) {
        let Phase::Looking(looking, _) = &self.phase else { return };
        if looking.interval_ms > self.settings.notification_interval_min_ms {
            for candidate in looking.disputed(&self.quorums) {
                self.candidates.readmit(candidate);
                self.needed.insert(candidate);
                self.connectivity.set_isolated(candidate, false);
            }
        }
    }

    /// Readmits the last choices that have a later history, if no quorum can be reached without them.
    /// They vote for no earlier history, so waiting for more votes would only keep the clients waiting.
    fn readmit_indispensable(&mut self, now_ms: i64) {
        let Phase::Looking(looking, _) = &self.phase else { return };
        let mut ahead = looking.disputed(&self.quorums);
        ahead.retain(|server| {
            self.last_choices.contains(server)
                && !self.needed.contains(server)
                && looking.is_ahead(*server)
        });
        let may_agree = |voter| !ahead.contains(&voter) && !self.down.contains(&voter);
        if !ahead.is_empty() && !self.quorums.is_quorum(may_agree) {
            self.needed.extend(ahead);
            self.restart(now_ms);
        }
    }

    fn exclusions_changed(&mut self, now_ms: i64) -> bool {
        let now = self.excluded(now_ms);
        matches!(&self.phase, Phase::Looking(looking, _) if *looking.excluded() != now)
    }

    fn receive(&mut self, now_ms: i64, from: ServerId, notification: Notification) {
        self.mark_seen(from);
        if from != self.me && self.quorums.is_voter(from) {
            self.update_connectivity(now_ms, from, &notification);
        }
        self.process(now_ms, from, notification);
    }

    /// Notes who is isolated.
    fn update_connectivity(&mut self, now_ms: i64, from: ServerId, notification: &Notification) {
        let is_isolated = notification.status.as_ref().is_some_and(|status| status.is_isolated);
        let has_changed = self.connectivity.set_isolated(from, is_isolated);
        self.connectivity.heard(from);
        if self.connectivity.reaches_quorum(self.me, &self.quorums)
            && self.connectivity.set_isolated(self.me, false)
        {
            // The votes of the new round tell the others.
            self.restart(now_ms);
        } else if has_changed {
            self.apply_exclusions(now_ms);
        }
    }

    /// Returns whether this server has just found itself isolated.
    fn becomes_isolated(&mut self, now_ms: i64) -> bool {
        matches!(&self.phase, Phase::Looking(..))
            && self.isolated_at_ms.take_if(|at_ms| *at_ms <= now_ms).is_some()
            && matches!(&self.phase, Phase::Looking(looking, _) if looking.may_vote())
            && !self.connectivity.reaches_quorum(self.me, &self.quorums)
            // With an oracle, the oracle decides which voter continues alone.
            && !self.oracle.is_configured()
            && self.connectivity.set_isolated(self.me, true)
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
            Phase::Looking(looking, _) if !voter => {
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
            Phase::Looking(looking, _) => {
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
        let trusts_leader = leads && self.joins_without_quorum(self.me, from);
        let Phase::Looking(looking, _) = &mut self.phase else { return };
        if from == self.me {
            return;
        }
        if notification.zxid != NOTHING_LOADED {
            self.oracle.saw_other_voter(now_ms);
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
        if !looking.disputed(&self.quorums).is_empty() {
            // A resend ends the dispute, and after a long search the next one can be a minute away.
            let second_resend_ms = self.settings.notification_interval_min_ms.saturating_mul(3);
            looking.notify_at_ms =
                looking.notify_at_ms.min(now_ms.saturating_add(second_resend_ms));
        }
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
        let Phase::Looking(looking, _) = &mut self.phase else { return };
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
        let away = |server: &ServerId| {
            self.down.contains(server)
                || self.connectivity.isolated().contains(server)
                || self.last_choices.contains(server)
        };
        if now_ms >= final_at_ms || looking.is_unanimous(&self.quorums, away) {
            let vote = looking.proposal;
            self.settle(vote);
        }
    }

    fn settle(&mut self, vote: Vote) {
        // A server that may not vote must not be counted as a follower of any leader.
        let abstains = matches!(self.phase, Phase::Looking(_, None));
        let state = if vote.leader == self.me {
            ServerState::Leading
        } else if self.observes || abstains {
            ServerState::Observing
        } else {
            ServerState::Following
        };
        self.phase = Phase::Settled { state, vote, looking: BTreeMap::new() };
        self.outputs.push_back(Output::Decided { state, vote });
        self.connectivity.set_isolated(self.me, false);
        if state == ServerState::Leading {
            // Isolated voters do not receive the votes that elected this server.
            for voter in self.isolated().clone() {
                self.answer(voter);
            }
        }
    }

    fn timeout(&mut self, now_ms: i64) {
        if self.becomes_isolated(now_ms) {
            return self.restart(now_ms);
        }
        self.decide_if_final(now_ms);
        let Phase::Looking(looking, _) = &mut self.phase else { return };
        if looking.ask_at_ms.take_if(|at_ms| *at_ms <= now_ms).is_some() {
            return self.broadcast();
        }
        if now_ms < looking.notify_at_ms {
            return;
        }
        self.readmit_disputed();
        if self.exclusions_changed(now_ms) {
            // Candidates are tried again. That can reorder the votes, which takes a new round.
            return self.restart(now_ms);
        }
        let Phase::Looking(looking, _) = &mut self.phase else { return };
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
            Phase::Looking(looking, _) => (ServerState::Looking, looking.proposal),
            Phase::Settled { state, vote, .. } => (*state, *vote),
        };
        let round = match &self.phase {
            Phase::Looking(looking, _) => looking.round(),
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
