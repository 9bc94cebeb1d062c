//! Makes the list of an ensemble from the answers of its members, and judges the health of each.
//!
//! Invariant: a voter is healthy only if it says so itself, and its leader confirms it.

use std::collections::BTreeMap;

use admin_types::members::{Health, List, Member, Role, Roster, Standing};
use membership::{Membership, Quorum};

use super::{AskError, ServerState};

/// The answer of each member, by id.
pub type Answers = BTreeMap<i64, Result<ServerState, AskError>>;

/// The members of `servers` with their roles and their health. One without an answer is unknown.
pub fn list(servers: &Membership, answers: &Answers) -> List {
    let states = || answers.iter().filter_map(|(id, answer)| Some((*id, answer.as_ref().ok()?)));
    let standings: Vec<&Standing> = states().filter_map(|(_, it)| it.standing.as_ref()).collect();
    // A deposed leader calls itself one for a moment. Its successor has the later epoch.
    let claims = states().filter(|(_, state)| state.role == Role::Leader);
    let leader = claims.max_by_key(|(_, state)| state.zxid);
    let followed = standings.iter().filter(|it| it.leader.is_some()).max_by_key(|it| it.epoch);
    let leader_id = leader.map(|(id, _)| id).or(followed.and_then(|it| it.leader));
    let judge = Judge {
        leader_id,
        leader: leader.map(|(_, state)| state),
        followers: states().filter(|(_, state)| state.role == Role::Follower).count(),
        standings,
    };
    let describe = |line: &membership::Member| {
        let answer = answers.get(&line.id.0).unwrap_or(&Err(AskError::NoPort));
        judge.complete(
            Member {
                id: line.id.0,
                address: Some(line.to_string()),
                voter: line.role == membership::Role::Participant,
                ..member(answer)
            },
            answer.as_ref().ok(),
        )
    };
    let own = Roster::parse(servers.to_lines().iter().map(String::as_str));
    let rosters = states().filter_map(|(id, state)| Some((id, state.roster.clone()?)));
    let is_voting = |state: &ServerState| matches!(state.role, Role::Leader | Role::Follower);
    let untold = states().filter(|(_, state)| is_voting(state) && state.roster.is_none());
    let mut list = List {
        leader: leader_id,
        other_lists: rosters.filter(|(_, roster)| *roster != own).collect(),
        untold_lists: untold.map(|(id, _)| id).collect(),
        unlisted_followers: judge
            .synced_followers()
            .into_iter()
            .filter(|id| !own.has(*id))
            .collect(),
        has_special_quorum: !matches!(servers.quorum, Quorum::Majority { oracle: None }),
        is_changing: judge.leader_standing().is_some_and(|it| it.is_changing),
        groups: own.groups,
        members: servers.members.values().map(describe).collect(),
        ..List::default()
    };
    list.compute_lag();
    list
}

/// A server by its own answer alone. That makes only a standalone server or an observer healthy.
pub fn member(answer: &Result<ServerState, AskError>) -> Member {
    let state = match answer {
        Ok(state) => state,
        Err(error) => {
            let is_down = !matches!(error, AskError::NoPort);
            return Member {
                voter: true,
                role: if is_down { Role::Unreachable } else { Role::Unknown },
                problem: Some(format!("it {error}")),
                health: if is_down { Health::Unhealthy } else { Health::Unknown },
                reason: Some(format!("it {error}")),
                ..Member::default()
            };
        }
    };
    let fault = state.standing.as_ref().and_then(|standing| standing.fault.clone());
    let (health, reason) = match (&state.role, fault) {
        (_, Some(fault)) => (Health::Unhealthy, Some(fault)),
        (Role::Standalone | Role::Observer, None) => (Health::Healthy, None),
        (Role::Leader | Role::Follower, None) => (Health::Unknown, None),
        (Role::Looking, None) => (Health::Unhealthy, Some("it has no leader".to_owned())),
        _ => (Health::Unhealthy, Some("it does not answer as a ZooKeeper server".to_owned())),
    };
    Member {
        id: state.id().unwrap_or(0),
        voter: !state.standing.as_ref().is_some_and(|standing| standing.is_observer),
        // An unknown role may still serve, but this port has answered without serving.
        role: if state.role == Role::Unknown { Role::Looking } else { state.role.clone() },
        zxid: state.zxid,
        version: state.version.clone(),
        health,
        reason,
        wait_reason: state
            .standing
            .as_ref()
            .and_then(|standing| standing.wait_reason.as_deref())
            .map(crate::escape_controls),
        ..Member::default()
    }
}

/// What the members say about each other.
struct Judge<'a> {
    leader_id: Option<i64>,
    /// `None` if the leader has not answered.
    leader: Option<&'a ServerState>,
    standings: Vec<&'a Standing>,
    /// How many members say that they follow.
    followers: usize,
}

impl Judge<'_> {
    fn leader_standing(&self) -> Option<&Standing> {
        self.leader?.standing.as_ref()
    }

    /// A leader without a standing only counts them, which names them if none is missing.
    fn synced_followers(&self) -> Vec<i64> {
        let Some(leader) = self.leader else { return Vec::new() };
        match (&leader.standing, &leader.roster, leader.synced_followers) {
            (Some(standing), ..) => standing.followers.clone(),
            (None, Some(roster), Some(count)) if count + 1 >= roster.voters.len() => {
                roster.voters.clone()
            }
            _ => Vec::new(),
        }
    }

    /// Adds the word of the others to a member's own.
    fn complete(&self, mut member: Member, state: Option<&ServerState>) -> Member {
        if state.is_none() {
            self.complete_silent(&mut member);
        } else if member.role == Role::Standalone {
            member.health = Health::Unhealthy;
            member.reason = Some("it runs standalone, outside the ensemble".to_owned());
        } else if member.voter && member.role == Role::Observer {
            member.health = Health::Unhealthy;
            member.reason = Some("it takes part without its vote".to_owned());
        } else if member.health == Health::Unknown {
            (member.health, member.reason) = self.confirm(&member);
            let state =
                state.filter(|it| it.standing.is_none() && self.leader_standing().is_none());
            if let Some(state) = state.filter(|_| member.is_healthy()) {
                member.log_syncs = state.log_syncs;
                if state.log_syncs.is_none() {
                    member.health = Health::Unknown;
                    member.reason = Some(
                        "it tells nothing about its disk; add mntr to its 4lw.commands.whitelist"
                            .to_owned(),
                    );
                }
            }
        }
        member
    }

    /// The quorum connections show the role of a member that cannot be asked, but not its health.
    fn complete_silent(&self, member: &mut Member) {
        let is_heard = self.standings.iter().any(|it| it.acknowledging.contains(&member.id));
        let is_leader = self.leader_id == Some(member.id);
        if is_leader || is_heard {
            member.role = match member.voter {
                _ if is_leader => Role::Leader,
                true => Role::Follower,
                false => Role::Observer,
            };
            member.health = Health::Unknown;
        } else if self.leader_standing().is_some() {
            member.role = Role::Unreachable;
            member.health = Health::Unhealthy;
        }
    }

    /// Whether the leader confirms a voter that sees no fault in itself.
    fn confirm(&self, member: &Member) -> (Health, Option<String>) {
        let unhealthy = |reason: &str| (Health::Unhealthy, Some(reason.to_owned()));
        let Some((leader, leader_id)) = self.leader.zip(self.leader_id) else {
            return (Health::Unknown, Some("its leader has not answered".to_owned()));
        };
        if member.id == leader_id {
            return (Health::Healthy, None);
        }
        if member.role == Role::Leader {
            return unhealthy("another server leads a later epoch");
        }
        match (&leader.standing, leader.synced_followers) {
            (Some(standing), _) if standing.acknowledging.contains(&member.id) => {
                (Health::Healthy, None)
            }
            (Some(_), _) => unhealthy("the leader lacks its recent acknowledgements"),
            (None, Some(count)) if count >= self.followers => (Health::Healthy, None),
            (None, Some(count)) => {
                let all = self.followers;
                let reason = format!("the leader has only {count} of {all} followers in sync");
                (Health::Unknown, Some(reason))
            }
            (None, None) => {
                let reason = format!(
                    "the leader does not tell whom it hears; add mntr to \
                     4lw.commands.whitelist of server {leader_id}"
                );
                (Health::Unknown, Some(reason))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use membership::{ConfigText, Configuration};
    use proto::Zxid;

    use super::*;

    type Answer = Result<ServerState, AskError>;

    fn own(role: Role, leader: i64, acknowledging: &[i64]) -> Answer {
        let acknowledging = acknowledging.to_vec();
        Ok(Standing { role, leader: Some(leader), acknowledging, ..Standing::default() }.into())
    }

    fn java(role: Role, synced_followers: Option<usize>) -> Answer {
        Ok(ServerState { role, synced_followers, ..ServerState::default() })
    }

    /// The role and the health of the servers 1 to 3.
    fn judged(answers: [Answer; 3]) -> Vec<(Role, Health)> {
        let lines: String = (1..=3).map(|id| format!("server.{id}=zk{id}:2888:3888\n")).collect();
        let servers = Configuration::read(&ConfigText::new(&lines)).unwrap();
        let members = list(servers.list(), &(1..).zip(answers).collect()).members;
        assert!(members.iter().all(|it| it.reason.is_some() != (it.health == Health::Healthy)));
        members.into_iter().map(|member| (member.role, member.health)).collect()
    }

    #[test]
    fn a_follower_is_healthy_only_if_the_leader_has_its_acknowledgements() {
        let answers =
            [own(Role::Leader, 1, &[2]), java(Role::Follower, None), own(Role::Follower, 1, &[])];
        let health = Vec::from_iter(judged(answers).into_iter().map(|(_, health)| health));
        assert_eq!(health, [Health::Healthy, Health::Healthy, Health::Unhealthy]);
    }

    #[test]
    fn a_fault_that_a_member_reports_outweighs_the_leader() {
        let fault = Some("it is being stopped".to_owned());
        let stopping = Standing { role: Role::Follower, fault, ..Standing::default() };
        let answers = [own(Role::Leader, 1, &[2, 3]), Ok(stopping.into()), Err(AskError::late())];
        let judged = judged(answers);
        assert_eq!(judged[1], (Role::Follower, Health::Unhealthy));
        assert_eq!(judged[2], (Role::Follower, Health::Unknown));
    }

    #[test]
    fn a_member_without_a_known_port_is_down_if_the_leader_does_not_hear_it() {
        let no_port = || Err(AskError::NoPort);
        let judged = judged([own(Role::Leader, 1, &[2]), no_port(), no_port()]);
        assert_eq!(judged[1], (Role::Follower, Health::Unknown));
        assert_eq!(judged[2], (Role::Unreachable, Health::Unhealthy));
    }

    #[test]
    fn a_java_leader_confirms_its_followers_only_by_their_number() {
        for (count, health) in
            [(Some(2), Health::Healthy), (Some(1), Health::Unknown), (None, Health::Unknown)]
        {
            let follower = || own(Role::Follower, 1, &[]);
            let judged = judged([java(Role::Leader, count), follower(), follower()]);
            assert_eq!(judged[2], (Role::Follower, health), "{count:?}");
        }
    }

    #[test]
    fn beside_a_java_leader_a_java_voter_has_to_tell_about_its_disk() {
        let telling = ServerState { log_syncs: Some(7), ..java(Role::Follower, None).unwrap() };
        let judged =
            judged([java(Role::Leader, Some(2)), Ok(telling), own(Role::Follower, 1, &[])]);
        let health = Vec::from_iter(judged.into_iter().map(|(_, health)| health));
        assert_eq!(health, [Health::Unknown, Health::Healthy, Health::Healthy]);
    }

    #[test]
    fn a_deposed_leader_confirms_nobody() {
        let leading = |zxid, acknowledging: &[i64]| {
            let state = own(Role::Leader, 0, acknowledging).unwrap();
            Ok(ServerState { zxid: Some(Zxid(zxid)), ..state })
        };
        let answers =
            [leading(1 << 32, &[2, 3]), leading(2 << 32, &[]), own(Role::Follower, 1, &[])];
        let health = Vec::from_iter(judged(answers).into_iter().map(|(_, health)| health));
        assert_eq!(health, [Health::Unhealthy, Health::Healthy, Health::Unhealthy]);
    }
}
