//! In-memory handshakes, with stores that `openssl` made.

use std::sync::Arc;

use net::{Flushed, Outbound, RECORD_MAX_BYTES, decrypt_tls, flush_tls};
use testkit::keys::Keys;
use tls::rustls::pki_types::ServerName;
use tls::rustls::{
    ClientConfig, ClientConnection, ConnectionCommon, ServerConfig, ServerConnection, SideData,
};
use tls::{Family, Settings, client_config, server_config, subject};

/// Settings without their prefix, with their values.
pub type Pairs<'a> = &'a [(&'a str, &'a str)];

pub fn settings(keys: &Keys, pairs: Pairs<'_>) -> Settings {
    let pairs: Vec<(String, String)> = pairs
        .iter()
        .map(|(name, value)| {
            let is_file = name.ends_with("location") || name.ends_with("trustStore");
            let value = if is_file { keys.text(value) } else { (*value).into() };
            let is_full_name = name.starts_with("oxkeeper.") || name.starts_with("javax.");
            (format!("{}{name}", if is_full_name { "" } else { "zookeeper.ssl." }), value)
        })
        .collect();
    let value =
        |name: &str| pairs.iter().find(|(known, _)| known == name).map(|(_, value)| &**value);
    Settings::read(Family::Clients, value).unwrap()
}

/// The client's subject as the server sees it, or why the handshake failed.
pub fn handshake(
    keys: &Keys,
    host: &str,
    client: Pairs<'_>,
    server: Pairs<'_>,
) -> Result<String, String> {
    let (_, server) = agree(keys, host, client, server)?;
    let own = server.peer_certificates().and_then(|chain| chain.first());
    Ok(own.and_then(|own| subject(own)).unwrap_or_default())
}

pub fn agree(
    keys: &Keys,
    host: &str,
    client: Pairs<'_>,
    server: Pairs<'_>,
) -> Result<(ClientConnection, ServerConnection), String> {
    let client = client_config(&settings(keys, client)).map_err(|error| error.to_string())?;
    let server = server_config(&settings(keys, server)).map_err(|error| error.to_string())?;
    connect(host, client, server)
}

pub fn connect(
    host: &str,
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
) -> Result<(ClientConnection, ServerConnection), String> {
    let name = ServerName::try_from(host.to_owned()).unwrap();
    let mut client = ClientConnection::new(client, name).unwrap();
    let mut server = ServerConnection::new(server).unwrap();
    let mut plaintext = vec![0; 100_000];
    while client.is_handshaking() || server.is_handshaking() || server.wants_write() {
        let ciphertext = sent(&mut client, &mut Outbound::default());
        decrypt_tls(&mut server, &ciphertext, &mut plaintext)
            .map_err(|error| format!("the server says: {}", net::handshake_failure(&error)))?;
        let ciphertext = sent(&mut server, &mut Outbound::default());
        decrypt_tls(&mut client, &ciphertext, &mut plaintext)
            .map_err(|error| format!("the client says: {error}"))?;
    }
    Ok((client, server))
}

fn sent<Data: SideData>(from: &mut ConnectionCommon<Data>, out: &mut Outbound) -> Vec<u8> {
    let mut ciphertext = Vec::new();
    assert_eq!(flush_tls(from, out, &mut ciphertext).unwrap(), Flushed::All);
    ciphertext
}

pub const CLIENT: Pairs<'_> =
    &[("keyStore.location", "client.pem"), ("trustStore.location", "ca.pem")];
pub const SERVER: Pairs<'_> =
    &[("keyStore.location", "server.pem"), ("trustStore.location", "ca.pem")];
pub const ME: &str = "CN=client,O=Oxkeeper";

#[test]
fn both_sides_authenticate() {
    let Some(keys) = Keys::for_test("both_sides_authenticate") else { return };
    for host in ["localhost", "127.0.0.1"] {
        assert_eq!(handshake(&keys, host, CLIENT, SERVER), Ok(ME.to_owned()));
    }
    let older = [SERVER, &[("protocol", "TLSv1.2")]].concat();
    let both = [CLIENT, &[("enabledProtocols", "TLSv1.2,TLSv1.3")]].concat();
    assert_eq!(handshake(&keys, "localhost", &both, &older), Ok(ME.to_owned()));
    // Both versions are on unless one is configured.
    assert_eq!(handshake(&keys, "localhost", CLIENT, &older), Ok(ME.to_owned()));
    let older_client = [CLIENT, &[("protocol", "TLSv1.2")]].concat();
    assert_eq!(handshake(&keys, "localhost", &older_client, SERVER), Ok(ME.to_owned()));
    let newer = [SERVER, &[("protocol", "TLSv1.3")]].concat();
    let error = handshake(&keys, "localhost", &older_client, &newer).unwrap_err();
    assert!(error.contains("no TLS protocol version in common"), "{error}");

    let anonymous = &CLIENT[1..];
    let error = handshake(&keys, "localhost", anonymous, SERVER).unwrap_err();
    assert!(error.contains("the server says: a client certificate is required"), "{error}");
    for auth in ["want", "none"] {
        let server = [SERVER, &[("clientAuth", auth)]].concat();
        assert_eq!(handshake(&keys, "localhost", anonymous, &server), Ok(String::new()));
    }
}

#[test]
fn the_server_hostname_is_verified() {
    let Some(keys) = Keys::for_test("the_server_hostname_is_verified") else {
        return;
    };
    let error = handshake(&keys, "elsewhere", CLIENT, SERVER).unwrap_err();
    assert!(error.contains("the client says: invalid peer certificate"), "{error}");
    let careless = [CLIENT, &[("hostnameVerification", "false")]].concat();
    assert_eq!(handshake(&keys, "elsewhere", &careless, SERVER), Ok(ME.to_owned()));
    // Without a list of hosts the common name counts.
    keys.issue("plain", "/O=Oxkeeper/CN=*.example.com", &[]).unwrap();
    let server = [("keyStore.location", "plain.pem"), SERVER[1]];
    assert_eq!(handshake(&keys, "zk1.example.com", CLIENT, &server), Ok(ME.to_owned()));
    assert!(handshake(&keys, "a.zk1.example.com", CLIENT, &server).is_err());
}

/// One self-signed certificate for all: dates and key usage are then ignored.
#[test]
fn a_certificate_in_the_trust_store_is_trusted_by_itself() {
    let test = "a_certificate_in_the_trust_store_is_trusted_by_itself";
    let Some(keys) = Keys::for_test(test) else { return };
    let request = ["req", "-new", "-key", "server.key", "-subj", "/CN=localhost"];
    keys.openssl(&[&request[..], &["-out", "own.csr"]].concat()).unwrap();
    keys.write("own.ext", "basicConstraints=critical,CA:TRUE\n").unwrap();
    let args = ["x509", "-req", "-in", "own.csr", "-signkey", "server.key", "-days", "-1"];
    keys.openssl(&[&args[..], &["-extfile", "own.ext", "-out", "own.crt"]].concat()).unwrap();
    let text = |name: &str| std::fs::read_to_string(keys.path(name)).unwrap();
    keys.write("own.pem", &(text("server.key") + &text("own.crt"))).unwrap();
    let own = [("keyStore.location", "own.pem"), ("trustStore.location", "own.pem")];
    assert_eq!(handshake(&keys, "localhost", &own, &own), Ok("CN=localhost".to_owned()));
    assert!(handshake(&keys, "localhost", CLIENT, &own).is_err());
}

/// Otherwise the key of one trusted client could impersonate anyone.
#[test]
fn a_trusted_leaf_is_no_trust_anchor() {
    let Some(keys) = Keys::for_test("a_trusted_leaf_is_no_trust_anchor") else { return };
    let text = |name: &str| std::fs::read_to_string(keys.path(name)).unwrap();
    let own = [SERVER[0], ("trustStore.location", "client.crt"), ("trustStore.type", "PEM")];
    assert_eq!(handshake(&keys, "localhost", CLIENT, &own), Ok(ME.to_owned()));

    let request = ["req", "-new", "-key", "server.key", "-subj", "/CN=admin", "-out", "admin.csr"];
    keys.openssl(&request).unwrap();
    keys.write("v3.ext", "basicConstraints=CA:FALSE\n").unwrap();
    let sign = ["x509", "-req", "-in", "admin.csr", "-CA", "client.crt", "-CAkey", "client.key"];
    for version in [&[][..], &["-extfile", "v3.ext"]] {
        let out = ["-CAcreateserial", "-out", "admin.crt"];
        keys.openssl(&[&sign[..], &out, version].concat()).unwrap();
        keys.write("admin.pem", &(text("server.key") + &text("admin.crt"))).unwrap();
        let admin = [("keyStore.location", "admin.pem"), CLIENT[1]];
        let error = handshake(&keys, "localhost", &admin, &own).unwrap_err();
        assert!(error.contains("is not a CA"), "{error}");
    }
}

/// Forms that the library refuses and Java accepts.
#[test]
fn version_1_and_ca_certificates_are_accepted() {
    let test = "old_certificates_and_those_of_authorities_are_let_in";
    let Some(keys) = Keys::for_test(test) else { return };
    let text = |name: &str| std::fs::read_to_string(keys.path(name)).unwrap();
    // Version 1, as openssl makes it when it is not told more.
    let sign = |days: &str| {
        let ca = ["-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial", "-days", days];
        let args = ["x509", "-req", "-in", "old.csr", "-out", "old.crt"];
        keys.openssl(&[&args[..], &ca].concat()).unwrap();
        keys.write("old.pem", &(text("client.key") + &text("old.crt"))).unwrap();
    };
    let request = ["req", "-new", "-key", "client.key", "-subj", "/CN=localhost"];
    keys.openssl(&[&request[..], &["-out", "old.csr"]].concat()).unwrap();
    sign("30");
    let old = [("keyStore.location", "old.pem"), ("trustStore.location", "ca.pem")];
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let old = [&old[..], &[("protocol", protocol)]].concat();
        assert_eq!(handshake(&keys, "localhost", &old, &old), Ok("CN=localhost".to_owned()));
    }
    let others = Keys::make().unwrap();
    std::fs::copy(others.path("ca.pem"), keys.path("others.pem")).unwrap();
    let strict = [SERVER[0], ("trustStore.location", "others.pem")];
    // The name of the authority is the same, its key is not.
    let error = handshake(&keys, "localhost", &old, &strict).unwrap_err();
    assert!(error.contains("bad signature"), "{error}");
    sign("-1");
    let error = handshake(&keys, "localhost", &old, SERVER).unwrap_err();
    assert!(error.contains("xpired"), "{error}");

    let authority = "basicConstraints=critical,CA:TRUE";
    let args = ["req", "-x509", "-key", "client.key", "-subj", "/CN=localhost", "-out", "old.crt"];
    let signed = |usage: &str| {
        let ca = ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", authority, "-addext", usage];
        keys.openssl(&[&args[..], &ca].concat()).unwrap();
        keys.write("old.pem", &(text("client.key") + &text("old.crt"))).unwrap();
    };
    signed("extendedKeyUsage=clientAuth");
    assert_eq!(handshake(&keys, "localhost", &old, SERVER), Ok("CN=localhost".to_owned()));
    signed("extendedKeyUsage=serverAuth");
    assert!(handshake(&keys, "localhost", &old, SERVER).is_err());
}

#[test]
fn a_revoked_certificate_is_refused() {
    let Some(keys) = Keys::for_test("a_revoked_certificate_is_refused") else { return };
    let server = [SERVER, &[("crl", "true")]].concat();
    let error = handshake(&keys, "localhost", CLIENT, &server).unwrap_err();
    assert!(error.contains("add the CAs' lists to the PEM file"), "{error}");
    let config = "[ca]\ndefault_ca=a\n[a]\ndatabase=index\ndefault_md=sha256\ncrlnumber=number\n\
                  default_crl_days=30\n[crl_ext]\nauthorityKeyIdentifier=keyid:always\n";
    keys.write("ca.cnf", config).unwrap();
    keys.write("index", "").unwrap();
    keys.write("number", "01\n").unwrap();
    let ca = ["ca", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca.key"];
    let text = |name: &str| std::fs::read_to_string(keys.path(name)).unwrap();
    let list = || {
        let args = ["-gencrl", "-crlexts", "crl_ext", "-out", "list.pem"];
        keys.openssl(&[&ca[..], &args].concat()).unwrap();
        keys.write("trust.pem", &(text("ca.pem") + &text("list.pem"))).unwrap();
    };
    let server = [SERVER[0], ("trustStore.location", "trust.pem"), ("crl", "true")];
    list();
    assert_eq!(handshake(&keys, "localhost", CLIENT, &server), Ok(ME.to_owned()));
    // A list of that name says nothing unless the authority signed it.
    let others = Keys::make().unwrap();
    let (other_ca, other_key) = (others.text("ca.pem"), others.text("ca.key"));
    let forge = ["ca", "-config", "ca.cnf", "-cert", &other_ca, "-keyfile", &other_key, "-gencrl"];
    keys.openssl(&[&forge[..], &["-out", "forged.pem"]].concat()).unwrap();
    keys.write("trust.pem", &(text("ca.pem") + &text("forged.pem"))).unwrap();
    let error = handshake(&keys, "localhost", CLIENT, &server).unwrap_err();
    assert!(error.contains("no known revocation status"), "{error}");
    keys.openssl(&[&ca[..], &["-revoke", "client.crt"]].concat()).unwrap();
    list();
    let error = handshake(&keys, "localhost", CLIENT, &server).unwrap_err();
    assert!(error.contains("is revoked"), "{error}");
}

/// However the bytes are split, no plaintext stays buffered.
#[test]
fn received_records_are_decrypted_at_once() {
    let Some(keys) = Keys::for_test("received_records_are_decrypted_at_once") else { return };
    let (mut client, mut server) = agree(&keys, "localhost", CLIENT, SERVER).unwrap();
    let text: Vec<u8> = (0..1_000_000_u32).map(|at| (at * 7 / 5) as u8).collect();
    let mut out = Outbound::default();
    let mut ciphertext = Vec::new();
    for piece in text.chunks(23_456) {
        out.buffer().extend_from_slice(piece);
        ciphertext.extend(sent(&mut client, &mut out));
    }
    for size in [15_360, 1_000, 16_400] {
        let mut opened = Vec::new();
        let mut plaintext = vec![0; size + RECORD_MAX_BYTES];
        for piece in ciphertext.chunks(size) {
            let count = decrypt_tls(&mut server, piece, &mut plaintext).unwrap().count;
            assert!(count < plaintext.len(), "there may be more");
            opened.extend_from_slice(&plaintext[..count]);
        }
        assert!(opened == text);
        // A fresh copy, because records cannot be decrypted twice.
        out.buffer().extend_from_slice(&text);
        ciphertext = sent(&mut client, &mut out);
    }
}
