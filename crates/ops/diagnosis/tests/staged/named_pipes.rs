//! Stores and password files that are named pipes, which only the server may read.

use std::process::Command;

use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;
use testkit::keys::Keys;

use crate::site::Site;

const SECURE_PORT: &str = "secureClientPort=1\nsecureClientPortAddress=127.0.0.1\n";

fn make_pipe(keys: &Keys) -> String {
    let pipe = keys.text("pipe.pem");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    pipe
}

fn stores(prefix: &str, [key, trust, password]: [&str; 3]) -> String {
    // With it, the doctor looks for revocation lists in the trust store. The other files have none.
    let crl = trust.ends_with("pipe.pem");
    format!(
        "{prefix}.keyStore.location={key}\n{prefix}.trustStore.location={trust}\n\
         {prefix}.keyStore.passwordPath={password}\n{prefix}.crl={crl}\n"
    )
}

#[test]
fn a_pipe_is_not_opened() {
    let Some(keys) = Keys::for_test("a_pipe_is_not_opened") else { return };
    let (pipe, file) = (&*make_pipe(&keys), &*keys.text("server.pem"));
    for files in [[pipe, file, file], [file, pipe, file], [file, file, pipe]] {
        let site = Site::new();
        site.write("data/myid", "1\n");
        let evidence = site.config(&format!(
            "{SECURE_PORT}sslQuorum=true\ninitLimit=5\nsyncLimit=2\nserver.1=127.0.0.1:2:3\n\
             server.2=127.0.0.1:4:5\n{}{}",
            stores("ssl", files),
            stores("ssl.quorum", files)
        ));
        assert_eq!(evidence.configs[0].refused_stores, [""; 0]);
        // Opening fails in this way only if no reader is waiting.
        let nonblocking = OFlags::WRONLY | OFlags::NONBLOCK;
        assert_eq!(rustix::fs::open(pipe, nonblocking, Mode::empty()).err(), Some(Errno::NXIO));
    }
}

#[test]
fn a_missing_store_is_found_beside_a_pipe_or_a_device() {
    let Some(keys) = Keys::for_test("a_missing_store_is_found_beside_a_pipe") else { return };
    let (pipe, file) = (&*make_pipe(&keys), &*keys.text("server.pem"));
    let missing = &*keys.text("missing.pem");
    for files in [[pipe, missing, file], [missing, pipe, file], [missing, file, "/dev/null"]] {
        let evidence = Site::new().config(&format!("{SECURE_PORT}{}", stores("ssl", files)));
        let [refusal] = &evidence.configs[0].refused_stores[..] else { panic!("{files:?}") };
        assert!(refusal.contains(missing), "{refusal}");
    }
}

#[test]
fn beside_a_pipe_a_store_is_needed_exactly_if_the_server_needs_it() {
    let Some(keys) = Keys::for_test("beside_a_pipe_a_store_is_needed") else { return };
    let (pipe, file) = (&*make_pipe(&keys), &*keys.text("server.pem"));
    let missing = &*keys.text("missing.pem");
    for (files, client_auth, wanted) in [
        ([pipe, missing, ""], "none", None),
        ([pipe, "", ""], "none", None),
        ([pipe, "", ""], "need", Some("trustStore.location")),
        (["", pipe, ""], "need", Some("keyStore.location")),
        ([missing, file, pipe], "need", Some(missing)),
    ] {
        let stores = stores("ssl", files);
        let settings = format!("{SECURE_PORT}{stores}ssl.clientAuth={client_auth}\n");
        let evidence = Site::new().config(&settings);
        match (&evidence.configs[0].refused_stores[..], wanted) {
            ([], None) => {}
            ([refusal], Some(wanted)) if refusal.contains(wanted) => {}
            (refusals, _) => panic!("{settings}{refusals:?}"),
        }
    }
}
