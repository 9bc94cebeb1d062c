//! Members with damaged or foreign files: nothing is lost, and no operator action is needed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use conformance::files;
use proto::Zxid;
use storage::snapshot::{SnapshotOptions, SnapshotReader, SnapshotWriter};
use storage::vfs::OsVfs;
use testkit::ensemble::{Ensemble, EnsembleOptions, MyId};
use testkit::java::ServerKind::{Java, Ox};
use testkit::java::ox_binary;
use testkit::probe;

use super::mixed::{assert_equal, has_java, start_led_by_second};

/// A leads and has everything, B is damaged, C lags behind.
pub const A: MyId = 2;
pub const B: MyId = 1;
pub const C: MyId = 3;
pub const STAYS_OUT: &str = "This server stays out of another ensemble";
const WRITES: usize = 100;

pub fn three() -> EnsembleOptions {
    EnsembleOptions::voters([Ox; 3]).config("preAllocSize", 64)
}

pub fn version_2(ensemble: &Ensemble, id: MyId) -> PathBuf {
    ensemble.data_dir(id).join("version-2")
}

/// Creates a parent and its children.
pub fn write(ensemble: &Ensemble, id: MyId, parent: &str) {
    let mut client = ensemble.client(id).unwrap();
    client.create(parent, b"", 0).unwrap();
    for number in 0..WRITES {
        client.create(&format!("{parent}/{number}"), b"right value", 0).unwrap();
    }
    client.close_session().unwrap();
}

#[track_caller]
pub fn assert_has(ensemble: &mut Ensemble, parent: &str) {
    ensemble.wait_until_equal().unwrap();
    for id in ensemble.awake() {
        let mut client = ensemble.client(id).unwrap();
        assert_eq!(client.get_children(parent, false).unwrap().len(), WRITES, "server {id}");
        assert_eq!(client.get_data(&format!("{parent}/7"), false).unwrap().0, b"right value");
        client.close_session().unwrap();
    }
}

pub fn stop_all(ensemble: &mut Ensemble) {
    ensemble.awake().into_iter().for_each(|id| ensemble.stop(id).unwrap());
}

#[track_caller]
pub fn wait_for_line(ensemble: &Ensemble, id: MyId, line: &str) {
    let what = format!("server {id} says {line:?}");
    let said = ensemble.wait_until(&what, |all| all.output(id).contains(line));
    said.unwrap_or_else(|error| panic!("{error}\n{}", ensemble.output(id)));
}

/// All are stopped; only A and B have `/acknowledged`.
pub fn with_lagging_c(options: &EnsembleOptions) -> Ensemble {
    let mut ensemble = start_led_by_second(options);
    write(&ensemble, A, "/before");
    ensemble.wait_until_equal().unwrap();
    ensemble.stop(C).unwrap();
    write(&ensemble, A, "/acknowledged");
    stop_all(&mut ensemble);
    ensemble
}

/// B and C do not elect a leader, and log which server they need. With A nothing is missing.
#[track_caller]
pub fn assert_they_wait_for_a(ensemble: &mut Ensemble) {
    for id in [B, C] {
        ensemble.start(id).unwrap();
    }
    for id in [B, C] {
        wait_for_line(ensemble, id, &format!("Waiting for server {A} ("));
        assert_eq!(ensemble.mode(id), None);
    }
    ensemble.start(A).unwrap();
    assert_has(ensemble, "/acknowledged");
}

/// It has happened once, and there is a copy with the reason.
#[track_caller]
fn assert_repaired(ensemble: &Ensemble, id: MyId, reason: &str) {
    assert_eq!(probe::metric(ensemble.addr(id), "zk_data_repairs").unwrap(), 1);
    let kept = version_2(ensemble, id).join("set-aside");
    let said = fs::read_to_string(kept.join("reason.txt")).unwrap();
    assert!(said.contains(reason), "{said}");
    assert!(fs::read_dir(kept).unwrap().count() > 1);
}

fn edit(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).unwrap();
    change(&mut bytes);
    fs::write(path, bytes).unwrap();
}

pub fn newest_log(ensemble: &Ensemble, id: MyId) -> PathBuf {
    files::logs(ensemble.data_dir(id)).unwrap().pop().unwrap().path
}

pub fn zero_last_page(log: &Path) {
    let end = files::records(log).unwrap().last().unwrap().end;
    files::zero_from(log, (end - 1) / 4096 * 4096).unwrap();
}

/// Changes a value in the newest snapshot and gives it right checksums.
pub fn edit_snapshot(dir: &Path, forges_digest: bool) {
    let snapshot = files::snapshots(dir).unwrap().pop().unwrap();
    let mut reader = SnapshotReader::open(&OsVfs, &snapshot.path).unwrap();
    let (vfs, folder) = (std::sync::Arc::new(OsVfs), snapshot.path.parent().unwrap());
    let (sessions, acls) = (reader.sessions(), reader.acls());
    let mut writer = SnapshotWriter::create(
        vfs,
        folder,
        snapshot.zxid,
        SnapshotOptions::default(),
        sessions,
        acls,
    )
    .unwrap();
    while let Some(node) = reader.next_node().unwrap() {
        let data =
            if node.path.ends_with("/7") { Some(&b"wrong value"[..]) } else { node.data.bytes() };
        writer.node(&node.path, data, node.acl_key, &node.stat).unwrap();
    }
    let mut tail = reader.finish().unwrap();
    if forges_digest {
        tail.digest = Some(proto::ZxidDigest::EMPTY);
    }
    writer.finish(&tail).unwrap();
}

/// Every server has a snapshot of everything, and is stopped.
pub fn with_snapshots(ensemble: &mut Ensemble) {
    let last = ensemble.wait_until_equal().unwrap();
    stop_all(ensemble);
    ensemble.start_all().unwrap();
    let has_snapshot = |all: &Ensemble, id| {
        files::snapshots(all.data_dir(id)).unwrap().pop().unwrap().zxid >= last
    };
    ensemble
        .wait_until("all have a snapshot", |all| [A, B, C].iter().all(|id| has_snapshot(all, *id)))
        .unwrap();
    stop_all(ensemble);
}

#[test]
fn a_changed_current_epoch_costs_no_write() {
    let mut ensemble = with_lagging_c(&three());
    fs::write(version_2(&ensemble, B).join("currentEpoch"), "0").unwrap();
    ensemble.start(B).unwrap();
    ensemble.start(C).unwrap();
    assert_has(&mut ensemble, "/acknowledged");
}

#[test]
fn a_zeroed_end_of_the_log_costs_no_write() {
    let mut ensemble = with_lagging_c(&three());
    zero_last_page(&newest_log(&ensemble, B));
    assert_they_wait_for_a(&mut ensemble);
    assert!(ensemble.output(B).contains("its log has lost its end"));
}

#[test]
fn an_empty_volume_of_logs_costs_no_write() {
    let logs = tempfile::tempdir().unwrap();
    let mut ensemble = with_lagging_c(&three().config_of(B, "dataLogDir", logs.path().display()));
    fs::remove_dir_all(logs.path().join("version-2")).unwrap();
    assert_they_wait_for_a(&mut ensemble);
    assert!(ensemble.output(B).contains("its log has lost its end"));
}

#[test]
fn a_member_repairs_any_damage_while_the_others_work() {
    let damages: [fn(&Path); 4] = [
        |log| edit(log, |bytes| bytes[1000] ^= 8),
        |log| edit(log, |bytes| bytes[512..1024].fill(0)),
        |log| edit(log, |bytes| bytes.extend([0x5a; 100])),
        |log| edit(log, |bytes| bytes[..4].copy_from_slice(b"junk")),
    ];
    // Garbage after the recorded end of the history is only truncated.
    let repairs = [1, 2, 2, 3];
    let mut ensemble = start_led_by_second(&three());
    for (round, damage) in damages.into_iter().enumerate() {
        let parent = format!("/round{round}");
        write(&ensemble, A, &parent);
        ensemble.wait_until_equal().unwrap();
        ensemble.stop(B).unwrap();
        damage(&newest_log(&ensemble, B));
        // Otherwise the start would not need the log.
        let snapshots = files::snapshots(ensemble.data_dir(B)).unwrap();
        assert!(snapshots.last().unwrap().zxid < probe::zxid(ensemble.addr(A)).unwrap());
        ensemble.start(B).unwrap();
        assert_has(&mut ensemble, &parent);
        assert_eq!(probe::metric(ensemble.addr(B), "zk_data_repairs").unwrap(), repairs[round]);
    }
    let folders = fs::read_dir(version_2(&ensemble, B))
        .unwrap()
        .filter(|it| it.as_ref().unwrap().path().is_dir());
    assert_eq!(folders.count(), 2, "only the last two histories are kept");
    assert_eq!(ensemble.leader(), Some(A));
}

#[test]
fn a_copy_of_a_log_is_ignored_with_a_warning() {
    let mut ensemble = with_lagging_c(&three());
    let log = newest_log(&ensemble, B);
    fs::copy(&log, format!("{}.bak", log.display())).unwrap();
    ensemble.start(B).unwrap();
    ensemble.start(C).unwrap();
    assert_has(&mut ensemble, "/acknowledged");
    wait_for_line(&ensemble, B, ".bak: no server writes that name");
}

/// The server with the highest id would win the election.
#[test]
fn an_edited_snapshot_is_outvoted() {
    for forges_digest in [false, true] {
        let mut ensemble = three().start().unwrap();
        write(&ensemble, A, "/a");
        with_snapshots(&mut ensemble);
        edit_snapshot(ensemble.data_dir(3), forges_digest);
        ensemble.start_all().unwrap();
        wait_for_line(&ensemble, 3, "Repaired:");
        assert_has(&mut ensemble, "/a");
        assert_repaired(&ensemble, 3, "digest mismatch");
        for id in [1, 2] {
            assert_eq!(probe::metric(ensemble.addr(id), "zk_data_repairs").unwrap(), 0);
        }
    }
}

#[test]
fn the_same_mismatch_on_all_servers_stops_none() {
    let mut ensemble = three().start().unwrap();
    write(&ensemble, A, "/a");
    with_snapshots(&mut ensemble);
    ensemble.ids().into_iter().for_each(|id| edit_snapshot(ensemble.data_dir(id), false));
    ensemble.start_all().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    for id in ensemble.ids() {
        assert_eq!(probe::metric(ensemble.addr(id), "zk_data_repairs").unwrap(), 0);
    }
}

/// They cannot be asked for their digests, so only a tree that fails its own check is given up.
#[test]
fn a_tree_that_differs_from_that_of_java_servers_is_repaired() {
    if !has_java("a_tree_that_differs_from_that_of_java_servers_is_repaired") {
        return;
    }
    let mut ensemble = with_edited_snapshot_beside_java(false);
    wait_for_line(&ensemble, B, "Repaired:");
    assert_has(&mut ensemble, "/a");
    assert_repaired(&ensemble, B, "digest mismatch");
}

/// The Java leader could be the wrong one, and its follower a copy of it.
#[test]
fn java_servers_are_no_witnesses() {
    if !has_java("java_servers_are_no_witnesses") {
        return;
    }
    let ensemble = with_edited_snapshot_beside_java(true);
    wait_for_line(&ensemble, B, "no majority agrees on a digest");
    assert_eq!(probe::metric(ensemble.addr(B), "zk_data_repairs").unwrap(), 0);
}

fn with_edited_snapshot_beside_java(forges_digest: bool) -> Ensemble {
    let mut ensemble = start_led_by_second(&EnsembleOptions::voters([Ox, Java, Java]));
    write(&ensemble, A, "/a");
    ensemble.wait_until_equal().unwrap();
    ensemble.stop(B).unwrap();
    ensemble.start(B).unwrap();
    let last = probe::zxid(ensemble.addr(A)).unwrap();
    ensemble
        .wait_until("it has a snapshot", |all| {
            files::snapshots(all.data_dir(B)).unwrap().pop().unwrap().zxid >= last
        })
        .unwrap();
    ensemble.stop(B).unwrap();
    edit_snapshot(ensemble.data_dir(B), forges_digest);
    ensemble.start(B).unwrap();
    write(&ensemble, A, "/b");
    ensemble
}

#[test]
fn the_directory_of_another_ensemble_does_not_win() {
    let mut other = three().start().unwrap();
    write(&other, A, "/foreign");
    // Its epoch is the later one.
    with_snapshots(&mut other);
    let mut ensemble = with_lagging_c(&three());
    fs::remove_dir_all(version_2(&ensemble, B)).unwrap();
    fs::rename(version_2(&other, B), version_2(&ensemble, B)).unwrap();
    for id in [B, C] {
        ensemble.start(id).unwrap();
    }
    wait_for_line(&ensemble, B, STAYS_OUT);
    assert_eq!([B, C].map(|id| ensemble.mode(id)), [None, None]);
    ensemble.start(A).unwrap();
    ensemble.wait_until("the two serve", |all| all.mode(A).and(all.mode(C)).is_some()).unwrap();
    assert_eq!(ensemble.mode(B), None);
    assert!(!version_2(&ensemble, B).join("set-aside").exists());
    ensemble.stop(B).unwrap();
    assert_has(&mut ensemble, "/acknowledged");
}

#[test]
fn a_missing_end_of_an_epoch_is_noticed_without_digests() {
    let mut ensemble = three().config("digest.enabled", false).start().unwrap();
    write(&ensemble, A, "/a");
    with_snapshots(&mut ensemble);
    ensemble.start_all().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    write(&ensemble, A, "/b");
    ensemble.wait_until_equal().unwrap();
    ensemble.stop(B).unwrap();
    let dir = ensemble.data_dir(B);
    let snapshots =
        files::snapshots(dir).unwrap().into_iter().filter(|file| file.zxid > Zxid::ZERO);
    let first_log = files::logs(dir).unwrap().remove(0);
    snapshots.chain([first_log]).for_each(|file| fs::remove_file(file.path).unwrap());
    ensemble.start(B).unwrap();
    assert_has(&mut ensemble, "/a");
    assert_repaired(&ensemble, B, "the history has a hole");
}

/// A comes back after all, with writes that the ensemble has given up.
#[test]
fn one_command_accepts_the_loss_and_no_commit_goes_without_a_copy() {
    let mut ensemble = with_lagging_c(&three());
    zero_last_page(&newest_log(&ensemble, B));
    ensemble.start(B).unwrap();
    ensemble.start(C).unwrap();
    wait_for_line(&ensemble, B, "It had reached at least");
    wait_for_line(&ensemble, B, "oxkeeper accept-data-loss");
    let config = tempfile::NamedTempFile::new().unwrap();
    fs::copy(ensemble.config_path(B).unwrap(), &config).unwrap();
    let mut doctor = Command::new(ox_binary().unwrap());
    let diagnosis = doctor.args(["doctor", "--seconds", "60"]).arg(config.path()).output().unwrap();
    let diagnosis = String::from_utf8_lossy(&diagnosis.stdout);
    assert!(diagnosis.contains("accept-data-loss"), "{diagnosis}");
    assert!(!diagnosis.contains("firewall probably"), "{diagnosis}");
    let accept = || {
        Command::new(ox_binary().unwrap())
            .args(["accept-data-loss", "--yes"])
            .arg(config.path())
            .output()
            .unwrap()
    };
    assert!(String::from_utf8_lossy(&accept().stderr).contains("is in use by another server"));
    ensemble.stop(B).unwrap();
    let accepted = accept();
    assert!(String::from_utf8_lossy(&accepted.stdout).contains("lost its end"), "{accepted:?}");
    ensemble.start(B).unwrap();
    assert_has(&mut ensemble, "/before");
    ensemble.start(A).unwrap();
    assert_equal(&mut ensemble);
    assert_repaired(&ensemble, A, "which was committed");
    assert!(
        ensemble
            .output(A)
            .lines()
            .any(|line| line.contains("ERROR") && line.contains("are kept in"))
    );
}

#[test]
fn a_run_of_java_is_no_damage() {
    if !has_java("a_run_of_java_is_no_damage") {
        return;
    }
    let mut ensemble = start_led_by_second(&three());
    for (round, elects) in [false, true].into_iter().enumerate() {
        let parent = format!("/round{round}");
        for kind in [Java, Ox] {
            ensemble.stop(B).unwrap();
            ensemble.set_kind(B, kind);
            ensemble.start(B).unwrap();
            ensemble.wait_until_all_serve().unwrap();
            if kind == Java && elects {
                ensemble.stop(A).unwrap();
                ensemble.wait_for_leader().unwrap();
                ensemble.start(A).unwrap();
                ensemble.wait_until_all_serve().unwrap();
            }
            if kind == Java {
                write(&ensemble, A, &parent);
            }
        }
        assert_has(&mut ensemble, &parent);
    }
    assert_eq!(probe::metric(ensemble.addr(B), "zk_data_repairs").unwrap(), 0);
}
