//! ZooKeeper 3.10's stores for one side of a connection: `client.keyStore` and `server.trustStore`.

use std::fs;
use std::sync::Arc;

use testkit::keys::Keys;
use tls::{Family, ServerKeys, Settings, quorum_refusal, subject};

use crate::handshake::{CLIENT, ME, Pairs, SERVER, connect, handshake, settings};

/// Callers have an authority of their own, and their certificates are good for nothing else.
const BOTH_SIDES: Pairs<'_> = &[
    ("keyStore.location", "server.pem"),
    ("trustStore.location", "ca.pem"),
    ("client.keyStore.location", "caller.pem"),
    ("server.trustStore.location", "callers.pem"),
];

fn keys_for(test: &str) -> Option<Keys> {
    let (keys, other) = (Keys::for_test(test)?, Keys::make().unwrap());
    keys.issue(
        "server",
        "/CN=server",
        &["subjectAltName=DNS:localhost", "extendedKeyUsage=serverAuth"],
    )
    .unwrap();
    other.issue("caller", "/CN=caller", &["extendedKeyUsage=clientAuth"]).unwrap();
    fs::copy(other.path("caller.pem"), keys.path("caller.pem")).unwrap();
    fs::copy(other.path("ca.pem"), keys.path("callers.pem")).unwrap();
    Some(keys)
}

#[test]
fn each_side_of_a_client_connection_uses_its_own_store() {
    let Some(keys) = keys_for("each_side_of_a_client_connection") else { return };
    assert_eq!(handshake(&keys, "localhost", BOTH_SIDES, BOTH_SIDES), Ok("CN=caller".to_owned()));
    assert!(handshake(&keys, "localhost", CLIENT, BOTH_SIDES).is_err());
    assert_eq!(handshake(&keys, "localhost", CLIENT, SERVER), Ok(ME.to_owned()));
}

#[test]
fn members_connect_with_the_client_key_store_and_follow_both_new_stores() {
    let Some(keys) = keys_for("members_connect_with_the_client_key_store") else { return };
    let settings = settings(&keys, BOTH_SIDES);
    let stores =
        ServerKeys::reloadable_for_quorum(settings.clone(), Arc::new(|_, _| None)).unwrap();
    let member = stores.current();
    assert_eq!(quorum_refusal(&settings, &member), None);
    let call = |to: &ServerKeys| {
        let (_, server) =
            connect("localhost", member.connecting(&settings).unwrap(), to.config.clone())?;
        Ok::<_, String>(subject(&server.peer_certificates().unwrap()[0]).unwrap())
    };
    assert_eq!(call(&member), Ok("CN=caller".to_owned()));

    // The other members would refuse a certificate of the listeners' authority from a caller.
    fs::copy(keys.path("client.pem"), keys.path("caller.pem")).unwrap();
    let error = stores.refresh().unwrap_err().to_string();
    assert!(error.contains("peers would refuse") && error.contains("caller.pem"), "{error}");
    assert_eq!(stores.current().client_certificates, member.client_certificates);

    fs::copy(keys.path("ca.pem"), keys.path("callers.pem")).unwrap();
    assert!(stores.refresh().unwrap());
    assert!(call(&stores.current()).is_err());
}

#[test]
fn the_admin_port_has_only_the_common_stores() {
    let value = |name: &str| match name.strip_prefix(Family::Servers.prefix())? {
        "trustStore.location" => Some("common.pem"),
        "server.trustStore.location" | "client.keyStore.location" => Some("members.pem"),
        _ => None,
    };
    assert_eq!(
        Settings::read_for_admin(value).unwrap().files(),
        ["common.pem"].map(std::path::PathBuf::from)
    );
}
