//! Stores whose files change.

mod review;

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use testkit::keys::Keys;
use tls::rustls::ServerConfig;
use tls::subject;
use tls::{ServerKeys, reporting_client_config, server_config};

use crate::handshake::{CLIENT, ME, SERVER, connect, settings};

fn read(keys: &Keys, file: &str) -> String {
    fs::read_to_string(keys.path(file)).unwrap()
}

#[test]
fn a_change_is_loaded_even_if_the_modification_time_stays() {
    let Some(keys) = Keys::for_test("a_change_is_loaded_even_if") else { return };
    let loaded = ServerKeys::reloadable(settings(&keys, SERVER)).unwrap();
    assert!(!loaded.refresh().unwrap());
    let modified = fs::metadata(keys.path("server.pem")).unwrap().modified().unwrap();
    keys.write("server.pem", &read(&keys, "client.pem")).unwrap();
    let file = fs::File::options().write(true).open(keys.path("server.pem")).unwrap();
    file.set_modified(modified).unwrap();
    assert!(loaded.refresh().unwrap());
    assert_eq!(subject(&loaded.current().certificates[0]).unwrap(), ME);
}

#[test]
fn a_broken_file_is_reported_once_and_changes_nothing() {
    let Some(keys) = Keys::for_test("a_broken_file_is_reported_once") else { return };
    let loaded = ServerKeys::reloadable(settings(&keys, SERVER)).unwrap();
    let [own, ca] = ["server.pem", "ca.pem"].map(|file| read(&keys, file));
    let mismatched = read(&keys, "client.key") + &read(&keys, "server.crt");
    for (file, broken, cause) in [
        ("server.pem", String::new(), "no private key"),
        ("server.pem", read(&keys, "server.key"), "no certificate"),
        ("server.pem", mismatched, "does not match"),
        ("server.pem", format!("{own}{}", &ca[..200]), "ends within a PEM section"),
        ("ca.pem", format!("{ca}{}", &ca[..7]), "ends within a PEM section"),
        ("ca.pem", format!("{ca}{}", &ca[..ca.len() - 8]), "ends within a PEM section"),
    ] {
        let (before, intact) = (loaded.current(), read(&keys, file));
        keys.write(file, &broken).unwrap();
        let error = loaded.refresh().unwrap_err().to_string();
        assert!(error.contains(file) && error.contains(cause), "{error}");
        assert!(!loaded.refresh().unwrap());
        assert!(Arc::ptr_eq(&before, &loaded.current()));
        keys.write(file, &intact).unwrap();
        assert!(loaded.refresh().unwrap());
    }
}

#[test]
fn a_cut_off_revocation_list_stops_the_first_load() {
    let Some(keys) = Keys::for_test("a_cut_off_revocation_list_stops") else { return };
    let mut settings = settings(&keys, SERVER);
    settings.revocation = true;
    keys.write("ca.pem", &(read(&keys, "ca.pem") + "-----BEGIN X509 CRL-----\nMIIB")).unwrap();
    let error = server_config(&settings).unwrap_err().to_string();
    assert!(error.contains("ca.pem") && error.contains("ends within a PEM section"), "{error}");
}

#[test]
fn a_client_configuration_follows_its_files() {
    static REPORTS: AtomicUsize = AtomicUsize::new(0);
    let Some(keys) = Keys::for_test("a_client_configuration_follows_its_files") else { return };
    let report = |_: &_| _ = REPORTS.fetch_add(1, Relaxed);
    let client = reporting_client_config(&settings(&keys, CLIENT), report).unwrap();
    let seen_by = |server: &Arc<ServerConfig>| {
        let (_, server) = connect("localhost", client.clone(), server.clone()).unwrap();
        subject(&server.peer_certificates().unwrap()[0]).unwrap()
    };
    let server = server_config(&settings(&keys, SERVER)).unwrap();
    assert_eq!(seen_by(&server), ME);
    // The same server would resume the session, and with it the old identity.
    keys.issue("client", "/CN=renewed", &[]).unwrap();
    assert_eq!(seen_by(&server), "CN=renewed");

    keys.write("client.pem", "").unwrap();
    assert_eq!((seen_by(&server), REPORTS.load(Relaxed)), ("CN=renewed".to_owned(), 1));

    let next = Keys::make().unwrap();
    for file in ["ca.pem", "client.pem"] {
        keys.write(file, &read(&next, file)).unwrap();
    }
    assert_eq!(seen_by(&server_config(&settings(&next, SERVER)).unwrap()), ME);
}

#[test]
fn the_expiry_is_that_of_the_first_certificate_of_the_chain_to_expire() {
    let Some(keys) = Keys::for_test("the_expiry_is_that_of_the_first") else { return };
    let days_left = |store| {
        let loaded = tls::server_keys(&settings(&keys, &[("keyStore.location", store), SERVER[1]]));
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
        ((loaded.unwrap().expiry_s as f64 - now) / 86_400.0).round()
    };
    let issue = |spec| crate::certificates::issue(&keys, spec);
    issue(&("mid", "ca", "ec", &["basicConstraints=CA:TRUE"], "-days 5"));
    issue(&("long", "mid", "ec2", &[], "-days 9"));
    issue(&("short", "mid", "ec2", &[], "-days 2"));
    assert_eq!([days_left("long.pem"), days_left("short.pem")], [5.0, 2.0]);
}

/// The kubelet writes a new folder, and renames a link to it over `..data`.
#[cfg(unix)]
#[test]
fn a_mounted_secret_is_followed_through_its_links_with_any_key_format() {
    use std::os::unix::fs::symlink;
    use tls::{Family, Settings, folder};

    let Some(keys) = Keys::for_test("a_mounted_secret_is_followed") else { return };
    let dir = keys.path("secret");
    let names = [folder::KEY, folder::CERTIFICATE, folder::AUTHORITY];
    let mount = |version: &str, generate: &str, label: &str| {
        keys.openssl(&generate.split(' ').collect::<Vec<_>>()).unwrap();
        let subject = format!("/CN={version}");
        keys.openssl(&["req", "-x509", "-key", "k", "-subj", &subject, "-out", "c"]).unwrap();
        let (key, ca) = (read(&keys, "k"), read(&keys, "ca.pem"));
        assert!(key.contains(&format!("BEGIN {label}-")), "{key}");
        fs::create_dir_all(dir.join(version)).unwrap();
        for (name, text) in names.iter().zip([key, read(&keys, "c") + &ca, ca]) {
            fs::write(dir.join(version).join(name), text).unwrap();
        }
        symlink(version, dir.join("..data_tmp")).unwrap();
        fs::rename(dir.join("..data_tmp"), dir.join("..data")).unwrap();
    };
    mount("pkcs1", "genrsa -traditional -out k 2048", "RSA PRIVATE KEY");
    names.iter().for_each(|name| symlink(format!("..data/{name}"), dir.join(name)).unwrap());
    let value = |name: &str| dir.to_str().filter(|_| name == folder::PROPERTY);
    let settings = Settings::read(Family::Metrics, value).unwrap();
    assert_eq!(settings.key_store.as_ref().unwrap().identity().unwrap().chain.len(), 2);
    let loaded = ServerKeys::reloadable(settings).unwrap();
    for (version, generate, label) in [
        ("sec1", "ecparam -genkey -name prime256v1 -out k", "EC PRIVATE KEY"),
        ("pkcs8", "genpkey -algorithm ed25519 -out k", "PRIVATE KEY"),
    ] {
        mount(version, generate, label);
        assert!(loaded.refresh().unwrap());
        assert_eq!(subject(&loaded.current().certificates[0]).unwrap(), format!("CN={version}"));
    }
}
