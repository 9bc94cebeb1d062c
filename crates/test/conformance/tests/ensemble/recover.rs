//! `oxkeeper member recover`.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use testkit::ensemble::{Ensemble, EnsembleOptions, MyId};
use testkit::java::ServerKind::Ox;
use testkit::java::ox_binary;
use testkit::probe;

use super::damage::{
    A, B, C, assert_has, edit_snapshot, newest_log, stop_all, three, version_2, wait_for_line,
    with_snapshots, write, zero_last_page,
};

const SET_ASIDE: &str = "its data is from before `oxkeeper member recover`";

/// An ensemble with `/before`, and with copies of the files that go away with a stopped server.
fn start(options: &EnsembleOptions) -> Ensemble {
    let mut ensemble = options.start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    write(&ensemble, A, "/before");
    ensemble.wait_until_equal().unwrap();
    for id in ensemble.ids() {
        fs::copy(ensemble.config_path(id).unwrap(), config(&ensemble, id)).unwrap();
    }
    ensemble
}

fn config(ensemble: &Ensemble, id: MyId) -> PathBuf {
    ensemble.data_dir(id).join("copy.cfg")
}

#[track_caller]
fn recover(ensemble: &Ensemble, id: MyId, options: &str, code: i32, expected: &str) {
    let mut command = Command::new(ox_binary().unwrap());
    command.args(["member", "recover"]).args(options.split(' ')).arg(config(ensemble, id));
    let output = command.stdin(Stdio::null()).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.code() == Some(code) && text.contains(expected), "{text}");
}

#[track_caller]
fn wait_until_idle(ensemble: &Ensemble, id: MyId) {
    ensemble.wait_until("it does not serve", |all| all.mode(id).is_none()).unwrap();
}

fn epoch(ensemble: &Ensemble, id: MyId) -> u32 {
    probe::zxid(ensemble.addr(id)).unwrap().epoch()
}

#[test]
fn one_survivor_outlasts_the_old_majority_and_grows_again() {
    let mut ensemble = start(&three());
    recover(&ensemble, B, "--yes", 1, "the old quorum still answers");
    ensemble.stop(B).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    write(&ensemble, A, "/lost");
    recover(&ensemble, B, "--yes", 1, "the old quorum still answers");
    ensemble.kill(C);
    recover(&ensemble, B, "--yes", 1, "the old quorum still answers");
    ensemble.kill(A);

    let state = version_2(&ensemble, B).join(storage::STATE_FILE);
    let before = fs::read(&state).unwrap();
    recover(&ensemble, B, "--dry-run", 0, "May be lost: every write after 0x");
    recover(&ensemble, B, "--config", 1, "Pass --yes");
    recover(&ensemble, B, "--json", 1, "May be lost: every write after 0x");
    assert_eq!(fs::read(&state).unwrap(), before);
    recover(&ensemble, B, "--yes", 0, "Removed: 2, 3.");
    // As after a crash before the last step.
    let list = version_2(&ensemble, B).join("oxkeeper.members");
    fs::remove_file(&list).unwrap();
    recover(&ensemble, B, "--yes --json", 0, r#""voters":[1]"#);
    recover(&ensemble, B, "--yes", 0, "recovered already");
    let events = fs::read_to_string(version_2(&ensemble, B).join("oxkeeper.events")).unwrap();
    assert!(events.contains("was recovered with the history of server 1"), "{events}");

    for id in [A, C] {
        ensemble.start(id).unwrap();
    }
    assert_has(&mut ensemble, "/lost");
    let old_epoch = epoch(&ensemble, A);
    ensemble.start(B).unwrap();
    for id in [A, C] {
        wait_for_line(&ensemble, id, SET_ASIDE);
        wait_until_idle(&ensemble, id);
    }
    assert_eq!(ensemble.wait_for_leader().unwrap(), B);
    write(&ensemble, B, "/after");
    assert!(epoch(&ensemble, B) > old_epoch + 65_536);
    wait_for_line(&ensemble, A, &format!("Waiting for server {B} ("));
    recover(&ensemble, A, "--yes", 1, "recovered without this server");

    ensemble.stop(B).unwrap();
    fs::remove_file(&list).unwrap();
    ensemble.start(B).unwrap();
    assert_has(&mut ensemble, "/after");
    assert!(ensemble.client(A).unwrap().exists("/lost", false).unwrap().is_none());
    assert!(fs::read_dir(version_2(&ensemble, A).join("set-aside")).unwrap().count() > 2);
}

/// Only the observers 4 and 5 are left, and 5 has been recovered and started.
fn with_standby_site(options: &EnsembleOptions) -> Ensemble {
    let mut ensemble = start(options);
    ensemble.stop(4).unwrap();
    write(&ensemble, 5, "/newer");
    (1..=3).for_each(|id| ensemble.kill(id));
    wait_until_idle(&ensemble, 5);
    recover(&ensemble, 4, "--yes", 1, "server 5 has a newer history");
    recover(&ensemble, 5, "--yes", 1, "still running");
    ensemble.start(4).unwrap();
    let listens = |all: &Ensemble| std::net::TcpStream::connect(all.peer_addrs(4).1).is_ok();
    ensemble.wait_until("server 4 listens", listens).unwrap();
    ensemble.stop(5).unwrap();
    recover(&ensemble, 5, "--yes", 0, "Voters afterwards: 4, 5.");
    ensemble.start(5).unwrap();
    wait_for_line(&ensemble, 4, SET_ASIDE);
    ensemble
}

fn assert_old_site_gives_way(ensemble: &mut Ensemble) {
    assert_has(ensemble, "/newer");
    write(ensemble, 4, "/after");
    ensemble.start_all().unwrap();
    (1..=3).for_each(|id| wait_for_line(ensemble, id, SET_ASIDE));
    (1..=3).for_each(|id| wait_for_line(ensemble, id, "If the ensemble was recovered"));
    (1..=3).for_each(|id| wait_until_idle(ensemble, id));
}

#[test]
fn observers_are_promoted_with_a_static_list() {
    let mut ensemble = with_standby_site(&three().observers([Ox; 2]));
    ensemble.stop(4).unwrap();
    recover(&ensemble, 4, "--yes", 0, "Server 4 joins server 5");
    ensemble.start(4).unwrap();
    assert_old_site_gives_way(&mut ensemble);
    write(&ensemble, 4, "/later");
}

#[test]
fn observers_are_promoted_with_a_dynamic_list() {
    let mut ensemble = with_standby_site(&three().observers([Ox; 2]).founded_by(5));
    assert_old_site_gives_way(&mut ensemble);
    (1..=3).for_each(|id| ensemble.kill(id));
    assert_has(&mut ensemble, "/after");
}

#[test]
fn the_operator_names_the_right_tree() {
    let mut ensemble = start(&three());
    with_snapshots(&mut ensemble);
    edit_snapshot(ensemble.data_dir(C), true);
    for id in [B, C] {
        ensemble.start(id).unwrap();
    }
    wait_for_line(&ensemble, B, "run `oxkeeper member recover` there");
    ensemble.wait_until_all_serve().unwrap();
    ensemble.stop(B).unwrap();
    recover(&ensemble, B, "--yes", 0, "Voters afterwards: 1, 2, 3.");
    ensemble.start(B).unwrap();
    assert_has(&mut ensemble, "/before");
    ensemble.start(A).unwrap();
    assert_has(&mut ensemble, "/before");
}

#[test]
fn a_damaged_last_survivor_keeps_what_is_readable() {
    let mut ensemble = start(&three());
    write(&ensemble, B, "/cut");
    stop_all(&mut ensemble);
    zero_last_page(&newest_log(&ensemble, B));
    recover(&ensemble, B, "--yes", 0, "may have lost writes (this server)");
    ensemble.start(B).unwrap();
    assert_has(&mut ensemble, "/before");
}

#[test]
fn files_without_an_id_replace_the_old_members() {
    let mut ensemble = start(&three());
    stop_all(&mut ensemble);
    fs::remove_file(version_2(&ensemble, B).join(storage::STATE_FILE)).unwrap();
    recover(&ensemble, B, "--yes --above-epoch 4294967295", 1, "no epoch is left");
    recover(&ensemble, B, "--yes --above-epoch 2100000000", 0, "Removed: 2, 3.");
    ensemble.start(B).unwrap();
    assert_has(&mut ensemble, "/before");
    assert!(epoch(&ensemble, B) > 2_100_000_000);
    ensemble.start(A).unwrap();
    wait_for_line(&ensemble, A, SET_ASIDE);
    wait_for_line(&ensemble, A, &format!("Waiting for server {B} ("));
    stop_all(&mut ensemble);
    recover(&ensemble, A, "--dry-run", 0, "recovered before, at epoch 2100");
    recover(&ensemble, A, "--dry-run", 0, "continues above epoch 2100");
}

#[test]
fn a_survivor_that_joined_by_itself_calls_the_old_members() {
    let mut ensemble = with_standby_site(&three().observers([Ox; 2]).founded_by(5));
    assert_has(&mut ensemble, "/newer");
    ensemble.kill(5);
    ensemble.start(1).unwrap();
    wait_for_line(&ensemble, 1, SET_ASIDE);
    ensemble.stop(4).unwrap();
    ensemble.start(4).unwrap();
    ensemble.start(2).unwrap();
    wait_for_line(&ensemble, 2, SET_ASIDE);
}

#[test]
fn separate_recoveries_get_rising_epochs_and_report_each_other() {
    let mut ensemble = start(&three());
    stop_all(&mut ensemble);
    let epochs = [C, B].map(|id| {
        recover(&ensemble, id, "--yes", 0, "Recovered.");
        ensemble.start(id).unwrap();
        assert_has(&mut ensemble, "/before");
        let epoch = epoch(&ensemble, id);
        ensemble.stop(id).unwrap();
        epoch
    });
    assert!(epochs[0] < epochs[1], "{epochs:?}");
    for id in [B, C] {
        ensemble.start(id).unwrap();
    }
    for id in [B, C] {
        wait_for_line(&ensemble, id, "were recovered separately");
        ensemble.wait_until("it serves", |all| all.mode(id).is_some()).unwrap();
    }
}

#[test]
fn members_that_files_of_unknown_origin_have_stopped_recover_from_the_newest() {
    let mut ensemble = start(&three());
    for id in [B, C] {
        ensemble.stop(id).unwrap();
    }
    ensemble.start(B).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    write(&ensemble, A, "/newer");
    for id in [A, B] {
        ensemble.stop(id).unwrap();
    }
    fs::remove_file(version_2(&ensemble, B).join(storage::STATE_FILE)).unwrap();
    recover(&ensemble, B, "--yes", 0, "Removed: 2, 3.");
    fs::remove_file(version_2(&ensemble, B).join("oxkeeper.members")).unwrap();
    ensemble.start(B).unwrap();
    for id in [A, C] {
        ensemble.start(id).unwrap();
        wait_for_line(&ensemble, id, SET_ASIDE);
    }
    ensemble.stop(C).unwrap();
    recover(&ensemble, C, "--dry-run", 0, "may be from another ensemble");
    ensemble.stop(B).unwrap();
    recover(&ensemble, C, "--yes", 1, &format!("server {A} has a newer history"));
}

#[test]
fn a_stale_server_does_not_win_over_one_that_foreign_files_have_stopped() {
    let mut ensemble = start(&three());
    ensemble.stop(C).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    write(&ensemble, A, "/newer");
    for id in [A, B] {
        ensemble.stop(id).unwrap();
    }
    fs::remove_file(version_2(&ensemble, B).join(storage::STATE_FILE)).unwrap();
    recover(&ensemble, B, "--yes", 0, "Removed: 2, 3.");
    fs::remove_file(version_2(&ensemble, B).join("oxkeeper.members")).unwrap();
    for id in [B, A] {
        ensemble.start(id).unwrap();
    }
    wait_for_line(&ensemble, A, SET_ASIDE);

    // Without its state file, the directory is as Java leaves it.
    let state = version_2(&ensemble, C).join(storage::STATE_FILE);
    let hidden = ensemble.data_dir(C).join("state");
    fs::rename(&state, &hidden).unwrap();
    recover(&ensemble, C, "--dry-run", 0, "may be from another ensemble");
    fs::rename(&hidden, &state).unwrap();

    ensemble.stop(B).unwrap();
    recover(&ensemble, C, "--yes", 1, &format!("server {A} has a newer history"));
    ensemble.stop(A).unwrap();
    recover(&ensemble, A, "--yes", 0, "Recovered.");
    ensemble.start(A).unwrap();
    assert_has(&mut ensemble, "/newer");
}
