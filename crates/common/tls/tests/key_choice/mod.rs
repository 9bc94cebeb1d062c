//! Key stores with several keys.

use testkit::keys::{Keys, PASSWORD};
use tls::subject;

use crate::certificates::issue;
use crate::handshake::{CLIENT, SERVER, agree, handshake};

#[test]
fn a_valid_matching_key_is_chosen() {
    let Some(keys) = Keys::for_test_with_java("a_valid_matching_key_is_chosen") else {
        return;
    };
    let host = "subjectAltName=DNS:localhost";
    for spec in [
        ("a-expired", "ca", "ec", &[host][..], "-days -1"),
        ("b-client", "ca", "ec2", &[host, "extendedKeyUsage=clientAuth"], ""),
        ("c-server", "ca", "ec3", &[host, "extendedKeyUsage=serverAuth"], ""),
        ("d-rsa", "ca", "rsa", &[host], ""),
    ] {
        issue(&keys, &spec);
        keys.pkcs12(spec.0, &[]).unwrap();
        import(&keys, &format!("{}.p12", spec.0), "all.p12", "PKCS12");
    }
    import(&keys, "all.p12", "all.jks", "JKS");
    for store in ["all.p12", "all.jks"] {
        let own = [("keyStore.location", store), ("keyStore.password", PASSWORD), SERVER[1]];
        let summary = |more: &[(&str, &str)]| {
            let (client, _) = agree(&keys, "localhost", &[CLIENT, more].concat(), &own).unwrap();
            subject(&client.peer_certificates().unwrap()[0]).unwrap()
        };
        assert!(["CN=c-server", "CN=d-rsa"].contains(&&*summary(&[])), "{store}");
        let suite = |name| summary(&[("protocol", "TLSv1.2"), ("ciphersuites", name)]);
        assert_eq!(suite("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"), "CN=d-rsa");
        assert_eq!(suite("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"), "CN=c-server");
        let client = handshake(&keys, "localhost", &own, SERVER).unwrap();
        assert!(["CN=b-client", "CN=d-rsa"].contains(&&*client), "{store}");
    }
}

fn import(keys: &Keys, from: &str, to: &str, kind: &str) {
    let from = ["-importkeystore", "-noprompt", "-srckeystore", from, "-srcstorepass", PASSWORD];
    keys.keytool(&[&from[..], &["-destkeystore", to, "-deststoretype", kind]].concat()).unwrap();
}
