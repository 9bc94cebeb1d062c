//! Active Directory's behaviour, reproduced with MIT's KDC, for Java's shell and ours.

use std::fs;
use std::process::Command;

use testkit::java::{ServerKind, ServerOptions, java_class_path, ox_binary};
use testkit::realm::Realm;

/// Both shells authenticate as `user` with a ticket for `service`, at a server that is `own`.
fn assert_login(realm: &Realm, user: &str, service: &str, own: &str) {
    let (server, client) = (realm.login(own, "own.keytab"), realm.login(user, "user.keytab"));
    let logins = realm.write_logins(&format!("Server {{ {server} }}; Client {{ {client} }};"));
    let krb5 = realm.path("krb5.conf");
    let server = ServerOptions::new()
        .property("java.security.auth.login.config", logins.display())
        .property("java.security.krb5.conf", krb5.display())
        .config("authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
        .start(ServerKind::Ox)
        .unwrap();
    let flags = [
        format!("-Djava.security.auth.login.config={}", logins.display()),
        format!("-Djava.security.krb5.conf={}", krb5.display()),
        format!("-Dzookeeper.server.principal={service}"),
    ];
    let mut ours = Command::new(ox_binary().unwrap());
    ours.env("CLIENT_JVMFLAGS", flags.join(" ")).arg("cli");
    let mut java = Command::new("java");
    java.args(["-XX:TieredStopAtLevel=1", "-cp", &java_class_path().unwrap()]).args(flags);
    java.args(["org.apache.zookeeper.ZooKeeperMain", "-waitforconnection"]);
    for mut shell in [ours, java] {
        let output = shell.args(["-server", &server.connect_string(), "whoami"]).output().unwrap();
        let is_in = String::from_utf8_lossy(&output.stdout).contains(&format!("sasl: {user}"));
        assert!(is_in, "{shell:?}: {output:?}\n{}", server.output());
    }
}

#[test]
fn key_versions_service_aliases_and_preauthentication() {
    let Some(realm) = Realm::for_test("key_versions_and_service_aliases") else { return };
    for command in [
        // The keytab has the key under the account's name, in another case and another version.
        "addprinc -randkey SVC-zookeeper",
        "ktadd -k own.keytab SVC-zookeeper",
        "renprinc -force SVC-zookeeper zookeeper/alias",
        "modprinc -kvno 300 zookeeper/alias",
        // The user's keytab has a key of a type that the account has lost.
        "addprinc +requires_preauth -randkey dave",
        "ktadd -k user.keytab -e aes256-cts:normal dave",
        "ktadd -k user.keytab -e aes128-cts:normal dave",
    ] {
        realm.admin(command);
    }
    assert_login(&realm, "dave", "zookeeper/alias", "svc-zookeeper");
}

#[test]
fn rc4_keys_work_where_weak_crypto_is_allowed() {
    let Some(realm) = Realm::with_options("rc4_keys_work", &["--rc4"]) else { return };
    for command in [
        "addprinc -randkey zookeeper/old",
        "ktadd -k own.keytab -e rc4-hmac:normal zookeeper/old",
        "setstr zookeeper/old session_enctypes rc4-hmac",
        "addprinc +requires_preauth -randkey dave",
        "ktadd -k user.keytab -e rc4-hmac:normal dave",
        "setstr krbtgt/OXKEEPER.TEST session_enctypes rc4-hmac",
    ] {
        realm.admin(command);
    }
    assert_login(&realm, "dave", "zookeeper/old", "zookeeper/old");
    let strict = ServerOptions::new()
        .property("java.security.auth.login.config", realm.path("jaas.conf").display())
        .property("java.security.krb5.conf", realm.path("missing").display())
        .property("java.security.krb5.realm", "OXKEEPER.TEST");
    let Err(refusal) = strict.start(ServerKind::Ox) else { panic!("it starts") };
    assert!(refusal.to_string().contains("allow_weak_crypto = true"), "{refusal}");
}

#[test]
fn a_referral_to_another_realm_is_followed() {
    // Only the KDC knows the realm of the host.
    let hosts = "[kdcdefaults]\nhost_based_services = *\n[domain_realm]\n.apps.test = APPS.TEST\n";
    let Some(here) = Realm::with_options("a_referral", &["--kdc-conf", hosts]) else { return };
    let there = Realm::with_options("a_referral_is_followed", &["--realm", "APPS.TEST"]).unwrap();
    for realm in [&here, &there] {
        realm.admin("addprinc -pw trust krbtgt/APPS.TEST@OXKEEPER.TEST");
    }
    there.admin("addprinc -randkey zookeeper/zk.apps.test");
    there.admin(&format!("ktadd -k {} zookeeper/zk.apps.test", here.path("own.keytab").display()));
    here.admin("ktadd -k user.keytab alice");
    let read = |realm: &Realm| fs::read_to_string(realm.path("krb5.conf")).unwrap();
    let realms = read(&there).split_once("[realms]").unwrap().1.to_owned();
    fs::write(here.path("krb5.conf"), read(&here) + &realms).unwrap();
    assert_login(&here, "alice", "zookeeper/zk.apps.test", "zookeeper/zk.apps.test@APPS.TEST");
}
