//! SASL authentication of our client, our shell and Java's, against our server and Java's.

use std::fs;
use std::process::{Command, Output};

use oxkeeper_client::{Acl, AclList, Credentials, ErrorCode, Event, Id, Options, State, perms};
use tempfile::TempDir;
use testkit::java::{ServerKind, ServerOptions, java_class_path, ox_binary, skip};
use testkit::keys::Keys;
use testkit::process::{Error, ServerProcess, free_port};
use tls::{Family, Settings, client_config};

const LOGINS: &str = r#"
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="bobsecret"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required
    username="bob" password="bobsecret"; };
Wrong { org.apache.zookeeper.server.auth.DigestLoginModule required
    username="bob" password="other"; };
Kerberos { com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true
    ticketCache="/nowhere"; };
"#;

/// A server with the SASL user bob.
struct Fixture {
    /// The flag that names [`LOGINS`].
    flag: String,
    server: ServerProcess,
    _folder: TempDir,
}

impl Fixture {
    /// `None` if the test is skipped.
    fn new(test: &str, kind: ServerKind, options: ServerOptions) -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("jaas.conf");
        fs::write(&file, LOGINS).unwrap();
        let provider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
        let options = options
            .property("java.security.auth.login.config", file.display())
            .config("authProvider.1", provider);
        let options = match kind {
            // Java refuses DIGEST-MD5 otherwise.
            ServerKind::Java => options.property("zookeeper.fips-mode", false),
            ServerKind::Ox => options,
        };
        let server = match options.start(kind) {
            Ok(server) => server,
            Err(why @ Error::PeerMissing { .. }) => {
                skip(test, &why);
                return None;
            }
            Err(other) => panic!("{other}"),
        };
        let flag = format!("-Djava.security.auth.login.config={}", file.display());
        Some(Fixture { flag, server, _folder: folder })
    }

    /// The output of our shell's `whoami`, with these extra flags.
    fn our_shell(&self, flags: &str) -> Output {
        let mut shell = Command::new(ox_binary().unwrap());
        shell.env("CLIENT_JVMFLAGS", format!("{} {flags}", self.flag));
        shell.args(["cli", "-server", &self.server.connect_string(), "whoami"]).output().unwrap()
    }
}

fn bob(password: &str) -> Options {
    Options::new().login(Credentials { user: "bob".into(), password: password.into() })
}

async fn our_client_logs_in(test: &str, kind: ServerKind) {
    let Some(fixture) = Fixture::new(test, kind, ServerOptions::new()) else { return };
    let servers = fixture.server.connect_string();
    let (client, mut watcher) = bob("bobsecret").open(&servers).unwrap();
    assert_eq!(watcher.next().await, Some(Event::State(State::Connected)));
    assert_eq!(watcher.next().await, Some(Event::LoggedIn));
    assert!(client.who_am_i().await.unwrap().contains(&Id::new("sasl", "bob")));
    let own = AclList::from(vec![Acl { perms: perms::ALL, id: Id::new("auth", "") }]);
    client.create("/bob", oxkeeper_client::NewNode::from("x").acl(own)).await.unwrap();
    let stranger = Options::new().connect(&servers).await.unwrap();
    assert_eq!(stranger.get("/bob").await.unwrap_err().code(), ErrorCode::NoAuth);
    client.close().await.unwrap();
    let refused = bob("other").connect(&servers).await.unwrap_err();
    assert_eq!(refused.code(), ErrorCode::AuthFailed);
    assert!(refused.to_string().contains("rejected the user name or password"), "{refused}");
}

#[tokio::test]
async fn our_client_logs_in_at_oxkeeper() {
    our_client_logs_in("our_client_logs_in_at_oxkeeper", ServerKind::Ox).await;
}

#[tokio::test]
async fn our_client_logs_in_at_java() {
    our_client_logs_in("our_client_logs_in_at_java", ServerKind::Java).await;
}

#[test]
fn our_shell_logs_in_as_its_settings_say() {
    let test = "our_shell_logs_in_as_its_settings_say";
    let Some(fixture) = Fixture::new(test, ServerKind::Ox, ServerOptions::new()) else { return };
    let said = |flags: &str| {
        let Output { stdout, stderr, .. } = fixture.our_shell(flags);
        String::from_utf8([stdout, stderr].concat()).unwrap()
    };
    assert!(said("").contains("sasl: bob\n"));
    assert!(!said("-Dzookeeper.sasl.client=false").contains("sasl: "));
    let section = |name| said(&format!("-Dzookeeper.sasl.clientconfig={name}"));
    assert!(
        section("Wrong").contains("rejected the user name or password"),
        "{}",
        section("Wrong")
    );
    assert!(section("Kerberos").contains("the ticket cache /nowhere cannot be read"));
    assert!(section("None").contains("has no section None"));
    assert!(said("-Dzookeeper.fips-mode=true").contains("forbids DIGEST-MD5"));
}

#[test]
fn javas_shell_logs_in_at_oxkeeper() {
    let test = "javas_shell_logs_in_at_oxkeeper";
    let class_path = match java_class_path() {
        Ok(class_path) => class_path,
        Err(why) => return skip(test, &why),
    };
    let Some(fixture) = Fixture::new(test, ServerKind::Ox, ServerOptions::new()) else { return };
    let mut java = Command::new("java");
    java.args(["-cp", &class_path, &fixture.flag, "-Dzookeeper.fips-mode=false"]);
    java.args(["org.apache.zookeeper.ZooKeeperMain", "-waitforconnection", "-server"]);
    let output = java.args([&fixture.server.connect_string(), "whoami"]).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("sasl: bob\n"), "{output:?}");
}

#[tokio::test]
async fn sasl_works_over_tls() {
    let Some(keys) = Keys::for_test("logins_travel_in_tls") else { return };
    let port = free_port().unwrap();
    let options = ServerOptions::new()
        .config("serverCnxnFactory", "org.apache.zookeeper.server.NettyServerCnxnFactory")
        .config("secureClientPort", port)
        .config("secureClientPortAddress", "127.0.0.1")
        .config("ssl.keyStore.location", keys.text("server.pem"))
        .config("ssl.clientAuth", "none");
    let Some(_scene) = Fixture::new("logins_travel_in_tls", ServerKind::Ox, options) else {
        return;
    };
    let trust = keys.text("ca.pem");
    let value = |name: &str| (name == "zookeeper.ssl.trustStore.location").then_some(&*trust);
    let config = client_config(&Settings::read(Family::Clients, value).unwrap()).unwrap();
    let client = bob("bobsecret").tls(config).connect(&format!("127.0.0.1:{port}")).await.unwrap();
    assert!(client.who_am_i().await.unwrap().contains(&Id::new("sasl", "bob")));
}
