//! Compares a run with the run of the same steps on Java servers.

use std::fmt::{self, Display};

use testkit::ensemble::MyId;

use super::model::Model;
use super::observation::{Connection, Observation, Writes};
use super::steps::Procedure;

/// The worst comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    Loss,
    Refusal,
    ClosedClient,
}

/// Something bad after a step. It is a fault only if Java does better.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Incident {
    pub harm: Harm,
    /// The index of the step.
    pub step: usize,
    pub server: MyId,
    lost: Writes,
}

impl Display for Incident {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "server {} ", self.server)?;
        match self.harm {
            Harm::Loss => write!(f, "has lost {:?}, which Java keeps", self.lost),
            Harm::Refusal => f.write_str("refuses where Java serves"),
            Harm::ClosedClient => f.write_str("closes a client that Java keeps"),
        }
    }
}

/// The incidents of a run that no exception covers, the worst and earliest first.
pub fn incidents(procedure: &Procedure, run: &[Observation]) -> Vec<Incident> {
    let mut incidents = Vec::new();
    for (step, (model, seen)) in models(procedure, run).iter().zip(run).enumerate() {
        let is_excused = |id| !seen.serves(id) && model.excuse(id, seen).is_some();
        let before = step.checked_sub(1).map(|it| &run[it]);
        // Java closes every client when it loses its leader.
        let has_lost_leader =
            before.and_then(Observation::leader).is_some_and(|id| !seen.is_up(id));
        for server in model.running() {
            let mut note = |harm, lost| incidents.push(Incident { harm, step, server, lost });
            let Some(tree) = seen.tree(server) else {
                if model.has_quorum(server, seen)
                    && !is_excused(server)
                    && !model.is_java_ahead_of_leader(server, seen)
                {
                    note(Harm::Refusal, Writes::new());
                }
                continue;
            };
            // What only stopped servers have, or servers that rightly stay out, cannot be served.
            let voters = model.voters_of(server).iter().copied();
            let sources = voters.filter(|id| model.is_running(*id) && !is_excused(*id));
            let mut due: Writes = sources.flat_map(|id| model.writes_of(id).clone()).collect();
            due.extend(before.map(|it| &seen.acknowledged - &it.acknowledged).unwrap_or_default());
            let lost = &(&due & &seen.acknowledged) - tree;
            if !lost.is_empty() {
                note(Harm::Loss, lost);
            }
            if seen.connection(server) == Some(Connection::Closed) && !has_lost_leader {
                note(Harm::ClosedClient, Writes::new());
            }
        }
    }
    incidents.sort();
    incidents
}

/// The worst incident of `ours` that `java` does not have.
pub fn fault(
    procedure: &Procedure,
    ours: &[Observation],
    java: &[Observation],
) -> Option<Incident> {
    let java_models = models(procedure, java);
    incidents(procedure, ours).into_iter().find_map(|mut incident| {
        let Incident { step, server, .. } = incident;
        // Java's run may have ended earlier.
        java.get(step)?;
        let is_fault = match incident.harm {
            Harm::Loss => {
                let kept = kept_by_java(server, &java_models[step], &java[step]);
                incident.lost = &incident.lost & &kept;
                !incident.lost.is_empty() && !is_fork(server, &ours[step], &java[step])
            }
            Harm::Refusal => java_models[step].serves_with_quorum(server, &java[step]),
            // Under another leader the same step is another event.
            Harm::ClosedClient => {
                java[step].connection(server) == Some(Connection::Kept)
                    && ours[step - 1].leader() == java[step - 1].leader()
            }
        };
        is_fault.then_some(incident)
    })
}

/// For each step, the model after it and before its observation.
fn models(procedure: &Procedure, run: &[Observation]) -> Vec<Model> {
    let mut model = Model::new(procedure);
    let mut models = Vec::new();
    for (step, observation) in procedure.steps.iter().zip(run) {
        model.apply(step).expect("the step has been run");
        models.push(model.clone());
        model.observe(observation);
    }
    models
}

/// A server that stays out keeps its files. Where Java's trees differ, only what all have counts.
fn kept_by_java(server: MyId, model: &Model, java: &Observation) -> Writes {
    let Some(tree) = java.tree(server) else { return model.writes_of(server).clone() };
    let trees = model.voters_of(server).iter().filter_map(|id| java.tree(*id));
    &trees.fold(tree.clone(), |kept, other| &kept & other) & &java.acknowledged
}

/// Whether we serve an acknowledged write that no Java server does. Then the operator has made two
/// histories, of which one has to go, and the two runs have chosen differently.
fn is_fork(server: MyId, ours: &Observation, java: &Observation) -> bool {
    let is_lost_by_java = |write: &String| {
        java.acknowledged.contains(write) && java.trees().all(|(_, tree)| !tree.contains(write))
    };
    java.trees().next().is_some() && ours.tree(server).into_iter().flatten().any(is_lost_by_java)
}

#[cfg(test)]
mod tests {
    use super::super::observation::{Exception, Seen};
    use super::*;

    /// Three servers that have the write `a`, and a copy from before the write `b`.
    const OPENING: &str = "start 1 2 3; write; save 1 2 3; write";
    const OPENED: &str = "-; . .; . . .; a a a; a a a; ab ab ab";

    /// For each step and server: `_` is stopped, `-` does not serve, `.` serves nothing, letters are
    /// writes. A digit names an exception, `!` closes the client, and `*` leads.
    fn run(text: &str) -> Vec<Observation> {
        let mut acknowledged = Writes::new();
        let observe = |text: &str| {
            let words = (1..).zip(text.split_whitespace()).filter(|(_, word)| *word != "_");
            let servers = words.map(|(id, word)| (id, seen(word))).collect();
            acknowledged.extend(seen(&text.replace('-', "")).tree.unwrap_or_default());
            Observation { servers, acknowledged: acknowledged.clone() }
        };
        format!("{OPENED}; {text}").split(';').map(observe).collect()
    }

    fn seen(word: &str) -> Seen {
        let writes = word.chars().filter(char::is_ascii_lowercase).map(String::from).collect();
        let named = ['1', '2', '3'].into_iter().zip(Exception::ALL);
        let connection = if word.contains('!') { Connection::Closed } else { Connection::Kept };
        Seen {
            has_exited: false,
            is_leader: word.contains('*'),
            tree: (!word.contains('-')).then_some(writes),
            connection: Some(connection),
            named: named.filter(|(digit, _)| word.contains(*digit)).map(|(_, it)| it).collect(),
        }
    }

    #[test]
    fn only_java_may_stay_out_because_its_list_is_longer_than_the_leaders() {
        let steps = "voters 1 2 3 4; stop 1; start 1";
        let ours = "ab ab ab*; _ ab ab*; - ab ab*";
        let java = "ab ab ab*; _ ab ab*; ab ab ab*";
        assert_eq!(harm_on("java ox", steps, ours, java), None);
        assert_eq!(harm_on("ox", steps, ours, java), Some(Harm::Refusal));
        let steps = "write; stop 1; start 1";
        assert_eq!(harm_on("java ox", steps, ours, java), Some(Harm::Refusal));
    }

    fn harm(steps: &str, ours: &str, java: &str) -> Option<Harm> {
        harm_on("ox", steps, ours, java)
    }

    fn harm_on(kinds: &str, steps: &str, ours: &str, java: &str) -> Option<Harm> {
        let procedure: Procedure = format!("{kinds}: {OPENING}; {steps}").parse().unwrap();
        let (ours, java) = (run(ours), run(java));
        assert_eq!([ours.len(), java.len()], [procedure.steps.len(); 2]);
        fault(&procedure, &ours, &java).map(|incident| incident.harm)
    }

    #[test]
    fn a_disk_that_has_only_run_standalone_is_unsure_beside_a_former_member_without_nodes() {
        let alone = "stop 1 2 3; wipe 1 2 3; start 1 2; stop 2; standalone 3; stop 3; start 3";
        let seen = "_; _; -; . .; -; - _ .; -";
        assert_eq!(harm(alone, &format!("{seen}; -1 _ -1"), &format!("{seen}; . _ .")), None);
        let joined = "stop 1 2 3; wipe 1 2 3; start 1 2 3; stop 2 3; standalone 3; stop 3; start 3";
        let seen = "_; _; -; . .; . . .; -; - _ .; -";
        let found = harm(joined, &format!("{seen}; -1 _ -1"), &format!("{seen}; . _ ."));
        assert_eq!(found, Some(Harm::Refusal));
    }

    #[test]
    fn a_wait_needs_an_unsure_voter_an_absent_one_and_a_log_line() {
        let java = "ab; ab; ab ab";
        assert_eq!(harm("stop 2 3; wipe 2; start 2", "-; -; - -1", java), None);
        assert_eq!(harm("stop 2 3; wipe 2; start 2", "-; -; - -", java), Some(Harm::Refusal));
        assert_eq!(harm("stop 2 3; move 2; start 2", "-; -; - -1", java), Some(Harm::Refusal));
        assert_eq!(harm("stop 2 3; return 2; start 2", "-; -; - -1", java), Some(Harm::Refusal));
        let all_present =
            harm("stop 2 3; wipe 2; start 2 3", "-; -; - -1; - -1 -", "-; -; ab ab; ab ab ab");
        assert_eq!(all_present, Some(Harm::Refusal));
    }

    #[test]
    fn an_empty_server_stays_unsure_when_the_voter_with_data_has_left() {
        let steps = "stop 1 2; wipe 1 2; start 1; stop 3; start 2";
        let (ours, java) = ("_ _ -; _ _ -; -1 _ -; -1; -1 -1", "_ _ -; _ _ -; - _ -; -; . .");
        assert_eq!(harm(steps, ours, java), None);
        let steps = "stop 1 2; wipe 1 2; stop 3; start 1; start 2";
        let (ours, java) = ("_ _ -; _ _ -; ; -1; -1 -1", "_ _ -; _ _ -; ; -; . .");
        assert_eq!(harm(steps, ours, java), Some(Harm::Refusal), "they have met no data");
    }

    #[test]
    fn a_wiped_server_that_has_served_is_sure_again() {
        let healed = "ab _ ab; ab _ ab; ab ab ab";
        let (ours, java) = (format!("{healed}; - -1"), format!("{healed}; ab ab"));
        assert_eq!(harm("stop 2; wipe 2; start 2; stop 3", &ours, &java), Some(Harm::Refusal));
    }

    #[test]
    fn a_refusal_that_java_shares_is_no_fault() {
        assert_eq!(harm("stop 3", "- -", "- -"), None);
    }

    #[test]
    fn a_java_leader_that_has_not_noticed_the_loss_of_its_quorum_does_not_serve() {
        assert_eq!(harm("stop 2", "- _ -", "- _ ab*"), None);
        assert_eq!(harm("stop 2", "- _ -", "ab _ ab*"), Some(Harm::Refusal));
    }

    #[test]
    fn data_stays_out_of_empty_servers_only_while_they_have_a_leader() {
        let steps = "kill 1 2 3; wipe 1 2; start 1 2 3";
        let java = "_; _; -; . .; . . .";
        assert_eq!(harm(steps, "_; _; -; . .; . . -2", java), None);
        assert_eq!(harm(steps, "_; _; -; . .; - - -2", java), Some(Harm::Refusal));
    }

    #[test]
    fn only_data_of_another_ensemble_stays_out() {
        let (ours, java) = ("ab ab; ab ab; ab ab -2", "ab ab; ab ab; ab ab ab");
        assert_eq!(harm("stop 3; restore 3; start 3", ours, java), None);
        assert_eq!(harm("stop 3; return 3; start 3", ours, java), Some(Harm::Refusal));
        let all_refuse = "ab ab; ab ab; -2 - -2";
        assert_eq!(harm("stop 3; restore 3; start 3", all_refuse, java), Some(Harm::Refusal));
    }

    #[test]
    fn a_short_log_excuses_only_a_server_that_is_alone() {
        let steps = "save-log-first 1 2 3; kill 1 2 3; return 1 2 3";
        let (ours, java) = ("ab ab ab; _; _; -3", "ab ab ab; _; _; ab");
        assert_eq!(harm(&format!("{steps}; standalone 1"), ours, java), None);
        let ours = format!("{ours}; -13 -13; -13 -13 -13");
        let java = format!("{java}; ab ab; ab ab ab");
        assert_eq!(harm(&format!("{steps}; start 1 2 3"), &ours, &java), Some(Harm::Refusal));
    }

    #[test]
    fn a_loss_counts_where_java_serves_the_write_or_stays_out_with_it() {
        let steps = "kill 1 2 3; return 1 2; start 1 2 3";
        let ours = "_; _; -; a a; a a a";
        assert_eq!(harm(steps, ours, "_; _; -; a a; ab ab ab"), Some(Harm::Loss));
        assert_eq!(harm(steps, ours, "_; _; -; a a; a a -"), Some(Harm::Loss));
        assert_eq!(harm(steps, ours, ours), None);
    }

    #[test]
    fn a_write_that_was_never_served_is_lost() {
        let procedure = format!("ox: {OPENING}; write").parse().unwrap();
        let mut ours = run("ab ab ab");
        ours[6].acknowledged.insert("c".to_owned());
        assert_eq!(fault(&procedure, &ours, &run("abc abc abc")).unwrap().harm, Harm::Loss);
    }

    #[test]
    fn either_side_of_a_fork_may_win() {
        let steps = "kill 1 2 3; return 1 2; start 1 2; write; start 3";
        let forked = "_; _; -; a a; ac ac";
        let (ours, java) = (format!("{forked}; ab ab ab"), format!("{forked}; ac ac ac"));
        assert_eq!(harm(steps, &ours, &java), None);
    }

    #[test]
    fn clients_that_go_with_the_leader_need_no_run_on_java() {
        let procedure = format!("ox: {OPENING}; write; kill 3").parse().unwrap();
        assert!(incidents(&procedure, &run("ab ab ab*; ab! ab*!")).is_empty());
        assert_eq!(incidents(&procedure, &run("ab ab* ab; ab! ab*")).len(), 1);
    }

    #[test]
    fn a_closed_client_counts_under_the_same_leader() {
        let ours = "ab* ab ab; ab! ab ab";
        assert_eq!(harm("write; cut 1", ours, "ab* ab ab; ab ab ab"), Some(Harm::ClosedClient));
        assert_eq!(harm("write; cut 1", ours, "ab ab* ab; ab ab ab"), None);
        assert_eq!(harm("write; cut 1", ours, ours), None);
    }
}
