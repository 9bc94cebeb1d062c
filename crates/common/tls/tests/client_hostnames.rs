//! Hostname verification of client certificates.

use std::net::IpAddr;

use testkit::keys::Keys;
use tls::ClientHostnameCheck::{self, Address, Any, Host};
use tls::{Family, Settings};

/// The check that these settings select (without their `zookeeper.` prefix).
fn client_hostname_check(family: Family, pairs: &[(&str, &str)]) -> ClientHostnameCheck {
    let value = |name: &str| {
        let known = |(known, _): &&(&str, &str)| name.strip_prefix("zookeeper.") == Some(known);
        pairs.iter().find(known).map(|(_, value)| *value)
    };
    Settings::read(family, value).unwrap().client_hostname_check
}

#[test]
fn the_settings_apply_in_both_fips_modes() {
    for mode in [("fips-mode", "true"), ("fips-mode", "false")] {
        assert_eq!(client_hostname_check(Family::Servers, &[mode]), Host);
        assert_eq!(client_hostname_check(Family::Clients, &[mode]), Any);
        let set = |name, value| client_hostname_check(Family::Servers, &[mode, (name, value)]);
        assert_eq!(set("ssl.quorum.clientHostnameVerification", "false"), Any);
        assert_eq!(set("ssl.quorum.hostnameVerification", "false"), Any);
        assert_eq!(set("ssl.quorum.allowReverseDnsLookup", "false"), Address);
        let wanted = ("ssl.clientHostnameVerification", "true");
        assert_eq!(client_hostname_check(Family::Clients, &[mode, wanted]), Address);
    }
}

#[test]
fn a_certificate_is_for_an_address_or_for_a_host_that_has_it() {
    let Some(keys) = Keys::for_test("a_certificate_is_for_an_address_or_for_a_host_that_has_it")
    else {
        return;
    };
    let certificate = |subject: &str, others: &[&str]| {
        let args = ["req", "-x509", "-key", "ca.key", "-out", "name.pem", "-subj", subject];
        keys.openssl(&[&args[..], others].concat()).unwrap();
        let path = keys.text("name.pem");
        let value = |name: &str| (name == "zookeeper.ssl.trustStore.location").then_some(&*path);
        let store = Settings::read(Family::Clients, value).unwrap().trust_store.unwrap();
        store.trusted().unwrap().certificates.remove(0)
    };
    let [one, two, mapped]: [IpAddr; 3] =
        ["10.0.0.1", "10.0.0.2", "::ffff:10.0.0.1"].map(|address| address.parse().unwrap());
    let look_up = |host: &str| if host == "two.example" { vec![two] } else { Vec::new() };

    let listed = ["-addext", "subjectAltName=IP:10.0.0.1,DNS:two.example"];
    let own = certificate("/CN=three.example", &listed);
    for (names, address, is_allowed) in [
        (Any, two, true),
        (Address, one, true),
        (Address, mapped, true),
        (Address, two, false),
        (Host, two, true),
    ] {
        assert_eq!(names.allow(&own, address, look_up), is_allowed, "{names:?} {address}");
    }
    // The common name counts only where no host is listed.
    assert!(Host.allow(&certificate("/CN=two.example", &[]), two, look_up));
    let own = certificate("/CN=two.example", &["-addext", "subjectAltName=DNS:else.example"]);
    assert!(!Host.allow(&own, two, look_up));
}
