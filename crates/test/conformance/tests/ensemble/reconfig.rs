//! Ensembles whose server list clients change while others work.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use conformance::population::super_client;
use conformance::{Error, workload};
use proto::{ErrorCode, OpCode};
use testkit::client::{self, Body, request};
use testkit::ensemble::{Ensemble, EnsembleOptions, Mode, MyId, TIMEOUT};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::java::ox_binary;

use super::load::survives;
use super::mixed::has_java;

/// A change of the server list, as a client asks for it.
#[derive(Debug, Clone, Default)]
struct Change {
    joining: Option<String>,
    leaving: Option<String>,
    members: Option<String>,
    version: Option<i64>,
}

fn join(spec: String) -> Change {
    Change { joining: Some(spec), ..Change::default() }
}

fn leave(ids: &str) -> Change {
    Change { leaving: Some(ids.to_owned()), ..Change::default() }
}

/// Asks server `via` once; returns the new list.
fn ask(ensemble: &Ensemble, via: MyId, change: &Change) -> Result<String, client::Error> {
    ask_as(&mut super_client(ensemble.addr(via)).expect("the super user is let in"), change)
}

fn ask_as(client: &mut client::Client, change: &Change) -> Result<String, client::Error> {
    let Change { joining, leaving, members, version } = change;
    let body = request::reconfig(
        joining.as_deref(),
        leaving.as_deref(),
        members.as_deref(),
        version.unwrap_or(-1),
    );
    match client.call(OpCode::Reconfig, &body)? {
        Body::Data(data, stat) => {
            let text = String::from_utf8(data.unwrap_or_default()).expect("text");
            assert_eq!(text.lines().last(), Some(&*format!("version={:x}", stat.mzxid.0)));
            Ok(text)
        }
        other => panic!("{other:?} is no answer to reconfig"),
    }
}

/// Asks until it is done: a newcomer has to follow first, and leaders change.
fn change(ensemble: &Ensemble, via: MyId, change: &Change) -> Result<(), Error> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let Ok(mut client) = super_client(ensemble.addr(via)) else {
            assert!(Instant::now() < deadline, "server {via} lets nobody in");
            std::thread::sleep(Duration::from_millis(100));
            continue;
        };
        drop(client.ping());
        match ask(ensemble, via, change) {
            Ok(_) => return Ok(()),
            Err(error) => {
                let code = error.code();
                let may_pass = matches!(
                    code,
                    None | Some(ErrorCode::NewConfigNoQuorum | ErrorCode::ReconfigInProgress)
                );
                assert!(may_pass && Instant::now() < deadline, "{change:?}: {error}");
                std::thread::sleep(Duration::from_millis(100));
            }
        }
    }
}

/// The list that a member has in force.
fn list_of(ensemble: &Ensemble, id: MyId) -> String {
    let mut client = ensemble.client(id).expect("a client");
    let (data, _) = client.get_data("/zookeeper/config", false).expect("the list");
    String::from_utf8(data).expect("text")
}

/// Waits until every running member has the same list with these voters.
#[track_caller]
fn all_have_voters(ensemble: &mut Ensemble, voters: &[MyId]) {
    let awake = ensemble.awake();
    let wanted: Vec<String> = voters.iter().map(|id| format!("server.{id}=")).collect();
    ensemble
        .wait_until("everybody has the same server list", |ensemble| {
            let list = |id: &MyId| {
                let mut client = ensemble.client(*id).ok()?;
                String::from_utf8(client.get_data("/zookeeper/config", false).ok()?.0).ok()
            };
            let lists: Option<Vec<String>> = awake.iter().map(list).collect();
            let Some(lists) = lists else { return false };
            let is_voter = |line: &&str| line.contains(":participant");
            let voters: Vec<&str> = lists[0].lines().filter(is_voter).collect();
            lists.iter().all(|list| *list == lists[0])
                && voters.len() == wanted.len()
                && voters.iter().zip(&wanted).all(|(line, start)| line.starts_with(start))
        })
        .unwrap();
}

/// Servers join one by one, then the first ones leave, the leader among them, and clients work all
/// the time.
#[track_caller]
fn grows_and_moves(kinds: [ServerKind; 5]) {
    let options = workload::options(kinds).config("standaloneEnabled", false).founded_by(1);
    let mut ensemble = options.create().unwrap();
    ensemble.start(1).unwrap();
    ensemble.wait_for_leader().unwrap();
    survives(&format!("{kinds:?}"), &mut ensemble, 6, |ensemble| {
        for id in 2..=5 {
            ensemble.start(id)?;
            change(ensemble, 1, &join(ensemble.spec(id)))?;
        }
        all_have_voters(ensemble, &[1, 2, 3, 4, 5]);
        assert_eq!(ensemble.leader(), Some(1), "a leader that stays a voter leads on");
        change(ensemble, 2, &leave("1"))?;
        ensemble.wait_until("another one leads", |ensemble| {
            ensemble.leader().is_some_and(|leader| leader != 1)
        })?;
        ensemble.stop(1)?;
        change(ensemble, 3, &leave("2"))?;
        ensemble.stop(2)?;
        all_have_voters(ensemble, &[3, 4, 5]);
        // From their files they know where they belong.
        let leader = ensemble.wait_for_leader()?;
        ensemble.kill(leader);
        ensemble.start(leader)?;
        ensemble.wait_until_all_serve()?;
        all_have_voters(ensemble, &[3, 4, 5]);
        Ok(())
    });
}

#[test]
fn an_ensemble_grows_from_one_server_to_five_and_moves_on() {
    grows_and_moves([Ox; 5]);
}

#[test]
fn java_joins_ours_and_ours_join_java() {
    if has_java("java_joins_ours_and_ours_join_java") {
        grows_and_moves([Ox, Java, Ox, Java, Ox]);
        grows_and_moves([Java, Ox, Ox, Java, Ox]);
    }
}

/// The server list moves from `zoo.cfg` to a file of its own, and every change makes another one.
#[test]
fn files_are_javas() {
    let mut ensemble = workload::options([Ox; 3]).founded_by(3).start().unwrap();
    let main = |ensemble: &Ensemble, id| {
        fs::read_to_string(ensemble.config_dir(id).join("zoo.cfg")).expect("zoo.cfg")
    };
    all_have_voters(&mut ensemble, &[1, 2, 3]);
    let first = list_of(&ensemble, 1);
    let version = first.lines().last().and_then(|line| line.strip_prefix("version=")).unwrap();
    let dynamic = ensemble.config_dir(1).join(format!("zoo.cfg.dynamic.{version}"));
    assert!(main(&ensemble, 1).ends_with(&format!("dynamicConfigFile={}\n", dynamic.display())));
    assert!(!main(&ensemble, 1).contains("server."));
    assert!(main(&ensemble, 1).contains("clientPort="));
    let list = fs::read_to_string(&dynamic).unwrap();
    assert_eq!(format!("{list}\nversion={version}"), first);
    let backup = fs::read_to_string(ensemble.config_dir(1).join("zoo.cfg.bak")).unwrap();
    assert!(backup.contains("server.1="));
    // With its client address in the list, the main file has none.
    change(&ensemble, 1, &join(ensemble.spec(2))).unwrap();
    ensemble
        .wait_until("server 2 has written it down", |ensemble| {
            !main(ensemble, 2).contains("clientPort")
        })
        .unwrap();
    ensemble.stop(2).unwrap();
    ensemble.start(2).unwrap();
    ensemble.wait_until_all_serve().unwrap();
}

/// Two of the three founders are removed. By their `zoo.cfg` they would be a quorum.
#[test]
fn the_stored_list_outlasts_unwritable_and_regenerated_files() {
    let options = workload::options([Ox; 3]).config("standaloneEnabled", false);
    let mut ensemble = options.founded_by(3).start().unwrap();
    all_have_voters(&mut ensemble, &[1, 2, 3]);
    // Unlike permissions, a directory in the place of the temporary file also stops root.
    fs::create_dir(ensemble.config_dir(1).join("zoo.cfg.tmp")).unwrap();
    change(&ensemble, 3, &leave("1,2")).unwrap();
    all_have_voters(&mut ensemble, &[3]);
    (1..=3).for_each(|id| ensemble.stop(id).unwrap());
    for dir in [2, 3].map(|id| ensemble.config_dir(id)) {
        fs::copy(dir.join("zoo.cfg.bak"), dir.join("zoo.cfg")).unwrap();
    }
    ensemble.start_all().unwrap();
    all_have_voters(&mut ensemble, &[3]);
    for id in 1..=3 {
        assert!(ensemble.output(id).contains("configuration is outdated"), "{id}");
    }
    if cfg!(target_os = "linux") {
        for (id, is_outdated) in [(1, true), (3, false)] {
            let mut rollback = Command::new(ox_binary().unwrap());
            rollback.args(["migrate", "rollback", "--dry-run"]).arg(ensemble.config_dir(id));
            let errors = String::from_utf8(rollback.output().unwrap().stderr).unwrap();
            assert_eq!(errors.contains("outdated server list"), is_outdated, "{errors}");
        }
    }
    let main = fs::read_to_string(ensemble.config_dir(3).join("zoo.cfg")).unwrap();
    assert!(main.contains("dynamicConfigFile="), "Java would not find the list: {main}");
    change(&ensemble, 3, &join(ensemble.spec(1))).unwrap();
    all_have_voters(&mut ensemble, &[1, 3]);
}

#[test]
fn a_first_tls_address_waits_until_all_can_read_it() {
    if !has_java("a_first_tls_address_waits_until_all_can_read_it") {
        return;
    }
    let mut ensemble = workload::options([Java, Ox, Ox]).founded_by(3).create().unwrap();
    (2..=3).for_each(|id| ensemble.start(id).unwrap());
    let leader = ensemble.wait_for_leader().unwrap();
    ensemble.start(1).unwrap();
    all_have_voters(&mut ensemble, &[1, 2, 3]);
    let with_tls = join(ensemble.spec(2) + ";2281");
    let error = ask(&ensemble, leader, &with_tls).unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::BadArguments));
    ensemble.kill(1);
    ensemble.wait_until("the address is taken", |it| ask(it, leader, &with_tls).is_ok()).unwrap();
}

#[test]
fn no_server_acknowledges_without_a_stored_list() {
    for mode in [Mode::Leader, Mode::Follower] {
        let mut ensemble = workload::options([Ox; 2]).founded_by(2).start().unwrap();
        all_have_voters(&mut ensemble, &[1, 2]);
        let id = (1..=2).find(|id| ensemble.mode(*id) == Some(mode)).unwrap();
        let file = ensemble.data_dir(id).join("version-2/oxkeeper.members");
        fs::remove_file(&file).and_then(|()| fs::create_dir(&file)).unwrap();
        ask(&ensemble, 3 - id, &join(ensemble.spec(1))).unwrap_err();
        let names_file = |it: &Ensemble| it.output(id).contains("oxkeeper.members");
        ensemble.wait_until("the server names the file", names_file).unwrap();
    }
}

#[cfg(target_os = "linux")]
#[test]
fn the_stored_list_waits_for_disk_space() {
    let mut ensemble = workload::options([Ox; 3]).founded_by(3).start().unwrap();
    all_have_voters(&mut ensemble, &[1, 2, 3]);
    let leader = ensemble.wait_for_leader().unwrap();
    let id = leader % 3 + 1;
    let file = ensemble.data_dir(id).join("version-2/oxkeeper.members");
    // The log must have nothing left to write. While the third server is down, a session needs this disk.
    let third = 6 - leader - id;
    ensemble.kill(third);
    let mut client = super_client(ensemble.addr(leader)).unwrap();
    ensemble.start(third).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    ensemble.set_disk_space(id, false).unwrap();
    let next = ask_as(&mut client, &join(ensemble.spec(id))).unwrap();
    let followers = |it: &Ensemble| testkit::probe::metric(it.addr(leader), "zk_synced_followers");
    ensemble
        .wait_until("it acknowledges nothing", |it| followers(it).is_ok_and(|count| count == 1))
        .unwrap();
    ensemble.set_disk_space(id, true).unwrap();
    let is_stored = |_: &Ensemble| fs::read_to_string(&file).unwrap().contains(&next);
    ensemble.wait_until("the list is stored", is_stored).unwrap();
    // The server could not write its output meanwhile, but it has kept the event.
    let events = file.with_extension("events");
    let has_waited = |_: &Ensemble| fs::read_to_string(&events).unwrap().contains("logs no writes");
    ensemble.wait_until("it says that it has waited for the list", has_waited).unwrap();
}

/// ZOOKEEPER-2819: a server that was sent a snapshot had the list of its leader.
#[test]
fn zk2819_without_reconfig_the_own_file_counts() {
    let options = workload::options([Ox; 3]).property("zookeeper.forceSnapshotSync", true);
    let mut ensemble = options.config_of(1, "server.9", "127.0.0.1:1:2:observer").start().unwrap();
    assert!(list_of(&ensemble, 1).contains("server.9="));
    ensemble.wipe(1).unwrap();
    ensemble.start(1).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    assert!(list_of(&ensemble, 1).contains("server.9="));
    assert!(!list_of(&ensemble, 2).contains("server.9="));
}

/// Voters become observers and voters again, and move to other ports, while they run.
#[test]
fn servers_change_role_and_place() {
    let mut ensemble = workload::options([Ox; 4]).founded_by(4).start().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let other = if leader == 4 { 3 } else { 4 };
    let observer = ensemble.spec(other).replace(';', ":observer;");
    change(&ensemble, leader, &join(observer)).unwrap();
    let becomes = |ensemble: &Ensemble, mode| {
        let what = format!("server {other} is {mode:?}");
        ensemble.wait_until(&what, |ensemble| ensemble.mode(other) == Some(mode)).unwrap();
    };
    becomes(&ensemble, Mode::Observer);
    change(&ensemble, other, &join(ensemble.spec(other))).unwrap();
    becomes(&ensemble, Mode::Follower);
    assert_eq!(ensemble.leader(), Some(leader));
    // The leader as an observer: another one has to lead.
    let observer = ensemble.spec(leader).replace(';', ":observer;");
    change(&ensemble, other, &join(observer)).unwrap();
    ensemble
        .wait_until("the leader observes", |ensemble| {
            ensemble.mode(leader) == Some(Mode::Observer) && ensemble.leader().is_some()
        })
        .unwrap();
    let version = ensemble.wait_until_equal().unwrap();
    assert!(version.0 > 0);
}

/// Invalid requests get the same errors as from Java, in the same order.
fn refusals(kind: ServerKind) -> Vec<String> {
    let mut ensemble = workload::options([kind; 3]).founded_by(2).start_founders();
    let version = |text: &str| {
        let hex = text.lines().last().and_then(|line| line.strip_prefix("version=")).unwrap();
        i64::from_str_radix(hex, 16).unwrap()
    };
    let present = version(&list_of(&ensemble, 1));
    let members = |members: &str| Change { members: Some(members.to_owned()), ..Change::default() };
    let own = format!("{},{}", ensemble.spec(1), ensemble.spec(2));
    let changes = [
        // The servers that the new quorum needs are not running.
        Change { version: Some(present), ..join(ensemble.spec(3)) },
        Change { version: Some(present + 1), ..join(ensemble.spec(3)) },
        join("server.3=127.0.0.1:1:2".to_owned()),
        join("server.3".to_owned()),
        join("server.x=127.0.0.1:1:2;3".to_owned()),
        join("3=127.0.0.1:1:1;3".to_owned()),
        join("3=10.0.0.1:1:2:boss;3".to_owned()),
        leave("2"),
        leave("two"),
        leave("9"),
        members(""),
        members("server.1=127.0.0.1:1:2:observer;3"),
        members(&format!("{own},tickTime=3")),
        members(&format!("{own},group.1=1:2")),
        members(&format!("{own},group.1=1")),
        members(&own),
    ];
    let mut told = Vec::new();
    for change in &changes {
        let result = ask(&ensemble, 1, change).map(|list| list.lines().count());
        told.push(match result {
            Ok(lines) => format!("{lines} lines"),
            Err(error) => format!("{:?}", error.code()),
        });
    }
    // Rights come last.
    let mut client = ensemble.client(1).unwrap();
    for leaving in ["9", "2"] {
        let body = request::reconfig(None, Some(leaving), None, -1);
        told.push(format!("{:?}", client.call(OpCode::Reconfig, &body).unwrap_err().code()));
    }
    ensemble.kill(1);
    told
}

trait StartFounders {
    fn start_founders(&self) -> Ensemble;
}

impl StartFounders for EnsembleOptions {
    fn start_founders(&self) -> Ensemble {
        let mut ensemble = self.create().unwrap();
        ensemble.start(1).unwrap();
        ensemble.start(2).unwrap();
        ensemble.wait_until_all_serve().unwrap();
        ensemble
    }
}

#[test]
fn refusals_are_javas() {
    let ours = refusals(Ox);
    println!("{ours:#?}");
    assert!(ours.contains(&format!("{:?}", Some(ErrorCode::NewConfigNoQuorum))));
    assert!(ours.contains(&format!("{:?}", Some(ErrorCode::NoAuth))));
    if has_java("refusals_are_javas") {
        assert_eq!(ours, refusals(Java));
    }
}
