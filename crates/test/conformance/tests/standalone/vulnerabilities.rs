//! Vulnerabilities of Apache ZooKeeper that show only in a whole process; see
//! `docs/development/regressions.md`.

use std::io::Write as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use proto::{Acl, ErrorCode, Id, OpCode, perms};
use testkit::client::{Client, Error, Hello, request};
use testkit::java::{ServerKind, ServerOptions, ox_binary, skip};
use testkit::process::{self, ServerProcess};

fn connect(server: &ServerProcess) -> Client {
    Client::connect(server.client_addr(), &Hello::default()).unwrap()
}

/// Stops the server, so that its log is complete.
fn final_output(mut server: ServerProcess) -> String {
    server.terminate(Duration::from_secs(60)).unwrap();
    server.output()
}

/// CVE-2016-5017
#[test]
fn the_shell_takes_a_long_command() {
    let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
    let data = "x".repeat(20_000);
    let mut shell = Command::new(ox_binary().unwrap());
    shell.args(["cli", "-server", &server.connect_string(), "create", "/long", &data]);
    assert!(shell.output().unwrap().status.success());
    assert_eq!(connect(&server).get_data("/long", false).unwrap().0, data.as_bytes());
}

/// CVE-2026-79993
#[test]
fn delete_container_from_a_client_closes_its_connection() {
    for kind in [ServerKind::Ox, ServerKind::Java] {
        let server = match ServerOptions::new().start(kind) {
            Err(why @ process::Error::PeerMissing { .. }) => {
                return skip("delete_container_from_a_client_closes_its_connection", &why);
            }
            started => started.unwrap(),
        };
        let mut client = connect(&server);
        client.create("/plain", b"", 0).unwrap();
        let body = request::path(Some("/plain"));
        client.send(OpCode::DeleteContainer, &body).unwrap();
        let answer = client.receive();
        assert!(matches!(answer, Err(Error::Closed | Error::Socket(_))), "{kind}: {answer:?}");
        let part = request::Part::new(OpCode::DeleteContainer, body);
        assert!(connect(&server).multi(&[part]).is_err(), "{kind}");
        assert!(connect(&server).exists("/plain", false).unwrap().is_some(), "{kind}");
    }
}

/// CVE-2026-84439
#[test]
fn a_client_cannot_add_fields_to_the_audit_log() {
    let server = ServerOptions::new().config("audit.enable", true).start(ServerKind::Ox).unwrap();
    let mut client = connect(&server);
    client.auth("digest", b"eve\tforged=user:password").unwrap();
    let acl = [Acl { perms: perms::ALL, id: Id::new("digest", "eve\tforged=acl:hash") }];
    client.create("/a", b"", 0).unwrap();
    client.call(OpCode::SetAcl, &request::set_acl(Some("/a"), Some(&acl), -1)).unwrap();
    let log = final_output(server);
    assert!(log.contains("user=eve\\tforged=user") && log.contains("eve\\tforged=acl"), "{log}");
    assert!(!log.contains("\tforged"), "{log}");
}

/// CVE-2026-84501
#[test]
fn a_client_cannot_add_lines_to_the_log() {
    let options = ServerOptions::new()
        .config("authProvider.1", "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider")
        .config("ensembleAuthName", "ours");
    let server = options.start(ServerKind::Ox).unwrap();
    assert!(connect(&server).auth("ensemble", b"other\nforged\rforged").is_err());
    assert!(connect(&server).auth("scheme\nforged\rforged", b"").is_err());
    let log = final_output(server);
    assert!(log.contains("another ensemble") && log.contains("Authentication failed"), "{log}");
    assert!(!log.contains("\nforged") && !log.contains("\rforged"), "{log}");
}

/// CVE-2026-100252
#[test]
fn a_sasl_client_does_not_get_the_identity_that_it_claims() {
    let folder = tempfile::tempdir().unwrap();
    let logins = folder.path().join("jaas.conf");
    let module = "org.apache.zookeeper.server.auth.DigestLoginModule";
    std::fs::write(&logins, format!(r#"Server {{ {module} required "user_eve@OTHER"="pw"; }};"#))
        .unwrap();
    let options = ServerOptions::new()
        .property("java.security.auth.login.config", logins.display())
        .config("authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
        .config("superUser", "root");
    let server = options.start(ServerKind::Ox).unwrap();
    for (path, owner) in [("/eve", "eve@OTHER"), ("/root", "root")] {
        let acl = [Acl { perms: perms::ALL, id: Id::new("sasl", owner) }];
        connect(&server).create_with_acl(path, b"", &acl, 0).unwrap();
    }
    let mut eve = connect(&server);
    let challenge = eve.ask(OpCode::Sasl, &request::sasl(Some(b""))).unwrap().body;
    let challenge = String::from_utf8_lossy(&challenge[4..]);
    let nonce = challenge.split("nonce=\"").nth(1).unwrap().split('"').next().unwrap();
    let token = digest_response("eve@OTHER", "pw", nonce, "root");
    eve.ask(OpCode::Sasl, &request::sasl(Some(token.as_bytes()))).unwrap();
    eve.get_data("/eve", false).unwrap();
    assert_eq!(eve.get_data("/root", false).unwrap_err().code(), Some(ErrorCode::NoAuth));
}

/// RFC 2831, 2.1.2. Our own client never claims another identity.
fn digest_response(user: &str, password: &str, nonce: &str, claimed: &str) -> String {
    let (realm, uri) = ("zk-sasl-md5", "zookeeper/zk-sasl-md5");
    let hex =
        |input: &[u8]| md5(input).iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let known = md5(format!("{user}:{realm}:{password}").as_bytes());
    let secret = hex(&[known, format!(":{nonce}:c:{claimed}").into_bytes()].concat());
    let target = hex(format!("AUTHENTICATE:{uri}").as_bytes());
    let response = hex(format!("{secret}:{nonce}:00000001:c:auth:{target}").as_bytes());
    format!(
        "username=\"{user}\",realm=\"{realm}\",nonce=\"{nonce}\",nc=00000001,cnonce=\"c\",\
         digest-uri=\"{uri}\",response={response},qop=auth,authzid=\"{claimed}\""
    )
}

fn md5(input: &[u8]) -> Vec<u8> {
    let mut openssl = Command::new("openssl");
    openssl.args(["dgst", "-md5", "-binary"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = openssl.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input).unwrap();
    child.wait_with_output().unwrap().stdout
}

/// CVE-2026-100300
#[test]
fn invalid_quota_nodes_stop_neither_the_server_nor_its_restart() {
    let mut server =
        ServerOptions::new().config("enforceQuota", true).start(ServerKind::Ox).unwrap();
    let mut client = connect(&server);
    let (min, max) = (i64::MIN, i64::MAX);
    let extremes = [format!("count={max},bytes={max}"), format!("count={min},bytes={min}")];
    let texts = ["", "=", "count=x,bytes=y", "count=99999999999999999999", "\u{fffd};,"];
    let texts = texts.into_iter().chain(extremes.iter().map(String::as_str));
    for (number, text) in texts.enumerate() {
        let top = format!("/q{number}");
        client.create(&top, b"", 0).unwrap();
        client.create(&format!("/zookeeper/quota{top}"), b"", 0).unwrap();
        for name in ["zookeeper_limits", "zookeeper_stats"] {
            let path = format!("/zookeeper/quota{top}/{name}");
            client.create(&path, b"", 0).unwrap();
            client.set_data(&path, text.as_bytes(), -1).unwrap();
        }
        match client.create(&format!("{top}/child"), b"data", 0) {
            Ok(child) => client.delete(&child, -1).unwrap(),
            Err(error) => assert!(matches!(error, Error::Refused(_)), "{text}: {error}"),
        }
    }
    for name in ["zookeeper_limits", "zookeeper_stats"] {
        client.create(&format!("/zookeeper/quota/{name}"), b"x", 0).unwrap();
    }
    // The first restart replays the log, and the second loads a snapshot.
    for path in ["/first", "/second"] {
        server.kill();
        server.start_again().unwrap();
        connect(&server).create(path, b"", 0).unwrap();
    }
}
