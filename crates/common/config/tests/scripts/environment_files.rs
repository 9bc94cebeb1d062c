//! `zookeeper-env.sh` and `java.env` may hold the flags that require a login.

use std::fs;

use super::{Prefix, Run};

/// The run of the script, and whether it has started the program.
fn start(prefix: &Prefix, script: &str, command: &str) -> (Run, bool) {
    prefix.mood("refuse");
    let _ = fs::remove_file(prefix.path("lib/calls"));
    (prefix.run(script, &[command]), prefix.path("lib/calls").exists())
}

#[test]
fn a_file_that_fails_stops_the_start_and_no_other_command() {
    for lines in [
        "SERVER_JVMFLAGS=\"-Da=1",
        "if true; then",
        "SERVER_JVMFLAGS=-Da=1 -Db=2",
        "SERVER_JVMFLAGS = -Da=1",
        "SERVER_JVMFLAGS=${A!b}",
        ". /missing/flags",
        "export JAVA_HOME=/usr; . /missing/flags",
        "[ -z \"$A\" ] && SERVER_JVMFLAGS=$(LC_ALL=C cat /missing/flags | xargs)",
        ". /missing/flags; export JAVA_HOME=/usr",
        "SERVER_JVMFLAGS=$(cat /missing/flags)",
        "SERVER_JVMFLAGS=$(LC_ALL=C cat /missing/flags | xargs)",
        "SERVER_JVMFLAGS=$(sh -c /missing/vault | head -1)",
        "export JAVA_HOME=/usr SERVER_JVMFLAGS=$(cat /missing/flags)",
        "export JAVA_HOME=/usr\nwhile read -r flag; do A=$flag; done < /missing/flags",
        "export SERVER_JVMFLAGS=\"$(cat /missing/flags)\"",
        "export SERVER_JVMFLAGS=\"$(< /missing/flags)\"",
        "SERVER_JVMFLAGS=$(cat /missing/flags) && export SERVER_JVMFLAGS",
        ". /missing/flags\necho loaded > /dev/stderr",
        "[ -r /missing/flags ] || return 1",
        "false",
    ] {
        for (name, end) in [("java.env", "\n"), ("zookeeper-env.sh", "\r\n")] {
            let prefix = Prefix::new();
            fs::write(prefix.path("conf").join(name), format!("{lines}{end}LAST=1{end}")).unwrap();
            for (script, command) in [("zkServer.sh", "start-foreground"), ("oxkeeper", "server")] {
                let (run, is_started) = start(&prefix, script, command);
                let reason = format!("{name} may hold security settings");
                assert!(!is_started && run.stderr.contains(&reason), "{lines}: {}", run.stderr);
            }
            assert!(start(&prefix, "zkServer.sh", "version").1, "{lines}");
        }
    }
}

#[test]
fn a_file_that_ends_the_script_keeps_its_message() {
    for lines in ["echo 'no secret' >&2; exit 1", "A=${SECRET:?no secret}"] {
        let prefix = Prefix::new();
        fs::write(prefix.path("conf/java.env"), lines).unwrap();
        let (run, is_started) = start(&prefix, "zkServer.sh", "start-foreground");
        assert!(!is_started && run.stderr.contains("no secret"), "{lines}: {}", run.stderr);
    }
}

#[test]
fn a_file_that_cannot_be_read_stops_the_start() {
    let makers: [fn(&std::path::Path); 3] = [
        |path| std::os::unix::fs::symlink("missing", path).unwrap(),
        |path| fs::create_dir(path).unwrap(),
        |path| fs::write(path, "#".repeat(2 << 20)).unwrap(),
    ];
    for make in makers {
        let prefix = Prefix::new();
        make(&prefix.path("conf/java.env"));
        let (run, is_started) = start(&prefix, "zkServer.sh", "start-foreground");
        assert!(!is_started && run.stderr.contains("cannot be read"), "{}", run.stderr);
    }
}

#[test]
fn a_harmless_file_starts() {
    for last in [
        "[ -f /missing/flags ] && . /missing/flags",
        "grep -q a /dev/null && A=1",
        "add() { [ -n \"$1\" ] && A=$1; }; add",
        "has() { return 1; }; if has; then A=1; fi",
        "A=$([ -f /missing/flags ] && echo 1)",
        "[ -n \"$A\" ] || return",
        ". /missing/flags 2> /dev/null || true",
        "echo 'Note: 2 flags' >&2",
        "export JAVA_HOME=$(dirname $(readlink -f $(which missing-java)))",
        "if grep -q a /missing/release; then A=1; fi",
        "A=$(cat /missing/limit || echo 1)",
        "JAVA_VERSION=$(grep JAVA /missing/release | cut -d= -f2)",
        "[ -z \"$A\" ] && ulimit -n never",
        "export LC_ALL=xx_XX.missing",
        "declare -x SERVER_JVMFLAGS=-Da=1",
        "for home in `ls -d /missing/jdk* 2>/dev/null`; do A=$home; done",
        "A=$(command -v missing-tool)",
        "if [ $UNSET = true ]; then A=1; fi",
        "read -r A < /dev/null",
        "{ A=$(missing-tool); } 2> /dev/null || true",
        "set -x; A=$(grep a /dev/null | xargs); set +x",
        "[ -n \"$A\" ] || JAVA_HOME=$(/missing/java_home)",
        "grep -q a /missing/release && A=1\nB=$(echo a | grep a | cut -c1)",
        "A=$(cat /missing/limit || echo 1)\nB=$(cat /dev/null | grep a | cut -c1)",
        "ulimit -n never",
    ] {
        for end in ["\n", "\r\n"] {
            let prefix = Prefix::new();
            let lines = format!("SERVER_JVMFLAGS=-Da=1{end}{last}{end}");
            fs::write(prefix.path("conf/java.env"), lines).unwrap();
            let (run, _) = start(&prefix, "zkServer.sh", "start-foreground");
            assert_eq!(run.stdout, "SERVER_JVMFLAGS=-Da=1\n", "{last}: {}", run.stderr);
        }
    }
}
