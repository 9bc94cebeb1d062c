//! `oxkeeper tls`, and servers that use its files.

mod migration;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use testkit::keys::Keys;
use tls::rustls::pki_types::UnixTime;
use tls::{Family, QuorumHostCheck, Resolver, Settings, Use};

use crate::program::{Server, oxkeeper, texts};

/// Runs `oxkeeper tls` in `dir`.
fn tls(dir: &Path, line: &str) -> (i32, String, String) {
    let mut command = oxkeeper(&["tls"]);
    texts(&command.args(line.split(' ')).current_dir(dir).stdin(Stdio::null()).output().unwrap())
}

#[track_caller]
fn results(dir: &Path, line: &str) -> Vec<Value> {
    let (code, out, err) = tls(dir, &format!("{line} --json"));
    assert_eq!(code, 0, "{line}: {err}");
    out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn settings(family: Family, dir: &Path) -> Settings {
    Settings::read(family, |name| dir.to_str().filter(|_| name == tls::folder::PROPERTY)).unwrap()
}

fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let of = |path: PathBuf| {
        if path.is_dir() {
            files(&path)
        } else {
            BTreeMap::from([(path.clone(), fs::read(path).unwrap())])
        }
    };
    fs::read_dir(dir).unwrap().flat_map(|entry| of(entry.unwrap().path())).collect()
}

/// The host `app` is in the server list, and has the address of every caller.
struct OneHost;

impl Resolver for OneHost {
    fn addresses(&self, _: &str) -> Vec<std::net::IpAddr> {
        vec![[10, 0, 0, 9].into()]
    }

    fn server_hosts(&self) -> Vec<String> {
        vec!["app".to_owned(), "zk1".to_owned()]
    }
}

#[test]
fn only_a_servers_certificate_serves_or_joins_the_quorum() {
    let folder = tempfile::tempdir().unwrap();
    let written = results(folder.path(), "init --hosts ZK1,[2001:db8::1] --clients app certs");
    assert_eq!(written[2]["hosts"], json!(["2001:db8::1", "localhost", "127.0.0.1", "::1"]));
    let dir = folder.path().join("certs");
    for (name, is_server) in [("zk1", true), ("app", false)] {
        let settings = settings(Family::Servers, &dir.join(name));
        let refusal = tls::server_keys(&settings).err().map(|it| it.to_string());
        assert_eq!(refusal.map(|it| it.contains("a client's")), (!is_server).then_some(true));
        let pem = fs::read(dir.join(name).join("tls.crt")).unwrap();
        let own = &tls::StoreKind::Pem.trusted(&pem, "").unwrap().certificates[0];
        let validator = settings.trust_store.as_ref().unwrap().validator(&settings).unwrap();
        validator.validate(own, &[], Use::Client, UnixTime::now()).unwrap();
        assert_eq!(validator.validate(own, &[], Use::Server, UnixTime::now()).is_ok(), is_server);
        let check = QuorumHostCheck::new(&settings, &[]);
        assert_eq!(check.check_caller(own, [10, 0, 0, 9].into(), &OneHost).is_ok(), is_server);
    }
    let files = files(&dir);
    assert_eq!(files.len(), 2 + 3 * 3);
    for path in files.keys() {
        let mode = fs::metadata(path).unwrap().permissions().mode() & 0o777;
        let wanted = if path.extension().unwrap() == "key" { 0o600 } else { 0o644 };
        assert_eq!(mode, wanted, "{}", path.display());
    }
}

#[test]
fn a_folder_of_format_1_serves_and_admits_its_client() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/tls-1");
    let settings = settings(Family::Clients, &dir.join("zk1"));
    assert_eq!(tls::server_keys(&settings).unwrap().certificates.len(), 1);
    let pem = fs::read(dir.join("client/tls.crt")).unwrap();
    let client = &tls::StoreKind::Pem.trusted(&pem, "").unwrap().certificates[0];
    let validator = settings.trust_store.as_ref().unwrap().validator(&settings).unwrap();
    let while_valid = UnixTime::since_unix_epoch(Duration::from_secs(1_800_000_000));
    validator.validate(client, &[], Use::Client, while_valid).unwrap();
}

#[test]
fn a_renewal_changes_only_the_certificates_that_it_names() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    let issued = results(dir, "init --hosts zk1,zk2 --also 10.0.0.1,fd00::1 --valid 2d .");
    let expiry_s =
        || tls::server_keys(&settings(Family::Clients, &dir.join("zk1"))).unwrap().expiry_s;
    let (before, old_expiry_s) = (files(dir), expiry_s());
    let renewed = results(dir, "renew . zk1 --valid 30d --yes");
    assert_eq!(renewed[0]["hosts"], issued[1]["hosts"]);
    assert_eq!((expiry_s() - old_expiry_s) / 86_400, 28);
    let mut changed = files(dir);
    changed.retain(|path, content| before.get(path) != Some(content));
    assert_eq!(Vec::from_iter(changed.into_keys()), [dir.join("zk1/tls.crt")]);
    let capped = results(dir, "renew . client --valid 50y --yes");
    assert_eq!(capped[0]["expires"], issued[0]["expires"]);
}

#[test]
fn a_refused_command_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    for name in ["a", "b", "c"] {
        results(dir, &format!("init --hosts zk1,zk2 {name}"));
    }
    fs::copy(dir.join("a/zk2/tls.crt"), dir.join("b/zk2/tls.crt")).unwrap();
    fs::copy(dir.join("a/ca.key"), dir.join("c/ca.key")).unwrap();
    let before = files(dir);
    for (line, code, message) in [
        ("init --hosts zk9 a", 1, "ca.key exists"),
        ("init --hosts zk1,ZK1 new", 1, "named twice"),
        ("init --hosts zk1:2181 new", 2, "without a port"),
        ("init --hosts zk1 --valid 365 new", 2, "with a unit"),
        ("init new", 2, "--hosts"),
        ("issue a", 2, "--clients"),
        ("issue --hosts zk3,zk1 a", 1, "Pass --yes"),
        ("issue --clients zk1 --yes a", 1, "belongs to a server"),
        ("issue --hosts zk3 a/zk1", 1, "there is no"),
        ("issue --hosts zk3 c", 1, "has no authority"),
        ("issue --hosts zk3 --dry-run a", 0, ""),
        ("renew a", 1, "Pass --yes"),
        ("renew --yes a zk1 clinet", 1, "did you mean client?"),
        ("renew --yes b", 1, "another authority"),
    ] {
        let (exit, _, err) = tls(dir, line);
        assert!(exit == code && err.contains(message), "{line}: {exit} {err}");
        assert!(files(dir) == before, "{line}");
    }
}

#[test]
fn a_server_warns_of_its_expired_certificate_and_starts() {
    let Some(keys) = Keys::for_test("a_server_warns_of_its_expired_certificate") else { return };
    for command in [
        "req -new -key server.key -subj /CN=old -out old.csr",
        "x509 -req -in old.csr -CA ca.pem -CAkey ca.key -days 0 -out old.crt",
    ] {
        keys.openssl(&Vec::from_iter(command.split(' '))).unwrap();
    }
    // It expires in the second in which it was issued.
    std::thread::sleep(Duration::from_millis(1100));
    let parts = ["server.key", "old.crt"].map(|file| fs::read_to_string(keys.path(file)).unwrap());
    keys.write("old.pem", &parts.concat()).unwrap();
    for (store, warnings) in [("old.pem", 1), ("server.pem", 0)] {
        let config = format!(
            "dataDir=data\nclientPort=0\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n\
             secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location={store}\n\
             ssl.trustStore.location=ca.pem\n"
        );
        keys.write("zoo.cfg", &config).unwrap();
        let server = Server::start(&["server", "zoo.cfg"], &keys.path(""));
        let lines = server.start_log.lines().filter(|line| line.contains("Peers will reject it"));
        let lines = Vec::from_iter(lines);
        assert_eq!(lines.len(), warnings, "{}", server.start_log);
        assert!(lines.iter().all(|line| line.contains(store) && line.contains("expired")));
    }
}
