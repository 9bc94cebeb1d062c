use std::net::SocketAddr;
use std::process::Command;

use proto::OpCode;
use rustix::process::Signal;
use serde_json::Value;
use testkit::client::request;
use testkit::java::{ServerKind, ServerOptions};
use testkit::poll::eventually;

use super::SETTINGS;
use crate::cluster::{Cluster, SUPER};

#[test]
fn the_timeline_tells_what_happened_also_without_a_quorum() {
    let mut cluster = Cluster::start_with(false, SETTINGS);
    let old = cluster.leader(1);
    let (new, third) = (old % 3 + 1, (old + 1) % 3 + 1);
    cluster.json(third, &["transfer-leader", &new.to_string(), SUPER]);
    cluster.settle(1);
    assert_eq!(cluster.get_json(1, "/members")["tolerated_failures"], 1);
    let text = cluster.administer(old, "events");
    assert!(text.contains(&format!("election: Leader transfer: server {new}")), "{text}");
    assert!(text.lines().any(|it| it.contains("administration") && it.contains("super")), "{text}");
    assert!(!text.contains("member_lost") && !text.contains("secret"), "{text}");

    cluster.stop(third, Signal::KILL);
    let lost = format!("server {new} WARN  member_lost: Lost server {third}");
    eventually(|| cluster.administer(old, "events").contains(&lost));
    eventually(|| cluster.get_json(old, "/members")["tolerated_failures"] == 0);
    cluster.launch(third, 3);
    cluster.settle(old);
    let events = cluster.rows(old, "events --type start,member_lost,member_back", "events");
    let latest = Vec::from_iter(events[events.len() - 4..].iter().map(|it| &it["type"]));
    // The first of the two tells of the crash.
    assert_eq!(latest, ["member_lost", "start", "start", "member_back"]);
    assert_eq!(cluster.administer(old, "events --until 1h"), "No events.\n");

    cluster.try_command(old, &format!("doctor --bundle help.tar.gz {SUPER}"));
    let mut tar = Command::new("tar");
    let bundle = tar.args(["xzOf", "help.tar.gz"]).current_dir(&cluster.folder).output().unwrap();
    assert!(String::from_utf8_lossy(&bundle.stdout).contains(&lost), "{bundle:?}");

    [third, new].into_iter().for_each(|id| cluster.stop(id, Signal::KILL));
    eventually(|| {
        cluster.get(old, "/load?report=events").contains(&format!("server {new} is unreachable"))
    });
    let (code, out, err) = cluster.try_command(old, &format!("events {SUPER}"));
    assert!(code == 0 && out.contains(&format!("Stopped following server {new}")), "{out}{err}");
    assert_eq!(err.matches("is not shown").count(), 2, "{err}");
    assert_eq!(cluster.try_command(old, "events").0, 1);
}

#[test]
fn any_server_has_the_figures_of_all_from_before_the_first_request() {
    let mut cluster = Cluster::start(false);
    let mut client = cluster.client(1);
    let sizes = |server: &Value| {
        Vec::from_iter(
            server["points"].as_array().unwrap().iter().filter_map(|it| it["nodes"].as_f64()),
        )
    };
    let own = || sizes(&cluster.get_json(1, "/api/figures")["servers"][0]);
    eventually(|| !own().is_empty());
    let before = own().pop().unwrap();
    client.create("/new", b"", 0).unwrap();
    eventually(|| own().contains(&(before + 1.0)));

    cluster.stop(3, Signal::KILL);
    let servers = &cluster.get_json(2, "/api/figures?window=300")["servers"];
    assert!(sizes(&servers[0]).windows(2).any(|it| it == [before, before + 1.0]), "{servers}");
    assert!(servers[2]["error"].is_string(), "{servers}");
    assert_eq!(cluster.get_json(2, "/api/figures?window=7")["code"], "bad_request");
}

#[test]
fn an_administrators_write_is_an_event_if_it_succeeds_and_says_what_it_changed() {
    let cluster = Cluster::start(false);
    cluster.administer(1, "limit set --path /app --writes 5");
    let mut client = cluster.client(1);
    client.auth("digest", b"super:secret").unwrap();
    client.set_data("/zookeeper/limits", b"", 99).unwrap_err();
    let delete = request::path_version(Some("/zookeeper/limits"), 99);
    client.multi(&[request::Part::new(OpCode::Delete, delete)]).unwrap();
    cluster.administer(1, "role grant app --path /app --permissions r");
    cluster.administer(1, "user add hosts --role app --address 192.0.2.2");
    cluster.administer(1, "limit remove --path /app");
    let text = cluster.administer(2, "events --type administration");
    assert_eq!(
        Vec::from_iter(text.lines().map(|line| line.rsplit('"').nth(1).unwrap())),
        ["added path /app (writes=5/s)", "added role app", "added user hosts", "removed path /app"]
    );
}

#[test]
fn events_survive_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    let options = ServerOptions::new().data_dir(folder.path());
    let run = |address: SocketAddr, line: &str| {
        let mut command = Command::new(testkit::program!());
        command.args(line.split(' ')).args(["--servers", &address.to_string()]);
        String::from_utf8(command.output().unwrap().stdout).unwrap()
    };
    let server = options.start(ServerKind::Ox).unwrap();
    run(server.client_addr(), "role grant app --path /app --permissions r");
    let file = folder.path().join("version-2/oxkeeper.events");
    eventually(|| std::fs::read_to_string(&file).is_ok_and(|text| text.contains("role app")));
    // Dropping a server kills it.
    drop(server);
    let server = options.start(ServerKind::Ox).unwrap();
    let text = run(server.client_addr(), "events");
    assert_eq!(text.matches("start: Started").count(), 2, "{text}");
    assert_eq!(text.matches("granted r on /app").count(), 1, "{text}");
}

#[test]
fn a_crash_and_a_clean_stop_are_told_apart() {
    let mut cluster = Cluster::start_with(false, SETTINGS);
    for (signal, count) in [(Signal::KILL, 0), (Signal::TERM, 1)] {
        cluster.stop(1, signal);
        cluster.launch(1, 3);
        cluster.settle(1);
        let text = cluster.administer(1, "events");
        assert_eq!(text.matches("role: Stopped on request").count(), count, "{text}");
        assert_eq!(text.matches("it has crashed").count(), 1, "{text}");
    }
}
