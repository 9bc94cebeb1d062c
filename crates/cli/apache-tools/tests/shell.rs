//! What our shell has beyond zkCli's, against a real server. The rest is compared with the real
//! zkCli by `interop/zkcli`.

use std::io::Write;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use testkit::client::TIMEOUT;
use testkit::java::{ServerKind, ServerOptions, ox_binary, skip};
use testkit::process::{Error, ServerProcess};

/// A server and our shell on it.
struct Fixture(ServerProcess);

impl Fixture {
    /// `None` after saying why the test is skipped.
    fn new(test: &str) -> Option<Self> {
        let options = ServerOptions::new().property("zookeeper.extendedTypesEnabled", true);
        match options.start(ServerKind::Ox) {
            Ok(server) => Some(Fixture(server)),
            Err(why @ Error::PeerMissing { .. }) => {
                skip(test, &why);
                None
            }
            Err(other) => panic!("{other}"),
        }
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(ox_binary().unwrap());
        command.args(["cli", "-server", &self.0.connect_string()]).args(words);
        command
    }

    /// Runs a command that must work; what it prints.
    #[track_caller]
    fn run(&self, words: &[&str]) -> String {
        let output = self.command(words).output().unwrap();
        assert!(output.status.success(), "{words:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a command with an input.
    fn feed(&self, words: &[&str], input: impl AsRef<[u8]>) -> Output {
        let mut command = self.command(words);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_ref()).unwrap();
        child.wait_with_output().unwrap()
    }

    fn populate(&self) {
        let lines = "create /a one\ncreate /a/b\ncreate /a/b/c \"x y\" world:anyone:cdrwa,ip:::1:r\n\
                     create -e /a/e eph\ncreate /a/z\nset -b /a/z /wD+\nquit\n";
        assert!(self.feed(&[], lines).status.success());
    }
}

/// The newest whole snapshot.
fn snapshot(fixture: &Fixture) -> Option<(u64, String)> {
    let files = fixture.0.folder().join("data").join("version-2").read_dir().unwrap();
    let number = |path: String| {
        let zxid = path.rsplit_once("/snapshot.")?.1;
        Some((u64::from_str_radix(zxid, 16).ok()?, path))
    };
    files.filter_map(|file| number(file.unwrap().path().to_str().unwrap().to_owned())).max()
}

/// Starts the server again; the snapshot that it writes then.
fn new_snapshot(fixture: &mut Fixture) -> String {
    let before = snapshot(fixture);
    fixture.0.terminate(TIMEOUT).unwrap();
    fixture.0.start_again().unwrap();
    let end = Instant::now() + TIMEOUT;
    loop {
        match snapshot(fixture) {
            Some((zxid, path)) if before.as_ref().is_none_or(|(before, _)| zxid > *before) => {
                return path;
            }
            _ => assert!(Instant::now() < end, "no snapshot behind {before:?}"),
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Only a snapshot tells them from plain nodes.
#[test]
fn containers_and_ttls_come_from_a_snapshot_and_go_back() {
    let test = "containers_and_ttls_come_from_a_snapshot_and_go_back";
    let Some(mut fixture) = Fixture::new(test) else { return };
    let lines = "create /a\ncreate -c /a/box\ncreate -t 300000 /a/box/short x\nquit\n";
    assert!(fixture.feed(&[], lines).status.success());
    let snapshot = new_snapshot(&mut fixture);
    let export = fixture.run(&["export", "-s", &snapshot, "/a"]);
    let node = |kind: &str| format!(r#"{{"acl":["world:anyone:cdrwa"],{kind}}}"#);
    let lines = [
        node(r#""data":null,"path":"""#),
        node(r#""container":true,"data":null,"path":"/box""#),
        node(r#""data":"x","path":"/box/short","ttl":300000"#),
    ];
    assert_eq!(export, lines.join("\n") + "\n");
    assert!(fixture.feed(&["import", "/copy"], &export).status.success());
    let snapshot = new_snapshot(&mut fixture);
    assert_eq!(fixture.run(&["export", "-s", &snapshot, "/copy"]), export);
}

const EXPORT: &str = r#"{"acl":["world:anyone:cdrwa"],"data":"one","path":""}
{"acl":["world:anyone:cdrwa"],"data":null,"path":"/b"}
{"acl":["world:anyone:cdrwa","ip:::1:r"],"data":"x y","path":"/b/c"}
{"acl":["world:anyone:cdrwa"],"data":{"base64":"/wD+"},"path":"/z"}
"#;

#[test]
fn a_subtree_goes_to_a_file_and_back() {
    let Some(fixture) = Fixture::new("a_subtree_goes_to_a_file_and_back") else { return };
    fixture.populate();
    // The ephemeral child has gone, and has used up a number.
    let with_counter = EXPORT.replacen(r#""path":"""#, r#""path":"","sequence":3"#, 1);
    assert_eq!(fixture.run(&["export", "/a"]), with_counter);
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.jsonl");
    let file = file.to_str().unwrap();
    fixture.run(&["export", "/a", file]);
    fixture.run(&["import", "/copy", file]);
    assert_eq!(fixture.run(&["diff", "/copy", file]), "");
    let there = format!("{}/copy", fixture.0.connect_string());
    assert_eq!(fixture.run(&["diff", "/a", &there]), "");

    fixture.run(&["set", "/copy", "two"]);
    fixture.run(&["set", "/copy/b", "not null"]);
    fixture.run(&["setAcl", "/copy/b/c", "world:anyone:cdrwa"]);
    fixture.run(&["delete", "/copy/z"]);
    fixture.run(&["create", "/copy/new"]);
    let output = fixture.command(&["diff", "/a", &there]).output().unwrap();
    let text = "~ /  data\n~ /b  data\n~ /b/c  acl\n+ /new\n- /z\n";
    assert_eq!(String::from_utf8_lossy(&output.stdout), text);
    assert_eq!(String::from_utf8_lossy(&output.stderr), "5 nodes differ\n");
    assert_eq!(output.status.code(), Some(1));

    let output = fixture.feed(&["--json", "import", "/copy"], EXPORT);
    let text = r#"{"created":1,"ephemerals":0,"kept":3,"overwritten":0}"#;
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim_end(), text);
    fixture.run(&["import", "-f", "/copy", file]);
    fixture.run(&["delete", "/copy/new"]);
    assert_eq!(fixture.run(&["diff", "/copy", file]), "");
}

/// The number that the next sequential child of a node gets.
fn next_number(fixture: &Fixture, parent: &str) -> u32 {
    let answer = fixture.run(&["--json", "create", "-s", &format!("{parent}/n-")]);
    answer.rsplit('-').next().unwrap().trim_end_matches(['"', '}', '\n']).parse().unwrap()
}

#[test]
fn sequence_counters_are_exported_and_imported() {
    let Some(mut fixture) = Fixture::new("sequence_counters_are_exported_and_imported") else {
        return;
    };
    let lines = "create /a\ncreate /a/q\ncreate -s /a/q/n-\ncreate -s /a/q/n-\ncreate -s /a/q/n-\n\
                 delete /a/q/n-0000000000\ndelete /a/q/n-0000000002\n\
                 create /a/empty\ncreate -s /a/empty/n-\ndelete /a/empty/n-0000000000\n";
    assert!(fixture.feed(&[], lines).status.success());
    let export = fixture.run(&["export", "/a"]);
    let snapshot = new_snapshot(&mut fixture);
    assert_eq!(fixture.run(&["export", "-s", &snapshot, "/a"]), export);
    // The second import changes nothing.
    for _ in 0..2 {
        assert!(fixture.feed(&["import", "/copy"], &export).status.success());
        assert_eq!(fixture.run(&["export", "/copy"]), export);
    }
    assert_eq!(next_number(&fixture, "/copy/q"), 3);
    assert_eq!(next_number(&fixture, "/copy/empty"), 1);
}

#[test]
fn a_counter_that_cannot_be_restored_is_named() {
    let Some(fixture) = Fixture::new("a_counter_that_cannot_be_restored_is_named") else { return };
    let node = |path: &str, perms: &str, counter: i32| {
        format!(
            r#"{{"acl":["world:anyone:{perms}"],"data":null,"path":"{path}","sequence":{counter}}}"#
        )
    };
    let mut lines =
        vec![node("", "cdrwa", 5000), node("/closed", "r", 9), node("/huge", "cdrwa", i32::MAX)];
    lines.extend((0..300).map(|number| node(&format!("/p{number}"), "cdrwa", 2)));
    let output = fixture.feed(&["import", "-n", "10", "/a"], lines.join("\n"));
    let said = String::from_utf8_lossy(&output.stderr);
    let warnings: Vec<_> = said.lines().filter(|line| line.contains("sequence counter")).collect();
    assert!(output.status.code() == Some(1) && warnings.len() == 3, "{said}");
    for (path, cure) in [("/a ", "-n 4698"), ("/a/closed ", "ACL"), ("/a/huge ", "-n 2147483647")] {
        assert!(warnings.iter().any(|line| line.contains(path) && line.contains(cure)), "{said}");
    }
    assert!(fixture.feed(&["import", "-n", "0", "/b"], lines.join("\n")).status.success());
    lines.drain(1..3);
    assert!(fixture.feed(&["import", "-n", "4700", "/a"], lines.join("\n")).status.success());
    assert_eq!(["/a", "/a/p0", "/a/p299"].map(|path| next_number(&fixture, path)), [5000, 2, 2]);
}

/// A text as Unix, Windows editors and PowerShell save it.
fn as_saved(text: &str) -> [Vec<u8>; 3] {
    let windows = format!("\u{feff}{}", text.replace('\n', " \r\n \t\r\n\r\n"));
    let utf16 = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    [text.trim_end().into(), windows.into(), utf16]
}

#[test]
fn an_export_without_counters_goes_on_after_its_highest_names() {
    let test = "an_export_without_counters_goes_on_after_its_highest_names";
    let Some(fixture) = Fixture::new(test) else { return };
    for (copy, bytes) in as_saved(include_str!("fixtures/export-format-1.jsonl")).iter().enumerate()
    {
        let output = fixture.feed(&["import", &format!("/{copy}")], bytes);
        assert!(output.status.success(), "{output:?}");
        assert!(fixture.run(&["get", &format!("/{copy}/queue")]).ends_with("队列\n"));
        assert_eq!(next_number(&fixture, &format!("/{copy}/queue")), 3);
        assert_eq!(next_number(&fixture, &format!("/{copy}/locks")), 5);
    }
}

#[test]
fn an_export_of_format_2_keeps_its_counters() {
    let Some(fixture) = Fixture::new("an_export_of_format_2_keeps_its_counters") else { return };
    let output = fixture.feed(&["import", "/a"], include_str!("fixtures/export-format-2.jsonl"));
    assert!(output.status.success(), "{output:?}");
    assert!(fixture.run(&["get", "/a/queue"]).ends_with("队列\n"));
    assert_eq!(next_number(&fixture, "/a/queue"), 3);
}

#[test]
fn piped_commands_are_read_however_they_were_saved() {
    let Some(fixture) = Fixture::new("piped_commands_are_read_however_they_were_saved") else {
        return;
    };
    for bytes in as_saved("create /a 数据\nget /a\ndelete /a\n") {
        let output = fixture.feed(&[], bytes);
        assert_eq!(String::from_utf8_lossy(&output.stderr), "Created /a\n");
        assert!(String::from_utf8_lossy(&output.stdout).contains("\n数据\n"), "{output:?}");
    }
}

#[test]
fn an_import_names_the_invalid_line() {
    let Some(fixture) = Fixture::new("an_import_names_the_invalid_line") else { return };
    let output = fixture.feed(&["import", "/a"], EXPORT.to_owned() + "nonsense\n");
    let text = "4 nodes created, 0 overwritten, 0 kept as they were, 0 ephemerals left out\n\
                standard input, line 5: not a valid export record\n";
    assert_eq!(String::from_utf8_lossy(&output.stderr), text);
    assert_eq!(output.status.code(), Some(1));
    // The lines of a shell are not the import's.
    let output = fixture.feed(&[], "import /b\nget /a\nquit\n");
    let text = "import needs a file, or an export on standard input\n";
    assert_eq!(String::from_utf8_lossy(&output.stderr), text);
    assert!(String::from_utf8_lossy(&output.stdout).contains("one"), "{output:?}");
}

#[test]
fn a_subtree_is_drawn_and_searched() {
    let Some(fixture) = Fixture::new("a_subtree_is_drawn_and_searched") else { return };
    fixture.feed(&["import", "/a"], EXPORT);
    let drawn = "/a  3 B\n├── b\n│   └── c  3 B\n└── z  3 B\n";
    assert_eq!(fixture.run(&["tree", "/a"]), drawn);
    assert_eq!(fixture.run(&["tree", "-L", "1", "/a"]), "/a  3 B\n├── b\n└── z  3 B\n");
    assert_eq!(fixture.run(&["find", "/", "-name", "?", "-data", "x"]), "/a/b/c\n");
    assert_eq!(fixture.run(&["find", "/", "-e"]), "");
}

#[test]
fn json_answers_stand_alone() {
    let Some(fixture) = Fixture::new("json_answers_stand_alone") else { return };
    assert_eq!(fixture.run(&["--json", "create", "/a", "x"]), "{\"created\":\"/a\"}\n");
    let answer: serde_json::Value =
        serde_json::from_str(&fixture.run(&["--json", "get", "/a"])).unwrap();
    assert_eq!((&answer["data"], &answer["stat"]["dataLength"]), (&"x".into(), &1.into()));
    let output = fixture.command(&["--json", "get", "/none"]).output().unwrap();
    let error = r#"{"code":"no_node","message":"Node does not exist: /none","path":"/none"}"#;
    assert_eq!(String::from_utf8_lossy(&output.stderr).trim_end(), error);
    assert_eq!((output.status.code(), output.stdout.len()), (Some(1), 0));
}

#[test]
fn top_shows_every_server_that_was_named() {
    let Some(fixture) = Fixture::new("top_shows_every_server_that_was_named") else { return };
    let servers = format!("{},127.0.0.1:1", fixture.0.connect_string());
    let mut command = Command::new(ox_binary().unwrap());
    let output = command.args(["cli", "-server", &servers, "top", "-n", "1"]).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[0].starts_with("SERVER "), "{text}");
    assert!(lines[1].contains("standalone"), "{text}");
    assert!(lines[2].contains("no answer"), "{text}");
}

#[test]
fn data_comes_from_files_and_goes_out_raw() {
    let Some(fixture) = Fixture::new("data_comes_from_files_and_goes_out_raw") else { return };
    let binary = b"\xff\0line\r\n\n";
    assert!(fixture.feed(&["create", "-p", "--file", "-", "/a/b/c"], binary).status.success());
    assert_eq!(fixture.command(&["get", "--raw", "/a/b/c"]).output().unwrap().stdout, binary);
    assert_eq!(fixture.run(&["get", "/a/b", "--raw"]), "");
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "aGVs\nbG8=\n").unwrap();
    fixture.run(&["set", "-b", "/a", "--file", file.path().to_str().unwrap()]);
    assert_eq!(fixture.run(&["get", "--raw", "/a"]), "hello");
    for words in [&["set", "/a", "x", "--file", "-"][..], &["get", "--raw", "/none"]] {
        assert_eq!(fixture.feed(words, "").status.code(), Some(1), "{words:?}");
    }
}

#[test]
fn a_multi_applies_all_lines_or_none() {
    let Some(fixture) = Fixture::new("a_multi_applies_all_lines_or_none") else { return };
    let lines = "# setup\ncreate /a 'x y'\n\ncreate /b\nset -v 0 /b z\ncheck -v 1 /b\n";
    for saved in as_saved(lines) {
        assert!(fixture.feed(&["multi"], saved).status.success());
        assert_eq!(fixture.run(&["get", "--raw", "/a"]), "x y");
        assert!(fixture.feed(&["multi", "-"], "delete /a\ndelete -v 1 /b\n").status.success());
    }
    for (last, message) in [
        ("delete /none", "line 2: Node does not exist: /none"),
        ("ls /", "line 2: 'ls' is not create"),
        ("set /a two words", "line 2: wrong number of arguments"),
    ] {
        let output = fixture.feed(&["multi"], format!("create /a\n{last}\n"));
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{output:?}");
        assert_eq!(output.status.code(), Some(1));
        assert!(fixture.run(&["ls", "/"]).ends_with("[zookeeper]\n"));
    }
}

#[test]
fn a_script_stops_at_a_typo_with_fail_fast() {
    let Some(fixture) = Fixture::new("a_script_stops_at_a_typo_with_fail_fast") else { return };
    let output = fixture.feed(&["--fail-fast"], "create /a\ncraete /b\ncreate /c\n");
    let expected = "Created /a\nDid you mean 'create'? 'help' lists all commands.\n\
                    Command not found: Command not found craete\n";
    assert_eq!(String::from_utf8_lossy(&output.stderr), expected);
    assert_eq!(output.status.code(), Some(127));
    let output = fixture.feed(&["--fail-fast"], "setquota -n 0 /a\ncreate /c\n");
    assert_eq!(output.status.code(), Some(1));
    assert!(fixture.run(&["ls", "/"]).ends_with("[a, zookeeper]\n"));
}

#[test]
fn ls_reads_in_pages() {
    let Some(shell) = Fixture::new("ls_reads_in_pages") else { return };
    assert!(
        shell
            .feed(&["multi"], "create /p\ncreate /p/c\ncreate /p/a\ncreate /p/b\n")
            .status
            .success()
    );
    assert!(shell.run(&["ls", "--page-size", "2", "/p"]).ends_with("[a, b, c]\n"));
    let refused = shell.feed(&["ls", "--page-size", "0", "/p"], "");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("--page-size must be a number"));
}

#[test]
fn a_failed_export_or_a_bad_import_changes_nothing() {
    let Some(fixture) = Fixture::new("a_failed_export_or_a_bad_import_changes_nothing") else {
        return;
    };
    fixture.populate();
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("a.jsonl");
    let file = path.to_str().unwrap();
    let fails = |words: &[&str], message: &str| {
        let output = fixture.feed(words, "");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(1) && said.contains(message), "{words:?}: {said}");
    };
    fixture.run(&["export", "/a", file]);
    let export = std::fs::read_to_string(file).unwrap();
    fails(&["export", "/typo", file], "does not exist");
    fails(&["export", "/a", file, "surplus"], "path [file]");
    fails(&["export", "-s", file, "/a", file], "would overwrite the snapshot");
    assert_eq!(std::fs::read_to_string(file).unwrap(), export);
    assert_eq!(dir.path().read_dir().unwrap().count(), 1);

    let plan = fixture.run(&["--json", "import", "-f", "--dry-run", "/a/b", file]);
    assert!(plan.contains(r#""created":3"#) && plan.contains(r#""overwritten":1"#), "{plan}");
    let sibling = r#"{"acl":["world:anyone:r"],"data":null,"path":"x"}"#;
    for (content, message) in [
        (export[..export.len() - 9].to_owned(), "not a valid export record"),
        (export.clone() + sibling, "invalid path"),
        (String::new(), "no records"),
    ] {
        std::fs::write(file, content).unwrap();
        fails(&["import", "/copy", file], message);
    }
    fails(&["import", "/copy"], "no records");
    assert_eq!(fixture.run(&["--json", "find", "/", "-name", "copy*"]), "");
    assert!(fixture.run(&["ls", "/a/b"]).ends_with("[c]\n"));
}

#[test]
#[cfg(target_os = "linux")]
fn lost_output_neither_cuts_a_write_short_nor_passes_for_a_result() {
    let Some(fixture) = Fixture::new("lost_output") else { return };
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut create = fixture.command(&["create", "/a", "written"]);
    assert!(create.stdout(writer).output().unwrap().status.success());
    assert_eq!(fixture.run(&["get", "--raw", "/a"]), "written");
    for words in [&["--json", "get", "/a"][..], &["find", "/a"], &["export", "/a"]] {
        let full = std::fs::File::create("/dev/full").unwrap();
        let output = fixture.command(words).stdout(full).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{words:?}");
    }
}

#[test]
#[cfg(unix)]
fn an_export_follows_a_link_to_a_new_file() {
    let Some(fixture) = Fixture::new("an_export_follows_a_link_to_a_new_file") else { return };
    let dir = tempfile::tempdir().unwrap();
    let link = dir.path().join("latest");
    std::os::unix::fs::symlink("a.jsonl", &link).unwrap();
    fixture.run(&["export", "/", link.to_str().unwrap()]);
    assert!(link.is_symlink() && dir.path().join("a.jsonl").is_file());
}
