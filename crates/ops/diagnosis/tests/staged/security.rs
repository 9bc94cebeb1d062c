//! The section on security.

use std::path::Path;

use diagnosis::Report;
use diagnosis::evidence::Evidence;

use crate::ensembles::{diagnose, members};
use crate::history::Files;
use crate::site::{Fault, Site, must_name};

fn member(site: &Site, lines: &str) -> Evidence {
    site.write("data/myid", "1");
    site.config(&format!("initLimit=10\nsyncLimit=5\nclientPort=1\nserver.1=127.0.0.1:2:3\nserver.2=127.0.0.1:4:5\n{lines}"))
}

fn with_tls(site: &Site, mode: &str) -> Evidence {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../oxkeeper/tests/fixtures/tls-1/zk1");
    member(site, &format!("oxkeeper.tls.dir={}\noxkeeper.tls.mode={mode}\n", dir.display()))
}

#[test]
fn missing_protection_is_named() {
    const FAULTS: &[Fault] = &[
        ("root-open", "access", |site| {
            Files::healthy(site, "data");
            site.diagnose_data("data")
        }),
        ("quorum-plain", "tls", |site| member(site, "")),
        ("quorum-plain", "tls", |site| with_tls(site, "prefer")),
        ("quorum-plain", "tls", |site| diagnose(site, members())),
        ("clients-plain", "tls", |site| member(site, "")),
        ("tls-optional", "tls", |site| with_tls(site, "allow")),
    ];
    must_name(FAULTS);
}

#[test]
fn required_tls_leaves_no_finding() {
    let evidence = with_tls(&Site::new(), "require");
    assert!(evidence.configs[0].loaded.is_ok());
    let report = Report::new(&evidence).to_string();
    assert!(!report.contains("Security:"), "{report}");
}

#[test]
fn plain_clients_are_summed_and_leave_the_exit_code() {
    let mut all = members();
    for member in &mut all {
        member.mntr += "zk_non_mtls_remote_conn_count\t2\n";
    }
    let report = Report::new(&diagnose(&Site::new(), all));
    let text = report.to_string();
    assert!(text.split_once("Security:").unwrap().1.contains("counted 6"), "{text}");
    assert_eq!(report.exit_code(), 0);
}
