//! A full disk: no write is acknowledged that is not durable, and the server recovers.

use std::time::Duration;

use testkit::client::{Client, Error, Hello};
use testkit::java::{ServerKind, ServerOptions, skip};
use testkit::process;

const NODES: usize = 100;
/// How long a write may be unanswered until it counts as not confirmed.
const SILENCE: Duration = Duration::from_secs(2);

#[test]
fn a_full_disk_confirms_no_write_and_loses_none() {
    let mut server = match ServerOptions::new().start(ServerKind::Ox) {
        Ok(server) => server,
        Err(why @ process::Error::PeerMissing { .. }) => {
            return skip("a_full_disk_confirms_no_write_and_loses_none", &why);
        }
        Err(other) => panic!("{other}"),
    };
    let mut writer = Client::connect(server.client_addr(), &Hello::default()).unwrap();
    let mut reader = Client::connect(server.client_addr(), &Hello::default()).unwrap();
    for number in 0..NODES {
        writer.create(&format!("/n{number}"), &[b'x'; 1000], 0).unwrap();
    }

    server.set_disk_space(false).unwrap();
    writer.set_timeout(SILENCE).unwrap();
    let answer = writer.create("/late", b"", 0);
    assert!(matches!(answer, Err(Error::Silent(_))), "a write without room got {answer:?}");
    assert_eq!(reader.get_data("/n7", false).unwrap().0, [b'x'; 1000]);
    assert_eq!(server.four_letter_word("ruok").unwrap(), "imok");
    assert!(reader.exists("/late", false).unwrap().is_none(), "it is not confirmed, and not shown");

    server.set_disk_space(true).unwrap();
    testkit::poll::wait_until("the write is logged", || {
        reader.exists("/late", false).unwrap().is_some()
    });
    reader.create("/later", b"", 0).unwrap();

    server.kill();
    server.start_again().unwrap();
    let mut reader = Client::connect(server.client_addr(), &Hello::default()).unwrap();
    let mut nodes = reader.get_children("/", false).unwrap();
    nodes.retain(|name| name != "zookeeper");
    assert_eq!(nodes.len(), NODES + 2, "{nodes:?}");
}

/// ZOOKEEPER-2785: under load nothing was read from clients that had not authenticated yet, and
/// they never did. Here nothing else gets through, because no write is finished without room.
#[test]
fn zk2785_a_login_waits_for_nobody() {
    let folder = tempfile::tempdir().unwrap();
    let logins = folder.path().join("jaas.conf");
    let module = "org.apache.zookeeper.server.auth.DigestLoginModule";
    let text = format!(r#"Server {{ {module} required user_bob="bobsecret"; }};"#);
    std::fs::write(&logins, text).unwrap();
    let options = ServerOptions::new()
        .property("java.security.auth.login.config", logins.display())
        .property("zookeeper.request_throttle_max_requests", 1)
        .property("zookeeper.connection_throttle_tokens", 3)
        .property("zookeeper.connection_throttle_fill_time", i32::MAX)
        .config("globalOutstandingLimit", 1);
    let server = match options.start(ServerKind::Ox) {
        Ok(server) => server,
        Err(why @ process::Error::PeerMissing { .. }) => {
            return skip("zk2785_a_login_waits_for_nobody", &why);
        }
        Err(other) => panic!("{other}"),
    };
    let connect = || Client::connect(server.client_addr(), &Hello::default());
    let [mut writer, mut reader, mut bob] = [(); 3].map(|()| connect().unwrap());
    assert!(connect().is_err(), "there are no tokens left");

    server.set_disk_space(false).unwrap();
    writer.set_timeout(SILENCE).unwrap();
    assert!(matches!(writer.create("/late", b"", 0), Err(Error::Silent(_))));
    reader.set_timeout(SILENCE).unwrap();
    assert!(matches!(reader.get_data("/", false), Err(Error::Silent(_))), "it stands in line");
    assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
    server.set_disk_space(true).unwrap();
    assert_eq!(reader.receive_reply().unwrap().header.err, 0);
}
