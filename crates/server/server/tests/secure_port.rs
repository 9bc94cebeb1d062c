//! The TLS client port and x509 authentication.

use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use admin::AdminServer;
use client::{Acl, AclList, Client, ErrorCode, Id, Options, perms};
use config::{Config, ExitCode, SystemProperties};
use server::{Server, Version};
use testkit::http::get;
use testkit::keys::{Keys, PASSWORD};
use testkit::poll::wait_until;
use tls::rustls::ClientConfig;
use tls::{Family, Settings, client_config};

use crate::common::Running;

const NETTY: &str = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory";
const ME: &str = "CN=client,O=Oxkeeper";

/// A server with a plain and a secure port, and these lines.
fn start(keys: &Keys, lines: &[&str]) -> Running {
    keys.pkcs12("server", &[]).unwrap();
    let own = [
        NETTY.to_owned(),
        "secureClientPort=0".to_owned(),
        "secureClientPortAddress=127.0.0.1".to_owned(),
        format!("ssl.keyStore.location={}", keys.text("server.p12")),
        format!("ssl.keyStore.password={PASSWORD}"),
        format!("ssl.trustStore.location={}", keys.text("ca.pem")),
    ];
    let own: Vec<&str> = own.iter().map(String::as_str).collect();
    Running::start(&[&own, lines].concat(), "")
}

fn secure_address(server: &Running) -> SocketAddr {
    server.server().secure_address().unwrap()
}

/// The TLS configuration of a client with this key.
fn tls(keys: &Keys, name: &str) -> Arc<ClientConfig> {
    let (own, trust) = (keys.text(&format!("{name}.pem")), keys.text("ca.pem"));
    let value = |name: &str| match name {
        "zookeeper.ssl.keyStore.location" => Some(&*own),
        "zookeeper.ssl.trustStore.location" => Some(&*trust),
        _ => None,
    };
    client_config(&Settings::read(Family::Clients, value).unwrap()).unwrap()
}

async fn connect(keys: &Keys, name: &str, address: SocketAddr) -> Result<Client, client::Error> {
    let options = Options::new().session_timeout(Duration::from_secs(4)).tls(tls(keys, name));
    options.connect(&address.to_string()).await
}

#[tokio::test]
async fn a_client_is_who_its_certificate_says() {
    let Some(keys) = Keys::for_test("a_client_is_who_its_certificate_says") else { return };
    keys.issue("boss", "/O=Oxkeeper/CN=boss", &[]).unwrap();
    let boss = "X509AuthenticationProvider.superUser=CN=boss,O=Oxkeeper";
    let server = start(&keys, &[boss]);
    let client = connect(&keys, "client", secure_address(&server)).await.unwrap();
    let who = client.who_am_i().await.unwrap();
    assert!(who.contains(&Id::new("x509", ME)), "{who:?}");
    client.add_auth("x509", b"").await.unwrap();

    let acl = |id| AclList::from(vec![Acl { perms: perms::ALL, id }]);
    client.create("/mine", client::NewNode::from("x").acl(acl(Id::new("auth", "")))).await.unwrap();
    assert_eq!(client.acl("/mine").await.unwrap().0, acl(Id::new("x509", ME)));
    let plain = Client::connect(&server.address().to_string()).await.unwrap();
    assert_eq!(plain.get("/mine").await.unwrap_err().code(), ErrorCode::NoAuth);
    assert!(plain.add_auth("x509", b"").await.is_err());
    let boss = connect(&keys, "boss", secure_address(&server)).await.unwrap();
    assert_eq!(boss.get("/mine").await.unwrap().0.bytes(), Some(&b"x"[..]));

    let port = secure_address(&server).port();
    assert!(server.word("conf").contains(&format!("\nsecureClientPort={port}\n")));
    let admin = server.server().admin_address().unwrap();
    let shown = get(admin, "/commands/connections").json();
    assert_eq!(shown["secure_connections"].as_array().unwrap().len(), 2);
    // Each port lists only its own connections.
    let session = format!("sid={},", client.session().id);
    assert!(!server.word("cons").contains(&session));
    let (port, timeout) = (secure_address(&server).port(), Duration::from_secs(10));
    let asked = net::ask_word_tls("localhost", port, "cons", timeout, tls(&keys, "boss"));
    assert!(asked.unwrap().contains(&session));
}

/// More than a record, more than a buffer, in both directions, and in order.
#[tokio::test]
async fn what_is_large_comes_through_whole() {
    let Some(keys) = Keys::for_test("what_is_large_comes_through_whole") else { return };
    let server = start(&keys, &[]);
    // Made first: the client sends no pings while this thread is busy.
    let make = |seed: usize| (0..900_000).map(|at| (at * 31 + at / 977 + seed) as u8).collect();
    let large: Vec<Vec<u8>> = (0..8).map(make).collect();
    let client = connect(&keys, "client", secure_address(&server)).await.unwrap();
    let sets: Vec<_> =
        (0..8).map(|seed| client.create(&format!("/n{seed}"), &large[seed][..])).collect();
    for set in sets {
        set.await.unwrap();
    }
    let gets: Vec<_> = (0..8).map(|seed| client.get(&format!("/n{seed}"))).collect();
    for (seed, get) in gets.into_iter().enumerate() {
        assert!(get.await.unwrap().0.bytes() == Some(&large[seed][..]), "node {seed}");
    }
}

#[tokio::test]
async fn failed_handshakes_are_counted_and_closed() {
    let Some(keys) = Keys::for_test("failed_handshakes_are_counted_and_closed") else { return };
    let others = Keys::make().unwrap();
    std::fs::copy(others.path("client.pem"), keys.path("stranger.pem")).unwrap();
    let server = start(&keys, &[]);
    let address = secure_address(&server);
    let error = connect(&keys, "stranger", address).await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::ConnectionLoss);
    assert!(error.detail().unwrap().contains("received fatal alert"), "{error}");
    // Plain text at the wrong port.
    let plain = Options::new().session_timeout(Duration::from_secs(1));
    assert!(plain.connect(&address.to_string()).await.is_err());
    let admin = server.server().admin_address().unwrap();
    let count = |name: &str| get(admin, "/commands/monitor").json()[name].as_i64().unwrap();
    assert!(count("unsuccessful_handshake") >= 2);
    wait_until("both counters agree", || {
        count("unsuccessful_handshake") == count("auth_failed_count")
    });
    wait_until("nobody is left at the door", || count("outstanding_tls_handshake") == 0);
}

#[tokio::test]
async fn a_certificate_may_have_to_be_for_the_clients_address() {
    let test = "a_certificate_may_have_to_be_for_the_clients_address";
    let Some(keys) = Keys::for_test(test) else { return };
    keys.issue("here", "/CN=here", &["subjectAltName=IP:127.0.0.1"]).unwrap();
    keys.issue("elsewhere", "/CN=elsewhere", &["subjectAltName=IP:127.0.0.2"]).unwrap();
    let server = start(&keys, &["fips-mode=false", "ssl.clientHostnameVerification=true"]);
    let address = secure_address(&server);
    connect(&keys, "here", address).await.unwrap().create("/a", "").await.unwrap();
    let error = connect(&keys, "elsewhere", address).await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::ConnectionLoss);
    let admin = server.server().admin_address().unwrap();
    assert!(get(admin, "/commands/monitor").json()["unsuccessful_handshake"].as_i64() > Some(0));
}

#[tokio::test]
async fn one_port_speaks_both() {
    let Some(keys) = Keys::for_test("one_port_speaks_both") else { return };
    let server = start(&keys, &["client.portUnification=true"]);
    let secure = connect(&keys, "client", server.address()).await.unwrap();
    let plain = Client::connect(&server.address().to_string()).await.unwrap();
    secure.create("/a", "").await.unwrap();
    plain.get("/a").await.unwrap();
    assert_eq!(server.word("ruok"), "imok");
    let admin = server.server().admin_address().unwrap();
    assert_eq!(get(admin, "/commands/monitor").json()["outstanding_tls_handshake"], 0);
    // The plain client and the four-letter word.
    assert_eq!(get(admin, "/commands/monitor").json()["non_mtls_local_conn_count"], 2);
}

#[tokio::test]
async fn handshakes_above_the_limit_are_rejected() {
    let Some(keys) = Keys::for_test("handshakes_above_the_limit_are_rejected") else { return };
    let server = start(&keys, &["netty.server.outstandingHandshake.limit=1"]);
    let address = secure_address(&server);
    let silent = TcpStream::connect(address).unwrap();
    let admin = server.server().admin_address().unwrap();
    let count = |name: &str| get(admin, "/commands/monitor").json()[name].as_i64().unwrap();
    wait_until("somebody is at the door", || count("outstanding_tls_handshake") == 1);
    assert!(connect(&keys, "client", address).await.is_err());
    assert!(count("tls_handshake_exceeded") > 0);
    drop(silent);
    wait_until("nobody is at the door", || count("outstanding_tls_handshake") == 0);
    connect(&keys, "client", address).await.unwrap();
}

#[tokio::test]
async fn changed_keys_are_taken_up() {
    let Some(keys) = Keys::for_test("changed_keys_are_taken_up") else { return };
    let server = start(&keys, &["client.certReload=true"]);
    let address = secure_address(&server);
    let before = connect(&keys, "client", address).await.unwrap();
    // A certificate from an untrusted CA.
    let others = Keys::make().unwrap();
    others.pkcs12("server", &[]).unwrap();
    for name in ["ca.pem", "server.p12"] {
        std::fs::copy(others.path(name), keys.path(name)).unwrap();
    }
    for _ in 0..20 {
        if connect(&others, "client", address).await.is_ok() {
            before.create("/still-here", "").await.unwrap();
            return;
        }
    }
    panic!("the server shows its old key");
}

#[test]
fn a_store_that_cannot_be_used_stops_the_start() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("zoo.cfg");
    let lines = format!(
        "dataDir={}\nsecureClientPort=0\n{NETTY}\nssl.keyStore.location=/no/such.pem\n",
        folder.path().join("data").display()
    );
    std::fs::write(&path, lines).unwrap();
    let config = Config::from_file(&path, &SystemProperties::new(None, None, [])).unwrap();
    let version = Version { name: "test".into(), built: "today".into() };
    let Err(error) = Server::start(config, version, AdminServer::start, |_| ()) else {
        panic!("it started")
    };
    assert_eq!(error.exit_code(), ExitCode::InvalidInvocation);
    let text = error.to_string();
    assert!(
        text.starts_with("cannot set up client TLS: /no/such.pem (zookeeper.ssl.keyStore"),
        "{text}"
    );
}
