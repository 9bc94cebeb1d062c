//! The admin commands and metrics of ensemble members.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use admin::AdminServer;
use config::{Config, SystemProperties};
use proto::OpCode;
use serde_json::{Value, json};
use server::{Server, Version};
use tempfile::TempDir;
use testkit::client::{Client, Hello, TIMEOUT, request};
use testkit::http::{administer, get};
use testkit::poll::wait_until;
use testkit::process::{four_letter_word, free_port};

/// Two voters and an observer, in this process.
struct Ensemble {
    servers: Vec<Server>,
    folder: TempDir,
}

/// Starts the member whose configuration is `id.cfg`. Without a leader it answers reads.
fn launch(folder: &TempDir, id: usize) -> Server {
    let path = folder.path().join(format!("{id}.cfg"));
    let properties = SystemProperties::new(Some("-Dreadonlymode.enabled=true"), None, []);
    let config = Config::from_file(&path, &properties).unwrap();
    let version = Version { name: "3.9.5-test".into(), built: "now".into() };
    Server::start(config, version, AdminServer::start, |failure| panic!("{failure}")).unwrap()
}

impl Ensemble {
    /// Members with these lines in their configuration.
    fn start(lines: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut list = String::new();
        for (id, role) in [(1, ""), (2, ""), (3, ":observer")] {
            let (quorum, election) = (free_port().unwrap(), free_port().unwrap());
            writeln!(list, "server.{id}=127.0.0.1:{quorum}:{election}{role}").unwrap();
        }
        let start = |id: usize| {
            let data = folder.path().join(id.to_string());
            std::fs::create_dir(&data).unwrap();
            std::fs::write(data.join("myid"), id.to_string()).unwrap();
            let text = format!(
                "dataDir={}\nclientPort=0\nclientPortAddress=127.0.0.1\ntickTime=500\n\
                 initLimit=60\nsyncLimit=60\npreAllocSize=64\nadmin.serverPort=0\n\
                 4lw.commands.whitelist=*\n{list}{lines}\n",
                data.display()
            );
            std::fs::write(folder.path().join(format!("{id}.cfg")), text).unwrap();
            launch(&folder, id)
        };
        let ensemble = Ensemble { servers: (1..=3).map(start).collect(), folder };
        wait_until("all members serve", || (1..=3).all(|id| ensemble.is_ready(id)));
        ensemble
    }

    fn is_ready(&self, id: usize) -> bool {
        get(self.servers[id - 1].admin_address().unwrap(), "/readyz").status == 200
    }

    fn ask(&self, id: usize, command: &str) -> Value {
        get(self.servers[id - 1].admin_address().unwrap(), &format!("/commands/{command}")).json()
    }
}

#[test]
fn each_member_reports_its_role() {
    let ensemble = Ensemble::start("");
    assert_eq!(ensemble.ask(1, "icfg").get("initial_configuration"), Some(&Value::Null));
    let leader = ensemble.ask(3, "leader")["leader_id"].as_u64().unwrap() as usize;
    assert!(leader == 1 || leader == 2);
    let follower = 3 - leader;
    let expected = json!({"is_leader": false, "leader_id": leader, "leader_ip": "127.0.0.1",
        "command": "leader", "error": null});
    assert_eq!(ensemble.ask(follower, "leader"), expected);
    assert_eq!(ensemble.ask(leader, "lead")["is_leader"], true);

    let mut client =
        Client::connect(ensemble.servers[follower - 1].address().unwrap(), &Hello::default())
            .unwrap();
    client.create("/a", b"1", 0).unwrap();
    wait_until("the leader counts its learners and the write", || {
        let monitor = ensemble.ask(leader, "monitor");
        let wanted = [
            ("server_state", json!("leader")),
            ("peer_state", json!("leading - broadcast")),
            ("quorum_size", json!(2)),
            ("learners", json!(2)),
            ("synced_followers", json!(1)),
            ("synced_observers", json!(1)),
            ("looking_count", json!(1)),
            ("cnt_election_time", json!(1)),
            ("cnt_leader_unavailable_time", json!(1)),
            // A session and a node.
            ("proposal_count", json!(2)),
            ("commit_count", json!(2)),
            ("request_commit_queued", json!(2)),
            ("diff_count", json!(2)),
            ("cnt_inflight_diff_count", json!(2)),
            ("cnt_write_commitproc_time_ms", json!(2)),
            ("cnt_local_write_committed_time_ms", json!(2)),
        ];
        wanted.iter().all(|(name, value)| monitor[name] == *value)
    });
    wait_until("the learners count it, too", || {
        [follower, 3]
            .iter()
            .all(|id| ensemble.ask(*id, "mntr")["learner_commit_received_count"] == 2)
    });
    let observer = ensemble.ask(3, "monitor");
    assert_eq!(observer["peer_state"], "observing - broadcast");
    assert_eq!(observer["observer_master_id"], leader);

    let voters = ensemble.ask(3, "voting_view")["current_config"].clone();
    assert_eq!(voters.as_object().unwrap().len(), 2);
    assert_eq!(voters["1"]["learner_type"], "participant");
    let zab = ensemble.ask(follower, "zabstate");
    assert_eq!((&zab["zabstate"], &zab["voting"]), (&json!("broadcast"), &json!(true)));
    assert_eq!((&zab["zab_epoch"], &zab["zab_counter"]), (&json!(1), &json!(2)));
    assert_eq!(zab["quorum_address"]["all_host_strings"], json!(["127.0.0.1"]));
    assert_eq!(ensemble.ask(follower, "configuration")["server_id"], follower);
    ensemble.servers.into_iter().for_each(Server::stop);
}

/// Whether each metric of a member is above zero.
fn moved(ensemble: &Ensemble, id: usize, names: &[&str]) -> bool {
    let monitor = ensemble.ask(id, "monitor");
    names.iter().all(|name| monitor[name].as_f64().is_some_and(|value| value > 0.0))
}

#[test]
fn what_passes_between_members_is_counted() {
    let mut ensemble = Ensemble::start("");
    let leader = ensemble.ask(3, "leader")["leader_id"].as_u64().unwrap() as usize;
    let follower = 3 - leader;
    let address = |id: usize| ensemble.servers[id - 1].address().unwrap();
    let mut client = Client::connect(address(follower), &Hello::default()).unwrap();
    client.create("/a", b"1", 0).unwrap();
    client.get_data("/a", false).unwrap();
    // The second one follows a write, and waits for it.
    let (write, read) =
        (request::set_data(Some("/a"), None, -1), request::path_watch(Some("/a"), false));
    client.send_all([(OpCode::SetData, &write[..]), (OpCode::GetData, &read[..])]).unwrap();
    client.receive_reply().unwrap();
    client.receive_reply().unwrap();
    let moves = Hello::resume(client.greeting());
    client.disconnect();
    let mut moved_client = Client::connect(address(3), &moves).unwrap();
    moved_client.set_data("/a", b"2", -1).unwrap();

    let ack_latency = format!("cnt_{follower}_ack_latency");
    let sending = format!("cnt_{follower}_learner_handler_qp_time_ms");
    let commits = [
        "cnt_write_commit_proc_req_queued",
        "cnt_commit_commit_proc_req_queued",
        "cnt_write_commit_proc_issued",
        "cnt_commit_process_time",
        "cnt_write_final_proc_time_ms",
    ];
    let leads = ["cnt_3_learner_handler_qp_size", "revalidate_count", "cnt_quorum_ack_latency"];
    let leads = [&leads[..], &commits, &[&ack_latency, &sending]].concat();
    wait_until("the leader", || moved(&ensemble, leader, &leads));
    let learns = ["cnt_learner_request_processor_queue_size", "cnt_server_write_committed_time_ms"];
    let follows = [
        "cnt_follower_sync_time",
        "learner_proposal_received_count",
        "cnt_proposal_latency",
        "cnt_commit_propagation_latency",
        "cnt_proposal_ack_creation_latency",
        learns[0],
        "cnt_write_batch_time_in_commit_processor",
        "cnt_write_commitproc_time_ms",
        "cnt_read_commit_proc_issued",
        "cnt_read_commitproc_time_ms",
        "cnt_read_final_proc_time_ms",
        "sum_reads_issued_from_session_queue",
    ];
    wait_until("the follower", || moved(&ensemble, follower, &follows));
    let observes = ["cnt_observer_sync_time", learns[0], learns[1]];
    wait_until("the observer", || moved(&ensemble, 3, &observes));

    let observers = ensemble.ask(leader, "observers");
    assert_eq!(observers["synced_observers"], 1);
    let observer = observers["observers"][0].as_object().unwrap();
    let names: Vec<_> = observer.keys().map(String::as_str).collect();
    assert_eq!(names.len(), 9, "{names:?}");
    assert_eq!(observer["sid"], 3);
    assert!(observer["remote_socket_address"].as_str().unwrap().starts_with("/127.0.0.1:"));
    for name in ["established", "packets_received", "packets_sent", "requests", "last_zxid"] {
        assert!(observer[name].as_i64().unwrap() > 0, "{name}: {observer:?}");
    }
    ensemble.ask(leader, "observer_connection_stat_reset");
    assert_eq!(ensemble.ask(leader, "observers")["observers"][0]["requests"], 0);

    ensemble.servers.remove(leader - 1).stop();
    let follower = follower.min(2) - usize::from(leader < follower);
    wait_until("the follower looks again", || {
        moved(&ensemble, follower, &["cnt_socket_closing_time"])
            && ensemble.ask(follower, "monitor")["looking_count"] == 2
    });
    wait_until("clients are closed meanwhile", || {
        // It may serve reads in between, for those that accept it.
        let address = ensemble.servers[follower - 1].address().unwrap();
        let _ = Client::connect(address, &Hello::default());
        moved(&ensemble, follower, &["cnxn_closed_without_zk_server_running"])
    });
    ensemble.servers.into_iter().for_each(Server::stop);
}

#[test]
fn preparing_is_timed_on_the_leader_only_and_without_idle_time() {
    let ensemble = Ensemble::start("");
    let leader = ensemble.ask(3, "leader")["leader_id"].as_u64().unwrap() as usize;
    let number = |id, name: &str| ensemble.ask(id, "monitor")[name].as_u64().unwrap();
    for id in 1..=3 {
        assert!(number(id, "sum_zookeeper_write_per_namespace") > 100, "server {id}");
    }
    std::thread::sleep(Duration::from_secs(1));
    let started = Instant::now();
    let address = ensemble.servers[2 - leader].address().unwrap();
    let mut client = Client::connect(address, &Hello::default()).unwrap();
    client.create("/a", b"1", 0).unwrap();
    client.close_session().unwrap();
    // However slow the machine is, a part of these requests cannot take longer than all of them.
    let took_ms = started.elapsed().as_millis() as u64;
    wait_until("all have logged them", || {
        (1..=3).all(|id| moved(&ensemble, id, &["cnt_a_write_per_namespace"]))
    });
    wait_until("the leader has timed them", || number(leader, "cnt_close_session_prep_time") == 1);
    for name in ["prep_process_time", "close_session_prep_time", "proposal_process_time"] {
        assert!(number(leader, &format!("max_{name}")) <= took_ms, "{name}");
        for learner in [3 - leader, 3] {
            assert_eq!(number(learner, &format!("cnt_{name}")), 0, "{name}");
        }
    }
    assert_eq!(number(3, "cnt_proposal_latency"), 0);
    ensemble.servers.into_iter().for_each(Server::stop);
}

#[test]
fn a_follower_tells_its_local_sessions_from_others() {
    let ensemble = Ensemble::start("localSessionsEnabled=true");
    let leader = ensemble.ask(3, "leader")["leader_id"].as_u64().unwrap() as usize;
    let follower = &ensemble.servers[2 - leader];
    let client = Client::connect(follower.address().unwrap(), &Hello::default()).unwrap();
    let monitor = ensemble.ask(3 - leader, "monitor");
    assert_eq!((&monitor["local_sessions"], &monitor["global_sessions"]), (&json!(1), &json!(0)));
    let dump = ensemble.ask(3 - leader, "dump")["expiry_time_to_session_ids"].clone();
    let buckets = dump.as_object().unwrap();
    assert!(buckets.values().eq([&json!([client.session_id().0])]), "{buckets:?}");
    let words = four_letter_word(follower.address().unwrap(), "dump", TIMEOUT).unwrap();
    assert!(words.contains("\nLocal Session Sets (1)/(1):\n"), "{words}");
    assert!(words.contains("\nGlobal Sessions(0):\n"), "{words}");
    ensemble.servers.into_iter().for_each(Server::stop);
}

/// Restoring one member would make it diverge from the ensemble.
#[test]
fn a_member_is_not_restored_while_others_run() {
    let ensemble = Ensemble::start("");
    let admin = ensemble.servers[0].admin_address().unwrap();
    let refused = administer(admin, "POST", "/commands/restore", b"a snapshot");
    assert_eq!(refused.status, 409);
    let sentence = refused.json()["error"].as_str().unwrap().to_owned();
    assert!(sentence.starts_with("a running ensemble cannot be restored: "), "{sentence}");
    ensemble.servers.into_iter().for_each(Server::stop);
}

/// An observer that missed 700 transactions, which are in a snapshot by now.
#[test]
fn the_log_is_replayed_by_default_and_else_as_far_as_commit_log_count_says() {
    for (lines, by) in [
        ("", "diff_count"),
        ("snapshotSizeFactor=-1\ncommitLogCount=1000", "diff_count"),
        ("snapshotSizeFactor=-1\ncommitLogCount=500", "snap_count"),
    ] {
        let mut ensemble = Ensemble::start(lines);
        let leader = ensemble.ask(3, "leader")["leader_id"].as_u64().unwrap() as usize;
        let before = ensemble.ask(leader, "monitor")[by].as_i64().unwrap();
        // A session at the observer shows that it has a history.
        let observer = ensemble.servers.pop().unwrap();
        let _session = Client::connect(observer.address().unwrap(), &Hello::default()).unwrap();
        observer.stop();
        let address = ensemble.servers[leader - 1].address().unwrap();
        let mut client = Client::connect(address, &Hello::default()).unwrap();
        let set = request::set_data(Some("/"), Some(b"x"), -1);
        client.send_all((0..700).map(|_| (OpCode::SetData, &set[..]))).unwrap();
        (0..700).for_each(|_| drop(client.receive_reply().unwrap()));
        let admin = ensemble.servers[leader - 1].admin_address().unwrap();
        let path = "/commands/snapshot?streaming=false";
        assert_eq!(administer(admin, "GET", path, b"").status, 200);
        ensemble.servers.push(launch(&ensemble.folder, 3));
        wait_until("the observer is back", || ensemble.is_ready(3));
        assert_eq!(ensemble.ask(leader, "monitor")[by], before + 1, "{lines}");
        let in_flight = format!("cnt_inflight_{by}");
        assert!(moved(&ensemble, leader, &[&in_flight]), "{in_flight}");
        ensemble.servers.into_iter().for_each(Server::stop);
    }
}

#[test]
fn a_member_that_answers_reads_only_works_alone() {
    let mut ensemble = Ensemble::start("");
    ensemble.servers.remove(0).stop();
    let address = ensemble.servers[0].address().unwrap();
    let word = |word| four_letter_word(address, word, TIMEOUT).unwrap();
    wait_until("there are reads without a leader", || word("srvr").contains("\nMode: read-only\n"));
    assert!(word("srvr").contains("\nREAD-ONLY mode; serving only read-only clients\nLatency"));
    assert!(word("conf").ends_with("\npeerType=0\n"), "there is no membership");
    assert!(!word("mntr").contains("quorum_size"));
    assert_eq!(ensemble.ask(1, "leader")["error"], "server is not initialized");
    assert_eq!(ensemble.ask(1, "voting_view")["current_config"], json!({}));
    ensemble.servers.into_iter().for_each(Server::stop);
}
