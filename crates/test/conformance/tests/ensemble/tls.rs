//! Ensembles whose servers use TLS with each other.

use conformance::workload;
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::keys::Keys;

use super::load::survives_failover;
use super::mixed::{has_java, start_led_by_second};

const OWN_WARNING: &str = "The other servers will refuse this one";

/// All servers present the same key.
fn options(keys: &Keys, voters: [ServerKind; 3]) -> EnsembleOptions {
    workload::options(voters)
        .config("ssl.quorum.keyStore.location", keys.text("server.pem"))
        .config("ssl.quorum.trustStore.location", keys.text("ca.pem"))
}

/// Clients work on all servers while the leader dies and comes back.
#[track_caller]
fn works(mut ensemble: Ensemble) {
    let leader = ensemble.wait_for_leader().unwrap();
    survives_failover("with TLS", &mut ensemble, leader);
}

#[test]
fn servers_agree_with_tls() {
    let Some(keys) = Keys::for_test("servers_agree_with_tls") else { return };
    works(options(&keys, [Ox; 3]).config("sslQuorum", true).start().unwrap());
}

#[test]
fn ours_and_java_agree_with_tls() {
    let test = "ours_and_java_agree_with_tls";
    let Some(keys) = Keys::for_test(test).filter(|_| has_java(test)) else { return };
    for voters in [[Java, Ox, Java], [Ox, Java, Ox]] {
        works(start_led_by_second(&options(&keys, voters).config("sslQuorum", true)));
    }
}

/// CVE-2026-59969. The server with the higher id opens the election connection that counts, so
/// each of the two checks is tested alone.
#[test]
fn a_certificate_for_another_host_is_refused() {
    let Some(keys) = Keys::for_test("a_certificate_for_another_host_is_refused") else { return };
    keys.issue("elsewhere", "/CN=elsewhere", &["subjectAltName=IP:127.0.0.2"]).unwrap();
    for (is_fips, stranger, setting) in [
        (true, 1, "ssl.quorum.hostnameVerification=false"),
        (true, 3, "ssl.quorum.clientHostnameVerification=false"),
        (false, 3, "ssl.quorum.clientHostnameVerification=false"),
    ] {
        let options = options(&keys, [Ox; 3])
            .config("sslQuorum", true)
            .config("ssl.quorum.clientHostnameVerification", stranger == 3)
            .property("zookeeper.fips-mode", is_fips)
            .config_of(stranger, "ssl.quorum.keyStore.location", keys.text("elsewhere.pem"));
        let mut ensemble = options.create().unwrap();
        ensemble.start_all().unwrap();
        assert_ne!(ensemble.wait_for_leader().unwrap(), stranger);
        let is_named = |ensemble: &Ensemble| {
            let output = ensemble.output(2);
            output.contains("its certificate does not name its host") && output.contains(setting)
        };
        ensemble.wait_until("the second server says what is wrong", is_named).unwrap();
        let warns = |ensemble: &Ensemble| {
            let output = ensemble.output(stranger);
            let mut warnings = output.lines().filter(|line| line.contains(OWN_WARNING));
            warnings.any(|line| line.contains("ssl.quorum.hostnameVerification=false"))
        };
        ensemble.wait_until("the refused server says so itself", warns).unwrap();
        assert!(!ensemble.output(2).contains(OWN_WARNING));
        assert_eq!(ensemble.mode(stranger), None);
    }
}

/// The Helm chart gives all pods one certificate, which need not name any of them.
#[test]
fn servers_may_share_a_certificate_without_their_hosts() {
    let Some(keys) = Keys::for_test("servers_may_share_a_certificate") else { return };
    keys.issue("server", "/CN=zk", &[]).unwrap();
    let options = options(&keys, [Ox; 3]).config("oxkeeper.ssl.quorum.sharedCertificate", true);
    let mut ensemble = options.config("sslQuorum", true).start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
}

#[test]
fn ours_and_java_accept_an_address_as_the_common_name_outside_fips_mode() {
    let test = "ours_and_java_accept_an_address_as_the_common_name_outside_fips_mode";
    let Some(keys) = Keys::for_test(test).filter(|_| has_java(test)) else { return };
    keys.issue("server", "/CN=127.0.0.1", &[]).unwrap();
    let options = options(&keys, [Ox, Java, Ox]).property("zookeeper.fips-mode", false);
    let mut ensemble = options.config("sslQuorum", true).start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
}

/// Halfway from plaintext to TLS, each server connects as configured and accepts both.
#[test]
fn plain_text_and_tls_go_together_for_a_change() {
    let test = "plain_text_and_tls_go_together_for_a_change";
    let Some(keys) = Keys::for_test(test).filter(|_| has_java(test)) else { return };
    let options = options(&keys, [Ox, Ox, Java]).config("portUnification", true);
    works(options.config_of(1, "sslQuorum", true).config_of(3, "sslQuorum", true).start().unwrap());
}

/// A server that has started with new keys comes together with those that have read them since.
#[test]
fn changed_keys_are_taken_up() {
    let Some(keys) = Keys::for_test("changed_keys_are_taken_up") else { return };
    let options = options(&keys, [Ox; 3]).config("sslQuorumReloadCertFiles", true);
    let mut ensemble = options.config("sslQuorum", true).start().unwrap();
    let others = Keys::make().unwrap();
    for name in ["ca.pem", "server.pem"] {
        std::fs::copy(others.path(name), keys.path(name)).unwrap();
    }
    ensemble.stop(3).unwrap();
    ensemble.start(3).unwrap();
    ensemble.wait_until_all_serve().unwrap();
}

#[test]
fn a_renewal_that_the_others_would_refuse_is_not_used() {
    let Some(keys) = Keys::for_test("a_renewal_that_the_others_would_refuse") else { return };
    std::fs::copy(keys.path("server.pem"), keys.path("first.pem")).unwrap();
    let options = options(&keys, [Ox; 3]).config("sslQuorumReloadCertFiles", true).config_of(
        1,
        "ssl.quorum.keyStore.location",
        keys.text("first.pem"),
    );
    let mut ensemble = options.config("sslQuorum", true).start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    keys.issue("server", "/CN=elsewhere", &["subjectAltName=IP:127.0.0.2"]).unwrap();
    let is_said =
        |ensemble: &Ensemble| (2..=3).all(|id| ensemble.output(id).contains("peers would refuse"));
    ensemble.wait_until("both servers keep their certificate", is_said).unwrap();
    ensemble.stop(1).unwrap();
    ensemble.start(1).unwrap();
    ensemble.wait_until_all_serve().unwrap();
}

#[test]
fn a_server_without_tls_is_left_out() {
    let Some(keys) = Keys::for_test("a_server_without_tls_is_left_out") else { return };
    let options =
        options(&keys, [Ox; 3]).config("sslQuorum", true).config_of(3, "sslQuorum", false);
    let mut ensemble = options.create().unwrap();
    ensemble.start_all().unwrap();
    assert_ne!(ensemble.wait_for_leader().unwrap(), 3);
    let is_named = |ensemble: &Ensemble| {
        (1..3)
            .any(|id| ensemble.output(id).contains("it connected without TLS; set sslQuorum=true"))
    };
    ensemble.wait_until("somebody says what is wrong", is_named).unwrap();
    assert_eq!(ensemble.mode(3), None);
}
