//! `oxkeeper ensemble` as a newcomer uses it.

mod common;

use std::time::Instant;

use common::{Ensemble, TIMEOUT};

/// The server that a table shows as the leader, other than `not`.
fn leader(ensemble: &Ensemble, not: Option<&str>) -> String {
    let start = Instant::now();
    while start.elapsed() < TIMEOUT {
        let Ok(line) = ensemble.lines.recv_timeout(TIMEOUT) else { break };
        let words: Vec<&str> = line.split_whitespace().collect();
        if let [id, _, "leader", _] = words[..]
            && Some(id) != not
        {
            return id.to_owned();
        }
    }
    panic!("no leader other than {not:?} was shown");
}

#[test]
fn a_newcomer_watches_an_election() {
    let mut ensemble = Ensemble::start();
    let mut lines = std::iter::from_fn(|| ensemble.lines.recv_timeout(TIMEOUT).ok());
    let console = lines.find(|line| line.starts_with("Console: ")).expect("the console is named");
    assert_eq!(console.matches("/console/").count(), 3, "{console}");
    let first = leader(&ensemble, None);
    ensemble.type_line(&format!("kill {first}"));
    let second = leader(&ensemble, Some(&first));
    ensemble.type_line(&format!("start {first}"));
    assert_ne!(first, second);
    assert!(ensemble.quit().success());
}
