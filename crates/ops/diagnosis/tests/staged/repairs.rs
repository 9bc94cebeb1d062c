//! What `--fix` does, and that it keeps a copy.

use std::fs;

use diagnosis::evidence::Evidence;
use diagnosis::{Finding, Report};

use crate::history::{Files, TIME_MS};
use crate::site::Site;

#[track_caller]
fn repaired(evidence: &Evidence, check: &str) -> Option<std::path::PathBuf> {
    let report = Report::new(evidence);
    let finding: Option<&Finding> = report.findings.iter().find(|finding| finding.check == check);
    let repair = finding.and_then(|finding| finding.repair.as_ref()).expect("it can be repaired");
    repair.apply().expect("it is repaired")
}

#[track_caller]
fn must_be_gone(evidence: &Evidence, check: &str) {
    let report = Report::new(evidence);
    assert!(report.findings.iter().all(|finding| finding.check != check), "{report}");
}

#[test]
fn a_torn_log_is_cut_after_a_copy() {
    let site = Site::new();
    let files = Files::healthy(&site, "data");
    files.tear("log.3");
    let torn = fs::read(files.path("log.3")).expect("the log");
    let copy = repaired(&site.diagnose_data("data"), "log-torn").expect("a copy");
    assert_eq!(fs::read(copy).expect("the copy"), torn);
    assert!(fs::metadata(files.path("log.3")).expect("the log").len() < torn.len() as u64);
    must_be_gone(&site.diagnose_data("data"), "log-torn");
}

#[test]
fn a_diagnosis_changes_nothing() {
    let site = Site::new();
    let files = Files::healthy(&site, "data");
    files.log(&[7], |_| TIME_MS);
    files.edit("log.7", |log| log.truncate(log.len() - 1));
    site.write("data/version-2/incoming/log.9", "x");
    site.write("data/initialize", "");
    let seen = || {
        let evidence = site.diagnose_data("data");
        let files = evidence.data[0].files.iter().filter(|file| !file.is_dir);
        files.map(|file| (file.path.clone(), file.len)).collect::<Vec<_>>()
    };
    let before = seen();
    assert_eq!(before.len(), 5, "{before:?}");
    assert_eq!(seen(), before);
}

#[test]
fn a_stale_pid_file_is_removed_and_a_setting_added() {
    let site = Site::new();
    site.write("data/zookeeper_server.pid", "999999999");
    let evidence = site.config("");
    repaired(&evidence, "pid-file-left").expect("a copy");
    assert!(!site.path("data/zookeeper_server.pid").exists());

    let config = site.write("conf/zoo.cfg", "dataDir=%/data\nclientPort=1");
    let target = [diagnosis::Target::Config(config.clone())];
    repaired(&site.diagnose(&target), "purge-off").expect("a copy");
    let text = fs::read_to_string(config).expect("the configuration");
    assert!(text.ends_with("\nclientPort=1\nautopurge.purgeInterval=24\n"), "{text}");
    must_be_gone(&site.diagnose(&target), "purge-off");
}

#[test]
fn an_unambiguous_myid_is_written() {
    let site = Site::new();
    let list = "clientPort=6\ninitLimit=10\nsyncLimit=5\nserver.1=127.0.0.1:1:2;3\n\
                server.2=127.0.0.1:4:5;6\nserver.3=127.0.0.1:7:8;9\n";
    fs::create_dir(site.path("data")).expect("a folder");
    assert_eq!(repaired(&site.config(list), "myid-missing"), None);
    assert_eq!(fs::read_to_string(site.path("data/myid")).expect("myid"), "2\n");
    must_be_gone(&site.config(list), "myid-missing");
}
