//! Leader election as servers start and stop one by one.

use std::process::Command;

use testkit::ensemble::{Ensemble, EnsembleOptions, Mode, MyId};
use testkit::java::{ServerKind, ox_binary, workspace_root};

fn create(count: usize) -> Ensemble {
    EnsembleOptions::voters(vec![ServerKind::Ox; count]).create().unwrap()
}

#[track_caller]
fn wait_for(ensemble: &Ensemble, id: MyId, mode: Mode) {
    let what = format!("server {id} is {mode:?}");
    ensemble.wait_until(&what, |ensemble| ensemble.mode(id) == Some(mode)).unwrap();
}

/// What `zkServer.sh status` prints for a member.
fn status(ensemble: &Ensemble, id: MyId) -> (String, bool) {
    let output = Command::new(workspace_root().join("bin/zkServer.sh"))
        .args(["status".as_ref(), ensemble.config_path(id).unwrap().as_os_str()])
        .env("OXKEEPER_BIN", ox_binary().unwrap())
        .env("ZOO_LOG_DIR", ensemble.data_dir(id))
        .output()
        .unwrap();
    (String::from_utf8_lossy(&output.stdout).into_owned(), output.status.success())
}

#[track_caller]
fn check_status(ensemble: &Ensemble, id: MyId, says: Result<&str, &str>) {
    let port = ensemble.addr(id).port();
    let found = format!("Client port found: {port}. Client address: 127.0.0.1. Client SSL: false.");
    let (Ok(text) | Err(text)) = says;
    assert_eq!(status(ensemble, id), (format!("{found}\n{text}\n"), says.is_ok()));
}

#[test]
fn of_five_servers_the_third_to_come_leads() {
    let mut ensemble = create(5);
    ensemble.start(1).unwrap();
    ensemble.start(2).unwrap();
    for id in [1, 2] {
        let votes =
            |ensemble: &Ensemble| ensemble.output(id).contains("Election connection to server");
        ensemble.wait_until("it votes", votes).unwrap();
        check_status(&ensemble, id, Err("Error contacting service. It is probably not running."));
    }
    ensemble.start(3).unwrap();
    wait_for(&ensemble, 3, Mode::Leader);
    for id in [4, 5] {
        ensemble.start(id).unwrap();
        wait_for(&ensemble, id, Mode::Follower);
    }
    ensemble.wait_until_all_serve().unwrap();
    check_status(&ensemble, 3, Ok("Mode: leader"));
    for id in [1, 2, 4, 5] {
        check_status(&ensemble, id, Ok("Mode: follower"));
    }
}

#[test]
fn of_three_servers_the_second_leads_and_the_third_takes_over() {
    let mut ensemble = create(3);
    ensemble.start(1).unwrap();
    ensemble.start(2).unwrap();
    wait_for(&ensemble, 2, Mode::Leader);
    ensemble.start(3).unwrap();
    wait_for(&ensemble, 3, Mode::Follower);
    let mut client = ensemble.client(3).unwrap();
    client.create("/kept", b"by all", 0).unwrap();

    // On SIGTERM it would hand over to whichever follower is ahead, without an election.
    ensemble.kill(2);
    wait_for(&ensemble, 3, Mode::Leader);
    wait_for(&ensemble, 1, Mode::Follower);
    let mut client = ensemble.client(1).unwrap();
    assert_eq!(client.get_data("/kept", false).unwrap().0, b"by all");

    ensemble.start(2).unwrap();
    wait_for(&ensemble, 2, Mode::Follower);
    assert_eq!(ensemble.mode(3), Some(Mode::Leader), "a leader with a quorum stays");
}
