//! A leader dies during a reconfiguration, and the others have received different parts of it: they
//! find a leader in every case, and every case is tried.
#![cfg(not(feature = "planted"))]

use std::fmt::Write;

/// What a server has of the change when the leader dies.
#[derive(Clone, Copy)]
enum Has {
    Nothing,
    List,
    ListAndMore,
}

/// Server 3 leads and has made a list of all `voters`; `next` is proposed.
fn schedule(voters: &str, next: &str, others: [(u8, Has); 4]) -> String {
    let mut text = format!(
        "set reconfig true\nset voters 5\nset clients 2\nelect 3 1 2\nstart 4 5\n\
         run until 1 2 3 4 5 serve\nclient 0 at 3\nclient 0 list {voters}\n\
         run until 1 2 3 4 5 serve\n\
         client 0 at 3\nclient 1 at 3\nclient 0 create /before\n"
    );
    let mut line = |line: String| writeln!(text, "{line}").expect("a string takes it");
    for (server, has) in others {
        line(match has {
            Has::Nothing => format!("hold PROPOSAL 3>{server}"),
            Has::List | Has::ListAndMore => format!("hold ACK {server}>3"),
        });
    }
    line(format!("client 0 send list {next}\nrun 50"));
    for (server, _) in others.iter().filter(|(_, has)| matches!(has, Has::List)) {
        line(format!("hold PROPOSAL 3>{server}"));
    }
    line("client 1 send create /between\nrun 50\ncrash 3 power\nrelease".to_owned());
    // Until they have noticed they still serve.
    line("run 100\nrun until 1 2 4 5 serve".to_owned());
    text
}

fn play_all(voters: &str, next: &str) {
    let has = |case: usize| [Has::Nothing, Has::List, Has::ListAndMore][case % 3];
    let cases = (0..81).map(|n| [(1, has(n)), (2, has(n / 3)), (4, has(n / 9)), (5, has(n / 27))]);
    for others in cases {
        let text = schedule(voters, next, others);
        if let Err(failure) = sim::play(&text) {
            panic!("{failure} in line {} of the schedule\n{text}", failure.line);
        }
    }
}

#[test]
fn while_two_are_to_get_a_vote() {
    play_all("1 2 3", "1 2 3 4 5");
}

#[test]
fn while_two_are_to_lose_theirs() {
    play_all("1 2 3 4 5", "1 2 3");
}

#[test]
fn while_others_are_to_vote() {
    play_all("1 2 3", "1 4 5");
}
