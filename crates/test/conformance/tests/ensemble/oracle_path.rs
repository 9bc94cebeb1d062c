//! Two voters and an oracle (`oraclePath`): one goes on alone when the oracle grants it.

use std::fs;

use tempfile::TempDir;
use testkit::ensemble::{Ensemble, EnsembleOptions, MyId};
use testkit::java::ServerKind::{self, Java, Ox};

use super::mixed::has_java;

/// The files that the servers ask.
struct Oracles(TempDir);

impl Oracles {
    fn path(&self, id: MyId) -> String {
        self.0.path().join(id.to_string()).display().to_string()
    }

    /// Lets one server decide alone, or none.
    fn let_alone(&self, alone: Option<MyId>) {
        for id in [1, 2] {
            let word = if alone == Some(id) { "1\n" } else { "0\n" };
            fs::write(self.path(id), word).unwrap();
        }
    }
}

fn start(kinds: [ServerKind; 2]) -> (Ensemble, Oracles) {
    let oracles = Oracles(tempfile::tempdir().unwrap());
    oracles.let_alone(None);
    let options = EnsembleOptions::voters(kinds)
        .config_of(1, "oraclePath", oracles.path(1))
        .config_of(2, "oraclePath", oracles.path(2));
    (options.start().unwrap(), oracles)
}

/// Writes through a server as soon as it takes clients.
fn write(ensemble: &Ensemble, id: MyId, path: &str) {
    let writes = |ensemble: &Ensemble| {
        let client = ensemble.client(id);
        client.is_ok_and(|mut client| client.create(path, b"", 0).is_ok())
    };
    ensemble.wait_until(&format!("server {id} takes {path}"), writes).unwrap();
}

/// Each of them goes on without the other, and gives it everything when it is back.
fn each_goes_on_alone(kinds: [ServerKind; 2]) {
    let (mut ensemble, oracles) = start(kinds);
    write(&ensemble, 1, "/both");
    let leader = ensemble.wait_for_leader().unwrap();
    for (gone, alone) in [(3 - leader, leader), (leader, 3 - leader)] {
        ensemble.kill(gone);
        oracles.let_alone(Some(alone));
        write(&ensemble, alone, &format!("/without-{gone}"));
        oracles.let_alone(None);
        ensemble.start(gone).unwrap();
        ensemble.wait_until_all_serve().unwrap();
        ensemble.wait_until_equal().unwrap();
    }
    let mut client = ensemble.client(1).unwrap();
    let mut names = client.get_children("/", false).unwrap();
    names.sort();
    assert_eq!(names, ["both", "without-1", "without-2", "zookeeper"]);
}

#[test]
fn each_of_two_goes_on_alone_when_the_oracle_says_so() {
    each_goes_on_alone([Ox, Ox]);
}

#[test]
fn ours_and_java_obey_their_oracles_together() {
    if has_java("ours_and_java_obey_their_oracles_together") {
        each_goes_on_alone([Ox, Java]);
        each_goes_on_alone([Java, Ox]);
    }
}

#[test]
fn nobody_goes_on_alone_without_the_oracles_word() {
    let (mut ensemble, oracles) = start([Ox, Ox]);
    let leader = ensemble.wait_for_leader().unwrap();
    ensemble.kill(3 - leader);
    ensemble.wait_until("the leader gives up", |ensemble| ensemble.leader().is_none()).unwrap();
    fs::remove_file(oracles.path(leader)).unwrap();
    ensemble
        .wait_until("the server says that it cannot ask", |ensemble| {
            ensemble.output(leader).contains("Cannot read oracle")
        })
        .unwrap();
    assert!(ensemble.leader().is_none());
}

/// The oracle was wrong: it let one server go on that missed what the other had decided alone. One
/// of both loses that. Java's servers keep two trees from then on.
#[test]
fn two_that_were_let_alone_in_turn_have_one_tree_again() {
    let (mut ensemble, oracles) = start([Ox, Ox]);
    let first = ensemble.wait_for_leader().unwrap();
    let second = 3 - first;
    ensemble.kill(second);
    oracles.let_alone(Some(first));
    ensemble.kill(first);
    ensemble.start(first).unwrap();
    write(&ensemble, first, "/by-first");
    ensemble.kill(first);
    oracles.let_alone(Some(second));
    ensemble.start(second).unwrap();
    write(&ensemble, second, "/by-second");
    oracles.let_alone(None);
    ensemble.start(first).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    ensemble.wait_until_equal().unwrap();
    let names = |id| ensemble.client(id).unwrap().get_children("/", false).unwrap();
    assert_eq!(names(1), names(2));
    assert_eq!(names(1).len(), 2, "one of both writes is there: {:?}", names(1));
}
