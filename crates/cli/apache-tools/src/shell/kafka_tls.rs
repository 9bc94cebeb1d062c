//! `-zk-tls-config-file FILE` of Kafka's `zookeeper-shell`. The file has Kafka's names for the TLS
//! settings of ZooKeeper's client, and may be a broker's whole configuration.

use std::error::Error;

use bounded::Limit;
use clap::error::ErrorKind;

const OPTION: &str = "-zk-tls-config-file";

/// Removes the option from `words`, and returns the file's settings as `name=value`. As in Kafka,
/// it may also follow the command.
pub(super) fn take_option(words: &mut Vec<String>) -> Result<Vec<String>, clap::Error> {
    let mut options = words.iter().take_while(|word| *word != "--");
    let Some(at) = options.position(|word| is_option(word)) else { return Ok(Vec::new()) };
    let refuse = |text: String| clap::Error::raw(ErrorKind::InvalidValue, text + "\n");
    let option = words.remove(at);
    let file = match option.split_once('=') {
        Some((_, file)) => file.to_owned(),
        None if at < words.len() => words.remove(at),
        None => return Err(refuse(format!("{OPTION} needs a file"))),
    };
    let properties =
        read(&file).map_err(|why| refuse(format!("cannot use {OPTION} {file}: {why}")))?;
    if !properties.iter().any(|line| line.eq_ignore_ascii_case("zookeeper.client.secure=true")) {
        eprintln!("{file} does not turn TLS on; add zookeeper.ssl.client.enable=true to it");
    }
    Ok(properties)
}

fn is_option(word: &str) -> bool {
    let name = word.split('=').next().unwrap_or_default();
    name == OPTION || name.strip_prefix('-') == Some(OPTION)
}

fn read(file: &str) -> Result<Vec<String>, Box<dyn Error>> {
    let mut properties = Vec::new();
    for entry in config::parse_properties(&bounded::read(file, Limit::Config)?)?.iter() {
        let Some(key) = entry.key.strip_prefix("zookeeper.ssl.") else { continue };
        let value = entry.value.trim();
        let is_boolean = value.to_ascii_lowercase().parse::<bool>().is_ok();
        if key.ends_with(".enable") && !is_boolean {
            return Err(format!("line {}: {} must be true or false", entry.line, entry.key).into());
        }
        properties.push(format!("zookeeper.{}", translate(key, value)));
    }
    Ok(properties)
}

fn translate(key: &str, value: &str) -> String {
    match key {
        "client.enable" => format!("client.secure={value}"),
        "enabled.protocols" => format!("ssl.enabledProtocols={value}"),
        "cipher.suites" => format!("ssl.ciphersuites={value}"),
        "crl.enable" => format!("ssl.crl={value}"),
        "ocsp.enable" => format!("ssl.ocsp={value}"),
        "endpoint.identification.algorithm" => {
            format!("ssl.hostnameVerification={}", !value.is_empty())
        }
        _ => format!("ssl.{}={value}", key.replace("store.", "Store.")),
    }
}

#[cfg(test)]
mod tests {
    use crate::shell::startup::{Invocation, Startup};

    #[test]
    fn the_file_is_translated_wherever_the_option_stands() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_str().unwrap();
        let lines = "broker.id=1\nzookeeper.ssl.client.enable=true\nzookeeper.ssl.keystore.type=PEM\n\
                     zookeeper.ssl.endpoint.identification.algorithm=";
        std::fs::write(path, lines).unwrap();
        let joined = format!("-{}={path}", super::OPTION);
        for words in [
            vec![super::OPTION, path, "ls", "/"],
            vec!["ls", "/", super::OPTION, path],
            vec![&joined, "ls", "/"],
        ] {
            let startup =
                Startup::parse(Invocation::Apache, words.into_iter().map(str::to_owned)).unwrap();
            assert_eq!(startup.command, ["ls", "/"]);
            assert_eq!(
                startup.target.settings.properties,
                [
                    "zookeeper.client.secure=true",
                    "zookeeper.ssl.keyStore.type=PEM",
                    "zookeeper.ssl.hostnameVerification=false"
                ]
            );
        }
        std::fs::write(path, "zookeeper.ssl.client.enable=yes").unwrap();
        assert!(
            Startup::parse(Invocation::Apache, [super::OPTION, path].map(str::to_owned)).is_err()
        );
    }
}
