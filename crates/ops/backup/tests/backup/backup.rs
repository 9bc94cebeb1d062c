use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use storage::log::{LogOptions, LogWriter};
use storage::vfs::OsVfs;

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
    let _server = shell.start("data", ServerOptions::new());
    fs::remove_file(shell.path("data/version-2/oxkeeper.token")).unwrap();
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
        shell.await_admin();
        shell.run(&format!("backup --to other{round}"));
    }
    shell.run("purge data -n 3");
    shell.fails("backup --to b", "gap in the backup");
    shell.run("backup --to b");
    shell.fails("backup verify b", &format!("nothing between {before} and"));
    assert!(shell.run("backup verify b --allow-gaps").contains("Gap"));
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

/// The transactions of the fixture, in order.
fn fixture_txns() -> Vec<Vec<u8>> {
    let mut txns = Vec::new();
    for (_, bytes) in fixture().iter().filter(|(name, _)| name.starts_with("log")) {
        let mut rest = &bytes[8..];
        while let Some((length, after)) = rest.split_first_chunk() {
            let txn;
            (txn, rest) = after.split_at(u32::from_be_bytes(*length) as usize);
            txns.push(txn.to_vec());
        }
    }
    txns
}

#[test]
fn version_1_of_the_format_is_continued() {
    let mut shell = Shell::new();
    install(&shell, &fixture());
    // The files of the server that the fixture was taken from.
    let dir = shell.path("data/version-2");
    fs::create_dir_all(&dir).unwrap();
    fs::write(dir.join("snapshot.2"), fixture().pop_last().unwrap().1).unwrap();
    let options = LogOptions { prealloc_bytes: 4096, size_limit_bytes: None, force_sync: false };
    let mut log = LogWriter::open(Arc::new(OsVfs), &dir, options);
    (3..).zip(fixture_txns()).for_each(|(zxid, txn)| log.append(Zxid(zxid), &txn).unwrap());
    log.commit().unwrap();
    log.close();

    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    create(&mut client, "/new");
    let result = shell.json("backup --to b --keep 7d");
    assert_eq!(result["ranges"].as_array().unwrap().len(), 1);
    assert_eq!(result["ranges"][0]["first_zxid"], "0x2");
    assert!(fs::read(shell.path("b/manifest")).unwrap().starts_with(b"oxkeeper-backup 1 "));
    shell.run("backup verify b");
    assert_eq!(shell.restored("--from b"), tree(&mut client));
}

#[test]
fn a_log_that_does_not_give_the_leaders_tree_fails_verification() {
    let (shell, mut files) = (Shell::new(), fixture());
    let has_word = |bytes: &[u8]| bytes.windows(6).position(|it| it == b"second");
    let log = files.values_mut().find(|bytes| has_word(bytes).is_some()).unwrap();
    let (old, at) = (crc32fast::hash(log).to_string(), has_word(log).unwrap());
    log[at] = b'S';
    let new = crc32fast::hash(log).to_string();
    let manifest = String::from_utf8(files["manifest"].clone()).unwrap();
    let json = manifest.split_once('\n').unwrap().1.replace(&old, &new);
    let head = format!("oxkeeper-backup 1 {:08x}", crc32fast::hash(json.as_bytes()));
    files.insert("manifest".to_owned(), format!("{head}\n{json}").into_bytes());
    install(&shell, &files);
    shell.fails("backup verify b", "digest mismatch");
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
