//! No command destroys or opens something unasked.

use crate::{Fixture, eventually};

const OWNER: &str = "--auth digest:app:pw";
const ADMIN: &str = "--auth digest:admin:pw";

/// A role of `admin` protects `/app/vault`. All ACLs are open.
fn with_grant() -> Fixture {
    let fixture = Fixture::new();
    fixture.sh(r#"printf pw | "$OX" access init admin --password-stdin"#);
    for line in [
        "create -p /app/vault/key secret",
        "create /app/public plain",
        "role grant vault --path /app/vault --permissions all",
        "user grant admin --role vault",
        "access enable --yes",
    ] {
        fixture.run(&format!("{line} {ADMIN}"));
    }
    fixture
}

fn modes(fixture: &Fixture, files: &str) -> String {
    fixture.sh(&format!("for f in {files}; do ls -l $f | cut -c2-10; done")).replace('\n', " ")
}

#[test]
fn a_change_to_the_root_needs_consent() {
    let fixture = Fixture::new();
    fixture.sh("mkdir src; touch src/a; zk create /app old; zk export / all.jsonl");
    let data = fixture.server.folder().join("data");
    let moment = fixture.sh(r#""$OX" stat /app | sed -n 's/^czxid: //p'"#);
    for line in [
        "id next /".to_owned(),
        "set / x".to_owned(),
        "cli set / y".to_owned(),
        "cli setAcl -R / world:anyone:cdrwa".to_owned(),
        "config push --keep src /".to_owned(),
        "cli import -f / all.jsonl".to_owned(),
        "limit set --path / --writes 1000".to_owned(),
        "role grant app --path / --permissions all".to_owned(),
        "user add anybody --role app --address 0.0.0.0/0".to_owned(),
        "role grant app --path /app --permissions r".to_owned(),
        format!("restore --from {} --at {} --path / --overwrite", data.display(), moment.trim()),
    ] {
        fixture.run("set /app new");
        let zxids = || fixture.sh(r#""$OX" stat / | grep zxid; "$OX" stat /app | grep zxid"#);
        let before = zxids();
        fixture.fails(&line, 1, "--yes");
        assert_eq!(zxids(), before, "{line}");
        fixture.run(&format!("{line} --yes"));
    }
    fixture.fails("cli deleteall / -b 1", 1, "--yes");
    fixture.fails("doctor ,", 2, "is a variable empty?");
    assert_eq!(fixture.run("get /app"), "old");
}

#[test]
fn a_push_keeps_the_acl_of_a_znode_that_becomes_a_directory() {
    let fixture = Fixture::new();
    fixture.run("create /app");
    for name in ["full", "empty"] {
        fixture.run(&format!("create /app/{name} value --acl auth::cdrwa {OWNER}"));
    }
    fixture.sh("mkdir -p src/full/sub src/empty; echo secret > src/full/sub/db");
    fixture.run(&format!("config push --keep src /app {OWNER}"));
    for name in ["full", "empty"] {
        assert_eq!(fixture.run(&format!("get /app/{name} {OWNER}")), "value");
    }
    fixture.fails(&format!("config push src /app {OWNER}"), 1, "lose its value is /app/empty");
    fixture.run(&format!("config push --yes src /app {OWNER}"));
    fixture.run(&format!("config pull /app dst {OWNER}"));
    fixture.sh("diff -r src dst");
    for path in ["/app/empty", "/app/full", "/app/full/sub/db"] {
        fixture.fails(&format!("get {path}"), 1, "ACL");
    }
}

#[test]
fn a_pull_deletes_and_replaces_only_what_it_wrote() {
    let fixture = Fixture::new();
    fixture.sh(r#"mkdir -p dir/sub; echo 1 | tee dir/a dir/b dir/c; "$OX" config push dir /c
                  zk create /c/edited 1; zk create /c/pulled 1"#);
    assert_eq!(fixture.run("config pull /c dir"), "dir: 2 written, 0 deleted\n");
    fixture.sh("echo work | tee -a dir/b dir/edited; echo mine > dir/d
                for n in a sub edited pulled; do zk delete /c/$n; done
                zk set /c/b 2; zk set /c/c 2; zk create /c/d 2");
    fixture.fails("config pull /c dir", 1, "replaces 2 files");
    assert_eq!(fixture.sh("cat dir/b dir/c dir/d"), "1\nwork\n1\nmine\n");
    fixture.fails("config pull /c dir --yes", 0, "edited has no znode any more, but stays");
    assert_eq!(fixture.sh("ls dir; cat dir/b dir/c dir/d"), "a\nb\nc\nd\nedited\nsub\n222");
}

#[test]
fn a_pull_asks_before_it_replaces_an_edit() {
    let fixture = Fixture::new();
    fixture.sh(r#"zk create -p /c/a 1; "$OX" config pull /c dir; echo mine > dir/a"#);
    fixture.fails("config pull /c dir", 1, "replaces 1 file");
    fixture.run("create /c/b 2");
    let watch = fixture.spawn("out", "config pull /c dir --watch");
    fixture.await_file("dir/b", "2");
    drop(watch);
    assert_eq!(fixture.read("dir/a"), "mine\n");
    fixture.run("config pull /c dir --yes");
    assert_eq!(fixture.read("dir/a"), "1");
}

#[test]
fn a_new_subtree_is_protected_like_the_znode_above_it() {
    let fixture = Fixture::new();
    fixture.run(&format!("create /closed x --acl auth::cdrwa {OWNER}"));
    fixture.sh("mkdir src; echo secret > src/db");
    for root in ["/closed/child", "/closed/far/below"] {
        fixture.run(&format!("config push src {root} {OWNER}"));
        fixture.fails(&format!("get {root}/db"), 1, "ACL");
        assert_eq!(fixture.run(&format!("get {root}/db {OWNER}")), "secret\n");
    }
    fixture.run(&format!("create /shown x --acl world:anyone:r,auth::cdrwa {OWNER}"));
    fixture.run(&format!("config push src /shown {OWNER}"));
    assert_eq!(fixture.run("get /shown/db"), "secret\n");
    fixture.fails("set /shown/db other", 1, "ACL");
}

#[test]
fn a_pull_reads_a_record_without_digests() {
    let fixture = Fixture::new();
    fixture.sh(r#"zk create -p /c/sub/a 1; zk create /c/b 1; "$OX" config pull /c dir
                  echo '{"b":false,"sub":true,"sub/a":false}' > state/oxkeeper/pulled/$(ls state/oxkeeper/pulled)
                  zk deleteall /c/sub; zk set /c/b 2"#);
    assert_eq!(fixture.run("config pull /c dir"), "dir: 1 written, 2 deleted\n");
}

#[test]
fn files_with_values_that_a_role_or_an_acl_protects_are_private() {
    let fixture = with_grant();
    fixture.run(&format!("create /closed x --acl auth::cdrwa {ADMIN}"));
    fixture.sh(&format!(
        r#"umask 022; ox() {{ "$OX" {ADMIN} "$@"; }}; ox config pull /app dir
           OXKEEPER_SERVERS=$OXKEEPER_SERVERS/app ox config pull / chroot
           ox cli export /app/public public; ox cli export /app part; cp public acl
           ox cli export /closed acl; OXKEEPER_SERVERS=$OXKEEPER_SERVERS/app/vault ox cli export / whole"#
    ));
    assert_eq!(modes(&fixture, "dir/public chroot/public public"), "rw-r--r-- ".repeat(3));
    let private = "dir/vault/key chroot/vault/key part acl whole";
    assert_eq!(modes(&fixture, private), "rw------- ".repeat(5));
}

#[test]
fn a_watch_closes_a_file_when_its_node_is_protected() {
    let fixture = with_grant();
    for name in ["acl", "granted", "hidden"] {
        fixture.run(&format!("create /app/{name} x"));
    }
    let mut pull = fixture.spawn("out", &format!("config pull /app dir --watch {ADMIN}"));
    fixture.await_file("out", "0 deleted\n");
    fixture.sh("chmod 644 dir/acl dir/granted dir/hidden dir/public");
    for (line, file) in [
        ("cli setAcl /app/acl auth::cdrwa", "dir/acl"),
        ("role grant vault --path /app/granted --permissions r", "dir/granted"),
        ("cli setAcl /app/hidden ip:192.0.2.1:r", "dir/hidden"),
    ] {
        fixture.run(&format!("{line} {ADMIN}"));
        eventually(|| modes(&fixture, file) == "rw------- ");
    }
    assert_eq!((pull.exit_code(), &*modes(&fixture, "dir/public")), (Some(1), "rw-r--r-- "));
}

#[test]
fn an_export_replaces_only_an_export_unasked() {
    let fixture = Fixture::new();
    fixture.sh("zk create /a; echo mine > notes");
    fixture.fails("cli export /a notes", 1, "notes is no export");
    assert_eq!(fixture.read("notes"), "mine\n");
    fixture.run("cli export --yes /a notes");
    fixture.run("cli export /a notes");
}

#[test]
fn a_bundle_and_a_benchmark_replace_only_their_own_files() {
    let fixture = Fixture::new();
    fixture.sh("echo mine > notes");
    let bench = "bench --connections 1 --keys 1 --warmup 0 --duration 50ms --json-file";
    for command in ["doctor --seconds 60 --bundle", bench] {
        let said = |file| {
            let output = fixture.command(&format!("{command} {file}")).output().unwrap();
            String::from_utf8_lossy(&output.stderr).into_owned()
        };
        assert!(said("notes").contains("name another file"), "{command}");
        assert_eq!(fixture.read("notes"), "mine\n");
        assert!(!(said("own") + &said("own")).contains("name another file"), "{command}");
        fixture.sh("rm own");
    }
}

#[test]
fn a_looser_acl_needs_consent() {
    let fixture = Fixture::new();
    fixture.sh("zk create -p /app/key open; zk export /app open.jsonl");
    let moment = fixture.sh(r#""$OX" stat /app/key | sed -n 's/^czxid: //p'"#);
    let data = fixture.server.folder().join("data");
    for line in [
        "cli import -f /app open.jsonl".to_owned(),
        format!("restore --from {} --at {} --path /app --overwrite", data.display(), moment.trim()),
    ] {
        fixture.run(&format!("cli setAcl /app/key auth::cdrwa {OWNER}"));
        let plan = fixture.sh(&format!(r#""$OX" {line} --dry-run {OWNER} 2>&1"#));
        assert!(plan.contains("OPEN 1 node"), "{plan}");
        fixture.fails(&format!("{line} {OWNER}"), 1, "the first being /app/key");
        fixture.sh(&format!("! zk {OWNER} import -f /app < open.jsonl"));
        fixture.fails("get /app/key", 1, "ACL");
        fixture.run(&format!("{line} --yes {OWNER}"));
        assert_eq!(fixture.run("get /app/key"), "open");
    }
}

#[test]
fn an_import_closes_a_node_before_it_gets_a_protected_value() {
    let fixture = Fixture::new();
    fixture.run(&format!("create /from secret --acl auth::ra {OWNER}"));
    fixture.run("create /stays-open plain --acl world:anyone:rw");
    fixture.sh(&format!("zk {OWNER} export /from closed.jsonl; zk create /to"));
    fixture.fails("cli import -f --yes /stays-open closed.jsonl", 1, "Insufficient permission");
    assert_eq!(fixture.run("get /stays-open"), "plain");
    fixture.run("cli import -f /to closed.jsonl");
    fixture.run(&format!("cli diff /from closed.jsonl {OWNER}"));
    fixture.fails("get /to", 1, "ACL");
}

#[test]
fn nodes_leave_the_protection_of_a_role_only_with_consent() {
    let fixture = with_grant();
    let other = Fixture::new();
    fixture.run(&format!("cli export /app/vault vault.jsonl {ADMIN}"));
    fixture.run(&format!("cli import /app/vault/copy vault.jsonl {ADMIN}"));
    fixture.fails(&format!("cli import /open vault.jsonl {ADMIN}"), 1, "no grant covers /open");

    let restore = format!("restore --from {}", fixture.server.folder().join("data").display());
    other.run(&format!("{restore} --path /app/public"));
    for path in ["/app", "/app/vault/key"] {
        other.fails(&format!("{restore} --path {path}"), 1, "a role protected /app/vault");
    }
    other.fails("get /app/vault/key", 1, "does not exist");
    other.run(&format!("{restore} --path /app --yes"));

    let moment = fixture.sh(r#""$OX" stat /app/public | sed -n 's/^czxid: //p'"#);
    fixture.fails(&format!("{restore} --data-dir new"), 1, "WORK AGAIN");
    fixture.run(&format!("{restore} --data-dir new --yes --at {}", moment.trim()));
}

#[test]
fn a_restore_that_ends_access_control_needs_consent() {
    let fixture = Fixture::new();
    fixture.run("create /app");
    let moment = fixture.sh(r#""$OX" stat /app | sed -n 's/^czxid: //p'"#);
    let data = fixture.server.folder().join("data");
    let restore = format!("restore --from {} --at {} --data-dir", data.display(), moment.trim());
    fixture.run(&format!("{restore} first"));
    fixture.sh(r#"printf pw | "$OX" access init admin --password-stdin"#);
    fixture.fails(&format!("{restore} second"), 1, "ENDS access control");
    assert!(!fixture.path("second").exists());
    fixture.run(&format!("{restore} second --yes"));
}
