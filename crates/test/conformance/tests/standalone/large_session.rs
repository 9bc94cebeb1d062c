//! A session has more ephemeral nodes than one record can name. Its end must stop no server.

use std::time::Duration;

use proto::CreateMode;
use testkit::client::{Client, Hello};
use testkit::java::{ServerKind, ServerOptions, skip};
use testkit::process::Error;

/// ZOOKEEPER-4306: the log became unreadable, and no server started again.
#[test]
fn every_server_starts_behind_the_end_of_a_large_session() {
    let folder = tempfile::tempdir().unwrap();
    let options =
        ServerOptions::new().data_dir(folder.path()).property("jute.maxbuffer", 4096).clone();
    let mut server = options.start(ServerKind::Ox).unwrap();
    let mut client = Client::connect(server.client_addr(), &Hello::default()).unwrap();
    let name = "n".repeat(100);
    for n in 0..100 {
        client.create(&format!("/{name}{n}"), b"", CreateMode::Ephemeral as i32).unwrap();
    }
    client.close_session().unwrap();
    server.kill();
    for kind in [ServerKind::Ox, ServerKind::Java] {
        let mut server = match options.start(kind) {
            Err(why @ Error::PeerMissing { .. }) => {
                return skip("every_server_starts_behind_the_end_of_a_large_session", &why);
            }
            started => started.unwrap(),
        };
        let mut client = Client::connect(server.client_addr(), &Hello::default()).unwrap();
        assert_eq!(client.get_children("/", false).unwrap(), ["zookeeper"], "{kind:?}");
        server.terminate(Duration::from_secs(20)).unwrap();
    }
}
