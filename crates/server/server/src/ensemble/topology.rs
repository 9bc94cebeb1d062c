//! Derives the settings of the peer and its quorum connections from the membership.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use config::{Config, Member, Membership, Role};
use membership::quorum::Quorums;
use membership::{Configuration, View};
use peer::EnsembleSettings;
use proto::ServerId;
use proto::jute::Limits;
use quorum_net::{
    ElectionSettings, LeaderLinkSettings, LearnerPortSettings, MemberHosts, QuorumSasl, QuorumTls,
};
use thiserror::Error;
use zab::integrity::Recovered;
use zab::wire::HostPort;
use zab::{Recovery, election, member};

use super::sasl::quorum_sasl;
use super::tls::quorum_tls;
use crate::clients::auth::jaas::SaslError;

/// The minimum time without a leader before read-only mode starts.
const READ_ONLY_AFTER_MS: i64 = 2000;

/// Why a server cannot join its ensemble.
#[derive(Debug, Error)]
pub enum EnsembleError {
    /// There is no `myid`.
    #[error(
        "myid is missing: write the N of this server's server.N line into the file myid in \
         dataDir"
    )]
    NoId,
    /// `myid` is not in the server list.
    #[error("myid is {0}, but the server list has no line server.{0}")]
    NotListed(ServerId),
    /// The groups and weights are invalid.
    #[error("{0}")]
    Quorum(#[from] membership::quorum::Error),
    /// Quorum TLS cannot be set up.
    #[error("cannot set up quorum TLS: {0}")]
    Tls(#[from] tls::Error),
    /// Quorum SASL cannot be set up.
    #[error("cannot set up quorum SASL: {0}")]
    Sasl(#[from] SaslError),
}

/// Observer masters and their addresses.
pub(crate) type Masters = Vec<(ServerId, Vec<HostPort>)>;

/// The ensemble's members and the settings for connecting to them.
#[derive(Debug, Clone)]
pub(crate) struct Topology {
    pub(crate) me: ServerId,
    members: BTreeMap<ServerId, Member>,
    /// The members of a pending configuration.
    joining: BTreeMap<ServerId, Member>,
    /// The servers that `member recover` has removed. They are told so on the election port.
    former: BTreeMap<ServerId, Member>,
    configuration: Configuration,
    /// The committed and the pending server list; `None` if reconfiguration is disabled.
    view: Option<View>,
    tls: Option<Arc<QuorumTls>>,
    sasl: Option<Arc<QuorumSasl>>,
    /// The hosts of `members`, `joining` and `former`.
    pub(super) hosts: Arc<MemberHosts>,
    /// See [`ElectionSettings::is_binding`].
    pub(crate) is_binding: Arc<AtomicBool>,
}

impl Topology {
    pub(crate) fn new(config: &Config) -> Result<Self, EnsembleError> {
        let ensemble = &config.ensemble;
        let me = ServerId(ensemble.my_id.ok_or(EnsembleError::NoId)?.0);
        let mut members = ensemble.membership.members.clone();
        members.insert(me, ensemble.own_member().ok_or(EnsembleError::NotListed(me))?.clone());
        let configuration = without_local_settings(&ensemble.membership)?;
        let view = if ensemble.reconfig_enabled {
            let pending = ensemble.pending.as_ref().map(without_local_settings).transpose()?;
            Some(View::new(configuration.clone(), pending))
        } else {
            None
        };
        let pending = view.as_ref().and_then(View::pending);
        let joining = pending.map(|pending| pending.list().members.clone()).unwrap_or_default();
        let former = ensemble.stored_list.iter().flat_map(config::StoredList::former_members);
        let former = former.map(|member| (member.id, member.clone())).collect();
        let hosts = Arc::new(MemberHosts::new(config.auth.sasl.canonical_host_names));
        let tls = quorum_tls(config, &hosts)?;
        let sasl = quorum_sasl(config, &hosts)?;
        let is_binding = Arc::new(AtomicBool::new(true));
        let topology = Topology {
            me,
            members,
            joining,
            former,
            configuration,
            view,
            tls,
            sasl,
            hosts,
            is_binding,
        };
        topology.update_member_hosts();
        Ok(topology)
    }

    /// Applies a committed or pending membership change. Returns whether this server's election
    /// addresses have changed.
    pub(crate) fn reconfigure(&mut self, view: &View) -> bool {
        let own = |topology: &Topology| topology.members.get(&topology.me).map(election_addresses);
        let before = own(self);
        let mut members = view.committed().list().members.clone();
        if Recovery::has_kept(self.me, view.committed().list()) {
            let old = self.members.clone().into_iter();
            self.former.extend(old.filter(|(id, _)| !members.contains_key(id)));
        }
        // A removed server keeps its own addresses.
        if let Some(me) = self.members.remove(&self.me) {
            members.entry(self.me).or_insert(me);
        }
        self.members = members;
        self.joining = view.last_seen().list().members.clone();
        self.former.retain(|id, _| !self.joining.contains_key(id));
        self.update_member_hosts();
        own(self) != before
    }

    /// Allows current, joining and former members to authenticate by their host names.
    fn update_member_hosts(&self) {
        let members =
            self.members.values().chain(self.joining.values()).chain(self.former.values());
        let addresses = members.flat_map(|member| &member.addresses);
        self.hosts.replace(addresses.map(|address| address.host.clone()).collect());
    }

    pub(crate) fn tls(&self) -> Option<&Arc<QuorumTls>> {
        self.tls.as_ref()
    }

    /// The peer's settings. `random` gives the id of an ensemble that has none yet.
    pub(crate) fn peer(
        &self,
        config: &Config,
        recovered: Recovered,
        random: u64,
    ) -> EnsembleSettings {
        let new_ensemble_id = zab::integrity::EnsembleId::value_from(random);
        EnsembleSettings {
            me: self.me,
            member: member::Settings { new_ensemble_id, ..member_settings(config) },
            quorums: Quorums::new(self.configuration.verifier().clone()),
            config: self.configuration.text().clone(),
            view: self.view.clone(),
            former_members: self.former.keys().copied().collect(),
            recovered,
            read_only_after_ms: config
                .ensemble
                .read_only_mode
                .then(|| i64::from(config.tick_time_ms).max(READ_ONLY_AFTER_MS)),
        }
    }

    /// The election addresses of all other current, joining and former members.
    pub(crate) fn election_peers(&self) -> BTreeMap<ServerId, Vec<HostPort>> {
        let mut election_peers: BTreeMap<ServerId, Vec<HostPort>> = BTreeMap::new();
        for (id, member) in self.members.iter().chain(&self.joining).chain(&self.former) {
            let known = election_peers.entry(*id).or_default();
            let more = election_addresses(member).into_iter().filter(|one| !known.contains(one));
            let more: Vec<_> = more.collect();
            known.extend(more);
        }
        election_peers.remove(&self.me);
        election_peers
    }

    pub(crate) fn election(&self, config: &Config) -> ElectionSettings {
        let own = election_addresses(&self.members[&self.me]);
        let mut settings = ElectionSettings::new(self.me, own, self.election_peers());
        settings.listen_on_all_addresses = config.ensemble.listen_on_all_addresses;
        settings.is_binding = self.is_binding.clone();
        settings.announces_all_addresses = config.ensemble.multi_address.enabled;
        settings.connect_timeout = config.ensemble.tuning.connect_timeout;
        let silence_ms = ticks_ms(config, config.ensemble.sync_limit_ticks);
        let silence = Duration::from_millis(silence_ms.max(1) as u64);
        settings.handshake_timeout = config.ensemble.tuning.handshake_timeout.unwrap_or(silence);
        settings.keep_alive = config.listeners.tcp_keep_alive;
        settings.tls.clone_from(&self.tls);
        settings.sasl.clone_from(&self.sasl);
        settings.bind_attempts = config.ensemble.tuning.election_bind_attempts;
        settings
    }

    /// The settings of `observerMasterPort`; `None` if it is not configured.
    pub(crate) fn observer_port(
        &self,
        config: &Config,
        limits: Limits,
    ) -> Option<LearnerPortSettings> {
        let port = config.ensemble.observer_master_port?;
        let mut settings = self.learner_port(config, limits);
        settings.addresses = at_port(&self.members[&self.me], port);
        Some(settings)
    }

    pub(crate) fn learner_port(&self, config: &Config, limits: Limits) -> LearnerPortSettings {
        let ensemble = &config.ensemble;
        let mut settings = LearnerPortSettings::new(quorum_addresses(&self.members[&self.me]));
        settings.listen_on_all_addresses = ensemble.listen_on_all_addresses;
        settings.keep_alive = config.listeners.tcp_keep_alive;
        settings.tls.clone_from(&self.tls);
        settings.sasl.clone_from(&self.sasl);
        let ticks = ensemble.init_limit_ticks.saturating_add(ensemble.sync_limit_ticks);
        settings.read_timeout = Duration::from_millis(ticks_ms(config, ticks).max(1) as u64);
        settings.tracked_packets_max = ensemble.tuning.tracked_packets_max;
        settings.limits = limits;
        settings
    }

    /// The maximum backoff after losing the leader; zero for a voter.
    pub(crate) fn observer_backoff_max(&self, config: &Config) -> Duration {
        if self.members[&self.me].role != Role::Observer {
            return Duration::ZERO;
        }
        config.ensemble.tuning.observer_backoff_max
    }

    /// The observer masters, shuffled to spread the observers over them.
    pub(crate) fn masters(&self, config: &Config, leader: ServerId) -> Masters {
        let observes = self.members[&self.me].role == Role::Observer;
        let Some(port) = config.ensemble.observer_master_port.filter(|_| observes) else {
            return Vec::new();
        };
        let follows = |(id, member): &(&ServerId, &Member)| {
            member.role == Role::Participant && **id != leader
        };
        let mut masters: Vec<_> = self
            .members
            .iter()
            .filter(follows)
            .map(|(id, member)| (getrandom::u32().unwrap_or(0), (*id, at_port(member, port))))
            .collect();
        masters.sort_by_key(|(draw, _)| *draw);
        masters.into_iter().map(|(_, master)| master).collect()
    }

    /// The settings for connecting to the leader; `None` if it is not in the server list.
    pub(crate) fn leader_link(
        &self,
        config: &Config,
        leader: ServerId,
    ) -> Option<LeaderLinkSettings> {
        let ensemble = &config.ensemble;
        let leader = self.members.get(&leader).or_else(|| self.joining.get(&leader))?;
        let mut settings = LeaderLinkSettings::new(quorum_addresses(leader));
        let ticks = match ensemble.connect_to_learner_master_limit_ticks {
            0 => ensemble.init_limit_ticks,
            ticks => ticks,
        };
        settings.connect_timeout = Duration::from_millis(ticks_ms(config, ticks).max(1) as u64);
        settings.attempt_pause = ensemble.tuning.leader_retry_pause;
        settings.keep_alive = config.listeners.tcp_keep_alive;
        settings.tls.clone_from(&self.tls);
        settings.sasl.clone_from(&self.sasl);
        settings.tracked_packets_max = ensemble.tuning.tracked_packets_max;
        Some(settings)
    }
}

fn at_port(member: &Member, port: u16) -> Vec<HostPort> {
    member.addresses.iter().map(|a| HostPort { host: a.host.clone(), port }).collect()
}

/// The configuration without the client addresses that come from this server's static file.
fn without_local_settings(list: &Membership) -> Result<Configuration, membership::quorum::Error> {
    let mut public = list.clone();
    for member in public.members.values_mut().filter(|member| member.client_from_static_file) {
        member.client = None;
        member.client_from_static_file = false;
    }
    Configuration::new(public)
}

pub(super) fn member_settings(config: &Config) -> member::Settings {
    let ensemble = &config.ensemble;
    let defaults = member::Settings::default();
    let tuning = &ensemble.tuning;
    member::Settings {
        is_leader_without_clients: !ensemble.leader_serves,
        client_port: config.listeners.plain.as_ref().map_or(0, |address| address.port),
        is_observer_master: ensemble.observer_master_port.is_some(),
        election: election::Settings {
            notification_interval_min_ms: tuning
                .notification_interval_min_ms
                .unwrap_or(defaults.election.notification_interval_min_ms),
            notification_interval_max_ms: tuning
                .notification_interval_max_ms
                .unwrap_or(defaults.election.notification_interval_max_ms),
            ..defaults.election
        },
        limits: zab::Limits {
            tick_ms: i64::from(config.tick_time_ms),
            init_ticks: i64::from(ensemble.init_limit_ticks),
            sync_ticks: i64::from(ensemble.sync_limit_ticks),
            epoch_wait_max_ms: tuning.epoch_wait_max_ms,
            snap_syncs_max: tuning.snap_syncs_max.unwrap_or(defaults.limits.snap_syncs_max),
            diff_syncs_max: tuning.diff_syncs_max.unwrap_or(defaults.limits.diff_syncs_max),
            force_snapshot: tuning.force_snapshot_sync,
            heartbeat_timeout_ms: config.extensions.heartbeat_timeout_ms,
            stall_detection: config.extensions.stall_detection,
            initial_counter: tuning.initial_zxid_counter,
            keeps_clients: config.extensions.keep_clients,
            ..defaults.limits
        },
        ..defaults
    }
}

fn election_addresses(member: &Member) -> Vec<HostPort> {
    let address =
        |a: &config::PeerAddress| HostPort { host: a.host.clone(), port: a.election_port };
    member.addresses.iter().map(address).collect()
}

fn quorum_addresses(member: &Member) -> Vec<HostPort> {
    let address = |a: &config::PeerAddress| HostPort { host: a.host.clone(), port: a.quorum_port };
    member.addresses.iter().map(address).collect()
}

fn ticks_ms(config: &Config, ticks: i32) -> i64 {
    i64::from(config.tick_time_ms) * i64::from(ticks)
}
