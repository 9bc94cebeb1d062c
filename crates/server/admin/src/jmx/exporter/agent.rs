//! Parses the agent's flag, `-javaagent:JAR=[HOST:]PORT:RULES.yml`.

use std::fs;
use std::path::{Path, PathBuf};

use super::Error;

/// A larger jar is not searched. Every release of the agent is far smaller.
const JAR_MAX_BYTES: u64 = 64 << 20;

/// What the flag asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Agent {
    pub jar: PathBuf,
    pub host: String,
    pub port: u16,
    pub rule_file: PathBuf,
}

/// How a release of the agent names its series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Naming {
    /// Names are those of the rules. Of equal series, the first stays.
    Version0,
    /// Counters end in `_total`, other series lose such endings, and equal ones get the label `_objectname`.
    Version1,
}

impl Agent {
    /// Parses the text after `-javaagent:`; `None` for another agent.
    pub fn parse(option: &str) -> Option<Result<Self, Error>> {
        let (jar, argument) = option.split_once('=').unwrap_or((option, ""));
        let name = Path::new(jar).file_name()?.to_string_lossy().to_lowercase();
        let is_named =
            name.contains("prometheus") || name.contains("jmx") && name.contains("export");
        let agent = split(argument).map(|(host, port, file)| Agent {
            jar: jar.into(),
            host: host.to_owned(),
            port,
            rule_file: file.into(),
        });
        match agent {
            Some(agent)
                if is_named || argument.ends_with(".yml") || argument.ends_with(".yaml") =>
            {
                Some(Ok(agent))
            }
            _ => is_named.then(|| Err(Error::Argument(argument.to_owned()))),
        }
    }

    /// How the agent names its series, judged by the version in the jar's name, or else by its
    /// contents. Without either, that of 0.20.
    pub fn naming(&self) -> Naming {
        let name = self.jar.file_name().unwrap_or_default().to_string_lossy();
        let version = name.split(['-', '_']).find_map(|part| {
            let mut numbers = part.trim_start_matches('v').split('.').map(str::parse::<u32>);
            numbers.next()?.ok().zip(numbers.next()?.ok())
        });
        let has_new_client = || {
            let package = b"io/prometheus/metrics/";
            let fits = fs::metadata(&self.jar)
                .is_ok_and(|file| file.is_file() && file.len() < JAR_MAX_BYTES);
            fits && fs::read(&self.jar)
                .is_ok_and(|jar| jar.windows(package.len()).any(|window| window == package))
        };
        match version {
            Some((0, _)) => Naming::Version0,
            Some(_) => Naming::Version1,
            None if has_new_client() => Naming::Version1,
            None => Naming::Version0,
        }
    }
}

fn split(argument: &str) -> Option<(&str, u16, &str)> {
    let port_and_file =
        |text| str::split_once(text, ':').and_then(|(port, file)| Some((port.parse().ok()?, file)));
    let with_host = || {
        let bracketed = argument.strip_prefix('[').and_then(|rest| rest.split_once("]:"));
        let (host, rest) = bracketed.or(argument.split_once(':'))?;
        port_and_file(rest).map(|(port, file)| (host, port, file))
    };
    with_host().or_else(|| port_and_file(argument).map(|(port, file)| ("0.0.0.0", port, file)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flag_is_read_as_the_agent_reads_it() {
        for (option, host, file, naming) in [
            (
                "/a/jmx_prometheus_javaagent-0.20.0.jar=7071:/r.yml",
                "0.0.0.0",
                "/r.yml",
                Naming::Version0,
            ),
            ("jmx_prometheus_javaagent-1.0.1.jar=zk-1.a:7071:r", "zk-1.a", "r", Naming::Version1),
            ("jmx_exporter-0.12.0.jar=[::1]:7071:C:\\r.yml", "::1", "C:\\r.yml", Naming::Version0),
            ("agent.jar=7071:C:\\r.yaml", "0.0.0.0", "C:\\r.yaml", Naming::Version0),
        ] {
            let agent = Agent::parse(option).unwrap().unwrap();
            assert_eq!((&*agent.host, agent.port, agent.naming()), (host, 7071, naming));
            assert_eq!(agent.rule_file, Path::new(file));
        }
        assert!(Agent::parse("jolokia.jar=port=8778,host=0.0.0.0").is_none());
        assert!(Agent::parse("jmx_prometheus_javaagent.jar=70710:r.yml").unwrap().is_err());
    }
}
