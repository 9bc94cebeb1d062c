//! Runs a checked workload on all servers while a test disturbs the ensemble.

use std::thread;
use std::time::Duration;

use conformance::{Error, workload};
use testkit::ensemble::{Ensemble, MyId};

/// All replies to `clients` meanwhile must be consistent. `what` names the ensemble in the output.
#[track_caller]
pub fn survives(
    what: &str,
    ensemble: &mut Ensemble,
    clients: usize,
    act: impl FnOnce(&mut Ensemble) -> Result<(), Error>,
) {
    let workload = workload::observe(ensemble, clients, 1, act).unwrap();
    println!("{what}: {workload:#?}");
    assert!(workload.findings.is_empty(), "{:#?}", workload.findings);
    assert!(workload.answered > 100, "hardly anybody was answered");
}

/// The same while the leader dies and comes back.
#[track_caller]
pub fn survives_failover(what: &str, ensemble: &mut Ensemble, leader: MyId) {
    survives(what, ensemble, 6, |ensemble| {
        thread::sleep(Duration::from_secs(2));
        ensemble.kill(leader);
        ensemble.wait_for_leader()?;
        ensemble.start(leader)?;
        ensemble.wait_until_all_serve()?;
        thread::sleep(Duration::from_secs(1));
        Ok(())
    });
}
