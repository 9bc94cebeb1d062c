//! What a service needs beyond single requests.

use std::sync::{Arc, Mutex};

use oxkeeper_client::{Acl, AclList, Client, ErrorCode, Id, NewNode, Op, Options};
use proto::perms;
use testkit::java::{ServerKind, ServerOptions};
use testkit::process::ServerProcess;
use tracing_subscriber::util::SubscriberInitExt;

async fn start() -> (ServerProcess, Client) {
    let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
    let client = Client::connect(&server.connect_string()).await.unwrap();
    (server, client)
}

#[tokio::test]
async fn concurrent_updates_lose_nothing() {
    let (_server, client) = start().await;
    client.create("/list", "").await.unwrap();
    let append = |byte: u8| client.update("/list", move |old| Some([old, &[byte]].concat()));
    let (a, b, c) = tokio::join!(append(1), append(2), append(3));
    assert!([a, b, c].iter().all(|written| matches!(written, Ok(Some(_)))));
    assert_eq!(client.update("/list", |_| None).await.unwrap(), None);
    let mut list = client.get("/list").await.unwrap().0.bytes().unwrap().to_vec();
    list.sort_unstable();
    assert_eq!(list, [1, 2, 3]);
    assert_eq!(client.update("/none", |_| None).await.unwrap_err().code(), ErrorCode::NoNode);
}

#[tokio::test]
async fn an_update_notices_a_node_that_was_replaced() {
    let (_server, client) = start().await;
    client.create("/n", "old").await.unwrap();
    let mut replacement = None;
    let append = |old: &[u8]| {
        let replace = [
            Op::Delete { path: "/n", version: None },
            Op::Create { path: "/n", node: "new".into() },
        ];
        // It is sent at once, and so before the update's write.
        replacement.get_or_insert_with(|| client.multi(&replace));
        Some([old, b"+"].concat())
    };
    client.update("/n", append).await.unwrap();
    assert_eq!(client.get("/n").await.unwrap().0.bytes(), Some(&b"new+"[..]));
}

#[tokio::test]
async fn a_recursive_delete_needs_to_read_only_parents() {
    let (_server, client) = start().await;
    let unreadable = Acl { perms: perms::ALL & !perms::READ, id: Id::new("world", "anyone") };
    for path in ["/leaf", "/parent"] {
        client
            .create(path, NewNode::from("").acl(AclList::from(vec![unreadable.clone()])))
            .await
            .unwrap();
    }
    client.create("/parent/child", "").await.unwrap();
    assert_eq!(client.delete_recursive("/leaf").await.unwrap(), 1);
    assert_eq!(client.delete_recursive("/parent").await.unwrap_err().code(), ErrorCode::NoAuth);
}

#[tokio::test]
async fn a_recursive_delete_takes_its_subtree_only() {
    let (_server, client) = start().await;
    let parents = (0..700).flat_map(|n| [format!("/a/{n}"), format!("/a/{n}/leaf")]);
    let paths = ["/a", "/ab"].map(str::to_owned).into_iter().chain(parents);
    for created in Vec::from_iter(paths.map(|path| client.create(&path, ""))) {
        created.await.unwrap();
    }
    assert_eq!(client.delete_recursive("/a").await.unwrap(), 1401);
    assert_eq!(client.delete_recursive("/a").await.unwrap(), 0);
    for path in ["/", "/zookeeper", "ab"] {
        let refusal = client.delete_recursive(path).await.unwrap_err();
        assert_eq!(refusal.code(), ErrorCode::BadArguments, "{path}");
    }
    assert_eq!(client.children("/").await.unwrap().len(), 2);
    client.create("/ab/child", NewNode::from("")).await.unwrap();
    client.set_acl("/ab", &AclList::read_only(), None).await.unwrap();
    assert_eq!(client.delete_recursive("/ab").await.unwrap_err().code(), ErrorCode::NoAuth);
}

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn a_login_precedes_the_first_request_and_stays_out_of_the_log() {
    let (mut server, _) = start().await;
    let log = Log::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt().with_max_level(tracing::Level::TRACE);
    let _guard = subscriber.with_writer(move || writer.clone()).finish().set_default();
    let options = Options::new().digest_login("alice", "hunter2");
    assert!(!format!("{options:?}").contains("hunter2"));
    let (client, _) = options.open(&server.connect_string()).unwrap();
    assert!(client.who_am_i().await.unwrap().contains(&Id::new("digest", "alice")));
    server.kill();
    let text = || String::from_utf8(log.0.lock().unwrap().clone()).unwrap();
    let has_failed = async || text().contains("connection failed");
    testkit::poll::wait_until_async("the failure is reported", has_failed).await;
    let text = text();
    assert!(text.contains("connected") && text.contains(&server.connect_string()), "{text}");
    assert!(!text.contains("hunter2"), "{text}");
}

#[cfg(feature = "tls")]
#[tokio::test]
async fn a_tls_folder_is_read_for_each_connection() {
    use std::fs;

    let dir = tempfile::tempdir().unwrap();
    let tls = |line: &str| {
        let mut command = std::process::Command::new(testkit::java::ox_binary().unwrap());
        let output = command.arg("tls").args(line.split(' ')).current_dir(&dir).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    tls("init --hosts localhost certs");
    tls("issue --clients other certs");
    let folder = |name: &str| dir.path().join("certs").join(name);
    let refusal = Options::new().tls_dir(folder("missing")).unwrap_err();
    assert!(refusal.to_string().contains("missing/ca.crt"), "{refusal}");
    let port = testkit::process::free_port().unwrap();
    let _server = ServerOptions::new()
        .config("secureClientPort", port)
        .config("secureClientPortAddress", "127.0.0.1")
        .config("client.portUnification", true)
        .config("oxkeeper.tls.dir", folder("localhost").display())
        .start(ServerKind::Ox)
        .unwrap();
    let options = Options::new().tls_dir(folder("client")).unwrap();
    // After the first step the key does not fit the certificate.
    for (renewed, name) in [("tls.key", "CN=client"), ("tls.crt", "CN=other")] {
        fs::copy(folder("other").join(renewed), folder("client").join(renewed)).unwrap();
        let client = options.clone().connect(&format!("localhost:{port}")).await.unwrap();
        assert!(client.who_am_i().await.unwrap().contains(&Id::new("x509", name)), "{name}");
    }
}
