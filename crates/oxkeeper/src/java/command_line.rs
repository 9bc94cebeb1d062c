/// The flags of `java` whose value is the next argument.
const WITH_VALUE: [&str; 14] = [
    "-cp",
    "-classpath",
    "--class-path",
    "-p",
    "--module-path",
    "--upgrade-module-path",
    "--add-exports",
    "--add-modules",
    "--add-opens",
    "--add-reads",
    "--enable-native-access",
    "--limit-modules",
    "--patch-module",
    "--source",
];

/// A command line that was written for `java`.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum CommandLine {
    /// `java [flags] CLASS [args]`
    Class {
        /// The flags before the class, without the class path and the like.
        flags: Vec<String>,
        class: String,
        args: Vec<String>,
    },
    /// `java [flags] -version`, as start scripts ask to choose their flags.
    Version,
}

impl CommandLine {
    /// `None` for a native `oxkeeper` command line.
    pub(super) fn parse(args: impl IntoIterator<Item = String>) -> Option<Self> {
        let mut flags = Vec::new();
        let mut args = args.into_iter();
        while let Some(arg) = args.next() {
            if WITH_VALUE.contains(&arg.as_str()) {
                args.next();
            } else if arg == "-version" {
                return Some(CommandLine::Version);
            } else if arg.starts_with('-') {
                flags.push(arg);
            } else {
                return is_class(&arg).then(|| CommandLine::Class {
                    flags,
                    class: arg,
                    args: args.collect(),
                });
            }
        }
        None
    }
}

/// Whether an argument is a qualified class name such as `org.example.Main`. Configuration file
/// names do not have that form.
fn is_class(arg: &str) -> bool {
    let is_name = |name: &str| {
        name.starts_with(|first: char| first.is_alphabetic() || first == '_')
            && name.chars().all(|letter| letter.is_alphanumeric() || "_$".contains(letter))
    };
    let name = arg.rsplit('.').next().unwrap_or_default();
    arg.split('.').count() > 2
        && arg.split('.').all(is_name)
        && name.starts_with(char::is_uppercase)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Option<CommandLine> {
        CommandLine::parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn a_java_command_line_names_a_class() {
        let line = "-Xmx1G -Dzookeeper.x=y -cp /lib/*:conf --add-opens java.base/java.lang=ALL-UNNAMED \
                    org.apache.zookeeper.server.quorum.QuorumPeerMain conf/zoo.cfg";
        let Some(CommandLine::Class { flags, class, args }) = parse(line) else { panic!("{line}") };
        assert_eq!(flags, ["-Xmx1G", "-Dzookeeper.x=y"]);
        assert_eq!(class, "org.apache.zookeeper.server.quorum.QuorumPeerMain");
        assert_eq!(args, ["conf/zoo.cfg"]);
        assert_eq!(parse("-d64 -version"), Some(CommandLine::Version));
    }

    #[test]
    fn native_command_lines_are_not_matched() {
        for line in [
            "",
            "--version",
            "server -Dx=y org.apache.zookeeper.Version",
            "zoo.cfg",
            "my.zoo.cfg",
            "conf/org.apache.Zoo",
            "2181 /data",
            "cli -version",
        ] {
            assert_eq!(parse(line), None, "{line}");
        }
    }
}
