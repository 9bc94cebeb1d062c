use std::time::{Duration, Instant};

use proto::{EventKind, OpCode, Zxid};
use testkit::client::{Client, Hello, request};
use testkit::poll::wait_until;

use crate::common::Running;
use crate::common::history::{EPHEMERAL, bob, create_part, private, restart, set_acl};

const ON: &str = "oxkeeper.watchReplay=true";

/// The lists are data, exist, child, persistent and recursive; paths are separated by spaces.
fn watches(seen: Zxid, lists: [&str; 5]) -> Vec<u8> {
    request::set_watches(
        seen.0,
        &lists.map(|list| list.split_whitespace().map(Into::into).collect()),
    )
}

/// Sends the batches and a read in one packet. Returns the events before the first reply.
fn restore(client: &mut Client, batches: &[Vec<u8>]) -> Vec<String> {
    let read = request::path_watch(Some("/"), false);
    let requests = batches.iter().map(|body| (OpCode::SetWatches2, &body[..]));
    client.send_all(requests.chain([(OpCode::Exists, &read[..])])).unwrap();
    client.receive_reply().unwrap();
    let first = events(client);
    batches.iter().for_each(|_| drop(client.receive_reply().unwrap()));
    assert_eq!(events(client), [""; 0]);
    first
}

fn events(client: &mut Client) -> Vec<String> {
    let events = client.events().into_iter().map(|it| it.event);
    events.map(|it| format!("{:?} {}", EventKind::from_code(it.kind).unwrap(), it.path)).collect()
}

#[test]
fn missed_events_come_first_in_order_and_once() {
    let mut server = Running::start(&[ON], "");
    let mut writer = bob(&server);
    writer.multi(&["/r", "/p"].map(create_part)).unwrap();
    let seen = writer.last_zxid();
    writer.set_data("/p", b"", -1).unwrap();
    writer.multi(&["/r/a", "/p/a", "/other"].map(create_part)).unwrap();
    writer.create_with_acl("/r/secret", b"", &private(), 0).unwrap();
    writer.create("/r/e", b"", EPHEMERAL).unwrap();
    writer.set_data("/p", b"", -1).unwrap();
    writer.close_session().unwrap();
    let batches =
        [watches(seen, ["", "", "", "", "/r"]), watches(seen, ["/p", "", "/p", "/p", ""])];
    let expected = [
        "NodeDataChanged /p",
        "NodeCreated /r/a",
        "NodeChildrenChanged /p",
        "NodeCreated /r/e",
        "NodeDataChanged /p",
        "NodeDeleted /r/e",
    ];
    assert_eq!(restore(&mut server.connect(), &batches), expected);
    restart(&mut server);
    let mut client = server.connect();
    assert_eq!(restore(&mut client, &batches), expected);
    client.delete("/r/a", -1).unwrap();
    assert_eq!(events(&mut client), ["NodeDeleted /r/a"]);
    assert_eq!(server.value("mntr", "zk_watch_replays_skipped"), "0");
}

#[test]
fn only_names_that_the_client_could_list_then_and_now_are_replayed() {
    let mut server = Running::start(&[ON], "");
    let mut owner = bob(&server);
    owner.create("/r", b"", 0).unwrap();
    let seen = owner.last_zxid();
    owner.create_with_acl("/r/vault", b"", &private(), 0).unwrap();
    owner.create("/r/vault/open", b"", 0).unwrap();
    for parent in ["/r/closed", "/r/deleted", "/r/recreated", "/r/reopened"] {
        owner.multi(&[parent, &format!("{parent}/name")].map(create_part)).unwrap();
        set_acl(&mut owner, parent, &private());
        owner.delete(&format!("{parent}/name"), -1).unwrap();
    }
    owner.delete("/r/deleted", -1).unwrap();
    owner.delete("/r/recreated", -1).unwrap();
    owner.create("/r/recreated", b"", 0).unwrap();
    set_acl(&mut owner, "/r/reopened", &request::open_acl());
    let subtree = [watches(seen, ["", "", "", "", "/r"])];
    let named = [watches(seen, ["/r/deleted", "", "", "/r/closed", "/r/vault/open"])];
    for _ in ["from memory", "from the files"] {
        let listed = ["/r/reopened", "/r/reopened/name", "/r/recreated"];
        let created = listed.map(|path| format!("NodeCreated {path}"));
        assert_eq!(restore(&mut server.connect(), &subtree), created);
        assert_eq!(restore(&mut bob(&server), &subtree).len(), 17);
        // The second is what any watch on a missing node gets.
        let expected = ["NodeCreated /r/vault/open", "NodeDeleted /r/deleted"];
        assert_eq!(restore(&mut server.connect(), &named), expected);
        restart(&mut server);
    }
}

#[test]
fn without_the_setting_or_the_history_nothing_is_replayed() {
    for (lines, skipped) in [(&[][..], "0"), (&[ON][..], "1")] {
        let mut server = Running::start(lines, "");
        server.connect().create("/a", b"", 0).unwrap();
        if !lines.is_empty() {
            restart(&mut server);
            std::fs::remove_file(server.folder().join("data/version-2/log.1")).unwrap();
        }
        let mut client = server.connect();
        assert_eq!(restore(&mut client, &[watches(Zxid(1), ["", "", "", "", "/"])]), [""; 0]);
        client.delete("/a", -1).unwrap();
        assert_eq!(events(&mut client), ["NodeDeleted /a"]);
        assert_eq!(server.value("mntr", "zk_watch_replays_skipped"), skipped);
    }
}

#[test]
fn pings_confirm_the_events_of_an_idle_client() {
    let server = Running::start(&[ON], "");
    let timeout = Duration::from_secs(4);
    let mut client = Client::connect(server.address(), &Hello::with_timeout_ms(4000)).unwrap();
    let batches = [watches(Zxid(1), ["", "", "", "", "/"])];
    restore(&mut client, &batches);
    client.create("/received", b"", 0).unwrap();
    client.ping().unwrap();
    let marked = Instant::now();
    while marked.elapsed() < timeout + timeout / 10 {
        std::thread::sleep(timeout / 20);
        client.ping().unwrap();
    }
    client.ping().unwrap();
    let hello = Hello::resume(client.greeting());
    client.disconnect();
    server.connect().create("/missed", b"", 0).unwrap();
    let mut client = Client::connect(server.address(), &hello).unwrap();
    assert_eq!(restore(&mut client, &batches), ["NodeCreated /missed"]);
}

#[test]
fn a_connection_that_closes_during_its_replay_leaves_no_watch() {
    let server = Running::start(&[ON], "");
    let mut client = server.connect();
    client.send(OpCode::SetWatches2, &watches(Zxid(1), ["", "", "", "", "/"])).unwrap();
    client.disconnect();
    wait_until("the replay", || server.value("mntr", "zk_watch_replays\t") == "1");
    wait_until("no watch", || server.value("mntr", "zk_watch_count") == "0");
}
