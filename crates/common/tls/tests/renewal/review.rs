//! A renewal that peers would refuse is not used.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use testkit::keys::Keys;
use tls::{Family, Reloadable, ServerKeys, Settings, client_config, folder, quorum_refusal};

use super::read;
use crate::handshake::{CLIENT, SERVER, connect, settings};

const HOST: &str = "subjectAltName=DNS:localhost";
const ONLY_SERVER: &str = "extendedKeyUsage=serverAuth";

fn of_member(keys: &Keys) -> Reloadable<ServerKeys> {
    ServerKeys::reloadable_for_quorum(settings(keys, SERVER), Arc::new(|_, _| None)).unwrap()
}

#[track_caller]
fn keeps(loaded: &Reloadable<ServerKeys>, cause: &str) {
    let before = loaded.current();
    let error = loaded.refresh().unwrap_err().to_string();
    assert!(error.contains(cause), "{error}");
    assert!(!loaded.refresh().unwrap());
    assert_eq!(loaded.current().certificates, before.certificates);
}

#[test]
fn a_member_keeps_its_certificate_for_each_cause_of_a_refusal() {
    let Some(keys) = Keys::for_test("a_member_keeps_its_certificate") else { return };
    let loaded = of_member(&keys);
    for (extensions, options, cause) in [
        (&[HOST, ONLY_SERVER][..], "", "clientAuth"),
        (&[HOST, "extendedKeyUsage=clientAuth"], "", "serverAuth"),
        (&[HOST, "keyUsage=keyAgreement"], "", "digitalSignature"),
        (&[HOST], "-days -1", "expired"),
        (&["subjectAltName=DNS:elsewhere"], "", "DNS:localhost"),
    ] {
        crate::certificates::issue(&keys, &("server", "ca", "ec", extensions, options));
        keeps(&loaded, cause);
    }
}

#[test]
fn a_refused_certificate_is_used_once_it_passes() {
    static RESOLVES: AtomicBool = AtomicBool::new(false);
    let Some(keys) = Keys::for_test("a_refused_certificate_is_used_once") else { return };
    let own_host = Arc::new(|_: &ServerKeys, _| RESOLVES.load(Relaxed).then_some(Ok(())));
    let loaded = ServerKeys::reloadable_for_quorum(settings(&keys, SERVER), own_host).unwrap();
    keys.issue("server", "/CN=next", &["subjectAltName=DNS:zk1"]).unwrap();
    keeps(&loaded, "host names");
    RESOLVES.store(true, Relaxed);
    assert!(loaded.refresh().unwrap());
}

#[test]
fn only_the_quorum_ports_need_the_usage_of_a_client() {
    let Some(keys) = Keys::for_test("only_the_quorum_ports_need") else { return };
    let settings = settings(&keys, SERVER);
    let loaded = ServerKeys::reloadable(settings.clone()).unwrap();
    assert_eq!(quorum_refusal(&settings, &loaded.current()), None);
    keys.issue("server", "/CN=next", &[HOST, ONLY_SERVER]).unwrap();
    assert!(loaded.refresh().unwrap());
    assert!(quorum_refusal(&settings, &loaded.current()).unwrap().contains("clientAuth"));
}

#[test]
fn a_certificate_of_a_new_authority_waits_for_the_trust_store() {
    let Some(keys) = Keys::for_test("a_certificate_of_a_new_authority") else { return };
    let loaded = of_member(&keys);
    let next = Keys::make().unwrap();
    keys.write("server.pem", &read(&next, "server.pem")).unwrap();
    keeps(&loaded, "server.pem");
    for trusted in [read(&keys, "ca.pem") + &read(&next, "ca.pem"), read(&next, "ca.pem")] {
        keys.write("ca.pem", &trusted).unwrap();
        assert!(loaded.refresh().unwrap());
    }
}

#[test]
fn a_refused_certificate_does_not_delay_the_removal_of_an_authority() {
    let Some(keys) = Keys::for_test("a_refused_certificate_does_not_delay") else { return };
    let other = Keys::make().unwrap();
    let own = read(&keys, "ca.pem");
    keys.write("client.pem", &read(&other, "client.pem")).unwrap();
    keys.write("ca.pem", &(own.clone() + &read(&other, "ca.pem"))).unwrap();
    let loaded = of_member(&keys);
    let client = client_config(&settings(&keys, CLIENT)).unwrap();
    let admits = || connect("localhost", client.clone(), loaded.current().config.clone()).is_ok();
    assert!(admits());
    keys.write("ca.pem", &own).unwrap();
    keys.issue("server", "/CN=next", &[HOST, ONLY_SERVER]).unwrap();
    keeps(&loaded, "clientAuth");
    assert!(!admits());
}

#[test]
fn a_fault_in_a_folder_names_the_file_that_has_it() {
    let Some(keys) = Keys::for_test("a_fault_in_a_folder_names") else { return };
    keys.openssl(&[
        "pkcs8",
        "-topk8",
        "-in",
        "server.key",
        "-passout",
        "pass:abcd",
        "-out",
        "locked",
    ])
    .unwrap();
    let dir = keys.text("");
    let value = |name: &str| (name == folder::PROPERTY).then_some(&*dir);
    let settings = Settings::read(Family::Clients, value).unwrap();
    for (key, certificate, file, cause) in [
        ("locked", "server.crt", folder::KEY, "encrypted"),
        ("server.crt", "server.crt", folder::KEY, "no private key"),
        ("client.key", "server.crt", folder::KEY, "does not match"),
        ("server.key", "server.key", folder::CERTIFICATE, "no certificate"),
    ] {
        keys.write(folder::KEY, &read(&keys, key)).unwrap();
        keys.write(folder::CERTIFICATE, &read(&keys, certificate)).unwrap();
        let error = tls::server_keys(&settings).unwrap_err().to_string();
        assert!(error.starts_with(&keys.text(file)) && error.contains(cause), "{error}");
    }
}
