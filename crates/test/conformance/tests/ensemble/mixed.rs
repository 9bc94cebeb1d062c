//! Our servers and the Java server in one ensemble.

use std::fs;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use conformance::population::{self, Population};
use conformance::{files, workload};
use proto::Zxid;
use testkit::client::request;
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, MyId};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::java::{interop_dir, java_class_path, release_class_path, skip, workspace_root};

use super::load::survives_failover;

/// Whether the Java server is installed; reports the skip if not.
pub fn has_java(test: &str) -> bool {
    java_class_path().map_err(|why| skip(test, &why)).is_ok()
}

/// Java logs how it synchronizes only at a verbose log level.
fn options(voters: impl IntoIterator<Item = ServerKind>) -> EnsembleOptions {
    workload::options(voters).property("oxkeeper.interop.log", "INFO")
}

/// Starts server 2 with server 1, so that it leads, and then the others.
pub fn start_led_by_second(options: &EnsembleOptions) -> Ensemble {
    let mut ensemble = options.create().unwrap();
    ensemble.start(1).unwrap();
    ensemble.start(2).unwrap();
    assert_eq!(ensemble.wait_for_leader().unwrap(), 2);
    ensemble.start_all().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    ensemble
}

/// All servers have the same tree, and every digest was right.
#[track_caller]
pub fn assert_equal(ensemble: &mut Ensemble) {
    let mut findings = Vec::new();
    workload::compare(ensemble, &mut findings).unwrap();
    assert_eq!(findings, [""; 0]);
}

/// Clients work on all servers, first with this leader and then with its successor.
#[track_caller]
fn works_with(first: ServerKind, leader: ServerKind, third: ServerKind) {
    let mut ensemble = start_led_by_second(&options([first, leader, third]));
    survives_failover(&format!("{first}, led by {leader}, {third}"), &mut ensemble, 2);
}

#[test]
fn ours_leads_java_and_java_leads_ours() {
    if has_java("ours_leads_java_and_java_leads_ours") {
        works_with(Java, Ox, Java);
        works_with(Ox, Java, Ox);
    }
}

#[test]
fn one_of_each_follows_either() {
    if has_java("one_of_each_follows_either") {
        works_with(Ox, Ox, Java);
        works_with(Java, Java, Ox);
    }
}

#[test]
fn release_3_10_follows_and_leads() {
    if let Err(why) = release_class_path("3.10.0") {
        return skip("release_3_10_follows_and_leads", &why);
    }
    for voters in [[Java, Ox, Java], [Ox, Java, Ox]] {
        let mut ensemble = start_led_by_second(&options(voters).java_release("3.10.0"));
        assert!((ensemble.output(1) + &ensemble.output(2)).contains("version=3.10.0"));
        survives_failover(&format!("3.10.0, led by {}", voters[1]), &mut ensemble, 2);
    }
}

/// It names the beginning of its epoch as its last zxid, and they the last transaction.
#[test]
fn a_java_leader_without_writes_has_what_the_others_have() {
    if !has_java("a_java_leader_without_writes_has_what_the_others_have") {
        return;
    }
    let mut ensemble = start_led_by_second(&options([Ox, Java, Ox]));
    ensemble.client(2).unwrap().create("/old", b"", 0).unwrap();
    let last = ensemble.wait_until_equal().unwrap();
    ensemble.kill(1);
    ensemble.kill(3);
    ensemble.wait_until("nobody leads", |ensemble| ensemble.leader().is_none()).unwrap();
    ensemble.start(1).unwrap();
    assert_eq!(ensemble.wait_for_leader().unwrap(), 2);
    ensemble.start(3).unwrap();
    assert_eq!(ensemble.wait_until_equal().unwrap(), last);
    assert_equal(&mut ensemble);
}

/// Java goes on writing while it sends a snapshot, and repeats what is in it.
#[test]
fn snapshots_of_a_busy_java_leader_are_taken() {
    if !has_java("snapshots_of_a_busy_java_leader_are_taken") {
        return;
    }
    let options = options([Ox, Java, Ox]).property("zookeeper.forceSnapshotSync", true);
    let mut ensemble = start_led_by_second(&options);
    let workload = workload::observe(&mut ensemble, 6, 1, |ensemble| {
        for _ in 0..4 {
            thread::sleep(Duration::from_millis(300));
            ensemble.kill(1);
            ensemble.start(1)?;
            ensemble.wait_until_all_serve()?;
        }
        Ok(())
    })
    .unwrap();
    assert!(workload.findings.is_empty(), "{:#?}", workload.findings);
    let said = ensemble.output(1);
    assert!(said.contains("received the leader's snapshot"), "{said}");
    assert!(!said.contains("Misbehaved"), "{said}");
}

/// The last transaction in a member's logs.
fn last_logged(ensemble: &Ensemble, id: MyId) -> Zxid {
    let log = files::logs(ensemble.data_dir(id)).unwrap().pop();
    let records = log.map(|log| files::records(&log.path).unwrap()).unwrap_or_default();
    records.last().map_or(Zxid::ZERO, |record| record.zxid)
}

/// A leader logs a transaction that no other server gets, and dies. The next leader has it
/// truncated.
#[track_caller]
fn what_only_one_has_is_cut_off(old: ServerKind, new: ServerKind) {
    let mut ensemble = start_led_by_second(&options([new, old, new]).with_links());
    let mut client = ensemble.client(2).unwrap();
    client.create("/kept", b"", 0).unwrap();
    let known = ensemble.wait_until_equal().unwrap();
    for other in [1, 3] {
        ensemble.links().set(2, other, Flow::Silent);
    }
    let body = request::create(Some("/lost"), Some(b""), Some(&request::open_acl()), 0);
    client.send(proto::OpCode::Create, &body).unwrap();
    let is_logged = |ensemble: &Ensemble| last_logged(ensemble, 2) > known;
    ensemble.wait_until("the leader has logged it", is_logged).unwrap();
    ensemble.kill(2);
    // Packets in flight must not arrive after all.
    ensemble.links().set_around(2, Flow::Cut);
    ensemble.links().heal();

    let leader = ensemble.wait_for_leader().unwrap();
    if new == Ox {
        // Once there is something new, Java sends a snapshot.
        ensemble.client(leader).unwrap().create("/new", b"", 0).unwrap();
    }
    ensemble.start(2).unwrap();
    assert_equal(&mut ensemble);
    let mut client = ensemble.client(2).unwrap();
    assert_eq!(client.exists("/lost", false).unwrap(), None);
    assert_eq!(client.exists("/new", false).unwrap().is_some(), new == Ox);
    if old == Java {
        assert!(ensemble.output(2).contains("Truncating log to get in sync with the leader"));
    }
    if old == Ox {
        assert!(!ensemble.output(2).contains("received the leader's snapshot"));
    }
}

#[test]
fn each_kind_truncates_the_uncommitted_log_of_the_other() {
    if has_java("each_kind_truncates_the_uncommitted_log_of_the_other") {
        what_only_one_has_is_cut_off(Java, Ox);
        what_only_one_has_is_cut_off(Ox, Java);
    }
}

/// Everything a tree can hold goes from one kind of leader to the other kind of learner: as
/// transactions, as a snapshot, and to observers, who pass writes on.
#[track_caller]
fn everything_reaches(learner: ServerKind, leader: ServerKind) {
    let options = options([leader, leader])
        .observers([learner])
        .config("minSessionTimeout", population::DOOMED_TIMEOUT_MS)
        .config("maxSessionTimeout", population::HELD_TIMEOUT_MS)
        .property("zookeeper.extendedTypesEnabled", true)
        .property("znode.container.checkIntervalMs", 3_600_000)
        .property("zookeeper.forceSnapshotSync", true);
    let mut ensemble = options.start().unwrap();
    let mut population = Population::default();
    population.write(ensemble.addr(3)).unwrap();
    assert_equal(&mut ensemble);
    ensemble.kill(3);
    population.write(ensemble.addr(2)).unwrap();
    ensemble.start(3).unwrap();
    assert_equal(&mut ensemble);
    population.leave();
    assert_eq!(population.come_back(ensemble.addr(3)).unwrap(), [""; 0]);
    let (text, id) = match learner {
        Java => ("Getting a snapshot from leader", 3),
        Ox => ("received the leader's snapshot", 3),
    };
    ensemble.wait_until(text, |ensemble| ensemble.output(id).contains(text)).unwrap();

    // An observer is no voter: without the second one there is no leader.
    let leader = ensemble.wait_for_leader().unwrap();
    ensemble.kill(if leader == 1 { 2 } else { 1 });
    let is_alone = |ensemble: &Ensemble| ensemble.leader().is_none();
    ensemble.wait_until("nobody leads", is_alone).unwrap();
}

#[test]
fn observers_of_either_kind_get_everything() {
    if has_java("observers_of_either_kind_get_everything") {
        everything_reaches(Java, Ox);
        everything_reaches(Ox, Java);
    }
}

/// kazoo, writing one node after the other until its input ends; then it prints what was
/// acknowledged.
struct Kazoo(Child);

impl Kazoo {
    fn start(ensemble: &Ensemble, output: &std::path::Path) -> Self {
        let hosts: Vec<_> = ensemble.addrs().iter().map(ToString::to_string).collect();
        let child = Command::new(interop_dir().join("kazoo/venv/bin/python"))
            .arg(workspace_root().join("interop/kazoo/writer.py"))
            .arg(hosts.join(","))
            .stdin(Stdio::piped())
            .stdout(fs::File::create(output).unwrap())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        Kazoo(child)
    }

    fn finish(mut self) {
        drop(self.0.stdin.take());
        assert!(self.0.wait().unwrap().success(), "kazoo failed");
    }
}

/// One server after the other switches to Oxkeeper and back to Java, while clients write.
#[test]
fn a_rolling_replacement_loses_nothing() {
    if !has_java("a_rolling_replacement_loses_nothing") {
        return;
    }
    let mut ensemble = options([Java; 3]).start().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let written = folder.path().join("written");
    let kazoo = Kazoo::start(&ensemble, &written);
    let workload = workload::observe(&mut ensemble, 3, 1, |ensemble| {
        for kind in [Ox, Java] {
            for id in ensemble.ids() {
                ensemble.stop(id)?;
                ensemble.set_kind(id, kind);
                ensemble.start(id)?;
                ensemble.wait_until_all_serve()?;
            }
        }
        kazoo.finish();
        let written = fs::read_to_string(&written).unwrap();
        assert!(written.lines().count() > 50, "kazoo wrote too little:\n{written}");
        for id in ensemble.ids() {
            let mut client = ensemble.client(id)?;
            client.call(proto::OpCode::Sync, &request::path(Some("/"))).unwrap();
            let there = client.get_children("/kazoo", false).unwrap();
            let lost: Vec<_> =
                written.lines().filter(|name| !there.contains(&(*name).to_owned())).collect();
            assert!(lost.is_empty(), "server {id} lost {lost:?}");
        }
        Ok(())
    })
    .unwrap();
    println!("{workload:#?}");
    assert!(workload.findings.is_empty(), "{:#?}", workload.findings);
}
