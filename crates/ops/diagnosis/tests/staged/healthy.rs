//! Healthy setups, which must produce hints at most.

use std::path::Path;

use diagnosis::evidence::Evidence;
use diagnosis::{Report, Severity};

use crate::ensembles::{diagnose, members};
use crate::fake_server::{FakeServer, srvr};
use crate::history::Files;
use crate::site::{Site, copy_all};

#[track_caller]
fn must_be_healthy(evidence: &Evidence) {
    let mut report = Report::new(evidence);
    // True on a machine that is busy with other tests.
    report.findings.retain(|finding| !["disk-slow", "disk-full"].contains(&finding.check));
    assert_eq!(report.exit_code(), 0, "{report}");
    assert!(report.findings.iter().all(|finding| finding.weight == Severity::Hint), "{report}");
    // These take a login or the servers' files, which no test here has beside a running server.
    let is_out_of_reach = |text: &String| {
        ["whether / is open", "the settings of", "the files, the"]
            .iter()
            .any(|it| text.starts_with(it))
    };
    assert!(report.not_seen.iter().all(is_out_of_reach), "{report}");
}

#[test]
fn files_written_by_java() {
    for variant in ["plain", "gz", "snappy", "digest-off", "no-last-zxid", "bare"] {
        let site = Site::new();
        let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../disk/storage/tests/golden");
        copy_all(&golden.join(variant), &site.path("data/version-2"));
        let evidence = site.diagnose_data("data");
        assert!(evidence.data[0].history.contents().is_some(), "{variant}");
        must_be_healthy(&evidence);
    }
}

#[test]
fn a_configuration_before_its_first_start() {
    let site = Site::new();
    must_be_healthy(&site.config("clientPort=1\n"));
}

#[test]
fn a_folder_that_was_emptied() {
    let site = Site::new();
    std::fs::create_dir_all(site.path("data/version-2")).unwrap();
    must_be_healthy(&site.config("clientPort=1\n"));
}

/// As Java before its first write: it has no file open, but says where its data is.
#[test]
fn a_port_that_belongs_to_the_server_itself() {
    let site = Site::new();
    Files::healthy(&site, "data");
    let told = |dir: &str| {
        let conf = format!("dataDir={}\n", site.path(dir).display());
        let responses = [
            ("srvr", srvr("standalone", 6)),
            ("conf", conf),
            ("mntr", "zk_uptime\t5\n".to_owned()),
        ];
        let port = FakeServer::start(&responses).port;
        site.config(&format!("clientPort={port}\nclientPortAddress=127.0.0.1\n"))
    };
    must_be_healthy(&told("data/version-2"));
    Files::healthy(&site, "other");
    let report = Report::new(&told("other/version-2"));
    assert!(report.findings.iter().any(|finding| finding.check == "port-taken"), "{report}");
}

#[test]
fn files_of_ours_and_a_copy_of_them() {
    let site = Site::new();
    Files::healthy(&site, "data");
    copy_all(&site.path("data/version-2"), &site.path("copy/version-2"));
    let targets = ["data", "copy"].map(|name| diagnosis::Target::Data(site.path(name)));
    must_be_healthy(&site.diagnose(&targets));
}

#[test]
fn an_ensemble() {
    must_be_healthy(&diagnose(&Site::new(), members()));
}
