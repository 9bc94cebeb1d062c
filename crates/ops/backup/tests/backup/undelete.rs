use proto::{EphemeralType, Id, OpCode, perms};
use testkit::client::request::{self, Part};

use super::*;

fn locked() -> [Acl; 1] {
    [Acl { perms: perms::ALL, id: Id::new("digest", "owner:digest") }]
}

fn delete_all(shell: &Shell, server: &ServerProcess, path: &str) {
    let mut command = shell.command(&format!("cli -server {}", server.connect_string()));
    fs::write(shell.path("script"), format!("addauth digest super:secret\ndeleteall {path}\n"))
        .unwrap();
    assert!(
        command.stdin(File::open(shell.path("script")).unwrap()).output().unwrap().status.success()
    );
}

#[test]
fn everything_but_ephemerals_comes_back() {
    let mut shell = Shell::new();
    let options = ServerOptions::new().property("zookeeper.extendedTypesEnabled", true);
    let server = shell.start("data", options.property("zookeeper.snapCount", 20));
    let (mut client, open) = (connect(server.client_addr()), request::open_acl());
    create(&mut client, "/app /app/old /app/large /app/queue /apple");
    client.create_with_acl("/app/locked", b"secret", &locked(), 0).unwrap();
    for parent in ["/app/locked", "/app/queue"].repeat(20) {
        let item = client.create_with_acl(&format!("{parent}/item-"), b"x", &locked(), 2).unwrap();
        if !item.ends_with('3') {
            client.delete(&item, -1).unwrap();
        }
    }
    client.set_data("/app/large", &vec![7; 0xf_ffff - 40], -1).unwrap();
    let container = request::create(Some("/app/container"), None, Some(&open), 4);
    client.call(OpCode::CreateContainer, &container).unwrap();
    let ttl = request::create_ttl(Some("/app/ttl"), Some(b""), Some(&open), 5, 9_000_000);
    client.call(OpCode::CreateTtl, &ttl).unwrap();
    client.delete("/app/old", -1).unwrap();
    let mut then = contents(&mut client, "/app");
    client.create("/app/ephemeral", b"", 1).unwrap();
    then.get_mut("/app").unwrap().2 += 2;
    delete_all(&shell, &server, "/app");
    let deleted = tree(&mut client);

    shell.fails("undelete /app", "Pass --yes");
    assert!(shell.run("undelete --dry-run /app").contains("\n  /app/locked/item-0000000013\n"));
    shell.fails("undelete --yes /nothing", "nothing in /nothing was deleted");
    assert_eq!(tree(&mut client), deleted);
    let done = shell.json("undelete --yes /app");
    assert_eq!([&done["created"], &done["ephemerals"]], [10, 1]);
    assert!(contents(&mut client, "/app") == then);
    assert_eq!(tree(&mut client)["/apple"], deleted["/apple"]);
    assert!(shell.run("undelete /app").ends_with("Nothing to do.\n"));
    assert_eq!(client.create("/app/queue/item-", b"", 2).unwrap(), "/app/queue/item-0000000020");

    // Only a snapshot shows the kinds.
    shell.run("backup --to b");
    let name = files(&shell.path("b")).into_keys().next_back().unwrap();
    let vfs = storage::vfs::OsVfs;
    let mut snapshot =
        storage::snapshot::SnapshotReader::open(&vfs, &shell.path("b").join(name)).unwrap();
    let mut owners = BTreeMap::new();
    while let Some(node) = snapshot.next_node().unwrap() {
        owners.insert(node.path.into_owned(), node.stat.ephemeral_owner);
    }
    assert_eq!(owners["/app/container"], EphemeralType::CONTAINER_OWNER);
    assert_eq!(Some(owners["/app/ttl"]), EphemeralType::ttl_owner(9_000_000));
}

#[test]
fn an_interrupted_run_is_finished_by_the_next() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new().config("enforceQuota", true));
    let (mut client, servers) = (connect(server.client_addr()), server.connect_string());
    client.create_with_acl("/app", b"", &locked(), 0).unwrap();
    for name in ["a", "b", "c"] {
        client.create_with_acl(&format!("/app/{name}"), &[1; 200_000], &locked(), 0).unwrap();
    }
    let then = contents(&mut client, "/app");
    delete_all(&shell, &server, "/app");
    // A quota stops the work after the top.
    create(&mut client, "/zookeeper/quota/app");
    let limits = "/zookeeper/quota/app/zookeeper_limits";
    client.create(limits, b"count=-1,bytes=-1=;byteHardLimit=1000", 0).unwrap();
    client.create("/zookeeper/quota/app/zookeeper_stats", b"count=0,bytes=0", 0).unwrap();
    shell.fails("undelete --yes /app", "raise the quota");
    assert_ne!(client.get_acl("/app").unwrap().0, locked());
    client.delete(limits, -1).unwrap();
    assert_eq!(shell.json(&format!("undelete --yes /app --servers {servers}"))["finished"], 1);
    assert!(contents(&mut client, "/app") == then);
}

#[test]
fn the_history_of_another_ensemble_is_not_written_to_the_named_servers() {
    let mut shell = Shell::new();
    let without_admin = ServerOptions::new().property("zookeeper.admin.enableServer", false);
    let servers = [
        without_admin.start(ServerKind::Ox).unwrap(),
        shell.start("named", ServerOptions::new()),
        shell.start("of-the-variables", ServerOptions::new()),
    ];
    let mut clients = servers.each_ref().map(|server| connect(server.client_addr()));
    for (client, path) in clients.iter_mut().zip(["/app/a", "/app/b", "/app/c"]) {
        create(client, &format!("/app {path}"));
        [path, "/app"].into_iter().for_each(|path| client.delete(path, -1).unwrap());
    }
    let undelete =
        |at: usize| format!("undelete --yes /app --servers {}", servers[at].connect_string());
    // With the token, the command would read the history through the client port.
    fs::remove_file(servers[0].folder().join("data/version-2/oxkeeper.token")).unwrap();
    shell.fails(&undelete(0), "this needs an administrator");
    assert!(clients[0].get_children("/app", false).is_err());
    shell.run(&undelete(1));
    assert_eq!(clients[1].get_children("/app", false).unwrap(), ["b"]);
}

#[test]
fn batches_shrink_for_a_server_with_a_small_buffer() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new().property("jute.maxbuffer", 8192));
    let (mut client, open) = (connect(server.client_addr()), request::open_acl());
    create(&mut client, "/app");
    (0..3).for_each(|_| drop(client.create("/app/n", &[1; 5000], 2).unwrap()));
    let create = request::create(Some("/app/x"), None, Some(&open), 0);
    let delete = request::path_version(Some("/app/x"), -1);
    let pair = [Part::new(OpCode::Create, create), Part::new(OpCode::Delete, delete)];
    let parts: Vec<_> = pair.iter().cycle().take(100).cloned().collect();
    (0..4).for_each(|_| drop(client.multi(&parts).unwrap()));
    let then = contents(&mut client, "/app");
    delete_all(&shell, &server, "/app");
    shell.run("undelete --yes /app");
    assert!(contents(&mut client, "/app") == then);
}

#[test]
fn new_nodes_are_kept_and_missing_ancestors_come_back() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    create(&mut client, "/top /top/other /top/app /top/app/a /top/app/b /top/app/b/c");
    delete_all(&shell, &server, "/top");
    shell.run("undelete --yes /top/app");
    assert_eq!(client.get_children("/top", false).unwrap(), ["app"]);

    client.set_data("/top/app/a", b"second", -1).unwrap();
    delete_all(&shell, &server, "/top/app");
    create(&mut client, "/top/app /top/app/a /top/app/new");
    client.create("/top/app/b", b"", 1).unwrap();
    shell.fails("undelete --yes /top/app", "2 nodes cannot be created");
    let done = shell.json("undelete --yes --partial /top/app");
    assert_eq!([&done["kept"], &done["blocked"]], [1, 2]);
    assert_eq!(client.get_data("/top/app/a", false).unwrap().0, b"/top/app/a");
    client.delete("/top/app/b", -1).unwrap();
    shell.run("undelete --yes --overwrite /top/app");
    assert_eq!(client.get_data("/top/app/a", false).unwrap().0, b"second");
    assert_eq!(client.get_children("/top/app", false).unwrap(), ["a", "b", "new"]);
}

#[test]
fn the_recursive_deletes_of_real_clients_are_recognized() {
    if !has_java("undelete after real clients") {
        return;
    }
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let (mut client, servers) = (connect(server.client_addr()), server.connect_string());
    let mut java = Command::new("java");
    java.args(["-XX:TieredStopAtLevel=1", "-cp", &testkit::java::java_class_path().unwrap()]);
    java.args(["org.apache.zookeeper.ZooKeeperMain", "-server", &servers]);
    let kazoo = Command::new(testkit::java::interop_dir().join("kazoo/venv/bin/python"));
    let python = format!(
        "from kazoo.client import KazooClient\nzk = KazooClient('{servers}')\nzk.start()\n\
         zk.delete('/kazoo/old')\nzk.delete('/kazoo', recursive=True)\nzk.stop()\n"
    );
    let zk_cli = "delete /java/old\ndeleteall /java -b 2\nquit\n".to_owned();
    for (root, mut command, script) in [("/java", java, zk_cli), ("/kazoo", kazoo, python)] {
        create(&mut client, &"@ @/old @/a @/a/x @/a/y @/b @/c @/c/z".replace('@', root));
        fs::write(shell.path("script"), script).unwrap();
        let output = command.stdin(File::open(shell.path("script")).unwrap()).output().unwrap();
        assert!(client.exists(root, false).unwrap().is_none(), "{output:?}");
        // kazoo sends no multis, so its two deletions are one.
        let children = &["a", "b", "c", "old"][..if root == "/kazoo" { 4 } else { 3 }];
        let done = shell.json(&format!("undelete --yes {root}"));
        assert_eq!(done["created"], 4 + children.len(), "{root}");
        assert_eq!(client.get_children(root, false).unwrap(), children);
    }
}

#[test]
fn only_the_nodes_of_the_chosen_deletion_come_back() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    create(
        &mut client,
        "/app /app/jobs /app/jobs/1 /app/jobs/2 /app/keys /app/keys/a /app/x /app/x/y",
    );
    delete_all(&shell, &server, "/app/keys");
    client.delete("/app/jobs/1", -1).unwrap();
    let plan = shell.json("undelete --dry-run /app");
    assert_eq!(plan["paths"]["created"], serde_json::json!(["/app/keys", "/app/keys/a"]));
    assert_eq!(plan["other_deletions"][0]["path"], "/app/jobs/1");

    delete_all(&shell, &server, "/app/x");
    let deleted = tree(&mut client);
    shell.fails("undelete --yes /app", "3 deletions may be meant");
    shell.fails("undelete --yes /app --deletion 0x1", "no deletion in /app begins at 0x1");
    let listed = shell.json("undelete --list /app");
    assert_eq!((&listed["total"], tree(&mut client)), (&3.into(), deleted));
    shell
        .run(&format!("undelete --yes /app --deletion {}", zxid_in(&listed["deletions"][0]["id"])));
    assert_eq!(client.get_children("/app", false).unwrap(), ["jobs", "keys"]);
    assert_eq!(client.get_children("/app/jobs", false).unwrap(), ["2"]);
}

#[test]
fn a_node_that_was_deleted_again_does_not_come_back_with_older_data() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    create(&mut client, "/app /app/key");
    delete_all(&shell, &server, "/app");
    create(&mut client, "/app");
    client.create("/app/key", b"current", 0).unwrap();
    client.delete("/app/key", -1).unwrap();
    shell.fails("undelete --yes /app", "2 deletions may be meant");
    shell.run(&format!("undelete --yes /app --deletion {}", client.last_zxid()));
    assert_eq!(client.get_data("/app/key", false).unwrap().0, b"current");
}

#[test]
fn a_transaction_that_empties_the_path_is_undone_and_one_that_does_not_is_listed() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let delete = |path| Part::new(OpCode::Delete, request::path_version(Some(path), -1));
    let set = Part::new(OpCode::SetData, request::set_data(Some("/app"), Some(b""), -1));
    create(&mut client, "/app /app/old");
    delete_all(&shell, &server, "/app");
    create(&mut client, "/app /app/a /app/b /app/c /app/d");
    client.multi(&[delete("/app/a"), delete("/app/b"), set.clone()]).unwrap();
    shell.fails("undelete --yes /app", "2 deletions may be meant");
    client.multi(&[delete("/app/c"), delete("/app/d"), set]).unwrap();
    shell.run("undelete --yes /app");
    assert_eq!(client.get_children("/app", false).unwrap(), ["c", "d"]);
}

#[test]
fn the_plan_tells_how_much_log_a_counter_writes() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let (mut client, open) = (connect(server.client_addr()), request::open_acl());
    create(&mut client, "/q");
    let pair = [
        Part::new(OpCode::Create, request::create(Some("/q/x"), None, Some(&open), 0)),
        Part::new(OpCode::Delete, request::path_version(Some("/q/x"), -1)),
    ];
    let parts: Vec<_> = pair.iter().cycle().take(2000).cloned().collect();
    (0..10).for_each(|_| drop(client.multi(&parts).unwrap()));
    delete_all(&shell, &server, "/q");
    assert!(shell.run("undelete --dry-run /q").contains("about 1 MB of transaction log"));
    let logged = || {
        let (vfs, dir) = (storage::vfs::OsVfs, shell.path("data/version-2"));
        let mut logs = storage::log::LogChain::open(&vfs, &dir, Zxid::ZERO).unwrap();
        std::iter::from_fn(|| Some(logs.next().unwrap()?.1.txn.len() as f64)).sum::<f64>()
    };
    let left = shell.json("undelete --yes --max-sequence-steps 5 /q");
    assert_eq!((&left["created"], &left["complete"]), (&1.into(), &false.into()));
    let before = logged();
    let announced = shell.json("undelete --yes /q")["sequence_log_bytes"].as_f64().unwrap();
    assert!((announced / (logged() - before) - 1.0).abs() < 0.05, "{announced}");
}

#[test]
fn a_parent_that_a_client_has_created_again_gets_its_value_and_acl() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    create(&mut client, "/app");
    for path in ["/app/parent", "/app/emptied"] {
        client.create_with_acl(path, b"old", &locked(), 0).unwrap();
    }
    delete_all(&shell, &server, "/app");
    for path in ["/app", "/app/parent", "/app/parent/child", "/app/emptied"] {
        client.create(path, b"", 0).unwrap();
    }
    shell.run("undelete --yes /app");
    assert_eq!(client.get_data("/app", false).unwrap().0, b"/app");
    assert_eq!(client.get_data("/app/parent", false).unwrap().0, b"old");
    assert_eq!(client.get_acl("/app/parent").unwrap().0, locked());
    // It never had a child, so somebody has wanted the node itself.
    assert_eq!(client.get_data("/app/emptied", false).unwrap().0, b"");
}
