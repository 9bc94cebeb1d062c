//! `oxkeeper ensemble` as a newcomer uses it.

use std::time::Instant;

use crate::common::{Ensemble, TIMEOUT};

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

#[test]
fn with_tls_only_the_printed_command_connects() {
    let ensemble = Ensemble::start_with(&["--tls"]);
    let mut lines = std::iter::from_fn(|| ensemble.lines.recv_timeout(TIMEOUT).ok());
    let advice = lines.find_map(|it| Some(it.strip_prefix("Connect with: oxkeeper ")?.to_owned()));
    let advice = advice.expect("a command is printed");
    leader(&ensemble, None);
    let run = |line: &str| {
        let mut command = std::process::Command::new(testkit::program!());
        command.args(line.split(' ')).output().expect("oxkeeper runs")
    };
    let listed = run(&format!("{advice} ls /"));
    assert!(String::from_utf8_lossy(&listed.stdout).contains("[zookeeper]"), "{listed:?}");
    let as_administrator = advice.replace("cli -server", "session list --servers");
    // Each server that is asked must serve.
    testkit::poll::wait_until("the client administers", || run(&as_administrator).status.success());
    let plain = run(&format!("4lw srvr --servers 127.0.0.1:{}", ensemble.client_port));
    assert!(String::from_utf8_lossy(&plain.stderr).contains("this port uses TLS"), "{plain:?}");
}
