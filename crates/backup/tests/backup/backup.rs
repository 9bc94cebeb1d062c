use std::os::unix::fs::PermissionsExt;

use proto::{Id, OpCode, perms};
use testkit::client::request;

use super::*;

#[test]
fn a_backup_follows_through_restarts_and_restores_any_moment() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let first = create(&mut client, "/a /a/b");
    let follower = shell.spawn("backup --to b --follow");
    shell.await_backup("b", first);
    shell.fails("backup --to b", "another backup is writing to b");

    let (middle, then) = (create(&mut client, "/c"), tree(&mut client));
    let time = jiff::Timestamp::from_millisecond(then["/c"].stat.ctime_ms).unwrap();
    eventually(|| jiff::Timestamp::now().as_millisecond() > time.as_millisecond());
    server.kill();
    server.start_again().unwrap();
    let mut client = connect(server.client_addr());
    shell.await_backup("b", create(&mut client, "/d"));
    drop(follower);
    create(&mut client, "/e");
    let mut follower = shell.spawn("backup --to b --follow");
    shell.await_backup("b", create(&mut client, "/f"));
    Command::new("kill").arg(follower.0.id().to_string()).status().unwrap();
    assert!(follower.0.wait().unwrap().success());

    let verified = shell.json("backup verify b");
    assert_eq!(verified["ranges"].as_array().unwrap().len(), 1);
    assert_eq!(verified["digest_mismatches"], 0);
    assert_eq!(shell.restored("--from b"), tree(&mut client));
    for at in [middle.to_string(), middle.0.to_string(), time.to_string()] {
        assert_eq!(shell.restored(&format!("--from b --at {at}")), then, "{at}");
    }
    for at in ["0x1", "0x999", "2001-01-01T00:00:00Z", "2999-01-01T00:00:00Z"] {
        shell.fails(&format!("restore --from b --data-dir r --at {at}"), &format!("is {first} to"));
    }
    let mode = |name: &str| fs::metadata(shell.path(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode("b"), 0o700);
    assert!(files(&shell.path("b")).keys().all(|name| mode(&format!("b/{name}")) == 0o600));
}

#[test]
fn only_an_administrator_may_read_the_history() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let acl = [Acl { perms: perms::READ, id: Id::new("world", "anyone") }];
    let set_acl = request::set_acl(Some("/"), Some(&acl), -1);
    connect(server.client_addr()).call(OpCode::SetAcl, &set_acl).unwrap();
    for command in ["backup --to b", "backup --to b --follow", "undelete --yes /a"] {
        shell.fails(command, "403");
        shell.fails(&format!("{command} --auth="), "401");
    }
    assert!(files(&shell.path("b")).is_empty());
    shell.run("backup --to b --auth digest:super:secret");
}

#[test]
fn keep_prunes_old_snapshots_and_leaves_a_whole_range() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    shell.run("backup --to b");
    let first = create(&mut client, "/a");
    let follower = shell.spawn("backup --to b --follow --keep 1s");
    eventually(|| {
        client.create("/a/n", b"", 2).unwrap();
        zxid_in(&shell.json("backup list b")["ranges"][0]["first_zxid"]) > first
    });
    drop(follower);
    let listed = shell.json("backup --to b");
    assert_eq!(listed["ranges"][0]["files"], files(&shell.path("b")).len() - 1);
    shell.run("backup verify b");
    assert_eq!(shell.restored("--from b"), tree(&mut client));
}

#[test]
fn a_purged_log_begins_a_new_range() {
    let mut shell = Shell::new();
    let mut server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let (before, then) = (create(&mut client, "/a"), tree(&mut client));
    shell.run("backup --to b");
    let lost = before.next();
    for round in 0..5 {
        server.kill();
        server.start_again().unwrap();
        client = connect(server.client_addr());
        create(&mut client, &format!("/n{round}"));
        shell.run(&format!("backup --to other{round}"));
    }
    shell.run("purge data -n 3");
    let output = shell.command("backup --to b").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("gap in the backup"), "{output:?}");
    assert!(shell.run("backup verify b").contains("Gap"));
    assert_eq!(shell.restored("--from b"), tree(&mut client));
    assert_eq!(shell.restored(&format!("--from b --at {before}")), then);
    shell.fails(&format!("restore --from b --at {lost} --data-dir r"), "outside the restorable");
}

#[test]
fn another_history_is_not_appended() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    create(&mut connect(server.client_addr()), "/a /b");
    shell.run("backup --to b");
    let before = files(&shell.path("b"));
    let other = shell.start("other", ServerOptions::new());
    create(&mut connect(other.client_addr()), "/a /b /c");
    shell.fails("backup --to b --follow", "another history");
    shell.run("restore --from b --data-dir restored");
    let _restored = shell.start("restored", ServerOptions::new());
    shell.fails("backup --to b", "another history");
    shell.fails("backup --to data/version-2", "version-2/manifest is missing");
    assert_eq!(files(&shell.path("b")), before);
    shell.run("backup --to new");
    shell.run("backup verify new");
}

/// Written by the first release with this format; later ones must go on reading it.
fn fixture() -> BTreeMap<String, Vec<u8>> {
    files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/version-1"))
}

fn install(shell: &Shell, files: &BTreeMap<String, Vec<u8>>) {
    let _ = fs::remove_dir_all(shell.path("b"));
    fs::create_dir(shell.path("b")).unwrap();
    files.iter().for_each(|(name, bytes)| fs::write(shell.path("b").join(name), bytes).unwrap());
}

#[test]
fn version_1_of_the_format_is_read() {
    let shell = Shell::new();
    install(&shell, &fixture());
    shell.run("backup verify b");
    let data = |tree: dump::Tree, path: &str| tree.get(path).and_then(|node| node.data.clone());
    assert_eq!(data(shell.restored("--from b"), "/app/b").unwrap(), b"third");
    assert_eq!(data(shell.restored("--from b --at 0x5"), "/app").unwrap(), b"second");
}

#[test]
fn any_damaged_missing_or_foreign_file_is_named() {
    let (shell, intact) = (Shell::new(), fixture());
    let check = |files: &BTreeMap<String, Vec<u8>>, name: &str| {
        install(&shell, files);
        shell.fails("backup verify b", &format!("b/{name} "));
        shell.fails("restore --from b --data-dir r", &format!("b/{name} "));
        assert!(!shell.path("r").exists());
    };
    assert!(intact.len() > 4);
    for (name, bytes) in &intact {
        let (mut files, mut flipped) = (intact.clone(), bytes.clone());
        flipped[bytes.len() / 2] ^= 1;
        for content in [flipped, bytes[..bytes.len() - 1].to_vec(), [bytes, &b"x"[..]].concat()] {
            files.insert(name.clone(), content);
            check(&files, name);
        }
        files.remove(name);
        check(&files, name);
    }
    let foreign = "log-0000000000000009-00000000-00000000";
    check(&intact.clone().into_iter().chain([(foreign.to_owned(), vec![])]).collect(), foreign);

    let mut files = intact;
    let last_log = files.keys().rfind(|name| name.starts_with("log")).unwrap().clone();
    files.remove(&last_log);
    install(&shell, &files);
    shell.fails("restore --from b --needed-files-only --data-dir r", &last_log);
    shell.run("restore --from b --needed-files-only --at 0x5 --data-dir r");
    files.get_mut("manifest").unwrap()["oxkeeper-backup ".len()] = b'2';
    install(&shell, &files);
    shell.fails("backup list b", "format version 2");
}
