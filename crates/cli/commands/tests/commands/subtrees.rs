//! The commands for subtrees, ACLs and edits.

use std::fs;

use super::Fixture;

const KAFKA: &str = r#"for t in a b; do for p in 0 1; do
    $OX create -p /topics/$t/partitions/$p/state leader-$t$p; done; done > /dev/null"#;

#[test]
fn du_ranks_the_children_and_names_what_it_may_not_read() {
    let fixture = Fixture::new();
    fixture.sh(KAFKA);
    fixture.run("create /topics/big :: 0123456789012345678901234567890123456789");
    let text = fixture.run("du /topics --top 2 --widest 1 --largest 1");
    let words = Vec::from_iter(text.split_whitespace()).join(" ");
    assert_eq!(
        words,
        "NODES BYTES PATH 1 40 /topics/big 6 18 /topics/a 14 76 /topics \
         CHILDREN WIDEST PARENTS 3 /topics BYTES LARGEST VALUES 40 /topics/big"
    );
    fixture.run("acl set /topics/a/partitions world:anyone:a");
    fixture.fails("du /topics", 1, "no permission to read /topics/a/partitions\n");
    assert!(fixture.sh("$OX ls -R /topics || true").contains("/topics/b/partitions/1/state"));
    fixture.fails("du /missing", 1, "/missing does not exist");
}

#[test]
fn tree_and_ls_show_sizes() {
    let fixture = Fixture::new();
    fixture.sh("$OX create -p /a/b/c xy; $OX create /a/d");
    assert_eq!(fixture.run("tree /a"), "/a\n├── b\n│   └── c  2 B\n└── d\n");
    assert_eq!(fixture.run("tree /a -L 1"), "/a\n├── b\n└── d\n");
    assert_eq!(fixture.sh("$OX ls -l /a | awk '{ print $1, $2, $3, $NF }'"), "- 1 0 b\n- 0 0 d\n");
}

#[test]
fn find_deletes_only_what_matches() {
    let fixture = Fixture::new();
    fixture.sh(KAFKA);
    fixture.sh("$OX create /topics/empty");
    let _lock = fixture.spawn("out", "lock /topics/held -- sleep 600");
    fixture.await_contenders("/topics/held", 1);
    assert_eq!(fixture.run("find /topics --empty"), "/topics/empty\n");
    assert_eq!(fixture.run("find /topics --older-than 1h"), "");
    assert_eq!(
        fixture.run("find /topics --larger-than 8 --data b1"),
        "/topics/b/partitions/1/state\n"
    );
    fixture.fails("find / --name /topics/a", 2, "without a slash");
    fixture.fails("find /topics --delete", 2, "--older-than");
    fixture.fails("find /topics --older-than 30 --delete", 2, "unit");
    fixture.fails("find /topics --name * --delete", 1, "this deletes 13 nodes");
    fixture.fails("find /zookeeper --name * --delete --yes", 1, "cannot be deleted");
    assert_eq!(fixture.run("find / --name a --delete --dry-run"), "");

    let report = fixture.run("find /topics --name * --delete --yes --rate 50");
    assert!(report.starts_with("Deleted 13 nodes"), "{report}");
    assert_eq!(fixture.run("ls /topics"), "held\n");
    fixture.await_contenders("/topics/held", 1);
}

#[test]
fn find_spares_a_node_that_is_replaced_after_the_plan() {
    let fixture = Fixture::new();
    fixture.sh("for n in 1 2 3 4 5 6; do $OX create -p /q/$n; done");
    let mut find = fixture.spawn("out", "find /q --empty --delete --yes --rate 1");
    super::eventually(|| !fixture.run("ls /q").contains('1'));
    find.signal(nix::sys::signal::Signal::SIGSTOP);
    fixture.sh("$OX rm /q/6; $OX create /q/6; $OX create /q/5/child");
    find.signal(nix::sys::signal::Signal::SIGCONT);
    assert_eq!(find.exit_code(), Some(0));
    assert!(fixture.read("out").starts_with("Deleted 4 nodes, and spared 2"));
    assert_eq!(fixture.run("ls /q"), "5\n6\n");
}

#[test]
fn a_file_can_be_the_source_of_a_subtree() {
    let fixture = Fixture::new();
    fixture.sh("$OX create -p /app/same s; $OX create /app/value v; $OX create /app/gone");
    fixture.run("export /app app.jsonl");
    assert!(fixture.run("import /new/parent/app app.jsonl").starts_with("4 nodes created"));
    fixture.run("diff /app /new/parent/app");
    fixture.sh("$OX set /app/value w; $OX rm /app/gone; $OX create -p /app/extra/below");
    assert_eq!(
        fixture.run("import -f --prune --dry-run /app app.jsonl"),
        "+ /app/gone\n~ /app/value  data\n- /app/extra\n- /app/extra/below\n\
         Would create 1 nodes, overwrite 1, delete 2, keep 2 as they are, and leave out 0 ephemerals\n"
    );
    fixture.fails("diff /app --file app.jsonl", 1, "4 nodes differ");
    fixture.fails("diff /app app.jsonl", 2, "--file");
    fixture.fails("import -f --prune /app app.jsonl", 1, "DELETES 2 nodes");
    fixture.fails("import --prune --yes /app -", 1, "needs a file");
    fixture.run("import -f --prune --yes /app app.jsonl");
    fixture.run("diff /app --file app.jsonl");
    assert!(fixture.run("stat /app/same").contains("\nversion: 0\n"));
}

#[test]
fn a_copy_and_a_move_keep_kind_acl_and_counter() {
    let fixture = Fixture::new();
    fixture.sh("$OX create -p /a/jobs; $OX create -s /a/jobs/j-; $OX create -s /a/jobs/j-; \
         $OX rm /a/jobs/j-0000000001; $OX create --container /a/box; $OX create /a/box/item v; \
         $OX create /a/closed secret --acl world:anyone:ra");
    fixture.run("cp /a /x/b");
    fixture.fails("cp /a /x/b", 1, "exists");
    fixture.fails("mv /a /a/inside", 1, "lies inside");
    assert_eq!(fixture.run("mv /x/b /c"), "Moved 6 nodes to /c\n");
    assert_eq!(fixture.run("diff /a /c") + &fixture.run("ls /x"), "");
    assert_eq!(fixture.run("create -s /c/jobs/j-"), "/c/jobs/j-0000000002\n");
    assert_eq!(fixture.run("get /zookeeper/kind/c/box"), "container");
    fixture.run("acl set /c/box world:anyone:a");
    fixture.fails("get /zookeeper/kind/c/box", 1, "an ACL");

    let _lock = fixture.spawn("out", "lock /a/held -- sleep 600");
    fixture.await_contenders("/a/held", 1);
    fixture.fails("mv /a /d", 1, "is ephemeral");
    assert!(fixture.run("cp /a /d").ends_with("without 1 ephemeral\n"));
}

#[test]
fn cp_and_diff_reach_another_ensemble_without_the_login_of_the_first() {
    let (fixture, other) = (Fixture::new(), Fixture::new());
    fixture.sh(KAFKA);
    let script = format!(
        "export XDG_CONFIG_HOME=$PWD; $OX context add other --servers {} > /dev/null; \
         $OX cp /topics /topics --to-context other; $OX diff /topics --to-context other",
        other.server.connect_string()
    );
    assert_eq!(fixture.sh(&script), "Copied 13 nodes to /topics\n");
    other.run("create /private --acl auth::cdrwa --auth digest:a:b");
    let refused = "XDG_CONFIG_HOME=$PWD OXKEEPER_AUTH=digest:a:b \
                   $OX diff /topics /private --to-context other 2>&1 || true";
    assert!(fixture.sh(refused).contains("an ACL"));
}

#[test]
fn a_recursive_acl_may_close_or_open_the_nodes_that_it_lists() {
    let fixture = Fixture::new();
    fixture.sh(KAFKA);
    assert!(fixture.run("acl set -R /topics world:anyone:a --json").contains(r#""changed":13"#));
    fixture.fails("get /topics/b/partitions/1/state", 1, "an ACL");
    fixture.run("acl set -R /topics world:anyone:ra");
    let all = fixture.run("acl get -R /topics");
    assert_eq!(all.lines().filter(|line| line.ends_with(" world:anyone:ra")).count(), 13);
    fixture.fails("acl set /topics world:anyone:r --version 0", 3, "another version");
    fixture.fails("acl set -R / world:anyone:r", 1, "every node");
}

#[test]
fn edit_keeps_the_text_after_a_conflict() {
    let fixture = Fixture::new();
    fixture.run("set --create /host db1");
    let edit = |editor: &str| {
        fs::write(fixture.path("editor"), editor).unwrap();
        fixture.sh("VISUAL= EDITOR='sh editor' TMPDIR=$PWD $OX edit /host 2>&1 || echo exit $?")
    };
    assert_eq!(edit("echo db2 > $1") + &fixture.run("get /host"), "db2");
    assert!(edit("echo db3 > $1; exit 1").contains("nothing was changed"));
    let said = edit("echo mine > $1; $OX rm /host; $OX create /host x; $OX set /host theirs");
    assert!(said.ends_with("exit 3\n"), "{said}");
    let kept = said.split("kept in ").nth(1).unwrap().lines().next().unwrap();
    assert_eq!(fs::read_to_string(kept).unwrap() + &fixture.run("get /host"), "mine\ntheirs");
}

#[test]
fn rm_takes_several_paths_and_txn_applies_all_or_nothing() {
    let fixture = Fixture::new();
    let txn =
        |lines: &str| fixture.sh(&format!("printf '{lines}' | $OX txn 2> /dev/null || echo $?"));
    assert_eq!(txn(r"create /a\ncreate /a/b v\ncreate /c\ncreate /d\n"), "");
    assert_eq!(txn(r"delete /c\nset -v 7 /a/b w\n"), "3\n");
    fixture.fails("rm -r /a /typo", 1, "/typo does not exist");
    fixture.fails("rm /typo /d", 1, "/typo does not exist");
    assert_eq!(fixture.run("ls /"), "a\nc\nzookeeper\n");
    assert_eq!(fixture.run("rm -r /a /a/b /c") + &fixture.run("ls /"), "zookeeper\n");
}

#[test]
fn below_a_chroot_a_node_named_zookeeper_is_an_ordinary_one() {
    let fixture = Fixture::new();
    fixture.run("create -p /tenant/zookeeper/a");
    assert_eq!(fixture.sh("$OX export / --servers $OXKEEPER_SERVERS/tenant").lines().count(), 3);
    fixture.run("export /tenant all.jsonl");
    fixture.fails("import --yes / all.jsonl", 1, "below another path");
    fixture.run("export /tenant/zookeeper/a a.jsonl");
    fixture.fails("import --prune --yes /zookeeper/quota a.jsonl", 1, "belongs to the servers");
}

#[test]
fn an_import_leaves_no_acl_that_nobody_has_asked_for() {
    let fixture = Fixture::new();
    fixture.sh("$OX create /old v1 --acl world:anyone:ra");
    let record = r#"{"path":"","data":"v2","acl":["ip:10.0.0.1:r","world:anyone:a"]}"#;
    fs::write(fixture.path("closed.jsonl"), record).unwrap();
    fixture.fails("import -f /old closed.jsonl", 1, "an ACL");
    assert_eq!(fixture.run("acl get /old") + &fixture.run("get /old"), "world:anyone:ra\nv1");

    fixture.run("create /shared --acl auth::cdrwa,world:anyone:r --auth digest:bob:secret");
    assert!(fixture.sh("$OX export /shared masked.jsonl 2>&1").contains("lacks the digests"));
    fixture.fails("import /copy masked.jsonl", 1, "lacks a digest");
}

#[test]
fn a_move_that_may_not_delete_its_source_writes_nothing() {
    let fixture = Fixture::new();
    fixture.sh("$OX create -p /a/b/c; $OX acl set /a/b world:anyone:cra");
    for line in ["mv /a /new/a --dry-run", "mv /a /new/a"] {
        fixture.fails(line, 1, "needs DELETE on its parent");
    }
    assert_eq!(fixture.run("ls /"), "a\nzookeeper\n");
}

#[test]
fn edit_writes_the_largest_value_that_set_writes() {
    let fixture = Fixture::new();
    fixture.sh("head -c 1048540 /dev/zero | tr '\\0' x > large; $OX create /a");
    fixture.sh("VISUAL='cp large' TMPDIR=$PWD $OX edit /a; $OX get /a | cmp - large");
}
