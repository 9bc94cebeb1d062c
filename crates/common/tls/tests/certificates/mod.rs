//! Client certificates of every form that private CAs issue. Java is asked about the same chains.

use std::fs;
use std::process::Command;

use testkit::keys::Keys;

use crate::handshake::{CLIENT, SERVER, handshake};

const LEAF: &str = "basicConstraints=CA:FALSE";
const CA: &str = "basicConstraints=critical,CA:TRUE";
const DIRECTORY: &str = "nameConstraints=critical,permitted;dirName:d\n[d]\nO=example";
const HOSTS: &str = "nameConstraints=critical,permitted;DNS:a.example,excluded;DNS:no.a.example,\
                     permitted;IP:10.0.0.0/255.0.0.0,permitted;email:a.example,permitted;URI:.a.example";

/// Name, issuer, the key's file, extensions (none: version 1), options of `openssl x509`.
type Spec<'a> = (&'a str, &'a str, &'a str, &'a [&'a str], &'a str);

const AUTHORITIES: &[Spec<'_>] = &[
    ("mid", "ca", "ec", &[CA], ""),
    ("rsa-ca", "ca", "rsa", &[CA], ""),
    ("short-ca", "ca", "rsa1024", &[CA], ""),
    ("pss-ca", "ca", "pss", &[CA], ""),
    ("server-ca", "ca", "ec", &[CA, "extendedKeyUsage=serverAuth"], ""),
    ("directory-ca", "ca", "ec", &[CA, DIRECTORY], ""),
    ("hosts-ca", "ca", "ec", &[CA, HOSTS], ""),
    ("no-signing-ca", "ca", "ec", &[CA, "keyUsage=digitalSignature"], ""),
    ("no-ca", "ca", "ec", &[LEAF], ""),
    ("version1-ca", "ca", "ec", &[], ""),
    ("expired-ca", "ca", "ec", &[CA], "-days -1"),
    ("last-ca", "ca", "ec", &["basicConstraints=critical,CA:TRUE,pathlen:0"], ""),
    ("too-deep-ca", "last-ca", "ec", &[CA], ""),
    ("policy-ca", "ca", "ec", POLICY_CA, ""),
];
const POLICY_CA: &[&str] = &[
    CA,
    "certificatePolicies=1.2.3,1.2.4",
    "policyConstraints=critical,requireExplicitPolicy:0",
    "policyMappings=critical,1.2.4:1.2.5",
    "inhibitAnyPolicy=critical,0",
];
const ALLOWED_NAMES: &str =
    "subjectAltName=DNS:x.A.example,IP:10.1.2.3,email:me@a.example,URI:spiffe://b.a.example/c";

/// Each with a part of the reason if it is refused.
const CLIENTS: &[(Spec<'_>, &str)] = &[
    (("version1", "mid", "ec", &[], ""), ""),
    (("is-ca", "mid", "ec", &[CA], ""), ""),
    (("ecdsa-sha1", "ca", "ec", &[LEAF], "-sha1"), ""),
    (("rsa-sha1", "rsa-ca", "ec", &[LEAF], "-sha1"), ""),
    (("rsa-sha224", "rsa-ca", "ec", &[LEAF], "-sha224"), ""),
    (
        (
            "pss-salt",
            "rsa-ca",
            "ec",
            &[LEAF],
            "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:20",
        ),
        "",
    ),
    (("by-pss-key", "pss-ca", "ec", &[LEAF], ""), ""),
    (("short-key", "ca", "rsa1024", &[LEAF], ""), ""),
    (("by-short-key", "short-ca", "ec", &[LEAF], "-sha384"), ""),
    (("any-usage", "ca", "ec", &["extendedKeyUsage=anyExtendedKeyUsage"], ""), ""),
    (("critical-policy", "ca", "ec", &["certificatePolicies=critical,1.2.3.4"], ""), ""),
    (("below-server-ca", "server-ca", "ec", &[LEAF], ""), ""),
    (("inside", "directory-ca", "ec", &[LEAF], "-subj /O=Example/CN=app"), ""),
    (("names", "hosts-ca", "ec", &[ALLOWED_NAMES], ""), ""),
    (("below-last-ca", "last-ca", "ec", &[CA], ""), ""),
    (("policy", "policy-ca", "ec", &["certificatePolicies=1.2.3"], ""), ""),
    (("mapped-policy", "policy-ca", "ec", &["certificatePolicies=1.2.5"], ""), ""),
    (("unmapped-policy", "policy-ca", "ec", &["certificatePolicies=1.2.4"], ""), "policies"),
    (("any-policy", "policy-ca", "ec", &["certificatePolicies=2.5.29.32.0"], ""), "policies"),
    (("no-policy", "policy-ca", "ec", &[LEAF], ""), "policies"),
    (("outside", "directory-ca", "ec", &[LEAF], "-subj /O=Other/CN=app"), "name constraints"),
    (("other-host", "hosts-ca", "ec", &["subjectAltName=DNS:xa.example"], ""), "name constraints"),
    (
        ("excluded", "hosts-ca", "ec", &["subjectAltName=DNS:x.no.a.example"], ""),
        "name constraints",
    ),
    (("common.b.example", "hosts-ca", "ec", &[LEAF], ""), "name constraints"),
    (("ip.a.example", "hosts-ca", "ec", &["subjectAltName=IP:11.0.0.1"], ""), "name constraints"),
    (("mail.a.example", "hosts-ca", "ec", &["subjectAltName=email:a@b"], ""), "name constraints"),
    (("below-no-signing", "no-signing-ca", "ec", &[LEAF], ""), "lacks keyUsage keyCertSign"),
    (("below-no-ca", "no-ca", "ec", &[LEAF], ""), "is not a CA"),
    (("below-version1", "version1-ca", "ec", &[LEAF], ""), "is not a CA"),
    (("below-expired", "expired-ca", "ec", &[LEAF], ""), "\"CN=expired-ca\" expired on"),
    (("too-deep", "too-deep-ca", "ec", &[LEAF], ""), "pathLenConstraint"),
    (("expired", "ca", "ec", &[LEAF], "-days -1"), "\"CN=expired\" expired on"),
    (("md5", "rsa-ca", "ec", &[LEAF], "-md5"), "unsupported algorithm"),
    (("for-servers", "ca", "ec", &["extendedKeyUsage=serverAuth"], ""), "clientAuth"),
    (("no-signing", "ca", "ec", &["keyUsage=keyAgreement"], ""), "digitalSignature"),
    (("netscape", "ca", "ec", &["nsCertType=server"], ""), "nsCertType"),
    (("unknown-critical", "ca", "ec", &["1.2.3=critical,ASN1:NULL"], ""), "extension 1.2.3"),
];

pub fn openssl(keys: &Keys, line: &str) {
    keys.openssl(&line.split_whitespace().collect::<Vec<_>>()).unwrap();
}

/// Writes `NAME.crt`, `NAME.chain`, and `NAME.pem` with key and chain.
pub fn issue(keys: &Keys, &(name, issuer, key, extensions, options): &Spec<'_>) {
    let read = |file: String| fs::read_to_string(keys.path(&file)).unwrap_or_default();
    if !keys.path(&format!("{key}.key")).exists() {
        let kind = match key {
            "rsa" => "RSA",
            "rsa1024" => "RSA -pkeyopt rsa_keygen_bits:1024",
            "pss" => "RSA-PSS",
            _ => "EC -pkeyopt ec_paramgen_curve:P-256",
        };
        openssl(keys, &format!("genpkey -out {key}.key -algorithm {kind}"));
    }
    keys.write(&format!("{name}.key"), &read(format!("{key}.key"))).unwrap();
    keys.write("extensions", &extensions.join("\n")).unwrap();
    let extensions = if extensions.is_empty() { "" } else { "-extfile extensions" };
    openssl(keys, &format!("req -new -key {name}.key -subj /CN={name} -out request"));
    let by = format!("-CA {issuer}.pem -CAkey {issuer}.key");
    openssl(keys, &format!("x509 -req -in request {by} -out {name}.crt {extensions} {options}"));
    let chain = read(format!("{name}.crt")) + &read(format!("{issuer}.chain"));
    keys.write(&format!("{name}.chain"), &chain).unwrap();
    keys.write(&format!("{name}.pem"), &(read(format!("{name}.key")) + &chain)).unwrap();
}

#[test]
fn what_java_accepts_is_accepted_and_the_rest_is_refused_with_a_reason() {
    let Some(keys) = Keys::for_test_with_java(
        "what_java_accepts_is_accepted_and_the_rest_is_refused_with_a_reason",
    ) else {
        return;
    };
    AUTHORITIES.iter().for_each(|spec| issue(&keys, spec));
    for (spec, reason) in CLIENTS {
        issue(&keys, spec);
        let store = format!("{}.pem", spec.0);
        for protocol in ["TLSv1.2", "TLSv1.3"] {
            let client = [("keyStore.location", &*store), CLIENT[1], ("protocol", protocol)];
            match handshake(&keys, "localhost", &client, SERVER) {
                Ok(_) => assert_eq!(*reason, "", "{store} is accepted"),
                Err(error) => {
                    assert!(!reason.is_empty() && error.contains(reason), "{store}: {error}")
                }
            }
        }
    }
    let judge = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/certificates/Judge.java");
    let chains = CLIENTS.iter().map(|(spec, _)| format!("{}.chain", spec.0));
    let mut java = Command::new("java");
    let output = java.args([judge, "ca.pem"]).args(chains).current_dir(keys.path("")).output();
    let verdicts = String::from_utf8(output.expect("java runs").stdout).unwrap();
    for (spec, reason) in CLIENTS {
        let expected = format!("{}.chain {}", spec.0, reason.is_empty());
        assert!(verdicts.lines().any(|line| line.starts_with(&expected)), "{expected}: {verdicts}");
    }
}

#[test]
fn legacy_certificates_can_be_refused_and_the_refusal_names_the_setting() {
    let Some(keys) =
        Keys::for_test("legacy_certificates_can_be_refused_and_the_refusal_names_the_setting")
    else {
        return;
    };
    let setting = "oxkeeper.ssl.allowLegacyCertificates";
    let strict = [SERVER, &[(setting, "false")]].concat();
    issue(&keys, &("sha1", "ca", "ec", &[LEAF], "-sha1"));
    issue(&keys, &("short", "ca", "rsa1024", &[LEAF], ""));
    for store in ["sha1.pem", "short.pem"] {
        let error =
            handshake(&keys, "localhost", &[("keyStore.location", store), CLIENT[1]], &strict);
        assert!(error.as_ref().unwrap_err().contains(setting), "{error:?}");
    }
    assert!(handshake(&keys, "localhost", CLIENT, &strict).is_ok());
    let own = [("keyStore.location", "short.pem"), SERVER[1], (setting, "false")];
    assert!(handshake(&keys, "short", CLIENT, &own).unwrap_err().contains(setting));
    assert!(handshake(&keys, "short", CLIENT, &own[..2]).is_ok());
}

#[test]
fn intermediates_may_come_in_any_order_and_among_others() {
    let Some(keys) = Keys::for_test("intermediates_may_come_in_any_order_and_among_others") else {
        return;
    };
    let read = |file: &str| fs::read_to_string(keys.path(file)).unwrap();
    issue(&keys, &("upper", "ca", "ec", &[CA], "-days -1"));
    let expired = read("upper.crt");
    issue(&keys, &("upper", "ca", "ec", &[CA], ""));
    issue(&keys, &("lower", "upper", "ec2", &[CA], ""));
    issue(&keys, &("app", "lower", "ec3", &[LEAF], ""));
    let client = [("keyStore.location", "app.pem"), CLIENT[1]];
    let with = |others: &[&str]| {
        let own = read("app.key") + &read("app.crt") + &expired;
        keys.write("app.pem", &others.iter().fold(own, |all, file| all + &read(file))).unwrap();
        handshake(&keys, "localhost", &client, SERVER)
    };
    assert_eq!(with(&["ca.pem", "upper.crt", "server.crt", "lower.crt"]), Ok("CN=app".to_owned()));
    assert!(with(&["lower.crt"]).unwrap_err().contains("\"CN=upper\" expired"));
    assert!(with(&["upper.crt"]).unwrap_err().contains("unknown issuer \"CN=lower\""));
}

#[test]
fn a_client_without_a_trust_store_uses_that_of_the_jvm() {
    let Some(keys) =
        Keys::for_test_with_java("a_client_without_a_trust_store_uses_that_of_the_jvm")
    else {
        return;
    };
    keys.trust_store("store", "JKS").unwrap();
    let jvm = ("javax.net.ssl.trustStore", "trust.store");
    assert!(handshake(&keys, "localhost", &[CLIENT[0], jvm], SERVER).is_ok());
    let wrong = [CLIENT[0], jvm, ("javax.net.ssl.trustStorePassword", "wrong")];
    let error = handshake(&keys, "localhost", &wrong, SERVER).unwrap_err();
    assert!(error.contains("(javax.net.ssl.trustStore): wrong password"), "{error}");
    // It never decides who may use the client port.
    assert!(handshake(&keys, "localhost", CLIENT, &[SERVER[0], jvm]).is_err());
}

#[test]
fn a_constrained_root_may_issue_a_plain_name_but_no_foreign_host() {
    let Some(keys) = Keys::for_test("a_constrained_root_may_issue_a_plain_name") else { return };
    issue(&keys, &("root", "ca", "ec", &[CA, "nameConstraints=permitted;DNS:a.example"], ""));
    issue(&keys, &("issuing.b.example", "root", "ec2", &[CA], ""));
    let server = [SERVER[0], ("trustStore.location", "root.crt"), ("trustStore.type", "PEM")];
    for (name, issuer, is_accepted) in [
        ("kafka", "root", true),
        ("kafka", "issuing.b.example", true),
        ("app.a.example", "root", true),
        ("app.b.example", "root", false),
    ] {
        issue(&keys, &(name, issuer, "ec3", &[LEAF], ""));
        let client = [("keyStore.location", &*format!("{name}.pem")), CLIENT[1]];
        match handshake(&keys, "localhost", &client, &server) {
            Ok(_) => assert!(is_accepted, "{name} is accepted"),
            Err(error) => assert!(!is_accepted && error.contains("name constraints"), "{error}"),
        }
    }
}

/// Two editions of a CA are both trusted while its key is changed.
#[test]
fn trusted_authorities_may_have_equal_subjects() {
    let Some(old) = Keys::for_test("trusted_authorities_may_have_equal_subjects") else { return };
    let new = Keys::make().unwrap();
    let both = [&old, &new].map(|keys| fs::read_to_string(keys.path("ca.pem")).unwrap()).concat();
    old.write("both.pem", &both).unwrap();
    let trust = ("trustStore.location", "both.pem");
    for store in [old.text("client.pem"), new.text("client.pem")] {
        let client = [("keyStore.location", &*store), trust];
        handshake(&old, "localhost", &client, &[SERVER[0], trust]).unwrap();
    }
}
