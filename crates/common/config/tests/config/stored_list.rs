//! Which list a server starts with: that of its data directory, or that of its configuration.

use std::fs;

use config::{Config, Error, Membership, StoredList};

use super::common::{Server, loaded};

const FILE: &str = "version-2/oxkeeper.members";
/// Servers 1 to 3 have grown to five in version 7, and version 9 proposes to remove server 2.
const FORMAT_1: &str = include_str!("../fixtures/format-1.members");
const FIVE: [i64; 5] = [1, 2, 3, 4, 5];

fn lines(ids: &[i64]) -> String {
    ids.iter().map(|id| format!("server.{id}=zk{id}:2888:3888;2181\n")).collect()
}

fn list(lines: &str, version: i64) -> Membership {
    Membership { version, ..config::read_members(lines.as_bytes()).unwrap() }
}

fn load(server: &Server, text: &str) -> Result<Config, Error> {
    server.load(&format!("initLimit=10\nsyncLimit=5\nreconfigEnabled=true\n{text}"))
}

fn dynamic_file(server: &Server, ids: &[i64], version: i64) -> String {
    server.write(&format!("zoo.cfg.dynamic.{version:x}"), &lines(ids));
    format!("dynamicConfigFile=%/zoo.cfg.dynamic.{version:x}")
}

fn grown() -> Server {
    let server = Server::new();
    fs::create_dir(server.path("version-2")).unwrap();
    server.write("myid", "1");
    server.write("version-2/acceptedEpoch", "1");
    server.write(FILE, FORMAT_1);
    server
}

fn store(server: &Server, text: &str, committed: Membership, pending: Option<Membership>) {
    let config = loaded(load(server, text));
    let mut stored = config.ensemble.stored_list.unwrap();
    stored.advance(committed, pending);
    stored.write(&config.data_dir).unwrap();
}

#[track_caller]
fn starts_with(server: &Server, text: &str, ids: &[i64], pending: Option<i64>) -> Config {
    let config = loaded(load(server, text));
    assert_eq!(Vec::from_iter(config.ensemble.membership.members.keys().map(|id| id.0)), ids);
    assert_eq!(config.ensemble.pending.as_ref().map(|list| list.version), pending);
    config
}

#[test]
fn the_format_is_that_of_the_fixture() {
    let server = grown();
    fs::remove_file(server.path(FILE)).unwrap();
    let pending = list(&lines(&[1, 3, 4, 5]), 9);
    store(&server, &lines(&[1, 2, 3]), list(&lines(&FIVE), 7), Some(pending));
    assert_eq!(fs::read_to_string(StoredList::path(&server.path(""))).unwrap(), FORMAT_1);
}

#[test]
fn outdated_files_do_not_undo_a_change() {
    let server = grown();
    for text in [
        lines(&[1, 2, 3]),
        lines(&[3, 1, 2]).replace(';', ":participant;0.0.0.0:") + "tickTime=500",
        lines(&FIVE),
        dynamic_file(&server, &[1, 2, 3], 4),
        dynamic_file(&server, &FIVE, 7),
    ] {
        assert_eq!(starts_with(&server, &text, &FIVE, Some(9)).ensemble.membership.version, 7);
    }
}

#[test]
fn an_edit_wins_with_a_warning() {
    let server = grown();
    let three = lines(&[1, 2, 3]);
    for text in [
        three.replace("zk", "other"),
        three.replace("zk", "other") + "reconfigEnabled=false",
        dynamic_file(&server, &[1, 2, 3], 7),
    ] {
        let notes = starts_with(&server, &text, &[1, 2, 3], None).notes;
        assert!(notes.iter().any(|note| note.to_string().contains("server.5=zk5")), "{text}");
    }
    assert!(!starts_with(&server, "", &[], None).is_distributed());
}

#[test]
fn after_an_edit_the_first_list_is_an_edit_too() {
    let server = grown();
    store(&server, &lines(&[1, 2]), list(&lines(&[1, 2]), 20), None);
    starts_with(&server, &lines(&[1, 2, 3]), &[1, 2, 3], None);
}

#[test]
fn what_java_has_stored_meanwhile_wins() {
    let server = grown();
    starts_with(&server, &dynamic_file(&server, &[1, 2, 3], 20), &[1, 2, 3], None);
    server.write("zoo.cfg.dynamic.next", &(lines(&[1, 2]) + "version=b"));
    starts_with(&server, &dynamic_file(&server, &FIVE, 7), &FIVE, Some(11));
}

#[test]
fn the_list_of_wiped_data_is_ignored() {
    let server = grown();
    fs::remove_file(server.path("version-2/acceptedEpoch")).unwrap();
    starts_with(&server, &lines(&[1, 2, 3]), &[1, 2, 3], None);
    fs::create_dir(server.path("version-2/set-aside")).unwrap();
    starts_with(&server, &lines(&[1, 2, 3]), &FIVE, Some(9));
}

#[test]
fn a_removed_server_keeps_its_ports_and_is_never_standalone() {
    let (server, text) = (grown(), lines(&[1, 2, 3]));
    store(&server, &text, list(&lines(&[3]), 20), None);
    let config = starts_with(&server, &text, &[3], None);
    assert!(config.is_distributed());
    assert_eq!(config::preflight::my_id(&config).unwrap(), []);
    assert_eq!(config.listeners.plain.unwrap().port, 2181);
}

#[test]
fn a_moved_client_port_wins_over_the_outdated_files() {
    let (server, text) = (grown(), lines(&[1, 2, 3]) + "clientPort=2181");
    store(&server, &text, list(&lines(&FIVE).replace("2181", "2182"), 20), None);
    assert_eq!(loaded(load(&server, &text)).listeners.plain.unwrap().port, 2182);
}

#[test]
fn only_a_committed_list_stands_in_for_a_damaged_file() {
    let server = grown();
    for damaged in ["", &FORMAT_1[..200], &FORMAT_1.replace("zk4", "zk6")] {
        server.write(FILE, damaged);
        let error = load(&server, &lines(&[1, 2, 3])).unwrap_err().to_string();
        assert!(error.contains("oxkeeper.members: it was edited or damaged"), "{error}");
        starts_with(&server, &dynamic_file(&server, &FIVE, 7), &FIVE, None);
    }
}

#[test]
fn no_other_edit_brings_back_replaced_voters() {
    let (server, three) = (grown(), lines(&[1, 2, 3]));
    for text in [
        three.replace("zk3:2888", "zk3:2889"),
        three.replace("2888", "2889"),
        three.replace("zk3", "other"),
        three.replace(';', ";127.0.0.1:"),
        format!("{three}server.6=zk6:2888:3888:observer"),
        lines(&FIVE).replace(';', ";127.0.0.1:"),
    ] {
        let ensemble = starts_with(&server, &text, &FIVE, Some(9)).ensemble;
        assert!(ensemble.has_outdated_files && ensemble.stored_list.is_some(), "{text}");
    }
    store(&server, &three, list(&lines(&FIVE), 20), None);
    let text = lines(&FIVE) + "server.6=zk6:2888:3888:observer";
    assert!(!starts_with(&server, &text, &[1, 2, 3, 4, 5, 6], None).ensemble.has_outdated_files);
}

#[test]
fn a_committed_tls_port_stays_closed_until_it_is_set_up() {
    let (server, text) = (grown(), lines(&[1, 2, 3]));
    store(&server, &text, list(&text.replace("2181", "2181;2281"), 20), None);
    let keys = "ssl.keyStore.location=%/key.pem\n";
    let nio = format!("{keys}serverCnxnFactory=org.apache.zookeeper.server.NIOServerCnxnFactory");
    for (more, port) in [("", None), (nio.as_str(), None), (keys, Some(2281))] {
        let config = loaded(load(&server, &format!("{text}{more}")));
        assert_eq!(config.listeners.secure.map(|it| it.port), port, "{more}");
        let is_noted = config.notes.iter().any(|it| it.to_string().contains("open the TLS port"));
        assert_eq!(is_noted, port.is_none(), "{more}");
    }
}

#[test]
fn replaced_voters_do_not_start_without_reconfig() {
    let (server, three) = (grown(), lines(&[1, 2, 3]));
    let refusal = |text: &str| {
        load(&server, &format!("{text}reconfigEnabled=false")).unwrap_err().to_string()
    };
    assert!(refusal(&lines(&FIVE)).contains("finish the last change"));
    store(&server, &three, list(&lines(&FIVE), 20), None);
    for error in [refusal(&three), refusal(&three.replace("zk3", "other"))] {
        assert!(error.contains("server.5=zk5") && error.contains("members on each"), "{error}");
    }
    starts_with(&server, &(lines(&FIVE) + "reconfigEnabled=false"), &FIVE, None);
}

#[test]
fn a_removed_server_may_keep_its_line_as_an_observer() {
    let (server, text) = (grown(), lines(&[2, 3]) + "server.1=zk1:2888:3888:observer;2181");
    store(&server, &text, list(&lines(&[2, 3]), 20), None);
    assert!(!starts_with(&server, &text, &[2, 3], None).ensemble.has_outdated_files);
}
