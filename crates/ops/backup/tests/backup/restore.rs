use conformance::restore_points;
use testkit::ensemble::EnsembleOptions;

use super::*;

#[test]
fn random_restore_points_equal_the_model() {
    let third_member = ServerKind::Ox;
    restore_points::run(restore_points::Options {
        seed: 7,
        requests: 450,
        points: 40,
        third_member,
    })
    .unwrap();
}

#[test]
fn a_directory_in_use_or_not_empty_is_refused() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    client.create("/lock", b"", 1).unwrap();
    shell.run("backup --to b");
    shell.fails("restore --from b --data-dir data", "in use");
    server.kill();
    shell.fails("restore --from b --data-dir data", "not empty");
    shell.fails("restore --from b --data-dir r --data-log-dir data", "not empty");
    shell.fails("restore --from b --data-dir r --epoch 0", "--epoch must be above");
    shell.run("restore --from b --data-dir r --dry-run");
    assert!(!shell.path("r").exists());
    assert!(shell.restored("--from b --keep-sessions").contains_key("/lock"));
    assert!(!shell.restored("--from b").contains_key("/lock"));
    assert!(!shell.restored("--from b --expire-sessions").contains_key("/lock"));
}

#[test]
fn the_history_of_a_restored_server_has_no_gap_at_its_start() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    create(&mut connect(server.client_addr()), "/a");
    shell.run("backup --to b");
    server.kill();
    shell.run("restore --from b --data-dir r");
    let server = shell.start("r", ServerOptions::new());
    assert!(shell.run("events").contains("restored from a backup"));
    shell.run("backup --to c");
    create(&mut connect(server.client_addr()), "/b");
    shell.run("backup --to c");
    assert!(shell.run("changes / --since oldest").contains("/b"));
    for source in ["c", "r"] {
        let tree = shell.restored(&format!("--from {source}"));
        assert!(tree.contains_key("/a") && tree.contains_key("/b"), "{source}");
    }
}

#[test]
fn a_backup_of_an_earlier_restore_is_not_continued() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    create(&mut connect(server.client_addr()), "/a");
    shell.run("backup --to b");
    for name in ["first", "second"] {
        server.kill();
        shell.run(&format!("restore --from b --data-dir {name}"));
        server = shell.start(name, ServerOptions::new());
        create(&mut connect(server.client_addr()), &format!("/{name}"));
        if name == "first" {
            shell.run("backup --to c");
        }
    }
    shell.fails("backup --to c", "another history");
}

#[test]
fn only_data_keeps_a_restore_out_of_a_directory() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    connect(server.client_addr()).create("/a", b"", 0).unwrap();
    shell.run("backup --to b");
    server.kill();
    shell.fails("restore --from b --data-dir .", "has data in data");
    fs::rename(shell.path("data/version-2"), shell.path("data/version-2.old")).unwrap();
    shell.fails("restore --from b --data-dir data/version-2.old", "has data");
    shell.fails("restore --from b --data-dir b", "has data");
    fs::create_dir(shell.path("data/version-2")).unwrap();
    let others = [
        "data/version-2/oxkeeper.events",
        "data/version-2/oxkeeper.token",
        "data/zookeeper_server.pid",
        "data/zookeeper.out",
        "data/log.txt",
    ];
    for name in others {
        fs::write(shell.path(name), "999999999").unwrap();
    }
    shell.run("restore --from b --data-dir data");
    assert!(others.iter().all(|name| shell.path(name).exists()));
}

/// The documented procedure, with a member that it has missed.
fn restore_ensemble(kinds: [ServerKind; 3]) {
    let mut shell = Shell::new();
    let port = free_port().unwrap();
    shell.env.push(("OXKEEPER_ADMIN", format!("127.0.0.1:{port}")));
    let mut options = EnsembleOptions::voters([ServerKind::Ox; 3])
        .property("zookeeper.admin.enableServer", true)
        .config("admin.serverAddress", "127.0.0.1");
    for id in 1..=3 {
        options = options.config_of(
            id,
            "admin.serverPort",
            if id == 1 { port } else { free_port().unwrap() },
        );
    }
    let mut ensemble = options.config("maxSessionTimeout", SESSION_TIMEOUT_MS).start().unwrap();
    let mut client = ensemble.connect(1, &Hello::with_timeout_ms(SESSION_TIMEOUT_MS)).unwrap();
    create(&mut client, "/kept");
    client.create("/ephemeral", b"", 1).unwrap();
    let (then, session) = (tree(&mut client), Hello::resume(client.greeting()));
    shell.run("backup --to b");

    // The old ensemble goes on into an epoch that the backup does not know.
    let leader = ensemble.wait_for_leader().unwrap();
    ensemble.kill(leader);
    ensemble.start(leader).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let last_zxid_seen = create(&mut ensemble.client(3).unwrap(), "/lost");
    (1..=3).for_each(|id| ensemble.kill(id));

    let version_dir = |id| ensemble.data_dir(id).join("version-2");
    for id in [1, 2] {
        fs::rename(version_dir(id), shell.path(&format!("old{id}"))).unwrap();
        shell.run(&format!(
            "restore --from b --keep-sessions --data-dir {}",
            ensemble.data_dir(id).display()
        ));
    }
    assert_eq!(files(&version_dir(1)), files(&version_dir(2)));
    (1..=3).zip(kinds).for_each(|(id, kind)| ensemble.set_kind(id, kind));
    [1, 2].into_iter().for_each(|id| ensemble.start(id).unwrap());
    ensemble.wait_for_leader().unwrap();
    ensemble.start(3).unwrap();
    if kinds[2] == ServerKind::Ox {
        eventually(|| ensemble.output(3).contains("This server stays out of another ensemble"));
        let servers = [1, 2, 3].map(|id| ensemble.addr(id).to_string()).join(",");
        for command in ["status", "doctor"] {
            let mut run = Command::new(ox_binary().unwrap());
            let said = run.args([command, "--servers", &servers]).output().unwrap();
            let said = String::from_utf8([said.stdout, said.stderr].concat()).unwrap();
            assert!(said.contains("mv version-2 version-2.old"), "{command}: {said}");
        }
        ensemble.kill(3);
        fs::rename(ensemble.data_dir(3).join("version-2"), shell.path("old3")).unwrap();
        ensemble.start(3).unwrap();
    }
    ensemble.wait_until_all_serve().unwrap();
    for id in 1..=3 {
        let mut client =
            ensemble.connect(id, &Hello { last_zxid_seen, ..session.clone() }).unwrap();
        assert_eq!(client.session_id(), session.session_id);
        assert_eq!(tree(&mut client), then, "member {id}");
    }
    create(&mut ensemble.client(3).unwrap(), "/new");
    ensemble.wait_until_equal().unwrap();
    (1..=3).for_each(|id| {
        assert_eq!(testkit::probe::digest_mismatches(ensemble.addr(id)).unwrap(), 0)
    });
}

#[test]
fn a_restored_ensemble_keeps_its_clients_and_a_forgotten_member_stays_out() {
    restore_ensemble([ServerKind::Ox; 3]);
}

#[test]
fn java_servers_start_from_a_restored_ensemble() {
    if has_java("restore of a Java ensemble") {
        restore_ensemble([ServerKind::Java; 3]);
    }
}

#[test]
fn a_forgotten_java_member_gets_the_restored_data() {
    if has_java("restore with a Java member") {
        restore_ensemble([ServerKind::Ox, ServerKind::Ox, ServerKind::Java]);
    }
}

#[test]
fn javas_own_files_are_a_source_and_java_starts_from_the_result() {
    if !has_java("restore from Java") {
        return;
    }
    let shell = Shell::new();
    let java = ServerOptions::new()
        .data_dir(shell.path("data"))
        .config("maxSessionTimeout", SESSION_TIMEOUT_MS)
        .config("dataLogDir", shell.path("logs").display())
        .property("zookeeper.snapCount", 100)
        .property("zookeeper.preAllocSize", 64)
        .property("zookeeper.snapshot.compression.method", "snappy")
        .start(ServerKind::Java)
        .unwrap();
    let mut client = connect(java.client_addr());
    let first = create(&mut client, "/app");
    // Without pauses, so that the snapshots are fuzzy.
    let acl = testkit::client::request::open_acl();
    let body = testkit::client::request::create(Some("/app/n"), None, Some(&acl), 2);
    client.send_all((0..400).map(|_| (proto::OpCode::Create, &body[..]))).unwrap();
    (0..400).for_each(|_| drop(client.receive_reply().unwrap()));

    shell.fails("restore --from data --data-dir r", "--from-log-dir");
    let snapshots =
        storage::snapshots(&storage::vfs::OsVfs, &shell.path("data/version-2")).unwrap();
    for zxid in snapshots.iter().skip(1).map(|file| file.zxid) {
        let from = "--from data/version-2 --from-log-dir logs";
        let restored = shell.json(&format!("restore {from} --at {zxid} --data-dir r --dry-run"));
        assert_eq!(restored["nodes"], 5 + zxid.0 - first.0, "{zxid}");
    }
    shell.run("restore --from data --from-log-dir logs --data-dir r");
    let again = ServerOptions::new().data_dir(shell.path("r")).start(ServerKind::Java).unwrap();
    let mut restored = connect(again.client_addr());
    assert_eq!(tree(&mut restored), tree(&mut client));
    assert!(create(&mut restored, "/new") > client.last_zxid());
    assert_eq!(testkit::probe::digest_mismatches(again.client_addr()).unwrap(), 0);
}

#[test]
fn a_missing_log_in_a_data_directory_is_noticed() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    let mut ends = Vec::new();
    for path in ["/a", "/b", "/c"] {
        server.start_again().unwrap();
        ends.push(create(&mut connect(server.client_addr()), path));
        server.terminate(TIMEOUT).unwrap();
    }
    let logs = storage::logs(&storage::vfs::OsVfs, &shell.path("data/version-2")).unwrap();
    let snapshots = storage::snapshots(&storage::vfs::OsVfs, &shell.path("data/version-2"));
    snapshots.unwrap()[1..].iter().for_each(|file| fs::remove_file(&file.path).unwrap());
    // The snapshot at a start may begin another log.
    let later: Vec<_> = logs.iter().filter(|log| log.zxid > ends[0]).collect();
    fs::remove_file(&later[0].path).unwrap();
    shell.fails(&format!("restore --from data --at {} --data-dir r", ends[1]), &later[1].name());
    later[1..].iter().for_each(|log| fs::remove_file(&log.path).unwrap());
    shell.fails("restore --from data --data-dir r", "newest transaction log");
    shell.run(&format!("restore --from data --at {} --data-dir r", ends[0]));
}

#[test]
fn a_last_log_of_repeated_transactions_does_not_shorten_a_restore() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    // The snapshot at the start may begin a log after the session's creation. The copy is named
    // after its record, and must not replace that log.
    create(&mut client, "/first");
    let repeated = create(&mut client, "/a");
    create(&mut client, "/b /c");
    server.kill();
    let (vfs, dir) = (storage::vfs::OsVfs, shell.path("data/version-2"));
    let log = storage::logs(&vfs, &dir).unwrap().pop().unwrap();
    assert!(log.zxid < repeated, "{} begins too late", log.name());
    let log = log.path;
    let mut reader = storage::log::LogReader::open(&vfs, &log).unwrap();
    let start = std::iter::from_fn(|| reader.next().unwrap().map(|it| (it.zxid, it.offset)))
        .find(|(zxid, _)| *zxid == repeated)
        .unwrap()
        .1;
    let bytes = fs::read(&log).unwrap();
    // Java's header has a dbid of zero.
    let copy = [&bytes[..8], &[0; 8], &bytes[start as usize..reader.offset() as usize]].concat();
    let last_log = dir.join(format!("log.{:x}", repeated.0));
    fs::write(&last_log, &copy).unwrap();
    assert!(shell.restored("--from data").contains_key("/c"));

    // The history goes on behind the copy: /b is only in the earlier log, and /c only in the last.
    reader.next().unwrap();
    let (earlier, rest) = bytes.split_at(reader.offset() as usize);
    fs::write(&log, earlier).unwrap();
    fs::write(&last_log, [&copy, rest].concat()).unwrap();
    let tree = shell.restored("--from data");
    assert!(tree.contains_key("/b") && tree.contains_key("/c"));
}

#[test]
fn a_subtree_is_restored_online_below_a_chroot() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let at = create(&mut client, "/root /root/app /root/app/a /root/app/b /root/other");
    let then = contents(&mut client, "/root/app/");
    client.set_data("/root/app/a", b"changed", -1).unwrap();
    client.set_data("/root/other", b"changed", -1).unwrap();
    client.delete("/root/app/b", -1).unwrap();
    create(&mut client, "/root/app/c /root/app/c/d");
    let now = tree(&mut client);

    let servers = server.connect_string();
    let restore = format!("restore --from data --at {at} --path /app --servers {servers}/root");
    let plan = shell.json(&format!("{restore} --dry-run --overwrite --prune"));
    assert_eq!([&plan["created"], &plan["overwritten"], &plan["deleted"]], [1, 1, 2]);
    assert_eq!(tree(&mut client), now);
    assert_eq!(shell.json(&restore)["paths"]["kept"][0], "/root/app/a");
    assert_eq!(client.get_data("/root/app/a", false).unwrap().0, b"changed");
    assert_eq!(client.get_children("/root/app", false).unwrap(), ["a", "b", "c"]);
    shell.run(&format!("{restore} --overwrite --prune"));
    assert_eq!(contents(&mut client, "/root/app/"), then);
    assert_eq!(tree(&mut client)["/root/other"], now["/root/other"]);
    shell.fails("restore --from data --path /app", "/app did not exist");
    shell.fails("restore --from data --path /zookeeper/quota", "belongs to the servers");
}

#[test]
fn an_existing_backup_may_have_a_name_like_a_remote_path() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    shell.run("backup --to ./zk:prod");
    create(&mut connect(server.client_addr()), "/a");
    shell.run("backup --to zk:prod");
    fs::rename(shell.path("zk:prod"), shell.path("s3:")).unwrap();
    assert!(shell.restored("--from s3:").contains_key("/a"));
    shell.fails("backup --to s3:", "s3://BUCKET/PREFIX");
}
