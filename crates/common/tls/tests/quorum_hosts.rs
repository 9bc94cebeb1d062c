//! Hostname verification between servers (CVE-2026-59969).

use std::net::IpAddr;

use testkit::keys::Keys;
use tls::rustls::pki_types::CertificateDer;
use tls::{Family, QuorumHostCheck, Resolver, Settings, StoreKind};

const HOST: &str = "zk1.example";
const ADDRESS: &str = "10.0.0.1";

struct Dns {
    server_hosts: &'static [&'static str],
    reverse: Option<&'static str>,
}

const DNS: Dns = Dns { server_hosts: &["zk2.example", HOST], reverse: None };

impl Resolver for Dns {
    fn addresses(&self, host: &str) -> Vec<IpAddr> {
        let address = if host.eq_ignore_ascii_case(HOST) { ADDRESS } else { "10.0.0.2" };
        vec![address.parse().unwrap()]
    }

    fn server_hosts(&self) -> Vec<String> {
        self.server_hosts.iter().map(ToString::to_string).collect()
    }

    fn host(&self, _: IpAddr) -> Option<String> {
        self.reverse.map(str::to_owned)
    }
}

fn certificate(keys: &Keys, common: &str, names: &str) -> CertificateDer<'static> {
    let names = Some(format!("subjectAltName={names}")).filter(|_| !names.is_empty());
    let subject = if common.is_empty() { "/".to_owned() } else { format!("/CN={common}") };
    keys.issue("peer", &subject, names.as_deref().as_slice()).unwrap();
    let pem = std::fs::read(keys.path("peer.crt")).unwrap();
    StoreKind::Pem.trusted(&pem, "").unwrap().certificates.remove(0)
}

/// `lines` are those of a `zoo.cfg`.
fn check(lines: &[&str], own: &[CertificateDer<'_>]) -> QuorumHostCheck {
    let value = |name: &str| {
        let name = name.strip_prefix("zookeeper.")?;
        lines.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
    };
    QuorumHostCheck::new(&Settings::read(Family::Servers, value).unwrap(), own)
}

/// Where the certificate passes: dialed by name (n), dialed by address (a), and as a caller (c).
fn passes(check: &QuorumHostCheck, peer: &CertificateDer<'_>, dns: &Dns) -> String {
    let address = format!("::ffff:{ADDRESS}").parse().unwrap();
    let results = [
        ('n', check.check_server(peer, HOST, address, dns)),
        ('a', check.check_server(peer, ADDRESS, address, dns)),
        ('c', check.check_caller(peer, address, dns)),
    ];
    results.iter().filter(|(_, result)| result.is_ok()).map(|(letter, _)| letter).collect()
}

#[test]
fn each_fips_mode_has_its_rules() {
    let Some(keys) = Keys::for_test("each_fips_mode_has_its_rules") else { return };
    let no_lookup = "ssl.quorum.allowReverseDnsLookup=false";
    let modes = [&[][..], &[no_lookup], &["fips-mode=false"], &["fips-mode=false", no_lookup]];
    for (common, names, expected) in [
        ("x", "DNS:zk1.example,IP:10.0.0.1", ["nac", "nac", "nac", "nac"]),
        ("x", "DNS:ZK1.example", ["nc", "n", "nac", "n"]),
        ("x", "DNS:*.example", ["nc", "n", "nac", "n"]),
        ("x", "IP:10.0.0.1", ["ac", "ac", "nac", "nac"]),
        (HOST, "", ["nc", "n", "nac", "n"]),
        (ADDRESS, "", ["", "", "nac", "nac"]),
        (HOST, "IP:10.0.0.2", ["nc", "n", "", ""]),
        (HOST, "DNS:zk2.example", [""; 4]),
        (ADDRESS, "DNS:zk2.example", [""; 4]),
        ("x", "DNS:10.0.0.1", [""; 4]),
        ("x", "DNS:*", [""; 4]),
        ("x", "DNS:*.zk1.example,IP:10.0.0.2", [""; 4]),
    ] {
        let peer = certificate(&keys, common, names);
        let found = modes.map(|lines| passes(&check(lines, &[]), &peer, &DNS));
        assert_eq!(found, expected, "CN={common} {names}");
    }
}

#[test]
fn reverse_dns_counts_only_if_the_name_resolves_to_the_address() {
    let Some(keys) = Keys::for_test("reverse_dns_counts_only_if_the_name_resolves") else { return };
    let peer = certificate(&keys, "x", "DNS:*.example");
    for (reverse, expected) in [(Some(HOST), "nac"), (Some("zk2.example"), "n"), (None, "n")] {
        let dns = Dns { server_hosts: &[], reverse };
        assert_eq!(passes(&check(&["fips-mode=false"], &[]), &peer, &dns), expected);
        assert_eq!(passes(&check(&[], &[]), &peer, &dns), "n");
    }
}

#[test]
fn a_refusal_names_the_setting_that_lifts_it() {
    let Some(keys) = Keys::for_test("a_refusal_names_the_setting_that_lifts_it") else { return };
    let (peer, address) = (certificate(&keys, "x", "DNS:zk2.example"), ADDRESS.parse().unwrap());
    let strict = check(&[], &[]);
    for (refusal, needed, line, lifted) in [
        (
            strict.check_server(&peer, HOST, address, &DNS),
            "has DNS:zk2.example, but needs DNS:zk1.example",
            "ssl.quorum.hostnameVerification=false",
            "nac",
        ),
        (
            strict.check_caller(&peer, address, &DNS),
            "needs IP:10.0.0.1 or a host name",
            "ssl.quorum.clientHostnameVerification=false",
            "c",
        ),
    ] {
        let refusal = refusal.unwrap_err().to_string();
        assert!(refusal.contains(needed) && refusal.contains(line), "{refusal}");
        assert_eq!(passes(&check(&[line], &[]), &peer, &DNS), lifted);
    }
}

#[test]
fn a_shared_certificate_passes_only_if_the_setting_says_so() {
    let Some(keys) = Keys::for_test("a_shared_certificate_passes_only_if") else { return };
    let own = [certificate(&keys, "zk", "DNS:zk.service")];
    let sharing = check(&["oxkeeper.ssl.quorum.sharedCertificate=true"], &own);
    let renewed = certificate(&keys, "zk", "DNS:zk.service");
    assert_eq!(passes(&sharing, &renewed, &DNS), "nac");
    assert_eq!(passes(&check(&[], &own), &own[0], &DNS), "");
    for (common, names) in [("app", "DNS:zk.service"), ("zk", "DNS:app.service"), ("zk", "")] {
        assert_eq!(passes(&sharing, &certificate(&keys, common, names), &DNS), "");
    }
}

#[test]
fn every_kind_of_name_counts_for_a_shared_certificate() {
    let Some(keys) = Keys::for_test("every_kind_of_name_counts") else { return };
    for (own, other) in [
        ("URI:spiffe://c/zk", "URI:spiffe://c/web"),
        ("email:zk@example.com", "email:web@example.com"),
        ("RID:1.2.3", "RID:1.2.4"),
        ("otherName:1.2.3;UTF8:zk", "otherName:1.2.3;UTF8:web"),
        ("DNS:zk.service", "DNS:zk.service,URI:spiffe://c/web"),
        ("DNS:zk.service,URI:spiffe://c/zk", "DNS:zk.service"),
        ("URI:zk", "email:zk"),
    ] {
        let shared = [certificate(&keys, "", own)];
        let sharing = check(&["oxkeeper.ssl.quorum.sharedCertificate=true"], &shared);
        let reordered = own.rsplit(',').collect::<Vec<_>>().join(",");
        assert_eq!(passes(&sharing, &certificate(&keys, "", &reordered), &DNS), "nac", "{own}");
        assert_eq!(passes(&sharing, &certificate(&keys, "", other), &DNS), "", "{other}");
    }
}

#[test]
fn a_shared_certificate_without_names_matches_only_itself() {
    let Some(keys) = Keys::for_test("a_shared_certificate_without_names") else { return };
    let own = [certificate(&keys, "", "")];
    let sharing = check(&["oxkeeper.ssl.quorum.sharedCertificate=true"], &own);
    assert_eq!(passes(&sharing, &own[0], &DNS), "nac");
    assert_eq!(passes(&sharing, &certificate(&keys, "", ""), &DNS), "");
}

#[test]
fn a_caller_that_is_not_listed_passes_only_where_java_admits_it() {
    let Some(keys) = Keys::for_test("a_caller_that_is_not_listed_passes_only") else { return };
    let own = [certificate(&keys, "zk", "DNS:zk.service")];
    let (shared, not_fips) = ("oxkeeper.ssl.quorum.sharedCertificate=true", "fips-mode=false");
    let modes = [&[][..], &[not_fips], &[shared], &[shared, not_fips]];
    let unlisted = Dns { server_hosts: &["zk2.example"], reverse: Some(HOST) };
    for (common, names, expected) in [
        ("x", "DNS:zk1.example", [false, true, false, false]),
        (HOST, "", [false, true, false, false]),
        ("x", "DNS:zk1*.example", [false, true, false, false]),
        ("x", "IP:10.0.0.1", [true, true, false, false]),
        ("zk", "DNS:zk.service", [false, false, true, true]),
        // A member's certificate is of no use from another address.
        ("x", "DNS:zk2.example,IP:10.0.0.2", [false; 4]),
    ] {
        let peer = certificate(&keys, common, names);
        let calls = |lines, dns| passes(&check(lines, &own), &peer, dns).contains('c');
        assert_eq!(modes.map(|lines| calls(lines, &unlisted)), expected, "CN={common} {names}");
        if expected[1] {
            assert_eq!(modes.map(|lines| calls(lines, &DNS)), [true; 4], "CN={common} {names}");
        }
    }
}

#[test]
fn only_false_turns_a_check_off() {
    let Some(keys) = Keys::for_test("only_false_turns_a_check_off") else { return };
    let peer = certificate(&keys, "x", "DNS:zk2.example");
    for (key, lifted) in [("hostnameVerification", "nac"), ("clientHostnameVerification", "c")] {
        for (value, expected) in [("yes", ""), ("true # on", ""), ("False", lifted)] {
            let line = format!("ssl.quorum.{key}={value}");
            assert_eq!(passes(&check(&[&line], &[]), &peer, &DNS), expected, "{line}");
        }
    }
}
