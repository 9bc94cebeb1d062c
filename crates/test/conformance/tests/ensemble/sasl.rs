//! Ensembles whose servers and clients authenticate with SASL.

use std::fs;
use std::thread;
use std::time::Duration;

use conformance::workload;
use proto::{Acl, ErrorCode, Id, perms};
use tempfile::TempDir;
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::realm::Realm;

use super::mixed::{has_java, start_led_by_second};

const LOGINS: &str = r#"
Server { org.apache.zookeeper.server.auth.DigestLoginModule required
    user_bob="bobsecret" user_eve="evesecret"; };
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_zk="zksecret"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required
    username="zk" password="zksecret"; };
Stranger { org.apache.zookeeper.server.auth.DigestLoginModule required
    username="zk" password="other"; };
"#;

/// Servers that know [`LOGINS`], and the folder with them.
fn options(voters: [ServerKind; 3]) -> (EnsembleOptions, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("jaas.conf");
    fs::write(&file, LOGINS).unwrap();
    let provider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
    let options = workload::options(voters)
        .property("java.security.auth.login.config", file.display())
        // Java refuses DIGEST-MD5 otherwise.
        .property("zookeeper.fips-mode", false)
        .config("authProvider.1", provider)
        .config("quorum.auth.enableSasl", true);
    (options, folder)
}

fn required(options: EnsembleOptions) -> EnsembleOptions {
    options
        .config("quorum.auth.learnerRequireSasl", true)
        .config("quorum.auth.serverRequireSasl", true)
}

/// Every server takes writes, and a user authenticated at one is known to all.
#[track_caller]
fn works(ensemble: &Ensemble) {
    let own = [Acl { perms: perms::ALL, id: Id::new("auth", "") }];
    for id in ensemble.ids() {
        let mut bob = ensemble.client(id).unwrap();
        assert!(bob.log_in("bob", "bobsecret").unwrap().is_in);
        bob.create_with_acl(&format!("/bob{id}"), b"", &own, 0).unwrap();
        let mut eve = ensemble.client(id).unwrap();
        assert!(eve.log_in("eve", "evesecret").unwrap().is_in);
        let refused = eve.set_data(&format!("/bob{id}"), b"", -1).unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::NoAuth));
        bob.set_data(&format!("/bob{id}"), b"", -1).unwrap();
    }
}

#[test]
fn quorum_sasl_works_with_java() {
    if !has_java("quorum_sasl_works_with_java") {
        return;
    }
    for voters in [[Java, Ox, Java], [Ox, Java, Ox]] {
        let (options, _logins) = options(voters);
        let mut ensemble = start_led_by_second(&required(options));
        works(&ensemble);
        ensemble.kill(2);
        ensemble.wait_for_leader().unwrap();
        ensemble.start(2).unwrap();
        ensemble.wait_until_all_serve().unwrap();
    }
}

/// Halfway through the rollout, some servers authenticate and none requires it.
#[test]
fn quorum_sasl_is_enabled_by_a_rolling_restart() {
    if !has_java("quorum_sasl_is_enabled_by_a_rolling_restart") {
        return;
    }
    for (voters, first) in [([Java, Ox, Ox], 1), ([Ox, Java, Ox], 1), ([Ox, Ox, Java], 3)] {
        let (options, _logins) = options(voters);
        let options = options.config_of(first, "quorum.auth.learnerRequireSasl", true);
        works(&options.start().unwrap());
    }
}

/// One server authenticates with the JAAS section `Stranger`. Also returns the leader.
fn with_unauthenticated_member(options: EnsembleOptions, id: u8) -> (Ensemble, u8) {
    let options = options.config_of(id, "quorum.auth.learner.saslLoginContext", "Stranger");
    let mut ensemble = options.create().unwrap();
    ensemble.start_all().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    (ensemble, leader)
}

#[test]
fn a_server_with_another_password_is_left_out() {
    let (options, _logins) = options([Ox; 3]);
    let (ensemble, leader) = with_unauthenticated_member(required(options), 3);
    assert_ne!(leader, 3);
    let is_named = |ensemble: &Ensemble| {
        (1..3).any(|id| ensemble.output(id).contains("wrong password for user \"zk\""))
    };
    ensemble.wait_until("somebody says what is wrong", is_named).unwrap();
    assert_eq!(ensemble.mode(3), None);
}

/// The others authenticate to the first server, so it learns the leader, which rejects it
/// repeatedly.
#[test]
fn a_server_that_its_leader_refuses_backs_off() {
    let (options, _logins) = options([Ox; 3]);
    let (ensemble, _) = with_unauthenticated_member(required(options), 1);
    let why = "SASL authentication with the leader failed";
    let refusals = |ensemble: &Ensemble| ensemble.output(1).matches(why).count();
    ensemble.wait_until("it is refused", |ensemble| refusals(ensemble) > 0).unwrap();
    let before = refusals(&ensemble);
    thread::sleep(Duration::from_secs(3));
    let count = refusals(&ensemble) - before;
    assert!(count < 10, "{count} times in three seconds");
}

/// Servers authenticate with Kerberos, Java's too, and only from hosts of the server list.
#[test]
fn quorum_sasl_works_with_kerberos() {
    let test = "quorum_sasl_works_with_kerberos";
    let Some(realm) = Realm::for_test(test).filter(|_| has_java(test)) else { return };
    let server = realm.login("zookeeper/127.0.0.1", "server.keytab");
    let write_logins = |stranger: &str| {
        realm.write_logins(&format!(
            "QuorumServer {{ {server} }};\nQuorumLearner {{ {server} }};\nStranger {{ {stranger} }};"
        ))
    };
    let logins = write_logins(&server);
    let options = |voters| {
        required(workload::options(voters))
            .property("java.security.auth.login.config", logins.display())
            .property("java.security.krb5.conf", realm.path("krb5.conf").display())
            .config("quorum.auth.enableSasl", true)
            .config("quorum.auth.kerberos.servicePrincipal", "zookeeper/_HOST")
    };
    for voters in [[Java, Ox, Java], [Ox, Java, Ox]] {
        let mut ensemble = start_led_by_second(&options(voters));
        ensemble.kill(2);
        ensemble.wait_for_leader().unwrap();
        ensemble.start(2).unwrap();
        ensemble.wait_until_all_serve().unwrap();
    }

    // CVE-2023-44981: a principal without a host was not checked at all.
    for (principal, keytab) in [("bob/host.example.org", "bob.keytab"), ("alice", "alice.keytab")] {
        write_logins(&realm.login(principal, keytab));
        let (ensemble, leader) = with_unauthenticated_member(options([Ox; 3]), 3);
        assert_ne!(leader, 3);
        let why = format!("{principal}@OXKEEPER.TEST is not a member of this ensemble");
        let is_named = |ensemble: &Ensemble| (1..3).any(|id| ensemble.output(id).contains(&why));
        ensemble.wait_until("somebody says what is wrong", is_named).unwrap();
        assert_eq!(ensemble.mode(3), None);
    }
}
