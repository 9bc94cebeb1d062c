//! `member ok-to-stop` and `member wait-healthy`: the questions around the restart of a server.

use std::time::Duration;

use admin_types::members::{Health, List, Member, Role, Roster};
use client::{ErrorCode, Op};
use command_line::survey::{has_quorum, server_list_of};
use command_line::{Failure, FailureKind, Outcome, Output, Target, duration, exit_code};
use membership::Configuration;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::change::join;
use super::progress::Waiting;

/// A little longer than a leader waits for the acknowledgement of a healthy member.
const ACKNOWLEDGEMENT_TIME: Duration = Duration::from_millis(1100);

#[derive(Debug, clap::Args)]
pub(super) struct OkToStop {
    /// The servers that would be down at the same time
    #[arg(required = true, value_name = "ID")]
    ids: Vec<i64>,
    /// Wait until the answer is yes, for at most --timeout
    #[arg(long)]
    wait: bool,
}

#[derive(Debug, clap::Args)]
pub(super) struct WaitHealthy {
    /// The server [default: all of them]
    id: Option<i64>,
    /// How long it must stay healthy, under one leader
    #[arg(long = "for", default_value = "10s", value_name = "DURATION", value_parser = duration)]
    lasting: Duration,
}

/// Why the answer is not yes.
#[derive(Debug)]
enum Obstacle {
    /// Waiting may remove it.
    Passing(String),
    Final(Failure),
}

impl From<Failure> for Obstacle {
    fn from(failure: Failure) -> Self {
        match failure.kind {
            Some(FailureKind::BadRequest) => Obstacle::Final(failure),
            _ if failure.code == Some(ErrorCode::AuthFailed) => Obstacle::Final(failure),
            _ => Obstacle::Passing(failure.message),
        }
    }
}

impl OkToStop {
    pub async fn run(&self, target: &Target, timeout: Duration, output: Output) -> Outcome {
        let mut waiting = Waiting::new(timeout, output);
        let subject = format!("server {}", join(self.ids.iter()));
        loop {
            let reason = match self.ask(target, output).await {
                Ok(others) => {
                    let text = format!(
                        "Yes: without {subject}, the healthy voters {} are a quorum",
                        join(others.iter())
                    );
                    output.result(text, &json!({ "ok": true, "healthy_others": others }))?;
                    return Ok(0);
                }
                Err(Obstacle::Final(failure)) => return Err(failure),
                Err(Obstacle::Passing(reason)) => format!("do not stop {subject}: {reason}"),
            };
            if !self.wait {
                return Err(Failure::new(reason).with_kind(FailureKind::NoQuorum));
            }
            if !waiting.report_and_pause(&reason).await {
                return Err(timed_out(&reason));
            }
        }
    }

    /// An idle ensemble shows no hung disk. So a yes is confirmed after a write.
    async fn ask(&self, target: &Target, output: Output) -> Result<Vec<i64>, Obstacle> {
        let before = survey(target, output).await?;
        healthy_others(&before, &self.ids)?;
        write_nothing(target, output).await?;
        sleep(ACKNOWLEDGEMENT_TIME).await;
        let mut after = survey(target, output).await?;
        mark_stalled_logs(&before, &mut after);
        let others = healthy_others(&after, &self.ids)?;
        after.untold_lists.retain(|id| !self.ids.contains(id));
        if !after.untold_lists.is_empty() {
            output.note(&format!(
                "not checked: whether server {} runs with the same server list; add conf to its \
                 4lw.commands.whitelist",
                join(after.untold_lists.iter())
            ));
        }
        Ok(others)
    }
}

/// Marks the members that tell only a count of syncs, if a write has not raised it.
fn mark_stalled_logs(before: &List, after: &mut List) {
    for member in &mut after.members {
        let earlier = before.member(member.id).and_then(|it| it.log_syncs);
        if member.log_syncs.is_some_and(|count| earlier.is_none_or(|earlier| count <= earlier)) {
            member.health = Health::Unknown;
            member.reason = Some("it has not synced its log after a write".to_owned());
        }
    }
}

impl WaitHealthy {
    pub async fn run(&self, target: &Target, timeout: Duration, output: Output) -> Outcome {
        let mut waiting = Waiting::new(timeout, output);
        let subject = self.id.map_or("every server".to_owned(), |id| format!("server {id}"));
        let mut healthy_since: Option<(Term, Instant)> = None;
        loop {
            let state = match self.ask(target, output).await {
                Ok(term) => {
                    let since = healthy_since.filter(|(earlier, _)| *earlier == term);
                    let (_, since) = *healthy_since.insert(since.unwrap_or((term, Instant::now())));
                    if since.elapsed() >= self.lasting {
                        let lasting = humantime::format_duration(self.lasting);
                        let text = format!("Healthy for {lasting}: {subject}");
                        output.result(text, &json!({ "healthy": true, "leader": term.leader }))?;
                        return Ok(0);
                    }
                    format!("{subject} is healthy, but not yet for long enough")
                }
                Err(Obstacle::Final(failure)) => return Err(failure),
                Err(Obstacle::Passing(reason)) => {
                    healthy_since = None;
                    reason
                }
            };
            if !waiting.report_and_pause(&state).await {
                return Err(timed_out(&state));
            }
        }
    }

    async fn ask(&self, target: &Target, output: Output) -> Result<Term, Obstacle> {
        let list = survey(target, output).await?;
        require_quorum(&list)?;
        // A standalone server has no id of its own.
        let id = self.id.filter(|_| !list.standalone);
        if let Some(id) = id {
            require_listed(&list, id)?;
        }
        let wanted = list.members.iter().filter(|member| id.is_none_or(|id| member.id == id));
        match reasons(wanted) {
            reasons if reasons.is_empty() => Ok(Term::of(&list)),
            reasons => Err(Obstacle::Passing(reasons)),
        }
    }
}

/// The time under one leader. A leader that is elected again has a new epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Term {
    leader: Option<i64>,
    epoch: Option<u32>,
}

impl Term {
    fn of(list: &List) -> Self {
        let newest = list.members.iter().filter_map(|member| member.zxid).max();
        Term { leader: list.leader, epoch: newest.map(|zxid| zxid.epoch()) }
    }
}

async fn survey(target: &Target, output: Output) -> Result<List, Failure> {
    let is_enough = |list: &List| {
        has_quorum(list) && list.members.iter().all(|member| member.health != Health::Unknown)
    };
    target.survey(is_enough, Output { is_quiet: true, ..output }).await
}

/// Makes every voter log a transaction that changes no node.
async fn write_nothing(target: &Target, output: Output) -> Result<(), Failure> {
    let port = target.client_port(output).await?.without_chroot();
    let connection = port.open_for_administration(Output { is_quiet: true, ..output })?;
    connection
        .run_once(async |client| {
            match client.multi(&[Op::Check { path: "/", version: None }]).await {
                // A refused check is logged like any other.
                Err(error) if error.code() != ErrorCode::NoAuth => Err(error.into()),
                _ => Ok(()),
            }
        })
        .await
}

/// The healthy voters besides `stopped`, if they are a quorum.
fn healthy_others(list: &List, stopped: &[i64]) -> Result<Vec<i64>, Obstacle> {
    if list.standalone {
        let text = "this server is standalone, so its clients wait while it is stopped";
        return Err(Obstacle::Final(Failure::new(text).with_kind(FailureKind::NoQuorum)));
    }
    require_quorum(list)?;
    stopped.iter().try_for_each(|id| require_listed(list, *id))?;
    let rules = server_list_of(list).and_then(|servers| Configuration::new(servers).ok());
    let rules = rules.ok_or_else(|| {
        Obstacle::Final(Failure::new(
            "the quorum depends on an oracle, which cannot be asked from here",
        ))
    })?;
    let others = || list.members.iter().filter(|it| it.voter && !stopped.contains(&it.id));
    let is_quorum = |ids: &[i64]| rules.verifier().is_quorum(|id| ids.contains(&id.0));
    if !is_quorum(&Vec::from_iter(others().map(|member| member.id))) {
        let text = format!(
            "do not stop server {}: the other voters are no quorum, even if all are healthy",
            join(stopped.iter())
        );
        return Err(Obstacle::Final(Failure::new(text).with_kind(FailureKind::NoQuorum)));
    }
    let healthy = Vec::from_iter(others().filter(|it| it.is_healthy()).map(|member| member.id));
    if !is_quorum(&healthy) {
        return Err(Obstacle::Passing(format!("the quorum would be lost. {}", reasons(others()))));
    }
    // Each voter counts by its own list when it elects and when it leads.
    let is_reliable = |id: i64| match list.member(id) {
        _ if stopped.contains(&id) => false,
        Some(member) => member.is_healthy() && member.role != Role::Observer,
        None => list.unlisted_followers.contains(&id),
    };
    for (id, roster) in &list.other_lists {
        if roster.voters.contains(id) && !stopped.contains(id) && !is_quorum_of(roster, is_reliable)
        {
            return Err(Obstacle::Passing(format!(
                "server {id} has another server list, with the voters {}, and could lose its quorum. {}",
                join(roster.voters.iter()),
                reasons(others())
            )));
        }
    }
    if list.is_changing {
        return Err(Obstacle::Passing(
            "a leader transfer or a reconfiguration is in progress".into(),
        ));
    }
    Ok(healthy)
}

/// Whether the voters for which `is_present` holds are a quorum of this list.
fn is_quorum_of(roster: &Roster, is_present: impl Fn(i64) -> bool) -> bool {
    // Addresses make no difference to a quorum.
    let servers = roster.voters.iter().map(|id| format!("server.{id}=host{id}:2888:3888"));
    let lines = Vec::from_iter(servers.chain(roster.groups.iter().cloned())).join("\n");
    let rules = config::read_members(lines.as_bytes()).ok().map(Configuration::new);
    matches!(rules, Some(Ok(rules)) if rules.verifier().is_quorum(|id| is_present(id.0)))
}

fn require_quorum(list: &List) -> Result<(), Obstacle> {
    if has_quorum(list) {
        return Ok(());
    }
    Err(Obstacle::Passing("the ensemble has no quorum".to_owned()))
}

fn require_listed(list: &List, id: i64) -> Result<(), Obstacle> {
    let ids = join(list.members.iter().map(|member| &member.id));
    let unknown = || Failure::invalid(format!("there is no server {id}; the ensemble has {ids}"));
    list.member(id).map(drop).ok_or_else(|| Obstacle::Final(unknown()))
}

/// Why these members are not healthy; empty if all are.
fn reasons<'a>(members: impl Iterator<Item = &'a Member>) -> String {
    let reason = |member: &Member| {
        let state = match member.health {
            Health::Unknown => "not known to be healthy",
            _ => "not healthy",
        };
        let why = member.reason.as_deref().unwrap_or("an earlier release does not tell it");
        format!("Server {} is {state}: {why}", member.id)
    };
    Vec::from_iter(members.filter(|member| !member.is_healthy()).map(reason)).join(". ")
}

fn timed_out(state: &str) -> Failure {
    Failure::new(format!("timed out: {state}")).with_exit_code(exit_code::TIMED_OUT)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Server 1 leads. Each letter is a member: healthy, unhealthy, `?` for unknown, or an observer.
    fn list(members: &str, groups: &[&str]) -> List {
        let member = |(id, letter): (i64, char)| Member {
            id,
            address: Some(format!(
                "zk{id}:2888:3888{}",
                if letter == 'o' { ":observer" } else { "" }
            )),
            voter: letter != 'o',
            role: if id == 1 { Role::Leader } else { Role::Follower },
            health: match letter {
                'u' => Health::Unhealthy,
                '?' => Health::Unknown,
                _ => Health::Healthy,
            },
            ..Member::default()
        };
        List {
            leader: Some(1),
            members: (1..).zip(members.chars()).map(member).collect(),
            has_special_quorum: !groups.is_empty(),
            groups: groups.iter().map(|line| (*line).to_owned()).collect(),
            ..List::default()
        }
    }

    #[test]
    fn only_healthy_voters_count() {
        for (members, stopped, is_ok) in [
            ("hhh", &[1][..], true),
            ("hhu", &[3], true),
            ("hhu", &[2], false),
            ("hh?", &[2], false),
            ("hhuo", &[2], false),
            ("hhuo", &[4], true),
            ("hhhhh", &[1, 2], true),
            ("hhhhu", &[1, 2], false),
        ] {
            let answer = healthy_others(&list(members, &[]), stopped);
            assert_eq!(answer.is_ok(), is_ok, "{members} {stopped:?}: {answer:?}");
        }
    }

    #[test]
    fn groups_decide_instead_of_the_majority() {
        let groups = ["group.1=1:2:3", "group.2=4:5:6", "group.3=7:8:9"];
        assert!(healthy_others(&list("hhhhhhhhh", &groups), &[3, 6, 7, 8, 9]).is_ok());
        assert!(healthy_others(&list("hhhhhhhhh", &groups), &[2, 3, 5, 6]).is_err());
    }

    #[test]
    fn waiting_does_not_help_against_a_wrong_id_or_too_few_voters() {
        for (members, stopped) in [("hhh", &[7][..]), ("hh", &[2]), ("hhh", &[1, 2])] {
            let answer = healthy_others(&list(members, &[]), stopped);
            assert!(matches!(answer, Err(Obstacle::Final(_))), "{members}: {answer:?}");
        }
    }

    #[test]
    fn a_member_that_tells_only_its_syncs_has_to_sync_the_write() {
        let with_syncs = |count| {
            let mut list = list("hhh", &[]);
            list.members[0].log_syncs = Some(count);
            list
        };
        for (count, is_ok) in [(7, false), (8, true)] {
            let mut after = with_syncs(count);
            mark_stalled_logs(&with_syncs(7), &mut after);
            assert_eq!(healthy_others(&after, &[3]).is_ok(), is_ok);
        }
    }

    #[test]
    fn the_list_of_every_voter_that_stays_has_to_keep_its_quorum() {
        for (members, id, unlisted_followers, is_ok) in [
            ("hhhhh", 1, vec![], true),
            ("hhuhh", 1, vec![], false),
            ("hhh", 1, vec![4], true),
            ("hhh", 1, vec![], false),
            ("hhh", 3, vec![], false),
            ("hhh", 2, vec![], true),
        ] {
            let other_lists =
                [(id, Roster { voters: vec![1, 2, 3, 4], ..Roster::default() })].into();
            let list = List { other_lists, unlisted_followers, ..list(members, &[]) };
            assert_eq!(healthy_others(&list, &[2]).is_ok(), is_ok, "{members}, {id}");
        }
    }

    #[test]
    fn another_list_counts_by_its_own_groups_and_without_observers() {
        let mut list = list("hhhh", &[]);
        let servers = (1..=4).map(|id| format!("server.{id}=zk{id}:2888:3888:participant"));
        let lines = Vec::from_iter(servers.chain(["group.1=1:2:3:4".to_owned()]));
        list.other_lists.insert(1, Roster::parse(lines.iter().map(String::as_str)));
        assert!(healthy_others(&list, &[2]).is_ok());
        let last = &mut list.members[3];
        (last.voter, last.role) = (false, Role::Observer);
        last.address = Some("zk4:2888:3888:observer".to_owned());
        assert!(healthy_others(&list, &[2]).is_err());
    }

    #[test]
    fn nothing_is_stopped_during_a_transfer() {
        let list = List { is_changing: true, ..list("hhh", &[]) };
        assert!(matches!(healthy_others(&list, &[3]), Err(Obstacle::Passing(_))));
    }
}
