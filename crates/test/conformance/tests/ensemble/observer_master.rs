//! Observers that learn from a follower (`observerMasterPort`).

use std::thread;
use std::time::Duration;

use conformance::population::{self, Population};
use conformance::workload;
use testkit::ensemble::{Ensemble, MyId};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::process::{four_letter_word, free_port};

use super::load::survives;
use super::mixed::{assert_equal, has_java, start_led_by_second};

/// A line of a server's `mntr`.
fn told(ensemble: &Ensemble, id: MyId, key: &str) -> Option<String> {
    let answer = four_letter_word(ensemble.addr(id), "mntr", Duration::from_secs(5)).ok()?;
    let found = answer.lines().find_map(|line| line.strip_prefix(&format!("zk_{key}\t")));
    found.map(str::to_owned)
}

/// Server 2 leads and server 1 feeds the observers 3 and 4. Everything reaches them, also after
/// their follower was gone.
#[track_caller]
fn feeds(voters: ServerKind, observers: [ServerKind; 2]) {
    let options = workload::options([voters; 2])
        .observers(observers)
        .config("observerMasterPort", free_port().unwrap())
        .config("minSessionTimeout", population::DOOMED_TIMEOUT_MS)
        .config("maxSessionTimeout", population::HELD_TIMEOUT_MS)
        .property("zookeeper.extendedTypesEnabled", true)
        .property("znode.container.checkIntervalMs", 3_600_000);
    let mut ensemble = start_led_by_second(&options);
    let is_fed = |ensemble: &Ensemble| {
        // Java's takes any voter for the one at this address.
        told(ensemble, 3, "observer_master_id").as_deref() == Some("1")
            && told(ensemble, 1, "synced_observers").as_deref() == Some("2")
    };
    ensemble.wait_until("server 1 feeds both observers", is_fed).unwrap();
    assert_eq!(told(&ensemble, 2, "synced_observers").as_deref(), Some("0"));

    let mut population = Population::default();
    population.write(ensemble.addr(3)).unwrap();
    assert_equal(&mut ensemble);
    ensemble.kill(4);
    population.write(ensemble.addr(2)).unwrap();
    ensemble.start(4).unwrap();
    assert_equal(&mut ensemble);
    population.leave();
    assert_eq!(population.come_back(ensemble.addr(4)).unwrap(), [""; 0]);

    survives(&format!("{voters} feeds {observers:?}"), &mut ensemble, 8, |ensemble| {
        thread::sleep(Duration::from_secs(2));
        ensemble.kill(1);
        ensemble.start(1)?;
        ensemble.wait_until_all_serve()?;
        thread::sleep(Duration::from_secs(1));
        Ok(())
    });
}

#[test]
fn observers_of_either_kind_learn_from_our_follower() {
    if has_java("observers_of_either_kind_learn_from_our_follower") {
        feeds(Ox, [Ox, Java]);
    }
}

#[test]
fn our_observers_learn_from_a_java_follower() {
    if has_java("our_observers_learn_from_a_java_follower") {
        feeds(Java, [Ox, Ox]);
    }
}
