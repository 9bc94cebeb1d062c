//! Limits of tenants. Times are only ever checked from below: a slow machine cannot fail them.

use std::time::{Duration, Instant};

use proto::{ErrorCode, OpCode, perms, xid};
use testkit::client::request::{self, Part};
use testkit::client::{Client, Error, Hello};
use testkit::java::{ServerKind, ServerOptions};

use crate::{Fixture, TIMEOUT, eventually};

const NODE: &str = "/zookeeper/limits";
const EPHEMERAL: i32 = 1;
const OVER_LIMIT: Option<ErrorCode> = Some(ErrorCode::SystemError);

impl Fixture {
    pub fn client(&self) -> Client {
        self.client_with_timeout(60_000).unwrap()
    }

    pub fn user(&self, credentials: &str) -> Client {
        let mut client = self.client();
        client.auth("digest", credentials.as_bytes()).unwrap();
        client
    }

    /// Its super user is `root:secret`.
    pub fn with_super_user(options: ServerOptions) -> Self {
        let options = options.config(
            "DigestAuthenticationProvider.superDigest",
            "root:J1scEM42CKaLPP5+ElgpgGsuONg=",
        );
        Fixture {
            server: options.start(ServerKind::Ox).unwrap(),
            dir: tempfile::tempdir().unwrap(),
        }
    }

    /// From now on the commands need a login, like those of another account.
    pub fn remove_token(&self) {
        std::fs::remove_file(self.server.folder().join("data/version-2/oxkeeper.token")).unwrap();
    }

    fn client_with_timeout(&self, timeout_ms: i32) -> Result<Client, Error> {
        let hello = Hello::with_timeout_ms(timeout_ms);
        let mut client = Client::connect(self.server.client_addr(), &hello)?;
        client.set_timeout(TIMEOUT)?;
        Ok(client)
    }

    fn metric(&self, name: &str) -> u64 {
        let all = self.server.four_letter_word("mntr").unwrap();
        all.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim().parse().unwrap()
    }
}

fn code<T>(result: Result<T, Error>) -> Option<ErrorCode> {
    result.err().map(|error| error.code().expect("an answer"))
}

fn set_data(path: &str, bytes: usize) -> Vec<u8> {
    request::set_data(Some(path), Some(&vec![0; bytes]), -1)
}

fn create_part(path: &str, flags: i32) -> Part {
    Part::new(OpCode::Create, request::create(Some(path), None, Some(&request::open_acl()), flags))
}

#[test]
fn limits_are_set_merged_listed_and_removed_and_survive_a_restart() {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.run("limit list"), "no limits\n");
    fixture.run("limit set --path /app --writes 200 --reads 5");
    let merged = fixture.run("limit set --path /app --bytes 2k --reads off");
    assert_eq!(merged, "path /app: writes=200/s bytes=2048/s\n");
    fixture.run("limit set --identity digest:alice:secret --ephemerals 0");
    fixture.server.kill();
    fixture.server.start_again().unwrap();
    assert_eq!(code(fixture.user("alice:x").create("/e", b"", EPHEMERAL)), OVER_LIMIT);
    fixture.run("limit remove --path /app");
    let listed = fixture.run("limit list --json");
    assert_eq!(listed, "{\"ephemerals\":0,\"identity\":\"digest:alice\"}\n");
    fixture.fails("limit remove --path /app", 1, "path /app has no limits");
    fixture.fails("limit set --path /app --writes 0", 2, "at least 1");
    fixture.fails("limit set --address zk1 --writes 1", 1, "invalid --address");
    fixture.run("limit remove --identity digest:alice");
    assert_eq!(fixture.client().get_children("/zookeeper", false).unwrap(), ["config", "quota"]);
    fixture.user("alice:x").create("/e", b"", EPHEMERAL).unwrap();
}

#[test]
fn every_rate_delays_and_replies_keep_their_order() {
    let fixture = Fixture::new();
    let mut client = fixture.user("alice:x");
    ["/app", "/other"].iter().for_each(|path| drop(client.create(path, &[0; 1000], 0).unwrap()));
    let get = request::path_watch(Some("/other"), false);
    let parts = ["/other", "/app", "/app"].map(|it| Part::new(OpCode::SetData, set_data(it, 1000)));
    // Each is half a second's worth, of which a tenth of a second has been saved up.
    for (tenant, limit, op, body, count) in [
        ("--path /app", "--writes 100", OpCode::SetData, set_data("/app", 1), 51),
        ("--path /app", "--writes 100", OpCode::Multi, request::multi(&parts), 26),
        ("--identity alice", "--reads 100", OpCode::GetData, get.clone(), 51),
        ("--address 127.0.0.0/8", "--bytes 20000", OpCode::GetData, get, 11),
        ("--path / --yes", "--bytes 20000", OpCode::SetData, set_data("/app", 10_000), 2),
    ] {
        fixture.run(&format!("limit set {tenant} {limit}"));
        let began = Instant::now();
        for xid in client.send_all((0..count).map(|_| (op, &body[..]))).unwrap() {
            let header = client.receive_reply().unwrap().header;
            assert_eq!((header.xid, header.err), (xid, 0));
        }
        assert!(began.elapsed() > Duration::from_millis(380), "{tenant} {limit}");
        fixture.run(&format!("limit remove {tenant}"));
    }
    assert!(fixture.metric("zk_tenant_delayed_requests") > 0);
}

#[test]
fn a_delayed_client_keeps_its_session_and_is_released_when_the_limit_goes() {
    let fixture = Fixture::new();
    fixture.run("limit set --address 127.0.0.1 --bytes 1");
    let mut client = fixture.client_with_timeout(3000).unwrap();
    // It is paid for after hours.
    client.create("/mine", &[0; 20_000], EPHEMERAL).unwrap();
    let body = set_data("/mine", 100);
    let xids = client.send_all((0..3000).map(|_| (OpCode::SetData, &body[..]))).unwrap();

    // A client that says nothing more hears from the server, for longer than its timeout.
    let began = Instant::now();
    while began.elapsed() < Duration::from_secs(4) {
        assert_eq!(client.receive_reply().unwrap().header.xid, xid::PING);
    }
    // Pings overtake the delayed requests. The server's own would take minutes to be so many.
    client.send_all((0..200).map(|_| (OpCode::Ping, &[][..]))).unwrap();
    for _ in 0..200 {
        assert_eq!(client.receive_reply().unwrap().header.xid, xid::PING);
        assert!(began.elapsed() < TIMEOUT);
    }

    // The administrator comes from the limited address too.
    let mut removal = fixture.spawn("removed", "limit remove --address 127.0.0.1");
    for xid in xids {
        let header = loop {
            let header = client.receive_reply().unwrap().header;
            if header.xid != xid::PING {
                break header;
            }
            client.send(OpCode::Ping, &[]).unwrap();
        };
        assert_eq!((header.xid, header.err), (xid, 0));
    }
    assert_eq!(removal.exit_code(), Some(0));
}

#[test]
fn ephemerals_and_watches_are_refused_exactly_at_their_limit() {
    let fixture = Fixture::new();
    fixture.client().create("/app", b"", 0).unwrap();
    for (tenant, other_user) in [("--path /app", "bob:x"), ("--identity alice", "alice:y")] {
        let (mut first, mut second) = (fixture.user("alice:x"), fixture.user(other_user));
        first.create("/app/before", b"", EPHEMERAL).unwrap();
        first.exists("/app/before", true).unwrap();
        fixture.run(&format!("limit set {tenant} --ephemerals 3 --watches 2"));

        let create = request::create(Some("/app/e"), None, Some(&request::open_acl()), 3);
        second.send_all((0..4).map(|_| (OpCode::Create, &create[..]))).unwrap();
        let errors = [(); 4].map(|()| second.receive_reply().unwrap().header.err);
        assert_eq!(errors, [0, 0, -1, -1], "{tenant}");
        assert_eq!(code(first.multi(&[create_part("/app/m", EPHEMERAL)])), OVER_LIMIT);

        second.exists("/app/missing", true).unwrap();
        second.exists("/app/missing", true).unwrap();
        assert_eq!(code(second.get_children("/app", true)), OVER_LIMIT);
        second.get_children("/app", false).unwrap();
        let mut outsider = fixture.client();
        outsider.create("/application", b"", EPHEMERAL).unwrap();
        outsider.exists("/application", true).unwrap();

        // It frees one of each.
        first.delete("/app/before", -1).unwrap();
        first.create("/app/after", b"", EPHEMERAL).unwrap();
        second.get_children("/app", true).unwrap();
        [first, second, outsider].into_iter().for_each(|client| client.close_session().unwrap());
        fixture.run(&format!("limit remove {tenant}"));
    }
    assert_eq!(fixture.metric("zk_tenant_refused_requests"), 8);
    eventually(|| fixture.server.output().contains("path /app is at its limit of 3 ephemerals"));
}

#[test]
fn connections_are_limited_and_the_administrator_still_gets_in() {
    let fixture = Fixture::new();
    let mut earlier = fixture.user("alice:x");
    fixture.run("limit set --identity digest:alice --connections 1");
    fixture.run("limit set --path /app --connections 1");
    let mut later = fixture.user("alice:x");
    assert_eq!(code(later.exists("/", false)), OVER_LIMIT);
    later.ping().unwrap();
    earlier.exists("/app", false).unwrap();
    assert_eq!(code(fixture.client().exists("/app/x", false)), OVER_LIMIT);
    earlier.close_session().unwrap();
    eventually(|| later.exists("/app", false).is_ok());

    fixture.run("limit set --address 127.0.0.1 --connections 0");
    assert!(fixture.client_with_timeout(10_000).is_err());
    assert_eq!(fixture.metric("zk_tenant_refused_connections"), 1);
    later.exists("/", false).unwrap();
    fixture.run("top");
    fixture.run("limit remove --address 127.0.0.1");
    fixture.client().exists("/", false).unwrap();
}

#[test]
fn only_an_administrator_changes_limits_by_any_means() {
    let fixture = Fixture::with_super_user(ServerOptions::new());
    fixture.remove_token();
    let (mut root, mut user) = (fixture.user("root:secret"), fixture.user("alice:x"));
    let no_auth = Some(ErrorCode::NoAuth);
    fixture.fails("limit set --path /app --writes 1", 1, "only an administrator");
    assert_eq!(code(user.create(NODE, b"", 0)), no_auth);
    // With an open ACL, the server alone protects the node.
    root.create(NODE, b"", 0).unwrap();
    fixture.run("limit set --path /app --writes 1 --auth digest:root:secret");
    assert!(root.get_acl(NODE).unwrap().0.iter().all(|entry| entry.perms == perms::READ));
    let reopen = request::set_acl(Some(NODE), Some(&request::open_acl()), -1);
    root.call(OpCode::SetAcl, &reopen).unwrap();
    assert_eq!(code(user.set_data(NODE, b"", -1)), no_auth);
    assert_eq!(code(user.delete(NODE, -1)), no_auth);
    assert_eq!(code(user.create("/zookeeper/limits/child", b"", 0)), no_auth);
    let delete = Part::new(OpCode::Delete, request::path_version(Some(NODE), -1));
    assert_eq!(code(user.multi(&[create_part("/first", 0), delete])), no_auth);
    for path in [NODE, "/zookeeper"] {
        let body = request::set_acl(Some(path), Some(&request::open_acl()), -1);
        assert_eq!(code(user.call(OpCode::SetAcl, &body)), no_auth);
    }
    fixture.fails("limit remove --path /app", 1, "only an administrator");
    assert_eq!(fixture.run("limit list"), "path /app: writes=1/s\n");
}

#[test]
fn a_malformed_entry_is_logged_once_and_the_others_apply() {
    let fixture = Fixture::with_super_user(ServerOptions::new());
    let mut client = fixture.user("root:secret");
    let text = r#"{"version":1,"limits":[{"path":"/a","writes":"many"},{"path":"/","watches":0}]}"#;
    client.create(NODE, text.as_bytes(), 0).unwrap();
    assert_eq!(code(client.exists("/b", true)), OVER_LIMIT);
    client.set_data(NODE, b"writes=1", -1).unwrap();
    client.exists("/b", true).unwrap();
    fixture.fails("limit set --path /a --writes 1", 1, "it is not JSON");
    eventually(|| fixture.server.output().contains("so no tenant is limited: it is not JSON"));
    let line = "Ignoring entry 1 of /zookeeper/limits: invalid \"writes\"";
    assert_eq!(fixture.server.output().matches(line).count(), 1);
}

#[test]
fn restored_watches_are_never_refused_but_count() {
    let fixture = Fixture::new();
    let mut client = fixture.user("alice:x");
    fixture.run("limit set --identity alice --watches 5 --reads 10");
    client.exists("/first", true).unwrap();
    // The server takes a request of this size in slices.
    let paths = (0..3000).map(|number| format!("/{number:0100}")).collect();
    let body = request::set_watches(0, &[Vec::new(), paths, Vec::new()]);
    client.call(OpCode::SetWatches, &body).unwrap();
    assert_eq!(code(client.exists("/more", true)), OVER_LIMIT);
    assert_eq!(fixture.metric("zk_watch_count"), 3001);
}

#[test]
fn an_identity_that_no_client_has_is_refused() {
    let fixture = Fixture::new();
    fixture.fails("limit set --reads 1 --identity anonymous", 1, "has no identity");
    fixture.fails("limit set --reads 1 --identity :: digest:bob ", 1, "a blank");
    fixture.run("limit set --reads 1 --identity digest:anonymous");
}
