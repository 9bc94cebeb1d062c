//! Startup warnings and notices.

use super::common::{Server, loaded};

/// The notes of a file after its `dataDir` line, without the file's own path.
fn notes(text: &str, words: &[&str]) -> Vec<String> {
    let server = Server::new();
    let config = loaded(server.load_raw(&format!("dataDir=%\n{text}"), words));
    let path = server.path("zoo.cfg").display().to_string();
    config.notes.iter().map(|note| note.to_string().replace(&path, "zoo.cfg")).collect()
}

#[test]
fn an_unknown_key_is_a_property_and_is_reported_once() {
    assert_eq!(
        notes("snapCuont=5", &[]),
        ["zoo.cfg line 2: unknown setting snapCuont has no effect. Did you mean snapCount?"]
    );
    assert_eq!(
        notes("entirely.else=5", &[]),
        ["zoo.cfg line 2: unknown setting entirely.else has no effect"]
    );
    let config = loaded(Server::new().load("entirely.else=5"));
    assert_eq!(config.properties.value("zookeeper.entirely.else"), Some("5"));
}

#[test]
fn an_unknown_zookeeper_property_is_reported() {
    assert_eq!(
        notes("", &["-Dzookeeper.snapCuont=5", "-Dmy.program=x"]),
        ["command line: unknown setting zookeeper.snapCuont has no effect. Did you mean \
         zookeeper.snapCount?"]
    );
}

#[test]
fn a_word_in_the_flags_that_is_no_option_is_refused() {
    let refusal = |flags| {
        let properties = config::SystemProperties::new(Some(flags), None, ["server", "zoo.cfg"]);
        properties.unreadable_options().map(|(_, reason)| reason.to_owned())
    };
    for flags in ["-Xmx1g cat: /etc/flags: No such file or directory", "-Da.password=one two"] {
        let reason = refusal(flags).unwrap();
        assert!(reason.starts_with("word 2 is no option"), "{reason}");
    }
    assert_eq!(refusal("-cp a:b --add-opens x/y=z -Da=\"b c\" \"\""), None);
}

#[test]
fn a_stray_word_is_refused_only_where_it_stops_java() {
    let is_refused = |name: &str, options: &[String]| {
        let variable = |asked: &str| (asked == name).then(|| "-Da=b c".to_owned());
        config::SystemProperties::of_server(variable, options).unreadable_options().is_some()
    };
    let lenient = ["-XX:+IgnoreUnrecognizedVMOptions".to_owned()];
    for (name, by_default, if_lenient) in [
        ("JVMFLAGS", true, true),
        ("JDK_JAVA_OPTIONS", true, true),
        ("JAVA_TOOL_OPTIONS", true, false),
        ("_JAVA_OPTIONS", true, false),
        ("IBM_JAVA_OPTIONS", false, false),
        ("OPENJ9_JAVA_OPTIONS", false, false),
    ] {
        assert_eq!(is_refused(name, &[]), by_default, "{name}");
        assert_eq!(is_refused(name, &lenient), if_lenient, "{name}");
    }
    let strict_again = [lenient[0].clone(), lenient[0].replace('+', "-")];
    assert!(is_refused("JAVA_TOOL_OPTIONS", &strict_again));
}

/// The expected results are those of OpenJDK 17.
#[test]
fn a_broken_option_is_refused_only_where_it_stops_java() {
    let is_refused = |name: &str, option: &str| {
        let text = format!("-XX:+IgnoreUnrecognizedVMOptions {option}");
        let variable = |asked: &str| (asked == name).then(|| text.clone());
        config::SystemProperties::of_server(variable, &[]).unreadable_options().is_some()
    };
    for (name, refused) in [
        ("JDK_JAVA_OPTIONS", [true, true, true]),
        ("JAVA_TOOL_OPTIONS", [false, true, true]),
        ("_JAVA_OPTIONS", [false, true, true]),
        ("IBM_JAVA_OPTIONS", [false, false, false]),
        ("OPENJ9_JAVA_OPTIONS", [false, false, false]),
    ] {
        let options = ["@/missing/flags", "-XX:VMOptionsFile=/missing/flags", "-Da='b"];
        assert_eq!(options.map(|option| is_refused(name, option)), refused, "{name}");
    }
}

#[test]
fn options_count_where_java_applies_them() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("options");
    std::fs::write(&file, "-Da=b").unwrap();
    let of_file = format!("-XX:+IgnoreUnrecognizedVMOptions @{}", file.display());
    for (name, text, value) in [
        ("JDK_JAVA_OPTIONS", of_file.as_str(), Some("b")),
        ("JAVA_TOOL_OPTIONS", &of_file, None),
        ("OPENJ9_JAVA_OPTIONS", "-Dc=it's -Da=b", Some("b")),
    ] {
        let variable = |asked: &str| (asked == name).then(|| text.to_owned());
        assert_eq!(config::SystemProperties::of_server(variable, &[]).value("a"), value, "{name}");
    }
}

#[test]
fn a_stray_word_in_an_options_file_is_judged_as_the_jvm_does() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("options");
    std::fs::write(&file, "-Da=b c").unwrap();
    let refusal = |other: &str| {
        let flags = format!("-XX:VMOptionsFile={} {other}", file.display());
        let properties = config::SystemProperties::new(None, Some(&flags), []);
        properties.unreadable_options().map(|(_, reason)| reason.to_owned())
    };
    assert!(refusal("").unwrap().starts_with(&format!("word 2 of {file:?} is no option")));
    assert_eq!(refusal("-XX:+IgnoreUnrecognizedVMOptions"), None);
}

#[test]
fn a_misplaced_setting_is_reported_with_its_right_place() {
    assert_eq!(
        notes("jute.maxbuffer=99", &[]),
        ["zoo.cfg line 2: jute.maxbuffer has no effect here. Put -Djute.maxbuffer=99 into \
         SERVER_JVMFLAGS"]
    );
    assert_eq!(
        notes("zookeeper.snapCount=5", &[]),
        [
            "zoo.cfg line 2: zookeeper.snapCount has no effect here. In the file, write it as snapCount"
        ]
    );
    assert_eq!(
        notes("", &["-Dzookeeper.tickTime=5"]),
        ["command line: zookeeper.tickTime has no effect here. It belongs in the configuration \
         file, as tickTime"]
    );
    assert_eq!(
        notes("", &["-DsnapCount=5"]),
        ["command line: snapCount has no effect here. Write -Dzookeeper.snapCount"]
    );
}

#[test]
fn jvm_flags_are_information_and_the_rest_warns() {
    let config = loaded(Server::new().load_with(&["-Xmx1g", "-Dzookeeper.x=1"]));
    assert_eq!(config.infos(), ["command line: -Xmx1g is ignored: JVM only"]);
    assert_eq!(config.warnings(), ["command line: unknown setting zookeeper.x has no effect"]);
}

#[test]
fn a_malformed_lenient_value_is_reported_with_the_effective_one() {
    assert_eq!(
        notes("snapCount=many", &[]),
        ["zoo.cfg line 2: snapCount=many is not a whole number, so the default 100000 is used"]
    );
    assert_eq!(
        notes("digest.enabled=yes", &[]),
        ["zoo.cfg line 2: digest.enabled=yes must be true or false, so false is used"]
    );
    for key in ["ssl.quorum.hostnameVerification", "ssl.quorum.clientHostnameVerification"] {
        let notes = notes(&format!("{key}=yes"), &[]).concat();
        assert!(notes.contains("is not true or false, so the default true is used"), "{notes}");
    }
}

#[test]
fn relative_paths_are_reported_unless_they_begin_with_a_dot() {
    let told = |text: &str| {
        let config = loaded(Server::new().load_raw(text, &[]));
        config.notes.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert_eq!(
        told("dataDir=data\ndataLogDir=./log"),
        ["data is relative. Prepend ./ to indicate that you're sure!"]
    );
}
