use std::fs;

use crate::{Fixture, Running, eventually};

#[test]
fn a_directory_round_trips_and_changes_in_one_transaction() {
    let fixture = Fixture::new();
    fixture.sh("mkdir -p src/sub/empty src/was-dir; echo a > src/a; : > src/zero; \
                echo b > 'src/sub/-b é'; echo c > src/was-dir/c; echo d > src/was-file; \
                ln -s a src/link; mkdir dst; echo mine > dst/local");
    fs::write(fixture.path("src/binary"), (0..=255).cycle().take(500_000).collect::<Vec<u8>>())
        .unwrap();
    let sync = || {
        let pushed = fixture.run("config push --yes src /apps/web");
        fixture.run("config pull /apps/web dst --exec :: echo x >> runs");
        fixture.sh("diff -r -x local src dst; test -f dst/local");
        pushed
    };
    assert_eq!(sync(), "/apps/web: 11 created, 0 updated, 0 deleted in one transaction\n");
    assert_eq!((sync(), fixture.read("runs")), ("/apps/web is up to date\n".into(), "x\n".into()));
    fixture.sh("cd src; rm -r was-dir was-file zero sub/-*; echo f > was-dir; mkdir was-file; \
                echo new > a; chmod 640 ../dst/a; ln ../dst/a ../old-inode");
    assert!(fixture.run("config push --dry-run src /apps/web").contains("delete /apps/web/zero\n"));
    assert!(sync().ends_with("in one transaction\n"));
    assert_eq!(fixture.sh("ls -l dst/a | cut -c1-10; cat old-inode"), "-rw-r-----\na\n");
}

#[test]
fn a_push_names_what_does_not_fit() {
    let fixture = Fixture::new();
    fixture.sh("mkdir src");
    for name in ["src/a", "src/b", "src/c"] {
        fs::write(fixture.path(name), vec![7; 1_048_400]).unwrap();
    }
    fixture.fails("config push src /big", 0, "the push is not atomic");
    fixture.run("config pull /big dst");
    fixture.sh("diff -r src dst");
    fs::write(fixture.path("src/b"), vec![7; 1 << 20]).unwrap();
    fixture.fails("config push src /other", 1, "src/b: too large");
    for (setup, message) in [
        ("echo secret > outside; ln -s ../outside src/x", "leads out of the directory"),
        ("ln -s . src/x", "forms a loop"),
        ("mkfifo src/x", "not a regular file"),
        ("touch \"src/$(printf 'a\\tb')\"", "not a valid znode name"),
    ] {
        fixture.sh(&format!("rm -r src; mkdir src; echo a > src/a; {setup}"));
        fixture.fails("config push src /other", 1, message);
    }
    fixture.fails("config pull /other none", 1, "/other");
    fixture.fails("config push dst /", 1, "--keep");
}

#[test]
fn a_pull_never_leaves_its_directory() {
    let fixture = Fixture::new();
    let long = "n".repeat(300);
    fixture.sh(&format!(
        r"mkdir dst outside; echo kept > outside/file; ln -s ../outside dst/dir
          ln -s ../outside/file dst/file; zk create -p /c/dir/file x; zk create /c/file y
          zk create '/c/..\escape' z; zk create /c/{long} z; zk create -p /c/real/file z"
    ));
    fixture.fails("config pull /c dst", 1, "the first being file");
    fixture.fails("config pull --yes /c dst", 1, "symbolic link");
    assert_eq!(
        (fixture.read("dst/file"), fixture.read(r"dst/..\escape")),
        ("y".into(), "z".into())
    );
    // A directory that was pulled becomes a link, and its znodes are deleted.
    fixture.sh(&format!(
        "rm -r dst/real; ln -s ../outside dst/real; for n in real dir {long}; do zk deleteall /c/$n; done"
    ));
    fixture.run("config pull /c dst");
    assert_eq!(fixture.sh("ls outside; cat outside/file"), "file\nkept\n");
}

#[test]
fn a_watch_runs_the_command_after_each_complete_change() {
    let fixture = Fixture::new();
    let _pull =
        fixture.spawn("out", "config pull /c dst --watch --exec :: echo $(cat dst/*) >> log");
    let mut log = String::new();
    for (change, content) in [
        ("mkdir src; echo 1 > src/a; echo 1 > src/b", "1 1\n"),
        ("echo 2 > src/a; echo 2 > src/b; echo 2 > src/c", "2 2 2\n"),
        ("rm src/a src/b", "2\n"),
    ] {
        fixture.sh(&format!(r#"{change}; "$OX" config push --yes src /c"#));
        log += content;
        fixture.await_file("log", &log);
    }
    assert_eq!(fixture.read("log"), log);
}

#[test]
fn the_parents_of_private_nodes_are_private() {
    let fixture = Fixture::new();
    fixture.sh("mkdir src; echo a > src/a");
    fixture.run("config push --private --auth digest:ops:pw src /pushed/app/conf");
    let shell = format!("cli -server {}", fixture.server.connect_string());
    fixture.run(&format!("{shell} create -p /created/app/conf x digest:ops:hash:cdrwa"));
    for path in ["/pushed/x", "/pushed/app/x", "/created/x", "/created/app/x"] {
        fixture.fails(&format!("{shell} create {path}"), 1, "Insufficient permission");
    }
}

#[test]
fn a_push_skips_bookkeeping_and_neither_writes_nor_deletes_what_is_excluded() {
    let fixture = Fixture::new();
    fixture.sh("mkdir -p src/..2026_03_01_09_30_00.42 src/.git src/sub; cd src; \
                echo a > ..2026_03_01_09_30_00.42/a; ln -s ..2026_03_01_09_30_00.42 ..data; \
                ln -s ..data/a a; touch .git/HEAD .env sub/b.bak; mkfifo sub/pipe; \
                zk create -p /c/old/c.bak; for n in 1 2 3 4; do zk create -p /c/.git/$n; done");
    fixture.run("config push --yes --exclude *.bak --exclude sub/pipe src /c");
    let found = fixture.sh("zk find /c | grep ^/c/");
    assert_eq!(found, "/c/.env\n/c/a\n/c/old\n/c/old/c.bak\n/c/sub\n");
}

#[test]
fn a_push_that_deletes_needs_consent() {
    let fixture = Fixture::new();
    fixture.sh("mkdir src empty wrong; touch src/a src/b src/c src/d wrong/a wrong/x");
    fixture.run("config push src /c");
    fixture.fails("config push empty /c", 1, "delete 4 of the 4 znodes below /c");
    fixture.fails("config push wrong /c", 1, "--yes");
    assert_eq!(fixture.run("config push src /c"), "/c is up to date\n");
    fixture.sh("rm src/d");
    fixture.fails("config push src /c", 1, "delete 1 of the 4");
    assert!(fixture.run("config push --yes wrong /c").contains("3 deleted"));
    fixture.fails("config push empty /c", 1, "delete 2 of the 2");
}

#[test]
fn a_watch_repeats_a_failed_write_and_a_failed_command() {
    let fixture = Fixture::new();
    let push = |value| {
        fixture.sh(&format!(
            r#"mkdir -p src; echo {value} | tee src/a > src/b; "$OX" config push src /c"#
        ))
    };
    push("old");
    let exec = "echo $(cat dst/*) >> log; ! test -e broken";
    let mut pull = fixture.command(&format!("config pull /c dst --watch --exec :: {exec}"));
    let said = fs::File::create(fixture.path("said")).unwrap();
    let _pull = Running(pull.stderr(said).stdout(std::process::Stdio::null()).spawn().unwrap());
    fixture.await_file("log", "old old\n");
    fixture.sh("rm dst/b; mkdir dst/b");
    push("new");
    fixture.await_file("said", "--exec has not run; still trying\n");
    assert_eq!((&*fixture.read("dst/a"), &*fixture.read("log")), ("old\n", "old old\n"));
    fixture.sh("touch broken; rmdir dst/b");
    eventually(|| fixture.read("log").starts_with("old old\nnew new\nnew new\n"));
    fixture.sh("rm -r broken dst; zk set /c/a newest");
    fixture.await_file("log", "newestnew\n");
}

#[test]
fn a_watch_touches_only_what_has_changed_and_records_it() {
    let fixture = Fixture::new();
    fixture.sh("zk create -p /c/a 1; zk create /c/b 1; zk create /c/c 1");
    let pull = fixture.spawn("out", "config pull /c dst --watch");
    fixture.await_file("out", "3 written, 0 deleted\n");
    fixture.sh("echo local > dst/b; zk create /c/d 1");
    fixture.await_file("out", "1 written, 0 deleted\n");
    fixture.sh("zk delete /c/c");
    fixture.await_file("out", "0 written, 1 deleted\n");
    assert_eq!(fixture.read("dst/b"), "local\n");
    drop(pull);
    fixture.sh("zk delete /c/d; echo mine > dst/c; \"$OX\" config pull /c dst --yes");
    assert_eq!(fixture.sh("ls dst; cat dst/b"), "a\nb\nc\n1");
}

#[test]
fn the_next_pull_makes_up_for_a_failed_command() {
    let fixture = Fixture::new();
    fixture.sh("zk create -p /c/a 1");
    fixture.fails("config pull /c dst --exec :: exit 9", 9, "exit code 9");
    assert!(fixture.run("config pull /c dst --exec :: echo ran").ends_with("ran\n"));
    assert!(!fixture.run("config pull /c dst --exec :: echo ran").contains("ran"));
}

#[test]
fn private_values_are_not_readable_by_everybody() {
    let fixture = Fixture::new();
    let modes =
        fixture.sh(r#"umask 022; export OXKEEPER_AUTH=digest:ops:pw; mkdir src dst; touch src/a
           "$OX" config push src /c > /dev/null; echo secret | tee src/b src/c src/d dst/c > dst/d
           chmod 640 dst/d; "$OX" config push --private src /c > /dev/null
           "$OX" config pull /c dst > /dev/null; ls -l dst/* | cut -c1-10"#);
    assert_eq!(modes, "-rw-r--r--\n-rw-------\n-rw-------\n-rw-r-----\n");
}

#[test]
fn an_exclusion_that_begins_with_the_directory_or_the_root_is_refused() {
    let fixture = Fixture::new();
    fixture.sh("mkdir -p src/sub; touch src/a src/sub/b.key");
    let absolute = fixture.path("src").display().to_string();
    for start in ["src", "./src", &absolute, "/c"] {
        fixture.fails(
            &format!("config push --exclude {start}/sub/*.key src /c"),
            1,
            "'/sub/*.key'",
        );
    }
    fixture.sh("mv src/sub src/src");
    fixture.run("config push --exclude src/*.key --exclude absent/* src /c");
    assert_eq!(fixture.sh("zk find /c | grep ^/c/"), "/c/a\n/c/src\n");
}

#[test]
fn a_pull_of_an_emptied_subtree_needs_consent() {
    let fixture = Fixture::new();
    fixture.sh(r#"mkdir src; touch src/a src/b src/c; "$OX" config push src /c
                  "$OX" config pull /c dst; zk deleteall /c; zk create /c"#);
    fixture.fails("config pull /c dst", 1, "all 3 pulled files");
    assert_eq!(fixture.run("config pull --yes /c dst"), "dst: 0 written, 3 deleted\n");
}
