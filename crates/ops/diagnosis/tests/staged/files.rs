//! Logs, snapshots, epochs and what is in the tree.

use std::sync::Arc;

use diagnosis::evidence::{Evidence, PidFile};
use diagnosis::{Report, Target};
use proto::Zxid;
use storage::vfs::OsVfs;
use storage::{Condition, State, StateFile};

use crate::history::{Files, Node, SESSION, TIME_MS};
use crate::site::{Fault, Site, must_name};

/// A healthy history with something done to it.
fn history(site: &Site, spoil: impl FnOnce(&Files)) -> Evidence {
    let files = Files::healthy(site, "data");
    spoil(&files);
    site.diagnose_data("data")
}

/// A healthy history beside this state file.
fn with_state(site: &Site, state: State) -> Evidence {
    history(site, |files| {
        let (mut file, _) = StateFile::open(Arc::new(OsVfs), &files.dir).expect("opened");
        file.write(&state).expect("written");
    })
}

/// A snapshot with these nodes besides ZooKeeper's own.
fn tree(site: &Site, nodes: &[Node<'_>]) -> Evidence {
    Files::empty(site, "data").snapshot(1, nodes, None);
    site.diagnose_data("data")
}

#[test]
fn damaged_histories() {
    const FAULTS: &[Fault] = &[
        ("log-torn", "--only log-torn", |site| history(site, |files| files.tear("log.3"))),
        ("log-torn", "--only log-torn", |site| {
            history(site, |files| std::fs::write(files.path("log.7"), b"ZKLG").expect("written"))
        }),
        ("log-damaged", "cp -a", |site| {
            history(site, |files| files.edit("log.3", |log| log[80] ^= 1))
        }),
        ("log-damaged", "cp -a", |site| {
            history(site, |files| files.edit("log.3", |log| log[..4].copy_from_slice(b"oops")))
        }),
        ("log-damaged", "cp -a", |site| {
            site.write("data/myid", "1");
            site.write("data/version-2/currentEpoch", "0");
            history(site, |files| files.edit("log.3", |log| log[80] ^= 1))
        }),
        ("log-gap", "cp -a", |site| history(site, |files| files.log(&[9, 10], |_| TIME_MS))),
        ("snapshot-missing", "cp -a", |site| {
            history(site, |files| std::fs::remove_file(files.path("snapshot.2")).expect("removed"))
        }),
        ("snapshot-missing", "cp -a", |site| {
            history(site, |files| files.edit("snapshot.2", |bytes| bytes[60] ^= 1))
        }),
        ("snapshot-damaged", "mv", |site| {
            history(site, |files| {
                files.snapshot(5, &[("/a", b"1", -1, 0)], None);
                files.edit("snapshot.5", |bytes| bytes[60] ^= 1);
            })
        }),
        ("epochs", "mv -n", |site| {
            site.write("data/version-2/currentEpoch", "5");
            site.write("data/version-2/acceptedEpoch", "3");
            history(site, |_| {})
        }),
        ("epochs", "mv -n", |site| {
            site.write("data/version-2/currentEpoch", "five");
            history(site, |_| {})
        }),
        ("log-gap", "cp -a", |site| {
            // The state file of a running server could be a later copy than its log.
            with_state(site, State { durable: Zxid(99), is_closed: true, ..State::default() })
        }),
        ("repair-awaited", "ls -l", |site| {
            with_state(site, State { condition: Condition::Damaged, ..State::default() })
        }),
        ("repaired", "ls -l", |site| with_state(site, State { repairs: 1, ..State::default() })),
        ("repaired", "set-aside.old", |site| {
            site.write("data/version-2/set-aside.old/reason.txt", "digest mismatch");
            history(site, |_| {})
        }),
        ("logs-missing", "ls -l", |site| {
            history(site, |files| std::fs::remove_file(files.path("log.3")).expect("removed"))
        }),
        ("history-left", "ls -l", |site| {
            site.write("data/version-2/set-aside/log.1", "");
            history(site, |_| {})
        }),
        ("history-left", "ls -l", |site| {
            site.write("data/version-2/incoming/log.1", "");
            history(site, |_| {})
        }),
        ("history-left", "ls -l", |site| {
            site.write("data/version-2/pending-set-aside", "");
            history(site, |_| {})
        }),
        ("history-left", "set-aside.old", |site| {
            site.write("data/version-2/set-aside.old/log.1", "");
            history(site, |_| {})
        }),
        ("history-left", "set-aside.replaced", |site| {
            site.write("data/version-2/set-aside.replaced/log.1", "");
            history(site, |_| {})
        }),
        ("history-left", "mv -n", |site| {
            site.write("data/version-2/snapshot.9.tmp", "");
            history(site, |_| {})
        }),
        ("clock-back", "date -u", |site| {
            Files::empty(site, "data").snapshot(2, &[], None);
            let files = Files { dir: site.path("data/version-2") };
            files.log(&[3, 4, 5], |zxid| TIME_MS - zxid * 60_000);
            site.diagnose_data("data")
        }),
        ("digest-wrong", "cp -a", |site| {
            Files::empty(site, "data").snapshot(2, &[("/a", b"1", -1, 0)], Some(12345));
            site.diagnose_data("data")
        }),
        ("diverged", "snapshot-compare", |site| {
            Files::healthy(site, "data");
            let other = Files::empty(site, "other");
            other.snapshot(2, &[], None);
            other.log(&[3, 4, 5], |zxid| TIME_MS + zxid / 5);
            site.diagnose(&[Target::Data(site.path("data")), Target::Data(site.path("other"))])
        }),
    ];
    must_name(FAULTS);
}

#[test]
fn problematic_nodes() {
    const FAULTS: &[Fault] = &[
        ("ephemeral-orphaned", "snapshot-summary", |site| tree(site, &[("/lock", b"", -1, 99)])),
        ("quota-drift", "snapshot-summary", |site| {
            tree(
                site,
                &[
                    ("/a", b"", -1, 0),
                    ("/zookeeper/quota/a", b"", -1, 0),
                    ("/zookeeper/quota/a/zookeeper_limits", b"count=1000,bytes=-1", -1, 0),
                    ("/zookeeper/quota/a/zookeeper_stats", b"count=900,bytes=0", -1, 0),
                ],
            )
        }),
        ("quota-exceeded", "snapshot-summary", |site| {
            tree(
                site,
                &[
                    ("/a", b"", -1, 0),
                    ("/a/b", b"", -1, 0),
                    ("/zookeeper/quota/a", b"", -1, 0),
                    ("/zookeeper/quota/a/zookeeper_limits", b"count=1,bytes=-1", -1, 0),
                    ("/zookeeper/quota/a/zookeeper_stats", b"count=2,bytes=0", -1, 0),
                ],
            )
        }),
        ("node-large", "snapshot-summary", |site| tree(site, &[("/big", &[7; 700_000], -1, 0)])),
        ("children-many", "snapshot-summary", |site| {
            let names: Vec<String> = (0..3000).map(|at| format!("/many/{at:0>250}")).collect();
            let mut nodes: Vec<Node<'_>> = vec![("/many", b"", -1, 0)];
            nodes.extend(names.iter().map(|name| (name.as_str(), &b""[..], -1, 0)));
            tree(site, &nodes)
        }),
        ("acl-lost", "snapshot-summary", |site| {
            tree(site, &[("/a", b"", 55, 0), ("/e", b"", -1, SESSION)])
        }),
    ];
    must_name(FAULTS);
}

/// Container images write a `myid` for a single server, too. It has no leader to get its data from.
#[test]
fn a_single_server_is_never_told_to_drop_its_data() {
    let site = Site::new();
    site.write("data/myid", "1");
    Files::healthy(&site, "data").edit("log.3", |log| log[80] ^= 1);
    let report = Report::new(&site.config("server.1=127.0.0.1:1:2;3\n"));
    let found = report.findings.iter().find(|finding| finding.check == "log-damaged");
    let fix = found.and_then(|finding| finding.fix.as_ref()).expect("advice");
    assert!(fix.contains("from a backup") && !fix.contains("leader"), "{fix}");
}

#[test]
fn a_gap_may_be_temporary_only_while_a_server_runs() {
    let site = Site::new();
    let mut evidence = history(&site, |files| files.log(&[9, 10], |_| TIME_MS));
    let mut is_doubted = |is_live| {
        let pid_file = PidFile { path: site.path("pid"), text: String::new(), is_live };
        evidence.data[0].pid_file = Some(pid_file);
        let report = Report::of_check(&evidence, "log-gap");
        report.findings[0].fix.as_ref().is_some_and(|fix| fix.starts_with("Check again first"))
    };
    assert_eq!([is_doubted(false), is_doubted(true)], [false, true]);
}
