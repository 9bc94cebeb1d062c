use std::path::Path;

use config::JavaCommand;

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
        let JavaCommand { options: flags, application, .. } =
            JavaCommand::parse(args, Path::new("."));
        if flags.iter().any(|flag| flag == "-version") {
            return Some(CommandLine::Version);
        }
        let mut args = application.iter().map(|arg| arg.to_string_lossy().into_owned());
        let class = args.next().filter(|arg| is_class(arg))?;
        Some(CommandLine::Class { flags, class, args: args.collect() })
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
