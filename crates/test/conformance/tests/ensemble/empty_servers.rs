//! Empty is not new: wiped servers, first starts, growth and restores.

use std::fs;
use std::path::Path;
use std::process::Command;

use conformance::files;
use testkit::client::Client;
use testkit::ensemble::{Ensemble, EnsembleOptions, MyId};
use testkit::java::ServerKind::{Java, Ox};
use testkit::java::{ServerOptions, ox_binary};
use testkit::probe;

use super::damage::{
    A, B, C, assert_has, assert_they_wait_for_a, stop_all, three, version_2, wait_for_line,
    with_lagging_c, write,
};
use super::mixed::{has_java, start_led_by_second};

#[test]
fn a_wiped_server_does_not_help_one_that_lags_to_lead() {
    let mut ensemble = with_lagging_c(&three());
    ensemble.wipe(B).unwrap();
    assert_they_wait_for_a(&mut ensemble);
}

#[test]
fn a_setting_lets_it_vote_as_in_java_and_what_is_lost_is_kept() {
    let mut ensemble = with_lagging_c(&three().config("oxkeeper.emptyServerVotes", true));
    ensemble.wipe(B).unwrap();
    ensemble.start(B).unwrap();
    ensemble.start(C).unwrap();
    assert_has(&mut ensemble, "/before");
    ensemble.start(A).unwrap();
    wait_for_line(&ensemble, A, "acknowledged writes are lost");
    ensemble.wait_until_equal().unwrap();
    assert!(version_2(&ensemble, A).join("set-aside/log.100000001").exists());
}

fn as_standalone<T>(data_dir: &Path, request: impl FnOnce(&mut Client) -> T) -> T {
    let mut server = ServerOptions::new().data_dir(data_dir).start(Ox).unwrap();
    let mut client = Client::connect(server.client_addr(), &Default::default()).unwrap();
    let result = request(&mut client);
    server.kill();
    result
}

#[test]
fn a_standalone_server_that_joins_after_the_first_write_keeps_a_copy() {
    for has_state_file in [false, true] {
        let mut ensemble = three().create().unwrap();
        as_standalone(ensemble.data_dir(B), |client| client.create("/grown", b"", 0)).unwrap();
        if !has_state_file {
            fs::remove_file(version_2(&ensemble, B).join("oxkeeper.state")).unwrap();
        }
        ensemble.start(A).unwrap();
        ensemble.start(C).unwrap();
        ensemble.wait_until_all_serve().unwrap();
        write(&ensemble, A, "/other");
        ensemble.start(B).unwrap();
        assert_has(&mut ensemble, "/other");
        wait_for_line(&ensemble, B, "set-aside");
        let copy = ensemble.data_dir(B).join("copy");
        fs::create_dir(&copy).unwrap();
        fs::rename(version_2(&ensemble, B).join("set-aside"), copy.join("version-2")).unwrap();
        assert!(as_standalone(&copy, |client| client.exists("/grown", false)).unwrap().is_some());
    }
}

/// If the two empty ones have elected a leader before it comes, it stays out until the next election.
#[test]
fn one_server_grows_to_three() {
    for (comes_late, has_session) in [(false, false), (true, false), (true, true)] {
        let mut ensemble = three().create().unwrap();
        as_standalone(ensemble.data_dir(B), |client| client.create("/grown", b"", 0)).unwrap();
        if comes_late {
            ensemble.start(A).unwrap();
            ensemble.start(C).unwrap();
            ensemble.wait_until_all_serve().unwrap();
        }
        if has_session {
            ensemble.client(A).unwrap().close_session().unwrap();
            ensemble.wait_until_equal().unwrap();
        }
        if comes_late {
            ensemble.start(B).unwrap();
            wait_for_line(&ensemble, B, super::damage::STAYS_OUT);
            ensemble.stop(ensemble.leader().unwrap()).unwrap();
        }
        ensemble.start_all().unwrap();
        ensemble.wait_until("the data leads", |all| all.leader() == Some(B)).unwrap();
        ensemble.wait_until_equal().unwrap();
        assert!(ensemble.client(C).unwrap().exists("/grown", false).unwrap().is_some());
    }
}

#[test]
fn equal_zxids_of_standalone_servers_are_no_common_history() {
    let mut ensemble = three().create().unwrap();
    for (id, count) in [(A, 5), (B, 2), (C, 2)] {
        as_standalone(ensemble.data_dir(id), |client| {
            (0..count).for_each(|n| _ = client.create(&format!("/of{id}-{n}"), b"", 0).unwrap());
        });
    }
    ensemble.start(A).unwrap();
    for id in [B, C] {
        ensemble.start(id).unwrap();
        ensemble.wait_until_all_serve().unwrap();
        let nodes = ensemble.client(id).unwrap().get_children("/", false).unwrap();
        assert_eq!(nodes.iter().filter(|name| name.starts_with(&format!("of{A}"))).count(), 5);
        assert!(version_2(&ensemble, id).join("set-aside/log.1").exists());
    }
}

#[test]
fn sessions_of_a_standalone_server_do_not_outweigh_nodes() {
    let mut ensemble = three().create().unwrap();
    as_standalone(ensemble.data_dir(B), |client| client.create("/grown", b"", 0)).unwrap();
    for _ in 0..4 {
        as_standalone(ensemble.data_dir(C), |client| client.exists("/", false)).unwrap();
    }
    ensemble.start(B).unwrap();
    ensemble.start(C).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    assert!(ensemble.client(C).unwrap().exists("/grown", false).unwrap().is_some());
}

#[test]
fn copies_of_a_running_server_start_on_all_members() {
    let mut ensemble = start_led_by_second(&three());
    write(&ensemble, A, "/kept");
    ensemble.wait_until_equal().unwrap();
    let log = files::logs(ensemble.data_dir(A)).unwrap().pop().unwrap().path;
    let earlier_log = fs::read(&log).unwrap();
    write(&ensemble, A, "/later");
    stop_all(&mut ensemble);
    fs::write(&log, earlier_log).unwrap();
    let files = fs::read_dir(version_2(&ensemble, A)).unwrap().map(Result::unwrap);
    let copy: Vec<_> = files.map(|it| (it.file_name(), fs::read(it.path()).unwrap())).collect();
    for id in ensemble.ids() {
        let dir = version_2(&ensemble, id);
        fs::rename(&dir, dir.with_extension("old")).unwrap();
        fs::create_dir(&dir).unwrap();
        copy.iter().for_each(|(name, bytes)| fs::write(dir.join(name), bytes).unwrap());
    }
    ensemble.start_all().unwrap();
    assert_has(&mut ensemble, "/kept");
    wait_for_line(&ensemble, B, "was copied or restored");
}

#[test]
fn the_documented_restore_is_no_damage() {
    let mut ensemble = start_led_by_second(&three());
    // Otherwise B and C could commit writes that are not in A's files yet.
    ensemble.stop(C).unwrap();
    write(&ensemble, A, "/kept");
    let dir = ensemble.data_dir(A);
    let read = |file: files::Named| {
        (file.path.file_name().unwrap().to_owned(), fs::read(file.path).unwrap())
    };
    let backup: Vec<_> = files::snapshots(dir)
        .unwrap()
        .into_iter()
        .chain(files::logs(dir).unwrap())
        .map(read)
        .collect();
    write(&ensemble, A, "/later");
    stop_all(&mut ensemble);
    let restore = |ensemble: &Ensemble, id: MyId| {
        let dir = version_2(ensemble, id);
        fs::rename(&dir, dir.with_extension("old")).unwrap();
        fs::create_dir(&dir).unwrap();
        backup.iter().for_each(|(name, bytes)| fs::write(dir.join(name), bytes).unwrap());
    };
    ensemble.ids().into_iter().for_each(|id| restore(&ensemble, id));
    // A quorum is enough, and the third may come later.
    for id in [A, B, C] {
        ensemble.start(id).unwrap();
        if id != A {
            assert_has(&mut ensemble, "/kept");
        }
    }
    for id in ensemble.ids() {
        assert_eq!(ensemble.client(id).unwrap().exists("/later", false).unwrap(), None);
        assert_eq!(probe::metric(ensemble.addr(id), "zk_data_repairs").unwrap(), 0);
        assert!(!ensemble.output(id).contains("ERROR"), "{}", ensemble.output(id));
    }
}

#[test]
fn a_member_that_follows_java_into_a_restore_is_of_the_restored_ensemble() {
    if !has_java("a_member_that_follows_java_into_a_restore_is_of_the_restored_ensemble") {
        return;
    }
    // Only a quorum without Java assigns an ensemble id.
    let mut ensemble = EnsembleOptions::voters([Java, Ox, Ox]).create().unwrap();
    [A, C].into_iter().for_each(|id| ensemble.start(id).unwrap());
    ensemble.wait_until_all_serve().unwrap();
    write(&ensemble, C, "/kept");
    stop_all(&mut ensemble);
    ensemble.wipe(A).unwrap();
    for id in [A, B] {
        let mut restore = Command::new(ox_binary().unwrap());
        restore.args(["restore", "--from"]).arg(ensemble.data_dir(C));
        let output = restore.arg("--data-dir").arg(ensemble.data_dir(id)).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    [B, C].into_iter().for_each(|id| ensemble.start(id).unwrap());
    assert_eq!(ensemble.wait_for_leader().unwrap(), B);
    ensemble.wait_until_all_serve().unwrap();
    write(&ensemble, C, "/later");
    ensemble.kill(B);
    ensemble.start(A).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    assert_has(&mut ensemble, "/later");
}
