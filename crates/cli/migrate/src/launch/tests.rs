use super::*;

const MAIN: &str = "org.apache.zookeeper.server.quorum.QuorumPeerMain";

/// Java in a directory with the options files `arguments`, `nested`, `options` and `whole`.
fn java(line: &str, variables: &[&str]) -> Launch {
    Launch {
        program: "/usr/bin/java".into(),
        arguments: format!("java {line}").split(' ').map(Into::into).collect(),
        variables: variables.iter().map(Into::into).collect(),
        directory: Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/java"),
        user: User { uid: 0, gid: 0, groups: Vec::new() },
        umask: None,
        open_files_max: None,
        output: None,
        pid_file: None,
    }
}

#[track_caller]
fn assert_both_have(java: &Launch, value: Option<&str>) {
    for launch in [java, &java.for_oxkeeper().unwrap()] {
        assert_eq!(launch.properties().value("zookeeper.x"), value, "{:?}", launch.arguments);
    }
}

#[test]
fn a_flag_behind_an_option_with_a_value_is_kept() {
    for option in
        ["-cp", "-classpath", "--class-path", "-p", "--add-opens", "--patch-module", "--future"]
    {
        let line = format!("{option} value -Dzookeeper.x=1 {MAIN} zoo.cfg");
        assert_both_have(&java(&line, &[]), Some("1"));
    }
}

#[test]
fn options_files_count_at_their_place() {
    for (flags, value) in [
        ("-Dzookeeper.x=1 @arguments", "arguments"),
        ("@arguments -Dzookeeper.x=1", "1"),
        ("-cp a -XX:VMOptionsFile=options", "options"),
        ("@arguments -Dzookeeper.x=a'b\"c", "a'b\"c"),
        ("@nested", "options"),
    ] {
        assert_both_have(&java(&format!("{flags} {MAIN} zoo.cfg"), &[]), Some(value));
    }
}

#[test]
fn an_argument_file_may_hold_the_whole_command_and_its_flags_stay_private() {
    let java = java("@whole", &[]);
    assert_both_have(&java, Some("whole"));
    assert_eq!(java.for_oxkeeper().unwrap().arguments[3..], [MAIN, "zoo.cfg"]);
}

#[test]
fn only_the_variables_that_java_reads_count() {
    for (variable, value) in [
        ("JDK_JAVA_OPTIONS=@arguments", Some("arguments")),
        ("JAVA_TOOL_OPTIONS=-Dzookeeper.x=1", Some("1")),
        ("_JAVA_OPTIONS=-Dzookeeper.x=1", Some("1")),
        ("SERVER_JVMFLAGS=-Dzookeeper.x=1", None),
    ] {
        assert_both_have(&java(&format!("{MAIN} zoo.cfg"), &[variable]), value);
    }
}

#[test]
fn an_argument_file_that_cannot_be_read_again_is_reported() {
    for file in ["missing", "/dev/null"] {
        let own = java(&format!("@{file} {MAIN} zoo.cfg"), &[]).for_oxkeeper().unwrap();
        assert!(own.properties().unreadable_options().unwrap().1.contains(file));
    }
}

#[test]
fn the_flags_of_an_argument_file_outlast_it() {
    let mut own = java("@whole", &["_JAVA_OPTIONS=-Dzookeeper.y=1"]).for_oxkeeper().unwrap();
    own.directory.push("gone");
    assert_eq!(own.properties().value("zookeeper.x"), Some("whole"));
    assert_eq!(own.properties().value("zookeeper.y"), Some("1"));
}
