//! Checks of running servers and ensembles.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::time::Duration;

use admin_types::members::{Health, Role};
use diagnosis::evidence::{Evidence, History, Protection, Purpose, Request};
use diagnosis::{Report, Target};
use jiff::{Timestamp, ToSpan};
use storage::{Error, RecoveryError};

use crate::fake_server::{FakeServer, NOT_SERVING, listen, srvr, start_admin};
use crate::history::Files;
use crate::site::{Fault, Site, must_name};

const ZXID: i64 = 0x1_0000_0100;

/// One member before it listens.
pub struct Member {
    client: Option<TcpListener>,
    id: usize,
    is_listed_with_client: bool,
    pub srvr: String,
    pub mntr: String,
    pub hash: String,
    quorum: Option<TcpListener>,
    election: Option<TcpListener>,
    ports: [u16; 3],
}

/// Three healthy members, of which the first leads.
pub fn members() -> Vec<Member> {
    let member = |at: usize| {
        let ((client, client_port), (quorum, quorum_port), (election, election_port)) =
            (listen(), listen(), listen());
        Member {
            client: Some(client),
            id: at + 1,
            is_listed_with_client: true,
            srvr: srvr(if at == 0 { "leader" } else { "follower" }, ZXID),
            mntr: "zk_version\t3.9.5\nzk_synced_followers\t2\n".to_owned(),
            hash: "100000080: 42\n".to_owned(),
            quorum: Some(quorum),
            election: Some(election),
            ports: [client_port, quorum_port, election_port],
        }
    };
    (0..3).map(member).collect()
}

/// Starts their fake servers and diagnoses them.
pub fn diagnose(site: &Site, mut members: Vec<Member>) -> Evidence {
    let mut list = "membership: \n".to_owned();
    for (at, member) in members.iter().enumerate() {
        let [client, quorum, election] = member.ports;
        list += &format!("server.{}=127.0.0.1:{quorum}:{election}:participant", at + 1);
        list +=
            &if member.is_listed_with_client { format!(";{client}\n") } else { "\n".to_owned() };
    }
    let mut targets = Vec::new();
    for member in &mut members {
        if member.is_listed_with_client {
            targets.push(Target::Server { host: "127.0.0.1".to_owned(), port: member.ports[0] });
        }
        // Like a plaintext election port, it ends a TLS handshake at once.
        member.election.take().into_iter().for_each(|port| FakeServer::serve(port, &[]));
        let Some(client) = member.client.take() else { continue };
        let responses = [
            ("srvr", member.srvr.clone()),
            ("mntr", member.mntr.clone()),
            ("hash", member.hash.clone()),
            ("conf", format!("serverId={}\n{list}version=0", member.id)),
        ];
        FakeServer::serve(client, &responses);
    }
    site.diagnose(&targets)
}

fn stop(member: &mut Member) {
    (member.client, member.quorum, member.election) = (None, None, None);
}

fn ensemble(site: &Site, spoil: impl FnOnce(&mut Vec<Member>)) -> Evidence {
    let mut members = members();
    spoil(&mut members);
    diagnose(site, members)
}

/// One server with these answers.
fn alone(site: &Site, responses: &[(&'static str, String)]) -> Evidence {
    let port = FakeServer::start(responses).port;
    site.diagnose(&[Target::Server { host: "127.0.0.1".to_owned(), port }])
}

fn with_metrics(site: &Site, metrics: &str) -> Evidence {
    let lines: String =
        metrics.split(' ').map(|line| format!("zk_{}\n", line.replace('=', "\t"))).collect();
    alone(site, &[("srvr", srvr("standalone", 5)), ("mntr", lines)])
}

/// A server that answers `srvr` only, and has an admin server with this time.
fn with_admin(site: &Site, time: Timestamp) -> Evidence {
    let port = FakeServer::start(&[("srvr", srvr("standalone", 5))]).port;
    let settings = format!(r#"{{"client_port": {port}, "data_dir": "/"}}"#);
    let date = time.strftime("%a, %d %b %Y %H:%M:%S GMT").to_string();
    let monitor = r#"{"digest_mismatches_count": 2, "command": "monitor", "error": null}"#;
    let responses = [("configuration", settings), ("monitor", monitor.to_owned())];
    let request = Request {
        targets: vec![Target::Server { host: "127.0.0.1".to_owned(), port }],
        admin_port: start_admin(date, &responses),
        time: Duration::from_secs(60),
        system: site.path(""),
    };
    Evidence::gather(&request).expect("a server")
}

#[test]
fn one_server() {
    const FAULTS: &[Fault] = &[
        ("server-down", "/dev/tcp", |site| {
            let port = listen().1;
            site.diagnose(&[Target::Server { host: "127.0.0.1".to_owned(), port }])
        }),
        ("host-unknown", "getent hosts -- no-such-host.invalid", |site| {
            site.diagnose(&[Target::Server { host: "no-such-host.invalid".to_owned(), port: 2181 }])
        }),
        ("server-silent", "ss -ltnp", |site| {
            let (_silent, port) = listen();
            let target = Target::Server { host: "127.0.0.1".to_owned(), port };
            site.diagnose_targets(&[target], Duration::from_secs(3))
        }),
        ("server-silent", "ss -ltnp", |site| alone(site, &[("srvr", "HTTP/1.1 400\n".to_owned())])),
        ("not-serving", "srvr", |site| alone(site, &[("srvr", NOT_SERVING.to_owned())])),
        ("read-only", "conf", |site| alone(site, &[("srvr", srvr("read-only", 5))])),
        ("words-off", "srvr", |site| alone(site, &[("srvr", srvr("standalone", 5))])),
        ("digest-alarm", "mntr", |site| with_metrics(site, "digest_mismatches_count=3")),
        ("starved", "mntr", |site| with_metrics(site, "is_starved=1")),
        ("gave-way", "mntr", |site| with_metrics(site, "gave_way_count=2")),
        ("gave-way", "mntr", |site| with_metrics(site, "stalled_leaders_count=1")),
        ("repaired", "mntr", |site| with_metrics(site, "data_repairs=1")),
        ("repair-awaited", "mntr", |site| with_metrics(site, "data_needs_repair=1")),
        ("watch-storm", "wchs", |site| with_metrics(site, "max_node_changed_watch_count=5000.0")),
        ("watch-storm", "wchs", |site| with_metrics(site, "watch_count=3000000")),
        ("fsync-slow", "df -h", |site| with_metrics(site, "avg_fsynctime=250.5 cnt_fsynctime=99")),
        ("overload", "mntr", |site| with_metrics(site, "outstanding_requests=900")),
        ("open-files", "mntr", |site| {
            with_metrics(site, "open_file_descriptor_count=4000 max_file_descriptor_count=4096")
        }),
        ("clocks-apart", "date -u", |site| {
            with_admin(site, Timestamp::now().checked_sub(1.hour()).expect("a time"))
        }),
        // The words of Java's default say nothing of it.
        ("digest-alarm", "ls -l", |site| with_admin(site, Timestamp::now())),
    ];
    must_name(FAULTS);
}

#[test]
fn servers_together() {
    const FAULTS: &[Fault] = &[
        ("no-leader", "/dev/tcp", |site| {
            ensemble(site, |all| all.iter_mut().for_each(|one| one.srvr = NOT_SERVING.to_owned()))
        }),
        ("no-quorum", "/dev/tcp", |site| {
            ensemble(site, |all| {
                all[0].srvr = NOT_SERVING.to_owned();
                all[1..].iter_mut().for_each(stop);
            })
        }),
        ("cut-off", "/dev/tcp", |site| ensemble(site, |all| all[2].srvr = NOT_SERVING.to_owned())),
        ("myid-twice", "conf", |site| ensemble(site, |all| all[2].id = 1)),
        ("two-leaders", "conf", |site| ensemble(site, |all| all[1].srvr = srvr("leader", ZXID))),
        ("election-port", "/dev/tcp", |site| ensemble(site, |all| all[1].election = None)),
        ("election-port", "/dev/tcp", |site| {
            // Another member, and nobody says where it takes clients.
            ensemble(site, |all| {
                all[1].election = None;
                all[1].client = None;
                all[1].is_listed_with_client = false;
            })
        }),
        ("quorum-port", "/dev/tcp", |site| ensemble(site, |all| all[0].quorum = None)),
        ("not-synced", "mntr", |site| {
            ensemble(site, |all| all[0].mntr = "zk_synced_followers\t1\n".to_owned())
        }),
        ("behind", "srvr", |site| ensemble(site, |all| all[1].srvr = srvr("follower", 0xffff))),
        ("trees-differ", "hash", |site| {
            ensemble(site, |all| all[2].hash = "100000080: 43\n".to_owned())
        }),
        ("releases-differ", "srvr", |site| {
            ensemble(site, |all| all[2].srvr = all[2].srvr.replace("3.9.5", "3.6.3"))
        }),
        ("standalone", "srvr", |site| {
            ensemble(site, |all| all.iter_mut().for_each(|one| one.srvr = srvr("standalone", 9)))
        }),
        ("member-alone", "srvr", |site| ensemble(site, |all| all[2].srvr = srvr("standalone", 9))),
        ("server-down", "/dev/tcp", |site| ensemble(site, |all| stop(&mut all[1]))),
        ("client-port", "/dev/tcp", |site| ensemble(site, |all| all[1].client = None)),
    ];
    must_name(FAULTS);
}

#[test]
fn the_only_member_of_an_ensemble_is_queried() {
    for word in ["false", "False"] {
        let site = Site::new();
        Files::healthy(&site, "data");
        site.write("data/myid", "1");
        let checks = |port: u16| {
            let lines =
                format!("standaloneEnabled={word}\nserver.1=127.0.0.1:2:3;127.0.0.1:{port}");
            let evidence = site.config(&lines);
            assert!(evidence.configs[0].is_member());
            Vec::from_iter(Report::new(&evidence).findings.iter().map(|finding| finding.check))
        };
        let serving = |answer: &str| FakeServer::start(&[("srvr", answer.to_owned())]).port;
        assert!(checks(1).contains(&"server-down"));
        assert!(checks(serving(NOT_SERVING)).contains(&"not-serving"));
        let found = checks(serving(&srvr("leader", 6)));
        assert!(!found.contains(&"server-down") && !found.contains(&"not-serving"), "{found:?}");
    }
}

#[test]
fn data_is_blamed_for_a_missing_leader_only_if_it_is_damaged() {
    let site = Site::new();
    let files = Files::healthy(&site, "data");
    let is_blamed = |error| {
        let mut evidence =
            ensemble(&site, |all| all.iter_mut().for_each(|it| it.srvr = NOT_SERVING.to_owned()));
        evidence.data = site.diagnose_data("data").data;
        evidence.data[0].history = History::Refused(RecoveryError::Storage(error));
        Report::new(&evidence).to_string().contains("because its data is damaged")
    };
    let (path, source) = (files.path("log.3"), ErrorKind::PermissionDenied.into());
    assert!(!is_blamed(Error::Io { action: "open", path: path.clone(), source }));
    assert!(is_blamed(Error::ShortHeader { path }));
}

#[test]
fn the_cause_that_a_single_server_names_is_reported() {
    let mut evidence = alone(&Site::new(), &[("srvr", NOT_SERVING.to_owned())]);
    evidence.servers[0].wait_reason = Some("server 1 has damaged data. Restore it".to_owned());
    let report = Report::new(&evidence).to_string();
    assert!(
        report.contains("server 1 has damaged data") && report.contains("Restore it."),
        "{report}"
    );
}

#[test]
fn access_control_is_blamed_only_with_evidence() {
    let mut evidence = ensemble(&Site::new(), |all| all[2].srvr = NOT_SERVING.to_owned());
    let said = |evidence: &Evidence| Report::of_check(evidence, "cut-off").findings[0].summary();
    assert!(said(&evidence).contains("access control, if enabled"));
    evidence.asked_protection = Some(Protection::default());
    assert!(!said(&evidence).contains("access control"));
    evidence.asked_protection =
        Some(Protection { has_access_control: true, is_root_open: Some(true) });
    assert!(said(&evidence).contains("Possible causes: access control is enabled"));
    for server in &mut evidence.servers {
        server.responses.insert("envi", "zookeeper.version=3.9.5-abc\n".to_owned());
    }
    let said = said(&evidence);
    assert!(said.contains("access disable") && !said.contains("firewall"), "{said}");
}

#[test]
fn an_open_election_port_does_not_prove_that_a_member_runs() {
    let mut evidence = ensemble(&Site::new(), |all| all[1].client = None);
    let report = Report::new(&evidence).to_string();
    assert!(
        report.contains("another program holds port") && !report.contains("2 is running"),
        "{report}"
    );
    let mut ports = evidence.peer_ports.iter_mut();
    let port = ports.find(|port| port.id.0 == 2 && port.purpose == Purpose::Election).unwrap();
    port.other_program = Some("process 7 (nc)".to_owned());
    let report = Report::new(&evidence).to_string();
    assert!(report.contains("taken by process 7 (nc)") && !report.contains("firewall"), "{report}");
}

#[test]
fn a_finding_of_several_servers_is_said_once() {
    let site = Site::new();
    let read_only = ensemble(&site, |all| {
        all[1..].iter_mut().for_each(|one| one.srvr = srvr("read-only", ZXID))
    });
    let stopped = ensemble(&site, |all| all[1..].iter_mut().for_each(stop));
    for (evidence, check) in [(read_only, "read-only"), (stopped, "server-down")] {
        let report = Report::of_check(&evidence, check);
        let text = report.to_string();
        assert_eq!(text.matches("BROKEN").count(), 1, "{text}");
        assert_eq!(report.findings.len(), 2);
        assert!(
            report.findings.iter().all(|found| text.lines().next().unwrap().contains(&found.place))
        );
    }
}

#[test]
fn a_server_that_drops_some_connections_is_asked_again() {
    let (listener, port) = listen();
    std::thread::spawn(move || {
        listener.incoming().take(4).for_each(drop);
        FakeServer::serve(listener, &[("srvr", NOT_SERVING.to_owned())]);
    });
    let evidence = Site::new().diagnose(&[Target::Server { host: "127.0.0.1".to_owned(), port }]);
    assert!(evidence.servers[0].is_zookeeper());
}

#[test]
fn members_that_differ_or_are_not_healthy_are_named() {
    let site = Site::new();
    let mut evidence = ensemble(&site, |_| {});
    for (server, tick) in evidence.servers.iter_mut().zip([2000, 2000, 3000]) {
        *server.responses.get_mut("conf").unwrap() += &format!("\ntickTime={tick}\n");
    }
    evidence.reported.list.members.push(admin_types::members::Member {
        id: 2,
        role: Role::Follower,
        health: Health::Unhealthy,
        reason: Some("its disk hangs".to_owned()),
        ..Default::default()
    });
    let findings = Report::new(&evidence).findings;
    let what = |check| &findings.iter().find(|it| it.check == check).unwrap().what;
    assert!(
        what("settings-differ").contains(&format!("3000 on {}", evidence.servers[2].address()))
    );
    assert_eq!(what("member-unhealthy"), "its disk hangs");
}

#[test]
fn a_tree_that_matches_again_raises_no_digest_alarm() {
    for differs in [0, 1] {
        let metrics = format!("digest_mismatches_count=3 data_differs={differs}");
        let report = Report::new(&with_metrics(&Site::new(), &metrics));
        let has_alarm = report.findings.iter().any(|finding| finding.check == "digest-alarm");
        assert_eq!(has_alarm, differs == 1, "{report}");
    }
}
