//! Client authentication with DIGEST-MD5 (`ZooKeeperServer.processSasl`).

use std::fs;

use admin::AdminServer;
use proto::{Acl, ErrorCode, Id, OpCode, perms};
use server::{Server, StartError, Version};
use tempfile::TempDir;
use testkit::client::{Body, Error, Login, request};

use crate::common::Running;

const LOGINS: &str = r#"Server {
    org.apache.zookeeper.server.auth.DigestLoginModule required
    user_super="adminsecret" user_bob="bobsecret" user_eve="evesecret";
};"#;
const PROVIDER: &str = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

/// A server with [`LOGINS`] and the file that holds them.
fn start(lines: &[&str], flags: &str) -> (Running, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("jaas.conf");
    fs::write(&file, LOGINS).unwrap();
    let flags = format!("-Djava.security.auth.login.config={} {flags}", file.display());
    (Running::start(lines, &flags), folder)
}

fn sasl(user: &str) -> Vec<Acl> {
    vec![Acl { perms: perms::ALL, id: Id::new("sasl", user) }]
}

#[test]
fn an_authenticated_client_has_an_acl_identity() {
    let (server, _file) = start(&[PROVIDER], "");
    let mut bob = server.connect();
    assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
    let Ok(Body::Identities(ids)) = bob.call(OpCode::WhoAmI, &[]) else { panic!("who am I?") };
    let is_bob = |(scheme, user): &(Option<String>, Option<String>)| {
        (scheme.as_deref(), user.as_deref()) == (Some("sasl"), Some("bob"))
    };
    assert!(ids.iter().any(is_bob), "{ids:?}");

    let own = [Acl { perms: perms::ALL, id: Id::new("auth", "") }];
    bob.create_with_acl("/bob", b"x", &own, 0).unwrap();
    assert_eq!(bob.get_acl("/bob").unwrap().0, sasl("bob"));
    let mut eve = server.connect();
    assert!(eve.log_in("eve", "evesecret").unwrap().is_in);
    assert_eq!(eve.get_data("/bob", false).unwrap_err().code(), Some(ErrorCode::NoAuth));
    let mut operator = server.connect();
    assert!(operator.log_in("super", "adminsecret").unwrap().is_in);
    assert_eq!(operator.get_data("/bob", false).unwrap().0, b"x");
    let malformed = eve.create_with_acl("/eve", b"", &sasl("a@b@c"), 0);
    assert_eq!(malformed.unwrap_err().code(), Some(ErrorCode::InvalidAcl));
}

/// An unknown user is indistinguishable from a wrong password, and attempts share no state
/// (ZOOKEEPER-4839).
#[test]
fn a_wrong_password_and_an_unknown_name_end_the_connection() {
    let (server, _file) = start(&[PROVIDER], "");
    for (user, password) in [("bob", "wrong"), ("nobody", "bobsecret"), ("", ""), ("bob", "")] {
        let mut bob = server.connect();
        assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
        let mut client = server.connect();
        let Login { reply, is_in } = client.log_in(user, password).unwrap();
        assert_eq!((reply.header.err, &reply.body[..], is_in), (-115, &[0xff; 4][..], false));
        assert!(matches!(client.receive(), Err(Error::Closed | Error::Socket(_))));
    }
}

#[test]
fn a_failed_client_stays_connected_if_configured() {
    let (server, _file) = start(&["allowSaslFailedClients=true"], "");
    let mut client = server.connect();
    let Login { reply, is_in } = client.log_in("bob", "wrong").unwrap();
    assert_eq!((reply.header.err, &reply.body[..], is_in), (0, &[0xff; 4][..], false));
    assert!(client.get_data("/", false).is_ok());
    // As in Java the exchange of this connection is over.
    assert!(!client.log_in("bob", "bobsecret").unwrap().is_in);
}

#[test]
fn sasl_can_be_required() {
    let lines = [PROVIDER, "sessionRequireClientSASLAuth=true", "allowSaslFailedClients=true"];
    let (server, _file) = start(&lines, "");
    let mut anonymous = server.connect();
    assert_eq!(anonymous.ask(OpCode::Ping, &[]).unwrap().header.err, -124);
    let mut failing = server.connect();
    assert_eq!(failing.log_in("bob", "wrong").unwrap().reply.header.err, -124);
    let mut bob = server.connect();
    assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
    assert!(bob.get_data("/", false).is_ok());
}

#[test]
fn super_users_are_named_by_properties() {
    let flags = "-Dzookeeper.SASLAuthenticationProvider.superPassword=other \
                 -Dzookeeper.superUser.1=eve -Dzookeeper.letAnySaslUserDoX=any";
    let (server, _file) = start(&[PROVIDER], flags);
    let mut operator = server.connect();
    assert!(!operator.log_in("super", "adminsecret").unwrap().is_in);
    let mut operator = server.connect();
    assert!(operator.log_in("super", "other").unwrap().is_in);
    operator.create_with_acl("/any", b"", &sasl("any"), 0).unwrap();
    operator
        .create_with_acl("/none", b"", &[Acl { perms: 1, id: Id::new("digest", "a:b") }], 0)
        .unwrap();

    let mut bob = server.connect();
    assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
    assert!(bob.get_data("/any", false).is_ok());
    assert!(bob.set_data("/none", b"", -1).is_err());
    let mut eve = server.connect();
    assert!(eve.log_in("eve", "evesecret").unwrap().is_in);
    assert!(eve.set_data("/none", b"", -1).is_ok());
}

/// Without the provider a login succeeds, and ACLs do not know the scheme.
#[test]
fn acls_know_names_only_with_the_provider() {
    let (server, _file) = start(&[], "");
    let mut bob = server.connect();
    assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
    let refused = bob.create_with_acl("/bob", b"", &sasl("bob"), 0);
    assert_eq!(refused.unwrap_err().code(), Some(ErrorCode::InvalidAcl));
}

#[test]
fn a_jaas_file_without_the_section_disables_sasl() {
    let (server, _file) = start(&[], "-Dzookeeper.sasl.serverconfig=Other");
    let reply = server.connect().ask(OpCode::Sasl, &request::sasl(Some(b""))).unwrap();
    assert_eq!((reply.header.err, &reply.body[..]), (0, &[0xff; 4][..]));
}

#[test]
fn an_invalid_sasl_configuration_prevents_startup() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("jaas.conf");
    let why = |text: &str, flags: &str| {
        fs::write(&file, text).unwrap();
        let flags = format!("-Djava.security.auth.login.config={} {flags}", file.display());
        let properties = config::SystemProperties::new(Some(&flags), None, []);
        let path = folder.path().join("zoo.cfg");
        let data = folder.path().join("data");
        fs::write(&path, format!("dataDir={}\nclientPort=0\n", data.display())).unwrap();
        let config = config::Config::from_file(&path, &properties).unwrap();
        let version = Version { name: "3.9.5-test".into(), built: String::new() };
        match Server::start(config, version, AdminServer::start, |_| {}) {
            Err(error @ StartError::Sasl(_)) => error.to_string(),
            Err(error) => panic!("{error}"),
            Ok(_) => panic!("it starts with {text}"),
        }
    };
    let kerberos = why("Server { com.sun.security.auth.module.Krb5LoginModule required; };", "");
    assert!(kerberos.contains("section Server: a service needs a keytab"), "{kerberos}");
    let malformed = why("Server {\n  x", "");
    assert!(malformed.contains("jaas.conf") && malformed.contains("line 2"), "{malformed}");
    // ZOOKEEPER-4889, 5043: Java kept using the forbidden mechanism.
    let forbidden = why(LOGINS, "-Dzookeeper.fips-mode=true");
    assert!(forbidden.contains("forbids DIGEST-MD5"), "{forbidden}");
}

#[test]
fn users_follow_the_file_and_open_connections_keep_their_identity() {
    let flags = "-Dzookeeper.SASLAuthenticationProvider.superPassword=other";
    let (server, folder) = start(&[PROVIDER], flags);
    let logs_in = |user, password| server.connect().log_in(user, password).unwrap().is_in;
    let mut bob = server.connect();
    assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
    bob.create_with_acl("/bob", b"", &sasl("bob"), 0).unwrap();
    fs::write(folder.path().join("jaas.conf"), LOGINS.replace("user_bob", "user_ann")).unwrap();
    testkit::poll::wait_until("bob is removed", || {
        bob.ping().unwrap();
        !logs_in("bob", "bobsecret")
    });
    assert!(logs_in("ann", "bobsecret") && logs_in("super", "other"));
    assert!(bob.get_data("/bob", false).is_ok());
}
