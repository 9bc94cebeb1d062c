//! A server gets what it has missed, whatever has become of the leader's files or of its own disk.

use std::fs;
use std::path::PathBuf;

use proto::OpCode;
use storage::vfs::OsVfs;
use testkit::client::request;
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, MyId};
use testkit::java::ServerKind::Ox;
use testkit::probe;

use super::damage::edit_snapshot;

/// It never leads: the others have all it has, and higher numbers.
const LATE: MyId = 1;
const NODES_A_ROUND: usize = 20;

/// Two servers that go on without the third.
struct Away {
    ensemble: Ensemble,
    nodes: usize,
}

impl Away {
    fn begin(options: &EnsembleOptions) -> Self {
        let mut away = Away { ensemble: options.start().unwrap(), nodes: 0 };
        away.write();
        away.ensemble.wait_until_equal().unwrap();
        away.ensemble.kill(LATE);
        away.write();
        away
    }

    fn write(&mut self) {
        self.ensemble.wait_until_all_serve().unwrap();
        let mut client = self.ensemble.client(self.leader()).unwrap();
        for _ in 0..NODES_A_ROUND {
            client.create(&format!("/n{}", self.nodes), &[b'x'; 10_000], 0).unwrap();
            self.nodes += 1;
        }
    }

    /// Without a restart, which would bring a snapshot.
    fn elect_anew(&self) {
        let (ensemble, links) = (&self.ensemble, self.ensemble.links());
        ensemble.ids().into_iter().for_each(|id| links.set_around(id, Flow::Cut));
        let nobody_serves = |all: &Ensemble| all.ids().into_iter().all(|id| all.mode(id).is_none());
        ensemble.wait_until("nobody serves", nobody_serves).unwrap();
        links.heal();
    }

    fn leader(&self) -> MyId {
        self.ensemble.wait_for_leader().unwrap()
    }

    fn folder(&self) -> PathBuf {
        self.ensemble.data_dir(self.leader()).join("version-2")
    }

    fn logs(&self) -> Vec<storage::NamedFile> {
        storage::logs(&OsVfs, &self.folder()).unwrap()
    }

    fn snapshots(&self) -> Vec<storage::NamedFile> {
        storage::snapshots(&OsVfs, &self.folder()).unwrap()
    }

    /// Writes more than the leader keeps in memory, so that it needs its files for all earlier writes.
    fn displace_memory(&self) {
        let mut client = self.ensemble.client(self.leader()).unwrap();
        for _ in 0..5 {
            client.set_data("/n0", &vec![b'x'; 900_000], -1).unwrap();
        }
    }

    fn end(self) {
        self.displace_memory();
        self.check_return();
    }

    /// The third is back with every node, and the leader has logged what was wrong.
    fn check_return(mut self) {
        self.ensemble.start(LATE).unwrap();
        self.check_tree();
        let said = self.ensemble.output(self.leader());
        assert!(said.contains("history to synchronize a learner"), "{said}");
    }

    fn check_tree(&mut self) {
        self.ensemble.wait_until_equal().unwrap();
        let names = self.ensemble.client(LATE).unwrap().get_children("/", false).unwrap();
        assert_eq!(names.iter().filter(|name| name.starts_with('n')).count(), self.nodes);
    }
}

/// With a new log every few nodes.
fn by_log() -> EnsembleOptions {
    EnsembleOptions::voters([Ox; 3]).property("zookeeper.txnLogSizeLimitInKb", 40)
}

fn with_a_log_for_each_write() -> EnsembleOptions {
    by_log().property("zookeeper.txnLogSizeLimitInKb", 1).with_links()
}

fn by_snapshot() -> EnsembleOptions {
    EnsembleOptions::voters([Ox; 3]).property("zookeeper.forceSnapshotSync", true)
}

fn flip_a_bit(file: &storage::NamedFile) {
    let mut bytes = fs::read(&file.path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file.path, bytes).unwrap();
}

fn remove(file: &storage::NamedFile) {
    fs::remove_file(&file.path).unwrap();
}

#[test]
fn the_snapshots_of_the_leader_are_gone_or_damaged() {
    for harm in [remove, flip_a_bit] {
        let away = Away::begin(&by_snapshot());
        away.snapshots().iter().for_each(harm);
        away.end();
    }
}

#[test]
fn a_log_of_the_leader_is_gone_or_damaged() {
    for harm in [remove, flip_a_bit] {
        let away = Away::begin(&by_log());
        harm(away.logs().iter().nth_back(2).unwrap());
        away.end();
    }
}

#[test]
fn all_files_of_the_leader_are_gone() {
    let away = Away::begin(&by_log());
    away.logs().iter().chain(&away.snapshots()).for_each(remove);
    away.end();
}

#[test]
fn a_leader_without_its_files_synchronizes_the_server_that_completes_its_quorum() {
    for is_write_in_flight in [false, true] {
        let mut away = Away::begin(&by_log());
        let leader = away.leader();
        let other = if leader == 2 { 3 } else { 2 };
        away.displace_memory();
        let files = [away.logs(), away.snapshots()].concat();
        let mut client = away.ensemble.client(leader).unwrap();
        if is_write_in_flight {
            away.ensemble.pause(other).unwrap();
            client.send(OpCode::SetData, &request::set_data(Some("/n0"), Some(b"y"), -1)).unwrap();
        }
        away.ensemble.kill(other);
        away.ensemble.wait_until("the quorum is lost", |all| all.mode(leader).is_none()).unwrap();
        files.iter().for_each(remove);
        away.check_return();
    }
}

#[test]
fn the_tree_replaces_a_snapshot_that_the_server_which_completes_the_quorum_rejects() {
    let mut away = Away::begin(&by_snapshot());
    let mut client = away.ensemble.client(away.leader()).unwrap();
    client.create("/7", b"right value", 0).unwrap();
    let created = client.exists("/7", false).unwrap().unwrap().czxid;
    // A restart brings one snapshot, and no later one replaces it.
    [2, 3].into_iter().for_each(|id| away.ensemble.stop(id).unwrap());
    [2, 3].into_iter().for_each(|id| away.ensemble.start(id).unwrap());
    let leader = away.leader();
    let has_snapshot = |_: &Ensemble| away.snapshots().iter().any(|file| file.zxid >= created);
    away.ensemble.wait_until("the leader has a snapshot", has_snapshot).unwrap();
    away.ensemble.kill(if leader == 2 { 3 } else { 2 });
    away.ensemble.wait_until("the quorum is lost", |all| all.mode(leader).is_none()).unwrap();
    edit_snapshot(away.ensemble.data_dir(leader), false);
    away.ensemble.start(LATE).unwrap();
    away.check_tree();
    assert!(away.ensemble.output(LATE).contains("digest mismatch in the leader's snapshot"));
}

#[test]
fn a_server_that_is_a_few_writes_behind_needs_no_file_of_the_leader() {
    let mut away = Away::begin(&by_log());
    away.logs().iter().chain(&away.snapshots()).for_each(remove);
    away.ensemble.start(LATE).unwrap();
    away.check_tree();
    assert!(!away.ensemble.output(away.leader()).contains("history to synchronize a learner"));
}

#[test]
fn a_tree_that_is_much_smaller_than_the_log_is_sent_in_its_place() {
    for past in ["running", "stopped", "crashed"] {
        let mut away = Away::begin(&EnsembleOptions::voters([Ox; 3]));
        let leader = away.leader();
        let other = if leader == 2 { 3 } else { 2 };
        let mut client = away.ensemble.client(leader).unwrap();
        for _ in 0..80 {
            client.set_data("/n0", &vec![b'x'; 500_000], -1).unwrap();
        }
        if past == "stopped" {
            away.ensemble.kill(other);
            away.ensemble.stop(leader).unwrap();
            away.ensemble.start(leader).unwrap();
        } else if past == "crashed" {
            let logs = away.logs();
            away.ensemble.pause(other).unwrap();
            client.set_data("/n1", b"undecided", -1).unwrap_err();
            [leader, other].into_iter().for_each(|id| away.ensemble.kill(id));
            let looked = away.ensemble.output(leader).matches("LOOKING").count();
            away.ensemble.start(leader).unwrap();
            let has_loaded =
                |all: &Ensemble| all.output(leader).matches("LOOKING").count() > looked;
            away.ensemble.wait_until("the leader has read its files", has_loaded).unwrap();
            logs.iter().for_each(remove);
        }
        away.ensemble.start(LATE).unwrap();
        away.check_tree();
        let snapshots = storage::snapshots(&OsVfs, &away.ensemble.data_dir(LATE).join("version-2"));
        assert!(snapshots.unwrap().iter().any(|file| file.len > 500_000), "{past}");
        let value = away.ensemble.client(LATE).unwrap().get_data("/n1", false).unwrap().0;
        assert_eq!(value == b"undecided", past == "crashed");
    }
}

/// The logs that are left look whole: the first transaction of an epoch may follow any other.
#[test]
fn the_end_of_an_epoch_is_missing_in_the_logs_of_the_leader() {
    let mut away = Away::begin(&with_a_log_for_each_write());
    let last = away.ensemble.wait_until_equal().unwrap();
    away.elect_anew();
    away.write();
    remove(away.logs().iter().rfind(|log| log.zxid <= last).unwrap());
    away.end();
}

#[test]
fn there_is_no_room_for_the_snapshot() {
    let mut away = Away::begin(&by_snapshot().config("snapCount", 10).with_links());
    let is_large = |file: &storage::NamedFile| file.len > 100_000;
    while !away.snapshots().iter().any(is_large) {
        away.write();
    }
    let ensemble = &mut away.ensemble;
    ensemble.links().set_around(LATE, Flow::Cut);
    ensemble.wipe(LATE).unwrap();
    ensemble.start(LATE).unwrap();
    ensemble.limit_files(LATE, Some(50_000)).unwrap();
    ensemble.links().heal();
    let rests = |ensemble: &Ensemble| {
        let is_long = |text: &str| {
            text.split_once(" ms")
                .is_some_and(|(ms, _)| ms.parse::<u32>().is_ok_and(|ms| ms >= 200))
        };
        ensemble.output(LATE).split("retrying in ").skip(1).any(is_long)
    };
    ensemble.wait_until("it rests between its attempts", rests).unwrap();
    let advises = |all: &Ensemble| all.output(LATE).contains("free space on that file system");
    ensemble.wait_until("it names the remedy", advises).unwrap();
    ensemble.limit_files(LATE, None).unwrap();
    away.check_tree();
}

/// Without its state file, only the digests reveal the loss.
#[test]
fn a_server_that_has_lost_the_end_of_an_epoch_is_repaired() {
    let mut away = Away { ensemble: with_a_log_for_each_write().start().unwrap(), nodes: 0 };
    away.write();
    let last = away.ensemble.wait_until_equal().unwrap();
    away.elect_anew();
    away.write();
    away.ensemble.wait_until_equal().unwrap();
    away.ensemble.stop(LATE).unwrap();
    let logs = storage::logs(&OsVfs, &away.ensemble.data_dir(LATE).join("version-2")).unwrap();
    remove(logs.iter().rfind(|log| log.zxid <= last).unwrap());
    let state = away.ensemble.data_dir(LATE).join("version-2").join(storage::STATE_FILE);
    fs::remove_file(state).unwrap();

    away.ensemble.start(LATE).unwrap();
    away.write();
    let is_repaired =
        |all: &Ensemble| probe::metric(all.addr(LATE), "zk_data_repairs").ok() == Some(1);
    away.ensemble.wait_until("it is repaired", is_repaired).unwrap();
    away.check_tree();
}
